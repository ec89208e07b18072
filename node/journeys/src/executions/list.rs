//! Lists in-memory and ended executions, shard by shard in customer key order, with filters and
//! paging.

use super::filter::{Filter, require_audiences};
use super::ordered::{SortOrder, list_ordered};
use super::read_error_status;
use super::slots::BroadcastSlotFilter;
use crate::index::candidates::ranges_of_executions;
use crate::limits;
use prost::Message;
use sojourn_engine::convert::api::execution_to_proto;
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::queries::read::{self, EndedRun, ExecutionSelector, ReadError};
use sojourn_engine::shard::queries::scan::copy_slots;
use sojourn_engine::shard::replica::customer::{Bucket, CustomerState};
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::identifier::slot_hash;
use sojourn_journey::executions::execution::Execution;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::page_token::{self, PageToken as _};
use sojourn_proto::{rpc, v1};
use std::collections::HashSet;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::Status;

/// Ended executions read at once.
const MAX_ENDED_PER_READ: usize = 1_024;
/// The time limit for filling a page. After it, a short page is returned with a token to continue.
const PAGE_TIME_LIMIT: Duration = Duration::from_secs(1);

/// The place of an execution in the list: customers by hash, the executions of each by journey and
/// run.
pub(crate) type ListPosition = (u64, u64, u32);

fn list_position(hash: u64, e: &Execution) -> ListPosition {
    (hash, slot_hash(&e.journey, e.instance.as_deref()), e.run)
}

sojourn_node_runtime::page_token! {
    /// Where a page ended, and the hash of the filter that it belongs to.
    struct ListPageToken {
        shard: u16,
        after: ListPosition,
        filter: u64,
    } packed after 1
}

/// Resolves a requested page size.
///
/// # Errors
/// More than allowed are asked for.
pub fn resolve_page_size(size: u32) -> Result<usize, Status> {
    match size as usize {
        0 => Ok(limits::DEFAULT_PAGE_SIZE),
        n if n > limits::MAX_PAGE_SIZE => Err(errors::invalid_field(
            "page_size",
            format!("{n}: expected at most {}", limits::MAX_PAGE_SIZE),
        )),
        n => Ok(n),
    }
}

/// Fills one page, reading each shard in turn from its owner.
///
/// # Errors
/// A field is wrong; a shard cannot be read within the deadline.
pub async fn list(
    api: &ApiContext,
    request: v1::ListExecutionsRequest,
    call: &CallContext,
) -> Result<v1::ListExecutionsResponse, Status> {
    let page = resolve_page_size(request.page_size)?;
    let bare =
        v1::ListExecutionsRequest { page_size: 0, page_token: String::new(), ..request.clone() };
    let filter_hash = xxhash_rust::xxh3::xxh3_64(&bare.encode_to_vec());

    require_audiences(api, &request.workspace, request.filter.as_ref())?;
    let filter = Filter::from_list_request(request.clone()).await?;
    let filter = &Arc::new(filter.with_linked_identifiers(api, call).await?);

    let by = v1::ExecutionOrder::try_from(request.order)
        .map_err(|_| errors::invalid_field("order", "expected started, entered, ended or due"))?;
    let descending = request.descending;
    if by != v1::ExecutionOrder::Unspecified {
        let order = SortOrder { by, descending };
        return list_ordered(api, &request, call, filter, order, (page, filter_hash)).await;
    }
    if descending {
        return Err(errors::invalid_field(
            "descending",
            "it needs an order: started, entered, ended or due",
        ));
    }

    let token = page_token::read_matching(&request.page_token, |t: &ListPageToken| {
        t.filter == filter_hash
    })?;
    let (first, mut after) = token.map_or((0, None), |t| (t.shard, Some(t.after)));
    let until = Instant::now() + PAGE_TIME_LIMIT.min(call.time_left() / 2);
    let mut executions = Vec::new();
    let mut bytes = 0;
    for number in call.shards(first, api.shards.count()) {
        let from = after.take();
        let room = page - executions.len();
        let at = move |after| ListPageToken { shard: number, after, filter: filter_hash };
        if number != first && Instant::now() >= until {
            // Time is up, so the next page starts with this shard.
            return Ok(v1::ListExecutionsResponse {
                executions,
                next_page_token: at(ListPosition::default()).encode(),
                ..Default::default()
            });
        }

        let here = |shard: Arc<Shard>, _| async move {
            let filter = filter.clone();
            // history may have to be read from disk
            let scanned =
                tokio::task::spawn_blocking(move || scan(&shard, &filter, from, room, until))
                    .await
                    .map_err(|e| Status::internal(e.to_string()))?
                    .map_err(|e| read_error_status(&e))?;
            let token = scanned.stopped.map(at);
            Ok(v1::ListExecutionsResponse {
                executions: scanned.found,
                next_page_token: token.encode(),
                ..Default::default()
            })
        };

        let part = v1::ListExecutionsRequest {
            page_size: u32::try_from(room).unwrap_or(u32::MAX),
            page_token: from.map(at).encode(),
            ..bare.clone()
        };
        let call = &call.for_shard(number);
        let part = api.owners.read(call, number, &part, None, here, rpc::executions::List).await?;

        bytes += encoded_size(&part.executions);
        if !executions.is_empty() && bytes > limits::MAX_PAGE_BYTES {
            // The next page reads this shard again.
            return Ok(v1::ListExecutionsResponse {
                executions,
                next_page_token: at(from.unwrap_or_default()).encode(),
                ..Default::default()
            });
        }
        executions.extend(part.executions);
        if !part.next_page_token.is_empty() {
            return Ok(v1::ListExecutionsResponse {
                executions,
                next_page_token: part.next_page_token,
                ..Default::default()
            });
        }
    }
    Ok(v1::ListExecutionsResponse { executions, ..Default::default() })
}

/// The approximate encoded size of these executions.
pub(crate) fn encoded_size(executions: &[v1::Execution]) -> usize {
    executions.iter().map(Message::encoded_len).sum()
}

/// One shard's contribution to a page.
struct ShardPage {
    found: Vec<v1::Execution>,
    /// Where the scan stopped, if the page filled up or timed out.
    stopped: Option<ListPosition>,
}

fn scan(
    shard: &Arc<Shard>,
    filter: &Filter,
    after: Option<ListPosition>,
    room: usize,
    until: Instant,
) -> Result<ShardPage, ReadError> {
    let view = shard.view();
    let workspace = view.workspace(&filter.workspace);
    let mut found = Vec::new();
    let mut bytes = 0;
    let stopped = visit_executions(shard, filter, after, until, |_, e| {
        let state = workspace.map_or_else(Default::default, |w| w.state(&e.journey));
        let shown = execution_to_proto(&filter.workspace, e, state);
        // The page may exceed its size by one execution, which is small in comparison.
        bytes += shown.encoded_len();
        found.push(shown);
        found.len() < room && bytes < limits::MAX_PAGE_BYTES
    })?;
    Ok(ShardPage { found, stopped })
}

/// Visits the executions that match the filter, in order, until `each` stops or time runs out.
/// Returns where it stopped, or `None` if it visited all of them.
pub(crate) fn visit_executions(
    shard: &Arc<Shard>,
    filter: &Filter,
    after: Option<ListPosition>,
    until: Instant,
    mut each: impl FnMut(ListPosition, &Execution) -> bool,
) -> Result<Option<ListPosition>, ReadError> {
    let from = after.unwrap_or_default().0;
    let candidates = ranges_of_executions(shard, filter, from);
    let slot_filter = BroadcastSlotFilter::new(shard, filter);

    let mut covered = None;
    for hashes in candidates.between(from, u64::MAX) {
        if covered.is_some() && Instant::now() >= until {
            return Ok(covered);
        }
        // Runs are numbered from 1.
        let range = (after.max(Some((*hashes.start(), 0, 0))), *hashes.end());
        let stopped = visit_executions_up_to_hash(
            shard,
            (filter, &slot_filter),
            range,
            Some(until),
            &mut |_, place, e| each(place, e),
        )?;
        if stopped.is_some() {
            return Ok(stopped);
        }
        covered = Some((*hashes.end(), u64::MAX, u32::MAX));
    }
    Ok(None)
}

/// Visits all matching executions of the customers with these hashes, each with its workspace.
pub(super) fn visit_executions_in_hash_range(
    shard: &Shard,
    filter: &Filter,
    hashes: RangeInclusive<u64>,
    mut each: impl FnMut(&str, ListPosition, &Execution),
) -> Result<(), ReadError> {
    // Runs are numbered from 1.
    let range = (Some((*hashes.start(), 0, 0)), *hashes.end());
    let mut each = |workspace: &str, place, execution: &Execution| {
        each(workspace, place, execution);
        true
    };
    let slot_filter = BroadcastSlotFilter::new(shard, filter);
    visit_executions_up_to_hash(shard, (filter, &slot_filter), range, None, &mut each).map(drop)
}

fn visit_executions_up_to_hash(
    shard: &Shard,
    (filter, slot_filter): (&Filter, &BroadcastSlotFilter),
    (mut after, last_hash): (Option<ListPosition>, u64),
    until: Option<Instant>,
    each: &mut dyn FnMut(&str, ListPosition, &Execution) -> bool,
) -> Result<Option<ListPosition>, ReadError> {
    let mut known: Option<(u64, Arc<Bucket>)> = None;
    loop {
        let remaining = after.unwrap_or_default().0..=last_hash;
        let (slots, next) = copy_slots(shard, remaining, slot_filter.buckets_per_read());
        let Some(&(first, _)) = slots.first() else { return Ok(None) };
        let last = slots.last().map_or(first, |(hash, _)| *hash);

        let lowest = after.unwrap_or_default().max((first, 0, 0));
        let mut end = (last, u64::MAX, u32::MAX);
        let mut executions = Vec::new();
        if filter.may_have_ended() {
            let hashes = slots.iter().map(|(hash, _)| *hash);
            executions = slot_filter.read_ended_executions(
                shard,
                hashes,
                (lowest, end),
                MAX_ENDED_PER_READ,
            )?;
            if executions.len() == MAX_ENDED_PER_READ {
                // The next iteration reads the rest of these customers.
                end = executions.last().map_or(end, |e| e.key);
            }
            executions.retain(|e| filter.covers_workspace(&e.workspace));
        }

        let wanted = |place: &ListPosition| {
            after.is_none_or(|a| *place > a) && *place <= end && slot_filter.accepts(place.1)
        };
        let mut places: HashSet<ListPosition> = executions.iter().map(|e| e.key).collect();
        for (hash, slot) in slots.into_iter().take_while(|(hash, _)| *hash <= end.0) {
            let bucket = slot.open()?.unwrap_or_default();
            for customer in bucket.iter().filter(|c| filter.covers_workspace(&c.workspace)) {
                let mut own = customer.executions.clone();
                if filter.may_have_ended() {
                    places.extend(own.iter().map(|e| list_position(hash, e)));
                    let is_missing =
                        |place: &ListPosition| wanted(place) && !places.contains(place);
                    own.extend(replay_unindexed_runs(shard, hash, customer, is_missing)?);
                }
                executions.extend(own.into_iter().map(|execution| EndedRun {
                    key: list_position(hash, &execution),
                    workspace: customer.workspace.clone(),
                    execution,
                }));
            }
        }

        executions.retain(|e| wanted(&e.key) && filter.matches_execution(&e.execution));
        // An execution that ended between the two reads appears twice. Keep the ended copy.
        executions.sort_by_key(|e| e.key);
        executions.dedup_by(|b, a| a.key == b.key && a.execution.customer == b.execution.customer);

        for found in executions {
            let place = found.key;
            let e = found.execution;
            if filter.matches_customer(shard, place.0, &e, &mut known)?
                && !each(&found.workspace, place, &e)
            {
                return Ok(Some(place));
            }
            // Waiting for other shards can use up the time long before these customers are done.
            let may_have_waited = e.origin.is_some() && filter.needs_visited_stages();
            if may_have_waited && until.is_some_and(|until| Instant::now() >= until) {
                return Ok(Some(place));
            }
        }

        if next.is_none() && end == (last, u64::MAX, u32::MAX) {
            return Ok(None);
        }
        after = Some(end);
        if until.is_some_and(|until| Instant::now() >= until) {
            return Ok(after);
        }
    }
}

/// Replays the runs that ended before history had an index of them.
fn replay_unindexed_runs(
    shard: &Shard,
    hash: u64,
    customer: &CustomerState,
    is_missing: impl Fn(&ListPosition) -> bool,
) -> Result<Vec<Arc<Execution>>, ReadError> {
    let mut found = Vec::new();
    let own = customer.customer.runs.iter().filter(|r| r.origin.is_none());
    for run in own.filter(|r| !r.is_active()) {
        let run = ExecutionSelector {
            journey: &run.journey,
            instance: run.instance.as_deref(),
            run: run.run,
        };
        if is_missing(&(hash, slot_hash(run.journey, run.instance), run.run)) {
            found.extend(read::execution(shard, customer, hash, &run)?);
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_token_encoding_matches_earlier_releases() {
        let token = ListPageToken {
            shard: 0,
            after: (0x18cb2f0c2652d0e7, 0xb144f38d50193951, 1),
            filter: 0x2d06800538d394c2,
        };
        page_token::assert_round_trip(token, "AQAAGMsvDCZS0OexRPONUBk5UQAAAAEtBoAFONOUwg");
    }
}
