//! Bursts of requests are batched into few catalog log entries, and nodes purge erased data one at
//! a time.

use crate::privacy::erasure::{erase, until_receipt};
use crate::support::{customer, publish, signal};
use anyhow::{Result, ensure};
use futures::future::try_join_all;
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Fate, Outcome};
use sojourn_proto::v1;
use std::time::Duration;

const OFFER_JOURNEY: &str = "
journey: offer
entry: [{ on: offer.made, at_most: 400 }]
stages: [{ stage: open, transitions: [{ to: done, on: order.paid }] }, { stage: done, end: done }]
";
const ENTRY_CAP: usize = 400;
const OPT_OUTS: usize = 300;

/// Returns whether the customer was admitted under the journey's entry cap.
async fn enter(client: &Client, n: usize) -> Result<bool> {
    let made = signal("offer.made", &customer(&format!("c{n}")), "made");
    until("the signal has a receipt", HEALTHY_TIMEOUT, async || {
        Ok(match client.send(made.clone()).await? {
            Outcome::Done(receipt) => {
                Some(matches!(receipt.parts[0].fate, Some(Fate::Started { .. })))
            }
            Outcome::Refused(_) | Outcome::Unknown(_) => None,
        })
    })
    .await
}

/// Suppresses an address, and returns the number of entries that were added.
async fn opt_out(client: &Client, n: usize) -> Result<usize> {
    let entry = v1::Suppression {
        address: format!("c{n}@example.org"),
        reason: v1::SuppressionReason::Unsubscribed.into(),
        ..Default::default()
    };
    until("the opt-out is stored", HEALTHY_TIMEOUT, async || {
        let response = client.add_suppressions(vec![entry.clone()], "test").await;
        Ok(response.ok().map(|response| response.added as usize))
    })
    .await
}

/// The start and end of each node's latest purge, in order.
fn purges(cluster: &Cluster) -> Option<Vec<(String, String)>> {
    let mut purges = Vec::new();
    for place in cluster.running() {
        let log = cluster.node(place).stderr();
        let time = |words: &str| {
            let line = log.lines().rfind(|line| line.contains(words))?;
            Some(line.split([' ', '"']).find(|word| word.ends_with('Z'))?.to_owned())
        };
        purges.push((time("started purging")?, time("stopped purging")?));
    }
    purges.sort();
    Some(purges)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn request_bursts_share_log_entries_and_nodes_purge_one_at_a_time() -> Result<()> {
    let setup =
        Setup::default().with_faults().env("SOJOURN_LOG", "warn,sojourn_node_admin::privacy=info");
    let cluster = Cluster::start(3, setup).await?;
    let client = cluster.client()?;
    let cli = cluster.commands();
    let syncs_take =
        |delay| (0..3).try_for_each(|place| cluster.node(place).faults()?.set_sync_delay(delay));
    publish(&client, OFFER_JOURNEY).await?;

    syncs_take(Duration::from_millis(50))?;
    let entries = try_join_all((0..ENTRY_CAP + 50).map(|n| enter(&client, n)));
    // The first addresses are sent twice.
    let addresses = (0..40).map(|n| n / 2).chain(20..OPT_OUTS);
    let opt_outs = try_join_all(addresses.map(|n| opt_out(&client, n)));
    let (entered, added) = tokio::try_join!(entries, opt_outs)?;
    syncs_take(Duration::ZERO)?;
    ensure!(entered.iter().filter(|entered| **entered).count() == ENTRY_CAP);
    ensure!(added.iter().sum::<usize>() <= OPT_OUTS, "{added:?}");
    ensure!(client.suppressions(Default::default()).await?.total == OPT_OUTS as u64);

    // Count the catalog's log entries by publishing again. `catalog_position` is the log index of
    // the latest publication.
    let before = cluster.any_status().await?.catalog_position;
    publish(&client, &OFFER_JOURNEY.replace("400", "401")).await?;
    let entries = until("the publication is visible", HEALTHY_TIMEOUT, async || {
        let position = cluster.any_status().await?.catalog_position;
        Ok((position > before).then(|| position - before))
    })
    .await?;
    ensure!(entries < OPT_OUTS as u64, "the burst took {entries} log entries");
    cluster.verify().await?;

    // Nodes do not wait for a peer that is too busy to respond, so purges may occasionally overlap.
    // Try up to three erasures.
    let mut overlaps = Vec::new();
    for n in (0..entered.len()).filter(|n| entered[*n]).take(3) {
        let id = erase(&cli, &format!("id=c{n}")).await?;
        until_receipt(&cli, &id, |receipt| receipt["state"] == "complete").await?;
        let purges =
            until("the purges are logged", HEALTHY_TIMEOUT, async || Ok(purges(&cluster))).await?;
        if purges.is_sorted_by(|earlier, later| earlier.1 <= later.0) {
            return Ok(());
        }
        overlaps.push(purges);
    }
    anyhow::bail!("nodes purged at the same time: {overlaps:?}")
}
