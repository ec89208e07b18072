//! Replies, from each provider's inbound webhook to a journey and a message's record.

use crate::signals::preset_sequences::{KeyHost, TOPIC};
use crate::support::disk_search::search;
use crate::support::mailing::Shop;
use crate::support::senders::{FORM, post, python, request};
use crate::support::{customer, ensure_contains, execution, publish};
use anyhow::{Context, Result, ensure};
use ring::hmac;
use serde_json::{Map, Value, json};
use sojourn_chaos_tests::process::Setup;
use std::time::{SystemTime, UNIX_EPOCH};

const JOURNEY: &str = r#"
journey: offer
entry: [{ on: shop.offer }]
stages:
  - stage: sent
    enter: [{ email: { to: "{{ customer.email }}", subject: Offer, text: x } }]
    transitions: [{ to: replied, on: email.replied, where: signal.data.journey == "offer" }]
  - { stage: replied, end: converted }
"#;
const SIGNING_KEY: &str = "key-6b1f";
/// Every reply quotes this.
const RESET_TOKEN: &str = "q7Zk2vXw9LpT";

type Headers = Vec<(&'static str, String)>;

async fn connect(shop: &Shop, preset: &str, flags: &[&str]) -> Result<String> {
    let command = [&["integration", "add", preset][..], flags].concat();
    let added = shop.server.commands().json(&command).await?;
    Ok(added["hook_url"].as_str().context("no URL")?.to_owned())
}

/// Sends a customer the offer, and returns the headers of their reply.
async fn offer_to(shop: &Shop, who: &str) -> Result<Headers> {
    let address = format!("{who}@example.org");
    ensure!(shop.send_offer(who, &address).await?);
    let sent = shop.relay.received().pop().context("no email")?;
    Ok(vec![
        ("From", format!("Someone <{}>", address.to_uppercase())),
        ("Subject", "Yes, please".to_owned()),
        ("In-Reply-To", sent.header("Message-ID")),
    ])
}

fn header_objects(headers: &Headers, name_key: &str, value_key: &str) -> Value {
    headers.iter().map(|(name, value)| json!({ name_key: name, value_key: value })).collect()
}

fn postmark_body(headers: &Headers) -> Value {
    json!({ "TextBody": RESET_TOKEN, "Headers": header_objects(headers, "Name", "Value") })
}

fn mailgun_body(headers: &Headers, key: &str) -> Result<String> {
    let time = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs();
    let key = hmac::Key::new(hmac::HMAC_SHA256, key.as_bytes());
    let mac = hmac::sign(&key, format!("{time}abc").as_bytes());
    let signature: String = mac.as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
    let list: String =
        json!(headers).to_string().bytes().map(|byte| format!("%{byte:02X}")).collect();
    Ok(format!(
        "body-plain={RESET_TOKEN}&message-headers={list}&timestamp={time}&token=abc&signature={signature}"
    ))
}

/// The raw message, with an attachment that exceeds the limit of other hooks.
fn sendgrid_body(headers: &Headers) -> String {
    let lines: String =
        headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
    let part = "Content-Disposition: form-data; name=\"email\"";
    let attachment = "A".repeat(6 << 20);
    format!("--xYzZY\r\n{part}\r\n\r\n{lines}\r\n{RESET_TOKEN}\r\n{attachment}\r\n--xYzZY--\r\n")
}

async fn stage_of(shop: &Shop, who: &str) -> Result<String> {
    Ok(execution(&shop.client, &customer(who), "offer").await?.stage)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reply_moves_its_journey_once_and_its_text_is_kept_nowhere() -> Result<()> {
    let mut shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, JOURNEY).await?;
    let url = connect(&shop, "postmark_replies", &[]).await?;
    let reply = offer_to(&shop, "ann").await?;

    let with = |name: &'static str, value: &str| {
        postmark_body(&[vec![(name, value.to_owned())], reply.clone()].concat())
    };
    let unrelated =
        vec![("From", "stranger@example.org".to_owned()), ("Subject", "Re: Offer".to_owned())];
    for ignored in [with("Auto-Submitted", "auto-replied"), postmark_body(&unrelated)] {
        ensure!(post(&url, &[], &ignored).await?.with_status(200)?.json()["outcome"] == "ignored");
    }
    let broken = format!("{{\"TextBody\": \"{RESET_TOKEN}\"");
    request("POST", &url, &[], broken.as_bytes()).await?.with_status(400)?;
    ensure!(stage_of(&shop, "ann").await? == "sent");
    ensure!(!shop.run(&["customer", "list"]).await?.contains("stranger"));

    for outcome in ["accepted", "duplicate"] {
        let response = post(&url, &[], &postmark_body(&reply)).await?.with_status(200)?;
        ensure!(response.json()["outcome"] == outcome, "{response:?}");
    }
    ensure!(stage_of(&shop, "ann").await? == "replied");
    let listed = ["customer", "messages", "id=ann", "--only", "replied"];
    ensure!(shop.server.commands().json(&listed).await?["reply_subject"] == "Yes, please");

    // A colleague answers for Bo, and becomes no customer.
    let mut forwarded = offer_to(&shop, "bo").await?;
    forwarded[0].1 = "colleague@example.org".to_owned();
    post(&url, &[], &postmark_body(&forwarded)).await?.with_status(200)?;
    ensure!(stage_of(&shop, "bo").await? == "replied");
    ensure!(!shop.run(&["customer", "list"]).await?.contains("colleague"));

    let shown = shop.run(&["--json", "hook", "show", "postmark_replies"]).await?;
    ensure!(!shown.contains(RESET_TOKEN) && !shop.server.stderr().contains(RESET_TOKEN));
    shop.server.stop().await?;
    let found = search(&shop.server.data(), &[RESET_TOKEN], &[])?;
    ensure!(found.places.is_empty(), "{:?}", found.places);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn replies_arrive_as_forms_raw_messages_and_signed_notifications() -> Result<()> {
    let Some(signer) = python("vendors.py") else { return Ok(()) };
    let shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, JOURNEY).await?;
    let key_file = shop.server.scratch().join("key");
    std::fs::write(&key_file, SIGNING_KEY)?;
    let credential = format!("webhook_secret={}", key_file.display());

    let url = connect(&shop, "mailgun_replies", &["--credential", &credential]).await?;
    let bounces = connect(&shop, "mailgun", &["--credential", &credential]).await?;
    let reply = offer_to(&shop, "ann").await?;
    for (url, key, status, stage) in [
        (&bounces, SIGNING_KEY, 200, "sent"),
        (&url, "wrong", 401, "sent"),
        (&url, SIGNING_KEY, 200, "replied"),
    ] {
        let body = mailgun_body(&reply, key)?;
        request("POST", url, &[FORM], body.as_bytes()).await?.with_status(status)?;
        ensure!(stage_of(&shop, "ann").await? == stage);
    }
    let misdirected = shop.run(&["--json", "hook", "show", "mailgun"]).await?;
    ensure_contains(&misdirected, "this is an incoming email")?;
    ensure!(!misdirected.contains(RESET_TOKEN));

    let url = connect(&shop, "sendgrid_replies", &[]).await?;
    let body = sendgrid_body(&offer_to(&shop, "bo").await?);
    let multipart = ("content-type", "multipart/form-data; boundary=xYzZY");
    request("POST", &url, &[multipart], body.as_bytes()).await?.with_status(200)?;
    ensure!(stage_of(&shop, "bo").await? == "replied");

    let host = KeyHost::bind().await?;
    let topic = format!("topic={TOPIC}");
    let url = connect(&shop, "amazon_ses_replies", &["--set", &topic, "--url", &host.url]).await?;
    let headers = header_objects(&offer_to(&shop, "cy").await?, "name", "value");
    let received = json!({ "notificationType": "Received", "mail": { "headers": headers } });
    let unsigned = json!({ "url": url, "body": received.to_string() });
    let signed = host.sign(signer, Map::from_iter([("amazon_ses".to_owned(), unsigned)])).await?;
    let body = signed.body("amazon_ses");
    request("POST", &url, &[], body.replace("Yes,", "No,").as_bytes()).await?.with_status(401)?;
    request("POST", &url, &[], body.as_bytes()).await?.with_status(200)?;
    ensure!(stage_of(&shop, "cy").await? == "replied");
    Ok(())
}
