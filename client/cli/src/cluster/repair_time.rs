//! `cluster repair-time`: repairs the shards whose time is ahead.

use crate::exit::CliError;
use crate::{Output, show};
use sojourn_sdk::Client;
use sojourn_sdk::internal::format_id_list;
use std::time::Duration;

/// The pause before asking again about an unfinished repair.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// How far the cluster's time may be behind this computer's without a confirmation, in
/// microseconds.
const MAX_CLOCK_LAG_MICROS: i64 = 60_000_000;

/// `sojourn cluster repair-time`.
#[derive(Debug, clap::Args)]
pub struct RepairTimeArgs {
    /// Do not ask whether the cluster's current time is right
    #[arg(long)]
    yes: bool,
}

pub(super) async fn run(
    client: &Client,
    args: &RepairTimeArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let now = jiff::Timestamp::now().as_microsecond();
    let status = client.cluster_status().await.map_err(CliError::from_query)?;
    let ahead: Vec<u32> = status
        .shards
        .iter()
        .filter(|shard| shard.time_ahead_us > 0)
        .map(|shard| shard.shard)
        .collect();

    if !args.yes && !ahead.is_empty() {
        // If the nodes' clocks are slow, healthy shards appear to be ahead, and repairing them
        // would fire their timers early. So confirm the cluster's time first.
        let time = show::time(Some(status.at));
        let answer = output.confirm(&format!("The cluster's time is {time}. Is that right?"));
        if !answer.unwrap_or(now - status.at <= MAX_CLOCK_LAG_MICROS) {
            return Err(CliError::failure(format!(
                "nothing was repaired: the cluster's time is {time}; correct the clocks first, or use --yes if it is right"
            )));
        }
    }

    loop {
        let remaining = client.cluster_repair_time().await?.remaining_shards;
        let Some(shards) = format_id_list("shard", &remaining) else {
            break;
        };
        output.talk(format_args!("waiting for {shards}"));
        tokio::time::sleep(POLL_INTERVAL).await;
    }

    match format_id_list("shard", &ahead) {
        _ if output.json() => output.value(&serde_json::json!({ "repaired_shards": ahead })),
        Some(shards) => output.talk(format_args!("repaired the time of {shards}")),
        None => output.talk("no shard's time is ahead"),
    }
    Ok(())
}
