//! Orders the [purge](crate::shard::replica::purge) of accounts' values from a member's history.

use super::draft::{DecisionDraft, Response, routine_cause};
use super::state::PendingState;
use crate::request::linking::Answer;
use crate::shard::replica::purge::DecidedExecutions;
use sojourn_journey::feature::Feature;
use sojourn_proto::stored::AccountValuesPurge;

/// Drafts a decision that does nothing but purge.
pub(super) fn decide_purge(state: &PendingState) -> Response {
    let Some(record) = state.unerased_record() else { return Response::unchanged() };
    if record.linking.is_frozen() || !state.context.has(Feature::ScopedMemberValues) {
        return Answer::Busy.into();
    }

    let cause = routine_cause("the account's values in finished emails were purged");
    let draft = state.empty_draft(cause, record.customer.clone());
    Response::Decision(DecisionDraft { purges: true, ..draft })
}

/// The purge that a decision must order, if any. `state` is still that from before the decision.
pub(super) fn purge_for(
    state: &PendingState,
    draft: &DecisionDraft,
) -> Option<Box<AccountValuesPurge>> {
    let before = state.unsettled_executions();
    let executions = DecidedExecutions {
        workspace: &state.customer_key.workspace,
        before,
        after_step: draft.record.as_deref().map_or(before, |record| &record.executions),
        changed: &draft.changes.executions,
    };

    let is_due = draft.purges
        || (executions.releases_full_copy() && state.context.has(Feature::ScopedMemberValues));
    is_due.then(|| Box::new(executions.to_purge()))
}
