//! MJML files, from `apply` to the relay and back through `pull`.

use crate::support::mock_api::Files;
use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use std::time::Duration;

const LAYOUT: &str = r##"<mjml>
  <mj-head><mj-attributes><mj-button background-color="#0f766e" /></mj-attributes></mj-head>
  <mj-body>
    {{ content }}
    <mj-section><mj-column><mj-text><a href="unsubscribe:">Unsubscribe</a></mj-text></mj-column></mj-section>
  </mj-body>
</mjml>
"##;

const TEMPLATE: &str = r#"Layout: shop
Subject: Welcome

<mjml><mj-body><mj-section><mj-column>
  <mj-text>Dear {{ customer.name | default: "reader" }}</mj-text>
  <mj-button href="https://example.com/start">Start</mj-button>
</mj-column></mj-section></mj-body></mjml>
"#;

const JOURNEY: &str = "
journey: hello
entry: [{ on: user.joined }]
stages:
  - stage: greeted
    enter: [{ email: { to: ann@example.org, template: hello, internal: false } }]
    end: done
";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn apply_reads_mjml_layouts_but_not_the_sources_of_another_compiler() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();

    let files = Files::new()?;
    std::fs::create_dir(files.path("templates"))?;
    files.write("templates/shop.mjml", LAYOUT)?;
    files.write("templates/sale.mjml", TEMPLATE)?;
    files.write("templates/sale.html", "Subject: Sale\n\n<html>Sale</html>")?;
    files.write("templates/_source.mjml", LAYOUT)?;
    let applied = cli.expect_exit(0, &["apply", &files.path("")]).await?;
    ensure_contains(&applied, "sale.html defines this template")?;
    ensure!(!applied.contains("source"), "{applied}");
    ensure!(client.template("shop").await?.is_some_and(|layout| layout.is_mjml));

    let pulled = Files::new()?;
    cli.expect_exit(0, &["pull", &pulled.path("")]).await?;
    cli.expect_exit(0, &["apply", &pulled.path(""), "--prune"]).await?;
    ensure!(client.template("shop").await?.is_some());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn applied_mjml_files_are_sent_in_their_layout_and_pulled_unchanged() -> Result<()> {
    let relay = MailRelay::listen(0).await?;
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__RELAY", &relay.url())
        .env("SOJOURN_EMAIL__FROM", "shop@example.org");
    let server = Server::start(setup).await?;
    let client = server.client()?;
    let cli = server.commands();

    let files = Files::new()?;
    std::fs::create_dir(files.path("templates"))?;
    files.write("templates/shop.mjml", LAYOUT)?;
    files.write("templates/hello.mjml", &format!("\u{feff}{}", TEMPLATE.replace('\n', "\r\n")))?;
    files.write("templates/footer.mjml", "<mj-section />")?;
    files.write("templates/sale.mjml", TEMPLATE)?;
    files.write("templates/sale.html", "Subject: Sale\n\n<html>Sale</html>")?;
    let applied = cli.expect_exit(0, &["apply", &files.path("")]).await?;
    ensure_contains(&applied, "needs a `Subject:` line")?;
    ensure_contains(&applied, "templates/sale.html defines this template")?;

    let pulled = Files::new()?;
    cli.expect_exit(0, &["pull", &pulled.path("")]).await?;
    ensure!(std::fs::read_to_string(pulled.path("templates/hello.mjml"))? == TEMPLATE);

    let preview = cli.expect_exit(0, &["template", "preview", "hello"]).await?;
    ensure_contains(&preview, "https://example.com/start is a sample")?;

    for name in ["shop", "shop.de"] {
        let refused = client.put_template(name, "{{ content }}", None, "test").await;
        ensure_contains(&format!("{refused:?}"), "needs an MJML layout")?;
    }
    client.put_template("shop", &LAYOUT.replace("#0f766e", "#b91c1c"), None, "test").await?;

    publish(&client, JOURNEY).await?;
    let joined = signal("user.joined", &customer("ann"), "1");
    send(&client, joined.attributes(&json!({ "name": "<Ann>" }))?).await?;
    let mail = until("the email has arrived", Duration::from_secs(120), async || {
        Ok(relay.received().pop())
    })
    .await?;

    let html = mail.part("text/html");
    ensure_contains(&html, "Dear &lt;Ann&gt;")?;
    ensure_contains(&html, "background:#b91c1c")?;
    ensure!(html.contains(">Unsubscribe<") && !html.contains("\"unsubscribe:\""), "{html}");
    ensure_contains(&mail.part("text/plain"), "Start (https://example.com/start)")
}
