//! A shop that contacts people in every way that Sojourn can, and records what reaches them.

use crate::support::mailing::{Shop, with_relay};
use crate::support::mock_api::MockApi;
use crate::support::{publish, send, until_execution};
use anyhow::{Result, ensure};
use parking_lot::Mutex;
use serde_json::json;
use sojourn_chaos_tests::process::{Addresses, Setup};
use sojourn_chaos_tests::restore::restore_server;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Identifier, Read, Signal};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;

pub const EMAIL_CHANNELS: [&str; 2] = ["relay", "provider"];
/// The channels that an SMS opt-out blocks. A push message has no address, so it is checked against
/// the customer's phone number.
pub const TEXT_CHANNELS: [&str; 4] = ["operation", "webhook", "call", "push"];
pub const EMAIL_RECEIPT: &str = "email-receipt";
pub const TEXT_RECEIPT: &str = "text-receipt";

/// Sends a message on every channel, labelled with the channel and the signal's tag. The actions
/// spell the address in different ways.
const CAMPAIGN_JOURNEY: &str = r#"
journey: campaign
entry: [{ on: shop.campaign }]
reentry: { mode: concurrent }
stages:
  - stage: contacted
    enter:
      - email: { to: "{{ customer.email }}", subject: "<relay {{ signal.data.tag }}>", text: x }
      - email: { to: "{{ customer.email }}", subject: "<email-receipt {{ signal.data.tag }}>", text: x, required: true }
      - webhook: { to: api, operation: send, body: { to: "{{ customer.email.upperAscii() }}", text: "<provider {{ signal.data.tag }}>" } }
      - webhook: { to: api, operation: send, body: { to: "{{ signal.data.digits }}", text: "<operation {{ signal.data.tag }}>" } }
      - webhook:
          to: api
          operation: send
          required: true
          body: { to: "whatsapp:+{{ signal.data.digits }}", text: "<text-receipt {{ signal.data.tag }}>" }
      - webhook: { to: gateway, body: { mobile: "00{{ signal.data.digits }}", text: "<webhook {{ signal.data.tag }}>" } }
      - call: { to: sms, text: "<call {{ signal.data.tag }}>" }
      - webhook: { to: gateway, body: { text: "<push {{ signal.data.tag }}>" } }
    end: done
"#;

const APP_JOURNEY: &str = r#"
journey: app
entry: [{ on: app.opened }]
reentry: { mode: concurrent }
stages: [{ stage: pushed, enter: [{ webhook: { to: gateway, body: { text: "<app {{ signal.data.name }}>" } } }], end: done }]
"#;

pub const API: &str = r#"
operations:
  send:
    inputs: { to: The recipient, text: The message }
    recipient: to
    json: { to: "{{ to }}", text: "{{ text }}" }
"#;

/// A test person, whose identifiers are derived from this number.
#[derive(Clone, Copy, Debug)]
pub struct Person(pub usize);

impl Person {
    pub fn name(self) -> String {
        format!("p{:04}", self.0)
    }

    pub fn email(self) -> String {
        format!("{}@example.org", self.name())
    }

    pub fn phone(self) -> String {
        format!("+1500555{:04}", self.0)
    }

    pub fn national_phone(self) -> String {
        format!("(500) 555-{:04}", self.0)
    }

    pub fn id(self) -> Identifier {
        Identifier::new("id", self.name())
    }

    pub fn mailbox(self) -> Identifier {
        Identifier::new("email", self.email())
    }

    /// A signal with the person's ID and addresses.
    pub fn signal(self, kind: &str) -> Result<Signal> {
        let signal = Signal::new(kind).source("shop").customer("id", self.name());
        let phone = json!({ "phone": self.national_phone() });
        Ok(signal.customer("email", self.email()).attributes(&phone)?)
    }
}

pub struct ChannelFixture {
    pub shop: Shop,
    api: MockApi,
    calls: Arc<Mutex<Vec<String>>>,
    worker: JoinHandle<()>,
}

fn setup() -> Setup {
    // Links and hook signatures need the public URL before the server starts. No other test has
    // this loopback address.
    let mut addresses = Addresses::free();
    addresses.http.set_port(17411);
    let setup = Setup { addresses: Some(addresses), ..Setup::default() };
    setup.env("SOJOURN_LISTEN__PUBLIC_URL", &format!("http://{}", addresses.http))
}

fn spawn_worker(shop: &Shop, calls: &Arc<Mutex<Vec<String>>>) -> JoinHandle<()> {
    let calls = calls.clone();
    let working = shop.client.worker(["sms"]).run(move |call| {
        calls.lock().push(String::from_utf8_lossy(&call.data).into());
        async { Ok(json!({})) }
    });
    tokio::spawn(async { drop(working.await) })
}

impl ChannelFixture {
    pub async fn open() -> Result<ChannelFixture> {
        let shop = Shop::open(setup()).await?;
        let calls = Arc::default();
        let outlets = ChannelFixture {
            api: MockApi::start(|_| (200, json!({}))).await?,
            worker: spawn_worker(&shop, &calls),
            shop,
            calls,
        };
        let url = &outlets.api.url;
        let client = &outlets.shop.client;
        let file = outlets.file("api.yaml", API)?;
        outlets.run("identity put id email").await?;
        outlets.run(&format!("endpoint put api --url {url} --file {file}")).await?;
        outlets.run(&format!("endpoint put gateway --url {url}")).await?;
        client.put_contact_policy("channels: [gateway, sms]\ncountry: US", "test").await?;
        publish(client, CAMPAIGN_JOURNEY).await?;
        publish(client, APP_JOURNEY).await?;
        Ok(outlets)
    }

    /// Runs a command whose arguments contain no spaces.
    pub async fn run(&self, command: &str) -> Result<String> {
        self.shop.run(&Vec::from_iter(command.split(' '))).await
    }

    pub fn file(&self, name: &str, text: &str) -> Result<String> {
        let path = self.shop.server.scratch().join(name);
        std::fs::write(&path, text)?;
        Ok(path.display().to_string())
    }

    /// Kills the server, and replaces it with one restored from a backup.
    pub async fn restore(&mut self, from: &str) -> Result<()> {
        self.worker.abort();
        self.shop.server.kill()?;
        let setup = with_relay(setup().with_faults(), &self.shop.relay.url());
        (self.shop.server, _) = restore_server(from, setup).await?;
        self.run("cluster begin-restored").await?;
        self.run("cluster release").await?;
        self.shop.server.wait_until_ready().await?;
        self.shop.client = self.shop.server.client()?;
        self.worker = spawn_worker(&self.shop, &self.calls);
        Ok(())
    }

    /// Lets a retention period erase every customer of a restored server.
    pub async fn expire_everybody(&self) -> Result<()> {
        let client = &self.shop.client;
        self.shop.server.faults()?.skip(Duration::from_hours(25))?;
        let code = client.preview_retention(1).await?.confirmation;
        client.set_retention(1, &code, "test").await?;
        until("the period is applied", Duration::from_secs(60), async || {
            Ok(client.retention().await?.last_run.map(drop))
        })
        .await
    }

    /// Sends a signal with only the person's ID, and returns whether they get a push message. Their
    /// displayed consent must agree.
    pub async fn push(&self, person: Person) -> Result<bool> {
        let client = &self.shop.client;
        let name = person.name();
        let count = || self.api.bodies_with(&format!("<app {name}>")).len();
        let before = count();
        let signal = Signal::new("app.opened").source("app").customer("id", &name);
        send(client, signal.data(&json!({ "name": name }))?).await?;
        until_execution(client, &person.id(), "app", "is done", |e| e.owed.is_empty()).await?;
        let shown = client.customer(&person.id(), Read::default()).await?.consent;
        let is_sent = count() > before;
        ensure!(
            shown.as_ref().is_none_or(|shown| shown.unsubscribed_at.is_none() == is_sent),
            "{shown:?}"
        );
        Ok(is_sent)
    }

    /// Tries every channel, and returns those on which a message reached the person.
    pub async fn contact(&self, person: Person, tag: &str) -> Result<BTreeSet<&'static str>> {
        let client = &self.shop.client;
        let tag = format!("{tag}-{}", person.name());
        let signal = Signal::new("shop.campaign")
            .source("shop")
            .customer("email", person.email())
            .attributes(&json!({ "phone": person.national_phone() }))?
            .data(&json!({ "tag": tag, "digits": person.phone()[1..] }))?;
        send(client, signal).await?;
        until_execution(client, &person.mailbox(), "campaign", "is done", |e| e.owed.is_empty())
            .await?;
        let mut texts = self.shop.subjects(&person.email());
        texts.extend(self.api.bodies_with(&tag));
        texts.extend(self.calls.lock().iter().cloned());
        let texts = texts.concat();
        Ok(channels().filter(|channel| texts.contains(&format!("<{channel} {tag}>"))).collect())
    }
}

impl Drop for ChannelFixture {
    fn drop(&mut self) {
        self.worker.abort();
    }
}

pub fn channels() -> impl Iterator<Item = &'static str> {
    EMAIL_CHANNELS.into_iter().chain(TEXT_CHANNELS).chain([EMAIL_RECEIPT, TEXT_RECEIPT])
}
