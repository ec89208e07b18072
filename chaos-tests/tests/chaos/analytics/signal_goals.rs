//! Goals that are signals, in journey reports and experiments.

mod model;

use crate::support::mailing::Shop;
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::Setup;
use sojourn_client::wire::{GoalEmail, ListConversionsRequest, RunDashboardRequest};
use sojourn_client::{Client, History, Signal};
use sojourn_journey::data::draw::draw;
use sojourn_journey::data::signal::Identifier;

const REMINDER_JOURNEY: &str = r#"
journey: cart
goal: { on: order.placed, within: 7d, amount: signal.data.total }
entry: [{ on: shop.cart }]
stages:
  - { stage: open, transitions: [{ to: reminded, on: shop.nudge }] }
  - stage: reminded
    enter: [{ email: { to: "{{ customer.email }}", subject: Your cart, text: x } }]
    end: neutral
"#;

const EMAILS_CARD: &str = "
dashboard: emails
cards: [{ title: Emails, type: emails, activities: order.placed, variable: event.total }]
";

fn event(kind: &str, who: &str, data: &Value) -> Result<Signal> {
    Ok(Signal::new(kind).customer("id", who).data(data)?)
}

async fn order(client: &Client, who: &str, total: f64, currency: &str) -> Result<()> {
    let data = json!({ "total": total, "currency": currency });
    send(client, event("order.placed", who, &data)?).await.map(drop)
}

fn days_ago(days: i64) -> jiff::Timestamp {
    jiff::Timestamp::now() - jiff::SignedDuration::from_hours(24 * days)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_order_after_the_last_email_counts_and_one_before_it_is_shown_separately() -> Result<()>
{
    let shop = Shop::open(Setup::default()).await?;
    let client = &shop.client;
    publish(client, REMINDER_JOURNEY).await?;
    let imported = signal("shop.cart", &customer("old"), "old").time(days_ago(1));
    send(client, imported.history(History::Last)).await?;
    for who in ["ann", "bob", "cy"] {
        shop.send_with_address("shop.cart", who).await?;
    }
    order(client, "old", 1_000.0, "EUR").await?;
    order(client, "bob", 500.0, "EUR").await?;
    shop.send_with_address("shop.nudge", "ann").await?;
    shop.wait_until_settled("ann", "cart").await?;
    order(client, "ann", 40.5, "eur").await?;
    order(client, "ann", 7.0, "USD").await?;

    let text = shop.run(&["journey", "report", "cart"]).await?;
    ensure_contains(&text, "1 of 3 converted (33.3%), 1 still open")?;
    ensure_contains(&text, "1 reached the goal before the first message")?;
    ensure_contains(&text, "revenue: 40.50 EUR, 7.00 USD")?;
    let report = shop.server.commands().json(&["journey", "report", "cart"]).await?;
    let email = &report["goal"]["emails"][0];
    ensure!(email["place"] == report["messages"][0]["place"], "{report}");
    ensure!(email["revenue"] == report["goal"]["revenue"], "{report}");

    let request = RunDashboardRequest { text: EMAILS_CARD.to_owned(), ..Default::default() };
    let card = client.run_dashboard(request).await?.cards.remove(0);
    let conversions = card.rows.first().and_then(|row| row.cells.get(5)?.value);
    ensure!(conversions == Some(2.0) && email["conversions"] == 2, "{card:?} {report}");
    check_conversions(&shop).await
}

/// Checks that each figure of the journey `cart` lists the orders that it counts: Ann's two.
async fn check_conversions(shop: &Shop) -> Result<()> {
    let row = shop.client.goal("cart", None).await?.emails.remove(0);
    let email = GoalEmail { place: row.place, stage: row.stage, label: row.label };
    let other_email = GoalEmail { stage: "open".to_owned(), ..email.clone() };
    let all =
        ListConversionsRequest { journey: "cart".to_owned(), page_size: 1, ..Default::default() };

    for (mut request, expected) in [
        (all.clone(), vec![7.0, 40.5]),
        (ListConversionsRequest { first_only: true, ..all.clone() }, vec![40.5]),
        (ListConversionsRequest { currency: Some("USD".to_owned()), ..all.clone() }, vec![7.0]),
        (ListConversionsRequest { email: Some(email.clone()), ..all.clone() }, vec![7.0, 40.5]),
        (ListConversionsRequest { email: Some(other_email), ..all.clone() }, vec![]),
    ] {
        let mut amounts: Vec<f64> = Vec::new();
        loop {
            let page = shop.client.conversions(request.clone()).await?;
            ensure!(page.total == expected.len() as u64, "{request:?} {page:?}");
            for conversion in &page.conversions {
                ensure!(conversion.customer == Some(customer("ann").wire()), "{conversion:?}");
                ensure!(conversion.email.as_ref() == Some(&email), "{conversion:?}");
                ensure!(conversion.execution.ends_with("-1"), "{conversion:?}");
                amounts.extend(conversion.amount);
            }
            if page.next_page_token.is_empty() {
                break;
            }
            request.page_token = page.next_page_token;
        }
        ensure!(amounts == expected, "{request:?} {amounts:?}");
    }

    let text = shop.run(&["journey", "report", "cart", "--conversions"]).await?;
    ensure_contains(&text, "40.50 EUR")?;
    ensure_contains(&text, "Your cart")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_payment_counts_only_for_its_own_invoice_after_a_restart() -> Result<()> {
    let mut shop = Shop::open(Setup::default().many_checkpoints()).await?;
    let journey = "
journey: invoice
currency: GBP
instance_key: signal.data.invoice
goal: { on: invoice.paid, within: 7d, amount: signal.data.total, same_instance: true }
entry: [{ on: invoice.sent }]
stages: [{ stage: sent, end: neutral }]
";
    publish(&shop.client, journey).await?;
    for (kind, invoice, total, days) in [
        ("invoice.sent", 1, 0, 20),
        ("invoice.sent", 2, 0, 3),
        ("invoice.sent", 3, 0, 2),
        ("invoice.paid", 1, 100, 0),
        ("invoice.paid", 2, 20, 0),
        ("invoice.paid", 4, 400, 0),
    ] {
        let data = json!({ "invoice": invoice, "total": total });
        send(&shop.client, event(kind, "ann", &data)?.time(days_ago(days))).await?;
    }
    shop.server.kill_and_restart().await?;

    let found = shop.client.goal("invoice", None).await?;
    ensure!((found.executions, found.reached, found.pending) == (3, 1, 1), "{found:?}");
    ensure!(found.revenue.is_empty(), "no email has earned anything: {found:?}");

    let request = ListConversionsRequest { journey: "invoice".to_owned(), ..Default::default() };
    let listed = shop.client.conversions(request).await?.conversions;
    let payments = Vec::from_iter(listed.iter().map(|one| (one.currency.as_str(), one.amount)));
    ensure!(payments == [("GBP", Some(20.0))], "{listed:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_execution_that_a_test_payment_has_ended_is_not_still_open() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    let journey = "
journey: invoice
goal: { on: invoice.paid, where: signal.data.livemode, within: 7d }
entry: [{ on: invoice.sent }]
stages:
  - { stage: sent, transitions: [{ to: paid, on: invoice.paid }] }
  - { stage: paid, end: converted }
";
    publish(&shop.client, journey).await?;
    for (kind, who) in [("invoice.sent", "ann"), ("invoice.sent", "bo"), ("invoice.paid", "ann")] {
        send(&shop.client, event(kind, who, &json!({ "livemode": false }))?).await?;
    }

    let found = shop.client.goal("invoice", None).await?;
    ensure!((found.executions, found.reached, found.pending) == (2, 0, 1), "{found:?}");
    Ok(())
}

fn experiment_journey(goal: &str) -> String {
    format!(
        "
journey: trial
goal: {{ on: order.placed, {goal} }}
entry: [{{ on: trial.started }}]
stages:
  - stage: choose
    split:
      name: offer
      groups:
        - {{ group: control, share: 50, to: over, holdout: true }}
        - {{ group: discount, share: 50, to: over }}
  - {{ stage: over, end: converted }}
"
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_experiment_counts_customers_and_a_changed_goal_starts_a_new_period() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    let client = &shop.client;
    publish(client, &experiment_journey("within: 7d")).await?;
    let is_held_out = |who: &String| {
        Identifier::new("id", who).is_ok_and(|key| draw("default", "trial", "offer", &key) < 5_000)
    };
    let (control, discount): (Vec<String>, Vec<String>) =
        (0..260).map(|number| format!("c{number}")).partition(is_held_out);
    for who in control.iter().chain(&discount).chain(&discount[..5]) {
        send(client, event("trial.started", who, &json!({}))?).await?;
    }
    for who in discount[..80].iter().chain(&discount[..10]) {
        order(client, who, 1.0, "EUR").await?;
    }
    order(client, &control[0], 500.0, "EUR").await?;
    send(client, event("order.placed", &control[1], &json!({}))?.time(days_ago(1))).await?;

    // An amount does not change what a success is, but a condition does.
    publish(client, &experiment_journey("within: 7d, amount: signal.data.total")).await?;
    publish(client, &experiment_journey("within: 7d, where: signal.data.total > 10")).await?;
    for (who, total) in [("large", 11.0), ("small", 9.0)] {
        send(client, event("trial.started", who, &json!({}))?).await?;
        order(client, who, total, "EUR").await?;
    }

    let periods = client.experiments("trial", None).await?.pop().context("no experiment")?.periods;
    let [first, second] = periods.as_slice() else { anyhow::bail!("{periods:?}") };
    let counts = Vec::from_iter(first.groups.iter().map(|g| (g.customers as usize, g.goals)));
    ensure!(first.versions == [1, 2] && second.versions == [3], "{periods:?}");
    ensure!(counts == [(control.len(), 1), (discount.len(), 80)], "{first:?}");
    let revenue = Vec::from_iter(first.metrics[0].groups.iter().map(|g| (g.total, g.customers)));
    ensure!(revenue == [(500.0, control.len() as u64), (90.0, discount.len() as u64)], "{first:?}");
    let goals: u64 = second.groups.iter().map(|group| group.goals).sum();
    ensure!(goals == 1 && second.metrics.is_empty(), "{second:?}");

    let text = shop.run(&["journey", "experiment", "trial"]).await?;
    ensure_contains(&text, "goal: order.placed within 7d")?;
    ensure_contains(&text, "discount leads on the goal, but is behind on Goal revenue (EUR)")
}
