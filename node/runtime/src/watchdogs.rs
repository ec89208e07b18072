//! Monitors the wall clock and logs anomalies.

use std::time::Duration;

/// Reports steps of the wall clock: timers go by it.
pub async fn watch_clock() {
    let mut tick = tokio::time::interval(Duration::from_secs(1));
    let (mut wall, mut steady) = (sojourn_engine::clock::wall(), std::time::Instant::now());
    loop {
        tick.tick().await;
        let (wall_now, steady_now) = (sojourn_engine::clock::wall(), std::time::Instant::now());
        let steady_micros = i64::try_from((steady_now - steady).as_micros()).unwrap_or(i64::MAX);
        let step = wall_now.since(wall).0.saturating_sub(steady_micros);
        if step.abs() > 2_000_000 {
            tracing::warn!(
                step_seconds = step / 1_000_000,
                "the wall clock jumped, which affects when timers fire; configure time synchronisation to slew the clock"
            );
        }
        (wall, steady) = (wall_now, steady_now);
    }
}
