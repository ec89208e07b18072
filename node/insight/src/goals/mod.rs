//! The Goals service, which reports on journeys' signal goals from the same sums and records as
//! [`crate::results`]. The rules are in [`sojourn_journey::reports::goal`].

mod conversions;
mod register;

pub(crate) use register::register;

use crate::paths::{PathsService, missing_shards_error};
use crate::results::{self, add_revenue, read_sums};
use sojourn_engine::catalog::{JourneyView, WorkspaceView};
use sojourn_journey::customers::results::CLICK_WINDOW;
use sojourn_journey::reports::goal::SignalGoal;
use sojourn_node_journeys::journeys::find_published;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::v1;
use std::cmp::Reverse;
use tonic::Status;

const NO_PURCHASES_WARNING: &str = "no signal type counts as a purchase, so there is no revenue; see `sojourn signal meaning list`";
const EXPIRED_PERIOD_WARNING: &str =
    "figures by period are kept for 183 days, so earlier periods are incomplete";

service!(GoalsService {
    /// Lets a long scan continue in a retry.
    paths: PathsService,
});

impl GoalsService {
    pub(super) async fn get(
        &self,
        call: CallContext,
        request: v1::GetGoalRequest,
    ) -> Result<v1::GetGoalResponse, Status> {
        let api = &*self.api;
        let space = validate_workspace(&request.workspace)?;
        let journey = find_published(api, space, &request.journey)?;
        let Some(goal) = signal_goal(&journey, journey.live) else {
            return Ok(v1::GetGoalResponse::default());
        };
        let mut response = v1::GetGoalResponse {
            goal: Some(goal_to_proto(goal)),
            email_window: CLICK_WINDOW.to_string(),
            warnings: Vec::from_iter(discard_warning(api, space, &journey, goal)),
            ..Default::default()
        };

        let wanted = v1::GetResultsRequest {
            workspace: space.to_owned(),
            journey: request.journey.clone(),
            version: request.version,
            ..Default::default()
        };
        let sums = read_complete_sums(api, call, &wanted).await?;
        if let Some(progress) = sums.progress {
            check_counting_allowed(api, request.allow_counting, progress)?;
            return Ok(v1::GetGoalResponse { counting: true, ..response });
        }

        if goal.amount.is_some() && !sums.counts_purchases {
            response.warnings.push(NO_PURCHASES_WARNING.to_owned());
        }
        let own = sums.current.and_then(|mut all_time| all_time.journeys.remove(&request.journey));
        Ok(with_figures(response, own.unwrap_or_default()))
    }

    pub(super) async fn list_results(
        &self,
        call: CallContext,
        request: v1::ListGoalResultsRequest,
    ) -> Result<v1::ListGoalResultsResponse, Status> {
        let api = &*self.api;
        let space = validate_workspace(&request.workspace)?;
        results::check_period_count(&request.periods)?;

        let view = api.catalog.newest_view();
        let workspace = view.workspace_or_empty(space);
        let mut response = v1::ListGoalResultsResponse::default();
        for journey in workspace.journeys.values().filter(|journey| !journey.deleted) {
            if let Some(goal) = signal_goal(journey, journey.live) {
                response.journeys.push(journey.name.clone());
                response.warnings.extend(discard_warning(api, space, journey, goal));
            }
        }
        if response.journeys.is_empty() {
            response.periods.resize(request.periods.len(), v1::GoalPeriod::default());
            return Ok(response);
        }

        response.has_amounts = results::counts_purchases(workspace);
        response.warnings.extend(expired_period_warning(&response.journeys, workspace, &request));
        response.warnings.sort();
        response.warnings.dedup();

        let wanted = v1::GetResultsRequest {
            workspace: space.to_owned(),
            periods: request.periods,
            ..Default::default()
        };
        let sums = read_complete_sums(api, call, &wanted).await?;
        let mut listed = sums.current.iter().flat_map(|all_time| all_time.journeys.iter());
        let lacks_goal = listed
            .any(|(name, results)| results.goal.is_none() && response.journeys.contains(name));
        if sums.progress.is_some() || lacks_goal {
            check_counting_allowed(api, request.allow_counting, sums.progress.unwrap_or_default())?;
            return Ok(v1::ListGoalResultsResponse { counting: true, ..response });
        }

        let periods = sums.periods.into_iter().map(|one| to_goal_period(one, &response.journeys));
        response.periods = periods.collect();
        Ok(response)
    }
}

/// Reads the sums, and fails if any shard is missing, which these responses cannot say.
async fn read_complete_sums(
    api: &ApiContext,
    call: CallContext,
    request: &v1::GetResultsRequest,
) -> Result<v1::GetResultsResponse, Status> {
    let sums = read_sums(api, &CallContext { shard: None, ..call }, request).await?;
    if sums.missing_shards.is_empty() { Ok(sums) } else { Err(missing_shards_error()) }
}

fn check_counting_allowed(
    api: &ApiContext,
    is_allowed: bool,
    progress: v1::ResultsProgress,
) -> Result<(), Status> {
    if is_allowed { Ok(()) } else { Err(results::counting_error(api, progress)) }
}

fn with_figures(response: v1::GetGoalResponse, results: v1::JourneyResults) -> v1::GetGoalResponse {
    let counts = results.goal.unwrap_or_default();
    let emails = results.emails.into_iter().map(|one| {
        let v1::GoalEmail { place, stage, label } = one.email.unwrap_or_default();
        let conversions = credited_totals(&one.revenue).map(|total| total.orders).sum();
        v1::EmailRevenue { place, stage, label, conversions, revenue: to_revenue(&one.revenue) }
    });
    v1::GetGoalResponse {
        executions: counts.executions,
        reached: counts.reached,
        reached_before_message: counts.reached_before_message,
        pending: counts.pending,
        rate: counts.rate,
        revenue: to_revenue(&results.revenue),
        without_amount: credited_totals(&results.revenue).map(|total| total.without_amount).sum(),
        emails: emails.collect(),
        ..response
    }
}

/// The figures of these journeys in a period.
fn to_goal_period(period: v1::ResultsPeriod, journeys: &[String]) -> v1::GoalPeriod {
    let mut shown = v1::GoalPeriod::default();
    let mut all_revenue = Vec::new();
    for (name, results) in period.journeys {
        let reached = results.goal.unwrap_or_default().reached_in_period;
        if journeys.contains(&name) && (reached > 0 || !results.revenue.is_empty()) {
            results.revenue.iter().for_each(|one| add_revenue(&mut all_revenue, one));
            let revenue = to_revenue(&results.revenue);
            shown.journeys.insert(name, v1::GoalFigures { reached, revenue });
        }
    }
    shown.revenue = to_revenue(&all_revenue);
    shown
}

fn credited_totals(revenue: &[v1::CurrencyResults]) -> impl Iterator<Item = v1::OrderTotal> {
    revenue.iter().map(|one| one.credited.unwrap_or_default())
}

/// The credited orders that have a total, with the most common currency first.
fn to_revenue(results: &[v1::CurrencyResults]) -> Vec<v1::Revenue> {
    let each = results.iter().zip(credited_totals(results)).map(|(one, total)| v1::Revenue {
        currency: one.currency.clone(),
        amount: total.amount,
        signals: total.orders - total.without_amount,
    });
    let mut revenue = Vec::from_iter(each.filter(|one| one.signals > 0));
    revenue.sort_by_key(|one| (Reverse(one.signals), one.currency.clone()));
    revenue
}

/// Warns if a period needs hours that have expired, in which one of the journeys was live.
fn expired_period_warning(
    journeys: &[String],
    workspace: &WorkspaceView,
    request: &v1::ListGoalResultsRequest,
) -> Option<String> {
    let kept_since = results::hourly_sums_start();
    let mut views = journeys.iter().filter_map(|name| workspace.journeys.get(name));
    let is_incomplete = request.periods.iter().any(|period| period.from < kept_since)
        && views.any(|journey| first_publication(journey) < kept_since);
    is_incomplete.then(|| EXPIRED_PERIOD_WARNING.to_owned())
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

/// Warns if some of the goal's signals were discarded after the journey was first published.
pub(crate) fn discard_warning(
    api: &ApiContext,
    space: &str,
    journey: &JourneyView,
    goal: &SignalGoal,
) -> Option<String> {
    let start = first_publication(journey);
    let discarded = api.shards.signal_types.discard_warning(space, |kind, at| {
        at.0 >= start && goal.on.iter().any(|wanted| wanted == kind)
    });
    // The goal's own types have been recorded since it was published, so there is nothing to advise.
    discarded.map(|(message, _)| message)
}

pub(crate) fn first_publication(journey: &JourneyView) -> i64 {
    journey.versions.values().map(|version| version.at).min().unwrap_or(i64::MIN)
}
