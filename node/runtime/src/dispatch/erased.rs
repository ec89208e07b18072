//! Serves every RPC that has a single request message, without knowing its types.

use super::Responses;
use super::admit::{authorise, end_when_access_lapses, fill_default_workspace, workspace_of};
use super::table::{DecodedRequest, HttpResponse, PreparedCall, Reply, RpcSpec, RpcTableRow};
use crate::audit::{AuditedCall, downloads};
use crate::context::ApiContext;
use crate::forward::context::CallContext;
use crate::forward::erased::{HandlerFuture, OutgoingRequest, Response};
use axum::body::Body;
use bytes::Bytes;
use sojourn_proto::codec::RawCodec;
use std::sync::Arc;
use tonic::codec::CompressionEncoding::Gzip;
use tonic::server::Grpc;
use tonic::{Request, Status};

pub(super) type RequestDecoder =
    Arc<dyn Fn(Bytes) -> Result<Box<dyn DecodedRequest>, Status> + Send + Sync>;

/// Creates the row of an RPC whose requests `decode` reads.
pub(super) fn build_table_row(spec: RpcSpec, decode: RequestDecoder) -> RpcTableRow {
    let rehearse = Some(decode.clone());
    let serve = move |api: Arc<ApiContext>, request: http::Request<Body>| -> HttpResponse {
        let decode = decode.clone();
        let handler = tower::service_fn(move |request| {
            Box::pin(handle(api.clone(), spec, decode.clone(), request))
        });
        let mut server =
            Grpc::new(RawCodec).accept_compressed(Gzip).max_decoding_message_size(spec.limit);
        // On the wire, a unary response is a stream of one message.
        Box::pin(async move { server.server_streaming(handler, request).await })
    };
    let serve = Arc::new(serve);
    RpcTableRow { spec, serve, decode: rehearse }
}

async fn handle(
    api: Arc<ApiContext>,
    spec: RpcSpec,
    decode: RequestDecoder,
    request: Request<Bytes>,
) -> Result<tonic::Response<Responses<Bytes>>, Status> {
    let call = CallContext::from_request(&request);
    let (metadata, extensions, encoded) = request.into_parts();
    let mut request = decode(encoded)?;
    let call = call?;
    fill_default_workspace(&api, &call, &spec, request.workspace_mut());
    let headers = (&metadata, &extensions);
    let admission = authorise(&api, &call, &spec, headers, request.workspace())?;
    if let Some(actor) = request.actor_mut()
        && admission.is_some()
    {
        call.caller.set_actor(&api.catalog.access(), actor);
    }
    if let Some(check) = request.check(&call) {
        check.await?;
    }

    let workspace = workspace_of(&spec, request.workspace()).unwrap_or_default();
    let encode = || request.encode().into();
    let audited = AuditedCall::begin(&api, &call, (spec.path, spec.rule), workspace, &encode);
    let denied = |status| audited.record_failure(&api, &call, status);
    let client_workspace = admission.as_ref().and_then(|a| a.workspace.as_deref());
    if let Some(workspace) = client_workspace {
        downloads::authorize_bulk_rpc(&api, &call.caller, (spec.path, workspace))
            .map_err(denied)?;
    }
    let handled = run(&api, &call, &spec, request.prepare(call));
    let reply = sojourn_engine::audit::with_operation(audited.operation.clone(), handled)
        .await
        .map_err(denied)?;
    if let Some(workspace) = client_workspace
        && let Reply::Message(encoded) = &reply
    {
        downloads::count_listed_customers(&api, &call.caller, (spec.path, workspace), encoded)
            .map_err(denied)?;
    }
    if audited.needs_row() {
        let inspected = match &reply {
            Reply::Message(encoded) => encoded.to_vec(),
            Reply::Stream(_) => Vec::new(),
        };
        audited.record_success(&api, inspected).await?;
    }

    Ok(tonic::Response::new(match (reply, admission) {
        (Reply::Message(encoded), _) => Box::pin(tokio_stream::once(Ok(encoded))),
        (Reply::Stream(responses), Some(admission)) => {
            end_when_access_lapses(responses, &api, admission)
        }
        (Reply::Stream(responses), None) => responses,
    }))
}

/// Runs a handler on the node that its row names.
pub(super) async fn run(
    api: &ApiContext,
    call: &CallContext,
    spec: &RpcSpec,
    prepared: PreparedCall,
) -> Result<Reply, Status> {
    match prepared {
        PreparedCall::Receiver(handler) => handler.await,
        PreparedCall::CatalogOwner { encoded, attempt } => {
            let path = spec.path;
            let encode = &|| encoded.clone();
            let here = || -> HandlerFuture<'static> {
                let attempt = attempt();
                Box::pin(async move { attempt.await.map(Response::Encoded) })
            };
            let request = OutgoingRequest { path, encode };
            let response = api.owners.boxed_at_catalog_owner(call, request, &here).await?;
            response.into_encoded().map(Reply::Message)
        }
    }
}
