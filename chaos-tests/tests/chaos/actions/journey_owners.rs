//! A journey's owner is notified of every transition, and is assigned its tasks.

use crate::support::mailing::Shop;
use crate::support::{ensure_contains, publish};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;

const DEAL_JOURNEY: &str = r#"
journey: deal
owner: customer.owner_email
on_move: [{ email: { to: owner, template: moved } }]
entry: [{ on: deal.created }]
stages:
  - stage: new
    title: New lead
    application: CRM
    transitions: [{ to: quoted, on: quote.sent }]
  - stage: quoted
    title: Quote sent
    transitions: [{ to: invoiced, when: "true" }]
  - stage: invoiced
    title: Invoiced
    application: Books
    enter:
      - task: { title: Thank them }
      - task: { to: finance, title: Check credit }
    transitions: [{ to: won, on: invoice.paid }]
  - { stage: won, end: converted }
"#;

const MOVED_TEMPLATE: &str = "Subject: {{ execution.previous_stage }} to {{ execution.stage_title }}\n\n[Open]({{ execution.url }})\n";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_email_describes_its_own_move_and_tasks_are_assigned() -> Result<()> {
    let setup = Setup::default().env("SOJOURN_LISTEN__CONSOLE_URL", "https://console.example.org");
    let shop = Shop::open(setup).await?;
    let file = shop.server.scratch().join("moved.md");
    std::fs::write(&file, MOVED_TEMPLATE)?;
    shop.run(&["template", "put", "moved", &file.to_string_lossy()]).await?;
    publish(&shop.client, DEAL_JOURNEY).await?;
    for (who, owner) in [("ann", "Rita <Rita@example.org>"), ("bob", "sam@example.org")] {
        let attributes = json!({ "owner_email": owner, "unsubscribed": true });
        shop.send_with_attributes("deal.created", who, attributes).await?;
    }
    shop.send_with_address("quote.sent", "ann").await?;
    crate::support::mailing::eventually("both emails arrive", || shop.relay.received().len() == 2)
        .await?;
    let subjects = shop.subjects("Rita@example.org");
    ensure!(subjects == ["new to Quote sent", "quoted to Invoiced"]);
    let mail = &shop.relay.received()[0];
    ensure!(mail.header("List-Unsubscribe").is_empty());
    let html = mail.part("text/html");
    let link = html.split_once("href=\"https://console.example.org/w/default/executions/");
    let id = link.and_then(|(_, rest)| rest.split('"').next());
    let shown = shop.run(&["execution", "show", id.context(html.clone())?]).await?;
    ensure_contains(&shown, "ann")?;

    let tasks = shop.run(&["task", "list", "--of", "rita@example.org"]).await?;
    ensure!(tasks.contains("Thank them") && !tasks.contains("Check credit"), "{tasks}");
    for (flag, value, listed, other) in [
        ("--application", "CRM", "bob", "ann"),
        ("--application", "Books", "ann", "bob"),
        ("--owner", "RITA@example.org", "ann", "bob"),
    ] {
        let list = shop.run(&["execution", "list", flag, value]).await?;
        ensure!(list.contains(listed) && !list.contains(other), "{list}");
    }
    Ok(())
}
