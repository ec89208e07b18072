//! A node that cannot commit results stops sending, and repeats nothing.

use crate::support::mailing::{OFFER_JOURNEY, eventually, with_relay};
use crate::support::{customer, publish, send, signal, until_execution};
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use serde_json::json;
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::mail::{MailRelay, Step};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::SendingScope;
use sojourn_client::wire::Endpoint;
use std::time::Duration;

const VOUCHER_JOURNEY: &str = r#"
journey: voucher
entry: [{ on: web.signup }]
stages: [{ stage: issued, enter: [{ webhook: { to: vouchers } }], end: done }]
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_stalled_disk_repeats_no_webhook() -> Result<()> {
    let setup = Setup { shards: 1, ..Setup::default() };
    let server = Server::start(setup.with_faults().env("SOJOURN_LOG", "warn")).await?;
    let hook = Hook::listen(b"").await?;
    let client = server.client()?;
    let endpoint = Endpoint {
        name: "vouchers".into(),
        url: hook.url().into(),
        rate: 5.0,
        ..Endpoint::default()
    };
    client.put_endpoint(endpoint, "ann").await?;
    publish(&client, VOUCHER_JOURNEY).await?;
    let all: Vec<_> = (0..60).map(|n| customer(&format!("c{n}"))).collect();
    try_join_all(all.iter().map(|who| send(&client, signal("web.signup", who, "1")))).await?;

    server.faults()?.set_sync_delay(Duration::MAX)?;
    let before = hook.received().len();
    eventually("two commits have timed out", || {
        server.stderr().matches("proposed entry is unknown").count() >= 2
    })
    .await?;
    ensure!(hook.received().len() <= before + 16, "{}", hook.received().len());
    server.faults()?.set_sync_delay(Duration::ZERO)?;
    eventually("all have arrived", || hook.received().len() >= all.len()).await?;
    for who in &all {
        until_execution(&client, who, "voucher", "is settled", |e| e.owed.is_empty()).await?;
    }
    ensure!(hook.received().len() == all.len(), "{}", hook.received().len());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_owner_that_was_cut_off_forwards_its_result() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = Setup { shards: 1, ..Setup::default() };
    let cluster = Cluster::with_links(3, with_relay(setup, &relay.url())).await?;
    cluster.wait_until_healthy(3).await?;
    let client = cluster.client()?;
    let ann = customer("ann");
    publish(&client, OFFER_JOURNEY).await?;
    relay.stall(Some(Step::End));
    let address = json!({ "email": "ann@example.org" });
    send(&client, signal("shop.offer", &ann, "1").attributes(&address)?).await?;
    eventually("the email is being sent", || relay.stalled() == 1).await?;
    // Pause sending so that the next owner cannot resend the email. It can then be settled only by
    // the result that the old owner forwards.
    client.pause_sending(SendingScope::Workspace, "test", "ann").await?;

    let owner = cluster.owners().await?[0].context("an owner")?;
    let others = [1, 2].map(|n| (owner + n) % 3);
    cluster.links()?.partition(&[owner], &others);
    relay.stall(None);
    until("another node owns the shard", HEALTHY_TIMEOUT, async || {
        let status = cluster.status(others[0]).await.unwrap_or_default();
        let mut owners = status.shards.iter().map(|shard| shard.owner);
        Ok(owners.find(|id| ![0, cluster.id(owner)].contains(id)))
    })
    .await?;
    cluster.links()?.heal();
    until_execution(&client, &ann, "offer", "is settled", |e| {
        e.owed.is_empty() && e.stage == "sent"
    })
    .await?;
    ensure!(relay.received().len() == 1);
    Ok(())
}
