//! Collects traces and table rows from the shards' owners.

use super::table::traces_from_rows;
use super::{background, joined, values};
use sojourn_engine::owner::Shard;
use sojourn_engine::table::read_table_page;
use sojourn_node_journeys::executions::{read_error_status, run_blocking_read};
use sojourn_node_journeys::linking::is_linking_enabled;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::sync::Arc;
use std::time::Instant;
use tonic::{Code, Status};

/// Whether the traces for a request include the start times of events.
fn includes_start_times(request: &v1::TracesRequest) -> bool {
    request.journey.is_empty() && request.keys.as_ref().is_some_and(|keys| !keys.start.is_empty())
}

/// The expressions of a request's variables.
fn variables(request: &v1::TracesRequest) -> &[String] {
    request.keys.as_ref().map_or(&[], |keys| &keys.variables)
}

/// Returns all traces as clients see them: joined, and with the values of their variables. Also
/// returns the shards without an owner.
pub(super) async fn read_all_traces(
    api: &ApiContext,
    call: &CallContext,
    mut request: v1::TracesRequest,
) -> Result<(Vec<v1::ShardTraces>, Vec<u32>), Status> {
    let links = is_linking_enabled(api, &request.workspace);
    request.table = None;
    request.paging = Some(v1::TracePaging { links, whole: true, ..Default::default() });
    let (mut shards, missing) = read_pages(api, call, &request).await?;
    run_blocking_read(move || {
        if links {
            joined::join_trace_fragments(&mut shards, includes_start_times(&request));
        }
        values::resolve_newest_values(&mut shards, variables(&request).len());
        Ok((shards, missing))
    })
    .await
}

/// Returns a page from each shard, and the shards without an owner.
pub(super) async fn read_pages(
    api: &ApiContext,
    call: &CallContext,
    request: &v1::TracesRequest,
) -> Result<(Vec<v1::ShardTraces>, Vec<u32>), Status> {
    let here = |shard: Arc<Shard>, until: Instant| {
        let request = request.clone();
        let cursor =
            request.paging.as_ref().and_then(|paging| paging.cursors.get(&shard.number.into()));
        let only_changes = cursor.is_some_and(|cursor| cursor.next.is_none());
        let read = move || read_page(&shard, request, until);
        async move {
            if only_changes { run_blocking_read(read).await } else { background::run(read).await? }
        }
    };
    let (parts, missing) = every_shard(api, call, request, here, rpc::paths::Traces).await?;

    // The asking node could not receive this, and one customer's rows cannot be divided.
    if call.forwarded
        && parts.iter().any(|part| prost::Message::encoded_len(part) > rpc::MAX_RESPONSE_BYTES)
    {
        let text = "a shard's part of this report is larger than 64 MiB; use fewer properties";
        return Err(errors::with_reason(Code::OutOfRange, "too_large", text));
    }

    let mut shards: Vec<_> = parts.into_iter().flat_map(|part| part.shards).collect();
    shards.sort_by_key(|shard| shard.position.map(|position| position.shard));
    Ok((shards, missing))
}

fn read_page(
    shard: &Shard,
    request: v1::TracesRequest,
    until: Instant,
) -> Result<v1::TracesResponse, Status> {
    let is_paged = request.paging.as_ref().is_some_and(|p| !p.whole);
    let read = |wanted: &v1::TableRequest| {
        read_table_page(shard, &request, wanted, is_paged.then_some(until))
            .map_err(|error| read_error_status(&error))
    };
    let mut shards = vec![match &request.table {
        Some(wanted) => read(wanted)?,
        None => traces_from_rows(&request, read)?,
    }];

    // The changes of values are needed only to join traces.
    if request.paging.as_ref().is_none_or(|p| p.whole && !p.links) {
        values::resolve_newest_values(&mut shards, variables(&request).len());
    }
    Ok(v1::TracesResponse {
        shards,
        missing_shards: Vec::new(),
        marked: !request.definition_text.is_empty(),
        journey: request.journey,
        keys: request.keys,
        details: request.details,
    })
}
