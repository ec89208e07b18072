//! Connects the ports to the gRPC and HTTP servers. Every request gets its [`Connection`], and a port that requires TLS
//! refuses plain requests before anything else sees them.

use super::{Accepted, AdminSocket, Port};
use crate::access::Connection;
use crate::coalescing::Coalescing;
use crate::node_error::NodeError;
use axum::Router;
use axum::extract::connect_info::Connected as HttpConnected;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::serve::IncomingStream;
use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use std::io;
use tokio_util::sync::CancellationToken;
use tonic::service::{Interceptor, InterceptorLayer};
use tonic::transport::server::Connected as _;
use tower::ServiceExt as _;

const TLS_REQUIRED: &str = "this port requires TLS; connect with https://";

/// The gRPC port and the admin socket, which serve the same services.
pub(crate) struct GrpcPorts {
    pub incoming: BoxStream<'static, io::Result<Coalescing<Accepted>>>,
    /// Must be the server's outermost layer.
    pub require_tls: InterceptorLayer<RequireTls>,
}

impl GrpcPorts {
    /// Accepts on both through new handles, so that one server can take over from another.
    pub fn new(port: &Port, socket: Option<&AdminSocket>) -> Result<GrpcPorts, NodeError> {
        let tcp = stream::unfold(port.share()?, |mut port| async move {
            Some((port.next().await, port))
        });
        let local = socket.map(AdminSocket::incoming).transpose();
        let local = local.map_err(|e| NodeError::other(&e))?;
        let accepted = match local {
            Some(local) => stream::select(tcp, local).boxed(),
            None => tcp.boxed(),
        };
        Ok(GrpcPorts {
            incoming: accepted.map(|io| Ok(Coalescing::new(io))).boxed(),
            require_tls: InterceptorLayer::new(RequireTls(port.requires_tls())),
        })
    }
}

#[derive(Clone, Copy)]
pub(crate) struct RequireTls(bool);

impl RequireTls {
    fn admits(self, connection: Option<&Connection>) -> bool {
        !self.0 || connection.is_some_and(|connection| connection.tls || connection.socket_owner)
    }
}

impl Interceptor for RequireTls {
    fn call(&mut self, request: tonic::Request<()>) -> Result<tonic::Request<()>, tonic::Status> {
        if self.admits(request.extensions().get()) {
            return Ok(request);
        }
        Err(tonic::Status::permission_denied(TLS_REQUIRED))
    }
}

impl HttpConnected<IncomingStream<'_, Port>> for Connection {
    fn connect_info(stream: IncomingStream<'_, Port>) -> Connection {
        stream.io().connect_info()
    }
}

/// Serves an HTTP port until `closing`.
pub(crate) async fn serve_http(port: Port, pages: Router, closing: CancellationToken) {
    let state = (RequireTls(port.requires_tls()), pages);
    let service = Router::new().fallback(respond).with_state::<()>(state);
    let service = service.into_make_service_with_connect_info::<Connection>();
    let served = axum::serve(port, service).with_graceful_shutdown(closing.cancelled_owned());
    if let Err(error) = served.await {
        tracing::error!(%error, "the HTTP listener closed");
    }
}

async fn respond(
    State((require_tls, pages)): State<(RequireTls, Router)>,
    ConnectInfo(connection): ConnectInfo<Connection>,
    mut request: Request,
) -> Response {
    if !require_tls.admits(Some(&connection)) {
        return (StatusCode::BAD_REQUEST, format!("{TLS_REQUIRED}\n")).into_response();
    }
    request.extensions_mut().insert(connection);
    // HTTP/2 carries the host in the URI instead.
    let authority = request.uri().authority();
    if let Some(Ok(host)) = authority.map(|authority| HeaderValue::from_str(authority.as_str())) {
        request.headers_mut().entry(header::HOST).or_insert(host);
    }
    let response = pages.oneshot(request).await;
    response.unwrap_or_else(|never| match never {})
}
