//! Freezes one of three nodes. Clients must fail over within their deadlines, and the node must not
//! serve stale data when it resumes.

use crate::cluster::partitions::{send_moving_signal, to_proto};
use crate::support::{customer, publish};
use anyhow::{Result, ensure};
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::invariants::{acknowledged_is_never_lost, applied_at_most_once};
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::process::Setup;
use sojourn_client::wire::signals_client::SignalsClient;
use sojourn_client::wire::{Receipt, SendRequest, Signal};
use sojourn_client::{Client, Identifier};
use std::time::Duration;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Status};

/// Sends a signal that triggers no transition to one node, without the SDK's failover.
async fn send_unmatched_signal(node: Channel, who: Identifier) -> Result<Option<Receipt>, Status> {
    let mut request = Request::new(SendRequest {
        workspace: "default".into(),
        signal: Some(Signal {
            id: "unmoving".into(),
            source: "story".into(),
            r#type: "l.other".into(),
            identifiers: vec![to_proto(&who)],
            ..Default::default()
        }),
    });
    request.set_timeout(Duration::from_secs(10));
    let answer = SignalsClient::new(node).send(request).await?;
    Ok(answer.into_inner().receipt)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn clients_fail_over_from_a_frozen_node_and_it_serves_nothing_stale() -> Result<()> {
    let cluster = Cluster::start(3, Setup::default()).await?;
    let stopped = cluster.busiest().await?;
    let client = cluster.client()?;
    publish(&client, JOURNEY).await?;
    let mut receipts = Vec::new();
    for n in 0..12 {
        receipts.push(send_moving_signal(&client, &customer(&format!("c{n}")), "before").await?);
    }
    let mut seeds = vec![cluster.node(stopped).url()];
    let others = cluster.running().into_iter().filter(|p| *p != stopped);
    seeds.extend(others.map(|p| cluster.node(p).url()));
    let channel = Endpoint::from_shared(cluster.node(stopped).url())?.connect().await?;
    send_unmatched_signal(channel.clone(), customer("c0")).await?;

    cluster.node(stopped).pause()?;
    // Both new and existing clients must fail over from the frozen node within their deadlines.
    let usual = Client::builder(seeds.join(",")).deadline(Duration::from_secs(5)).connect().await?;
    for _ in 0..3 {
        usual.journeys().await?;
        client.with_deadline(Duration::from_secs(5)).journeys().await?;
    }
    // Create customers that the frozen node does not know about.
    let newcomers: Vec<Identifier> = (0..12).map(|n| customer(&format!("n{n}"))).collect();
    for who in &newcomers {
        receipts.push(send_moving_signal(&client, who, "before").await?);
    }
    // Queue requests on the frozen node's socket, so that it may handle them before it learns that
    // it has lost its shards.
    let sent = newcomers
        .iter()
        .map(|who| tokio::spawn(send_unmatched_signal(channel.clone(), who.clone())));
    let mut sent = futures::future::join_all(sent);
    let early = tokio::time::timeout(Duration::from_millis(300), &mut sent).await;
    ensure!(early.is_err(), "a stopped node answered");
    cluster.node(stopped).resume()?;
    for (answer, who) in sent.await.into_iter().zip(&newcomers) {
        // An error is acceptable, but a stale `no_match` receipt is not.
        if let Ok(Some(receipt)) = answer? {
            ensure!(!receipt.no_match, "{who} was admitted, and unknown afterwards: {receipt:?}");
        }
    }
    cluster.wait_until_healthy(3).await?;
    cluster.verify().await?;
    acknowledged_is_never_lost(&client, &receipts).await?;
    for who in &newcomers {
        applied_at_most_once(&client, std::slice::from_ref(who)).await?;
    }
    Ok(())
}
