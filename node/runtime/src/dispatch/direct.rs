//! Serves signals and workers with their own types, which saves boxing and copying each message.

use super::Responses;
use super::admit::{authorise, end_when_access_lapses, fill_default_workspace};
use super::table::{HttpResponse, RpcFuture, RpcRequirements, RpcSpec, RpcTableRow};
use crate::access::Admission;
use crate::context::ApiContext;
use crate::forward::context::CallContext;
use axum::body::Body;
use sojourn_proto::codec::{Encode, Encoded, NamingCodec};
use sojourn_proto::rpc::{Bidirectional, Rpc, Unary};
use sojourn_proto::scope::Scoped;
use std::sync::Arc;
use tonic::codec::CompressionEncoding::Gzip;
use tonic::server::Grpc;
use tonic::{Request, Response, Status, Streaming};
use tower::service_fn;

type Server<R, T> = Grpc<NamingCodec<T, <R as Rpc>::Request>>;
type Input<R> = <<R as Rpc>::Shape as Transport<R>>::Input;
type Output<R> = <<R as Rpc>::Shape as Transport<R>>::Output;

/// Decodes requests and encodes responses for one shape of RPC.
pub trait Transport<R: Rpc> {
    /// The handler's argument: a message, or a stream of them.
    type Input: Scoped + Send + 'static;
    /// The handler's result: a message, or a stream of them.
    type Output: Send + 'static;
    /// One message of the output.
    type Sent: Encode + Send + 'static;

    fn serve(
        server: Server<R, Self::Sent>,
        request: http::Request<Body>,
        handler: impl Fn(Request<Self::Input>) -> RpcFuture<'static, Response<Self::Output>>
        + Send
        + 'static,
    ) -> HttpResponse;

    /// Makes a stream of responses end when its caller loses access.
    fn guard(output: Self::Output, api: &Arc<ApiContext>, admission: Admission) -> Self::Output;
}

impl<R: Rpc<Request: Scoped>> Transport<R> for Unary {
    type Input = R::Request;
    type Output = R::Response;
    type Sent = R::Response;

    fn serve(
        mut server: Server<R, Self::Sent>,
        request: http::Request<Body>,
        handler: impl Fn(Request<Self::Input>) -> RpcFuture<'static, Response<Self::Output>>
        + Send
        + 'static,
    ) -> HttpResponse {
        Box::pin(async move { server.unary(service_fn(handler), request).await })
    }

    fn guard(response: R::Response, _: &Arc<ApiContext>, _: Admission) -> R::Response {
        response
    }
}

impl<R: Rpc> Transport<R> for Bidirectional {
    type Input = Streaming<R::Request>;
    type Output = Responses<Self::Sent>;
    type Sent = Encoded<R::Response>;

    fn serve(
        mut server: Server<R, Self::Sent>,
        request: http::Request<Body>,
        handler: impl Fn(Request<Self::Input>) -> RpcFuture<'static, Response<Self::Output>>
        + Send
        + 'static,
    ) -> HttpResponse {
        Box::pin(async move { server.streaming(service_fn(handler), request).await })
    }

    fn guard(responses: Self::Output, api: &Arc<ApiContext>, admission: Admission) -> Self::Output {
        end_when_access_lapses(responses, api, admission)
    }
}

impl RpcTableRow {
    /// Creates the row of an RPC whose route is `Direct`.
    pub fn direct<R, H, F>(conditions: RpcRequirements, handler: H) -> RpcTableRow
    where
        R: Rpc<Shape: Transport<R>>,
        H: Fn(CallContext, Input<R>) -> F + Clone + Send + Sync + 'static,
        F: Future<Output = Result<Output<R>, Status>> + Send + 'static,
    {
        let spec = RpcSpec::new(R::PATH, Input::<R>::SCOPE, conditions);
        let serve = move |api: Arc<ApiContext>, request| {
            let server = Grpc::new(NamingCodec::default())
                .accept_compressed(Gzip)
                .max_decoding_message_size(spec.limit);
            let handler = handler.clone();
            R::Shape::serve(server, request, move |request| {
                let api = api.clone();
                let handler = handler.clone();
                Box::pin(async move {
                    let call = CallContext::from_request(&request)?;
                    let (metadata, extensions, mut input) = request.into_parts();

                    fill_default_workspace(&api, &call, &spec, input.workspace_mut());
                    let headers = (&metadata, &extensions);
                    let admission = authorise(&api, &call, &spec, headers, input.workspace())?;
                    drop((metadata, extensions));

                    let output = handler(call, input).await?;
                    Ok(Response::new(match admission {
                        Some(admission) => R::Shape::guard(output, &api, admission),
                        None => output,
                    }))
                })
            })
        };

        let serve = Arc::new(serve);
        RpcTableRow { spec, serve, decode: None }
    }
}
