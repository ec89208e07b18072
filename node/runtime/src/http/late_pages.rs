//! Serves the HTTP port during startup, before the other components exist, so that a slow start
//! does not fail a liveness probe.

use axum::Router;
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use tower::ServiceExt;

/// Until the pages are set, `/health` succeeds and every other path reports that the node is
/// starting.
#[derive(Clone, Default)]
pub struct DeferredPages {
    pages: Arc<OnceLock<Router>>,
    waits: Arc<AtomicBool>,
}

impl DeferredPages {
    /// The routes to serve as soon as the port opens.
    pub fn routes(&self) -> Router {
        let late = self.clone();
        Router::new().fallback(move |request: Request| late.clone().answer(request))
    }

    /// Whether the node waits for a cluster.
    pub fn set_waiting(&self, waits: bool) {
        self.waits.store(waits, Ordering::Relaxed);
    }

    pub fn set(&self, pages: Router) {
        // This is called only once, at the end of startup.
        let _ = self.pages.set(pages);
    }

    async fn answer(self, request: Request) -> Response {
        if let Some(pages) = self.pages.get() {
            let answered = pages.clone().oneshot(request).await;
            return answered.unwrap_or_else(|never| match never {});
        }
        if request.uri().path() == "/health" {
            return super::HEALTH_BODY.into_response();
        }
        let again = [(header::RETRY_AFTER, "1")];
        let text = if self.waits.load(Ordering::Relaxed) {
            format!("{}\n", crate::identity::newcomer::WAITING_MESSAGE)
        } else {
            "this node is starting\n".to_owned()
        };
        (StatusCode::SERVICE_UNAVAILABLE, again, text).into_response()
    }
}
