//! Registers the routes behind the links in emails.

use super::{confirm, handle_click, handle_open, preferences, preview_link_page, web_version};
use axum::Router;
use axum::routing::get;
use sojourn_engine::actions::email::links::{self, PREVIEW_PATH};
use sojourn_node_runtime::access::Rule;
use sojourn_node_runtime::cluster_key::create_key_in_advance;
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::{Registry, RouteAudience};

pub(crate) fn register(registry: &mut Registry<'_>) {
    let api = registry.api.clone();
    let routes = Router::new()
        .route("/mail/o/{token}", get(handle_open))
        .route("/mail/c/{token}", get(handle_click))
        .route("/mail/w/{token}", get(web_version::show))
        .route(links::web_version::PREVIEW_PATH, get(web_version::explain_preview))
        .route("/mail/i/{workspace}/{token}/{name}", get(crate::pictures::serve))
        .route(PREVIEW_PATH, get(preview_link_page).post(preview_link_page))
        .route("/mail/u/{token}", get(preferences::show).post(preferences::submit))
        .route(&format!("{PREVIEW_PATH}/subscribe/{{topic}}"), get(preview_link_page))
        .route(&format!("{PREVIEW_PATH}/subscribe"), get(preview_link_page))
        .route("/mail/u/{token}/subscribe", get(confirm::page).post(confirm::page))
        .route("/mail/u/{token}/subscribe/{topic}", get(confirm::page).post(confirm::page))
        .with_state(api.clone());
    // Each link is signed, and only someone who has a picture can guess its URL.
    let rule = ("/mail/*", Rule::Public);
    registry.add_routes(RouteAudience::CrossSite, rule, routes);
    if registry.config.has_email_links() && api.actions.relays.default_relay().is_some() {
        registry.add_job(Job::restartable("cluster_key", &api, create_key_in_advance));
    }
}
