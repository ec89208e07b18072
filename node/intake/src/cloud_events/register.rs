//! Registers the route that accepts CloudEvents.

use crate::limits;
use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::routing::post;
use sojourn_engine::access::Permission;
use sojourn_node_runtime::access::Rule;
use sojourn_node_runtime::registry::{Audience, Registry};

pub(crate) fn register(registry: &mut Registry<'_>) {
    let routes = Router::new()
        .route("/events", post(super::take).options(super::may_send))
        .layer(DefaultBodyLimit::max(limits::BATCH_BYTES))
        .with_state(registry.api.clone());
    // The handler checks the workspace and the sources.
    let rule = ("/events", Rule::Needs(Permission::SignalsSend));
    registry.add_routes(Audience::Programs, rule, routes);
}
