//! Works through a shard's lists on its owner: sends a page of commands at the batch's rate, then
//! commits their results. After a crash, the next owner sends the same page again.

use super::commit;
use crate::catalog::View;
use crate::convert::reason::skip_code_to_proto;
use crate::limits;
use crate::linking::JitteredBackoff;
use crate::owner::Shard;
use crate::request::linking::Answer;
use crate::request::{CustomerInput, CustomerKey, Reply, Responder};
use crate::shard::queries::read;
use crate::shard::replica::batch_list::{Entry, List};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use sojourn_proto::stored::{self, BatchVerdict, CatalogBatch, batch_step};
use sojourn_proto::v1::{BatchOutcome, BatchState};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// The most commands that are sent before their results are committed.
const MAX_COMMANDS_PER_PAGE: usize = 256;
/// The most commands of one list that are in flight.
const MAX_COMMANDS_IN_FLIGHT: usize = 32;
/// Results are committed about this often, so that progress is visible even at low rates.
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);
/// Commands that are due within this time are sent together. They then share a log entry, which
/// costs a cluster several times as much as a command does.
const GROUPING_WINDOW: Duration = Duration::from_millis(250);
/// The most commands that are sent together, because a signal for the same shard waits behind them.
const MAX_COMMANDS_PER_GROUP: u32 = 16;
/// The longest delay that the runner makes up for by sending faster than the batch's rate.
const MAX_CATCH_UP_TIME: Duration = Duration::from_millis(500);
const MAX_RETRY_DELAY: Duration = Duration::from_millis(500);

/// The next step for one batch's list: send more commands, or delete the list.
enum ListTask<'a> {
    Send(&'a CatalogBatch),
    Drop,
}

fn next_list_task<'a>(view: &'a View, number: u64, list: &List) -> Option<ListTask<'a>> {
    let Some(batch) = view.batches.get(number) else {
        return (number <= view.batches.last_number()).then_some(ListTask::Drop);
    };
    match batch.state() {
        _ if batch.results_dropped => Some(ListTask::Drop),
        BatchState::Running | BatchState::Cancelling
            if list.head.attempt == batch.attempt && list.pending_count() > 0 =>
        {
            Some(ListTask::Send(batch))
        }
        _ => None,
    }
}

/// Runs while this node owns the shard.
pub(crate) async fn run(shard: &Shard) {
    let mut views = shard.context.watch_catalog_position();
    let mut busy = BTreeSet::new();
    let mut working = FuturesUnordered::new();
    // Scans from an earlier leadership are out of date.
    shard.context.listings.retain(|_| false);
    loop {
        views.mark_unchanged();
        let view = shard.context.view();
        shard.context.listings.retain(|number| {
            let batch = view.batches.get(number);
            batch.is_some_and(|batch| batch.state() == BatchState::Listing)
        });
        for (number, list) in shard.context.state.lock().batches.iter() {
            if next_list_task(&view, number, list).is_some() && busy.insert(number) {
                working.push(process_list(shard, number).map(move |()| number));
            }
        }
        tokio::select! {
            biased;
            Some(number) = working.next() => drop(busy.remove(&number)),
            _ = views.changed() => {}
        }
    }
}

/// Processes one batch's list until it is finished, paused or deleted.
async fn process_list(shard: &Shard, number: u64) {
    // Commit an empty entry as a barrier. Results from this node's earlier leadership are applied
    // before it, so their commands are not sent again.
    let barrier = batch_step::Step::Results(stored::BatchResults::default());
    commit_with_retries(shard, number, barrier).await;
    let mut schedule: Option<Schedule> = None;
    loop {
        let view = shard.context.view();
        let Some(list) = shard.context.state.lock().batches.get(number).cloned() else {
            return;
        };
        let step = match next_list_task(&view, number, &list) {
            None => return,
            Some(ListTask::Drop) => batch_step::Step::Drop(true),
            Some(ListTask::Send(batch)) => {
                schedule.take_if(|schedule| schedule.rate != batch.rate);
                let new = || Schedule::new(shard.number, batch, &list);
                let schedule = schedule.get_or_insert_with(new);
                batch_step::Step::Results(send_page(shard, batch, &list, schedule).await)
            }
        };
        commit_with_retries(shard, number, step).await;
    }
}

/// Retries a step until it is committed. A proposal that timed out may still be applied, so moving
/// on to a different step would be unsafe.
async fn commit_with_retries(shard: &Shard, number: u64, step: batch_step::Step) {
    let mut pauses = JitteredBackoff::up_to(MAX_RETRY_DELAY);
    while commit(shard, number, step.clone()).await.is_err() {
        pauses.wait().await;
    }
}

/// When a list's commands are due. Each shard's share of the rate is its share of the executions,
/// so that all finish together.
struct Schedule {
    rate: u32,
    interval: Duration,
    /// When the next command is due.
    next: Instant,
}

impl Schedule {
    fn new(shard: u16, batch: &CatalogBatch, list: &List) -> Schedule {
        let seconds = batch.total() as f64 / f64::from(batch.rate.max(1));
        let interval = Duration::from_secs_f64(seconds / list.total().max(1) as f64);
        let mut schedule = Schedule { rate: batch.rate, interval, next: Instant::now() };
        // Multiples of the golden ratio spread any number of shards evenly, so that they do not all
        // send at once.
        let phase = (f64::from(shard) * 0.618_034).fract();
        schedule.next += (interval * schedule.group_size()).mul_f64(phase);
        schedule
    }

    /// How many commands are due within a time, but at least one.
    fn commands_due_within(&self, time: Duration) -> u32 {
        (time.div_duration_f64(self.interval) as u32).max(1)
    }

    fn group_size(&self) -> u32 {
        self.commands_due_within(GROUPING_WINDOW).min(MAX_COMMANDS_PER_GROUP)
    }

    /// The times at which to send the commands of the next page, which consists of whole groups.
    fn next_page(&mut self) -> Vec<Instant> {
        let late = self.next.elapsed().saturating_sub(MAX_CATCH_UP_TIME);
        let start = self.next + late;
        let group = self.group_size();
        let size = self.commands_due_within(COMMIT_INTERVAL).min(MAX_COMMANDS_PER_PAGE as u32)
            / group
            * group;
        self.next = start + self.interval * size;
        (0..size).map(|n| start + self.interval * (n - n % group)).collect()
    }
}

/// Sends the next page of commands, and returns their results in order. If the batch's state or
/// rate changes meanwhile, the results end before the first interrupted command.
async fn send_page(
    shard: &Shard,
    batch: &CatalogBatch,
    list: &List,
    schedule: &mut Schedule,
) -> stored::BatchResults {
    // A cancelled batch still sends one full page, because an earlier owner may have sent it
    // without committing the results. Customers no longer apply the command, and only report
    // whether they already have.
    let is_cancelled = batch.state() == BatchState::Cancelling;
    let times = if is_cancelled {
        vec![Instant::now(); MAX_COMMANDS_PER_PAGE]
    } else {
        schedule.next_page()
    };
    let page: Vec<(Entry, Instant)> = list.entries(list.first_pending_index()).zip(times).collect();
    let size = page.len();
    let mut sent = futures::stream::iter(page)
        .map(|(entry, at)| send_command_with_retries(shard, batch, entry, at))
        .buffered(MAX_COMMANDS_IN_FLIGHT);
    let mut verdicts = Vec::with_capacity(size);
    while let Some(Some(verdict)) = sent.next().await {
        verdicts.push(verdict);
    }
    stored::BatchResults {
        attempt: batch.attempt,
        from: list.first_pending_index() as u64,
        cancel_rest: is_cancelled && verdicts.len() == size,
        verdicts,
    }
}

/// Waits until `until` and returns true, or returns false as soon as the batch's state or rate
/// changes.
async fn wait_unless_changed(shard: &Shard, batch: &CatalogBatch, until: Instant) -> bool {
    let mut views = shard.context.watch_catalog_position();
    loop {
        let view = shard.context.view();
        let now = view.batches.get(batch.number);
        if now.is_none_or(|now| (now.state, now.rate) != (batch.state, batch.rate)) {
            return false;
        }
        let is_due = until <= Instant::now();
        if is_due || tokio::time::timeout_at(until, views.changed()).await.is_err() {
            return true;
        }
    }
}

fn verdict_with_truncated_reason(
    outcome: BatchOutcome,
    mut reason: String,
) -> Option<BatchVerdict> {
    while reason.len() > limits::MAX_BATCH_REASON_BYTES {
        reason.pop();
    }
    let outcome = outcome.into();
    Some(BatchVerdict { outcome, reason, ..Default::default() })
}

/// Sends one command until it has a result, following its execution through merges. `None` if the
/// batch changes first.
async fn send_command_with_retries(
    shard: &Shard,
    batch: &CatalogBatch,
    entry: Entry,
    mut at: Instant,
) -> Option<BatchVerdict> {
    let item = Arc::new(CustomerInput::BatchItem(stored::BatchItem {
        batch: batch.number,
        execution: entry.execution.to_string(),
    }));

    let mut moved_to = None;
    let mut pauses = JitteredBackoff::up_to(MAX_RETRY_DELAY);
    while wait_unless_changed(shard, batch, at).await {
        let reply = match (moved_to.clone(), shard.context.remote.records()) {
            (Some(record), Some(records)) => {
                let until = Instant::now() + limits::DEFAULT_REQUEST_DEADLINE;
                records.ask(record, item.clone(), until).await
            }
            _ => send_to_listed_record(shard, &batch.workspace, entry.record, &item).await,
        };
        match reply {
            Reply::Receipt(_) | Reply::Link(Answer::Done) => {
                return verdict_with_truncated_reason(BatchOutcome::Done, String::new());
            }
            Reply::Link(Answer::Skipped(why)) => {
                let verdict =
                    verdict_with_truncated_reason(BatchOutcome::Skipped, why.to_string())?;
                let skip_code = skip_code_to_proto(why.stored_code());
                return Some(BatchVerdict { skip_code, ..verdict });
            }
            Reply::Link(Answer::Refused(why)) => {
                return verdict_with_truncated_reason(BatchOutcome::Refused, why);
            }
            Reply::Link(Answer::No) => {
                return verdict_with_truncated_reason(BatchOutcome::Cancelled, String::new());
            }
            Reply::Link(Answer::Pointer(to)) => {
                moved_to = Some(CustomerKey::new(&batch.workspace, to));
            }
            _ => {}
        }

        pauses.wait().await;
        at = Instant::now();
    }
    None
}

/// Sends a command to the record that had the execution when it was listed. There is no timeout,
/// because a request that timed out could still be queued, and would race with its own retry.
async fn send_to_listed_record(
    shard: &Shard,
    workspace: &str,
    hash: u64,
    item: &Arc<CustomerInput>,
) -> Reply {
    if shard.is_history_buffer_full() {
        return Reply::Link(Answer::Busy);
    }

    let here = shard.context.state.lock().bucket_in_memory(hash);
    let bucket = match here {
        Ok(Some(bucket)) => bucket,
        Ok(None) | Err(_) => {
            let context = shard.context.clone();
            let executor = &shard.context.env.executor;
            let found = executor.blocking(move || read::bucket(&*context, hash));
            match found.await {
                Ok(Ok((bucket, _))) => bucket,
                Ok(Err(error)) => return Reply::Internal(error.to_string()),
                Err(error) => return Reply::Internal(error),
            }
        }
    };
    let Some(known) = bucket.iter().find(|known| known.workspace == workspace) else {
        return Reply::Link(Answer::Skipped("its customer was erased".into()));
    };

    let record = CustomerKey::new(workspace, known.customer.key.clone());
    let (tx, reply) = oneshot::channel();
    let customers = &shard.customers;
    if let Err(undelivered) =
        customers.submit_internal(record, item.clone(), Responder::oneshot(tx))
    {
        undelivered.responder.send(undelivered.reply);
    }
    reply.await.unwrap_or(Reply::NotOwner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn commands_are_scheduled_in_full_groups_at_the_batchs_rate() {
        for (per_second, group) in [(0.2, 1), (5.0, 1), (62.5, 15), (700.0, 16), (6_250.0, 16)] {
            let start = Instant::now();
            let interval = Duration::from_secs_f64(1.0 / per_second);
            let mut schedule = Schedule { rate: 1, interval, next: start };
            let pages = [schedule.next_page(), schedule.next_page()];
            assert!(pages.iter().all(|page| (1..=MAX_COMMANDS_PER_PAGE).contains(&page.len())));
            let times = pages.concat();
            for (sent, together) in (0..).step_by(group).zip(times.chunk_by(|a, b| a == b)) {
                assert_eq!(together.len(), group, "{per_second} per second");
                assert_eq!(together[0] - start, interval * sent);
            }
        }
    }
}
