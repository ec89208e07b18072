//! During a flood of new customers, most are passivated early, which must not change how their
//! signals are processed.

use crate::support::{customer, publish, send, signal};
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use sojourn_chaos_tests::invariants::{stages, timeline};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_cluster::ring::shard_of;
use sojourn_engine::limits::MAX_AWAKE_CUSTOMERS;
use sojourn_journey::data::identifier::customer_hash;

/// The shards share the limit on active customers, so with many shards a few hundred customers
/// overflow one.
const SHARDS: u16 = 64;
const JOURNEY: &str = "
journey: visits
entry: [{ on: shop.joined }]
stages:
  - { stage: joined, transitions: [{ to: first, on: shop.visited }] }
  - { stage: first, transitions: [{ to: second, on: shop.visited }] }
  - { stage: second, transitions: [{ to: third, on: shop.visited }] }
  - { stage: third, end: done }
";

async fn awake_customer_count(server: &Server) -> Result<usize> {
    let (_, text) = server.http("/metrics").await?;
    let value = text.lines().find_map(|line| line.strip_prefix("sojourn_customers_active "));
    Ok(value.context("the metric is missing")?.parse()?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_flood_of_customers_is_passivated_and_those_who_return_stay_awake() -> Result<()> {
    let setup = Setup { shards: SHARDS, ..Setup::default() };
    let server = Server::start(setup).await?;
    let client = server.client()?;
    publish(&client, JOURNEY).await?;
    let is_in_first_shard = |name: &String| {
        let key =
            sojourn_journey::data::signal::Identifier { name: "id".into(), value: name.clone() };
        shard_of(customer_hash("default", &key), SHARDS).0 == 0
    };
    let keep = MAX_AWAKE_CUSTOMERS / usize::from(SHARDS);
    let names = (0_u32..).map(|n| format!("c{n}")).filter(is_in_first_shard);
    let customers: Vec<_> = names.take(keep * 3 / 4).map(|n| customer(&n)).collect();
    let send_to_all = async |kind: &str, id: &str| {
        for some in customers.chunks(10) {
            try_join_all(some.iter().map(|who| send(&client, signal(kind, who, id)))).await?;
        }
        anyhow::Ok(())
    };

    send_to_all("shop.joined", "joined").await?;
    let count = awake_customer_count(&server).await?;
    ensure!(count < keep / 4, "{count} newcomers are awake");

    // The first of these is a duplicate, which must be recognised although its customer has been
    // passivated.
    for (kind, id) in
        [("shop.joined", "joined"), ("shop.visited", "first"), ("shop.visited", "second")]
    {
        send_to_all(kind, id).await?;
    }
    let count = awake_customer_count(&server).await?;
    ensure!(count == customers.len(), "only {count} regulars are awake");
    for who in customers.iter().step_by(10) {
        let visited = stages(&timeline(&client, who, "visits").await?);
        ensure!(visited == ["joined", "first", "second"], "{who}: {visited:?}");
    }
    Ok(())
}
