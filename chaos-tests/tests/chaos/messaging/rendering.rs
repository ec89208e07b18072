//! A template that exceeds the rendering budget fails only its own message, and values cannot
//! inject headers.

use crate::support::mailing::{Shop, eventually};
use crate::support::{ensure_contains, publish};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::PreviewTemplateRequest;
use std::time::Duration;

const ORDER_JOURNEY: &str = r#"
journey: order
entry: [{ on: shop.order }]
stages:
  - stage: ordered
    enter: [{ email: { to: "{{ customer.name }} <{{ customer.email }}>", template: order } }]
    end: done
"#;

const TEMPLATE: &str = r#"From: {{ customer.name }}
Reply-To: {{ customer.name }} <help@example.org>
Subject: Grüße an {{ customer.name }} – schöne Äpfel für Sie

[Search]({{ "https://example.org/?q=" + customer.name }})

{% for i in (1..customer.items) %}<ul><li>a{% endfor %}"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_message_that_exceeds_its_budget_fails() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    shop.client.put_template("order", TEMPLATE, None, "test").await?;
    publish(&shop.client, ORDER_JOURNEY).await?;
    let name = "=?utf-8?q?hidden?=";
    let attributes = |items: u32| json!({ "name": name, "email": format!("{items}@example.org"), "items": items });
    let preview = |items| {
        shop.client.preview_template(PreviewTemplateRequest {
            name: "order".to_owned(),
            attributes: attributes(items).to_string(),
            ..Default::default()
        })
    };
    ensure_contains(&preview(9_000).await?.error, "exceeds the budget")?;
    ensure_contains(&preview(2).await?.warnings.concat(), "builds a URL with `+`")?;

    shop.send_with_attributes("shop.order", "ann", attributes(9_000)).await?;
    until("the timeline has the reason", Duration::from_secs(60), async || {
        let timeline = shop.timeline("ann", "order").await?;
        Ok(timeline.contains("exceeds the budget").then_some(()))
    })
    .await?;
    shop.send_with_attributes("shop.order", "bob", attributes(2)).await?;
    eventually("the other message arrives", || shop.relay.count() == 1).await?;
    let mail = shop.relay.received().remove(0);
    ensure!(mail.to == "2@example.org");
    ensure!(mail.header("Subject") == format!("Grüße an {name} – schöne Äpfel für Sie"));
    for header in ["From", "To", "Reply-To"] {
        ensure_contains(&mail.header(header), name)?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_author_can_encode_a_subject_but_a_value_cannot() -> Result<()> {
    const SUBJECT: &str = "=?UTF-8?Q?Gr=C3=BC?= =?iso-8859-1?B?32U=?= an {{ customer.name }}";
    let shop = Shop::open(Setup::default()).await?;
    let template = format!("Subject: {SUBJECT}\n\nHello");
    shop.client.put_template("order", &template, None, "test").await?;
    publish(&shop.client, ORDER_JOURNEY).await?;
    let inline = ORDER_JOURNEY.replace("journey: order", "journey: inline");
    let keys = format!("subject: '{SUBJECT}', text: Hello");
    publish(&shop.client, &inline.replace("template: order", &keys)).await?;

    let attributes = json!({ "name": "=?utf-8?q?hidden?=", "email": "ann@example.org" });
    shop.send_with_attributes("shop.order", "ann", attributes).await?;
    eventually("both messages arrive", || shop.relay.count() == 2).await?;
    for mail in shop.relay.received() {
        let subject = mail.header("Subject");
        ensure!(subject == "Grüße an =?utf-8?q?hidden?=", "{subject}");
    }
    Ok(())
}
