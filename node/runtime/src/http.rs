//! The HTTP port: the web console and the services that it calls, liveness, node and cluster readiness, and metrics.

mod answer;
mod console;
mod events;
mod hooks;
mod json;
mod late_pages;
mod mail;
mod own_pages;
mod segment;
mod unsubscribe;

pub use hooks::KeySets;
pub use late_pages::LatePages;
pub use own_pages::OwnPages;

use crate::access::{Caller, Via};
use crate::context::ApiContext;
use crate::errors::with_reason;
use crate::health::readiness;
use crate::limits;
use axum::Router;
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::StatusCode;
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use sojourn_cluster::Host;
use sojourn_engine::actions::email::links::PREVIEW_PATH;
use std::sync::Arc;
use tonic_web::GrpcWebLayer;

/// The answer of `/health`.
const ALIVE: &str = "ok\n";

#[derive(Clone)]
struct Http {
    api: Arc<ApiContext>,
    host: Arc<Host>,
}

/// The routes. The page and its calls have one origin.
pub fn routes(api: Arc<ApiContext>, host: Arc<Host>, pages: OwnPages) -> Router {
    let calls = crate::api::services(&api)
        .into_axum_router()
        .layer(GrpcWebLayer::new())
        .reset_fallback();
    let (open, guarded) = (cross_site(&api), api.clone());
    let own = Router::new()
        .route("/health", get(|| async { ALIVE }))
        .route("/ready", get(cluster_ready))
        .route("/ready/node", get(node_ready))
        .route("/metrics", get(metrics))
        .with_state(Http { api, host })
        .merge(intake(&guarded))
        .merge(calls)
        .merge(json::routes(&guarded))
        .fallback_service(get(console::serve))
        .layer(from_fn(crate::people::cookie::exchange))
        .layer(pages);
    crate::access::routes::guard(&guarded, open.merge(own))
}

/// The routes of the public port, which is safe to expose to the internet.
pub fn public_routes(api: &Arc<ApiContext>, pages: OwnPages) -> Router {
    let routes = cross_site(api).merge(intake(api).layer(pages));
    crate::access::routes::guard(api, routes.route_layer(from_fn(require_credentials)))
}

/// Even in an open cluster, the public port refuses anonymous requests to routes whose URL holds no secret.
async fn require_credentials(request: Request, next: Next) -> Response {
    let caller = request.extensions().get::<Caller>();
    if caller.is_some_and(|caller| caller.via == Via::Anonymous) {
        let text = "the public port requires a token; send it as `Authorization: Bearer TOKEN`";
        let status = with_reason(tonic::Code::Unauthenticated, "no_credentials", text);
        return crate::access::routes::refusal(&status);
    }
    next.run(request).await
}

/// The routes that accept signals from programs.
fn intake(api: &Arc<ApiContext>) -> Router {
    Router::new()
        .route("/events", post(events::take).options(events::may_send))
        .layer(DefaultBodyLimit::max(limits::BATCH_BYTES))
        .with_state(api.clone())
        .merge(hooks::routes(api.clone()))
}

/// The routes that other sites' pages may use. Each request carries its own proof.
fn cross_site(api: &Arc<ApiContext>) -> Router {
    Router::new()
        .route("/mail/o/{token}", get(mail::opened))
        .route("/mail/c/{token}", get(mail::clicked))
        .route(PREVIEW_PATH, get(mail::preview).post(mail::preview))
        .route(
            "/mail/u/{token}",
            get(unsubscribe::ask).post(unsubscribe::confirm),
        )
        .with_state(api.clone())
        .merge(segment::routes(api.clone()))
}

/// A state as a probe reads it.
fn probe(state: Result<String, String>) -> (StatusCode, String) {
    match state {
        Ok(more) => (StatusCode::OK, format!("ready\n{more}")),
        Err(why) => (StatusCode::SERVICE_UNAVAILABLE, format!("{why}\n")),
    }
}

async fn node_ready(State(http): State<Http>) -> impl IntoResponse {
    probe(readiness::of_node(&http.api).map(|()| String::new()))
}

async fn cluster_ready(State(http): State<Http>) -> impl IntoResponse {
    probe(readiness::of_cluster(&http.api))
}

async fn metrics(State(http): State<Http>) -> impl IntoResponse {
    let text = http.api.metrics.render(&http.api, &http.host);
    ([("content-type", "text/plain; version=0.0.4")], text)
}
