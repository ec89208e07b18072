//! Emails that an application sends with one call. `privacy/private_data.rs` tests their secrecy.

use crate::privacy::erasure::{erase, is_complete, until_receipt};
use crate::support::mailing::{Shop, eventually, with_relay};
use crate::support::mock_api::Files;
use crate::support::{customer, ensure_contains, signal};
use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures::future::try_join_all;
use serde_json::{Value, json};
use sojourn_chaos_tests::cluster::{Cluster, HEALTHY_TIMEOUT};
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::mail::{MailRelay, Step};
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{MessageRecord, MessageStatus, SendMessageResponse};
use sojourn_client::{Client, Message};
use std::collections::BTreeSet;
use std::fs::{Permissions, set_permissions};
use std::ops::Range;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

const RESET_TEMPLATE: &str = "Subject: Hello {{ vars.name }}\n\n[Reset]({{ vars.link }})\n";
const LINK: &str = "https://app.example.org/reset?token=481516";

/// The setup of a node that has a key for private data.
pub fn setup_with_key(files: &Files) -> Result<Setup> {
    let key = files.write("secrets.key", &("A".repeat(43) + "="))?;
    set_permissions(&key, Permissions::from_mode(0o600))?;
    Ok(Setup { shards: 2, ..files.setup() }.env("SOJOURN_SECRETS__KEY_FILE", &key))
}

/// Waits until a message has a result, and returns its record.
pub async fn until_finished(client: &Client, message_id: &str) -> Result<MessageRecord> {
    until(&format!("message {message_id} has a result"), HEALTHY_TIMEOUT, async || {
        let record = client.message(message_id).await?;
        Ok(Some(record).filter(|record| record.status() != MessageStatus::Waiting))
    })
    .await
}

fn reset(who: &str, id: &str) -> Result<Message> {
    let message = Message::new("reset", &customer(who)).id(id).to(format!("{who}@example.org"));
    Ok(message.data(&json!({ "name": who }))?.private_data(&json!({ "link": LINK }))?)
}

async fn open_shop(files: &Files) -> Result<Shop> {
    let setup = setup_with_key(files)?
        .env("SOJOURN_LISTEN__PUBLIC_URL", "https://links.shop.example")
        .env("SOJOURN_EMAIL__TRACKING", "true");
    let shop = Shop::open(setup).await?;
    shop.client.put_template("reset", RESET_TEMPLATE, None, "test").await?;
    Ok(shop)
}

async fn deliver(client: &Client, message: Message) -> Result<MessageRecord> {
    until_finished(client, &client.send_message(message).await?.message_id).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_is_sent_once_and_untracked_even_after_an_opt_out() -> Result<()> {
    let files = Files::new()?;
    let shop = open_shop(&files).await?;
    let client = &shop.client;
    let blocked = "email,reason\nann@example.org,unsubscribed\nbob@example.org,hard_bounce\n";
    shop.run(&["suppression", "import", &files.write("blocked.csv", blocked)?]).await?;

    let first = client.send_message(reset("ann", "1")?).await?;
    let again = client.send_message(reset("ann", "1")?).await?;
    ensure!(!first.duplicate && again == SendMessageResponse { duplicate: true, ..first.clone() });
    let other_link = reset("ann", "1")?.private_data(&json!({ "link": "https://example.org" }))?;
    ensure!(client.send_message(other_link).await?.content_differs);

    let record = until_finished(client, &first.message_id).await?;
    ensure!(record.status() == MessageStatus::Sent && record.subject == "Hello ann", "{record:?}");
    let bounced_before = deliver(client, reset("bob", "1")?).await?;
    ensure!(bounced_before.status() == MessageStatus::Skipped, "{bounced_before:?}");

    let received = shop.relay.received();
    let [mail] = &received[..] else { anyhow::bail!("{received:?}") };
    ensure_contains(&mail.part("text/html"), &format!("href=\"{LINK}\""))?;
    ensure!(!mail.part("text/html").contains("links.shop.example"), "{}", mail.raw);
    ensure!(mail.header("List-Unsubscribe").is_empty(), "{}", mail.raw);

    let listed = client.transactional_messages(Default::default()).await?.messages;
    ensure!(listed == [bounced_before, record], "{listed:?}");
    until("the results are counted", HEALTHY_TIMEOUT, async || {
        let counts = client.message_templates().await?.pop().context("no template")?;
        let found = (counts.accepted, counts.waiting, counts.sent, counts.skipped);
        Ok((found == (2, 0, 1, 1)).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_neither_adds_a_stranger_to_broadcasts_nor_removes_a_customer() -> Result<()> {
    let files = Files::new()?;
    let shop = open_shop(&files).await?;
    let orders =
        "journey: orders\nentry: [{ on: shop.paid }]\nstages: [{ stage: done, end: neutral }]";
    crate::support::publish(&shop.client, orders).await?;
    crate::support::mailing::waive_consent(&shop.client).await?;
    shop.client.put_template("news", "Subject: News\n\nHello\n", None, "test").await?;

    let pay = async |address: &str| {
        let customer = format!("email={address}");
        shop.run(&["signal", "send", "shop.paid", "--customer", &customer, "--time", "1h"]).await
    };
    pay("customer@example.org").await?;
    for address in ["customer@example.org", "invited@example.org", "buyer@example.org"] {
        let customer = format!("email={address}");
        let data = r#"{"name": "you", "link": "https://example.org"}"#;
        shop.run(&["message", "send", "reset", "--customer", &customer, "--data", data]).await?;
    }
    pay("buyer@example.org").await?;

    for (address, explanation) in [
        ("customer@example.org", "Gets broadcasts"),
        ("buyer@example.org", "Gets broadcasts"),
        (
            "invited@example.org",
            "Does not get broadcasts, because this customer has only been sent",
        ),
    ] {
        let shown = shop.run(&["customer", "show", &format!("email={address}")]).await?;
        ensure_contains(&shown, explanation)?;
    }
    let review = ["broadcast", "send", "news", "--everyone", "--template", "news"];
    let review = shop.server.commands().json(&review).await?;
    ensure!(review["reached"] == 2, "{review}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_that_cannot_be_met_is_refused_and_keeps_its_id_free() -> Result<()> {
    let files = Files::new()?;
    let shop = open_shop(&files).await?;
    let valid = reset("ann", "1")?;
    for (message, why) in [
        (Message::new("lost", &customer("ann")).to("ann@example.org"), "no template lost"),
        (Message::new("reset", &customer("ann")), "`customer` is not an email address"),
        (valid.clone().to("ann@example.org, bob@example.org"), "to"),
        (valid.clone().data(&json!({ "link": "x" }))?, "also in `private_data`"),
        (valid.clone().private_data(&json!({ "user": { "pin": 1 } }))?, "a string, a number"),
        (valid.clone().expires_in(Duration::from_secs(86_401)), "one day"),
        (valid.clone().attach("a.pdf", "https://files.example.org/a.pdf"), "attachments[0].url"),
    ] {
        let refusal = shop.client.send_message(message).await.err().context(why)?;
        ensure_contains(&refusal.to_string(), why)?;
    }

    // A signal would bypass the permission to send messages.
    let forged = signal("customer.message_requested", &customer("ann"), "1");
    ensure!(crate::support::send(&shop.client, forged).await.is_err());

    ensure!(deliver(&shop.client, valid).await?.status() == MessageStatus::Sent);
    ensure!(shop.relay.count() == 1);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_message_expires_while_the_relay_is_failing() -> Result<()> {
    let files = Files::new()?;
    let shop = open_shop(&files).await?;
    shop.relay.refuse("", "451 4.3.0 try again later");

    let record =
        deliver(&shop.client, reset("ann", "1")?.expires_in(Duration::from_secs(1))).await?;
    ensure!(record.status() == MessageStatus::Skipped, "{record:?}");
    ensure_contains(&record.reason, "expired")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_waiting_message_survives_a_merge_and_its_record_is_erased() -> Result<()> {
    let files = Files::new()?;
    let shop = open_shop(&files).await?;
    shop.run(&["identity", "put", "crm", "id"]).await?;
    shop.run(&[
        "signal",
        "send",
        "crm.synced",
        "--customer",
        "crm=7",
        "--attributes",
        r#"{"a":1}"#,
    ])
    .await?;
    shop.relay.refuse("", "451 4.3.0 try again later");

    let first = shop.client.send_message(reset("ann", "1")?).await?;
    shop.run(&["customer", "merge", "id=ann", "--into", "crm=7", "--reason", "same"]).await?;
    ensure!(shop.client.send_message(reset("ann", "1")?).await?.duplicate);
    shop.relay.accept_all();
    let record = until_finished(&shop.client, &first.message_id).await?;
    ensure!(record.status() == MessageStatus::Sent, "{record:?}");
    ensure_contains(&shop.relay.received().pop().context("no email")?.part("text/plain"), LINK)?;

    let cli = shop.server.commands();
    until_receipt(&cli, &erase(&cli, "crm=7").await?, is_complete).await?;
    ensure!(shop.client.message(&first.message_id).await.is_err_and(|error| error.is_not_found()));
    ensure!(shop.client.transactional_messages(Default::default()).await?.messages.is_empty());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_providers_bounce_reaches_a_message_whose_customer_lacks_the_address() -> Result<()> {
    let files = Files::new()?;
    let shop = open_shop(&files).await?;
    files.write("default/postmark", "user:password")?;
    let connect = "integration put postmark --credential webhook_secret=postmark --json";
    let saved: Value = shop.run(&Vec::from_iter(connect.split(' '))).await?.parse()?;
    let url = saved["hook_url"].as_str().context("the hook's URL")?;
    let (_, token) = url.split_once("/hooks/").context("the hook's token")?;
    let url = format!("http://{}/hooks/{token}", shop.server.http_address());

    let to_ann = deliver(&shop.client, reset("ann", "1")?.to("Ann <Ann+1@example.org>")).await?;
    let to_bob = deliver(&shop.client, reset("bob", "1")?).await?;
    let bounce = r#"{"RecordType": "Bounce", "Type": "HardBounce", "ID": 1,
        "Email": "ann\u002B1@example.org", "Details": "550 5.1.1 no user for 481516"}"#;
    let login = format!("Basic {}", STANDARD.encode("user:password"));
    let headers = [("Content-Type", "application/json"), ("Authorization", login.as_str())];
    http::post(&url, &headers, bounce).await?;

    let bounced = until("the bounce is recorded", HEALTHY_TIMEOUT, async || {
        let record = shop.client.message(&to_ann.execution).await?;
        Ok(Some(record).filter(|record| record.status() == MessageStatus::Bounced))
    })
    .await?;
    ensure!(bounced.reason == "550 5.1.1", "{bounced:?}");
    ensure!(shop.client.message(&to_bob.execution).await?.status() == MessageStatus::Sent);
    Ok(())
}

/// Requests a reset for each of these people at once, and repeats each request until it succeeds.
async fn send_all(client: &Client, people: Range<usize>) -> Result<Vec<SendMessageResponse>> {
    let requests = people.map(|number| async move {
        let message = reset(&format!("user{number}"), "1")?;
        let attempt = async || Ok(client.send_message(message.clone()).await.ok());
        until("the request is accepted", HEALTHY_TIMEOUT, attempt).await
    });
    try_join_all(requests).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_request_that_is_repeated_across_a_failover_creates_one_message() -> Result<()> {
    const PEOPLE: usize = 12;
    let files = Files::new()?;
    let relay = MailRelay::listen(0).await?;
    let setup = Setup { shards: 1, ..with_relay(setup_with_key(&files)?, &relay.url()) };
    let mut cluster = Cluster::start(3, setup).await?;
    let client = cluster.client()?;
    client.put_template("reset", RESET_TEMPLATE, None, "test").await?;

    // The owner dies while it is sending the first emails, and while more requests are on the way.
    relay.stall(Some(Step::Recipient));
    let mut first = send_all(&client, 0..PEOPLE / 2).await?;
    eventually("an email is on its way", || relay.stalled() > 0).await?;
    let owner = cluster.busiest().await?;
    let (rest, killed) = tokio::join!(send_all(&client, PEOPLE / 2..PEOPLE), async {
        tokio::task::yield_now().await;
        cluster.kill(owner)
    });
    killed?;
    first.extend(rest?);
    relay.stall(None);

    for (first, again) in first.iter().zip(send_all(&client, 0..PEOPLE).await?) {
        ensure!(again.duplicate && !again.content_differs && again.message_id == first.message_id);
        let record = until_finished(&client, &first.message_id).await?;
        ensure!(record.status() == MessageStatus::Sent, "{record:?}");
    }
    let listed = client.transactional_messages(Default::default()).await?.messages;
    ensure!(listed.len() == PEOPLE, "{listed:?}");

    let received = relay.received();
    let recipients = BTreeSet::from_iter(received.iter().map(|mail| &mail.to));
    ensure!(received.len() == PEOPLE && recipients.len() == PEOPLE, "{recipients:?}");
    ensure!(received.iter().all(|mail| mail.part("text/plain").contains(LINK)));
    Ok(())
}
