//! A waiting email goes to the address that the customer has when it is sent.

use crate::support::mailing::Shop;
use crate::support::{customer, ensure_contains, publish, until_execution};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;

const RECEIPT_JOURNEY: &str = r#"
journey: receipt
entry: [{ on: shop.paid }]
stages:
  - stage: paid
    enter: [{ email: { to: "{{ customer.email }}", subject: Receipt, text: x } }]
    transitions: [{ to: done, on: shop.delivered }]
  - { stage: done, end: done }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_retry_uses_the_corrected_address_unless_that_is_suppressed() -> Result<()> {
    let mut shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, RECEIPT_JOURNEY).await?;
    shop.relay.refuse("typo", "450 try again later");
    shop.run(&["suppression", "add", "blocked@example.org"]).await?;
    for (who, corrected) in [("ann", "ann@example.org"), ("bo", "blocked@example.org")] {
        let typo = json!({ "email": format!("typo-{who}@example.org") });
        shop.send_with_attributes("shop.paid", who, typo).await?;
        until_execution(&shop.client, &customer(who), "receipt", "was tried", |e| {
            e.owed.iter().any(|action| action.attempts > 0)
        })
        .await?;
        for address in [corrected, "n/a"] {
            shop.send_with_attributes("crm.changed", who, json!({ "email": address })).await?;
        }
    }
    shop.server.kill_and_restart().await?;
    shop.client = shop.server.client()?;
    ensure_contains(&shop.wait_until_settled("ann", "receipt").await?, "sent to ann@example.org")?;
    ensure_contains(&shop.wait_until_settled("bo", "receipt").await?, "suppression list")?;
    let recipients: Vec<String> = shop.relay.received().into_iter().map(|m| m.to).collect();
    ensure!(recipients == ["ann@example.org"], "{recipients:?}");
    Ok(())
}
