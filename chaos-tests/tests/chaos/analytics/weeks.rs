//! Weekly counts follow a time zone's calendar, and match the number of executions that each week's
//! filter selects.

use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use jiff::Timestamp;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::process::Setup;
use sojourn_client::wire::{CountByWeekRequest, ExecutionFilter, TimeRange};

const SALE_JOURNEY: &str = "
journey: sale
entry: [{ on: sale.opened }]
deadline: { after: 7d, move: lost }
stages:
  - stage: open
    transitions: [{ to: won, on: sale.won }, { to: lost, on: sale.lost }]
  - { stage: won, end: converted }
  - { stage: lost, end: lost }
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn weeks_start_on_monday_in_the_time_zone() -> Result<()> {
    let cluster = Cluster::start(2, Setup::default()).await?;
    let client = cluster.client()?;
    let cli = cluster.commands();
    publish(&client, SALE_JOURNEY).await?;
    // Berlin's clocks went forward on Sunday 30 March 2025.
    let times = [
        "2025-03-23T22:59:59Z",
        "2025-03-23T23:00:00Z",
        "2025-03-26T11:30:00Z",
        "2025-03-30T21:59:59Z",
        "2025-03-30T22:00:00Z",
    ];
    for time in times {
        let opened = signal("sale.opened", &customer(time), "1");
        send(&client, opened.time(time.parse::<Timestamp>()?)).await?;
    }
    let weekly = ["execution", "weekly", "--weeks=3", "--at=2025-04-02T11:00:00Z"];
    for (zone, expected) in [("UTC", [2, 3, 0, 0]), ("Europe/Berlin", [1, 3, 1, 2])] {
        cli.expect_exit(0, &["workspace", "update", "--time-zone", zone]).await?;
        let all = cli.json(&weekly).await?;
        let weeks = &all["weeks"];
        let periods = [&weeks[0], &weeks[1], &weeks[2], &all["previous_to_date"]];
        let entered = periods.map(|period| period["total"]["entered"].as_u64());
        ensure!(entered == expected.map(Some), "{all:#}");
    }
    ensure_contains(&cli.expect_exit(0, &weekly).await?, "2025-03-31")?;
    let unknown = ["execution", "weekly", "--time-zone", "Berlin"];
    ensure_contains(&cli.expect_exit(1, &unknown).await?, "not a known time zone")?;

    for (who, end) in [("a", "sale.won"), ("b", "sale.lost"), ("c", "sale.other")] {
        send(&client, signal("sale.opened", &customer(who), "1")).await?;
        send(&client, signal(end, &customer(who), "2")).await?;
    }
    let all = client.count_by_week(CountByWeekRequest::default()).await?;
    ensure!(all.weeks.len() == 12 && !all.at_least && all.missing_shards.is_empty());
    let mut sums = [0; 4];
    for period in all.weeks.iter().chain(&all.next_week) {
        let from = Some(period.from);
        let to = Some(period.to);
        let mut filters: [ExecutionFilter; 4] = Default::default();
        filters[0].started.push(TimeRange { from, to });
        filters[1].ended.push(TimeRange { from, to });
        filters[2].ended.push(TimeRange { from, to });
        filters[2].outcomes.push("converted".into());
        filters[3].due.push(TimeRange { from, to });
        let total = period.total.context("the total")?;
        ensure!(period.journeys.get("sale").copied().unwrap_or_default() == total);
        let counts = [total.entered, total.exited, total.converted, total.due];
        for ((filter, count), sum) in filters.into_iter().zip(counts).zip(&mut sums) {
            ensure!(client.count(filter, false).await?.count == count);
            *sum += count;
        }
    }
    ensure!(sums == [3, 2, 1, 6], "{sums:?}");
    Ok(())
}
