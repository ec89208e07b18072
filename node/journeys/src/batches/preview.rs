//! `Batches.Preview`, which counts the executions that a batch would list.

use super::validate;
use crate::audiences::status::require_ready;
use crate::executions::{read_error_status, run_blocking_read};
use sojourn_engine::batch::selection::{Selection, Snapshot};
use sojourn_engine::owner::Shard;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::every_shard::every_shard;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::{rpc, v1};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;
use tonic::Status;

/// Counts by journey and stage.
type CountsByStage = BTreeMap<(String, String), u64>;

pub(crate) async fn preview(
    api: &ApiContext,
    call: CallContext,
    request: v1::PreviewBatchRequest,
) -> Result<v1::PreviewBatchResponse, Status> {
    require_ready(api, &call, &request.workspace, request.filter.as_ref()).await?;
    let batch = validate::build_record(request.clone()).await?;
    if !call.forwarded {
        validate::check_against_catalog(api, &batch)?;
    }
    let parse = move || Selection::new(&batch).map_err(|why| errors::invalid_field("filter", why));
    let selection = &Arc::new(run_blocking_read(parse).await?);
    let here = |shard: Arc<Shard>, until| {
        let selection = selection.clone();
        run_blocking_read(move || count_in_shard(&shard, &selection, until))
    };
    let (parts, missing_shards) =
        every_shard(api, &call, &request, here, rpc::batches::Preview).await?;
    let at_least = parts.iter().any(|part| part.at_least);
    let mut counts = CountsByStage::new();
    for one in parts.into_iter().flat_map(|part| part.stages) {
        *counts.entry((one.journey, one.stage)).or_default() += one.count;
    }
    Ok(v1::PreviewBatchResponse { missing_shards, ..preview_response(counts, at_least) })
}

fn count_in_shard(
    shard: &Shard,
    selection: &Selection,
    until: Instant,
) -> Result<v1::PreviewBatchResponse, Status> {
    let snapshot = Snapshot::capture(&shard.context.state.lock());
    let mut counts = CountsByStage::new();
    let is_late = || Instant::now() >= until;
    let finished = selection.scan(&shard.context, snapshot, is_late, |_, e| {
        let place = (e.journey.clone(), e.visit.stage.clone());
        *counts.entry(place).or_default() += 1;
    });
    Ok(preview_response(counts, !finished.map_err(|e| read_error_status(&e))?))
}

fn preview_response(counts: CountsByStage, at_least: bool) -> v1::PreviewBatchResponse {
    let stage = |((journey, stage), count)| v1::BatchStage { journey, stage, count };
    v1::PreviewBatchResponse {
        count: counts.values().sum(),
        at_least,
        missing_shards: Vec::new(),
        stages: counts.into_iter().map(stage).collect(),
    }
}
