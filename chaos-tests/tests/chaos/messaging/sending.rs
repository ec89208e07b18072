//! The checks made just before a message is sent: exits, holds and quiet hours, for email, other
//! channels and mail to staff.

use crate::support::mailing::{OFFER_JOURNEY, Shop, eventually};
use crate::support::{customer, ensure_contains, execution, publish, until_execution};
use anyhow::{Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::hook::Hook;
use sojourn_chaos_tests::invariants::latest;
use sojourn_chaos_tests::mail::Step;
use sojourn_chaos_tests::process::Setup;
use sojourn_client::wire::Endpoint;
use sojourn_client::{Command, Deactivation};
use std::sync::{Arc, Mutex};

const CART_JOURNEY: &str = r#"
journey: cart
entry: [{ on: shop.left }]
exit: [{ on: shop.paid, outcome: converted }]
stages:
  - stage: reminded
    enter:
      - email: { to: "{{ customer.email }}", subject: Reminder, text: x }
      - email: { to: "{{ customer.email }}", subject: Tied, text: x, only_in_stage: true }
      - email: { to: "{{ customer.email }}", subject: Terms, text: x, required: true }
      - email: { to: staff@example.com, subject: "About {{ customer.id }}", text: x }
    leave: [{ email: { to: "{{ customer.email }}", subject: Goodbye, text: x } }]
    transitions: [{ to: browsing, on: shop.browsed }, { to: browsing, on: shop.looked, where: has(signal.data.long) }]
  - { stage: browsing, end: done }
"#;

/// Quiet hours from half an hour ago to half an hour from now.
pub fn current_quiet_hours(channels: &str) -> Result<String> {
    let now = jiff::Timestamp::now().to_zoned_datetime(jiff::tz::TimeZone::UTC);
    let clock = |minutes: i64| {
        anyhow::Ok(
            now.checked_add(jiff::Span::new().minutes(minutes))?.strftime("%H:%M").to_string(),
        )
    };
    Ok(format!("quiet: [{{ of: {channels}, from: \"{}\", to: \"{}\" }}]", clock(-30)?, clock(30)?))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn queued_messages_are_withdrawn_after_an_exit_stop_opt_out_or_stage_change() -> Result<()> {
    let shop = Shop::open(Setup::default().env("SOJOURN_EMAIL__CONNECTIONS", "1")).await?;
    publish(&shop.client, CART_JOURNEY).await?;

    shop.relay.stall(Some(Step::Recipient));
    // The first email passes its initial check and stalls at the relay. The others queue behind it.
    shop.send_with_address("shop.left", "first").await?;
    eventually("the relay is asked", || shop.relay.stalled() == 1).await?;
    for who in ["pays", "stopped", "quits", "browses", "waits"] {
        shop.send_with_address("shop.left", who).await?;
    }

    shop.send_with_address("shop.paid", "first").await?;
    shop.send_with_address("shop.paid", "pays").await?;
    shop.send_with_address("shop.browsed", "browses").await?;
    shop.send_with_attributes("crm.changed", "quits", json!({ "unsubscribed": true })).await?;
    let stop = Command::new("ann", "test");
    shop.client.stop(&latest(&customer("stopped"), "cart"), None, &stop).await?;

    shop.relay.stall(None);
    for (who, subjects, reason) in [
        ("first", &["Goodbye", "Terms"][..], "withdrawn: the customer has exited"),
        ("pays", &["Goodbye", "Terms"], "withdrawn: the customer has exited"),
        ("stopped", &["Terms"], "withdrawn: the execution was stopped"),
        ("quits", &["Terms"], "the customer has unsubscribed"),
        (
            "browses",
            &["Goodbye", "Reminder", "Terms"],
            "withdrawn: the customer has left the stage",
        ),
        ("waits", &["Reminder", "Terms", "Tied"], "250"),
    ] {
        ensure_contains(&shop.wait_until_settled(who, "cart").await?, reason)?;
        let got = shop.subjects(&format!("{who}@example.org"));
        ensure!(got == subjects, "{who} got {got:?}");
    }
    ensure!(shop.subjects("staff@example.com").len() == 6, "{:?}", shop.relay.received());
    Ok(())
}

const REMINDERS_JOURNEY: &str = r#"
journey: reminders
entry: [{ on: shop.left }]
stages:
  - stage: open
    repeat: [{ every: 1s, at_most: 1, do: [{ email: { to: "{{ customer.email }}", subject: Again, text: x } }] }]
    transitions: [{ to: bought, on: shop.paid }]
  - { stage: bought, end: converted }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reminder_that_waits_for_the_morning_is_withdrawn_as_soon_as_the_customer_buys()
-> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, REMINDERS_JOURNEY).await?;
    shop.client.put_contact_policy(&current_quiet_hours("email")?, "test").await?;
    let notes = shop
        .send_with_attributes("crm.changed", "ann", json!({ "time_zone": "Europe/Atlantis" }))
        .await?;
    ensure_contains(&notes, "not a known time zone")?;
    shop.send_with_address("shop.left", "ann").await?;
    until_execution(&shop.client, &customer("ann"), "reminders", "waits", |e| {
        e.owed.iter().any(|o| o.next.is_some())
    })
    .await?;
    shop.send_with_address("shop.paid", "ann").await?;
    let timeline = shop.wait_until_settled("ann", "reminders").await?;
    ensure_contains(&timeline, "not a known time zone")?;
    ensure_contains(&timeline, "withdrawn: the customer has left the stage")?;
    ensure!(shop.relay.attempted_recipients().is_empty());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hold_pauses_messages_until_it_ends() -> Result<()> {
    let mut shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, OFFER_JOURNEY).await?;
    let paused = async |shop: &Shop, who: &str| {
        shop.relay.stall(None);
        until_execution(&shop.client, &customer(who), "offer", "is paused", |e| {
            e.owed.iter().any(|o| o.next.is_some())
        })
        .await?;
        ensure_contains(&shop.timeline(who, "offer").await?, "paused")
    };
    let offered = async |shop: &Shop, who: &str| {
        shop.relay.stall(Some(Step::Recipient));
        shop.send_with_address("shop.offer", who).await?;
        eventually("the relay is asked", || shop.relay.stalled() == 1).await
    };
    let ann = latest(&customer("ann"), "offer");
    offered(&shop, "ann").await?;
    shop.client.hold(&ann, &Command::new("cy", "test")).await?;
    paused(&shop, "ann").await?;
    offered(&shop, "bo").await?;
    shop.client.deactivate("offer", Deactivation::Hold, "cy").await?;
    paused(&shop, "bo").await?;
    shop.server.kill_and_restart().await?;
    shop.client = shop.server.client()?;
    ensure!(shop.relay.received().is_empty());

    shop.client.activate("offer", "cy").await?;
    shop.wait_until_settled("bo", "offer").await?;
    ensure!(execution(&shop.client, &customer("ann"), "offer").await?.owed.len() == 1);
    shop.client.resume(&ann, &Command::new("cy", "test")).await?;
    shop.wait_until_settled("ann", "offer").await?;
    ensure!(shop.relay.received().len() == 2, "{:?}", shop.relay.received());

    offered(&shop, "di").await?;
    shop.client.deactivate("offer", Deactivation::Drop, "cy").await?;
    shop.relay.stall(None);
    ensure_contains(
        &shop.wait_until_settled("di", "offer").await?,
        "withdrawn: the journey was deactivated",
    )?;
    ensure!(shop.relay.received().len() == 2, "{:?}", shop.relay.received());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_purchase_during_a_hold_withdraws_the_paused_reminder() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    publish(&shop.client, CART_JOURNEY).await?;
    shop.relay.stall(Some(Step::Recipient));
    shop.send_with_address("shop.left", "ann").await?;
    eventually("the relay is asked", || shop.relay.stalled() == 1).await?;
    let ann = latest(&customer("ann"), "cart");
    shop.client.hold(&ann, &Command::new("cy", "test")).await?;
    // Queued signals are processed one at a time after the resume. A long queue gives the reminder
    // a chance to wrongly overtake the purchase.
    for _ in 0..30 {
        shop.send_with_address("shop.looked", "ann").await?;
    }
    shop.send_with_address("shop.paid", "ann").await?;
    shop.client.resume(&ann, &Command::new("cy", "test")).await?;
    shop.relay.stall(None);
    until_execution(&shop.client, &customer("ann"), "cart", "has exited", |e| e.ended_at.is_some())
        .await?;
    shop.wait_until_settled("ann", "cart").await?;
    let got = shop.subjects("ann@example.org");
    ensure!(got == ["Goodbye", "Terms"], "{got:?}");
    Ok(())
}

const CHANNELS_JOURNEY: &str = r#"
journey: channels
entry: [{ on: shop.left }]
exit: [{ on: shop.paid }]
reentry: { mode: after_exit }
stages:
  - stage: told
    enter:
      - call: { to: sms, who: "{{ customer.id }}" }
      - webhook: { to: push, body: { who: "{{ customer.id }}" } }
      - webhook: { to: crm, body: { who: "{{ customer.id }}" } }
    transitions: [{ to: done, on: shop.done }]
  - { stage: done, end: done }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_and_webhooks_that_the_policy_names_are_checked_like_email() -> Result<()> {
    let shop = Shop::open(Setup::default()).await?;
    let push = Hook::listen(b"").await?;
    let crm = Hook::listen(b"").await?;
    for (name, hook) in [("push", &push), ("crm", &crm)] {
        let endpoint =
            Endpoint { name: name.into(), url: hook.url().into(), ..Endpoint::default() };
        shop.client.put_endpoint(endpoint, "test").await?;
    }
    publish(&shop.client, CHANNELS_JOURNEY).await?;
    let policy = shop.server.scratch().join("contact.yaml");
    std::fs::write(
        &policy,
        "channels: [push]\ncaps: [{ of: sms, at_most: 1, within: 1d }, { of: emails, at_most: 1, within: 1d }]",
    )?;
    let put = shop.run(&["contact", "put", &policy.display().to_string()]).await?;
    ensure_contains(&put, "did you mean `email`?")?;
    ensure!(!put.contains("`sms`") && !put.contains("`push`"), "{put}");

    // No worker runs yet, so every call waits.
    for who in ["pays", "quits", "blocked", "stays"] {
        shop.send_with_address("shop.left", who).await?;
    }
    shop.send_with_address("shop.paid", "pays").await?;
    shop.send_with_attributes("email.unsubscribed", "quits", json!({})).await?;
    shop.send_with_attributes("crm.changed", "blocked", json!({ "phone": "+1 555 010 0200" }))
        .await?;
    shop.run(&["suppression", "add", "+1-555-010-0200"]).await?;
    let texted: Arc<Mutex<Vec<String>>> = Arc::default();
    let log = texted.clone();
    let worker = tokio::spawn(shop.client.worker(["sms"]).run(move |call| {
        log.lock().expect("no panic").push(call.customer.unwrap_or_default().value);
        async { Ok(json!({})) }
    }));
    for (who, reason) in [
        ("pays", "withdrawn"),
        ("quits", "unsubscribed"),
        ("blocked", "suppression list"),
        ("stays", "200"),
    ] {
        ensure_contains(&shop.wait_until_settled(who, "channels").await?, reason)?;
    }
    ensure!(
        push.received().len() == 1 && crm.received().len() == 4,
        "{:?} {:?}",
        push.received(),
        crm.received()
    );

    shop.send_with_address("shop.done", "stays").await?;
    shop.send_with_address("shop.left", "stays").await?;
    ensure_contains(&shop.wait_until_settled("stays", "channels").await?, "at most 1")?;
    shop.client.put_contact_policy(&current_quiet_hours("sms")?, "test").await?;
    shop.send_with_address("shop.left", "asleep").await?;
    until_execution(&shop.client, &customer("asleep"), "channels", "waits", |e| {
        e.owed.iter().any(|o| o.next.is_some())
    })
    .await?;
    worker.abort();
    ensure!(*texted.lock().expect("no panic") == ["stays"]);
    Ok(())
}

const COMPLAINT_JOURNEY: &str = r#"
journey: complaint
entry: [{ on: desk.filed }]
stages:
  - stage: filed
    enter:
      - email: { to: support@example.com, subject: Fixed, html: "<a href='https://example.com/'>x</a>" }
      - email: { to: "{{ customer.manager }}", subject: Computed, text: x, internal: true }
    transitions: [{ to: moved, on: [email.sent, email.opened] }]
  - { stage: moved, end: moved }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn internal_email_bypasses_customer_consent_tracking_and_caps() -> Result<()> {
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    let shop = Shop::open(setup).await?;

    let undeclared =
        shop.client.validate(&COMPLAINT_JOURNEY.replace(", internal: true", "")).await?;
    ensure_contains(&format!("{undeclared:?}"), "looks like a staff address")?;

    publish(&shop.client, COMPLAINT_JOURNEY).await?;
    publish(&shop.client, OFFER_JOURNEY).await?;
    shop.client.put_contact_policy("caps: [{ of: email, at_most: 1, within: 1d }]", "test").await?;
    for (who, unsubscribed) in [("ann", true), ("bo", false)] {
        shop.send_with_attributes(
            "desk.filed",
            who,
            json!({ "manager": "cy@example.com", "unsubscribed": unsubscribed }),
        )
        .await?;
        shop.wait_until_settled(who, "complaint").await?;
        ensure!(execution(&shop.client, &customer(who), "complaint").await?.stage == "filed");
    }

    let got = shop.relay.received();
    ensure!(got.len() == 4, "{got:?}");
    for mail in got {
        ensure!(
            mail.header("List-Unsubscribe").is_empty()
                && !mail.part("text/html").contains("/mail/"),
            "{}",
            mail.raw
        );
    }

    ensure!(
        shop.send_offer("bo", "bo@example.org").await?,
        "staff mail used up the customer's cap"
    );
    ensure!(!shop.send_offer("bo", "bo@example.org").await?);
    Ok(())
}
