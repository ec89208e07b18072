//! Decides the steps that keep an account's list of members in line with the members' own records.

use super::draft::{Response, housekeeping_cause, routine_cause};
use super::state::PendingState;
use crate::accounts::erased::ErasedMemberships;
use crate::accounts::record_hash;
use crate::convert::accounts::{listing_from_proto, member_from_proto};
use crate::convert::require_field;
use crate::request::Reply;
use crate::request::linking::Answer;
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::accounts::AccountChange;
use sojourn_journey::customers::accounts::member_list::MemberStatus;
use sojourn_journey::customers::accounts::membership::{AccountMembership, Listing};
use sojourn_journey::customers::audience::ChangeCause;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored;
use sojourn_proto::stored::cause::Cause;
use std::sync::Arc;

/// Applies a member's notice to an account's list. It creates the account's record if there is
/// none, unless the account was erased on request.
pub(super) fn decide_notice(
    state: &PendingState,
    notice: &stored::MembershipNotice,
) -> Result<Response, Reply> {
    if let Some(answer) = state.answer_if_frozen_or_merged() {
        return Ok(answer.into());
    }
    let record = state.record_or_blank();
    if is_refused_after_erasure(&record, state.is_vacant, Time(notice.occurred)) {
        return Ok(Answer::No.into());
    }

    let entry = require_field(notice.entry.clone(), "a member").map_err(Reply::internal)?;
    let entry = member_from_proto(entry);
    let workspace = &state.customer_key.workspace;
    let account = &record.customer;
    if !account.owned_identifiers().any(|key| record_hash(workspace, key) == entry.account) {
        // The ID has just been unlinked, and its own record is about to become a customer again.
        return Ok(Answer::Busy.into());
    }

    let former = notice.former.iter().cloned().map(member_from_proto).collect();
    let members = account.members.entries_for_notice(entry.clone(), former);
    let change = AccountChange { members, ..AccountChange::default() };
    let response = draft(state, "the account's members changed", change);
    // The list drops an entry again if too many are waiting, or have left since.
    if let Response::Decision(draft) = &response
        && draft.changes.customer.members != account.members
    {
        return Ok(response);
    }

    let known = account.members.get(entry.member, entry.account);
    let status = known.map_or(entry.status, |known| known.status);
    let answer = match status {
        MemberStatus::Waiting => Answer::Refused("the account is full".to_owned()),
        MemberStatus::Listed | MemberStatus::Left => Answer::Yes,
    };
    Ok(answer.into())
}

/// Whether an account's erasure rules out a membership that was stated at `occurred`. An account that
/// was only inactive comes back for a newer membership, as it would for a newer signal.
fn is_refused_after_erasure(account: &CustomerState, is_vacant: bool, occurred: Time) -> bool {
    match (account.erased_at, account.late_before) {
        (None, _) => false,
        (Some(erased_at), Time(0)) => is_vacant || occurred <= erased_at,
        (Some(_), retention_cutoff) => occurred <= retention_cutoff,
    }
}

/// Records accounts' answers in a person's record. An answer to an outdated notice is ignored.
pub(super) fn decide_answers(state: &PendingState, step: &stored::MembershipAnswers) -> Response {
    if let Some(answer) = state.answer_if_frozen_or_merged() {
        return answer.into();
    }

    let record = state.record_or_blank();
    let answered = record.customer.owed_memberships().filter_map(|owed| {
        let answer = step.answers.iter().find(|answer| {
            answer.account_id == owed.account_id && answer.version == owed.version
        })?;
        let listing = listing_from_proto(answer.listing());
        Some(AccountMembership { listing, former: Vec::new(), ..owed.clone() })
    });
    let member_of = Vec::from_iter(answered);
    if member_of.is_empty() {
        return Answer::Yes.into();
    }

    if member_of.iter().any(|membership| membership.listing == Listing::AccountFull) {
        tracing::warn!(
            event = "account_full",
            workspace = &*state.customer_key.workspace,
            "an account has no room for a new member"
        );
    }
    let change = AccountChange { member_of, ..AccountChange::default() };
    let cause = routine_cause("an account was told of a change of membership");
    draft_with_cause(state, cause, change)
}

/// Ends the record's memberships that involve erased records. Returns `None` if it has none.
pub(super) fn decide_erased_memberships(
    state: &PendingState,
    request: &stored::ForgetConflicts,
) -> Option<Response> {
    let record = state.unerased_record().filter(|_| state.is_live_customer())?;
    let change =
        ErasedMemberships::from(request).change_for(&record.workspace, &record.customer)?;
    Some(draft(state, "a member or an account was erased", *change))
}

/// Drafts a decision that counts as activity only if it creates the record.
fn draft(state: &PendingState, why: &str, change: AccountChange) -> Response {
    let is_passive = state.unerased_record().is_some();
    draft_with_cause(state, housekeeping_cause(why, is_passive), change)
}

fn draft_with_cause(state: &PendingState, cause: Cause, change: AccountChange) -> Response {
    let is_new = state.unerased_record().is_none();
    let mut draft = state.empty_draft(cause, state.record_or_blank().customer);

    let changes = &mut *draft.changes;
    changes.change.accounts = change.into_option();
    let customer = Arc::make_mut(&mut changes.customer);
    customer.apply(&changes.change);

    // A new record has no history to read, and the audience sweep may already be past its hash.
    let view = state.context.view();
    let audiences = &view.workspace_or_empty(&state.customer_key.workspace).audiences;
    if is_new && !audiences.is_empty() {
        audiences.initialize_record(customer);
        audiences.reevaluate(customer, ChangeCause::Merge, changes.moment.at);
    }
    Response::Decision(draft)
}
