//! Test notifications, error payloads and staging copies reach no customer.

use super::{connect, run_json, signature};
use crate::support::ensure_contains;
use crate::support::mailing::Shop;
use crate::support::senders::post;
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::wait::until;
use std::time::Duration;

/// Delivers WooCommerce's event for a customer, and returns its outcome.
async fn deliver_from(url: &str, site: &str, body: &Value) -> Result<Value> {
    let signed = signature(&body.to_string());
    let headers = [
        ("x-wc-webhook-topic", "customer.created"),
        ("x-wc-webhook-source", site),
        ("x-wc-webhook-signature", signed.as_str()),
    ];
    Ok(post(url, &headers, body).await?.with_status(200)?.json()["outcome"].clone())
}

fn customer(id: u32, name: &str) -> Value {
    json!({ "id": id, "email": format!("{name}@example.org"), "first_name": name })
}

async fn wait_for_alerts(shop: &Shop, expected: &[&str]) -> Result<()> {
    until(&format!("the alerts are {expected:?}"), Duration::from_secs(60), async || {
        let alerts = shop.client.alerts(false).await?;
        let mut subjects = Vec::from_iter(alerts.into_iter().map(|alert| alert.subject));
        subjects.retain(|subject| subject.starts_with("hook/"));
        subjects.sort();
        Ok((subjects == expected).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_test_notification_ticks_its_event_and_creates_nobody() -> Result<()> {
    let (shop, url) = connect("shopify").await?;
    let unsubscribed = json!({ "state": "unsubscribed" });
    let body =
        json!({ "id": 7, "email": "jon@example.org", "email_marketing_consent": unsubscribed });
    let signed = signature(&body.to_string());
    let headers = [
        ("x-shopify-topic", "customers/create"),
        ("x-shopify-test", "true"),
        ("x-shopify-hmac-sha256", signed.as_str()),
    ];
    post(&url, &headers, &body).await?.with_status(200)?;

    let checklist = shop.client.integration_checklist("shopify", &[]).await?;
    let ticked = checklist.events.iter().filter(|event| event.last_seen.is_some());
    ensure!(Vec::from_iter(ticked.map(|event| &event.name)) == ["Customer creation"]);
    ensure!(shop.client.list_customers("", 0, "").await?.customers.is_empty());
    ensure_contains(&shop.run(&["suppression", "list"]).await?, "no suppressed addresses")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn errors_and_other_sites_are_failures_with_alerts_until_they_are_put_right() -> Result<()> {
    const SHOP: &str = "https://www.shop.example/";
    let (mut shop, url) = connect("woocommerce").await?;
    shop.run(&["alert", "delay", "--fire", "0s", "--resolve", "0s"]).await?;
    ensure!(deliver_from(&url, SHOP, &customer(1, "ann")).await? == "accepted");
    shop.server.kill_and_restart().await?;

    let error = json!({ "code": "woocommerce_rest_cannot_view", "message": "Sorry.", "data": {} });
    for (site, body) in [
        ("https://staging.shop.example/", customer(2, "tester")),
        ("https://moved.example/", customer(3, "bo")),
        (SHOP, error),
    ] {
        let outcome = deliver_from(&url, site, &body).await?;
        ensure!(outcome == "invalid", "{site}: {outcome}");
    }
    let checklist = shop.client.integration_checklist("woocommerce", &[]).await?;
    ensure_contains(&checklist.refusal, "add it again")?;
    wait_for_alerts(&shop, &["hook/woocommerce/errors", "hook/woocommerce/site"]).await?;
    ensure!(shop.client.list_customers("", 0, "").await?.customers.len() == 1);

    run_json(&shop, "integration put woocommerce --set webhook_sites=moved.example").await?;
    ensure!(deliver_from(&url, "https://moved.example/", &customer(4, "cy")).await? == "accepted");
    wait_for_alerts(&shop, &[]).await?;

    // The staging copy's event fails again.
    shop.server.commands().expect_exit(1, &["hook", "replay", "woocommerce"]).await?;
    let customers = shop.run(&["customer", "list"]).await?;
    ensure!(customers.contains("bo@example.org") && !customers.contains("tester"), "{customers}");
    Ok(())
}
