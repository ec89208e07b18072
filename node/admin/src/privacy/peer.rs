//! Carries the requests of exports and erasures to the node that must answer them.

use super::{coordinator, export, retention, scan, search, shard};
use crate::privacy::service::PrivacyService;
use sojourn_cluster::NodeId;
use sojourn_engine::owner::Shard;
use sojourn_engine::record_id::RecordId;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::serve;
use sojourn_proto::cluster::erasures_server::{Erasures, ErasuresServer};
use sojourn_proto::cluster::{ErasureAnswer, ErasureRequest, erasure_request::Step};
use sojourn_proto::rpc::{Rpc, Unary};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tonic::{Request, Response, Status};

#[derive(Clone, Copy)]
struct AskPeerRpc;

impl Rpc for AskPeerRpc {
    const PATH: &'static str = "/sojourn.cluster.v1.Erasures/Ask";
    type Shape = Unary;
    type Request = ErasureRequest;
    type Response = ErasureAnswer;
}

pub(super) fn parse_record_id(text: &str) -> Result<RecordId, Status> {
    RecordId::parse(text).ok_or_else(|| errors::invalid_field("record", "expected a record ID"))
}

/// Runs a step on the owner of its shard, on the catalog's owner or on this node, whichever it is
/// for.
pub(super) async fn run_step(
    api: &PrivacyService,
    call: &CallContext,
    workspace: &str,
    step: Step,
) -> Result<ErasureAnswer, Status> {
    let request = ErasureRequest { workspace: workspace.to_owned(), step: Some(step.clone()) };
    let mut answer = ErasureAnswer::default();
    let number = match &step {
        Step::Inspect(record) => api.shards.shard_of(parse_record_id(record)?.hash),
        Step::Erase(erase) => api.shards.shard_of(parse_record_id(&erase.record)?.hash),
        Step::Export(export) => {
            api.shards.shard_of(RecordId::from_stored_key(workspace, export.key.as_ref()).hash)
        }
        Step::Sweep(sweep) => {
            sojourn_node_runtime::fields::validate_shard(&api.membership, sweep.shard)?
        }
        Step::Find(find) => {
            sojourn_node_runtime::fields::validate_shard(&api.membership, find.shard)?
        }
        Step::Inactive(find) => {
            sojourn_node_runtime::fields::validate_shard(&api.membership, find.shard)?
        }
        Step::Purged(purged) => {
            let here = || async {
                let noted = coordinator::record_node_purge(api, purged).await;
                noted.map(|()| ErasureAnswer::default())
            };
            return api.owners.at_catalog_owner(call, &request, here, AskPeerRpc).await;
        }
        Step::Status(_) => {
            answer.problem = api.privacy.problem.lock().clone();
            answer.purging = api.privacy.purging.load(Ordering::SeqCst);
            return Ok(answer);
        }
        Step::Search(wanted) => {
            answer.search = Some(search::search_this_node(api, call, wanted.clone()).await?);
            return Ok(answer);
        }
    };

    let here = |replica, _| run_step_on_owner(api, call, replica, workspace, &step);
    api.owners.read(call, number, &request, None, here, AskPeerRpc).await
}

async fn run_step_on_owner(
    api: &PrivacyService,
    call: &CallContext,
    replica: Arc<Shard>,
    workspace: &str,
    step: &Step,
) -> Result<ErasureAnswer, Status> {
    let mut answer = ErasureAnswer::default();
    match step {
        Step::Inspect(record) => {
            answer.inspection = Some(
                shard::inspect(api, replica, workspace.to_owned(), parse_record_id(record)?)
                    .await?,
            );
        }
        Step::Erase(erase) => answer.erased = shard::erase(replica, call, workspace, erase).await?,
        Step::Sweep(sweep) => {
            answer.swept = Some(shard::sweep(replica, call, workspace, sweep).await?)
        }
        Step::Export(record) => {
            answer.page = Some(export::record::read_page(api, replica, workspace, record).await?)
        }
        Step::Find(find) => {
            let found = scan::scan_on_owner(api, replica, workspace.to_owned(), find.clone());
            answer.carriers = Some(found.await?);
        }
        Step::Inactive(find) => {
            let found = retention::search::scan_on_owner(api, replica, workspace.to_owned(), *find);
            answer.inactive = Some(found.await?);
        }
        Step::Purged(_) | Step::Status(_) | Step::Search(_) => {
            return Err(errors::invalid_field("step", "it is not for a shard"));
        }
    }
    Ok(answer)
}

/// Runs a step on one node.
pub(crate) async fn run_step_on_node(
    api: &PrivacyService,
    call: &CallContext,
    node: NodeId,
    step: Step,
) -> Result<ErasureAnswer, Status> {
    if node == api.membership.me {
        return run_step(api, call, "", step).await;
    }
    if !api.owners.reachable_peers().contains(&node) {
        return Err(Status::unavailable("the node is not responding"));
    }
    let request = ErasureRequest { workspace: String::new(), step: Some(step) };
    api.owners.forward(node, call, &request, AskPeerRpc).await
}

/// Returns the Erasures service, for the peer port.
pub(crate) fn service(api: &PrivacyService) -> ErasuresServer<ErasuresService> {
    ErasuresServer::new(ErasuresService { api: api.clone() })
        .max_decoding_message_size(crate::limits::MAX_MESSAGE_BYTES)
}

/// The handler of the Erasures service.
#[derive(Clone)]
pub struct ErasuresService {
    api: PrivacyService,
}

impl ErasuresService {
    async fn ask(
        &self,
        request: Request<ErasureRequest>,
    ) -> Result<Response<ErasureAnswer>, Status> {
        let call = CallContext::from_request(&request)?;
        let ErasureRequest { workspace, step } = request.into_inner();
        let step = step.ok_or_else(|| errors::invalid_field("step", "it is missing"))?;
        run_step(&self.api, &call, &workspace, step).await.map(Response::new)
    }
}

serve! {
    impl Erasures for ErasuresService {
        fn ask(ErasureRequest) -> ErasureAnswer;
    }
}
