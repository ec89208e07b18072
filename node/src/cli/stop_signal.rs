//! Handles Ctrl-C and SIGTERM.

use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

/// A request to stop the process. Install it first: the kernel ignores unhandled signals to a
/// container's PID 1, and a signal during a slow start must count too.
#[derive(Clone)]
pub struct StopSignal(CancellationToken);

impl StopSignal {
    pub fn listen() -> StopSignal {
        let asked = CancellationToken::new();
        for kind in [SignalKind::interrupt(), SignalKind::terminate()] {
            let asked = asked.clone();
            match signal(kind) {
                Ok(mut signals) => {
                    tokio::spawn(async move {
                        signals.recv().await;
                        asked.cancel();
                    });
                }
                Err(error) => tracing::warn!(%error, "cannot listen for stop signals"),
            }
        }
        StopSignal(asked)
    }

    pub async fn received(&self) {
        self.0.cancelled().await;
    }
}
