//! Reads batches, with their progress, and their results.

use super::BatchesService;
use super::find;
use crate::executions::list::resolve_page_size;
use sojourn_engine::batch::coordinator;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::batches::has_ended;
use sojourn_engine::shard::replica::batch_list::summarise;
use sojourn_node_runtime::errors::{self, invalid_field, with_reason};
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::page_token::{self, PageToken as _};
use sojourn_proto::stored::{self, CatalogBatch, batch_request::Step};
use sojourn_proto::v1;
use std::sync::Arc;
use tonic::{Code, Status};

/// The progress of all lists, as far as their owners have responded.
#[derive(Default)]
struct Progress {
    lists: Vec<stored::BatchProgress>,
    missing_shards: Vec<u32>,
}

/// Whether a batch's counts are in its lists rather than in its record.
fn is_in_progress(batch: &CatalogBatch) -> bool {
    batch.total.is_some() && !has_ended(batch)
}

async fn fetch_progress(api: &BatchesService, call: &CallContext) -> Progress {
    let answers =
        coordinator::ask_each_shard(api, 0, Step::Progress(true), call.time_left() / 3).await;
    let mut progress = Progress::default();
    for (shard, answer) in (0..).zip(answers) {
        match answer {
            Ok(answer) => progress.lists.extend(answer.progress),
            Err(_) => progress.missing_shards.push(shard),
        }
    }
    progress
}

fn to_proto(batch: &CatalogBatch, progress: &Progress) -> v1::Batch {
    let mut shown = v1::Batch {
        number: batch.number,
        state: batch.state,
        operation: batch.operation.clone(),
        filter: batch.filter.clone(),
        named_customers: batch.customers.len() as u32,
        named_executions: batch.executions.len() as u32,
        rate: batch.rate,
        actor: batch.actor.clone(),
        reason: batch.reason.clone(),
        created_at: batch.created_at,
        ended_at: batch.ended_at,
        total: batch.total,
        counts: Some(batch.counts.unwrap_or_default()),
        reasons: batch.reasons.clone(),
        note: batch.note.clone(),
        has_results: batch.total.is_some() && !batch.results_dropped,
        missing_shards: Vec::new(),
    };

    if is_in_progress(batch) {
        let own = progress
            .lists
            .iter()
            .filter(|list| (list.batch, list.attempt) == (batch.number, batch.attempt));
        let (counts, reasons) = summarise(own.flat_map(|list| &list.reasons));
        shown.counts = Some(counts);
        shown.reasons = reasons;
        shown.missing_shards.clone_from(&progress.missing_shards);
    }
    shown
}

/// A batch with its current progress.
pub(crate) async fn with_progress(
    api: &BatchesService,
    call: &CallContext,
    batch: &CatalogBatch,
) -> v1::Batch {
    if is_in_progress(batch) {
        to_proto(batch, &fetch_progress(api, call).await)
    } else {
        to_proto(batch, &Progress::default())
    }
}

/// The catalog with every committed change. This node must own it.
pub(crate) async fn committed_catalog(
    api: &BatchesService,
    call: &CallContext,
) -> Result<Arc<CatalogState>, Status> {
    api.catalog
        .group()
        .read_index(call.until)
        .await
        .map_err(|e| with_reason(Code::Unavailable, errors::NOT_OWNER, e.to_string()))?;
    Ok(api.catalog.state())
}

/// A batch's latest record. This node must own the catalog.
pub(super) async fn current_record(
    api: &BatchesService,
    call: &CallContext,
    workspace: &str,
    number: u64,
) -> Result<CatalogBatch, Status> {
    let state = committed_catalog(api, call).await?;
    find(&state, workspace, number).cloned()
}

pub(crate) async fn get(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::GetBatchRequest,
) -> Result<v1::Batch, Status> {
    let batch =
        current_record(api, call, validate_workspace(&request.workspace)?, request.number).await?;
    Ok(with_progress(api, call, &batch).await)
}

pub(crate) async fn list(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::ListBatchesRequest,
) -> Result<v1::ListBatchesResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let state = committed_catalog(api, call).await?;
    let batches: Vec<&CatalogBatch> = state.batches.in_workspace(space).collect();
    let needs_progress = batches.iter().any(|batch| is_in_progress(batch));
    let progress =
        if needs_progress { fetch_progress(api, call).await } else { Progress::default() };
    let batches = batches.iter().map(|batch| to_proto(batch, &progress));
    Ok(v1::ListBatchesResponse { batches: batches.collect() })
}

sojourn_node_runtime::page_token! {
    /// A shard, and an index into its list.
    struct ResultsPageToken {
        shard: u16,
        index: u64,
    } joined by "."
}

pub(crate) async fn results(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::ListBatchResultsRequest,
) -> Result<v1::ListBatchResultsResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let number = request.number;
    let size = resolve_page_size(request.page_size)?;
    let token = page_token::read::<ResultsPageToken>(&request.page_token)?;
    let (first, mut from) = token.map_or((0, 0), |token| (token.shard, token.index));
    if v1::BatchOutcome::try_from(request.outcome).is_err() {
        let expected = "expected pending, done, skipped, refused or cancelled";
        return Err(invalid_field("outcome", expected));
    }

    let batch = current_record(api, call, space, number).await?;
    if batch.total.is_none() || batch.results_dropped {
        let text = match batch.total {
            None => {
                format!("batch {number} has no results, because it has not listed any executions")
            }
            Some(_) => format!("the results of batch {number} are no longer kept"),
        };
        return Err(with_reason(Code::FailedPrecondition, "no_results", text));
    }

    // This call has been forwarded to the catalog's owner, which asks the shards on its own behalf.
    let onward = CallContext { forwarded: false, ..*call };
    let mut response = v1::ListBatchResultsResponse::default();
    for shard in first..api.shards.count() {
        let read = stored::BatchRequest {
            shard: shard.into(),
            batch: number,
            step: Some(Step::Results(stored::ReadBatchResults {
                from: std::mem::take(&mut from),
                limit: size.saturating_sub(response.results.len()) as u32,
                outcome: request.outcome,
            })),
        };
        let answer = crate::batches::coordinator::ask_shard_owner(api, &onward, &read).await?;
        response.results.extend(answer.results);
        if let Some(index) = answer.next {
            response.next_page_token = ResultsPageToken { shard, index }.encode();
            break;
        }
    }
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_token_encoding_matches_earlier_releases() {
        page_token::assert_round_trip(ResultsPageToken { shard: 12, index: 1_000 }, "12.1000");
    }
}
