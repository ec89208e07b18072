//! Revenue in a small shop, whose figures are worked out here from its orders.

use crate::support::mailing::{Shop, waive_consent};
use crate::support::{customer, ensure_contains, now, publish, send};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::process::Setup;
use sojourn_client::wire::{
    CardResult, CreditReason, CurrencyResults, GetResultsRequest, GoalSpan, ListOrdersRequest,
    Order, OrderPart, OrderStatus, OrderTotal, ResultsPeriod, RunDashboardRequest,
};
use sojourn_client::{Client, Code, Command, Signal};

const ACTOR: &str = "test";
const DAY_MICROS: i64 = 86_400_000_000;

const MEANINGS: &str = "
currency: EUR
signals:
  - type: shop.order
    means:
      order.placed:
        order: signal.data.id
        total: signal.data.total
        currency: signal.data.currency
        paid: signal.data.state == 'paid'
        recurring: signal.data.renews
  - type: shop.cancelled
    means:
      order.cancelled: { order: signal.data.id }
  - type: shop.refund
    means:
      order.refunded: { order: signal.data.id, refund: signal.data.refund, refund_amount: signal.data.amount }
";

/// Its email has no HTML, so it cannot be tracked. It has no goal.
const TIPS_JOURNEY: &str = r#"
journey: tips
entry: [{ on: shop.tips }]
stages:
  - { stage: sent, end: neutral, enter: [{ email: { to: "{{ customer.email }}", subject: Tips, text: x } }] }
"#;

const CART_JOURNEY: &str = r#"
journey: cart
goal: { on: shop.order, within: 7d, amount: signal.data.total }
entry: [{ on: shop.cart }]
stages:
  - { stage: sent, end: neutral, enter: [{ email: { to: "{{ customer.email }}", template: reminder } }] }
"#;

const REMINDER: &str = "Subject: Your cart\n\n[Return](https://shop.example.org/cart)\n\n[Unsubscribe](unsubscribe:)\n";

const CARDS: &str = "
dashboard: sales
period: 7d
cards:
  - { title: Emails, type: emails, by: journey, activities: shop.order, variable: event.total }
  - title: Revenue
    type: number
    purchase: { on: shop.order, once_per: string(signal.data.id), amount: signal.data.total, currency: signal.data.currency }
    activities: (purchase)
    metric: sum
    variable: event.purchase.amount
  - { title: Own rule, type: emails, by: journey, activities: shop.order, variable: event.total, window: 1h }
";

async fn report(client: &Client, who: &str, kind: &str, data: &Value) -> Result<()> {
    send(client, Signal::new(kind).customer("id", who).data(data)?).await.map(drop)
}

fn order(id: u32, total: f64, currency: &str) -> Value {
    json!({ "id": id, "total": total, "currency": currency, "state": "paid", "renews": false })
}

fn with(mut order: Value, key: &str, value: impl Into<Value>) -> Value {
    order[key] = value.into();
    order
}

async fn email(shop: &Shop, who: &str, journey: &str) -> Result<()> {
    shop.send_with_address(&format!("shop.{journey}"), who).await?;
    shop.wait_until_settled(who, journey).await.map(drop)
}

async fn click(shop: &Shop, who: &str) -> Result<()> {
    let address = format!("{who}@example.org");
    let mail = shop.relay.received().into_iter().rfind(|mail| mail.to == address);
    let html = mail.context("no email")?.part("text/html");
    let start = html.find("/mail/c/").context("no tracked link")?;
    let path = html[start..].split('"').next().unwrap_or_default();
    http::get(shop.server.http_address(), path).await.map(drop)
}

async fn open_tracking_shop() -> Result<Shop> {
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    let shop = Shop::open(setup).await?;
    shop.client.put_contact_policy("tracking: everyone", ACTOR).await?;
    shop.client.put_meanings(MEANINGS, ACTOR).await?;
    shop.client.put_template("reminder", REMINDER, None, ACTOR).await?;
    Ok(shop)
}

/// | Who | Email | Orders | Earns |
/// | --- | --- | --- | --- |
/// | Ann | Clicks the reminder | 40.10 EUR, less refunds of 10 and 0.10 | 30 EUR for `cart` |
/// | Bob | Clicks the reminder | 9,000 HUF, and 500 EUR that he cancels | 9,000 HUF for `cart` |
/// | Cy | Ignores the reminder | 7 EUR | 7 EUR for nobody |
/// | Di | Gets the tips | 12.50 EUR, and 80 EUR that she does not pay | 12.50 EUR for `tips` |
/// | Ed | Clicks the reminder | A renewal of 25 EUR | 25 EUR for nobody |
async fn trade() -> Result<Shop> {
    let shop = open_tracking_shop().await?;
    let client = &shop.client;
    publish(client, CART_JOURNEY).await?;
    publish(client, TIPS_JOURNEY).await?;
    for who in ["ann", "bob", "cy", "ed"] {
        email(&shop, who, "cart").await?;
    }
    email(&shop, "di", "tips").await?;
    for who in ["ann", "bob", "ed"] {
        click(&shop, who).await?;
    }

    for (who, kind, data) in [
        ("ann", "shop.refund", json!({ "id": 1, "refund": "a", "amount": 10 })),
        ("ann", "shop.order", order(1, 40.1, "EUR")),
        ("ann", "shop.order", order(1, 40.1, "EUR")),
        ("ann", "shop.refund", json!({ "id": 1, "refund": "a", "amount": 10 })),
        ("ann", "shop.refund", json!({ "id": 1, "refund": "b", "amount": 0.1 })),
        ("bob", "shop.order", order(2, 9_000.0, "huf")),
        ("bob", "shop.order", order(3, 500.0, "EUR")),
        ("bob", "shop.cancelled", json!({ "id": 3 })),
        ("cy", "shop.order", order(4, 7.0, "EUR")),
        ("di", "shop.order", order(5, 12.5, "EUR")),
        ("di", "shop.order", with(order(6, 80.0, "EUR"), "state", "pending")),
        ("ed", "shop.order", with(order(7, 25.0, "EUR"), "renews", true)),
    ] {
        report(client, who, kind, &data).await?;
    }
    Ok(shop)
}

/// One part of some revenue, such as `30 EUR, 9000 HUF`.
fn amounts(
    revenue: &[CurrencyResults],
    part: fn(&CurrencyResults) -> Option<OrderTotal>,
) -> String {
    let each = revenue.iter().filter_map(|one| {
        let total = part(one).filter(|total| total.orders > 0)?;
        Some(format!("{} {}", total.amount, one.currency))
    });
    Vec::from_iter(each).join(", ")
}

async fn current(client: &Client, request: GetResultsRequest) -> Result<ResultsPeriod> {
    let results = client.results(request).await?;
    results.current.clone().with_context(|| format!("no figures: {results:?}"))
}

/// Follows a list through pages of two orders.
async fn list_orders(client: &Client, request: ListOrdersRequest) -> Result<Vec<Order>> {
    let mut request = ListOrdersRequest { page_size: 2, ..request };
    let mut orders = Vec::new();
    loop {
        let page = client.orders(request.clone()).await?;
        orders.extend(page.orders);
        if page.next_page_token.is_empty() {
            ensure!(page.total == orders.len() as u64, "{} in all: {orders:?}", page.total);
            return Ok(orders);
        }
        request.page_token = page.next_page_token;
    }
}

/// The texts in the last three columns of the row with this heading.
fn last_cells(card: &CardResult, heading: &str) -> Vec<String> {
    let mut rows = card.rows.iter();
    let row = rows.find(|row| row.heading.iter().any(|one| one.label == heading));
    let cells = row.map_or(&[][..], |row| &row.cells[row.cells.len().saturating_sub(3)..]);
    cells.iter().map(|cell| cell.text.clone()).collect()
}

async fn check_workspace(client: &Client) -> Result<()> {
    for days in [0, 7] {
        let home = current(client, GetResultsRequest { days, ..Default::default() }).await?;
        assert_eq!(amounts(&home.revenue, |one| one.total), "74.5 EUR, 9000 HUF");
        assert_eq!(amounts(&home.revenue, |one| one.credited), "42.5 EUR, 9000 HUF");
        assert_eq!(amounts(&home.revenue, |one| one.engaged), "30 EUR, 9000 HUF");
        assert_eq!(amounts(&home.revenue, |one| one.sent_only), "12.5 EUR");
        assert_eq!(amounts(&home.revenue, |one| one.uncredited), "32 EUR");
        assert_eq!(amounts(&home.journeys["cart"].revenue, |one| one.total), "30 EUR, 9000 HUF");
        assert_eq!(amounts(&home.journeys["tips"].revenue, |one| one.total), "12.5 EUR");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn the_workspace_journeys_emails_and_cards_agree_with_the_orders() -> Result<()> {
    let shop = trade().await?;
    let client = &shop.client;
    check_workspace(client).await?;

    let request = GetResultsRequest { journey: "cart".to_owned(), days: 7, ..Default::default() };
    let results = client.results(request).await?;
    let cart = &results.current.as_ref().context("no figures")?.journeys["cart"];
    let goal = cart.goal.context("no goal")?;
    ensure!((goal.executions, goal.reached, goal.pending) == (4, 3, 1), "{goal:?}");
    ensure!(cart.emails.len() == 1 && cart.emails[0].revenue == cart.revenue, "{cart:?}");
    ensure!(results.previous.is_some_and(|before| before.revenue.is_empty()));

    let goal = client.goal("cart", None).await?;
    let revenue = Vec::from_iter(goal.revenue.iter().map(|one| (one.amount, &*one.currency)));
    ensure!(revenue == [(30.0, "EUR"), (9_000.0, "HUF")], "{goal:?}");
    let today = GoalSpan { from: now() - DAY_MICROS, to: now() + DAY_MICROS };
    ensure!(client.goal_results(vec![today]).await?.periods[0].revenue == goal.revenue);

    let request = RunDashboardRequest { text: CARDS.to_owned(), ..Default::default() };
    let cards = client.run_dashboard(request).await?.cards;
    assert_eq!(last_cells(&cards[0], "cart"), ["2", "€30.00", "€0.00"], "{:?}", cards[0]);
    assert_eq!(last_cells(&cards[0], "tips"), ["1", "€12.50", "€12.50"]);
    assert_eq!(last_cells(&cards[1], "All"), ["€74.50"], "{:?}", cards[1]);
    for card in &cards {
        ensure_contains(&card.warnings.join("; "), "they add up to 9000 HUF")?;
    }
    ensure_contains(&cards[2].notes.join("; "), "it can differ from that of journeys")?;

    let text = shop.run(&["journey", "report", "tips"]).await?;
    ensure_contains(&text, "after an email was only sent: 12.50 EUR")?;
    let text = shop.run(&["revenue", "show", "--days", "30"]).await?;
    ensure_contains(&text, "74.50 EUR, 9000.00 HUF")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn each_amount_lists_its_orders_and_each_order_says_why() -> Result<()> {
    let shop = trade().await?;
    let client = &shop.client;
    let all = ListOrdersRequest::default();
    let only = |part: OrderPart| ListOrdersRequest { part: part.into(), ..all.clone() };
    let of_cart = ListOrdersRequest { journey: "cart".to_owned(), ..all.clone() };
    let last_week = GoalSpan { from: now() - 14 * DAY_MICROS, to: now() - 7 * DAY_MICROS };
    for (request, expected) in [
        (all.clone(), "7 5 4 2 1"),
        (only(OrderPart::Credited), "5 2 1"),
        (only(OrderPart::Uncredited), "7 4"),
        (only(OrderPart::SentOnly), "5"),
        (of_cart.clone(), "2 1"),
        (ListOrdersRequest { currency: Some("HUF".to_owned()), ..of_cart }, "2"),
        (ListOrdersRequest { period: Some(last_week), ..all.clone() }, ""),
        (ListOrdersRequest { customer: Some(customer("di").wire()), ..all.clone() }, "6 5"),
    ] {
        let orders = list_orders(client, request.clone()).await?;
        let ids = Vec::from_iter(orders.iter().map(|order| order.id.as_str())).join(" ");
        assert_eq!(ids, expected, "{request:?}");
    }

    let of = |who| ListOrdersRequest { customer: Some(customer(who).wire()), ..all.clone() };
    let ann = client.orders(of("ann")).await?;
    let order = &ann.orders[0];
    let credit = order.credit.as_ref().context("no credit")?;
    ensure!((order.total, order.refunded, order.amount) == (Some(40.1), 10.1, 30.0), "{order:?}");
    ensure!(credit.reason() == CreditReason::Click && credit.journey == "cart", "{order:?}");
    ensure_contains(&order.why, "after clicking the email")?;
    ensure!(ann.purchases.is_some_and(|summary| summary.count == 1 && summary.spent == 30.0));

    let cancelled = client.orders(of("bob")).await?.orders.remove(0);
    ensure!(cancelled.status() == OrderStatus::Cancelled, "{cancelled:?}");
    ensure!(cancelled.amount == 0.0 && cancelled.credit.is_none(), "{cancelled:?}");
    let unknown = client.orders(of("nobody")).await;
    ensure!(unknown.is_err_and(|error| error.code() == Code::NotFound));

    let text = shop.run(&["revenue", "orders", "--only", "uncredited"]).await?;
    ensure_contains(&text, "An automatic renewal needs no email")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn revenue_survives_a_restart_and_loses_an_erased_customers_orders() -> Result<()> {
    let mut shop = trade().await?;
    shop.server.kill_and_restart().await?;
    let client = &shop.client;
    check_workspace(client).await?;

    let command = Command::new(ACTOR, "asked to be forgotten");
    client.erase_customer(&customer("bob"), &command, Default::default()).await?;
    let home = current(client, GetResultsRequest::default()).await?;
    assert_eq!(amounts(&home.revenue, |one| one.total), "74.5 EUR");
    ensure!(list_orders(client, ListOrdersRequest::default()).await?.len() == 4);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_newsletter_counts_its_links_and_an_untracked_one_has_unknown_revenue() -> Result<()> {
    let shop = open_tracking_shop().await?;
    let client = &shop.client;
    waive_consent(client).await?;
    shop.send_with_address("shop.visit", "ann").await?;

    for (name, tracking) in [("tracked", "everyone"), ("untracked", "nobody")] {
        client.put_contact_policy(&format!("tracking: {tracking}"), ACTOR).await?;
        let line =
            format!("broadcast send {name} --everyone --template reminder --at-most 1 --wait");
        shop.run(&Vec::from_iter(line.split(' '))).await?;
        if name == "tracked" {
            click(&shop, "ann").await?;
        }
    }
    report(client, "ann", "shop.order", &order(1, 20.0, "EUR")).await?;

    let of = |name: &str| GetResultsRequest { broadcast: name.to_owned(), ..Default::default() };
    let tracked = client.results(of("tracked")).await?;
    let links = &tracked.links.as_ref().context("no links")?.links;
    let clicks = Vec::from_iter(links.iter().map(|link| (link.url.as_str(), link.clicks)));
    assert_eq!(clicks, [("https://shop.example.org/cart", 1)]);
    let own = &tracked.current.context("no figures")?.broadcasts["tracked"];
    ensure!(!own.untracked && own.revenue.is_empty(), "a scanner's click earns nothing: {own:?}");

    let text = shop.run(&["revenue", "show", "--broadcast", "untracked"]).await?;
    ensure_contains(&text, "revenue: not tracked")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_experiment_compares_orders_after_refunds_whoever_earned_them() -> Result<()> {
    let shop = open_tracking_shop().await?;
    let client = &shop.client;
    let journey = "
journey: trial
goal: { on: shop.order, within: 7d, amount: signal.data.total }
entry: [{ on: shop.trial }]
stages:
  - stage: choose
    split: { name: offer, groups: [{ group: a, share: 50, to: over }, { group: b, share: 50, to: over }] }
  - { stage: over, end: neutral }
";
    publish(client, journey).await?;
    for (who, kind, data) in [
        ("ann", "shop.trial", json!({})),
        ("ann", "shop.order", order(1, 40.0, "EUR")),
        ("ann", "shop.order", order(1, 40.0, "EUR")),
        ("ann", "shop.refund", json!({ "id": 1, "refund": "a", "amount": 15 })),
        ("bob", "shop.trial", json!({})),
        ("bob", "shop.order", order(2, 500.0, "EUR")),
        ("bob", "shop.cancelled", json!({ "id": 2 })),
        ("cy", "shop.trial", json!({})),
        ("cy", "shop.order", with(order(3, 25.0, "EUR"), "renews", true)),
    ] {
        report(client, who, kind, &data).await?;
    }

    let experiment = client.experiments("trial", None).await?.pop().context("no experiment")?;
    let period = &experiment.periods[0];
    let goals: u64 = period.groups.iter().map(|group| group.goals).sum();
    let revenue: f64 = period.metrics[0].groups.iter().map(|group| group.total).sum();
    ensure!(goals == 1 && revenue == 25.0, "{period:?}");
    Ok(())
}
