//! The Goals service, which computes the results of a journey's signal goal from history. The rules
//! are in [`sojourn_journey::reports::goal`].

mod conversions;
mod periods;
mod register;
mod totals;

pub(crate) use register::register;

use crate::dashboards::{DEFAULT_PURCHASE_WINDOW, DEFAULT_PURCHASE_WINDOW_SPAN};
use crate::paths::{GoalSource, PathsService, expiry_warning, fold_goal_log, run_resumable};
use conversions::ConversionPage;
use periods::GoalPeriods;
use prost::Message as _;
use sojourn_engine::catalog::JourneyView;
use sojourn_engine::clock;
use sojourn_engine::limits::MAX_GOAL_EMAIL_WINDOW;
use sojourn_journey::customers::contact::addressed::is_written_to_customer;
use sojourn_journey::feature::Feature;
use sojourn_journey::reports::goal::{SignalGoal, is_customer_message};
use sojourn_node_journeys::journeys::find_published;
use sojourn_node_journeys::lists::topics::contact_policy;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{invalid_field, with_reason};
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_paths::Log;
use sojourn_proto::v1;
use tonic::{Code, Status};
use totals::GoalTotals;

/// How long before a version's publication history is read, since the nodes' clocks differ.
pub(crate) const HISTORY_MARGIN_MICROS: i64 = 86_400_000_000;
/// The most periods in one request.
const MAX_PERIODS: usize = 400;

// A longer window would credit emails whose rivals the goal table has left out.
const _: () = assert!(DEFAULT_PURCHASE_WINDOW_SPAN.0 <= MAX_GOAL_EMAIL_WINDOW.0);

service!(GoalsService {
    /// Reads the history.
    paths: PathsService,
});

impl GoalsService {
    pub(super) async fn get(
        &self,
        call: CallContext,
        request: v1::GetGoalRequest,
    ) -> Result<v1::GetGoalResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let journey = find_published(&self.api, space, &request.journey)?;
        let Some(goal) = signal_goal(&journey, journey.live).cloned() else {
            return Ok(v1::GetGoalResponse::default());
        };
        let version = request.version;
        check_version(&journey, version)?;

        let workspace = space.to_owned();
        let key = [request.encode_to_vec(), journey.live.to_le_bytes().to_vec()].concat();
        let counting = run_resumable(&self.paths, &call, space, key, move |paths| {
            Box::pin(async move {
                let totals = GoalTotals::new(&goal, version, clock::wall());
                let add = GoalTotals::add_slice;
                let totals = fold(&paths, &call, &workspace, &journey, &goal, totals, add).await?;

                let mut response = totals.into_response(&journey);
                response.goal = Some(goal_to_proto(&goal));
                DEFAULT_PURCHASE_WINDOW.clone_into(&mut response.email_window);
                response.warnings.extend(history_warnings(&paths, &workspace, &journey, &goal));
                Ok(response)
            })
        });
        counting.await
    }

    pub(super) async fn list_conversions(
        &self,
        call: CallContext,
        request: v1::ListConversionsRequest,
    ) -> Result<v1::ListConversionsResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        let journey = find_published(&self.api, space, &request.journey)?;
        let Some(goal) = signal_goal(&journey, journey.live).cloned() else {
            return Ok(v1::ListConversionsResponse::default());
        };
        check_version(&journey, request.version)?;

        let workspace = space.to_owned();
        let key = [request.encode_to_vec(), journey.live.to_le_bytes().to_vec()].concat();
        let page = ConversionPage::new(request.clone(), journey.clone())?;
        let listing = run_resumable(&self.paths, &call, space, key, move |paths| {
            Box::pin(async move {
                let add = ConversionPage::add_slice;
                let page = fold(&paths, &call, &workspace, &journey, &goal, page, add).await?;
                Ok(page.into_response())
            })
        });
        listing.await
    }

    pub(super) async fn list_results(
        &self,
        call: CallContext,
        request: v1::ListGoalResultsRequest,
    ) -> Result<v1::ListGoalResultsResponse, Status> {
        let space = validate_workspace(&request.workspace)?;
        if request.periods.len() > MAX_PERIODS {
            return Err(invalid_field("periods", format!("expected at most {MAX_PERIODS}")));
        }

        let view = self.api.catalog.newest_view();
        let mut journeys = Vec::new();
        let mut key = request.encode_to_vec();
        for journey in view.workspace_or_empty(space).journeys.values() {
            if let Some(goal) = signal_goal(journey, journey.live).filter(|_| !journey.deleted) {
                key.extend(format!("{} {} ", journey.name, journey.live).into_bytes());
                journeys.push((journey.clone(), goal.clone()));
            }
        }

        let workspace = space.to_owned();
        let mut totals = GoalPeriods::new(&request.periods);
        let counting = run_resumable(&self.paths, &call, space, key, move |paths| {
            Box::pin(async move {
                let mut response = v1::ListGoalResultsResponse::default();
                for (journey, goal) in journeys {
                    totals.start_journey(&journey.name);
                    let add = GoalPeriods::add_slice;
                    totals = fold(&paths, &call, &workspace, &journey, &goal, totals, add).await?;

                    response.journeys.push(journey.name.clone());
                    response.has_amounts |= goal.amount.is_some();
                    response.warnings.extend(history_warnings(&paths, &workspace, &journey, &goal));
                }

                response.warnings.sort();
                response.warnings.dedup();
                response.periods = totals.into_periods();
                Ok(response)
            })
        });
        counting.await
    }
}

/// Checks that the journey has this version, unless it is 0.
fn check_version(journey: &JourneyView, version: u32) -> Result<(), Status> {
    if version != 0 && !journey.versions.contains_key(&version) {
        let text = format!("journey {} has no version {version}", journey.name);
        return Err(with_reason(Code::NotFound, "not_found", text));
    }
    Ok(())
}

/// A version's goal, if that is a signal.
pub(crate) fn signal_goal(journey: &JourneyView, version: u32) -> Option<&SignalGoal> {
    journey.versions.get(&version)?.compiled.as_deref().ok()?.signal_goal.as_ref()
}

pub(crate) fn goal_to_proto(goal: &SignalGoal) -> v1::SignalGoal {
    v1::SignalGoal {
        on: goal.on.clone(),
        condition: goal.condition.clone().unwrap_or_default(),
        within: goal.within.as_ref().map(|(_, text)| text.clone()).unwrap_or_default(),
        amount: goal.amount.clone().unwrap_or_default(),
        once_per: goal.once_per.clone().unwrap_or_default(),
        same_instance: goal.instance_key.is_some(),
    }
}

/// Calls `add_slice` for each slice of a goal's log, and returns the final state.
pub(crate) async fn fold<S: Send + 'static>(
    paths: &PathsService,
    call: &CallContext,
    space: &str,
    journey: &JourneyView,
    goal: &SignalGoal,
    state: S,
    add_slice: fn(&mut S, &Log),
) -> Result<S, Status> {
    let source = GoalSource {
        journey: journey.name.clone(),
        goal: goal.clone(),
        sends_messages: sends_messages(paths, space, journey),
        has_blocking_entries: has_blocking_entries(journey),
        email_window: DEFAULT_PURCHASE_WINDOW_SPAN,
    };
    let since = first_publication(journey).saturating_sub(HISTORY_MARGIN_MICROS);
    fold_goal_log(paths, call, space, (source, since), state, add_slice).await
}

/// The reasons why history may lack some of the goal's signals.
pub(crate) fn history_warnings(
    api: &ApiContext,
    space: &str,
    journey: &JourneyView,
    goal: &SignalGoal,
) -> Vec<String> {
    let start = first_publication(journey);
    let discarded = api.shards.signal_types.discard_warning(space, |kind, at| {
        at.0 >= start && goal.on.iter().any(|wanted| wanted == kind)
    });
    // The goal's own types have been recorded since it was published, so there is nothing to advise.
    let discarded = discarded.map(|(message, _)| message);
    discarded.into_iter().chain(expiry_warning(api, space, start, false)).collect()
}

/// Whether the live version has an entry rule that leads straight to an end without actions,
/// besides its ordinary ones. Such a rule keeps a late failure from reopening a paid invoice.
fn has_blocking_entries(journey: &JourneyView) -> bool {
    let Some(live) = journey.live().and_then(|version| version.compiled.as_deref().ok()) else {
        return false;
    };
    let is_blocking = |stage: usize| {
        live.stages.get(stage).is_some_and(|stage| stage.end.is_some() && stage.enter.is_empty())
    };
    live.entry.iter().any(|rule| is_blocking(rule.stage))
        && !live.entry.iter().all(|rule| is_blocking(rule.stage))
}

fn first_publication(journey: &JourneyView) -> i64 {
    journey.versions.values().map(|version| version.at).min().unwrap_or(i64::MIN)
}

fn sends_messages(api: &ApiContext, space: &str, journey: &JourneyView) -> bool {
    let view = api.catalog.newest_view();
    let workspace = view.workspace_or_empty(space);
    let policy = contact_policy(api, space);
    let is_channel = |name: &str| {
        policy.names_channel(name)
            || workspace.definitions.get(name).is_some_and(|endpoint| endpoint.has_messages())
    };
    let versions = journey.versions.values().filter_map(|one| one.compiled.as_deref().ok());
    let mut actions = versions.flat_map(|compiled| compiled.actions());

    // The requests that an older journey made before the upgrade were not recorded as messages, so
    // its earlier conversions would seem to have preceded them.
    let state = api.catalog.state();
    let records_requests = Feature::WebhookMessages.is_available_at(state.cluster.level)
        && state.upgraded_at < Some(first_publication(journey));
    actions.any(|action| {
        is_customer_message(action, &is_channel)
            || (records_requests && is_written_to_customer(action))
    })
}
