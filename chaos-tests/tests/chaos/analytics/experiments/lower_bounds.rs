//! An experiment's metrics skip the history from before its split was published, unless a late
//! signal makes it count.

use crate::customers::merges::{link_identifiers, signal};
use crate::support::{publish, send};
use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use jiff::{SignedDuration, Timestamp};
use serde_json::json;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, History, Signal};
use std::time::Duration;

const SCANNED_METRIC: &str = "sojourn_history_records_scanned_total";
const CUSTOMER_COUNT: u64 = 19;
/// A scan skips older history only where histories are long.
const VIEWS_PER_RECORD: u64 = 60;
const VISITOR: &str = "visitor=v";

const BROWSING_JOURNEY: &str = "
journey: browsing
entry: [{ on: shop.view }]
stages:
  - { stage: open, transitions: [{ to: paid, on: shop.paid }] }
  - { stage: paid, end: converted }
";

const OFFER_WITHOUT_SPLIT: &str = "
journey: offer
entry: [{ on: shop.offer }]
stages: [{ stage: offered, end: neutral }]
";

const OFFER_WITH_SPLIT: &str = "
journey: offer
entry: [{ on: shop.offer }]
stages:
  - stage: choose
    split:
      name: discount
      metrics: [{ title: Revenue, on: shop.paid, sum: signal.data.total }]
      groups: [{ group: a, share: 50, to: offered }, { group: b, share: 50, to: offered }]
  - { stage: offered, end: neutral }
";

fn shopper(number: u64) -> String {
    format!("crm=c{number}")
}

fn payment(who: &str, id: &str, total: u32) -> Result<Signal> {
    Ok(signal("shop.paid", &format!("{id} {who}"), who).data(&json!({ "total": total }))?)
}

fn offer(who: &str, time: Timestamp) -> Signal {
    signal("shop.offer", &format!("offer {who}"), who).time(time)
}

/// The server's time some hours ago, in whole seconds.
fn hours_ago(server: &Server, hours: i64) -> Result<Timestamp> {
    let now = Timestamp::from_second(server.faults()?.now()? / 1_000_000)?;
    Ok(now - SignedDuration::from_hours(hours))
}

async fn browse_and_pay(client: &Client, who: &str) -> Result<()> {
    let view = |number| send(client, signal("shop.view", &format!("view {number} {who}"), who));
    try_join_all((0..VIEWS_PER_RECORD).map(view)).await?;
    send(client, payment(who, "old", 100)?).await.map(drop)
}

/// The customers, payments and revenue of both groups together.
async fn read_revenue(client: &Client) -> Result<(u64, u64, f64)> {
    let experiments = client.experiments("offer", None).await?;
    let period = experiments.first().and_then(|one| one.periods.first()).context("a period")?;
    ensure!(period.metrics_error.is_empty(), "{}", period.metrics_error);

    let groups = &period.metrics.first().context("a metric")?.groups;
    Ok((
        groups.iter().map(|group| group.customers).sum(),
        groups.iter().map(|group| group.signals).sum(),
        groups.iter().map(|group| group.total).sum(),
    ))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn metrics_skip_older_history_and_still_count_late_imported_and_merged_payments() -> Result<()>
{
    let setup = Setup { shards: 1, ..Setup::default() }.many_checkpoints().with_faults();
    let server = Server::start(setup).await?;
    let client = server.client()?;
    link_identifiers(&client).await?;
    publish(&client, BROWSING_JOURNEY).await?;
    publish(&client, OFFER_WITHOUT_SPLIT).await?;

    let before_old_payments = hours_ago(&server, 1)?;
    let shoppers = Vec::from_iter((0..CUSTOMER_COUNT).map(shopper));
    for who in shoppers.iter().map(String::as_str).chain([VISITOR]) {
        browse_and_pay(&client, who).await?;
    }
    let is_stored =
        async || Ok((server.gauge("sojourn_history_waiting_bytes").await? == 0).then_some(()));
    until("the history is on disk", Duration::from_secs(60), is_stored).await?;

    server.faults()?.skip(Duration::from_hours(72))?;
    publish(&client, OFFER_WITH_SPLIT).await?;
    let split_at = hours_ago(&server, 2)?;

    // Late offers make three old payments count: the first shopper's, the visitor's, and that of
    // the shopper whom the visitor turns out to be.
    send(&client, offer(&shoppers[0], before_old_payments)).await?;
    send(&client, offer(VISITOR, before_old_payments)).await?;
    send(&client, signal("crm.linked", "link", &format!("{VISITOR} {}", shoppers[1]))).await?;

    // In the second of the split, only a payment that arrives after it counts.
    send(&client, payment(&shoppers[2], "before", 9_000)?.time(split_at)).await?;
    try_join_all(shoppers[2..].iter().map(|who| send(&client, offer(who, split_at)))).await?;
    send(&client, payment(&shoppers[2], "after", 3)?.time(split_at)).await?;

    for (id, total, hours) in [("imported before", 9_000, 3), ("imported after", 7, 1)] {
        let imported = payment(&shoppers[3], id, total)?.time(hours_ago(&server, hours)?);
        send(&client, imported.history(History::Last)).await?;
    }
    for who in &shoppers {
        send(&client, payment(who, "new", 10)?).await?;
    }

    let scanned_before = server.gauge(SCANNED_METRIC).await?;
    let revenue = read_revenue(&client).await?;
    let scanned = server.gauge(SCANNED_METRIC).await? - scanned_before;
    assert_eq!(revenue, (CUSTOMER_COUNT, 3 + 2 + CUSTOMER_COUNT, 300.0 + 3.0 + 7.0 + 190.0));

    // Those three records are read in full, as are two more to learn that histories are long.
    let old_views = (CUSTOMER_COUNT + 1) * VIEWS_PER_RECORD;
    ensure!((1..old_views / 2).contains(&scanned), "{scanned} records were read");
    Ok(())
}
