//! Reads and appends to audit chains on whichever node owns them.

use super::collector::MAX_ROWS_PER_BATCH;
use crate::context::ApiContext;
use crate::errors::{self, with_reason};
use crate::fields::validate_shard;
use crate::forward::context::CallContext;
use crate::forward::to_owner::Owners;
use crate::serve;
use sojourn_engine::audit::query;
use sojourn_engine::catalog::batcher::{Backlog, Batcher};
use sojourn_proto::cluster::audit_chains_server::{AuditChains, AuditChainsServer};
use sojourn_proto::cluster::{
    AppendRowsRequest, AppendRowsResponse, ReadChainRequest, ReadChainResponse,
};
use sojourn_proto::rpc::{Rpc, Unary};
use sojourn_proto::v1::AuditRow;
use std::sync::Arc;
use tonic::{Code, Request, Response, Status};

#[derive(Clone, Copy)]
struct ReadRpc;

impl Rpc for ReadRpc {
    const PATH: &'static str = "/sojourn.cluster.v1.AuditChains/Read";
    type Shape = Unary;
    type Request = ReadChainRequest;
    type Response = ReadChainResponse;
}

#[derive(Clone, Copy)]
struct AppendRpc;

impl Rpc for AppendRpc {
    const PATH: &'static str = "/sojourn.cluster.v1.AuditChains/Append";
    type Shape = Unary;
    type Request = AppendRowsRequest;
    type Response = AppendRowsResponse;
}

/// Reads from a chain, including every row that was committed before the call.
///
/// # Errors
/// The chain has no owner, or its history cannot be read.
pub async fn read(
    api: &ApiContext,
    call: &CallContext,
    request: &ReadChainRequest,
) -> Result<ReadChainResponse, Status> {
    let Some(shard) = request.shard else {
        let here =
            || async {
                api.catalog.group().read_index(call.until).await.map_err(|e| {
                    with_reason(Code::Unavailable, errors::NOT_OWNER, e.to_string())
                })?;
                read_locally(api, None, request).await
            };
        return api.owners.at_catalog_owner(call, request, here, ReadRpc).await;
    };
    let shard = validate_shard(&api.membership, shard)?;
    let here = |_, _| read_locally(api, Some(shard), request);
    api.owners.read(call, shard, request, None, here, ReadRpc).await
}

async fn read_locally(
    api: &ApiContext,
    shard: Option<u16>,
    request: &ReadChainRequest,
) -> Result<ReadChainResponse, Status> {
    let history = api.catalog.history().clone();
    let request = request.clone();
    tokio::task::spawn_blocking(move || query::read(&history, shard, &request))
        .await
        .map_err(|e| Status::internal(e.to_string()))?
        .map_err(|e| with_reason(Code::DataLoss, "unreadable", e.to_string()))
}

pub(super) type AppendBatcher = Batcher<Vec<AuditRow>, Result<(), Status>>;

/// Appends rows to the catalog's chain. Concurrent calls share a request to its owner.
///
/// # Errors
/// The catalog cannot be changed.
pub async fn append(api: &ApiContext, rows: Vec<AuditRow>) -> Result<(), Status> {
    let serve = |backlog| forward_row_batches(api.owners.clone(), backlog);
    let until = CallContext::internal().until;
    api.audit
        .outgoing
        .submit(rows, until, serve)
        .await
        .map_err(|error| errors::catalog_change_status(error.into()))?
}

async fn forward_row_batches(
    owners: Owners,
    mut backlog: Backlog<Vec<AuditRow>, Result<(), Status>>,
) {
    while backlog.has_more() {
        let batch = backlog.take(MAX_ROWS_PER_BATCH, |rows| Some(rows.len()));
        let Some(until) = batch.iter().map(|waiter| waiter.until).max() else {
            continue;
        };
        let rows = batch.iter().flat_map(|w| w.request.clone()).collect();
        let call = CallContext { until, ..CallContext::internal() };
        let appended = append_at_owner(&owners, &call, &AppendRowsRequest { rows }).await;
        for waiter in batch {
            waiter.respond(appended.clone().map(drop));
        }
    }
}

async fn append_at_owner(
    owners: &Owners,
    call: &CallContext,
    request: &AppendRowsRequest,
) -> Result<AppendRowsResponse, Status> {
    let here = || async {
        let catalog = &owners.membership.catalog;
        catalog
            .append_audit(request.rows.clone(), call.until)
            .await
            .map_err(errors::catalog_change_status)?;
        Ok(AppendRowsResponse {})
    };
    owners.at_catalog_owner(call, request, here, AppendRpc).await
}

/// Returns the AuditChains service, for the peer port.
pub fn service(api: &Arc<ApiContext>) -> AuditChainsServer<ChainsService> {
    AuditChainsServer::new(ChainsService { api: api.clone() })
}

/// The handlers of the AuditChains service.
#[derive(Clone)]
pub struct ChainsService {
    api: Arc<ApiContext>,
}

impl ChainsService {
    async fn read(
        &self,
        request: Request<ReadChainRequest>,
    ) -> Result<Response<ReadChainResponse>, Status> {
        let call = CallContext::from_request(&request)?;
        let response = read(&self.api, &call, request.get_ref()).await;
        response.map(Response::new)
    }

    async fn append(
        &self,
        request: Request<AppendRowsRequest>,
    ) -> Result<Response<AppendRowsResponse>, Status> {
        let call = CallContext::from_request(&request)?;
        let response = append_at_owner(&self.api.owners, &call, request.get_ref()).await;
        response.map(Response::new)
    }
}

serve! {
    impl AuditChains for ChainsService {
        fn read(ReadChainRequest) -> ReadChainResponse;
        fn append(AppendRowsRequest) -> AppendRowsResponse;
    }
}
