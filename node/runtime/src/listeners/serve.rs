//! Connects the ports to the gRPC and HTTP servers. Every request gets its [`Connection`], and a
//! port that requires TLS refuses plain requests before anything else sees them.

use super::{AcceptedConnection, AdminSocket, Port, PortSecurity, is_localhost};
use crate::access::Connection;
use crate::coalescing::CoalescingStream;
use crate::node_error::NodeError;
use axum::Router;
use axum::extract::connect_info::Connected as HttpConnected;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::serve::IncomingStream;
use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use std::io;
use tokio_util::sync::CancellationToken;
use tonic::metadata::MetadataMap;
use tonic::service::{Interceptor, InterceptorLayer};
use tonic::transport::server::Connected as _;
use tower::ServiceExt as _;

const TLS_REQUIRED_MESSAGE: &str = "this port requires TLS; connect with https://";

/// The gRPC port and the admin socket, which serve the same services.
pub(crate) struct GrpcPorts {
    pub incoming: BoxStream<'static, io::Result<CoalescingStream<AcceptedConnection>>>,
    /// Must be the server's outermost layer.
    pub admission: InterceptorLayer<PortPolicy>,
}

impl GrpcPorts {
    /// Accepts on both through new handles, so that one server can take over from another.
    pub fn new(port: &Port, socket: Option<&AdminSocket>) -> Result<GrpcPorts, NodeError> {
        let tcp =
            stream::unfold(
                port.try_clone()?,
                |mut port| async move { Some((port.next().await, port)) },
            );
        let local =
            socket.map(AdminSocket::incoming).transpose().map_err(|e| NodeError::other(&e))?;
        let accepted = match local {
            Some(local) => stream::select(tcp, local).boxed(),
            None => tcp.boxed(),
        };
        Ok(GrpcPorts {
            incoming: accepted.map(|io| Ok(CoalescingStream::new(io))).boxed(),
            admission: InterceptorLayer::new(PortPolicy(port.security())),
        })
    }
}

/// Applies a port's settings to each of its requests.
#[derive(Clone)]
pub(crate) struct PortPolicy(PortSecurity);

impl PortPolicy {
    /// Returns the connection as handlers see it, or `None` if it lacks the required TLS.
    fn admit(&self, mut connection: Connection, headers: &HeaderMap) -> Option<Connection> {
        if self.0.requires_tls() && !connection.tls && !connection.socket_owner {
            return None;
        }
        if let Some(address) = &mut connection.address {
            address.set_ip(self.0.proxies.client_address(address.ip(), headers));
        }
        Some(connection)
    }
}

impl Interceptor for PortPolicy {
    fn call(&mut self, request: tonic::Request<()>) -> Result<tonic::Request<()>, tonic::Status> {
        let (metadata, mut extensions, ()) = request.into_parts();
        let headers = metadata.into_headers();
        let connection = extensions.get_or_insert_default::<Connection>();
        let admitted = self.admit(connection.clone(), &headers);
        *connection =
            admitted.ok_or_else(|| tonic::Status::permission_denied(TLS_REQUIRED_MESSAGE))?;
        let metadata = MetadataMap::from_headers(headers);
        Ok(tonic::Request::from_parts(metadata, extensions, ()))
    }
}

impl HttpConnected<IncomingStream<'_, Port>> for Connection {
    fn connect_info(stream: IncomingStream<'_, Port>) -> Connection {
        stream.io().connect_info()
    }
}

/// Serves an HTTP port until `closing`.
pub(crate) async fn serve_http(port: Port, pages: Router, closing: CancellationToken) {
    let state = (PortPolicy(port.security()), pages);
    let service = Router::new()
        .fallback(respond)
        .with_state::<()>(state)
        .into_make_service_with_connect_info::<Connection>();
    let served = axum::serve(port, service).with_graceful_shutdown(closing.cancelled_owned());
    if let Err(error) = served.await {
        tracing::error!(%error, "the HTTP listener closed");
    }
}

async fn respond(
    State((admission, pages)): State<(PortPolicy, Router)>,
    ConnectInfo(connection): ConnectInfo<Connection>,
    mut request: Request,
) -> Response {
    let Some(connection) = admission.admit(connection, request.headers()) else {
        return (StatusCode::BAD_REQUEST, format!("{TLS_REQUIRED_MESSAGE}\n")).into_response();
    };
    let has_tls = connection.tls;
    request.extensions_mut().insert(connection);

    // HTTP/2 carries the host in the URI instead.
    let authority = request.uri().authority();
    if let Some(Ok(host)) = authority.map(|authority| HeaderValue::from_str(authority.as_str())) {
        request.headers_mut().entry(header::HOST).or_insert(host);
    }
    let host = request.headers().get(header::HOST);
    let is_local = has_tls && host.is_some_and(|host| host.to_str().is_ok_and(is_localhost));

    let mut response = pages.oneshot(request).await.unwrap_or_else(|never| match never {});

    let headers = response.headers_mut();
    let kind = headers.get(header::CONTENT_TYPE);
    if kind.is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc")) {
        // By default, nginx holds back a stream's messages until its buffer is full.
        headers.insert("x-accel-buffering", HeaderValue::from_static("no"));
    }
    if let Some(hsts) = admission.0.hsts.filter(|_| !is_local) {
        headers.insert(header::STRICT_TRANSPORT_SECURITY, hsts);
    }
    response
}
