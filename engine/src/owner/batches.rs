//! Answers requests about batches on a shard's owner: makes its list, and reads progress and
//! results.

pub(super) mod runner;

use super::Shard;
use super::merge_pause::pause_merges;
use crate::batch::recipients::Recipients;
use crate::batch::selection::{Operation, Snapshot};
use crate::batch::{members, once};
use crate::catalog::View;
use crate::catalog::batches::enrolment;
use crate::convert::value::identifier_to_proto;
use crate::shard::leader::context::ShardContext;
use crate::shard::leader::proposer;
use crate::shard::queries::read::{self, ReadError};
use crate::shard::replica::batch_list::{self, Entry, PAGE_ENTRIES};
use crate::shard::replica::customer::CustomerState;
use crate::{expiry, limits};
use sojourn_cluster::runtime::Rng;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{self, BatchAnswer, batch_request::Step, batch_step};
use sojourn_proto::v1;
use std::collections::HashMap;
use tokio::sync::Semaphore;
use tokio::time::Instant;

/// Answers a request. The caller has just confirmed that this node owns the shard. `scans` limits
/// the node's concurrent scans.
///
/// # Errors
/// The request could not be completed by `until`, and may be repeated.
pub async fn handle_batch_request(
    shard: &Shard,
    request: &stored::BatchRequest,
    scans: &Semaphore,
    until: Instant,
) -> Result<BatchAnswer, String> {
    let context = &shard.context;
    let batch = request.batch;
    let mut answer = BatchAnswer::default();

    match request.step.as_ref().ok_or("the request is unknown")? {
        Step::Ready(_) => {
            wait_for_batch(context, batch, until).await?;
            if let Some(batch) = context.view().batches.get(batch)
                && let Some(enrol) = enrolment(batch)
            {
                let view = context.view();
                let recipients =
                    Recipients::for_batch(view.workspace_or_empty(&batch.workspace), enrol);
                members::computed_audience_revision(context, &batch.workspace, recipients)?;
            }
        }
        Step::Members(_) | Step::Unsent(_) => {
            return Err("the request is not about a list".to_owned());
        }
        Step::Pause(_) => {
            answer.merge_steps = pause_merges(shard).await;
            answer.moving = executions_being_merged(context).map_err(|error| error.to_string())?;
        }
        Step::Resume(_) => context.merges.resume(),
        Step::List(wanted) => return make_list(shard, batch, wanted, scans, until).await,
        Step::Duplicates(own) => {
            commit(shard, batch, batch_step::Step::Duplicates(own.clone())).await?;
        }
        Step::Progress(_) => answer.progress = context.state.lock().batches.progress(),
        Step::Results(wanted) => {
            wait_for_batch(context, batch, until).await?;
            let reader = context.clone();
            let wanted = *wanted;
            let executor = &context.env.executor;
            return executor.blocking(move || read_results_page(&reader, batch, wanted)).await?;
        }
    }
    Ok(answer)
}

async fn wait_for_batch(context: &ShardContext, batch: u64, until: Instant) -> Result<(), String> {
    let mut views = context.watch_catalog_position();
    while context.view().batches.last_number() < batch {
        if !matches!(tokio::time::timeout_at(until, views.changed()).await, Ok(Ok(()))) {
            return Err("it has not received the batch yet".to_owned());
        }
    }
    Ok(())
}

/// The executions that unfinished merges are moving out of this shard's records.
fn executions_being_merged(
    context: &ShardContext,
) -> Result<Vec<stored::MovingExecution>, ReadError> {
    let due: Vec<_> = {
        let state = context.state.lock();
        // A record that is frozen for a merge is always due immediately. Filter by due time first,
        // which needs no decoding.
        state
            .buckets
            .iter()
            .filter(|(_, slot)| slot.next_due() == Some(Time(i64::MIN)))
            .map(|(hash, slot)| (*hash, slot.clone()))
            .collect()
    };
    let mut moving = Vec::new();
    for (record, slot) in due {
        let bucket = slot.open()?.unwrap_or_default();
        for frozen in bucket.iter().filter(|known| known.linking.is_frozen()) {
            moving.extend(frozen.executions.iter().map(|e| stored::MovingExecution {
                execution: e.id(&frozen.workspace).to_string(),
                record,
            }));
        }
    }
    Ok(moving)
}

/// The size of a list in bytes, including the address assignments that are added later if its
/// broadcast goes to each address once.
fn projected_list_bytes(view: &View, batch: u64, head: &stored::BatchListHead) -> usize {
    let is_once = view.batches.get(batch).and_then(|batch| {
        let space = view.workspace(&batch.workspace)?;
        let broadcast = space.broadcasts.get(&enrolment(batch)?.broadcast)?;
        Some(once::is_once_per_address(broadcast))
    });
    let choices = if is_once == Some(true) { head.total as usize } else { 0 };
    batch_list::list_size_bytes(head) + choices * size_of::<u64>()
}

async fn make_list(
    shard: &Shard,
    batch: u64,
    wanted: &stored::MakeBatchList,
    scans: &Semaphore,
    until: Instant,
) -> Result<BatchAnswer, String> {
    let context = &shard.context;
    let view = context.view();
    let (snapshot, merge_steps, others) = {
        let state = context.state.lock();
        let others: usize = state
            .batches
            .iter()
            .filter(|(other, _)| *other != batch)
            .map(|(other, list)| projected_list_bytes(&view, other, &list.head))
            .sum();
        (Snapshot::capture(&state), state.merge_steps, others)
    };
    if wanted.paused {
        context.merges.resume();
    }

    let entries = {
        let _turn = scans.acquire().await;
        select_entries(shard, batch, snapshot, &wanted.moving, until).await?
    };

    let is_enrolment = context.view().batches.get(batch).and_then(enrolment).is_some();
    let head = stored::BatchListHead {
        attempt: wanted.attempt,
        scan: Rng.draw(),
        merge_steps,
        compact: is_enrolment,
        total: entries.len() as u64,
    };
    if projected_list_bytes(&view, batch, &head) + others > limits::MAX_BATCH_LIST_BYTES_PER_SHARD {
        return Ok(BatchAnswer {
            too_many: true,
            total: entries.len() as u64,
            ..BatchAnswer::default()
        });
    }

    // An empty list has one empty page.
    for start in (0..entries.len().max(1)).step_by(PAGE_ENTRIES) {
        let page = stored::BatchPage {
            head: Some(head),
            number: (start / PAGE_ENTRIES) as u64,
            entries: batch_list::encode(
                &head,
                &entries[start..entries.len().min(start + PAGE_ENTRIES)],
            ),
        };
        commit(shard, batch, batch_step::Step::Page(page)).await?;
    }

    // Answer from the committed list rather than from this scan. If the request was repeated, only
    // the first scan's pages were applied.
    match context.state.lock().batches.get(batch) {
        Some(list) if list.head.attempt == wanted.attempt && list.is_complete() => {
            Ok(BatchAnswer {
                merge_steps: list.head.merge_steps,
                total: list.head.total,
                ..BatchAnswer::default()
            })
        }
        _ => Err("another scan has replaced its list".to_owned()),
    }
}

async fn select_entries(
    shard: &Shard,
    batch: u64,
    snapshot: Snapshot,
    moving: &[stored::MovingExecution],
    until: Instant,
) -> Result<Vec<Entry>, String> {
    let context = shard.context.clone();
    let selection =
        context.view().selections.get(&batch).cloned().ok_or("its owner cannot read the batch")?;
    // During a merge, several records can hold the same execution. Every shard builds this map from
    // the same input, so the execution is listed under only one of them.
    let holders: HashMap<ExecutionId, u64> =
        moving.iter().filter_map(|one| Some((one.execution.parse().ok()?, one.record))).collect();

    let scan = move || {
        if let Operation::Enrol(enrol) = &selection.operation {
            // Stop before the deadline, so that the coordinator gets "still being listed" for the
            // batch's status rather than a timeout.
            let until = until.checked_sub(limits::DEFAULT_REQUEST_DEADLINE).unwrap_or(until);
            let view = context.view();
            let space = selection.workspace.as_str();
            let recipients = Recipients::for_batch(view.workspace_or_empty(space), enrol);
            return members::list(&context, batch, (space, recipients), until);
        }

        let mut entries = Vec::new();
        let is_late = || Instant::now() >= until;
        let finished = selection.scan(&context, snapshot, is_late, |entry, _| {
            let holder = holders.get(&entry.execution);
            if holder.is_none_or(|holder| *holder == entry.record) {
                entries.push(entry);
            }
        });
        match finished {
            Ok(true) => Ok(entries),
            Ok(false) => Err("the scan timed out".to_owned()),
            Err(error) => Err(error.to_string()),
        }
    };
    shard.context.env.executor.blocking(scan).await?
}

/// Reads a page of results. Lists hold no identifiers, so each customer's key comes from their
/// record. This blocks.
fn read_results_page(
    context: &ShardContext,
    number: u64,
    wanted: stored::ReadBatchResults,
) -> Result<BatchAnswer, String> {
    let view = context.view();
    let list = context.state.lock().batches.get(number).cloned();
    let (Some(batch), Some(list)) = (view.batches.get(number), list) else {
        return Err("it no longer has the batch's results".to_owned());
    };

    // Having been in a batch is part of a customer's history, and expires with it.
    let ended_before = |cutoff: i64| batch.ended_at.is_some_and(|ended| ended < cutoff);
    let is_past_retention =
        expiry::cutoff(context, &batch.workspace).is_some_and(|(_, cutoff)| ended_before(cutoff.0));
    let has_expired = |record: &CustomerState| {
        is_past_retention
            || record.expired.as_ref().is_some_and(|expired| ended_before(expired.cutoff))
    };

    let mut answer = BatchAnswer::default();
    let from = wanted.from.min(list.head.total) as usize;
    for (index, entry) in (from..).zip(list.entries(from)) {
        let (outcome, reason) = list.result(index);
        if ![outcome, v1::BatchOutcome::Unspecified].contains(&wanted.outcome()) {
            continue;
        }
        if answer.results.len() >= wanted.limit as usize {
            answer.next = Some(index as u64);
            break;
        }

        let (bucket, _) = read::bucket(context, entry.record).map_err(|e| e.to_string())?;
        let record = bucket.iter().find(|c| c.workspace == batch.workspace && !has_expired(c));
        // If the customer was erased after the batch was created and has since returned, don't
        // reveal that this result was theirs.
        let record = record.filter(|c| c.erased_at.is_none_or(|at| at.0 < batch.created_at));
        answer.results.push(v1::BatchResult {
            execution: match enrolment(batch) {
                Some(_) => String::new(),
                None => entry.execution.to_string(),
            },
            customer: record.map(|known| identifier_to_proto(&known.customer.key)),
            outcome: outcome.into(),
            reason: reason.to_owned(),
        });
    }
    Ok(answer)
}

/// Proposes a change to a shard's list, and waits until it has been applied or ignored.
async fn commit(shard: &Shard, batch: u64, step: batch_step::Step) -> Result<(), String> {
    let step = Some(step);
    let entry = stored::CatalogAt {
        batch: Some(stored::BatchStep { batch, step }),
        ..stored::CatalogAt::default()
    };
    proposer::commit(&shard.group, entry).await
}
