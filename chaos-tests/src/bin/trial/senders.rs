//! Helpers that send signals during benchmarks.

use anyhow::Result;
use futures::{TryStreamExt, stream};
use sojourn_chaos_tests::load::{Load, Pace, Plan};
use sojourn_client::{Client, Outcome, Signal};
use std::ops::Range;
use std::time::{Duration, Instant};

/// The maximum number of unacknowledged signals.
const MAX_IN_FLIGHT: usize = 256;

/// Sends one signal for each numbered customer. `when` is a time to put in its data.
pub async fn start_all(
    client: &Client,
    kind: &str,
    customers: Range<usize>,
    when: Option<&str>,
) -> Result<()> {
    let each = stream::iter(customers.map(Ok::<_, anyhow::Error>));
    each.try_for_each_concurrent(MAX_IN_FLIGHT, async |number| {
        start(client, kind, number, when).await
    })
    .await
}

async fn start(client: &Client, kind: &str, number: usize, when: Option<&str>) -> Result<()> {
    let id = format!("{kind}-{number}");
    let mut signal = Signal::with_id(kind, id).source("trial").customer("id", format!("c{number}"));
    if let Some(when) = when {
        signal = signal.data(&serde_json::json!({ "when": when }))?;
    }
    loop {
        match client.send(signal.clone()).await {
            Ok(Outcome::Done(_)) => return Ok(()),
            Ok(Outcome::Refused(error)) => return Err(error.into()),
            // Resending is safe, because the ID is the same.
            Ok(Outcome::Unknown(_)) => {}
            Err(error) if error.is_retryable() => {}
            Err(error) => return Err(error.into()),
        }
    }
}

/// Starts sending signals at a fixed rate.
pub fn start_steady_load(client: Client, rate: f64, name: &str) -> Load {
    let plan = Plan {
        pace: Pace::Rate(rate),
        customers: 500,
        name: name.into(),
        rounds_before: 0,
        keep: false,
    };
    Load::start(client, plan)
}

/// Returns the p50 and p99 latency of the signals that were due in a period.
pub fn latency_percentiles(load: &Load, from: Instant, to: Instant) -> (Duration, Duration) {
    load.inspect(|books| {
        let mut times: Vec<Duration> = books
            .acks
            .iter()
            .filter(|ack| ack.due >= from && ack.due < to)
            .map(|ack| ack.at - ack.due)
            .collect();
        times.sort();
        let at = |part: usize| times.get(times.len() * part / 100).copied().unwrap_or_default();
        (at(50), at(99))
    })
}
