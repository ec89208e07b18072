//! Reads the decisions that an execution needs to [catch
//! up](sojourn_journey::executions::catch_up).

use super::recent_decisions::{RecentDecision, RecentDecisions};
use super::{page, query_record};
use crate::limits::MIN_TRUNCATED_TRACE_EVENTS;
use crate::linking::Step;
use crate::request::linking::Answer;
use crate::shard::decision::Decision;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::ReadError;
use crate::shard::replica::customer::CustomerState;
use sojourn_cluster::Executor;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::catch_up::RecalledHistory;
use sojourn_proto::stored::{PastPage, PastRequest};
use std::time::Duration;
use tokio::runtime::Handle;

/// How long a query waits for a customer's merged records.
const MERGED_READ_TIMEOUT: Duration = Duration::from_secs(1);

/// Fills `history` for a query, or returns `None` if the customer has no signal that it needs. Call
/// it on one of the runtime's blocking threads.
///
/// # Errors
/// The history cannot be read, here or at a merged record.
pub fn fill_history_for_query(
    context: &ShardContext,
    hash: u64,
    record: &CustomerState,
    mut history: RecalledHistory,
) -> Result<Option<RecalledHistory>, ReadError> {
    if !may_have_needed_signal(context, record, &history) {
        return Ok(None);
    }

    if needs_merged_records(&record.customer, &history) {
        // Simulations run blocking work on the runtime's own thread, where `block_on` is not
        // allowed.
        let Executor::Threads = &context.env.executor else { return Err(ReadError::Elsewhere) };
        let read = add_history_from_merged_records(
            context,
            &record.workspace,
            &record.customer,
            &mut history,
        );
        let result = Handle::current().block_on(tokio::time::timeout(MERGED_READ_TIMEOUT, read));
        result.map_err(|_| ReadError::Elsewhere)??;
    }
    let decided_after = history.window.decided_after;
    add_history_from_own_record(context, hash, record, decided_after, &mut history)?;
    Ok(Some(history))
}

/// Whether a committed customer may have a signal that `history` needs. Reads only memory.
pub fn may_have_needed_signal(
    context: &ShardContext,
    record: &CustomerState,
    history: &RecalledHistory,
) -> bool {
    let after = history.window.lower_bound();
    let steps = || sojourn_paths::steps(record.trace.bytes());
    let may_have_lost_one = record.trace.event_count() >= MIN_TRUNCATED_TRACE_EVENTS
        && steps().next().is_some_and(|oldest| oldest.time > after.0);
    if may_have_lost_one || may_be_in_merged_record(&record.customer, history) {
        return true;
    }

    let state = context.state.lock();
    steps().filter(|step| step.time > after.0).any(|step| {
        let kind = state.traces.types().get((step.activity as usize).wrapping_sub(1));
        kind.is_none_or(|kind| history.needs_signal(kind, Time(step.time)))
    })
}

/// Whether merged records must be read too, once history is read at all.
fn needs_merged_records(customer: &Customer, history: &RecalledHistory) -> bool {
    (has_merge_in_window(customer, history) && history.needs_past_values())
        || may_be_in_merged_record(customer, history)
}

fn has_merge_in_window(customer: &Customer, history: &RecalledHistory) -> bool {
    customer.links.linked.iter().any(|link| link.at > history.window.decided_after)
}

/// Whether a record that was merged into the customer may have a signal that `history` needs.
pub(crate) fn may_be_in_merged_record(customer: &Customer, history: &RecalledHistory) -> bool {
    has_merge_in_window(customer, history)
        && customer.activity.signals.iter().any(|(kind, times)| {
            times.last > history.window.lower_bound()
                && customer.may_have_merged(kind)
                && history.needs_signal_type(kind)
        })
}

/// Adds the decisions of a committed record of this shard. Also returns all of them after the time
/// `keep_after`, which is no later than the window, if they are worth keeping. Blocks.
///
/// # Errors
/// The history cannot be read.
pub(crate) fn add_history_from_own_record(
    context: &ShardContext,
    hash: u64,
    record: &CustomerState,
    keep_after: Time,
    history: &mut RecalledHistory,
) -> Result<Option<Box<RecentDecisions>>, ReadError> {
    let mut kept = Some(Box::new(RecentDecisions::new(keep_after)));
    let mut next = Some(0);
    while let Some(from) = next {
        let page = page::read(context, hash, record, &page_request(keep_after, from))?;
        add_page_to_history(history, &record.workspace, &record.customer.key, &page, &mut kept)?;
        next = page.next;
    }
    Ok(kept.filter(|kept| kept.is_worth_keeping()))
}

/// Adds the decisions of the records that were merged into a customer, if they can matter.
///
/// # Errors
/// The owner of one of those records does not respond.
pub async fn add_history_from_merged_records(
    context: &ShardContext,
    workspace: &str,
    customer: &Customer,
    history: &mut RecalledHistory,
) -> Result<(), ReadError> {
    if !needs_merged_records(customer, history) {
        return Ok(());
    }

    let decided_after = history.window.decided_after;
    for link in &customer.links.linked {
        let mut next = (link.at > decided_after).then_some(0);
        while let Some(from) = next {
            let step = Step::Past(page_request(decided_after, from));
            let Answer::Past(page) =
                query_record(context, workspace, &link.identifier, step).await?
            else {
                return Err(ReadError::Elsewhere);
            };
            add_page_to_history(history, workspace, &link.identifier, &page, &mut None)?;
            next = page.next;
        }
    }
    Ok(())
}

fn page_request(decided_after: Time, from: u64) -> PastRequest {
    PastRequest { decided_after: Some(decided_after.0), from, ..Default::default() }
}

/// Also adds the decisions to `kept`, which becomes `None` if they do not fit.
fn add_page_to_history(
    history: &mut RecalledHistory,
    workspace: &str,
    key: &Identifier,
    page: &PastPage,
    kept: &mut Option<Box<RecentDecisions>>,
) -> Result<(), ReadError> {
    for encoded in &page.decisions {
        let decision = Decision::decode(encoded)?;
        if decision.workspace != workspace || decision.customer != *key {
            continue;
        }

        let is_in_window = decision.at > history.window.decided_after;
        let mut recent = RecentDecision::new(decision);
        if is_in_window {
            recent.add_to(history)?;
        }
        kept.take_if(|kept| !kept.push(recent, encoded.len()));
    }
    Ok(())
}
