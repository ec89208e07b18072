//! The UTM tags that a workspace adds to its marketing emails.

use super::email_content::visit;
use crate::compatibility::upgrade::start_on_fixture;
use crate::journeys::batches::words;
use crate::support::mailing::{Shop, eventually, waive_consent};
use crate::support::{customer, ensure_contains, publish, send, signal, until_execution};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::mail::Mail;
use sojourn_chaos_tests::process::Setup;

const TEMPLATE: &str = r#"Layout: @brand
Subject: Cart

[Sale](https://shop.example/sale?a=1#top), [hat](https://shop.example/p/{{ vars.item | default: "hat" }}),
[pay]({{ vars.link | default: "https://pay.example/" }}), [blog](https://shop.example/blog?utm_source=own),
[partner](https://other.example/).
"#;

const JOURNEY: &str = r#"
journey: cart
entry: [{ on: shop.cart }]
variables: { link: { type: text, from: signal.data.link } }
stages:
  - stage: sent
    enter:
      - email: { to: "{{ customer.email }}", template: cart }
      - email: { to: "{{ customer.email }}", template: cart, subject: Receipt, required: true }
      - email: { to: "{{ customer.email }}", subject: Plain, text: "See https://shop.example/new or {{ signal.data.link }}" }
    transitions:
      - { to: clicked, on: email.clicked, where: 'signal.data.url == "https://shop.example/sale?a=1#top"' }
  - { stage: clicked, end: converted }
"#;

const SIGNED_LINK: &str = "https://shop.example/recover?key=abc";

fn email_about(shop: &Shop, subject: &str) -> Result<Mail> {
    let mut emails = shop.relay.received().into_iter();
    emails.find(|mail| mail.header("Subject") == subject).with_context(|| subject.to_owned())
}

fn ensure_tagged(text: &str, campaign: &str) -> Result<()> {
    let tags = format!("utm_source=sojourn&utm_medium=email&utm_campaign={campaign}");
    ensure_contains(text, &format!("(https://shop.example/sale?a=1&{tags}#top)"))?;
    ensure_contains(text, &format!("(https://shop.example/p/hat?{tags})"))?;
    ensure_contains(text, "(https://shop.example/blog?utm_source=own)")?;
    ensure_contains(text, "(https://other.example/)")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn one_setting_tags_the_own_links_of_journeys_and_broadcasts() -> Result<()> {
    let tracked = Setup::default()
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    let shop = Shop::open(tracked).await?;
    let cli = shop.server.commands();
    waive_consent(&shop.client).await?;
    let updated = cli.json(&words("workspace update --utm-site https://www.shop.example/")).await?;
    ensure!(updated["utm_sites"] == json!(["shop.example"]), "{updated}");

    let file = shop.server.scratch().join("cart.md");
    std::fs::write(&file, TEMPLATE)?;
    shop.run(&["template", "put", "cart", &file.display().to_string()]).await?;
    publish(&shop.client, JOURNEY).await?;
    let cart = signal("shop.cart", &customer("ann"), "1")
        .data(&json!({ "link": SIGNED_LINK }))?
        .attributes(&json!({ "email": "ann@example.org" }))?;
    send(&shop.client, cart).await?;
    eventually("three emails are sent", || shop.relay.count() == 3).await?;

    let marketing = email_about(&shop, "Cart")?;
    ensure_tagged(&marketing.part("text/plain"), "cart")?;
    ensure_contains(&marketing.part("text/plain"), &format!("({SIGNED_LINK})"))?;
    ensure!(!email_about(&shop, "Receipt")?.part("text/plain").contains("utm_campaign"));
    let plain = email_about(&shop, "Plain")?.part("text/plain");
    ensure!(plain.trim_end().ends_with(&format!("utm_campaign=cart or {SIGNED_LINK}")), "{plain}");

    // The reader arrives with the tags, and the journey sees the link without them.
    let response = visit(&shop.server, &marketing, "GET", "c", "Browser").await?;
    ensure_contains(&response, "utm_campaign=cart#top")?;
    until_execution(&shop.client, &customer("ann"), "cart", "has clicked", |e| {
        e.stage == "clicked"
    })
    .await?;

    let broadcast =
        "broadcast send may --everyone --template cart --subject May --at-most 1 --wait";
    shop.run(&words(broadcast)).await?;
    ensure_tagged(&email_about(&shop, "May")?.part("text/plain"), "may")?;

    let directory = shop.server.scratch().join("pulled").display().to_string();
    shop.run(&["pull", &directory]).await?;
    shop.run(&words("workspace update --remove-utm-site shop.example")).await?;
    shop.run(&words(&broadcast.replace("may", "june").replace("May", "June"))).await?;
    ensure!(!email_about(&shop, "June")?.part("text/plain").contains("utm_campaign"));
    ensure_contains(&std::fs::read_to_string(format!("{directory}/workspace.yaml"))?, "utm_sites")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn utm_sites_are_refused_until_the_upgrade_is_finished() -> Result<()> {
    let server = start_on_fixture("0.6.0").await?;
    let update = words("workspace update --utm-site shop.example");
    ensure_contains(&server.commands().expect_exit(1, &update).await?, "cluster upgrade --finish")
}
