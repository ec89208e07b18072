//! A test server with a mail relay, an email provider's hook and two event streams, and helpers
//! that query its messages.

use super::super::{WAIT_TIMEOUT, address, open_shop_with_members, run, set_attributes, setup};
use crate::customers::merges::{link_identifiers, signal};
use crate::journeys::batches::words;
use crate::support::mailing::Shop;
use crate::support::mock_api::MockApi;
use crate::support::{publish, send};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::cli::Cli;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::wait::until;
use std::sync::Arc;

const WELCOME_JOURNEY: &str = r#"
journey: welcome
entry: [{ on: shop.joined }]
stages:
  - stage: greeted
    enter:
      - email: { to: "{{ customer.email }}", subject: Welcome, text: x }
      - email: { to: desk@example.org, subject: New customer, text: x }
    transitions: [{ to: lost, on: email.bounced }]
  - { stage: lost, end: lost }
"#;
const HOOK: &str = r#"
type: '"esp.event"'
customer: { email: body.to }
suppress: { address: body.to, reason: body.why }
"#;
pub const RESULTS: [&str; 7] =
    ["sent", "skipped", "bounced", "opened", "clicked", "complained", "unsubscribed"];

/// A server, and the events that its streams have delivered.
pub struct MessagingFixture {
    pub shop: Shop,
    pub cli: Cli,
    pub events: Arc<parking_lot::Mutex<Vec<Value>>>,
    _sink: MockApi,
}

/// Extracts the string at a JSON pointer from each row, and sorts the results.
pub fn column<'a>(rows: impl IntoIterator<Item = &'a Value>, pointer: &str) -> Vec<String> {
    sorted(rows.into_iter().filter_map(|row| Some(row.pointer(pointer)?.as_str()?.to_owned())))
}

pub fn sorted(texts: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut all = Vec::from_iter(texts);
    all.sort();
    all
}

/// Polls `read` until it returns `expected`.
pub async fn wait_until_equal(
    what: &str,
    expected: &[String],
    read: impl AsyncFn() -> Result<Vec<String>>,
) -> Result<()> {
    let mut last = Vec::new();
    let agreed = until(what, WAIT_TIMEOUT / 4, async || {
        last = read().await?;
        Ok((last == expected).then_some(()))
    });
    agreed.await.with_context(|| format!("expected {expected:?}, found {last:?}"))
}

impl MessagingFixture {
    pub async fn start() -> Result<MessagingFixture> {
        let tracked = setup()
            .env("SOJOURN_EMAIL__TRACKING", "true")
            .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
        let (shop, cli) = open_shop_with_members(tracked, 0).await?;

        let events = Arc::<parking_lot::Mutex<Vec<Value>>>::default();
        let kept = events.clone();
        let sink = MockApi::start(move |request| {
            let body: Value = serde_json::from_str(&request.body).unwrap_or_default();
            for mut event in body["events"].as_array().cloned().unwrap_or_default() {
                event["stream"] = body["stream"].clone();
                if !kept.lock().contains(&event) {
                    kept.lock().push(event);
                }
            }
            (200, Value::Null)
        })
        .await?;

        link_identifiers(&shop.client).await?;
        publish(&shop.client, WELCOME_JOURNEY).await?;

        run(&cli, 0, &format!("endpoint put sink --url {}", sink.url)).await?;
        run(&cli, 0, "stream put plain --endpoint sink").await?;
        let messages = RESULTS.map(|result| format!("--type message.{result}")).join(" ");
        let consent = [
            "consent.unsubscribed",
            "consent.subscribed",
            "consent.topics_changed",
            "suppression.added",
            "suppression.removed",
        ]
        .join(" --type ");
        run(&cli, 0, &format!("stream put mail --endpoint sink {messages} --type {consent}"))
            .await?;
        Ok(MessagingFixture { shop, cli, events, _sink: sink })
    }

    /// Runs a command that prints JSON Lines.
    pub async fn rows(&self, command: &str) -> Result<Vec<Value>> {
        let output = run(&self.cli, 0, &format!("{command} --json")).await?;
        Ok(output.lines().filter_map(|line| serde_json::from_str(line).ok()).collect())
    }

    pub fn streamed_events(&self, kind: &str) -> Vec<Value> {
        self.events.lock().iter().filter(|event| event["type"] == kind).cloned().collect()
    }

    /// The addresses for which the relay has accepted an email with this subject.
    pub fn relayed_addresses(&self, subject: &str) -> Vec<String> {
        let all = self.shop.relay.received().into_iter();
        sorted(all.filter(|mail| mail.header("Subject") == subject).map(|mail| mail.to))
    }

    pub async fn send_welcome(&self, n: usize) -> Result<()> {
        send(&self.shop.client, signal("shop.joined", "1", &key(n))).await?;
        wait_until_equal("both emails are sent", &["journey".into(), "staff".into()], async || {
            Ok(column(
                &self.rows(&format!("customer messages {} --only sent", key(n))).await?,
                "/class",
            ))
        })
        .await
    }

    /// Posts an email provider's report, such as a bounce, for member `n`. `keys` is extra YAML for
    /// the hook's definition.
    pub async fn post_provider_report(&self, keys: &str, n: usize, why: &str) -> Result<()> {
        self.post(keys, json!({ "to": address(n), "why": why })).await
    }

    /// Delivers an event twice, each time until it is acknowledged.
    pub async fn post(&self, keys: &str, event: Value) -> Result<()> {
        let file = self.shop.server.scratch().join("hook.yaml");
        std::fs::write(&file, format!("{HOOK}{keys}"))?;
        let output = run(&self.cli, 0, &format!("hook put esp --file {}", file.display())).await?;
        let path = output
            .split_whitespace()
            .find_map(|word| word.split_once("/hooks/"))
            .context("a URL")?
            .1;
        let url = format!("http://{}/hooks/{path}", self.shop.server.http_address());
        let body = event.to_string();
        for _ in 0..2 {
            let answer = until("the hook is ready", WAIT_TIMEOUT, async || {
                let answer =
                    http::post(&url, &[("content-type", "application/json")], &body).await?;
                Ok((answer.status != 503).then_some(answer))
            })
            .await?;
            ensure!(answer.status < 300, "{}", answer.body);
        }
        Ok(())
    }

    /// Makes recipient `n` click the email's link if `clicks` is set, and unsubscribe otherwise.
    pub async fn click_or_unsubscribe(&self, n: usize, clicks: bool) -> Result<()> {
        let mails = self.shop.relay.received();
        let site = self.shop.server.http_address();
        let mail = mails.iter().find(|mail| mail.to == address(n)).context("an email")?;
        if clicks {
            let html = mail.part("text/html");
            let link = &html[html.find("/mail/c/").context("a tracked link")?..];
            return http::get(site, link.split('"').next().unwrap_or_default()).await.map(drop);
        }
        let link = mail
            .header("List-Unsubscribe")
            .trim_matches(['<', '>'])
            .replace("localhost", &site.to_string());
        http::post(&link, &[], "List-Unsubscribe=One-Click").await.map(drop)
    }

    pub async fn save_audience(&self, audience: &str, when: &str) -> Result<()> {
        let text = json!({ "audience": audience, "when": when }).to_string();
        let saved = self.shop.client.put_audience(&text, None, "ann").await?;
        ensure!(saved.audience.is_some(), "{saved:?}");
        Ok(())
    }

    /// Checks the addresses of an audience's members, whose keys end in their numbers.
    pub async fn has_members(&self, audience: &str, expected: &[String]) -> Result<()> {
        wait_until_equal(audience, expected, async || {
            let output = self.cli.run(["audience", "members", audience]).await?;
            let text = String::from_utf8_lossy(&output.stdout);
            Ok(sorted(
                text.lines()
                    .filter_map(|line| line.rsplit_once('m')?.1.trim().parse().ok())
                    .map(address),
            ))
        })
        .await
    }

    /// Runs an `emails` card, and returns the row with this label, keyed by column name.
    pub async fn card(&self, label: &str) -> Result<Value> {
        let file = self.shop.server.scratch().join("mail.yaml");
        std::fs::write(
            &file,
            "{ dashboard: mail, cards: [{ title: T, type: emails, by: journey }] }",
        )?;
        let result =
            self.cli.json(&words(&format!("dashboard run --file {}", file.display()))).await?;
        let card = &result["cards"][0];
        let row = card["rows"]
            .as_array()
            .into_iter()
            .flatten()
            .find(|row| row["heading"].to_string().contains(label))
            .with_context(|| card.to_string())?;
        let columns = card["columns"].as_array().into_iter().flatten().enumerate();
        Ok(columns
            .map(|(at, one)| {
                (one["label"].as_str().unwrap_or_default(), row["cells"][at]["value"].clone())
            })
            .collect())
    }

    /// Adds a member whose address is only an attribute, so that a provider's report has to search
    /// for them.
    pub async fn add_member(&self, n: usize) -> Result<()> {
        set_attributes(&self.shop.client, &key(n), json!({ "plan": "pro", "email": address(n) }))
            .await
            .map(drop)
    }

    /// Merges a member into a new customer whose identifier has a higher priority.
    pub async fn merge(&self, n: usize) -> Result<()> {
        let client = &self.shop.client;
        set_attributes(client, &format!("crm=m{n}"), json!({ "seats": 1 })).await?;
        set_attributes(client, &format!("crm=m{n} {}", key(n)), json!({ "seats": 2 }))
            .await
            .map(drop)
    }
}

pub fn key(n: usize) -> String {
    format!("visitor=m{n}")
}
