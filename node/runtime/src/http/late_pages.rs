//! Serves the HTTP port during startup, before the other components exist, so that a slow start
//! does not fail a liveness probe.

use axum::Router;
use axum::extract::Request;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use parking_lot::Mutex;
use std::sync::{Arc, OnceLock};
use tower::ServiceExt;

/// Until the pages are set, `/health` succeeds and every other path reports that the node is
/// starting.
#[derive(Clone, Default)]
pub struct DeferredPages {
    pages: Arc<OnceLock<Router>>,
    waiting: Arc<Mutex<Option<String>>>,
}

impl DeferredPages {
    /// The routes to serve as soon as the port opens.
    pub fn routes(&self) -> Router {
        let late = self.clone();
        Router::new().fallback(move |request: Request| late.clone().answer(request))
    }

    /// Sets or clears the message that says what the starting node is waiting for.
    pub fn set_waiting(&self, message: Option<String>) {
        *self.waiting.lock() = message;
    }

    /// The response to a request that arrives before the node has started.
    pub(crate) fn starting_message(&self) -> String {
        self.waiting.lock().clone().unwrap_or_else(|| "this node is starting".to_owned())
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
        let text = format!("{}\n", self.starting_message());
        (StatusCode::SERVICE_UNAVAILABLE, again, text).into_response()
    }
}
