//! What reports, explanations and migration plans say about signals that arrived out of order, and
//! the order in which their emails are sent.

use crate::compatibility::upgrade::start_on_fixture;
use crate::support::mailing::{eventually, with_relay};
use crate::support::{customer, ensure_contains, publish, send, signal, until_execution};
use anyhow::{Result, ensure};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::{Client, Paths};

fn order_journey(name: &str, keys: &str) -> String {
    format!(
        r#"
journey: {name}
{keys}
entry: [{{ on: {name}.order.placed }}]
stages:
  - {{ stage: placed, transitions: [{{ to: paid, on: {name}.order.paid }}] }}
  - stage: paid
    enter: [{{ email: {{ to: "{{{{ customer.id }}}}@example.org", subject: Soon, text: Soon }} }}]
    transitions: [{{ to: shipped, on: {name}.order.shipped }}]
  - {{ stage: shipped, transitions: [{{ to: done, on: {name}.order.rated }}] }}
  - {{ stage: done, end: converted }}
"#
    )
}

/// Sends signals such as `paid2`, which occurred at minute 2. Only a parcel has a `weight`.
async fn send_all(client: &Client, journey: &str, who: &str, arrivals: &str) -> Result<()> {
    let start: Timestamp = "2025-03-03T10:00:00Z".parse()?;
    for id in arrivals.split(' ') {
        let (step, minute) = id.split_at(id.len() - 1);
        let data = if step == "shipped" { json!({ "weight": 7 }) } else { json!({}) };
        let sent = signal(&format!("{journey}.order.{step}"), &customer(who), id);
        let time = start + SignedDuration::from_mins(minute.parse()?);
        send(client, sent.time(time).data(&data)?).await?;
    }
    Ok(())
}

fn words(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_customer_stuck_by_out_of_order_signals_is_explained_and_freed_by_a_migration()
-> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let run = async |line: &str| cli.expect_exit(0, &words(line)).await;
    publish(&client, &order_journey("shop", "reorder_within: off")).await?;
    send_all(&client, "shop", "ann", "placed1 shipped3 paid2").await?;
    // Bob's parcel really did precede his payment.
    send_all(&client, "shop", "bob", "placed1 shipped2 paid3").await?;

    let why = run("execution why --customer id=ann --journey shop").await?;
    ensure_contains(
        &why,
        "would have moved the customer to `shipped`; this version does not catch up",
    )?;

    publish(&client, &order_journey("shop", "")).await?;
    let migrate = "journey migrate shop --from 1 --to 2";
    let plan = cli.json(&words(migrate)).await?;
    let counts = ["executions", "catch_up", "move_at_once"].map(|key| &plan[key]);
    ensure!(counts == [2, 1, 1], "{plan}");
    run(&format!("{migrate} --reason fix --yes --wait")).await?;
    until_execution(&client, &customer("ann"), "shop", "catches up", |e| e.stage == "shipped")
        .await?;

    let timeline = run("execution timeline --customer id=ann --journey shop").await?;
    ensure_contains(&timeline, "caught up on signal shop.order.shipped shipped3")?;
    let late = Vec::from_iter(timeline.lines().filter(|line| line.contains("arrived late")));
    ensure!(late.len() == 1 && late[0].contains("paid2"), "{timeline}");
    let why = run("execution why --customer id=bob --journey shop").await?;
    ensure_contains(&why, "`shop.order.shipped` has arrived but does not count")?;
    let unmatched = run("signal unmatched --journey shop").await?;
    ensure!(unmatched.contains("id=bob") && !unmatched.contains("id=ann"), "{unmatched}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_live_journey_catches_up_only_on_signals_that_arrive_after_the_upgrade() -> Result<()> {
    let mut server = start_on_fixture("0.6.0").await?;
    let client = server.client()?;
    let turned_off = order_journey("parcel", "reorder_within: off");
    ensure!(client.publish(&turned_off, "test").await.is_err(), "0.6.0 cannot read `off`");
    publish(&client, &order_journey("parcel", "")).await?;
    send_all(&client, "parcel", "stuck", "placed1 shipped3 paid2").await?;
    send_all(&client, "parcel", "halfway", "placed1 shipped3").await?;
    send_all(&client, "parcel", "running", "placed1").await?;

    server.commands().expect_exit(0, &words("cluster upgrade --finish")).await?;
    send_all(&client, "parcel", "running", "shipped3 paid2").await?;
    server.kill_and_restart().await?;
    let client = server.client()?;
    send_all(&client, "parcel", "halfway", "paid2").await?;
    send_all(&client, "parcel", "newcomer", "shipped3 paid2 placed1").await?;

    for (who, stage) in
        [("stuck", "paid"), ("halfway", "paid"), ("running", "shipped"), ("newcomer", "shipped")]
    {
        until_execution(&client, &customer(who), "parcel", stage, |e| e.stage == stage).await?;
    }
    let why = words("execution why --customer id=stuck --journey parcel");
    ensure_contains(&server.commands().expect_exit(0, &why).await?, "arrived before the upgrade")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reports_and_backfilled_values_are_the_same_in_any_order_of_arrival() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    let config = r#"{"measure": "event.weight", "pivot": {"rows": "activity"}}"#;

    let mut in_order = None;
    for (journey, arrivals) in [
        ("ordered", "placed1 paid2 shipped5"),
        ("swapped", "placed1 shipped5 paid2"),
        ("reversed", "shipped5 paid2 placed1"),
    ] {
        publish(&client, &order_journey(journey, "")).await?;
        send_all(&client, journey, journey, arrivals).await?;

        let stages = client.report(journey, None).await?.stages;
        ensure!([stages[0].mean_seconds, stages[1].mean_seconds] == [60.0, 180.0], "{stages:?}");
        let paths = Paths::Stages { journey, version: 0 };
        let report = client.path_report("totals,pivot", config, paths).await?.report;
        let report: Value = serde_json::from_str(&report)?;
        ensure!(report["totals"]["value"]["sum"] == 7.0, "{report}");
        let expected = in_order.get_or_insert_with(|| report.clone());
        ensure!(report == *expected, "{arrivals}: {report}, not {expected}");

        let total = "variables: { total: { type: number, from: '(has(vars.total) ? vars.total : 0) + signal.data.weight' } }";
        publish(&client, &order_journey(journey, total)).await?;
        let execution = format!("--customer id={journey} --journey {journey}");
        cli.expect_exit(
            0,
            &words(&format!("execution migrate {execution} --from 1 --to 2 --reason sum")),
        )
        .await?;
        let shown = cli.json(&words(&format!("execution show {execution}"))).await?;
        ensure!(shown["variables"]["total"] == 7.0, "{arrivals}: {shown}");
    }
    Ok(())
}

/// Sends a required email for each step. The one to `archive` goes first.
const BILLING_JOURNEY: &str = r#"
journey: billing
reorder_within: 3d
entry: [{ on: billing.order.placed }]
stages:
  - stage: placed
    enter: [{ email: { to: archive@example.org, subject: Copy, text: Copy } }]
    transitions: [{ to: paid, on: billing.order.paid }]
  - stage: paid
    enter: [{ email: { to: "{{ customer.id }}@example.org", subject: Receipt, text: x, required: true } }]
    transitions:
      - on: billing.order.refunded
        do: [{ email: { to: "{{ customer.id }}@example.org", subject: Credit, text: x, required: true } }]
      - { to: closed, on: billing.order.closed }
  - stage: closed
    enter: [{ email: { to: "{{ customer.id }}@example.org", subject: Closed, text: x, required: true } }]
    end: done
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_emails_of_one_step_reach_the_relay_in_order_but_do_not_wait_for_a_retry() -> Result<()>
{
    let relay = MailRelay::listen(0).await?;
    relay.refuse("archive", "450 4.2.1 try again later");
    let server = Server::start(with_relay(Setup::default(), &relay.url())).await?;
    let client = server.client()?;
    publish(&client, BILLING_JOURNEY).await?;

    let buyers = Vec::from_iter((0..12).map(|number| format!("buyer{number}")));
    for buyer in &buyers {
        send_all(&client, "billing", buyer, "closed3 refunded2 paid1 placed1").await?;
    }
    eventually("the emails are sent", || relay.count() == 3 * buyers.len()).await?;

    for buyer in &buyers {
        let mut received = relay.received();
        received.retain(|mail| mail.to == format!("{buyer}@example.org"));
        let subjects = Vec::from_iter(received.iter().map(|mail| mail.header("Subject")));
        ensure!(subjects == ["Receipt", "Credit", "Closed"], "{buyer}: {subjects:?}");
    }

    // The key cannot order the signals of a hook without times.
    let cli = server.commands();
    let hook = "hook put bank --type billing.order.paid --customer id=/id";
    for (flags, is_warned) in [("", true), (" --time-at /time", false)] {
        cli.expect_exit(0, &words(&format!("{hook}{flags}"))).await?;
        let warnings = client.publish(BILLING_JOURNEY, "test").await?.problems;
        let has_warning =
            warnings.iter().any(|w| w.message.contains("`bank`, which supplies no time"));
        ensure!(has_warning == is_warned, "{warnings:?}");
    }
    Ok(())
}
