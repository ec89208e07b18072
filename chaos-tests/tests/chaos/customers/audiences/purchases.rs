//! A customer's orders in audiences, journeys and emails.

use super::*;
use crate::support::mailing::{Shop, eventually};

const MEANINGS: &str = "
signals:
  - type: shop.order
    means:
      order.placed: { order: signal.data.id, total: signal.data.total, currency: EUR }
  - type: shop.cancelled
    means:
      order.cancelled: { order: signal.data.id }
";

const THANKS_JOURNEY: &str = r#"
journey: thanks
entry: [{ on: shop.order, when: purchases.count == 2 }]
stages:
  - stage: thanked
    enter: [{ email: { to: "{{ customer.email }}", template: thanks } }]
    end: done
"#;

const THANKS_TEMPLATE: &str = "Subject: Thanks\n\n{% if purchases.count > 1 %}{{ purchases.count }} orders, {{ purchases.spent | money }}{% endif %}\n";

async fn report(client: &Client, kind: &str, who: &str, id: &str, days: i64) -> Result<()> {
    let signal = event(kind, who)
        .data(&json!({ "id": id, "total": 60 }))?
        .attributes(&json!({ "email": format!("{who}@example.org") }))?;
    send(client, signal.time(days_ago(days)?)).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn audiences_journeys_and_emails_read_the_same_orders() -> Result<()> {
    let mut shop = Shop::open(Setup::default()).await?;
    let client = shop.client.clone();
    let cli = shop.server.commands();
    shop.run(&words("workspace update --record-everything true")).await?;
    report(&client, "shop.order", "ann", "a1", 100).await?;
    report(&client, "shop.order", "bob", "b1", 10).await?;
    report(&client, "shop.order", "bob", "b2", 5).await?;

    // An audience that is saved before the meanings is recounted with them.
    let file = write_audience_file(&shop.server, "big", "purchases.spent(90d) >= 100")?;
    ensure_contains(
        &shop.run(&["audience", "put", &file, "--wait"]).await?,
        "counts no purchases",
    )?;
    client.put_meanings(MEANINGS, "test").await?;
    wait_for_members(&cli, "big", &["id=bob"]).await?;
    ensure!(preview(&shop.server, "once", "purchases.count == 1").await?[0] == 1);

    let file = write_audience_file(&shop.server, "old", "count(shop.order, 90d) >= 2")?;
    ensure_contains(&shop.run(&["audience", "preview", &file]).await?, "`purchases.count(90d)`")?;

    let template = shop.server.scratch().join("thanks.md");
    std::fs::write(&template, THANKS_TEMPLATE)?;
    shop.run(&["template", "put", "thanks", &template.display().to_string()]).await?;
    let problems = format!("{:?}", client.validate(THANKS_JOURNEY).await?.problems);
    ensure!(!problems.contains("purchases"), "{problems}");
    publish(&client, THANKS_JOURNEY).await?;
    report(&client, "shop.order", "ann", "a2", 0).await?;
    eventually("the email is sent", || shop.relay.count() == 1).await?;
    ensure_contains(&shop.relay.received()[0].part("text/plain"), "2 orders, €120.00")?;
    let previewed = shop.run(&words("template preview thanks --customer id=ann")).await?;
    ensure_contains(&previewed, "2 orders, €120.00")?;

    report(&client, "shop.order", "ann", "a3", 0).await?;
    report(&client, "shop.cancelled", "bob", "b1", 0).await?;
    wait_for_members(&cli, "big", &["id=ann"]).await?;
    shop.server.kill_and_restart().await?;
    wait_for_members(&shop.server.commands(), "big", &["id=ann"]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn purchases_are_refused_until_the_upgrade_is_finished() -> Result<()> {
    let server = start_on_fixture("0.6.0").await?;
    let file = write_audience_file(&server, "buyers", "purchases.count > 0")?;
    let refused = server.commands().expect_exit(1, &["audience", "put", &file]).await?;
    ensure_contains(&refused, "cluster upgrade --finish")?;

    let journey =
        EVERYONE_JOURNEY.replace("on: crm.synced", "on: crm.synced, when: purchases.count > 0");
    let refused = publish(&server.client()?, &journey).await.err().context("it was published")?;
    ensure_contains(&format!("{refused:#}"), "cluster upgrade --finish")
}
