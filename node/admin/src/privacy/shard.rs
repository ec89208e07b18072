//! The steps of an erasure that run on a shard's owner.

use super::peer::parse_record_id;
use super::service::PrivacyService;
use sojourn_engine::accounts::erased::ErasedMemberships;
use sojourn_engine::clock;
use sojourn_engine::erasure;
use sojourn_engine::erasure::addresses::Definitions;
use sojourn_engine::linking::Step;
use sojourn_engine::owner::Shard;
use sojourn_engine::record_id::{RecordId, hash_of};
use sojourn_engine::request::{CustomerInput, CustomerKey, Reply, Responder};
use sojourn_engine::shard::queries::read;
use sojourn_engine::shard::queries::read_links;
use sojourn_engine::shard::replica::mentions::ErasedRecords;
use sojourn_engine::shard::replica::tombstone;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_node_journeys::executions::{read_error_status, run_blocking_read};
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::cluster::{RecordInspection, ShardSwept, SweepShard};
use sojourn_proto::stored::EraseRecord;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::oneshot;
use tonic::Status;

/// The most records that one sweep request changes.
const MAX_RECORDS_PER_SWEEP: usize = 256;

pub(super) async fn inspect(
    api: &PrivacyService,
    shard: Arc<Shard>,
    workspace: String,
    id: RecordId,
) -> Result<RecordInspection, Status> {
    let dedup_start = Time(clock::wall().0.saturating_sub(shard.context.dedup_window.0));
    let state = api.catalog.state();
    let view = api.catalog.newest_view();
    run_blocking_read(move || {
        let definitions = Definitions { workspace: &workspace, state: &state, view: &view };
        erasure::inspect::inspect(&*shard, definitions, id, dedup_start)
            .map_err(|e| read_error_status(&e))
    })
    .await
}

/// Sends a step to a record's actor, and returns whether it was decided.
async fn submit(
    shard: &Shard,
    call: &CallContext,
    (workspace, key): (&str, Identifier),
    step: Step,
) -> Result<bool, Status> {
    let record = CustomerKey { hash: hash_of(workspace, &key), workspace: workspace.into(), key };
    let (tx, reply) = oneshot::channel();
    let input = Arc::new(CustomerInput::from(step));
    if let Err(undelivered) = shard.customers.submit_internal(record, input, Responder::oneshot(tx))
    {
        undelivered.responder.send(undelivered.reply);
    }
    match tokio::time::timeout_at(call.until, reply).await {
        Ok(Ok(Reply::Receipt(_))) => Ok(true),
        Ok(Ok(Reply::Link(_))) => Ok(false),
        Ok(Ok(reply)) => Err(errors::reply_to_status(reply)),
        Ok(Err(_)) | Err(_) => Err(errors::unknown_outcome("the record did not answer in time")),
    }
}

/// Erases a record, and returns whether it was still as it had been inspected.
pub(super) async fn erase(
    shard: Arc<Shard>,
    call: &CallContext,
    workspace: &str,
    step: &EraseRecord,
) -> Result<bool, Status> {
    let id = parse_record_id(&step.record)?;
    let replica = shard.clone();
    // The key of an identifier that has no record is not known, so an actor with its anonymous key
    // stands in.
    let key = run_blocking_read(move || {
        let (bucket, _) = read::bucket(&*replica, id.hash).map_err(|e| read_error_status(&e))?;
        Ok(tombstone::find(&bucket, id)
            .map_or_else(|| id.anonymous_key(), |r| r.customer.key.clone()))
    });
    let record = (workspace, key.await?);
    submit(&shard, call, record, Step::Erase(step.clone())).await
}

/// Scans part of a workspace's records, and changes those that the request concerns.
pub(super) async fn sweep(
    shard: Arc<Shard>,
    call: &CallContext,
    workspace: &str,
    request: &SweepShard,
) -> Result<ShardSwept, Status> {
    let mut swept = ShardSwept::default();
    if request.conflicts.is_some() || request.erase_all.is_some() {
        let mentions = request.conflicts.as_ref().map(ErasedRecords::from);
        let memberships = request.conflicts.as_ref().map(ErasedMemberships::from);
        let replica = shard.clone();
        let space = workspace.to_owned();
        let after = request.after;
        let until = Instant::now() + call.time_left() / 3;
        let scan = run_blocking_read(move || {
            let mut keys = Vec::new();
            let is_late = || Instant::now() >= until;
            let next =
                read_links::for_each_customer(&*replica, &space, after, is_late, |_, customer| {
                    let conflicts = &customer.links.conflicts;
                    let has = |mentions: &ErasedRecords| {
                        conflicts.iter().any(|c| mentions.is_party_to_conflict(&space, c))
                    };
                    let is_involved =
                        |erased: &ErasedMemberships| erased.change_for(&space, customer).is_some();
                    if mentions.as_ref().is_none_or(has)
                        || memberships.as_ref().is_some_and(is_involved)
                    {
                        keys.push(customer.key.clone());
                    }
                    match keys.len() {
                        MAX_RECORDS_PER_SWEEP.. => ControlFlow::Break(()),
                        _ => ControlFlow::Continue(()),
                    }
                });
            Ok((keys, next.map_err(|e| read_error_status(&e))?))
        });
        let (keys, next): (Vec<Identifier>, _) = scan.await?;
        swept.found = keys.len() as u32;
        swept.next = next;

        let mut steps = Vec::new();
        for key in keys {
            let step = match &request.conflicts {
                Some(conflicts) => Step::ForgetConflicts(conflicts.clone()),
                None => Step::Erase(EraseRecord {
                    record: RecordId::from_key(workspace, &key).to_string(),
                    at: request.erase_all(),
                    ..Default::default()
                }),
            };
            steps.push(submit(&shard, call, (workspace, key), step));
        }
        futures::future::try_join_all(steps).await?;
    }

    swept.position = shard.context.state.lock().last_entry;
    Ok(swept)
}
