//! Cards that use the properties of events, on a shop that is small enough to work out every number
//! by hand.

use super::rows;
use crate::support::mailing::Shop;
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use sojourn_client::Client;
use sojourn_client::wire::{
    CardCell, CardResult, DashboardSelection, PathReportRequest, RunDashboardRequest,
    RunDashboardResponse,
};

/// This definition uses the defaults, which merge repeated events and end a path after 30 days of
/// inactivity.
const PATHS: &str = "
paths: store
goal: paid
stages: [{ stage: visit, on: store.visit }, { stage: paid, on: store.paid }]
variables: { amount: signal.data.amount, currency: signal.data.currency }
";

const ORDER_JOURNEY: &str = "
journey: parcel
entry: [{ on: store.visit }]
stages:
  - { stage: open, transitions: [{ to: bought, on: store.paid }, { to: closed, on: store.left }] }
  - { stage: bought, end: converted }
  - { stage: closed, end: lost }
";

const STORE_DASHBOARD: &str = "
dashboard: store
filters: [{ title: Country, by: customer.country }, { title: Source, by: event.source }]
cards:
  - { title: Currencies, type: bar, paths: store, metric: sum, variable: amount, activities: paid, by: vars.currency }
  - title: Large orders per buyer
    type: line
    paths: store
    by: month
    where: { event.currency: EUR }
    formula: large / buyers
    terms:
      large: { metric: sum, variable: event.amount, activities: paid, where: { event.amount: { min: 30 } } }
      buyers: { metric: customers, activities: paid }
  - { title: Buyers, type: line, paths: store, metric: customers, activities: paid, by: month }
  - { title: Norway, type: number, paths: store, metric: customers, where: { customer.country: NO }, wide: yes }
  - { title: Sources, type: funnel, paths: store, steps: [visit, { is: paid, where: { event.amount: { min: 100 } } }], split: event.source }
  - { title: Currency paid, type: funnel, paths: store, steps: [visit, paid], split: event.currency, split_at: 2 }
  - { title: Again, type: cohort, paths: store, by: month, periods: 2, start: paid, return: paid }
  - { title: Paths, type: cohort, paths: store, by: month, periods: 1, of: paths }
  - { title: Credit, type: attribution, paths: store, channel: event.source, variable: event.amount, period: 2021-02-01..2021-02-28 }
  - { title: Speed, type: time_to_convert, paths: store, steps: [visit, paid], period: 2021-03-01..2021-03-31, compare: previous }
  - { title: Stages, type: funnel, stages_of: parcel, steps: [open, bought] }
  - { title: Lost, type: number, stages_of: parcel, metric: drop_offs, activities: [open, closed] }
  - { title: Rate, type: number, paths: store, metric: conversion }
  - title: Revenue per buyer
    type: bar
    paths: store
    by: vars.currency
    formula: paid / buyers
    terms: { paid: { metric: sum, variable: amount, activities: paid }, buyers: { metric: customers, activities: paid } }
";

async fn send_sample_events(client: &Client) -> Result<()> {
    client.publish_paths(PATHS, "", "test").await?;
    publish(client, ORDER_JOURNEY).await?;

    let paid = |amount: Value, currency: &str| json!({ "amount": amount, "currency": currency });
    let from = |source: &str| json!({ "source": source });
    let events = [
        ("ada", "visit", "01-10T10:00", from("ads")),
        ("ada", "paid", "01-10T10:20", paid(json!(16_000), "JPY")),
        ("ada", "paid", "02-01T10:00", paid(json!(20), "EUR")),
        ("ada", "visit", "03-20T10:00", from("mail")),
        ("ada", "paid", "03-20T12:00", paid(json!(40), "EUR")),
        ("ben", "visit", "01-30T10:00", from("search")),
        ("ben", "paid", "02-02T10:00", paid(json!(150), "EUR")),
        ("ben", "paid", "02-03T10:00", paid(Value::Null, "EUR")),
        ("ben", "paid", "02-04T10:00", paid(json!("1,250.00"), "EUR")),
        ("cat", "visit", "02-10T10:00", from("ads")),
        ("dov", "visit", "04-02T10:00", from("ads")),
        ("dov", "left", "04-03T10:00", json!({})),
    ];

    for (who, kind, time, data) in events {
        let country = if who == "ada" { "NO" } else { "NL" };
        let kind = format!("store.{kind}");
        let id = format!("{who}{time}");
        let event = signal(&kind, &customer(who), &id)
            .data(&data)?
            .attributes(&json!({ "country": country }))?;
        send(client, event.time(format!("2021-{time}Z").parse()?)).await?;
    }
    Ok(())
}

/// Runs a dashboard, and checks that drilling down into each number lists the expected number of
/// paths.
async fn run(
    client: &Client,
    text: &str,
    filters: &[(&str, &str)],
) -> Result<RunDashboardResponse> {
    let filters = filters.iter().map(|(title, value)| DashboardSelection {
        title: (*title).to_owned(),
        values: vec![(*value).to_owned()],
    });
    let request = RunDashboardRequest {
        text: text.to_owned(),
        filters: filters.collect(),
        ..Default::default()
    };
    let result = client.run_dashboard(request).await?;

    for card in &result.cards {
        ensure!(card.error.is_empty(), "{}: {}", card.title, card.error);
        let (requests, counts): (Vec<_>, Vec<_>) = drill_down_requests(card)?.into_iter().unzip();
        for (requests, counts) in requests.chunks(50).zip(counts.chunks(50)) {
            let results = client.path_reports(requests.to_vec()).await?;
            for ((result, request), count) in results.into_iter().zip(requests).zip(counts) {
                let report = result.response.context(result.error)?.report;
                let total = serde_json::from_str::<Value>(&report)?["total"].as_u64();
                let matches = total > Some(0) && (count.is_none() || total == *count);
                ensure!(matches, "{total:?} for {count:?}: {}", request.config);
            }
        }
    }
    Ok(result)
}

/// The request for each list of records on a card, and the number of paths that the card expects in
/// it.
fn drill_down_requests(card: &CardResult) -> Result<Vec<(PathReportRequest, Option<u64>)>> {
    let mut source = PathReportRequest::default();
    match (card.r#type.as_str(), card.title.as_str()) {
        ("emails", _) | (_, "Sent") => source.messages = true,
        (_, "Stages" | "Lost") => source.journey = "parcel".to_owned(),
        _ => source.definition = "store".to_owned(),
    }

    let mut cells: Vec<(&CardCell, &String)> = Vec::new();
    for cell in card.rows.iter().flat_map(|row| &row.cells) {
        cells.push((cell, &card.config));
        cells.extend(cell.terms.iter().zip(card.terms.iter().map(|t| &t.config)));
        let earlier = card.comparison.as_ref().map(|one| &one.config);
        cells.extend(cell.previous.as_deref().zip(earlier));
    }

    let mut links = Vec::new();
    for (cell, shared) in cells {
        for records in cell.records.iter().chain(&cell.base) {
            let own = Some(&records.config).filter(|config| !config.is_empty());
            let mut config: Value = serde_json::from_str(own.unwrap_or(shared))?;
            let mut filter = config["filter"].as_array().cloned().unwrap_or_default();
            filter.push(serde_json::from_str(&records.condition)?);
            config["filter"] = filter.into();
            let request = PathReportRequest {
                report: "cases".to_owned(),
                config: config.to_string(),
                ..source.clone()
            };
            links.push((request, records.count));
        }
    }
    Ok(links)
}

pub(super) async fn check_per_event_properties(shop: &Shop) -> Result<()> {
    let client = &shop.client;
    send_sample_events(client).await?;
    let result = run(client, STORE_DASHBOARD, &[]).await?;
    let cards = &result.cards;

    // Yen and euros have no total.
    let expected: [&[&str]; 14] = [
        &["JPY: 16,000", "EUR: 210", "All: "],
        &["2021-02: 75", "2021-03: 40", "All: 95"],
        &["2021-01: 1", "2021-02: 2", "2021-03: 1", "All: 2"],
        &["All: 1"],
        &["ads: 3, 1, 33.3%, 2", "mail: 1, 0, 0%, 1", "search: 1, 1, 100%, 0", "All: 5, 2, 40%, 3"],
        &["Not set: 2, 0, 0%, 2", "EUR: 2, 2, 100%, 0", "JPY: 1, 1, 100%, 0", "All: 5, 3, 60%, 2"],
        &["2021-01: 1, 0%, 100%, 100%", "2021-02: 1, 100%, 0%, 0%", "Average: 2, 50%, 50%, 100%"],
        &[
            "2021-01: 2, 100%, 100%",
            "2021-02: 1, 100%, 0%",
            "2021-03: 1, 100%, 0%",
            "2021-04: 1, 100%, ",
            "Average: 5, 100%, 66.7%",
        ],
        &["search: 1, 150", "No channel: 3, 20", "All: 4, 170"],
        &["1 h to 3 h: 1, 100%, 100%, ", "All: 1, 100%, , 2 h"],
        &["open: 5, 100%, 1, 1, ", "bought: 3, 60%, , , "],
        &["All: 1"],
        &["All: 60%"],
        &["JPY: 16,000", "EUR: 105", "All: "],
    ];
    for (card, expected) in cards.iter().zip(expected) {
        let mut found = rows(card);
        // Drop the median time in stage, which depends on the server's clock.
        if card.title == "Stages" {
            let median = card.rows[1].cells[4].text.len();
            let length = found[1].len() - median;
            found[1].truncate(length);
        }
        assert_eq!(found, expected, "{}", card.title);
    }

    let warnings = cards[0].warnings.join("\n");
    ensure_contains(&warnings, "1 event has no value")?;
    ensure_contains(&warnings, "1 event has a value of \"amount\" that is not a number")?;
    ensure_contains(&cards[0].notes.concat(), "each event adds its own amount")?;
    ensure_contains(&cards[3].notes.concat(), "present value")?;
    assert_eq!(cards[4].columns[1].label, "paid (amount at least 100)");
    assert_eq!(cards[8].scope, "converted 2021-02-01 to 2021-02-28");
    assert_eq!(cards[9].rows[1].cells[0].change_text, "+1");
    assert_eq!(cards[10].columns[2].label, "In progress");
    assert_eq!(result.filters[0].values, ["NL", "NO"]);
    assert_eq!(result.filters[1].values, ["", "ads", "mail", "search"]);

    let dutch = run(client, STORE_DASHBOARD, &[("Country", "NL")]).await?;
    assert_eq!(dutch.filters[0].values, ["NL", "NO"]);
    assert_eq!(rows(&dutch.cards[0]), ["EUR: 150", "All: 150"]);
    // The card's own `where` applies in addition to the dashboard's filter.
    assert_eq!(rows(&dutch.cards[3]), ["All: 0"]);

    let two = [("Source", "mail"), ("Source", "search")];
    let cards = run(client, STORE_DASHBOARD, &two).await?.cards;
    assert_eq!(rows(&cards[4])[2], "All: 2, 1, 50%, 1");
    ensure_contains(&cards[0].warnings.concat(), "the filter Source needs")?;
    ensure_contains(&cards[12].warnings.concat(), "only paths with an event")?;
    ensure_contains(&cards[7].notes.concat(), "the selected event.source")?;
    let cards = run(client, STORE_DASHBOARD, &[("Country", "nl")]).await?.cards;
    ensure_contains(&cards[0].warnings.concat(), "does not occur")?;

    client.put_dashboard(STORE_DASHBOARD, None, "test").await?;
    let printed = shop.run(&["dashboard", "run", "store", "--filter", "Country=NO"]);
    ensure_contains(&printed.await?, "16,000")?;
    let unknown = ["dashboard", "run", "store", "--filter", "Plan=pro"];
    let printed = shop.server.commands().expect_exit(1, &unknown).await?;
    ensure_contains(&printed, "use one of Country, Source")?;

    let to = "store@example.org";
    shop.run(&["dashboard", "send", "store", "--to", to, "--filter", "Country=NO"]).await?;
    let body = shop.relay.received().last().context("no email")?.part("text/plain");
    for words in ["Country: NO", "16,000", "Average", "1 h to 3 h", "present value"] {
        ensure_contains(&body, words)?;
    }
    emails_get_the_revenue_that_followed(shop).await
}

const NEWS_JOURNEY: &str = r#"
journey: letter
entry: [{ on: letter.wanted }]
stages:
  - { stage: sent, enter: [{ email: { to: "{{ customer.email }}", subject: News, text: x } }], transitions: [{ to: done, on: letter.read }] }
  - { stage: done, end: done }
"#;

const EMAILS_DASHBOARD: &str = "
dashboard: emails
period: 2d
compare: previous
cards:
  - { title: Messages, type: emails, activities: store.paid, variable: event.amount, window: 1h, unit: { suffix: EUR } }
  - { title: Journeys, type: emails, by: journey }
  - { title: Days, type: emails, by: day, activities: store.paid, variable: event.amount }
  - { title: Sent, type: number, messages: true, metric: events, activities: email.sent, period_of: events }
  - { title: Large, type: emails, activities: store.paid, variable: event.amount, where: { event.amount: { min: 100 } } }
";

async fn emails_get_the_revenue_that_followed(shop: &Shop) -> Result<()> {
    let client = &shop.client;
    publish(client, NEWS_JOURNEY).await?;
    shop.relay.refuse("lost", "550 5.1.1 no such user");
    for who in ["eda", "fin", "gil", "lost"] {
        shop.send_with_address("letter.wanted", who).await?;
        shop.wait_until_settled(who, "letter").await?;
    }
    // Only Eda's second and third orders follow an email that was sent.
    let now = Timestamp::now();
    let earlier = now - SignedDuration::from_hours(1);
    for (who, time, amount) in
        [("eda", earlier, 1), ("eda", now, 20), ("eda", now, 300), ("lost", now, 4_000)]
    {
        let paid = signal("store.paid", &customer(who), &format!("order-{amount}"));
        send(client, paid.time(time).data(&json!({ "amount": amount }))?).await?;
    }
    let cards = run(client, EMAILS_DASHBOARD, &[]).await?.cards;
    let numbers = "3, Not tracked, Not tracked, 25%, 0%";
    assert_eq!(rows(&cards[0])[0], format!("letter: News: {numbers}, 2, 320 EUR"));
    assert_eq!(cards[0].rows[0].cells[0].change_text, "+3");
    assert_eq!(rows(&cards[1])[0], format!("letter: {numbers}"));
    assert_eq!(rows(&cards[2])[2], format!("All: {numbers}, 2, 320"));
    assert_eq!(rows(&cards[3]), ["All: 3"]);
    assert_eq!(rows(&cards[4])[1], format!("All: {numbers}, 1, 300"));
    let warnings = &cards[0].warnings;
    ensure!(warnings.len() == 1 && warnings[0].contains("`email.tracking`"), "{warnings:?}");

    // A `required` email between the newsletter and the purchase does not take the newsletter's
    // credit for it.
    let reset = NEWS_JOURNEY.replace("letter", "reset").replace("News", "Password, required: true");
    publish(client, &reset).await?;
    shop.send_with_address("reset.wanted", "fin").await?;
    shop.wait_until_settled("fin", "reset").await?;
    let paid = signal("store.paid", &customer("fin"), "order-5");
    // A `class` field in the purchase's data must not be confused with the `class` of an email.
    let data = json!({ "amount": 5, "class": "required" });
    send(client, paid.data(&data)?).await?;
    let cards = run(client, EMAILS_DASHBOARD, &[]).await?.cards;
    assert_eq!(rows(&cards[0])[0], format!("letter: News: {numbers}, 3, 325 EUR"));
    Ok(())
}
