//! A waiting email goes to the address that the customer has when it is sent.

use crate::support::mailing::Shop;
use crate::support::{customer, publish, says, until_execution};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;

const RECEIPT: &str = r#"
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
    publish(&shop.client, RECEIPT).await?;
    shop.relay.refuse("typo", "450 try again later");
    shop.run(&["suppression", "add", "blocked@example.org"]).await?;
    for (who, corrected) in [("ann", "ann@example.org"), ("bo", "blocked@example.org")] {
        let typo = json!({ "email": format!("typo-{who}@example.org") });
        shop.tell("shop.paid", who, typo).await?;
        until_execution(&shop.client, &customer(who), "receipt", "was tried", |e| {
            e.owed.iter().any(|action| action.attempts > 0)
        })
        .await?;
        for address in [corrected, "n/a"] {
            shop.tell("crm.changed", who, json!({ "email": address })).await?;
        }
    }
    shop.server.crash().await?;
    shop.client = shop.server.client()?;
    says(&shop.settled("ann", "receipt").await?, "sent to ann@example.org")?;
    says(&shop.settled("bo", "receipt").await?, "suppression list")?;
    let recipients: Vec<String> = shop.relay.got().into_iter().map(|m| m.to).collect();
    ensure!(recipients == ["ann@example.org"], "{recipients:?}");
    Ok(())
}
