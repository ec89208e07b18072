//! Pairs of customers are merged on three nodes, while a node is killed and a backup is made.

use crate::consent::restores::wait_until_consent_logged;
use crate::customers::merges::{execution_by_id, link_identifiers, parse_identifier, signal};
use crate::support::publish;
use anyhow::{Context, Result, bail, ensure};
use futures::{StreamExt, TryStreamExt};
use parking_lot::Mutex;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::restore::{check_hashes_match, restore_server};
use sojourn_chaos_tests::scale::scaled;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::timeline_entry::cause::Cause;
use sojourn_client::{Client, ExecutionRef, Filter, Outcome, Read, Receipt, Signal};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

const VISIT_JOURNEY: &str = r#"
journey: visit
entry: [{ on: app.opened }]
stages:
  - { stage: open, transitions: [{ to: paid, on: app.paid }] }
  - { stage: paid, transitions: [{ to: over, after: 30d }] }
  - { stage: over, end: over }
"#;

/// How many pairs are sent or checked at a time.
const CONCURRENCY: usize = 16;
const WAIT_TIMEOUT: Duration = Duration::from_secs(300);

/// The receipts of each pair, by signal ID.
type Receipts = BTreeMap<usize, BTreeMap<String, Receipt>>;

/// Repeats a signal until it has a receipt, as a sender does.
async fn deliver(client: &Client, signal: Signal) -> Result<Receipt> {
    let begun = Instant::now();
    loop {
        match client.send(signal.clone()).await {
            Ok(Outcome::Done(receipt)) => return Ok(receipt),
            failure if begun.elapsed() > WAIT_TIMEOUT => bail!("{signal:?}: {failure:?}"),
            _ => tokio::time::sleep(Duration::from_millis(100)).await,
        }
    }
}

/// A visitor and a CRM contact each start an execution, and the visitor opts out. The two are then
/// linked while both receive other signals.
async fn run_pair(client: &Client, pair: usize, receipts: &Mutex<Receipts>) -> Result<()> {
    let visitor = format!("visitor=v{pair}");
    let crm = format!("crm=c{pair}");
    let tell = async |kind: &str, id: &str, identifiers: &str| {
        let receipt = deliver(client, signal(kind, id, identifiers)).await?;
        let mut receipts = receipts.lock();
        receipts.entry(pair).or_default().insert(id.into(), receipt);
        anyhow::Ok(())
    };
    tell("app.opened", "visitor", &visitor).await?;
    tell("app.opened", "crm", &crm).await?;
    tell("email.unsubscribed", "opt-out", &visitor).await?;
    let both = format!("{visitor} {crm}");
    tokio::try_join!(
        tell("app.login", "link", &both),
        tell("app.seen", "seen-1", &visitor),
        tell("app.seen", "seen-2", &crm),
    )?;
    tell("app.paid", "paid", &visitor).await?;
    let again = deliver(client, signal("app.opened", "visitor", &visitor)).await?;
    ensure!(again.duplicate, "pair {pair}: {again:?}");
    Ok(())
}

/// Checks that the cluster has everything that `receipts` acknowledged for a pair, exactly once.
async fn check_pair(
    client: &Client,
    pair: usize,
    receipts: &BTreeMap<String, Receipt>,
) -> Result<()> {
    let visitor =
        client.customer(&parse_identifier(&format!("visitor=v{pair}")), Read::default()).await?;
    let is_merged = visitor.identifiers[0].name == "crm";
    ensure!(is_merged || !receipts.contains_key("link"), "{visitor:?}");
    let opt_out = visitor.attributes.contains_key("unsubscribed");
    ensure!(opt_out || !receipts.contains_key("opt-out"), "{visitor:?}");

    let mut sides = vec![format!("visitor=v{pair}")];
    sides.extend((!is_merged && receipts.contains_key("crm")).then(|| format!("crm=c{pair}")));
    let mut decided = Vec::new();
    for side in sides {
        let timeline =
            client.timeline(ExecutionRef::Customer(parse_identifier(&side)), Read::default());
        for entry in timeline.try_collect::<Vec<_>>().await? {
            if let Some(Cause::Signal(signal)) = entry.cause.and_then(|cause| cause.cause) {
                decided.push(signal.id);
            }
        }
    }
    let distinct: BTreeSet<&String> = decided.iter().collect();
    ensure!(distinct.len() == decided.len(), "{decided:?}");
    ensure!(
        receipts.keys().all(|id| distinct.contains(id)),
        "{decided:?} lacks one of {receipts:?}"
    );

    let mut ended = Vec::new();
    for receipt in ["visitor", "crm"].map(|id| receipts.get(id)).into_iter().flatten() {
        let execution = execution_by_id(client, &receipt.parts[0].execution).await?;
        let is_ended = execution.outcome() == "merged";
        let is_paid = execution.stage == "paid";
        ensure!(is_ended || is_paid || !receipts.contains_key("paid"), "{execution:?}");
        ended.push(is_ended);
    }
    if let [one, other] = ended[..] {
        ensure!(!(one && other) && (one || other) == is_merged, "ended: {ended:?}");
    }
    Ok(())
}

/// Checks every pair, and that each execution is listed and counted once. Returns the number of
/// executions.
async fn check(client: &Client, receipts: &Receipts) -> Result<usize> {
    let checks = futures::stream::iter(receipts).map(async |(pair, receipts)| {
        check_pair(client, *pair, receipts).await.with_context(|| format!("pair {pair}"))
    });
    checks.buffer_unordered(CONCURRENCY).try_collect::<()>().await?;
    // A list shows an execution twice while its merge finishes.
    until("every execution is listed once", WAIT_TIMEOUT, async || {
        let listed: Vec<_> = client.list(Filter::default()).try_collect().await?;
        let ids: BTreeSet<&String> = listed.iter().map(|execution| &execution.id).collect();
        Ok((ids.len() == listed.len()).then_some(ids.len()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_kill_and_a_backup_lose_no_signal_execution_or_opt_out() -> Result<()> {
    let pairs = scaled(250);
    let mut cluster = Cluster::start(3, Setup::default().many_checkpoints()).await?;
    let client = cluster.client()?;
    publish(&client, VISIT_JOURNEY).await?;
    link_identifiers(&client).await?;

    let receipts = Arc::new(Mutex::new(Receipts::new()));
    let load = futures::stream::iter(0..pairs)
        .map(|pair| run_pair(&client, pair, &receipts))
        .buffer_unordered(CONCURRENCY)
        .try_collect::<()>();

    let place = cluster.node(0).scratch().join("backups").display().to_string();
    let faults = async {
        let reached = async |fifths: usize| {
            let has_begun =
                async || Ok((receipts.lock().len() * 5 >= pairs * fifths).then_some(()));
            until("the load advances", WAIT_TIMEOUT, has_begun).await
        };
        reached(1).await?;
        let victim = cluster.busiest().await?;
        cluster.kill(victim)?;

        reached(2).await?;
        let before = receipts.lock().clone();
        let made = cluster.commands().json(&["backup", "now", "--to", &place]).await?;
        cluster.restart(victim).await?;

        reached(4).await?;
        cluster.wait_until_healthy(3).await?;
        let victim = (victim + 1) % 3;
        cluster.kill(victim)?;
        cluster.restart(victim).await?;
        anyhow::Ok((before, made))
    };

    let ((), (before, made)) = tokio::try_join!(load, faults)?;
    cluster.wait_until_healthy(3).await?;

    let all = receipts.lock().clone();
    ensure!(check(&client, &all).await? == 2 * pairs);
    let report = cluster.commands().json(&["journey", "report", "visit"]).await?;
    let here: Vec<_> = report["stages"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|stage| stage["here"].as_u64())
        .collect();
    ensure!(here == [0, pairs as u64, 0], "{report}");
    cluster.verify().await?;

    wait_until_consent_logged(cluster.node(0)).await?;
    for node in cluster.running() {
        cluster.kill(node)?;
    }

    let (new, _) = restore_server(&place, Setup::default()).await?;
    // A restore replays the opt-outs made after the backup, which changes the hashes. Delete the
    // consent log in order to compare them.
    std::fs::remove_dir_all(Path::new(&place).join("consent"))?;
    let (plain, _) = restore_server(&place, Setup::default()).await?;
    check_hashes_match(&plain, &made).await?;
    plain.client()?.cluster_begin_restored("test").await?;
    check(&plain.client()?, &before).await?;
    drop(plain);

    let client = new.client()?;
    client.cluster_begin_restored("test").await?;
    check(&client, &before).await?;

    // Senders repeat everything, and the restored cluster ends up like the original.
    let receipts = Mutex::new(Receipts::new());
    let again = futures::stream::iter(0..pairs).map(|pair| run_pair(&client, pair, &receipts));
    again.buffer_unordered(CONCURRENCY).try_collect::<()>().await?;
    ensure!(check(&client, &receipts.into_inner()).await? == 2 * pairs);
    Ok(())
}
