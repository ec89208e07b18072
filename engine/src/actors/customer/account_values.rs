//! Orders the [purge](crate::shard::replica::purge) of accounts' values from a member's history.

use super::draft::{DecisionDraft, Response, routine_cause};
use super::state::PendingState;
use crate::request::linking::Answer;
use crate::shard::replica::customer::CustomerState;
use crate::shard::replica::purge::DecidedExecutions;
use sojourn_journey::feature::Feature;
use sojourn_proto::stored::{AccountValuesPurge, cause::Cause};

const PURGE_REASON: &str = "purged the account's values of finished emails";

/// Drafts a decision that does nothing but purge.
pub(super) fn decide_purge(state: &PendingState) -> Response {
    let Some(record) = state.unerased_record() else { return Response::unchanged() };
    if record.linking.is_frozen() || !state.context.has(Feature::ScopedMemberValues) {
        return Answer::Busy.into();
    }
    Response::Decision(state.empty_draft(routine_cause(PURGE_REASON), record.customer.clone()))
}

/// The purge that a decision must order, if any. `state` is still that from before the decision.
pub(super) fn purge_for(
    state: &PendingState,
    draft: &DecisionDraft,
) -> Option<Box<AccountValuesPurge>> {
    let before = state.unsettled_executions();
    let after_step: Option<&CustomerState> = draft.record.as_deref();
    let executions = DecidedExecutions {
        workspace: &state.customer_key.workspace,
        before,
        after_step: after_step.map_or(before, |record| &record.executions),
        changed: &draft.changes.executions,
    };

    let is_requested = matches!(&draft.cause, Cause::Sweep(sweep) if sweep.why == PURGE_REASON);
    let is_due = is_requested
        || (executions.releases_full_copy() && state.context.has(Feature::ScopedMemberValues));
    is_due.then(|| Box::new(executions.to_purge()))
}
