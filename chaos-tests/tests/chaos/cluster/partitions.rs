//! Partitions one node from the other two. The isolated node must serve no writes or linearizable
//! reads, the majority must keep working, and all replicas must agree after the partition heals.

use crate::support::load::{check_all_applied_once, start_load, wait_for_more_receipts};
use crate::support::{customer, publish, signal};
use anyhow::{Context, Result, bail, ensure};
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::invariants::{acknowledged_is_never_lost, applied_at_most_once, records};
use sojourn_chaos_tests::load::JOURNEY;
use sojourn_chaos_tests::owners::Auditor;
use sojourn_chaos_tests::process::Setup;
use sojourn_client::wire::executions_client::ExecutionsClient;
use sojourn_client::wire::signals_client::SignalsClient;
use sojourn_client::wire::{
    ExecutionRef, GetExecutionRequest, Identifier as WireIdentifier, ReadOptions, SendRequest,
    Signal as WireSignal,
};
use sojourn_client::{Client, Identifier, Outcome};
use std::time::Duration;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Request, Status};

/// The timeout of requests to the isolated node.
const ISOLATED_REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// Converts an identifier to its protobuf form.
pub fn to_proto(who: &Identifier) -> WireIdentifier {
    WireIdentifier { name: who.name.clone(), value: who.value.clone() }
}

/// Reads an execution from one node, without the SDK's failover.
async fn read(node: Channel, who: &Identifier, options: ReadOptions) -> Result<i64, Status> {
    let mut request = Request::new(GetExecutionRequest {
        execution: Some(ExecutionRef {
            workspace: "default".into(),
            customer: Some(to_proto(who)),
            journey: "load".into(),
            ..Default::default()
        }),
        options: Some(options),
    });
    request.set_timeout(ISOLATED_REQUEST_TIMEOUT);
    let mut node = ExecutionsClient::new(node);
    match tokio::time::timeout(ISOLATED_REQUEST_TIMEOUT * 2, node.get(request)).await {
        Ok(answer) => Ok(answer?.into_inner().age_ms),
        Err(_) => Err(Status::deadline_exceeded("no answer")),
    }
}

/// Sends a signal to one node, without the SDK's failover.
async fn send(node: Channel, who: &Identifier, kind: &str, id: &str) -> Result<(), Status> {
    let mut request = Request::new(SendRequest {
        workspace: "default".into(),
        signal: Some(WireSignal {
            id: id.into(),
            source: "story".into(),
            r#type: kind.into(),
            identifiers: vec![to_proto(who)],
            ..Default::default()
        }),
    });
    request.set_timeout(ISOLATED_REQUEST_TIMEOUT);
    let mut node = SignalsClient::new(node);
    match tokio::time::timeout(ISOLATED_REQUEST_TIMEOUT * 2, node.send(request)).await {
        Ok(answer) => answer.map(drop),
        Err(_) => Err(Status::deadline_exceeded("no answer")),
    }
}

/// Checks that a call failed with a transient error. A definite failure would be wrong, because the
/// request may still be applied.
fn expect_transient_error(what: &str, answer: &Result<impl std::fmt::Debug, Status>) -> Result<()> {
    match answer {
        Ok(answer) => bail!("{what} was answered by a minority: {answer:?}"),
        Err(status) => ensure!(
            matches!(
                status.code(),
                // The status is `Cancelled` if the client's timeout fires before the server's.
                Code::Unavailable
                    | Code::DeadlineExceeded
                    | Code::ResourceExhausted
                    | Code::Cancelled
            ),
            "{what}: {status}"
        ),
    }
    Ok(())
}

/// Sends a signal that moves its customer.
pub async fn send_moving_signal(
    client: &Client,
    who: &Identifier,
    id: &str,
) -> Result<sojourn_client::Receipt> {
    match client.send(signal("l.tick", who, id)).await? {
        // A signal that matches no customer is not stored, so it would prove nothing.
        Outcome::Done(receipt) if !receipt.no_match => Ok(receipt),
        other => bail!("signal {id} of {who}: {other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_partitioned_minority_serves_no_requests_and_converges_after_healing() -> Result<()> {
    let cluster = Cluster::with_links(3, Setup::default()).await?;
    // Isolate the node that owns the most shards.
    let alone = cluster.busiest().await?;
    let others: Vec<usize> = cluster.running().into_iter().filter(|p| *p != alone).collect();
    let auditor = Auditor::start(cluster.running().into_iter().map(|p| cluster.node(p).url()))?;
    // Connect only to the majority, so that the client does not spend time on the isolated node.
    let urls: Vec<String> = others.iter().map(|p| cluster.node(*p).url()).collect();
    let client =
        Client::builder(urls.join(",")).deadline(Duration::from_secs(40)).connect_lazy()?;
    publish(&client, JOURNEY).await?;
    let customers: Vec<Identifier> = (0..12).map(|n| customer(&format!("c{n}"))).collect();
    let mut receipts = Vec::new();
    for who in &customers {
        receipts.push(send_moving_signal(&client, who, "before").await?);
    }
    let shards: std::collections::BTreeSet<_> =
        receipts.iter().filter_map(|r| r.position).map(|p| p.shard).collect();
    let owners = cluster.owners().await?;
    ensure!(
        shards.iter().any(|s| owners[*s as usize] == Some(alone)),
        "no customer is where node {} owns: {shards:?} of {owners:?}",
        cluster.id(alone)
    );

    cluster.links()?.partition(&[alone], &others);
    let loading = start_load(client.clone(), "majority");
    let minority = Endpoint::from_shared(cluster.node(alone).url())?.connect().await?;
    let asked = customers.iter().map(|who| {
        let minority = minority.clone();
        async move {
            // Even a `no_match` receipt needs a majority, because the customer may have been
            // created on the other side.
            let stranger = customer(&format!("stranger-{}", who.value));
            let sent = send(minority.clone(), &stranger, "l.nothing", "apart").await;
            expect_transient_error(&format!("a signal of {stranger}"), &sent)?;
            let sent = send(minority.clone(), who, "l.tick", "apart").await;
            expect_transient_error(&format!("a signal of {who}"), &sent)?;
            let got = read(minority, who, ReadOptions::default()).await;
            expect_transient_error(&format!("a read of {who}"), &got)
        }
    });
    futures::future::try_join_all(asked).await?;
    // A read that allows stale data succeeds, and reports the data's age.
    let stale = ReadOptions { stale: true, ..Default::default() };
    let who = receipts
        .iter()
        .find(|r| r.position.is_some_and(|p| owners[p.shard as usize] == Some(alone)))
        .and_then(|r| r.customer.clone())
        .context("a customer whose owner was the minority")?;
    let age = read(minority.clone(), &who, stale).await?;
    ensure!(age > 0, "cut off for seconds, it says that it is {age} ms old");
    // The majority keeps serving every customer.
    wait_for_more_receipts(&loading, 60).await?;
    for who in &customers {
        receipts.push(send_moving_signal(&client, who, "meanwhile").await?);
    }
    let books = loading.finish().await?;

    cluster.links()?.heal();
    cluster.wait_until_healthy(3).await?;
    cluster.verify().await?;
    acknowledged_is_never_lost(&client, &receipts).await?;
    check_all_applied_once(&client, "majority", &books).await?;
    // Resend the signals whose outcome was unknown. Each must end up applied exactly once.
    for who in &customers {
        send_moving_signal(&client, who, "apart").await?;
        applied_at_most_once(&client, std::slice::from_ref(who)).await?;
        let kept = records(&client, who).await?.len();
        ensure!(kept == 3, "{who} has {kept} records of three signals");
    }
    auditor.finish()?;
    Ok(())
}
