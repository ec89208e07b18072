//! A template is in use for as long as a journey can still send it.

use crate::support::{customer, publish, says, send, signal};
use anyhow::{Context, Result, ensure};
use sojourn_chaos_tests::process::{Server, Setup};

const CART: &str = "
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
    let server = Server::start(Setup::default()).await?;
    let (client, cli) = (server.client()?, server.commands());
    let versions = async |name: &str| -> Result<Vec<u32>> {
        let template = client.template(name).await?.context("the template")?;
        Ok(template
            .used_by
            .into_iter()
            .flat_map(|u| u.versions)
            .collect())
    };
    for name in ["old", "new"] {
        client
            .put_template(name, "Subject: Hi\n\nHello", None, "test")
            .await?;
    }
    publish(&client, &CART.replace("NAME", "old")).await?;
    ensure!(versions("old").await? == [1] && versions("new").await?.is_empty());
    send(&client, signal("cart.filled", &customer("ann"), "1")).await?;
    publish(&client, &CART.replace("NAME", "new")).await?;
    ensure!(versions("old").await? == [1] && versions("new").await? == [2]);
    send(&client, signal("cart.paid", &customer("ann"), "2")).await?;
    ensure!(versions("old").await?.is_empty());

    ensure!(
        !cli.ends(0, &["template", "delete", "old"])
            .await?
            .contains("warning")
    );
    says(
        &cli.ends(0, &["template", "delete", "new"]).await?,
        "journey cart still uses it",
    )
}
