//! Polls for a condition, with a timeout.

use anyhow::{Result, bail};
use std::time::{Duration, Instant};

/// The initial polling interval.
const INITIAL_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The maximum polling interval. At 50 polls per second, a debug build spends more time responding
/// than making progress.
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(160);

/// Polls until `ask` returns a value or an error. After `within`, it fails with a message that
/// names `what`.
pub async fn until<T>(
    what: &str,
    within: Duration,
    ask: impl AsyncFnMut() -> Result<Option<T>>,
) -> Result<T> {
    poll(what, within, MAX_POLL_INTERVAL, ask).await
}

/// Like [`until`], but without backing off, for a short-lived state.
pub(crate) async fn until_promptly<T>(
    what: &str,
    within: Duration,
    ask: impl AsyncFnMut() -> Result<Option<T>>,
) -> Result<T> {
    poll(what, within, INITIAL_POLL_INTERVAL, ask).await
}

async fn poll<T>(
    what: &str,
    within: Duration,
    longest: Duration,
    mut ask: impl AsyncFnMut() -> Result<Option<T>>,
) -> Result<T> {
    let begun = Instant::now();
    loop {
        if let Some(found) = ask().await? {
            return Ok(found);
        }
        if begun.elapsed() >= within {
            bail!("{what}: not within {within:?}");
        }
        tokio::time::sleep((begun.elapsed() / 6).clamp(INITIAL_POLL_INTERVAL, longest)).await;
    }
}
