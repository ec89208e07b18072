//! Serves the public RPCs. Each feature lists its own with [`rpcs!`](crate::rpcs), one
//! [`RpcTableRow`] per RPC.
//!
//! Every request is authenticated, decoded, authorised, audited and routed here, by code that is
//! compiled once. Only decoding, the handler and encoding are specific to an RPC. Signals and
//! workers' streams skip the type erasure, because they are the hot path.

mod admit;
mod direct;
mod erased;
mod local;
mod rehearsal;
mod table;

pub use admit::end_when_access_lapses;
pub use local::LocalDispatcher;
pub use rehearsal::DryRunDispatcher;
pub use table::{Handler, Reply, Respond, RpcFuture, RpcTableRow};

use crate::context::ApiContext;
use crate::forward::context::FromPeer;
use crate::metrics::measure_rpc;
use axum::body::Body;
use futures::stream::BoxStream;
use sojourn_proto::rpc;
use std::sync::Arc;
use tonic::Status;
use tonic::service::Routes;

/// The responses of a streaming RPC.
pub type Responses<T> = BoxStream<'static, Result<T, Status>>;

/// The names that [`rpcs!`](crate::rpcs) uses in the crates that call it.
#[doc(hidden)]
pub mod names {
    pub use crate::access::Rule;
    pub use crate::limits::{MAX_MESSAGE_BYTES, MAX_SMALL_MESSAGE_BYTES};
    pub use sojourn_engine::access::Permission;
    pub use sojourn_proto::rpc;
}

/// Returns routes that serve the rows. An unknown method of a public service is `UNIMPLEMENTED`,
/// also on the HTTP port.
pub(crate) fn routes(api: &Arc<ApiContext>, rows: &[RpcTableRow]) -> Routes {
    let mut routes = Routes::default();
    let router = routes.axum_router_mut();
    for service in rpc::SERVICES {
        let unknown = axum::routing::any(async || Status::unimplemented("").into_http::<Body>());
        *router = std::mem::take(router).route(&format!("/{service}/{{*method}}"), unknown);
    }
    for row in rows {
        let api = api.clone();
        let served = row.clone();
        let service = tower::service_fn(move |request: http::Request<Body>| {
            let from_client = request.extensions().get::<FromPeer>().is_none();
            let metrics = from_client.then(|| api.metrics.clone());
            let path = served.spec.path;
            let response = admit::authenticate_and_serve(&api, &served, request);
            async move {
                Ok::<_, std::convert::Infallible>(match metrics {
                    Some(metrics) => measure_rpc(&metrics, path, response).await,
                    None => response.await,
                })
            }
        });
        *router = std::mem::take(router).route_service(row.spec.path, service);
    }
    routes
}

/// Declares the type on which a feature's handlers run. It holds the feature's own state, if there
/// is any, and dereferences to the shared [`ApiContext`], so a handler can take either.
#[macro_export]
macro_rules! service {
    ($name:ident) => {
        $crate::service!($name {});

        impl From<std::sync::Arc<$crate::context::ApiContext>> for $name {
            fn from(api: std::sync::Arc<$crate::context::ApiContext>) -> Self {
                $name { api }
            }
        }
    };
    ($name:ident { $($(#[$doc:meta])* $field:ident: $type:ty,)* }) => {
        /// The handlers of this service, and their state.
        #[derive(Clone)]
        pub struct $name {
            /// The node's shared services.
            pub api: std::sync::Arc<$crate::context::ApiContext>,
            $($(#[$doc])* pub(crate) $field: $type,)*
        }

        impl std::ops::Deref for $name {
            type Target = $crate::context::ApiContext;

            fn deref(&self) -> &Self::Target {
                &self.api
            }
        }
    };
}
