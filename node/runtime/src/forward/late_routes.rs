//! Adds services to the peer port after it has opened. They depend on components that in turn
//! depend on the port.

use crate::forward::context::{FORWARDED_HEADER, FromPeer};
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use std::sync::{Arc, OnceLock};
use tonic::Status;
use tonic::service::Routes;
use tower::ServiceExt;

/// Until the services are set, calls get an error saying that the node is starting.
#[derive(Clone, Default)]
pub struct DeferredRoutes(Arc<OnceLock<axum::Router>>);

impl DeferredRoutes {
    /// The routes to serve as soon as the port opens. `early` has the few calls that a starting
    /// node can already answer.
    pub fn routes(&self, early: axum::Router) -> Routes {
        let early = early.fallback(async || {
            Status::unavailable("this node is starting").into_http::<axum::body::Body>()
        });
        let late = self.clone();
        let served = move |request: Request| late.clone().answer(early.clone(), request);
        axum::Router::new().fallback(served).into()
    }

    pub fn set(&self, services: Routes) {
        // This is called only once, at the end of startup.
        let _ = self.0.set(services.prepare().into_axum_router());
    }

    async fn answer(self, early: axum::Router, mut request: Request) -> Response {
        // a program that calls the wrong port gets a clear error; the Cluster service was always
        // served here
        let path = request.uri().path();
        let of_programs =
            path.starts_with("/sojourn.v1.") && !path.starts_with("/sojourn.v1.Cluster/");
        if of_programs && !request.headers().contains_key(FORWARDED_HEADER) {
            return Status::unimplemented("").into_http::<axum::body::Body>().into_response();
        }
        let services = self.0.get().cloned().unwrap_or(early);
        request.extensions_mut().insert(FromPeer);
        services.oneshot(request).await.unwrap_or_else(|never| match never {})
    }
}
