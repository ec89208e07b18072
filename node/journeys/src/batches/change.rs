//! Starts, pauses, resumes and cancels batches, on the catalog's owner.

use super::BatchesService;
use super::{find, read, validate};
use crate::audiences::status::require_ready;
use crate::limits;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::batches::{BatchControl, enrolment, has_ended, operation};
use sojourn_engine::clock;
use sojourn_node_runtime::context::SUSPENDED_REPLY;
use sojourn_node_runtime::errors::{self, invalid_field};
use sojourn_node_runtime::fields::{validate_actor, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::live::wait_for_shards;
use sojourn_proto::rpc::{self, Rpc};
use sojourn_proto::stored::{CatalogBatch, catalog_change::Change};
use sojourn_proto::v1::{self, batch_operation::Operation};
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;

/// Checks that the filter's audiences are ready.
pub(crate) async fn check_start(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::StartBatchRequest,
) -> Result<(), Status> {
    require_ready(api, call, &request.workspace, request.filter.as_ref()).await
}

pub(crate) async fn start(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::StartBatchRequest,
) -> Result<v1::StartBatchResponse, Status> {
    let space = validate_workspace(&request.workspace)?;
    let rpc = rpc::batches::Start::PATH;
    let wanted = request.operation.as_ref().and_then(|wanted| wanted.operation.as_ref());
    validate::authorize(api, call, rpc, space, wanted)?;
    for (field, text, most) in [
        ("id", &request.id, 128),
        ("actor", &request.actor, 256),
        ("reason", &request.reason, limits::MAX_NOTE_BYTES),
    ] {
        if text.is_empty() || text.len() > most {
            let text = format!("it has {} bytes: expected 1 to {most}", text.len());
            return Err(invalid_field(field, text));
        }
    }

    let selected = validate::build_record(v1::PreviewBatchRequest {
        workspace: space.to_owned(),
        operation: request.operation.clone(),
        filter: request.filter.clone(),
        executions: request.executions.clone(),
    });
    let mut batch = CatalogBatch {
        id: request.id.clone(),
        actor: request.actor.clone(),
        reason: request.reason.clone(),
        rate: rate_or_default(request.rate)?,
        state: v1::BatchState::Listing.into(),
        created_at: clock::wall().0,
        ..selected.await?
    };

    // A repetition finds its batch even if it would not be valid any more.
    let checked =
        require_accepting_work(api).and_then(|()| validate::check_against_catalog(api, &batch));
    let mut earlier = None;
    let prepare = |state: &CatalogState| {
        earlier = state.batches.in_workspace(space).find(|b| b.id == batch.id).cloned();
        if earlier.is_some() || checked.is_err() {
            return Ok(None);
        }
        check_new_batch(state, &batch)?;
        // An audience may have been deleted since the batch was checked.
        if let Some(Operation::Migrate(_)) = operation(&batch) {
            validate::check_against_catalog(api, &batch)
                .map_err(|status| status.message().to_owned())?;
        }
        batch.number = state.batches.last_number() + 1;
        Ok(Some(Change::Batch(batch.clone())))
    };
    api.catalog
        .change(&request.actor, call.time_left(), prepare)
        .await
        .map_err(errors::catalog_change_status)?;

    if earlier.is_none() {
        checked?;
    }
    let shown = read::with_progress(api, call, earlier.as_ref().unwrap_or(&batch)).await;
    Ok(v1::StartBatchResponse {
        batch: Some(shown),
        duplicate: earlier.is_some(),
        content_differs: earlier.is_some_and(|earlier| earlier.content != batch.content),
    })
}

fn validate_rate(rate: u32) -> Result<u32, Status> {
    if rate > limits::MAX_BATCH_RATE_PER_SECOND {
        let text = format!("expected at most {} per second", limits::MAX_BATCH_RATE_PER_SECOND);
        return Err(invalid_field("rate", text));
    }
    Ok(rate)
}

/// Validates the rate of a new batch.
pub(crate) fn rate_or_default(given: u32) -> Result<u32, Status> {
    Ok(match validate_rate(given)? {
        0 => limits::DEFAULT_BATCH_RATE_PER_SECOND,
        given => given,
    })
}

/// Fails while the cluster would not accept a single command either.
pub(crate) fn require_accepting_work(api: &BatchesService) -> Result<(), Status> {
    if api.topology.is_suspended() {
        return Err(errors::reply_to_status(SUSPENDED_REPLY));
    }
    if api.disk_full.load(Ordering::Relaxed) {
        let retry_after = Duration::from_secs(5);
        return Err(errors::overloaded("overloaded_disk", retry_after));
    }
    Ok(())
}

/// Checks a new batch against the committed catalog.
pub(super) fn check_new_batch(state: &CatalogState, batch: &CatalogBatch) -> Result<(), String> {
    let unfinished = state.batches.in_workspace(&batch.workspace).filter(|b| !has_ended(b));
    if unfinished.count() >= limits::MAX_UNFINISHED_BATCHES {
        return Err(format!(
            "the workspace already has {} unfinished batches; wait for one, or cancel it",
            limits::MAX_UNFINISHED_BATCHES
        ));
    }
    let named = batch.filter.as_ref().and_then(|f| f.journeys.first());
    if let Some(Operation::Migrate(migration)) = operation(batch)
        && let Some(name) = named
    {
        let journey = state.journeys.get(&(batch.workspace.clone(), name.clone()));
        let mut versions = journey.iter().filter(|j| !j.deleted).flat_map(|j| &j.versions);
        let to = migration.to_version;
        if !versions.any(|version| version.version == to && !version.deleted) {
            return Err(format!("version {to} of journey {name} has been deleted"));
        }
    }
    Ok(())
}

pub(crate) async fn pause(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::ChangeBatchRequest,
) -> Result<v1::Batch, Status> {
    apply_control(api, call, request, BatchControl::Pause).await
}

pub(crate) async fn cancel(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::ChangeBatchRequest,
) -> Result<v1::Batch, Status> {
    apply_control(api, call, request, BatchControl::Cancel).await
}

pub(crate) async fn resume(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::ResumeBatchRequest,
) -> Result<v1::Batch, Status> {
    let space = validate_workspace(&request.workspace)?;
    let rpc = rpc::batches::Resume::PATH;
    let batch = read::current_record(api, call, space, request.number).await?;
    validate::authorize(api, call, rpc, space, operation(&batch))?;
    require_accepting_work(api)?;
    let change = v1::ChangeBatchRequest {
        workspace: space.to_owned(),
        number: request.number,
        actor: request.actor.clone(),
    };
    apply_control(api, call, &change, BatchControl::Resume(validate_rate(request.rate)?)).await
}

async fn apply_control(
    api: &BatchesService,
    call: &CallContext,
    request: &v1::ChangeBatchRequest,
    control: BatchControl,
) -> Result<v1::Batch, Status> {
    let space = validate_workspace(&request.workspace)?;
    let actor = validate_actor(&request.actor)?;
    let prepare = |state: &CatalogState| match find(state, space, request.number) {
        Ok(batch) => match enrolment(batch).filter(|enrol| !enrol.broadcast.is_empty()) {
            Some(enrol) => Err(format!(
                "batch {} belongs to broadcast {}; pause, resume or cancel that instead",
                batch.number, enrol.broadcast
            )),
            None => Ok(control.apply(batch, clock::wall())?.map(Change::Batch)),
        },
        Err(_) => Ok(None),
    };
    let position = api
        .catalog
        .change(actor, call.time_left(), prepare)
        .await
        .map_err(errors::catalog_change_status)?;
    let batch = find(&api.catalog.state(), space, request.number)?.clone();
    // A shard that does not have the change by then has no owner, and is reported as missing.
    wait_for_shards(api, position, Instant::now() + call.time_left() / 3).await;
    Ok(read::with_progress(api, call, &batch).await)
}
