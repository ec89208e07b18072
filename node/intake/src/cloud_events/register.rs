//! Registers the route that accepts CloudEvents.

use crate::limits;
use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::routing::post;
use sojourn_engine::access::Permission;
use sojourn_node_runtime::access::Rule;
use sojourn_node_runtime::registry::{Registry, RouteAudience};

pub(crate) fn register(registry: &mut Registry<'_>) {
    let routes = Router::new()
        .route("/events", post(super::receive_events).options(super::validation_handshake))
        .layer(DefaultBodyLimit::max(limits::MAX_BATCH_BYTES))
        .with_state(registry.api.clone());
    // The handler checks the workspace and the sources.
    let rule = ("/events", Rule::Needs(Permission::SignalsSend));
    registry.add_routes(RouteAudience::Programs, rule, routes);
}
