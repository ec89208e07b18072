//! A server recovers exactly the same state after a clean stop, a crash or the loss of its
//! checkpoints.

use crate::support::{customer, publish, rng_for_test, signal};
use anyhow::{Context, Result, bail, ensure};
use rand::RngExt;
use sojourn_chaos_tests::invariants::{
    acknowledged_is_never_lost, applied_at_most_once, duplicates_get_the_first_answer,
    journey_snapshot, receipts_tell_the_truth, records,
};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::scale::scaled;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Identifier, Receipt, Signal};
use std::path::Path;
use std::time::Duration;

const JOURNEY: &str = r#"
journey: round
entry: [{ on: r.start }]
exit: [{ on: r.gone, outcome: left }]
variables: { n: { type: number, from: signal.data.n } }
reentry: { mode: after_exit }
stages:
  - stage: one
    enter: [{ log: { text: "in {{ customer.id }}" } }]
    transitions: [{ to: two, on: r.step, keep: { at: signal.data.n } }]
  - stage: two
    transitions: [{ to: one, on: r.step }, { to: end, on: r.done }]
  - { stage: end, end: done }
"#;
const KINDS: [&str; 6] = ["r.start", "r.step", "r.step", "r.other", "r.done", "r.gone"];

/// The signals that a test has sent, with their receipts.
#[derive(Default)]
struct Ledger {
    sent: Vec<(Signal, Receipt)>,
}

impl Ledger {
    fn receipts(&self) -> Vec<Receipt> {
        self.sent.iter().map(|(_, r)| r.clone()).collect()
    }

    /// Pipelines signals to randomly chosen customers, and records their receipts.
    async fn round(
        &mut self,
        client: &Client,
        chance: &mut impl RngExt,
        customers: &[Identifier],
        count: usize,
    ) -> Result<()> {
        let mut pending = Vec::new();
        for _ in 0..scaled(count) {
            let who = &customers[chance.random_range(0..customers.len())];
            let kind = KINDS[chance.random_range(0..KINDS.len())];
            let n = self.sent.len() + pending.len();
            let signal = signal(kind, who, &format!("s{n}"))
                .data(&serde_json::json!({ "n": chance.random_range(0..5) }))?;
            pending.push((signal.clone(), client.enqueue(signal).await?));
        }

        for (signal, answer) in pending {
            let outcome = answer.await?;
            let Some(receipt) = outcome.receipt() else {
                bail!("signal {}: {outcome:?}", signal.signal_id());
            };
            // If a crash lost the original receipt, this one is a duplicate that differs only in
            // that flag.
            let first = Receipt { duplicate: false, ..receipt.clone() };
            self.sent.push((signal, first));
        }
        Ok(())
    }
}

/// The latest modification time of anything in a directory, which shows when a checkpoint was last
/// written.
fn latest_modification_time(folder: &Path) -> Result<std::time::SystemTime> {
    let mut newest = std::fs::metadata(folder)?.modified()?;
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let changed = if entry.file_type()?.is_dir() {
            latest_modification_time(&entry.path())?
        } else {
            entry.metadata()?.modified()?
        };
        newest = newest.max(changed);
    }
    Ok(newest)
}

/// Waits for the next checkpoint.
async fn wait_for_checkpoint(server: &Server) -> Result<()> {
    let folder = server.data().join("checkpoints");
    let before = std::time::SystemTime::now();
    until("a checkpoint", Duration::from_secs(30), async || {
        Ok((latest_modification_time(&folder)? > before).then_some(()))
    })
    .await
}

async fn check_all_invariants(
    client: &Client,
    ledger: &Ledger,
    customers: &[Identifier],
) -> Result<()> {
    acknowledged_is_never_lost(client, &ledger.receipts()).await?;
    receipts_tell_the_truth(client, &ledger.receipts()).await?;
    applied_at_most_once(client, customers).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn timelines_receipts_and_reports_survive_checkpoints_stops_and_kills() -> Result<()> {
    let mut chance = rng_for_test("checkpoints, stops and kills")?;
    let customers: Vec<_> = (0..40).map(|n| customer(&format!("c{n}"))).collect();
    let mut server = Server::start(Setup::default().many_checkpoints()).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;

    let mut ledger = Ledger::default();
    for round in 0..4 {
        ledger.round(&client, &mut chance, &customers, 200).await?;
        if round % 2 == 0 {
            wait_for_checkpoint(&server).await?;
        }

        // Log actions finish in the background and add events, so wait for them before taking the
        // snapshot.
        let before = snapshot_when_settled(&client).await?;
        match round {
            1 => drop(server.stop().await?),
            _ => server.kill()?,
        }
        server.restart().await?;
        let after = journey_snapshot(&client, "round").await?;
        ensure!(before == after, "round {round}: {before:#?} became {after:#?}");
        check_all_invariants(&client, &ledger, &customers).await?;
    }

    let some = ledger.sent.len() - 60;
    duplicates_get_the_first_answer(&client, &ledger.sent[..60]).await?;
    duplicates_get_the_first_answer(&client, &ledger.sent[some..]).await
}

/// Waits until no action is pending, and returns the journey's report and executions.
async fn snapshot_when_settled(
    client: &Client,
) -> Result<sojourn_chaos_tests::invariants::JourneySnapshot> {
    until("nothing is owed", Duration::from_secs(30), async || {
        let first = journey_snapshot(client, "round").await?;
        for (id, ..) in &first.executions {
            let reference = sojourn_client::ExecutionRef::Id(id.clone());
            let found = client.get(&reference, sojourn_client::Read::default()).await?;
            if found.execution.is_none_or(|e| !e.owed.is_empty()) {
                return Ok(None);
            }
        }
        let second = journey_snapshot(client, "round").await?;
        Ok((first == second).then_some(second))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_signals_survive_crashes_under_load_exactly_once() -> Result<()> {
    let mut chance = rng_for_test("killed under load")?;
    let customers: Vec<_> = (0..30).map(|n| customer(&format!("c{n}"))).collect();
    let mut server = Server::start(Setup::default().many_checkpoints()).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;
    let mut ledger = Ledger::default();
    for _ in 0..3 {
        let at = chance.random_range(20..150);
        let loading = ledger.round(&client, &mut chance, &customers, 200);
        let killing = async {
            until("receipts before the kill", Duration::from_secs(60), async || {
                Ok((server.receipts().await? >= at).then_some(()))
            })
            .await?;
            server.kill_and_restart().await
        };
        let (loaded, killed) = tokio::join!(loading, killing);
        killed?;
        loaded?;
        check_all_invariants(&client, &ledger, &customers).await?;
    }
    Ok(())
}

/// Overwrites the middle of every file in a folder.
fn corrupt_files(folder: &Path) -> Result<u32> {
    let mut files = 0;
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            files += corrupt_files(&entry.path())?;
            continue;
        }
        let mut bytes = std::fs::read(entry.path())?;
        for byte in &mut bytes {
            *byte ^= 0x5a;
        }
        std::fs::write(entry.path(), bytes)?;
        files += 1;
    }
    Ok(files)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn destroyed_checkpoints_are_set_aside_and_rebuilt_from_history() -> Result<()> {
    check_rebuild_after_corruption("destroyed checkpoints after a stop", true).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn destroyed_checkpoints_after_a_kill_are_rebuilt_from_history_and_log() -> Result<()> {
    check_rebuild_after_corruption("destroyed checkpoints after a kill", false).await
}

async fn check_rebuild_after_corruption(story: &str, orderly: bool) -> Result<()> {
    let mut chance = rng_for_test(story)?;
    let customers: Vec<_> = (0..40).map(|n| customer(&format!("c{n}"))).collect();
    let mut server = Server::start(Setup::default().many_checkpoints()).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;
    let mut ledger = Ledger::default();
    ledger.round(&client, &mut chance, &customers, 300).await?;
    wait_for_checkpoint(&server).await?;
    ledger.round(&client, &mut chance, &customers, 100).await?;

    let before = snapshot_when_settled(&client).await?;
    let mut timelines = Vec::new();
    for who in &customers {
        timelines.push(records(&client, who).await?);
    }

    if orderly {
        // A clean stop checkpoints and purges the log, so the rebuild must rely on history alone.
        server.stop().await?;
    } else {
        server.kill()?;
    }
    let folder = server.data().join("checkpoints");
    ensure!(corrupt_files(&folder)? > 0, "there is a checkpoint to destroy");
    server.restart().await.context("the node starts although its checkpoints are destroyed")?;
    ensure!(server.stderr().contains("set aside"), "it says so:\n{}", server.stderr());

    let after = journey_snapshot(&client, "round").await?;
    ensure!(before == after, "{before:#?} became {after:#?}");
    for (who, before) in customers.iter().zip(timelines) {
        let after = records(&client, who).await?;
        ensure!(before == after, "{who}: {before:#?} became {after:#?}");
    }
    check_all_invariants(&client, &ledger, &customers).await?;

    // The rebuilt server keeps working, and survives another crash.
    ledger.round(&client, &mut chance, &customers, 100).await?;
    server.kill_and_restart().await?;
    check_all_invariants(&client, &ledger, &customers).await
}
