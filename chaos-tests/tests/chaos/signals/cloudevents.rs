//! `POST /events` against the CloudEvents specification: numbers, headers, ids, data and status
//! codes.

use crate::support::{ensure_contains, publish, until_execution};
use anyhow::{Result, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};
use sojourn_chaos_tests::http::{self, Answer};
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::Identifier;

const STRUCTURED: &str = "application/cloudevents+json";
const BATCH: &str = "application/cloudevents-batch+json";

/// A customer's stage shows what the server read from the data of their event.
const JOURNEY: &str = r#"
journey: read
entry: [{ on: shop.seen }]
variables:
  card: { type: any, from: signal.data.card }
  body: { type: any, from: signal.data.body }
stages:
  - stage: seen
    transitions:
      - { to: exact, when: 'vars.card == "89314404000000000015"' }
      - { to: list, when: 'vars.body == [7, 8]' }
      - { to: text, when: 'vars.body == "hello"' }
  - { stage: exact, end: done }
  - { stage: list, end: done }
  - { stage: text, end: done }
"#;

struct Shop(Server);

impl Shop {
    async fn start() -> Result<Shop> {
        let server = Server::start(Setup::default()).await?;
        publish(&server.client()?, JOURNEY).await?;
        Ok(Shop(server))
    }

    async fn post(&self, headers: &[(&str, &str)], body: &str) -> Result<Answer> {
        let url = format!("http://{}/events", self.0.http_address());
        http::post(&url, headers, body).await
    }

    async fn send(&self, media: &str, body: &str, status: u16) -> Result<Value> {
        let answer = self.post(&[("content-type", media)], body).await?;
        ensure!(answer.status == status, "{answer:?}");
        Ok(serde_json::from_str(&answer.body)?)
    }

    async fn post_binary(&self, subject: &str, media: &str, data: &str) -> Result<Answer> {
        let headers = [
            ("content-type", media),
            ("ce-specversion", "\"1.0\""),
            ("ce-id", subject),
            ("ce-source", "shop"),
            ("ce-type", "shop.seen"),
            ("ce-subject", subject),
        ];
        self.post(&headers, data).await
    }

    async fn expect_stage(&self, subject: &str, stage: &str) -> Result<()> {
        let client = self.0.client()?;
        let who = Identifier::new("subject", subject);
        until_execution(&client, &who, "read", stage, |e| e.stage == stage).await?;
        Ok(())
    }
}

/// Builds an event as text, so that its numbers are not rounded. `rest` has additional JSON fields.
fn event(id: &str, subject: &str, rest: &str) -> String {
    format!(
        r#"{{"specversion":"1.0","id":"{id}","source":"shop","type":"shop.seen","subject":"{subject}",{rest}}}"#
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn data_arrives_unchanged_in_every_mode() -> Result<()> {
    let shop = Shop::start().await?;
    for (stage, data) in
        [("exact", r#"{"card":89314404000000000015}"#), ("list", "[7,8]"), ("text", r#""hello""#)]
    {
        let names = ["binary", "structured", "batch", "base64"].map(|m| format!("{stage}-{m}"));
        let [binary, structured, batch, base64] = &names;
        let plain = format!(r#""data":{data}"#);
        let packed = format!(r#""data_base64":"{}""#, BASE64_STANDARD.encode(data));
        ensure!(shop.post_binary(binary, "application/json", data).await?.status == 200);
        shop.send(STRUCTURED, &event("1", structured, &plain), 200).await?;
        let events = [event("2", batch, &plain), event("3", base64, &packed)];
        shop.send(BATCH, &format!("[{}]", events.join(",")), 200).await?;
        for name in &names {
            shop.expect_stage(name, stage).await?;
        }
    }
    ensure!(shop.post_binary("plain", "text/plain; charset=utf-8", "hello").await?.status == 200);
    shop.expect_stage("plain", "text").await?;
    for media in ["text/plain", "application/x-www-form-urlencoded"] {
        let mislabelled = shop.post_binary("mislabelled", media, r#"{"card":1}"#).await?;
        ensure!(mislabelled.status == 422, "{mislabelled:?}");
        ensure_contains(&mislabelled.body, "application/json")?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn headers_are_unquoted_and_then_percent_decoded() -> Result<()> {
    let shop = Shop::start().await?;
    for (header, subject) in [
        (r#""Ann Lee""#, "Ann Lee"),
        (r#""Bo \"B\" M%C3%BCller""#, r#"Bo "B" Müller"#),
        ("%22Cy%22", r#""Cy""#),
        (r#""Di" and "Ed""#, r#""Di" and "Ed""#),
        ("100%+1", "100%+1"),
    ] {
        let answer = shop.post_binary(header, "", "").await?;
        ensure!(answer.status == 200, "{header}: {answer:?}");
        shop.expect_stage(subject, "seen").await?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn long_ids_are_told_apart_and_their_repeats_recognised() -> Result<()> {
    let shop = Shop::start().await?;
    let start = "é".repeat(150);
    for (end, duplicate) in [("a", false), ("b", false), ("a", true)] {
        let event = event(&format!("{start}{end}"), "ann", r#""data":{}"#);
        let receipt = shop.send(STRUCTURED, &event, 200).await?;
        ensure!((receipt["fate"] == "duplicate") == duplicate, "{receipt}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_batch_without_a_valid_event_is_refused() -> Result<()> {
    let shop = Shop::start().await?;
    let valid = event("1", "ann", r#""data":{}"#);
    let no_id = json!({ "specversion": "1.0", "source": "shop", "type": "shop.seen" });
    let long_subject = event("2", &"x".repeat(300), r#""data":{}"#);
    let batch = format!("[{no_id},{long_subject},[{valid}]]");
    let results = shop.send(BATCH, &batch, 422).await?;
    ensure!((0..3).all(|n| results[n]["error"].is_string()), "{results}");

    let results = shop.send(BATCH, &format!("[{no_id},{valid}]"), 200).await?;
    ensure!(results[0]["error"].is_string() && results[1]["fate"] == "started", "{results}");
    ensure!(shop.send(BATCH, "[]", 200).await? == json!([]));
    shop.send(BATCH, &format!("[{valid}] x"), 400).await?;
    Ok(())
}
