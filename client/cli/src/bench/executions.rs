//! `bench executions`: creates executions as fast as possible and measures their memory use.

use super::{ExecutionsArgs, ensure_journey_published, measure, new_run_id, padded_payload};
use crate::exit::{CliError, Exit};
use crate::{GlobalOpts, Output, show};
use indicatif::{ProgressBar, ProgressStyle};
use serde_json::json;
use sojourn_sdk::{Client, DEADLINE_MAX, Outcome, Signal};
use std::collections::VecDeque;
use std::time::Instant;
use tokio::task::JoinSet;

/// The maximum number of signals in flight per connection.
const MAX_SIGNALS_IN_FLIGHT: usize = 2_048;

pub(super) async fn run(
    args: &ExecutionsArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    ensure_journey_published(&client, output).await?;

    let memory = |pid: Option<u32>| pid.map(measure::process_memory_bytes).transpose();
    let before = memory(args.server_pid)?;
    let run = new_run_id();
    let bar = (output.terminal() && !output.json())
        .then(|| ProgressBar::new(args.count as u64))
        .inspect(|bar| {
            if let Ok(style) =
                ProgressStyle::with_template("[{bar:30}] {pos} of {len}, {per_sec}, {eta} to go")
            {
                bar.set_style(style);
            }
        });

    let began = Instant::now();
    let mut senders: JoinSet<Result<u64, CliError>> = JoinSet::new();
    for place in 0..args.connections {
        // Each client has its own connection and stream.
        let client = global.client().await?.with_deadline(DEADLINE_MAX);
        let args = args.clone();
        let run = run.clone();
        let bar = bar.clone();
        senders.spawn(
            async move { start_executions(&client, &args, &run, place, bar.as_ref()).await },
        );
    }

    let mut started = 0;
    while let Some(sender) = senders.join_next().await {
        started +=
            sender.map_err(|e| CliError::new(Exit::Bug, format!("a sender failed: {e}")))??;
    }
    let seconds = began.elapsed().as_secs_f64();
    if let Some(bar) = bar {
        bar.finish_and_clear();
    }

    if !args.idle.is_zero() {
        output.talk(format_args!("leaving the server idle for {} s", args.idle.as_secs()));
        tokio::time::sleep(args.idle).await;
    }
    let after = memory(args.server_pid)?;
    let rate = started as f64 / seconds.max(f64::MIN_POSITIVE);
    let each = match (before, after) {
        (Some(before), Some(after)) if started > 0 => {
            Some((after as f64 - before as f64) / started as f64)
        }
        _ => None,
    };

    if output.json() {
        output.value(&json!({
            "started": started, "asked": args.count, "seconds": seconds, "per_second": rate,
            "memory_before": before, "memory_after": after, "bytes_per_execution": each,
        }));
    } else {
        output.data(format_args!(
            "{} executions in {seconds:.1} s, {} per second",
            show::count(started),
            show::decimal(rate, 0)
        ));
        if let Some(before) = before
            && let Some(after) = after
            && let Some(each) = each
        {
            let mib = |bytes: u64| show::decimal(bytes as f64 / f64::from(1 << 20), 1);
            output.data(format_args!(
                "server memory: {} MiB before, {} MiB after, {} bytes per execution",
                mib(before),
                mib(after),
                show::decimal(each, 0)
            ));
        }
    }
    Ok(if started == args.count as u64 { Exit::Done } else { Exit::No })
}

/// Starts one connection's share of the executions: every nth, for n connections.
async fn start_executions(
    client: &Client,
    args: &ExecutionsArgs,
    run: &str,
    place: usize,
    bar: Option<&ProgressBar>,
) -> Result<u64, CliError> {
    let mut pending = VecDeque::new();
    let mut started = 0;
    let data = padded_payload(args.data_bytes);
    let mut numbers = (place..args.count).step_by(args.connections);

    loop {
        while pending.len() < MAX_SIGNALS_IN_FLIGHT {
            let Some(number) = numbers.next() else { break };
            let name = format!("{run}-x{number}");
            let signal = Signal::with_id("bench.start", name.clone())
                .source("bench")
                .customer("bench_id", name)
                .data_bytes(data.clone());
            pending.push_back(client.enqueue(signal).await?);
        }

        let Some(answer) = pending.pop_front() else {
            return Ok(started);
        };
        match answer.await? {
            Outcome::Done(receipt) => started += u64::from(receipt.first_word() == "started"),
            Outcome::Refused(error) | Outcome::Unknown(error) => return Err(CliError::from(error)),
        }
        if let Some(bar) = bar {
            bar.inc(1);
        }
    }
}
