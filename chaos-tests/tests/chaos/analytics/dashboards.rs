//! Dashboards: their files, the numbers on their cards, and their email reports.

mod calculations;
mod disclosure;
mod first_times;
mod lower_bounds;
mod properties;

use crate::access::people::invitation;
use crate::support::guarded::GuardedCluster;
use crate::support::mailing::{Shop, eventually, with_relay};
use crate::support::{customer, ensure_contains, send, signal};
use anyhow::{Context, Result, ensure};
use jiff::{SignedDuration, Timestamp};
use serde_json::json;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;
use sojourn_client::wire::{
    CardResult, DashboardDelivery, DashboardSchedule, InviteRequest, RunDashboardRequest,
};
use std::time::Duration;

const PATHS: &str = "
paths: shop
goal: paid
stages: [{ stage: ad, on: shop.ad }, { stage: cart, on: shop.cart }, { stage: paid, on: shop.paid }]
variables: { amount: signal.data.amount, plan: signal.data.plan }
ends: { after: never }
";

const SALES_DASHBOARD: &str = "
dashboard: sales
title: Sales <b>& more</b>
period: 2020-03-01..2020-03-04
cards:
  - { title: Revenue, type: number, paths: shop, metric: sum, variable: amount }
  - { title: Orders, type: line, paths: shop, metric: events, activities: paid, by: day }
  - { title: Basket, type: bar, paths: shop, metric: mean, variable: amount, by: vars.plan }
  - { title: Checkout, type: funnel, paths: shop, steps: [cart, paid], window: 7d, split: vars.plan }
  - { title: Credit, type: attribution, paths: shop, model: first_touch, variable: amount }
";

const EMPTY_DASHBOARD: &str = "{ dashboard: empty, cards: [{ title: All, type: number }] }";

async fn send_sample_events(client: &Client) -> Result<()> {
    client.publish_paths(PATHS, "", "test").await?;
    let events = [
        ("ann", "ad", "01T09", json!({ "plan": "pro" })),
        ("ann", "cart", "01T10", json!({})),
        ("ann", "paid", "01T20", json!({ "amount": 1000.5 })),
        ("bob", "cart", "02T10", json!({ "plan": "pro" })),
        ("bob", "paid", "03T10", json!({ "amount": 200 })),
        ("cyd", "cart", "02T10", json!({})),
        ("dan", "paid", "03T11", json!({ "amount": 40 })),
    ];
    for (who, kind, time, data) in events {
        let event = signal(&format!("shop.{kind}"), &customer(who), &format!("{who}{kind}"));
        let time: Timestamp = format!("2020-03-{time}:00Z").parse()?;
        send(client, event.time(time).data(&data)?).await?;
    }
    client.put_dashboard(SALES_DASHBOARD, Some(0), "test").await?;
    Ok(())
}

/// A card's rows, as `label: cell, cell`.
fn rows(card: &CardResult) -> Vec<String> {
    let rows = card.rows.iter().map(|row| {
        let cells: Vec<&str> = row.cells.iter().map(|cell| cell.text.as_str()).collect();
        let label = row.heading.clone().unwrap_or_default().label;
        format!("{label}: {}", cells.join(", "))
    });
    rows.collect()
}

/// A daily schedule that is due in a few seconds.
fn schedule_due_soon(to: &[&str]) -> DashboardSchedule {
    let due = Timestamp::now() + SignedDuration::from_secs(6);
    DashboardSchedule {
        to: to.iter().map(ToString::to_string).collect(),
        every: "day".to_owned(),
        at: due.strftime("%H:%M:%S").to_string(),
        ..Default::default()
    }
}

/// Waits until the deliveries of a dashboard's latest report all meet a condition.
async fn wait_for_deliveries(
    client: &Client,
    name: &str,
    holds: impl Fn(&DashboardDelivery) -> bool,
) -> Result<Vec<DashboardDelivery>> {
    until("the report is sent", Duration::from_secs(90), async || {
        let dashboards = client.dashboards().await.unwrap_or_default();
        let dashboard = dashboards.into_iter().find(|one| one.name == name);
        let all = dashboard.and_then(|one| one.schedule).map(|one| one.deliveries);
        Ok(all.filter(|all| !all.is_empty() && all.iter().all(&holds)))
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn cards_have_the_right_numbers_in_any_time_zone_and_in_an_email() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    send_sample_events(&shop.client).await?;
    let run = |time_zone: &str| {
        shop.client.run_dashboard(RunDashboardRequest {
            name: "sales".to_owned(),
            time_zone: time_zone.to_owned(),
            ..Default::default()
        })
    };
    let cards = run("").await?.cards;
    assert_eq!(rows(&cards[0]), ["All: 1,240.50"], "{cards:?}");
    let days = ["2020-03-01: 1", "2020-03-02: 0", "2020-03-03: 2", "2020-03-04: 0", "All: 3"];
    assert_eq!(rows(&cards[1]), days);
    assert_eq!(rows(&cards[2]), ["pro: 600.25", "Not set: 40", "All: 413.50"]);
    let funnel = ["pro: 2, 2, 100%, 0, 0", "Not set: 1, 0, 0%, 0, 1", "All: 3, 2, 66.7%, 0, 1"];
    assert_eq!(rows(&cards[3]), funnel);
    let credit = ["ad: 1, 1,000.50", "cart: 1, 200", "No channel: 1, 40", "All: 3, 1,240.50"];
    assert_eq!(rows(&cards[4]), credit);
    let tokyo = rows(&run("Asia/Tokyo").await?.cards[1]);
    assert_eq!(tokyo[..2], ["2020-03-01: 0", "2020-03-02: 1"]);
    ensure!(shop.run(&["dashboard", "run", "sales"]).await?.contains("1,240.50"));

    let to = "ann@example.org,ANN@example.org";
    shop.run(&["dashboard", "send", "sales", "--to", to]).await?;
    let subject = "Sales <b>& more</b>: 2020-03-01 to 2020-03-04";
    assert_eq!(shop.subjects("ann@example.org"), [subject]);
    let got = shop.relay.received();
    assert_eq!(got.len(), 1);
    let html = got[0].part("text/html");
    ensure!(html.contains("1,240.50") && html.contains("Sales &lt;b&gt;&amp; more"), "{html}");
    ensure!(got[0].part("text/plain").contains("/w/default/analytics/sales"));
    Box::pin(calculations::check_against_raw_events(&shop)).await?;
    Box::pin(properties::check_per_event_properties(&shop)).await?;
    shop.relay.refuse("gone", "550 no such user");
    let refused = ["dashboard", "send", "sales", "--to", "gone@example.org"];
    ensure!(shop.server.commands().expect_exit(1, &refused).await?.contains("no such user"));
    shop.run(&["sending", "pause"]).await?;
    let error = shop.server.commands().expect_exit(1, &refused).await?;
    ensure!(error.contains("sending is paused"), "{error}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn files_are_validated_and_listed_in_order() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    let client = &shop.client;
    for (card, cause) in [
        ("type: pie", "pie"),
        ("type: number, colour: red", "colour"),
        ("type: number, steps: [a]", "`steps` does not apply to number cards"),
        ("type: number, metric: sum", "`variable`"),
        ("type: number, period: soon", "not a valid period"),
        ("type: number, filter: { hass: a }", "hass"),
        ("type: line, by: activity", "unit of time"),
        ("type: funnel", "`steps`"),
        ("type: attribution, model: magic", "first_touch"),
        ("type: cohort, compare: year", "cannot be compared"),
        ("type: number, period: all, compare: previous", "no start"),
        ("type: number, compare: week", "`compare` cannot be \"week\""),
        ("type: number, formula: a", "set both keys"),
        ("type: number, formula: a / b, terms: { a: {} }", "uses `b`"),
        ("type: number, formula: a, terms: { a: {}, n: {} }", "term `n`"),
        ("type: number, formula: a > 1, terms: { a: {} }", "operators"),
        ("type: number, formula: a, terms: { a: { metric: sum } }", "term a"),
        ("type: number, formula: a, terms: { a: {} }, metric: events", "move"),
        ("type: cohort, stages_of: j, of: customers", "follows paths"),
        ("type: cohort, return: []", "need an activity"),
        ("type: number, where: { currency: EUR }", "event.FIELD"),
        ("type: number, where: { event.n: { over: 1 } }", "`min`"),
        ("type: number, paths: p, messages: true", "one data source"),
        ("type: funnel, steps: [{ was: a }]", "`is` and `where`"),
        ("type: funnel, steps: [a], split_at: last", "name one"),
        ("type: funnel, steps: [a], split: event.a, split_at: 2", "from 1 to 1"),
        ("type: funnel, steps: [a, b], same: order", "event.order_id"),
        ("type: attribution, credit: every", "add a `window`"),
        ("type: time_to_convert, steps: [a]", "2 to 20"),
        ("type: attribution, channel: source", "`channel`"),
        ("type: emails, paths: p", "does not apply"),
        ("type: emails, by: activity", "message, journey"),
        ("type: emails, variable: event.amount", "set both keys"),
        ("type: number, unit: { currency: EUR }", "a count"),
        ("type: number, unit: { currency: euro }", "three-letter"),
        ("type: number, unit: { decimals: 7 }", "between 0 and 6"),
        ("type: number, unit: kg", "{ suffix: kg }"),
    ] {
        let text = format!("dashboard: a\ncards: [{{ title: T, {card} }}]");
        let error = client
            .put_dashboard(&text, None, "test")
            .await
            .err()
            .with_context(|| format!("{card} was accepted"))?;
        ensure!(error.to_string().contains(cause), "{card}: {error}");
    }

    let broken = "{ dashboard: b, position: -1, cards: [{ title: T, type: number, paths: gone }, { title: U, type: number }] }";
    let saved = client.put_dashboard(broken, Some(0), "test").await?;
    ensure!(saved.warnings[0].contains("gone"));
    ensure!(!client.put_dashboard("dashboard: b", Some(0), "test").await?.saved);
    let printed = shop.server.commands().expect_exit(1, &["dashboard", "run", "b"]).await?;
    ensure!(printed.contains("1 of 2 cards"), "{printed}");

    let file = shop.server.scratch().join("a.yaml");
    let name = file.to_string_lossy();
    for (rest, message) in [
        ("title:", "`title` is empty"),
        ("cards: [{ title: , type: number }]", "`title` is empty"),
        ("title:\u{a0}A\ncards: []", "no-break space"),
        ("cards: [{ title: A,\u{a0}type: bar }]", "no-break space"),
        ("typ: bar\ntitle: \"A:\u{a0}b\"", "unknown key `typ`"),
        ("position: first", "`position` must be a whole number"),
        ("cards: none", "`cards` must be a list"),
        ("title: [a]", "`title` must be text"),
        ("cards: [{ title: A }]", "`type` is missing"),
        ("dashboard: b", "`dashboard` appears twice"),
    ] {
        std::fs::write(&file, format!("dashboard: a\n{rest}\n"))?;
        let printed = shop.server.commands().expect_exit(1, &["dashboard", "put", &name]).await?;
        ensure_contains(&printed, "a.yaml: line 2, column ")?;
        ensure_contains(&printed, message)?;
    }
    let run = ["dashboard", "run", "--file", &name];
    ensure_contains(&shop.server.commands().expect_exit(1, &run).await?, "a.yaml: line 2")?;

    std::fs::write(&file, "# Kept\ndashboard: a\n")?;
    shop.run(&["dashboard", "put", &file.to_string_lossy()]).await?;
    ensure!(shop.run(&["dashboard", "show", "a"]).await?.contains("# Kept"));
    let listed = shop.server.commands().json(&["dashboard", "list"]).await?;
    assert_eq!([&listed[0]["name"], &listed[1]["name"]], ["b", "a"]);

    let monthly = ["dashboard", "schedule", "a", "--to", "a@example.org", "--every", "month"];
    shop.run(&monthly).await?;
    shop.run(&["dashboard", "delete", "a"]).await?;
    let again = client.put_dashboard("dashboard: a", Some(0), "test").await?;
    assert_eq!(again.dashboard.context("it is saved")?.schedule, None);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_scheduled_report_arrives_once_despite_refusals_and_restarts() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let mut cluster = Cluster::start(3, with_relay(Setup::default(), &relay.url())).await?;
    let client = cluster.client()?;
    send_sample_events(&client).await?;
    relay.refuse("bob", "451 try again later");
    let schedule = schedule_due_soon(&["ann@example.org", "bob@example.org"]);
    client.schedule_dashboard("sales", Some(schedule.clone()), "test").await?;
    wait_for_deliveries(&client, "sales", |one| one.sent || one.error.contains("451")).await?;
    eventually("Ann has the report", || !relay.received().is_empty()).await?;

    // Bob's retry happens after the restart, which shows that the new owner has looked at the
    // schedule.
    for place in 0..3 {
        cluster.kill(place)?;
    }
    relay.accept_all();
    for place in 0..3 {
        cluster.relaunch(place)?;
    }
    for place in 0..3 {
        cluster.wait_until_ready(place).await?;
    }
    wait_for_deliveries(&client, "sales", |one| one.sent).await?;

    // Moving the time to later today must not repeat the report. Another dashboard's report marks
    // that time.
    client.put_dashboard(EMPTY_DASHBOARD, None, "test").await?;
    let later = schedule_due_soon(&["ann@example.org", "bob@example.org"]);
    let is_same_day = later.at > schedule.at;
    let marker = DashboardSchedule { to: vec!["cyd@example.org".to_owned()], ..later.clone() };
    if is_same_day {
        client.schedule_dashboard("sales", Some(later), "test").await?;
    }
    client.schedule_dashboard("empty", Some(marker), "test").await?;
    wait_for_deliveries(&client, "empty", |one| one.sent).await?;

    let got = relay.received();
    let recipients: Vec<&str> = got.iter().map(|mail| mail.to.as_str()).collect();
    assert_eq!(recipients, ["ann@example.org", "bob@example.org", "cyd@example.org"]);
    ensure!(got[..2].iter().all(|mail| mail.part("text/plain").contains("1,240.50")));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn only_administrators_send_reports_outside_the_workspace() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let guarded = GuardedCluster::start_with(1, with_relay(Setup::default(), &relay.url())).await?;
    let admin = guarded.admin()?;
    let [kim, lee, dev, guest] =
        ["kim@x.example", "lee@x.example", "dev@x.example", "guest@y.example"];
    for (email, profile) in [(kim, "viewer"), (lee, "viewer"), (dev, "developer")] {
        let request = InviteRequest { link_only: true, ..invitation("default", email, profile) };
        admin.invite(request).await?;
    }
    admin.put_dashboard(EMPTY_DASHBOARD, None, "test").await?;
    let standard = guarded.token("default", "standard").await?;
    let viewer = guarded.token("default", "viewer").await?;
    let writer = guarded.token_with("default", &["reports.write"]).await?;
    for (token, to, missing) in [
        (&standard, guest, "workspace.write"),
        (&standard, dev, "workspace.write"),
        (&viewer, kim, "reports.write"),
        (&writer, kim, "reports.read"),
    ] {
        let client = guarded.client(token)?;
        let scheduled =
            client.schedule_dashboard("empty", Some(schedule_due_soon(&[to])), "").await;
        let error = scheduled.err().context("the schedule was accepted")?;
        ensure!(error.to_string().contains(missing), "{error}");
        let send = ["dashboard", "send", "empty", "--to", to];
        let sent = crate::support::guarded::run(&guarded.cluster.commands(), token, &send).await?;
        ensure!(String::from_utf8_lossy(&sent.stderr).contains(missing));
    }

    // A guest that an administrator added may stay, but a member who leaves gets no more reports,
    // even if an administrator saves the schedule again.
    let far = |to: &[&str]| DashboardSchedule {
        at: (Timestamp::now() + SignedDuration::from_hours(2)).strftime("%H:%M").to_string(),
        ..schedule_due_soon(to)
    };
    admin.schedule_dashboard("empty", Some(far(&[guest])), "").await?;
    let standard = guarded.client(&standard)?;
    standard.schedule_dashboard("empty", Some(far(&[guest, kim, lee])), "").await?;
    admin.remove_person("default", lee, false).await?;
    admin.schedule_dashboard("empty", Some(schedule_due_soon(&[guest, kim, lee])), "").await?;
    wait_for_deliveries(&admin, "empty", |one| one.sent || one.error.contains("no longer")).await?;
    let mut recipients: Vec<String> = relay.received().into_iter().map(|mail| mail.to).collect();
    recipients.sort();
    assert_eq!(recipients, [guest, kim]);
    Ok(())
}
