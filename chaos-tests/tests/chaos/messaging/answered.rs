//! A waiting reminder is withdrawn when the customer acts, with no key in the journey.

use crate::support::mailing::{Shop, eventually};
use crate::support::{customer, ensure_contains, publish, send, signal, until_execution};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;

const INVOICE_JOURNEY: &str = r#"
journey: invoice
entry: [{ on: invoice.sent }]
stages:
  - stage: waiting
    transitions: [{ to: paid, on: invoice.paid, where: signal.data.invoice == "a" }, { to: reminded, after: 1s }]
  - { stage: paid, end: converted }
  - stage: reminded
    enter: [{ email: { to: "{{ customer.id }}@example.org", subject: Reminder, text: x, required: true } }]
    end: reminded
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_payment_withdraws_the_required_reminder_of_an_ended_run_across_restarts() -> Result<()> {
    let mut shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, INVOICE_JOURNEY).await?;
    let report = async |shop: &Shop, kind: &str, who: &str, invoice: &str| {
        let sent = signal(kind, &customer(who), &format!("{kind}-{who}"));
        send(&shop.client, sent.data(&json!({ "invoice": invoice }))?).await
    };

    shop.run(&["sending", "pause", "--reason=test"]).await?;
    for who in ["ann", "bo"] {
        report(&shop, "invoice.sent", who, "a").await?;
    }
    for who in ["ann", "bo"] {
        until_execution(&shop.client, &customer(who), "invoice", "ends", |e| e.stage == "reminded")
            .await?;
    }
    shop.server.kill_and_restart().await?;
    shop.client = shop.server.client()?;

    report(&shop, "invoice.paid", "ann", "a").await?;
    report(&shop, "invoice.paid", "bo", "another").await?;
    shop.server.kill_and_restart().await?;
    shop.client = shop.server.client()?;
    shop.run(&["sending", "resume"]).await?;

    eventually("Bo is reminded", || shop.subjects("bo@example.org") == ["Reminder"]).await?;
    let reason = "withdrawn: the customer has acted in the meantime (invoice.paid)";
    ensure_contains(&shop.wait_until_settled("ann", "invoice").await?, reason)?;
    ensure_contains(&shop.run(&["customer", "messages", "id=ann"]).await?, reason)?;
    ensure!(shop.subjects("ann@example.org").is_empty());
    Ok(())
}
