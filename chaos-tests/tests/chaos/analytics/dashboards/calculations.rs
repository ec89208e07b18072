//! Comparisons, formulas and units. The expected numbers and records are worked out here from the
//! raw events.

use super::rows;
use crate::support::mailing::Shop;
use crate::support::{customer, ensure_contains, send, signal};
use anyhow::{Context, Result};
use jiff::civil::{Date, date};
use jiff::{SignedDuration, Timestamp, ToSpan as _};
use serde_json::{Value, json};
use sojourn_client::wire::{CardCell, CardResult, RunDashboardRequest};
use sojourn_client::{Client, Paths};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

const ZONE: &str = "Europe/Amsterdam";

const TILL_DASHBOARD: &str = "
dashboard: till
period: 2024-03-01..2024-03-31
time_zone: Europe/Amsterdam
compare: previous
cards:
  - &net
    title: Net per buyer
    type: number
    period_of: events
    variables: { amount: signal.data.amount, plan: signal.data.plan }
    formula: (paid - refunded) / buyers
    terms:
      buyers: { metric: customers, activities: till.paid }
      paid: { metric: sum, variable: amount, activities: till.paid }
      refunded: { metric: sum, variable: amount, activities: till.refunded }
    unit: { currency: EUR }
  - { <<: *net, type: line, by: day }
  - { <<: *net, type: pivot, by: vars.plan, split: weekday }
  - { <<: *net, type: line, by: day, period: 2024-02-01..2024-02-29 }
  - { <<: *net, type: line, by: day, period: 2024-02-27..2024-03-02, compare: year }
  - { <<: *net, type: line, by: day, period: all }
  - { title: Refunds, type: funnel, steps: [till.paid, till.refunded], split: vars.plan, variables: { plan: signal.data.plan }, period_of: events }
  - { title: Alone, type: number, activities: till.paid, period_of: events, compare: none, unit: { suffix: buyers } }
  - { title: Cohorts, type: cohort }
  - { <<: *net, type: line, by: week }
  - { title: Soon, type: funnel, steps: [till.paid, till.refunded], window: 1d }
";

struct Sale {
    who: String,
    plan: &'static str,
    is_refund: bool,
    cents: i32,
    /// The date in Amsterdam's time zone.
    day: Date,
}

type Days = RangeInclusive<Date>;

/// Sends sales just after and just before midnight, around 29 February and the change of the clocks
/// on 31 March. The plan `old` ends with February 2024, and `new` starts in March.
async fn send_sales(client: &Client) -> Result<Vec<Sale>> {
    let days =
        date(2023, 2, 26).series(1.day()).take(6).chain(date(2024, 1, 28).series(1.day()).take(65));
    let mut sales = Vec::new();
    for (day, n) in days.zip(0..).filter(|(_, n)| n % 9 != 7) {
        for (n, hour, minute) in [(2 * n, 0, 10), (2 * n + 1, 23, 50)] {
            let plan = match (n % 3, day < date(2024, 3, 1)) {
                (0, true) => "old",
                (0, false) => "new",
                _ => "pro",
            };
            let sale = Sale {
                who: format!("till-{plan}-{}", n % 7),
                plan,
                is_refund: n % 5 == 0 || n % 11 == 0,
                cents: 1_000 + n * n * 37 % 9_000,
                day,
            };

            let kind = if sale.is_refund { "refunded" } else { "paid" };
            let time = day.at(hour, minute, 0, 0).in_tz(ZONE)?.timestamp();
            let data = json!({ "plan": plan, "amount": f64::from(sale.cents) / 100.0 });
            let kind = format!("till.{kind}");
            let id = format!("till-{n}");
            let event = signal(&kind, &customer(&sale.who), &id);
            send(client, event.time(time).data(&data)?).await?;
            sales.push(sale);
        }
    }
    Ok(sales)
}

/// The formula's value, followed by those of its terms.
fn expected_formula_values<'a>(sales: impl Iterator<Item = &'a Sale>) -> [Option<f64>; 4] {
    let (refunds, payments): (Vec<&Sale>, Vec<&Sale>) = sales.partition(|sale| sale.is_refund);
    let sum = |sales: &[&Sale]| f64::from(sales.iter().map(|s| s.cents).sum::<i32>()) / 100.0;
    let buyers = BTreeSet::from_iter(payments.iter().map(|sale| &sale.who)).len() as f64;
    let paid = sum(&payments);
    let refunded = sum(&refunds);
    let net = (buyers > 0.0).then(|| (paid - refunded) / buyers);
    [net, Some(paid), Some(refunded), Some(buyers)]
}

/// Checks a formula's cell against the sales that `selects` accepts on the days of each period.
fn check(
    cell: &CardCell,
    sales: &[Sale],
    (current, earlier): (&Days, Option<&Days>),
    selects: impl Fn(&Sale) -> bool,
) {
    let rounded = |value: Option<f64>| value.map(|value| (value * 1e6).round());
    let found = |cell: &CardCell| -> Vec<_> {
        std::iter::once(cell).chain(&cell.terms).map(|cell| rounded(cell.value)).collect()
    };
    let of = |days: &Days| {
        expected_formula_values(sales.iter().filter(|s| days.contains(&s.day) && selects(s)))
    };
    let now = of(current);
    let then = earlier.map(of);
    assert_eq!(found(cell), now.map(rounded), "{current:?}");
    let expected = then.map(|then| then.map(rounded).to_vec());
    assert_eq!(cell.previous.as_deref().map(found), expected, "{earlier:?}");
    let change =
        now[0].zip(then.and_then(|then| then[0])).map(|(now, then)| (now - then) / then.abs());
    assert_eq!(rounded(cell.change), rounded(change), "{current:?}");
}

/// Checks a card with a row for each day. `counterpart` maps a day to the earlier day that it is
/// compared with.
fn check_days(
    card: &CardResult,
    sales: &[Sale],
    (current, earlier): (&Days, Option<&Days>),
    counterpart: impl Fn(Date) -> Option<Date>,
) {
    let days: Vec<Date> =
        current.start().series(1.day()).take_while(|day| current.contains(day)).collect();
    assert_eq!(card.rows.len(), days.len() + 1, "{current:?}: {}", card.error);
    for (row, day) in card.rows.iter().zip(days.iter().copied()) {
        let heading = row.heading.clone().unwrap_or_default();
        let before = counterpart(day);
        assert_eq!(heading.label, day.to_string());
        let label = before.map(|day| day.to_string()).unwrap_or_default();
        assert_eq!(heading.previous_label, label);
        let before = before.map(|day| day..=day);
        check(&row.cells[0], sales, (&(day..=day), before.as_ref()), |_| true);
    }
    let total = &card.rows[days.len()].cells[0];
    check(total, sales, (current, earlier), |_| true);
}

/// The customers who are listed when a user drills down into a cell.
async fn drill_down_customers<'a>(
    client: &Client,
    sales: &'a [Sale],
    cell: &CardCell,
    config: &str,
) -> Result<BTreeSet<&'a str>> {
    let mut config: Value = serde_json::from_str(config)?;
    let records = cell.records.as_ref().context("the cell has no records")?;
    config["filter"] = json!([serde_json::from_str::<Value>(&records.condition)?]);
    let config = config.to_string();
    let listed = client.path_report("cases", &config, Paths::All).await?;
    let everyone = sales.iter().map(|sale| sale.who.as_str());
    Ok(everyone.filter(|who| listed.report.contains(who)).collect())
}

async fn run(client: &Client, text: String) -> Result<Vec<CardResult>> {
    let request = RunDashboardRequest { text, ..Default::default() };
    Ok(client.run_dashboard(request).await?.cards)
}

pub(super) async fn check_against_raw_events(shop: &Shop) -> Result<()> {
    let client = &shop.client;
    // Signals are recorded only if a definition or journey uses them.
    let recorded = "paths: till\ntouchpoints: [till.*, door.*]";
    client.publish_paths(recorded, "", "test").await?;
    let sales = &send_sales(client).await?;
    let cards = run(client, TILL_DASHBOARD.to_owned()).await?;
    let month = |month| date(2024, month, 1)..=date(2024, month, 1).last_of_month();
    let january = &month(1);
    let february = &month(2);
    let march = &month(3);
    let months = (march, Some(february));

    let number = &cards[0].rows.first().context(cards[0].error.clone())?.cells[0];
    check(number, sales, months, |_| true);
    let same_day = |month| move |day: Date| Date::new(2024, month, day.day()).ok();
    check_days(&cards[1], sales, months, same_day(2));
    check_days(&cards[3], sales, (february, Some(january)), same_day(1));
    ensure_contains(&cards[3].warnings.concat(), "has 2 more rows")?;
    let leap = |year| date(year, 2, 27)..=date(year, 3, 2);
    let last_year = |day: Date| Date::new(2023, day.month(), day.day()).ok();
    check_days(&cards[4], sales, (&leap(2024), Some(&leap(2023))), last_year);
    let ever = date(2023, 2, 26)..=date(2024, 4, 1);
    let all = &cards[5].rows.last().context("no rows")?.cells[0];
    check(all, sales, (&ever, None), |_| true);

    // The first row has three days in March but four in February, and the last week has seven and
    // four. Weeks of unequal length are not compared.
    let is_compared: Vec<bool> =
        cards[9].rows.iter().map(|row| row.cells[0].previous.is_some()).collect();
    assert_eq!(is_compared, [false, true, true, true, false, true]);
    ensure_contains(&cards[9].warnings.concat(), "a different length")?;

    // A plan with sales in only one period has a row too.
    let table = &cards[2];
    let plans: Vec<&str> = table
        .rows
        .iter()
        .filter_map(|row| row.heading.as_ref())
        .map(|heading| heading.label.as_str())
        .collect();
    assert_eq!(plans, ["pro", "new", "old", "All"]);
    assert_eq!(table.columns.len(), 8);
    for (row, plan) in table.rows.iter().zip(plans) {
        for (cell, weekday) in row.cells.iter().zip(1..) {
            let selects = |sale: &Sale| {
                [sale.plan, "All"].contains(&plan)
                    && [sale.day.weekday().to_monday_one_offset(), 8].contains(&weekday)
            };
            check(cell, sales, months, selects);
        }
    }

    // Each term of the formula links to its own records, in each period.
    let cell = &table.rows[0].cells[7];
    let refunded = &table.terms[1];
    let previous = cell.previous.as_deref().context("no previous value")?;
    assert_eq!((refunded.name.as_str(), &cell.records), ("refunded", &None));
    let customers = |days: &Days, plan: &str, is_refund: bool| {
        let sales = sales
            .iter()
            .filter(|sale| days.contains(&sale.day))
            .filter(|sale| sale.plan == plan && sale.is_refund == is_refund);
        BTreeSet::from_iter(sales.map(|sale| sale.who.as_str()))
    };
    for (cell, config, days) in
        [(cell, &refunded.config, march), (previous, &refunded.previous_config, february)]
    {
        let found = drill_down_customers(client, sales, &cell.terms[1], config).await?;
        assert_eq!(found, customers(days, "pro", true));
    }

    // A funnel's previous value links to its records too. If that value is zero, there is a
    // difference but no percentage change.
    let funnel = &cards[6];
    let first_step = |plan: &str| {
        let row = funnel
            .rows
            .iter()
            .find(|row| row.heading.as_ref().is_some_and(|one| one.label == plan));
        row.map(|row| &row.cells[0]).context("a plan is missing")
    };
    let old = first_step("old")?;
    let new = first_step("new")?;
    assert_eq!((old.value, old.change), (Some(0.0), Some(-1.0)));
    let difference = format!("+{}", customers(march, "new", false).len());
    assert_eq!((new.change, &new.change_text), (None, &difference));
    let previous = old.previous.as_deref().context("no previous value")?;
    let config = funnel.comparison.clone().unwrap_or_default().config;
    let found = drill_down_customers(client, sales, previous, &config).await?;
    assert_eq!(found, customers(february, "old", false));

    let in_month =
        |days: &Days| expected_formula_values(sales.iter().filter(|sale| days.contains(&sale.day)));
    let [now, _, _, buyers] = in_month(march).map(Option::unwrap_or_default);
    assert_eq!(rows(&cards[7]), [format!("All: {buyers} buyers")]);
    assert_eq!(cards[7].comparison, None);
    for (card, why) in [(5, "has no start"), (8, "already successive periods"), (10, "more time")] {
        ensure_contains(&cards[card].comparison.clone().unwrap_or_default().text, why)?;
    }

    let then = in_month(february)[0].unwrap_or_default();
    let change = format!("{:+.1}% from €{then:.2}", (now - then) / then * 100.0);
    client.put_dashboard(TILL_DASHBOARD, None, "test").await?;
    let command = ["dashboard", "run", "till"];
    ensure_contains(&shop.run(&command).await?, &format!("€{now:.2} ({change})"))?;
    let printed = shop.server.commands().json(&command).await?;
    let cell = &printed["cards"][0]["rows"][0]["cells"][0];
    assert_eq!(cell["previous"]["text"], format!("€{then:.2}"));
    assert_eq!(cell["terms"][2]["value"], buyers);
    shop.run(&["dashboard", "send", "till", "--to", "till@example.org"]).await?;
    let got = shop.relay.received();
    for part in ["text/plain", "text/html"] {
        let body = got.last().context("no email")?.part(part);
        ensure_contains(&body, &change)?;
        ensure_contains(&body, "Compared with 2024-02-01 to 2024-02-29")?;
    }
    yesterday_is_cut_at_this_time(client).await
}

/// Checks that today is compared with yesterday up to the same time of day. The 26 cards also need
/// more reports than fit in one Path Finder request.
async fn yesterday_is_cut_at_this_time(client: &Client) -> Result<()> {
    let now = Timestamp::now();
    for minutes in [1, 2, 3, 23 * 60, 24 * 60 + 5, 25 * 60] {
        let event = signal("door.opened", &customer("door"), &format!("door-{minutes}"));
        send(client, event.time(now - SignedDuration::from_mins(minutes))).await?;
    }
    // Choose a time zone in which it is about noon, so that the test cannot span midnight.
    let zone = format!("Etc/GMT{:+}", now.in_tz("UTC")?.hour() - 12);
    let card = json!({ "title": "T", "type": "number", "metric": "events", "activities": "door.opened", "period_of": "events" });
    let cards = vec![card; 26];
    let text = json!({ "dashboard": "a", "period": "today", "time_zone": zone, "compare": "previous", "cards": cards });
    let cards = run(client, text.to_string()).await?;
    let changes: Vec<_> =
        cards.iter().flat_map(|card| &card.rows).map(|row| row.cells[0].change).collect();
    assert_eq!(changes, [Some(0.5); 26]);
    Ok(())
}
