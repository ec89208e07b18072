//! Meanings of signal types, and the revenue that cards and goals count with them.

use crate::support::mailing::Shop;
use crate::support::{ensure_contains, now, publish, send};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::Setup;
use sojourn_client::wire::{self, BusinessEvent, GoalSpan, RunDashboardRequest};
use sojourn_client::{Client, Signal};

const ACTOR: &str = "test";
const DAY_MICROS: i64 = 86_400_000_000;

/// A shop that reports each order from its till, in cents, and again at every change on its site.
const MEANINGS: &str = r#"# Ours
signals:
  - type: till.sale
    means:
      order.placed:
        test: signal.data.training
        order: signal.data.id
        total: double(signal.data.cents) / 100.0
        currency: EUR
  - type: web.order
    means:
      order.placed:
        where: signal.data.state != "unpaid"
        order: signal.data.number
        total: double(signal.data.sum)
        currency: signal.data.money
"#;

async fn report(client: &Client, who: &str, kind: &str, data: Value) -> Result<()> {
    send(client, Signal::new(kind).customer("id", who).data(&data)?).await.map(drop)
}

/// Ann spends 19.99 and 30 euros, and Bob 8 dollars.
async fn place_orders(client: &Client) -> Result<()> {
    let order = |number: &str, state: &str, sum: &str, money: &str| -> Value {
        json!({ "number": number, "state": state, "sum": sum, "money": money })
    };
    for (who, kind, data) in [
        ("ann", "till.sale", json!({ "id": 1, "cents": 1999 })),
        ("ann", "web.order", order("1", "paid", "19.99", "eur")),
        ("ann", "web.order", order("2", "unpaid", "30.00", "eur")),
        ("ann", "web.order", order("2", "paid", "30.00", "eur")),
        ("ann", "web.order", order("2", "sent", "30.00", "eur")),
        ("bob", "web.order", order("3", "paid", "8", "USD")),
        ("bob", "web.order", order("4", "unpaid", "500", "USD")),
        ("cy", "till.sale", json!({ "id": 5, "cents": 99_900, "training": true })),
    ] {
        report(client, who, kind, data).await?;
    }
    Ok(())
}

/// The keys of a goal, or of a card's `purchase`.
fn purchase_rule(event: &BusinessEvent) -> Value {
    json!({
        "on": event.on, "where": event.revenue_condition, "once_per": event.fields["order"],
        "amount": event.fields["total"], "currency": event.fields["currency"],
    })
}

/// The workspace's revenue in each currency, whether or not an email has earned it.
async fn total_revenue(client: &Client) -> Result<Vec<String>> {
    let all_time = client.results(Default::default()).await?.current.context("no figures")?;
    let in_cents = |one: &wire::CurrencyResults| {
        format!("{:.2} {}", one.total.unwrap_or_default().amount, one.currency)
    };
    Ok(all_time.revenue.iter().map(in_cents).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_order_counts_once_in_cards_and_across_journeys() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    let client = &shop.client;
    client.put_meanings(MEANINGS, ACTOR).await?;
    let purchase = purchase_rule(&client.meanings().await?.purchase.context("no purchase")?);

    for name in ["welcome", "tips"] {
        let journey = json!({
            "journey": name, "goal": purchase, "entry": [{ "on": "web.signup" }],
            "stages": [{ "stage": "done", "end": "neutral" }],
        });
        publish(client, &journey.to_string()).await?;
    }
    for who in ["ann", "bob", "cy"] {
        report(client, who, "web.signup", json!({})).await?;
    }
    place_orders(client).await?;

    let card = json!({
        "title": "Revenue", "type": "bar", "purchase": purchase, "activities": "(purchase)",
        "metric": "sum", "variable": "event.purchase.amount", "by": "event.purchase.currency",
    });
    let mut mixed = card.clone();
    mixed["by"] = json!("month");
    let filters = json!([{ "title": "Currency", "by": "event.purchase.currency" }]);
    let text =
        json!({ "dashboard": "sales", "filters": filters, "cards": [card, mixed] }).to_string();
    let request = RunDashboardRequest { text, ..Default::default() };
    let computed = client.run_dashboard(request).await?;
    let offered = computed.filters[0].values.iter().filter(|value| !value.is_empty());
    ensure!(Vec::from_iter(offered) == ["EUR", "USD"], "{:?}", computed.filters);

    let mut cards = computed.cards;
    let by_month = cards[1].rows.last().and_then(|total| total.cells.first());
    ensure!(by_month.is_some_and(|cell| cell.text == "€49.99"), "{:?}", cards[1]);
    ensure_contains(&cards[1].warnings.join("; "), "are left out; they add up to 8 USD")?;
    let card = cards.remove(0);
    ensure!(card.warnings.is_empty(), "{card:?}");
    let rows = card.rows.iter().take(2).filter_map(|row| {
        Some(format!("{:.2} {}", row.cells.first()?.value?, row.heading.as_ref()?.label))
    });
    ensure!(Vec::from_iter(rows) == ["49.99 EUR", "8.00 USD"], "{card:?}");
    ensure!(card.rows[2].cells[0].value.is_none(), "euros and dollars have no total: {card:?}");
    ensure_contains(&card.notes.join("; "), "revenue is after refunds")?;

    let today = GoalSpan { from: now() - DAY_MICROS, to: now() + DAY_MICROS };
    let earlier = GoalSpan { from: 0, to: today.from };
    let results = client.goal_results(vec![today, earlier]).await?;
    for name in ["welcome", "tips"] {
        let figures = &results.periods[0].journeys[name];
        ensure!(figures.reached == 2 && figures.revenue.is_empty(), "no email: {results:?}");
    }
    ensure!(total_revenue(client).await? == ["49.99 EUR", "8.00 USD"]);
    ensure!(results.periods[1] == wire::GoalPeriod::default(), "{results:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_edited_order_counts_once_across_journeys_that_end_as_they_start() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    let client = &shop.client;
    for (name, goal_type) in [("first", "web.placed"), ("second", "web.paid")] {
        let journey = json!({
            "journey": name,
            "goal": {
                "on": goal_type, "once_per": "signal.data.id",
                "amount": "signal.data.sum", "currency": "EUR",
            },
            "entry": [{ "on": "web.trial", "stage": "waiting" }, { "on": "web.signup", "stage": "done" }],
            "stages": [
                { "stage": "waiting", "transitions": [{ "after": "1d", "to": "done" }] },
                { "stage": "done", "end": "neutral" },
            ],
        });
        publish(client, &journey.to_string()).await?;
    }
    client.choose_purchases("@goal:first", ACTOR).await?;
    report(client, "ann", "web.signup", json!({})).await?;
    report(client, "ann", "web.placed", json!({ "id": 1, "sum": 50 })).await?;
    report(client, "ann", "web.paid", json!({ "id": 1, "sum": 45 })).await?;

    let today = GoalSpan { from: now() - DAY_MICROS, to: now() + DAY_MICROS };
    let results = client.goal_results(vec![today]).await?;
    ensure!(results.periods[0].journeys.len() == 2, "{results:?}");
    ensure!(total_revenue(client).await? == ["50.00 EUR"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_second_application_counts_only_if_chosen_which_survives_a_restart() -> Result<()> {
    let mut shop = Shop::open(Setup::default().many_checkpoints()).await?;
    let client = shop.client.clone();
    client.put_meanings(MEANINGS, ACTOR).await?;
    ensure!(!client.put_meanings(MEANINGS, ACTOR).await?.changed);
    ensure!(client.meanings().await?.text == MEANINGS);

    let preset = wire::PresetFiles {
        preset: "title: Our ERP\n".to_owned(),
        hook: "type: '\"erp.\" + body.event'\ncustomer: { email: body.email }\n".to_owned(),
        signals: "- { type: erp.paid, means: { payment.received: { invoice: signal.data.id } } }\n"
            .to_owned(),
        ..Default::default()
    };
    let request = wire::PutIntegrationRequest {
        name: "erp".to_owned(),
        files: Some(preset),
        actor: ACTOR.to_owned(),
        ..Default::default()
    };
    client.put_integration(request).await?;
    let listed = client.meanings().await?;
    let counted = listed.purchase.as_ref().map(|purchase| purchase.source.as_str());
    ensure!(counted == Some("@own") && listed.purchase_choices.len() == 2, "{listed:?}");

    let cli = shop.server.commands();
    let refused = cli.expect_exit(1, &["signal", "meaning", "purchases", "stripe"]).await?;
    ensure_contains(&refused, "choose from erp, @own")?;
    cli.expect_exit(0, &["signal", "meaning", "purchases", "erp"]).await?;
    cli.expect_exit(0, &["signal", "meaning", "delete", "till.sale"]).await?;
    shop.server.kill_and_restart().await?;

    let listed = shop.server.commands().json(&["signal", "meaning", "list"]).await?;
    ensure!(listed["purchase"]["sentence"] == "Pays an invoice in Our ERP", "{listed}");
    ensure!(listed["events"][0]["on"] == json!(["web.order"]), "{listed}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn saving_warns_about_a_field_that_signals_lack() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    place_orders(&shop.client).await?;
    ensure!(shop.client.put_meanings(MEANINGS, ACTOR).await?.warnings.is_empty());

    let saved =
        shop.client.put_meanings(&MEANINGS.replace("data.sum", "data.total"), ACTOR).await?;
    ensure!(
        saved.warnings == ["no web.order signal so far has had the field `total`"],
        "{saved:?}"
    );
    Ok(())
}
