//! A server with a mail relay, for tests that send email.

use crate::support::{customer, now, send, signal, until_execution};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use sojourn_chaos_tests::mail::MailRelay;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::Client;
use sojourn_client::wire::PathReportRequest;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Sends one email on every `shop.offer`, and records whether it bounced.
pub const OFFER_JOURNEY: &str = r#"
journey: offer
entry: [{ on: shop.offer }]
reentry: { mode: concurrent }
stages:
  - stage: offered
    enter: [{ email: { to: "{{ customer.email }}", subject: Offer, text: x } }]
    transitions: [{ to: sent, on: email.sent }, { to: bounced, on: email.bounced }]
  - { stage: sent, end: sent }
  - { stage: bounced, end: bounced }
"#;

pub fn with_relay(setup: Setup, url: &str) -> Setup {
    setup.env("SOJOURN_EMAIL__RELAY", url).env("SOJOURN_EMAIL__FROM", "shop@example.org")
}

/// Lets broadcasts reach customers who were never asked, for tests that are not about consent. Later
/// contact policies keep the setting.
pub async fn waive_consent(client: &Client) -> Result<()> {
    client.put_contact_policy("require_consent: none", "test").await?;
    Ok(())
}

pub async fn eventually(what: &str, holds: impl Fn() -> bool) -> Result<()> {
    until(what, Duration::from_secs(60), async || Ok(holds().then_some(()))).await
}

/// A path report on the `messages` source.
pub async fn messages_report(client: &Client, report: &str, config: &Value) -> Result<Value> {
    let request = PathReportRequest {
        report: report.to_owned(),
        config: config.to_string(),
        messages: true,
        ..Default::default()
    };
    let result = client.path_reports(vec![request]).await?.remove(0);
    let response = result.response.context(result.error)?;
    Ok(serde_json::from_str(&response.report)?)
}

/// Counts the `email.ACTIVITY` events, grouped by the field `by`. If `outcome` names a field, sums
/// that field instead.
pub async fn email_events(
    client: &Client,
    activity: &str,
    by: &str,
    outcome: Option<&str>,
) -> Result<Value> {
    let pivot = json!({ "rows": format!("event.{by}"), "activities": format!("email.{activity}") });
    let mut config = json!({ "pivot": pivot, "counts": "events" });
    if let Some(outcome) = outcome {
        config["measure"] = json!(format!("event.{outcome}"));
    }
    let report = messages_report(client, "pivot", &config).await?;
    let mut totals = json!({});
    for (index, row) in report["rows"].as_array().into_iter().flatten().enumerate() {
        let cell = &report["table"][index]["all"];
        let total = match outcome {
            Some(_) => cell["value"]["sum"].as_f64(),
            None => cell["times"].as_f64(),
        };
        totals[row["key"].as_str().unwrap_or_default()] = json!(total.map(|total| total as u64));
    }
    Ok(totals)
}

pub struct Shop {
    pub server: Server,
    pub relay: MailRelay,
    pub client: Client,
}

impl Shop {
    pub async fn open(setup: Setup) -> Result<Shop> {
        let relay = MailRelay::listen(0).await?;
        let server = Server::start(with_relay(setup, &relay.url())).await?;
        let client = server.client()?;
        Ok(Shop { server, relay, client })
    }

    /// Sends a signal with attributes, and returns the notes of its receipt.
    pub async fn send_with_attributes(
        &self,
        kind: &str,
        who: &str,
        attributes: Value,
    ) -> Result<String> {
        // The time keeps an ID apart from those in a recorded folder.
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        let id = format!("{}-{}", now(), NEXT_ID.fetch_add(1, Ordering::Relaxed));
        let receipt =
            send(&self.client, signal(kind, &customer(who), &id).attributes(&attributes)?).await?;
        Ok(receipt.notes.join("\n"))
    }

    /// Sends a signal for a customer whose address is `WHO@example.org`.
    pub async fn send_with_address(&self, kind: &str, who: &str) -> Result<()> {
        let address = json!({ "email": format!("{who}@example.org") });
        self.send_with_attributes(kind, who, address).await.map(drop)
    }

    /// Waits until no action is pending, and returns the execution's timeline.
    pub async fn wait_until_settled(&self, who: &str, journey: &str) -> Result<String> {
        until_execution(&self.client, &customer(who), journey, "has no pending action", |e| {
            e.owed.is_empty()
        })
        .await?;
        self.timeline(who, journey).await
    }

    pub async fn timeline(&self, who: &str, journey: &str) -> Result<String> {
        self.run(&[
            "execution",
            "timeline",
            "--customer",
            &format!("id={who}"),
            "--journey",
            journey,
        ])
        .await
    }

    /// Runs a command that must succeed, and returns its output.
    pub async fn run(&self, args: &[&str]) -> Result<String> {
        self.server.commands().expect_exit(0, args).await
    }

    /// The subjects of the messages that arrived for an address, sorted.
    pub fn subjects(&self, address: &str) -> Vec<String> {
        let got = self.relay.received();
        let mut subjects: Vec<_> =
            got.iter().filter(|m| m.to == address).map(|m| m.header("Subject")).collect();
        subjects.sort();
        subjects
    }

    /// Starts the [`OFFER_JOURNEY`] journey for a customer with this address, and returns whether
    /// the email arrived.
    pub async fn send_offer(&self, who: &str, address: &str) -> Result<bool> {
        let before = self.relay.received().len();
        self.send_with_attributes("shop.offer", who, json!({ "email": address })).await?;
        self.wait_until_settled(who, "offer").await?;
        Ok(self.relay.received().len() > before)
    }
}
