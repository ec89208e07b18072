//! Saves and deletes audiences, on the catalog's owner.

use super::{AudiencesService, audience_index, status, usage};
use crate::executions::run_blocking_read;
use crate::journeys::known_names;
use crate::position;
use sojourn_engine::batch::recipients::broadcast_using_audience;
use sojourn_engine::catalog::{CatalogState, View};
use sojourn_engine::convert::api::problem_to_proto;
use sojourn_journey::customers::audience::Audience;
use sojourn_journey::customers::audience::NEWSLETTER_KEY;
use sojourn_journey::data::reading::is_compact_local_time;
use sojourn_journey::data::time::Span;
use sojourn_journey::feature::Feature;
use sojourn_journey::language::compile::NO_PURCHASES_WARNING;
use sojourn_journey::language::expr::tags_as_text_warning;
use sojourn_journey::language::seen::{SeenNames, is_built_in};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::wait_before_retry;
use sojourn_node_runtime::live::wait_for_shards;
use sojourn_node_runtime::signal_types;
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::stored::DraftChange;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::v1;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};

/// How long a change waits for the shards to receive it, so that the caller's next request sees it.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(2);

/// Parses a definition. The inner error lists its problems.
pub(super) async fn parse(
    api: &ApiContext,
    text: &str,
) -> Result<Result<Arc<Audience>, Vec<v1::Problem>>, Status> {
    let text = text.to_owned();
    let rules = api.catalog.state().parsing_rules();
    let parsed = run_blocking_read(move || Ok(Audience::parse_with(&text, rules))).await?;
    if parsed.as_ref().is_ok_and(|audience| audience.when.reads_purchases()) {
        api.require_feature(Feature::PurchaseLedger)?;
    }
    if parsed.as_ref().is_ok_and(|audience| audience.when.newer_functions().next().is_some()) {
        api.require_feature(Feature::CustomerConditions)?;
    }
    Ok(parsed.map(Arc::new).map_err(|problems| problems.iter().map(problem_to_proto).collect()))
}

/// The names in an audience's condition that the workspace has never received, or has not always
/// recorded.
pub(super) struct UnseenNames {
    pub types: Vec<String>,
    /// A message and advice for each attribute.
    attributes: Vec<(String, String)>,
    /// The same for tags that are stored as text, and for topics that the policy lacks.
    tags_and_topics: Vec<(String, String)>,
    /// The same for attributes that `timestamp()` would misread.
    misread_times: Vec<(String, String)>,
    /// The same for opens and clicks that are not tracked.
    untracked: Vec<(String, String)>,
    /// The same for orders.
    purchases: Vec<(String, String)>,
    discarded: Option<(String, String)>,
    expired: Option<(String, String)>,
}

impl UnseenNames {
    pub(super) async fn find(api: &ApiContext, space: &str, audience: &Audience) -> UnseenNames {
        let seen = &api.shards.signal_types;
        // Another node may have received them.
        signal_types::sync::pull_if_stale(&api.membership).await;
        let types = audience
            .signal_types()
            .into_iter()
            .filter(|kind| !is_built_in(kind) && seen.last_seen(space, kind).is_none());
        let days = api.catalog.newest_view().workspace_or_empty(space).history_days;
        let kept = days.map(|days| Span::from_seconds(i64::from(days) * 86_400));
        let expired = kept.and_then(|kept| audience.retention_warning(kept));
        let mut names = seen.seen_names(space);
        known_names::add_attributes(&mut names, api, space);
        UnseenNames {
            expired: expired.map(|message| {
                (message, "shorten its period, or keep history for longer".to_owned())
            }),
            types: types.map(str::to_owned).collect(),
            discarded: seen.discard_warning(space, |kind, at| {
                audience.measures().iter().any(|measure| {
                    measure.may_still_count_signal(kind, at, sojourn_engine::clock::wall())
                })
            }),
            tags_and_topics: tag_and_topic_warnings(api, space, audience, &names),
            misread_times: misread_time_warnings(api, space, audience),
            untracked: crate::tracking::audience_warnings(api, space, audience),
            purchases: purchase_warnings(api, space, audience),
            attributes: names.unset_attributes([&audience.when]),
        }
    }

    /// A warning for each name, at the condition in `text`.
    pub(super) fn warnings(&self, text: &str) -> Vec<v1::Problem> {
        let (line, column) = position::line_and_column(text, "when", 0);
        let types = self.types.iter().map(|kind| {
            let help =
                "check its spelling on the Signals page, or with `sojourn signal types`".to_owned();
            (format!("no signal of type `{kind}` has been received"), help)
        });
        let warning = |(message, help)| v1::Problem {
            path: "when".to_owned(),
            line,
            column,
            message,
            help,
            warning: true,
            ..Default::default()
        };
        let discarded = self.discarded.clone().map(|found| v1::Problem {
            code: v1::problem::Code::DiscardedSignals as i32,
            ..warning(found)
        });
        types
            .chain(self.attributes.iter().cloned())
            .chain(self.tags_and_topics.iter().cloned())
            .chain(self.misread_times.iter().cloned())
            .chain(self.untracked.iter().cloned())
            .chain(self.purchases.iter().cloned())
            .map(warning)
            .chain(discarded)
            .chain(self.expired.clone().map(warning))
            .collect()
    }
}

/// Quotes no value, because the author may not be allowed to read customers' data.
fn misread_time_warnings(
    api: &ApiContext,
    space: &str,
    audience: &Audience,
) -> Vec<(String, String)> {
    if !audience.when.source.contains("timestamp") {
        return Vec::new();
    }

    let types = api.shards.signal_types.types(space).types;
    let mut warnings = Vec::new();
    for name in audience.attributes() {
        let mut fields = types.iter().flat_map(|seen| &seen.attributes);
        if fields.any(|field| field.path == *name && is_compact_local_time(&field.example)) {
            let message = format!(
                "`customer.{name}` has values like 202703050930, which `timestamp()` does not read as a date and time"
            );
            warnings.push((message, "store them as 2027-03-05T09:30".to_owned()));
        }
    }
    warnings
}

fn purchase_warnings(api: &ApiContext, space: &str, audience: &Audience) -> Vec<(String, String)> {
    let view = api.catalog.newest_view();
    let rules = &view.workspace_or_empty(space).purchase_rules;
    if rules.is_empty() && audience.when.reads_purchases() {
        let (message, help) = NO_PURCHASES_WARNING;
        return vec![(message.to_owned(), help.to_owned())];
    }

    let of_orders = audience.measures().iter().filter(|m| rules.is_purchase_type(&m.signal_type));
    let warnings = of_orders.filter_map(|measure| {
        let message = format!(
            "`{}` includes repeated signals about an order, and ignores cancellations and refunds",
            measure.text
        );
        let better = measure.purchases_equivalent()?;
        Some((message, format!("for orders or the amount spent, use `{better}`")))
    });
    warnings.collect()
}

fn tag_and_topic_warnings(
    api: &ApiContext,
    space: &str,
    audience: &Audience,
    seen: &SeenNames,
) -> Vec<(String, String)> {
    let searched = audience.when.tag_attributes_searched_without_has_tag().into_iter();
    let as_text = searched.filter(|name| seen.customer.texts.contains(*name));
    let mut warnings = Vec::from_iter(as_text.map(tags_as_text_warning));

    let policy = api.actions.contact_policy(space).unwrap_or_default();
    for topic in audience.when.topics().iter().filter(|topic| *topic != NEWSLETTER_KEY) {
        if let Err(message) = policy.require_topic(topic) {
            warnings.push((message, "this test selects nobody until the topic exists".to_owned()));
        }
    }
    warnings
}

/// What a request does with the catalog as it is now.
enum CommitStep {
    Change(Box<DraftChange>),
    Keep,
    /// The view lacks a change that matters to the request.
    Retry,
}

/// Commits the change that `decide` asks for, and returns whether there was one.
async fn commit(
    api: &ApiContext,
    call: &CallContext,
    by: &str,
    decide: impl Fn(&CatalogState, &View) -> Result<CommitStep, Status> + Sync,
) -> Result<bool, Status> {
    let mut views = api.catalog.watch();
    loop {
        let mut is_changed = false;
        let mut must_retry = false;
        let mut refusal = None;
        let changed = api.catalog.change(by, call.time_left(), |state| {
            match decide(state, &api.catalog.newest_view()) {
                Ok(CommitStep::Change(change)) => {
                    is_changed = true;
                    return Ok(Some(Change::Audience(*change)));
                }
                Ok(CommitStep::Keep) => {}
                Ok(CommitStep::Retry) => must_retry = true,
                Err(status) => refusal = Some(status),
            }
            Ok(None)
        });
        let position = changed.await.map_err(errors::catalog_change_status)?;

        if let Some(status) = refusal {
            return Err(status);
        }
        if is_changed {
            // A shard that is still behind after this shows as computing.
            wait_for_shards(api, position, call.until.min(Instant::now() + PROPAGATION_TIMEOUT))
                .await;
        }

        if !must_retry {
            return Ok(is_changed);
        }
        if !wait_before_retry(call, views.changed()).await {
            let text = "another catalog update is in progress; try again";
            return Err(with_reason(Code::Unavailable, "lagging", text));
        }
    }
}

fn in_use_error(text: String) -> Status {
    with_reason(Code::FailedPrecondition, "in_use", text)
}

fn require_no_broadcast(state: &CatalogState, space: &str, name: &str) -> Result<(), Status> {
    match broadcast_using_audience(state, space, name) {
        Some(broadcast) => Err(in_use_error(format!(
            "audience {name} cannot change until broadcast {broadcast} ends; wait for it, or run \
             `sojourn broadcast cancel {broadcast}`"
        ))),
        None => Ok(()),
    }
}

pub(crate) async fn put(
    service: &AudiencesService,
    call: &CallContext,
    request: &v1::PutAudienceRequest,
) -> Result<v1::PutAudienceResponse, Status> {
    let api = &*service.api;
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;
    let audience = match parse(api, &request.text).await? {
        Ok(audience) => audience,
        Err(problems) => {
            return Ok(v1::PutAudienceResponse { problems, ..Default::default() });
        }
    };

    let name = audience.name.as_str();
    let unseen = UnseenNames::find(api, space, &audience).await;
    let decide = |state: &CatalogState, view: &View| {
        let mut all = state.audiences.in_workspace(space);
        if all.any(|saved| saved.revision > view.position) {
            return Ok(CommitStep::Retry);
        }
        let saved = state.audiences.get(space, name);
        if saved.is_some_and(|saved| saved.text == request.text) {
            return Ok(CommitStep::Keep);
        }

        let revision = saved.map_or(0, |saved| saved.revision);
        if let Some(expected) = request.expected_revision.filter(|r| *r != revision) {
            let text = match (expected, revision) {
                (0, _) => format!("audience {name} already exists; choose another name"),
                (_, 0) => format!("audience {name} has been deleted in the meantime"),
                _ => format!("audience {name} has been edited in the meantime; reload it first"),
            };
            return Err(with_reason(Code::Aborted, "conflict", text));
        }

        require_no_broadcast(state, space, name)?;
        audience_index(view, space)
            .check_capacity(&audience)
            .map_err(|why| with_reason(Code::FailedPrecondition, "refused", why))?;
        Ok(CommitStep::Change(Box::new(DraftChange::new(
            space,
            name,
            revision,
            Some(SavedText { text: request.text.clone(), ..Default::default() }),
        ))))
    };

    let changed = commit(api, call, by, decide).await?;
    Ok(v1::PutAudienceResponse {
        audience: Some(status::definition(api, space, name)?),
        changed,
        problems: unseen.warnings(&request.text),
    })
}

pub(super) async fn delete(
    service: &AudiencesService,
    call: &CallContext,
    request: &v1::DeleteAudienceRequest,
) -> Result<v1::DeleteAudienceResponse, Status> {
    let api = &*service.api;
    let name = request.name.as_str();
    let space = validate_workspace(&request.workspace)?;
    let by = validate_actor(&request.actor)?;

    let counted_at = api.catalog.newest_view();
    let running = usage::journeys_with_executions(api, call, &counted_at, space, name).await?;
    let decide = |state: &CatalogState, view: &View| {
        let Some(saved) = state.audiences.get(space, name) else {
            return Ok(CommitStep::Keep);
        };
        require_no_broadcast(state, space, name)?;
        if !usage::is_up_to_date(state, view, space) {
            return Ok(CommitStep::Retry);
        }

        if let Some(journeys) = usage::journeys_by_audience(view, space).get(name) {
            return Err(in_use_error(format!(
                "audience {name} is used by {}; publish a version that does not use it, or delete the journey",
                journeys.join(", ")
            )));
        }
        if !running.is_empty() {
            return Err(in_use_error(format!(
                "audience {name} is used by executions on an earlier version of {}; let them finish, or migrate or stop them",
                running.join(", ")
            )));
        }
        if let Some(batch) = usage::find_unfinished_migration(state, view, space, name) {
            return Err(in_use_error(format!(
                "batch {batch} is migrating executions to a version that uses audience {name}; let it finish, or run \
                 `sojourn batch cancel {batch}`"
            )));
        }
        if usage::may_have_gained_executions(state, view, counted_at.position, space, name) {
            let text = "a journey that used the audience has just changed; try again";
            return Err(with_reason(Code::Unavailable, "lagging", text));
        }

        Ok(CommitStep::Change(Box::new(DraftChange::new(space, name, saved.revision, None))))
    };

    let deleted = commit(api, call, by, decide).await?;
    Ok(v1::DeleteAudienceResponse { deleted })
}
