//! A template is in use for as long as a journey can still send it, and its earlier revisions can
//! be restored.

use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::SendingScope;
use std::time::Duration;

const CART_JOURNEY: &str = "
journey: cart
entry: [{ on: cart.filled }]
stages:
  - stage: open
    leave: [{ email: { to: team@example.org, template: NAME } }]
    transitions: [{ to: paid, on: cart.paid }]
  - { stage: paid, end: converted }
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_earlier_version_uses_its_template_until_its_customers_have_left() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "shop@example.org");
    let mut server = Server::start(setup).await?;
    let client = server.client()?;
    let cli = server.commands();
    let versions = async |name: &str| -> Result<Vec<u32>> {
        let template = client.template(name).await?.context("the template")?;
        Ok(template.used_by.into_iter().flat_map(|u| u.versions).collect())
    };
    for name in ["old", "new", "unused"] {
        client.put_template(name, "Subject: Hi\n\nHello", None, "test").await?;
    }
    publish(&client, &CART_JOURNEY.replace("NAME", "old")).await?;
    ensure!(versions("old").await? == [1] && versions("new").await?.is_empty());
    send(&client, signal("cart.filled", &customer("ann"), "1")).await?;
    publish(&client, &CART_JOURNEY.replace("NAME", "new")).await?;
    ensure!(versions("old").await? == [1] && versions("new").await? == [2]);
    ensure_contains(
        &cli.expect_exit(1, &["template", "delete", "old"]).await?,
        "used by journey cart",
    )?;
    client.pause_sending(SendingScope::Workspace, "test", "test").await?;
    send(&client, signal("cart.paid", &customer("ann"), "2")).await?;
    ensure!(versions("old").await?.is_empty());

    ensure_contains(
        &cli.expect_exit(1, &["template", "delete", "old"]).await?,
        "needed by 1 waiting email",
    )?;
    // Some of these deadlines expire during the search for pending emails. An incomplete search
    // must not allow the deletion.
    for millis in 1..=40 {
        let hurried = client.with_deadline(Duration::from_millis(millis));
        ensure!(hurried.delete_template("old", "test").await.is_err());
    }
    // After a restart, the search must also find the email in a customer record that has not been
    // decoded yet.
    server.stop().await?;
    server.restart().await?;
    let client = server.client()?;
    let cli = server.commands();
    ensure_contains(
        &cli.expect_exit(1, &["template", "delete", "old"]).await?,
        "needed by 1 waiting email",
    )?;
    cli.expect_exit(0, &["template", "delete", "unused"]).await?;
    client.resume_sending(SendingScope::Workspace, "test").await?;
    until("the template is deleted", Duration::from_secs(120), async || {
        Ok(client.delete_template("old", "test").await.ok())
    })
    .await?;
    until("the email has arrived", Duration::from_secs(120), async || Ok(relay.received().pop()))
        .await?;
    ensure_contains(
        &cli.expect_exit(1, &["template", "delete", "new"]).await?,
        "used by journey cart",
    )?;

    for name in ["new.de", "offer_pro"] {
        client.put_template(name, "Subject: Hi", None, "test").await?;
    }
    for computed in ["'offer_{{ customer.plan }}'", r#"'{{ "offer_" + customer.plan }}'"#] {
        publish(&client, &CART_JOURNEY.replace("NAME", computed)).await?;
        ensure!(client.delete_template("offer_pro", "test").await.is_err());
    }
    ensure_contains(
        &cli.expect_exit(1, &["template", "delete", "new"]).await?,
        "default for new.de",
    )?;
    ensure!(client.delete_template("new.de", "test").await?);

    for n in 0..=51 {
        client.put_template("new", &format!("Subject: {n}"), None, "test").await?;
    }
    let history = client.template_history("new").await?;
    ensure!(history.len() == 51 && history[50].subject == "1", "{history:?}");
    let zero = client.template_revision("new", 0).await;
    ensure!(zero.is_err_and(|error| error.is_not_found()));
    let oldest = history[50].revision.to_string();
    cli.expect_exit(0, &["template", "restore", "new", &oldest]).await?;
    let history = cli.json(&["template", "history", "new"]).await?;
    ensure!(history[0]["subject"] == "1" && history[1]["subject"] == "51");
    ensure_contains(
        &cli.expect_exit(1, &["template", "restore", "new", &oldest]).await?,
        "has no revision",
    )
}
