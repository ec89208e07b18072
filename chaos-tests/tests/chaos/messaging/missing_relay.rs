//! Without a relay, a required email waits for one, and any other is skipped.

use crate::support::mailing::{Shop, eventually};
use crate::support::{customer, ensure_contains, execution, publish, until_execution};
use anyhow::{Result, ensure};
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use std::time::Duration;

const ORDER_JOURNEY: &str = r#"
journey: order
entry: [{ on: shop.ordered }]
stages:
  - stage: placed
    enter:
      - email: { to: "{{ customer.email }}", subject: Offer, text: x }
      - email: { to: "{{ customer.email }}", subject: Receipt, text: x, required: true }
"#;

/// Places an order, and returns once its receipt waits for a relay.
async fn place_order(shop: &Shop, who: &str) -> Result<()> {
    shop.send_with_address("shop.ordered", who).await?;
    until_execution(
        &shop.client,
        &customer(who),
        "order",
        "waits for a relay",
        |state| matches!(&state.owed[..], [receipt] if receipt.next.is_some()),
    )
    .await?;
    ensure_contains(&shop.timeline(who, "order").await?, "waiting for an email relay")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_required_email_waits_three_days_for_a_relay_and_then_raises_an_incident() -> Result<()> {
    let server = Server::start(Setup::default().with_faults()).await?;
    let mut shop = Shop { client: server.client()?, relay: MailRelay::listen(0).await?, server };
    publish(&shop.client, ORDER_JOURNEY).await?;

    place_order(&shop, "early").await?;
    shop.server.faults()?.skip(Duration::from_hours(71))?;
    shop.server.kill_and_restart().await?;
    place_order(&shop, "late").await?;
    let early = execution(&shop.client, &customer("early"), "order").await?;
    ensure!(early.incident.is_none() && early.owed.len() == 1, "{early:?}");

    shop.server.faults()?.skip(Duration::from_mins(61))?;
    until_execution(&shop.client, &customer("early"), "order", "has an incident", |state| {
        state.incident.is_some()
    })
    .await?;
    ensure_contains(&shop.timeline("early", "order").await?, "no email relay was configured")?;

    shop.run(&["relay", "put", &shop.relay.url(), "--from", "shop@example.org"]).await?;
    shop.server.faults()?.skip(Duration::from_mins(1))?;
    eventually("the receipt", || shop.subjects("late@example.org") == ["Receipt"]).await?;
    ensure!(shop.subjects("early@example.org").is_empty());
    Ok(())
}
