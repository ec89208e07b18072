//! Runs the coordinator of batches while this node owns the catalog, and carries its requests to
//! the shards' owners. The protocol is in [`sojourn_engine::batch`].

use super::{BatchesService, reach};
use crate::limits;
use futures::future::BoxFuture;
use sojourn_engine::batch::coordinator::{self, BatchUpdateFn, Cluster};
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::linking::JitteredBackoff;
use sojourn_engine::owner::Shard;
use sojourn_engine::owner::batches;
use sojourn_journey::data::time::Time;
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::jobs::OwnerLoop;
use sojourn_node_runtime::serve;
use sojourn_proto::cluster::batch_lists_server::{BatchLists, BatchListsServer};
use sojourn_proto::rpc::{Rpc, Unary};
use sojourn_proto::stored::{
    BatchAnswer, BatchRequest, CatalogBatch, batch_request::Step, catalog_change::Change,
};
use sojourn_proto::v1::BatchState;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::Instant;
use tonic::{Code, Request, Response, Status};

/// How often running batches are checked for completion.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How often an idle node checks whether it has become the catalog's owner.
const IDLE_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The longest pause between two attempts to list a batch.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(10);

#[derive(Clone, Copy)]
struct AskRpc;

impl Rpc for AskRpc {
    const PATH: &'static str = "/sojourn.cluster.v1.BatchLists/Ask";
    type Shape = Unary;
    type Request = BatchRequest;
    type Response = BatchAnswer;
}

/// Sends a request to its shard's owner.
pub(crate) async fn ask_shard_owner(
    api: &BatchesService,
    call: &CallContext,
    request: &BatchRequest,
) -> Result<BatchAnswer, Status> {
    let number = sojourn_node_runtime::fields::validate_shard(&api.membership, request.shard)?;
    let here = |shard: Arc<Shard>, _| async move {
        let answer = match &request.step {
            Some(Step::Members(wanted)) => {
                reach::count_in_shard(api, shard, wanted, call.until).await
            }
            Some(Step::Unsent(broadcast)) => reach::count_unsent_emails(shard, broadcast).await,
            _ => batches::handle_batch_request(&shard, request, &api.scans, call.until).await,
        };
        answer.map_err(|why| with_reason(Code::Unavailable, "busy", why))
    };
    let owners = &api.owners;
    owners.read(call, number, request, None, here, AskRpc).await
}

impl Cluster for BatchesService {
    fn shards(&self) -> u16 {
        self.shards.count()
    }

    fn now(&self) -> Time {
        sojourn_engine::clock::wall()
    }

    fn catalog(&self) -> Arc<CatalogState> {
        self.catalog.state()
    }

    fn ask(
        &self,
        request: BatchRequest,
        within: Duration,
    ) -> BoxFuture<'_, Result<BatchAnswer, String>> {
        Box::pin(async move {
            let until = Instant::now() + within;
            let call = CallContext {
                timeout: within,
                caller_deadline: until,
                until,
                ..CallContext::internal()
            };
            ask_shard_owner(self, &call, &request)
                .await
                .map_err(|status| status.message().to_owned())
        })
    }

    fn address_assignments<'a>(
        &'a self,
        batch: &'a CatalogBatch,
    ) -> BoxFuture<'a, Result<Vec<Vec<u64>>, String>> {
        Box::pin(async move {
            reach::choose_once_per_address(self, batch)
                .await
                .map_err(|status| format!("looking for shared addresses: {}", status.message()))
        })
    }

    fn update<'a>(&'a self, update: BatchUpdateFn<'a>) -> BoxFuture<'a, Result<bool, String>> {
        Box::pin(async move {
            let mut has_changed = false;
            let prepare = |state: &CatalogState| {
                let batch = update(state);
                has_changed = batch.is_some();
                Ok(batch.map(Change::Batch))
            };
            self.catalog
                .change("sojourn", limits::DEFAULT_REQUEST_DEADLINE, prepare)
                .await
                .map_err(|error| error.to_string())?;
            Ok(has_changed)
        })
    }
}

/// Lists the executions of new batches, each in its own task.
pub(super) async fn list_new_batches(api: BatchesService) {
    let mut owner = OwnerLoop::every(&api.membership, IDLE_POLL_INTERVAL).and_on_catalog_changes();
    let turns = Arc::new(Mutex::new(()));
    let mut tasks = JoinSet::<()>::new();
    let mut listing = HashMap::<u64, AbortHandle>::new();
    loop {
        owner.next_turn().await;
        while tasks.try_join_next().is_some() {}
        listing.retain(|_, task| !task.is_finished());
        let state = api.catalog.state();
        for batch in state.batches.in_state(BatchState::Listing) {
            let start =
                || tasks.spawn(list_batch_executions(api.clone(), batch.number, turns.clone()));
            listing.entry(batch.number).or_insert_with(start);
        }
    }
}

/// Tries to list a batch for as long as it needs a list and this node coordinates.
async fn list_batch_executions(api: BatchesService, number: u64, turns: Arc<Mutex<()>>) {
    let mut pauses = JitteredBackoff::up_to(MAX_RETRY_DELAY);
    while api.membership.is_coordinator() {
        let batch = api.catalog.state().batches.get(number).cloned();
        let Some(batch) = batch.filter(|batch| batch.state() == BatchState::Listing) else {
            return;
        };
        if coordinator::make_list(&api, batch, &turns).await {
            return;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        pauses.wait().await;
    }
}

/// Ends the batches whose shards have all finished.
pub(super) async fn finish_completed_batches(api: BatchesService) {
    let mut views = api.catalog.watch();
    let mut owner = OwnerLoop::every(&api.membership, IDLE_POLL_INTERVAL).and_on_catalog_changes();
    loop {
        owner.next_turn().await;
        while api.membership.is_coordinator() && coordinator::finish_completed_batches(&api).await {
            drop(tokio::time::timeout(POLL_INTERVAL, views.changed()).await);
        }
    }
}

/// Returns the BatchLists service, for the peer port.
pub(crate) fn service(api: &BatchesService) -> BatchListsServer<BatchListsService> {
    BatchListsServer::new(BatchListsService { api: api.clone() })
        .max_decoding_message_size(limits::MAX_MESSAGE_BYTES)
}

/// The handler of the BatchLists service.
#[derive(Clone)]
pub(crate) struct BatchListsService {
    api: BatchesService,
}

impl BatchListsService {
    async fn ask(&self, request: Request<BatchRequest>) -> Result<Response<BatchAnswer>, Status> {
        let call = CallContext::from_request(&request)?;
        if request.get_ref().step.is_none() {
            return Err(errors::invalid_field("step", "it is missing"));
        }
        let request = request.into_inner();
        ask_shard_owner(&self.api, &call, &request).await.map(Response::new)
    }
}

serve! {
    impl BatchLists for BatchListsService {
        fn ask(BatchRequest) -> BatchAnswer;
    }
}
