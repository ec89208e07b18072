//! Ordinary campaigns, built as the console builds them. Each test compares who got which email, or
//! who is in an audience, with what the marketer meant.

use crate::journeys::batches::words;
use crate::support::mailing::{Shop, eventually};
use crate::support::{now, publish, send, until_execution};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use sojourn_client::wire::{self, ListAudienceMembersRequest};
use sojourn_client::{Identifier, Signal};
use std::collections::BTreeMap;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(60);
const DAY_MICROS: i64 = 86_400_000_000;
const MEANINGS: &str = "
signals:
  - type: shop.order
    means: { order.placed: { order: signal.data.id, total: double(signal.data.total), items: signal.data.items } }
";
const WITH_LINK: &str =
    "Subject: Question\n\n[Stay](https://shop.example/) or [leave](unsubscribe:).\n";
const WITHOUT_LINK: &str = "Subject: Notice\n\nHello. [Leave](unsubscribe:).\n";

fn address(who: &str) -> String {
    format!("{who}@example.org")
}

fn key(who: &str) -> Identifier {
    Identifier::new("email", address(who))
}

async fn open_shop() -> Result<Shop> {
    let setup = Setup::default()
        .env("SOJOURN_EMAIL__TRACKING", "true")
        .env("SOJOURN_LISTEN__PUBLIC_URL", "http://localhost");
    let shop = Shop::open(setup).await?;
    shop.client.put_meanings(MEANINGS, "ann").await?;
    shop.client.put_template("question", WITH_LINK, None, "ann").await?;
    shop.client.put_template("notice", WITHOUT_LINK, None, "ann").await?;
    Ok(shop)
}

async fn tell(shop: &Shop, who: &str, kind: &str, data: Value, days_ago: i64) -> Result<()> {
    let time = jiff::Timestamp::from_microsecond(now() - days_ago * DAY_MICROS)?;
    let signal = Signal::new(kind).customer("email", address(who)).time(time).data(&data)?;
    send(&shop.client, signal).await.map(drop)
}

async fn order(shop: &Shop, who: &str, id: u32, product: &str, days_ago: i64) -> Result<()> {
    let data = json!({ "id": id, "total": 20, "items": [{ "name": product }] });
    tell(shop, who, "shop.order", data, days_ago).await
}

async fn subscribe(shop: &Shop, readers: &[&str]) -> Result<()> {
    for who in readers {
        tell(shop, who, "email.subscribed", json!({}), 0).await?;
    }
    Ok(())
}

async fn until_ended(shop: &Shop, who: &str, journey: &str) -> Result<()> {
    let is_done = |run: &wire::Execution| run.ended_at.is_some() && run.owed.is_empty();
    until_execution(&shop.client, &key(who), journey, "has ended", is_done).await.map(drop)
}

async fn click(shop: &Shop, who: &str) -> Result<()> {
    eventually("the email arrives", || !shop.subjects(&address(who)).is_empty()).await?;
    let mail = shop.relay.received().into_iter().rfind(|mail| mail.to == address(who));
    let html = mail.context("an email")?.part("text/html");
    let link = &html[html.find("/mail/c/").context("a tracked link")?..];
    http::get(shop.server.http_address(), link.split('"').next().unwrap_or_default())
        .await
        .map(drop)
}

async fn save_audience(shop: &Shop, name: &str, condition: &str) -> Result<()> {
    let text = format!("audience: {name}\nnew_customers: include\nwhen: {condition:?}\n");
    let saved = shop.client.put_audience(&text, None, "ann").await?;
    ensure!(saved.audience.is_some(), "{saved:?}");
    Ok(())
}

/// Waits until both an audience's list and its count show exactly these members, in order.
async fn until_members(shop: &Shop, name: &str, expected: &[&str]) -> Result<()> {
    let expected = Vec::from_iter(expected.iter().map(|who| address(who)));
    until(&format!("{name} has {expected:?}"), TIMEOUT, async || {
        let mut request =
            ListAudienceMembersRequest { name: name.to_owned(), ..Default::default() };
        let mut members = Vec::new();
        loop {
            let page = shop.client.audience_members(request.clone()).await?;
            members.extend(page.members.into_iter().map(|one| one.identifiers[0].value.clone()));
            request.page_token = page.next_page_token;
            if request.page_token.is_empty() {
                break;
            }
        }
        members.sort();

        let counted = shop.client.audience(name).await?.audience.context("the audience")?;
        let is_counted = counted.state() == wire::AudienceState::Ready
            && counted.members == expected.len() as u64;
        Ok((is_counted && members == expected).then_some(()))
    })
    .await
}

/// Publishes the correction that a journey's page offers.
async fn accept_correction(shop: &Shop, journey: &str, faults: usize) -> Result<()> {
    let offered = shop.client.ready_corrections(journey).await?;
    let [correction] = offered.as_slice() else { anyhow::bail!("{offered:?}") };
    ensure!(
        correction.own && !correction.edited && correction.faults.len() == faults,
        "{correction:?}"
    );

    publish(&shop.client, &correction.text).await?;
    ensure!(shop.client.ready_corrections("").await?.is_empty());
    Ok(())
}

const GREETING: &str = r#"
journey: greeting
entry: [{ on: shop.order }]
stages:
  - stage: choosing
    transitions: [{ to: again, when: happened("shop.order") }, { to: new, otherwise: true }]
  - { stage: again, enter: [{ email: { to: "{{ customer.email }}", subject: Welcome back, text: x } }], end: neutral }
  - { stage: new, enter: [{ email: { to: "{{ customer.email }}", subject: Welcome, text: x } }], end: neutral }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_first_time_buyer_is_not_greeted_as_a_repeat_buyer() -> Result<()> {
    let shop = open_shop().await?;
    subscribe(&shop, &["new", "old"]).await?;
    order(&shop, "old", 1, "Rug", 400).await?;
    publish(&shop.client, GREETING).await?;
    accept_correction(&shop, "greeting", 1).await?;

    for (who, id) in [("new", 2), ("old", 3), ("new", 4)] {
        order(&shop, who, id, "Rug", 0).await?;
        until_ended(&shop, who, "greeting").await?;
    }
    assert_eq!(shop.subjects(&address("new")), ["Welcome", "Welcome back"]);
    assert_eq!(shop.subjects(&address("old")), ["Welcome back"]);

    // A condition that is published later sees the signals from before.
    let visits = GREETING
        .replace("shop.order", "web.visit")
        .replace("happened(\"web.visit\")", "'earlier(web.visit, 7d)'");
    for (who, days_ago) in [("new", 30), ("new", 20), ("old", 30), ("old", 2)] {
        tell(&shop, who, "web.visit", json!({}), days_ago).await?;
    }
    publish(&shop.client, &visits.replace("greeting", "visits").replace("Welcome", "Hello"))
        .await?;
    for (who, subject) in [("new", "Hello"), ("old", "Hello back")] {
        tell(&shop, who, "web.visit", json!({}), 0).await?;
        until_ended(&shop, who, "visits").await?;
        assert_eq!(shop.subjects(&address(who))[0], subject);
    }
    Ok(())
}

/// Its exit rule tests the products of the order that started it, and nothing restarts it.
const REORDER: &str = r#"
journey: reorder
variables:
  trigger__items: { from: (signal.data.items), on: shop.order }
  order: { from: 'has(vars.order) ? vars.order : signal.data.id', on: shop.order }
entry:
  - on: shop.order
    where: (signal.data.items).map(item, item.name).exists(item, string(item).matches("(?i)^wool rug$"))
exit:
  - on: shop.order
    when: vars.trigger__items.map(item, item.name).exists(item, string(item).matches("(?i)^wool rug$"))
    outcome: converted
stages:
  - { stage: waiting, transitions: [{ to: reminded, on: clock.passed }] }
  - stage: reminded
    enter: [{ email: { to: "{{ customer.email }}", subject: "After order {{ vars.order }}", text: x } }]
    end: neutral
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reorder_reminder_follows_the_latest_order_of_its_product() -> Result<()> {
    let shop = open_shop().await?;
    publish(&shop.client, REORDER).await?;
    accept_correction(&shop, "reorder", 2).await?;

    for (who, id, product) in [
        ("twice", 1, "Wool rug"),
        ("twice", 2, "Wool Rug"),
        ("sofa", 3, "Wool rug"),
        ("sofa", 4, "Sofa"),
        ("other", 5, "Sofa"),
    ] {
        order(&shop, who, id, product, 0).await?;
    }
    for who in ["other", "twice", "sofa"] {
        tell(&shop, who, "clock.passed", json!({}), 0).await?;
    }
    for (who, subject) in [("twice", "After order 2"), ("sofa", "After order 3")] {
        until_ended(&shop, who, "reorder").await?;
        assert_eq!(shop.subjects(&address(who)), [subject]);
    }
    assert_eq!(shop.relay.count(), 2);
    Ok(())
}

const ASK_ONCE: &str = r#"
journey: ask
entry: [{ on: web.idle }]
stages:
  - stage: asked
    enter: [{ email: { to: "{{ customer.email }}", template: question } }]
    transitions:
      - { to: stays, on: email.clicked, where: signal.data.journey == "ask" }
      - { to: retired, after: 6s }
  - { stage: stays, end: converted }
  - { stage: retired, enter: [{ signal: { type: email.unsubscribed } }], end: lost }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn only_a_reader_who_was_really_asked_is_unsubscribed() -> Result<()> {
    let shop = open_shop().await?;
    let client = &shop.client;
    let variant = |name: &str, content: &str| {
        let renamed = ASK_ONCE
            .replace("journey: ask", &format!("journey: {name}"))
            .replace("\"ask\"", &format!("{name:?}"));
        renamed.replace("web.idle", &format!("web.{name}")).replace("template: question", content)
    };
    publish(client, ASK_ONCE).await?;
    publish(client, &variant("linkless", "template: notice")).await?;
    publish(client, &variant("plain", "subject: Plain, text: x")).await?;
    publish(client, &GREETING.replace("happened(\"shop.order\")", "first_order()")).await?;
    client.put_contact_policy("caps: [{ of: email, at_most: 1, within: 1d }]", "ann").await?;

    let readers = ["bounced", "capped", "clicks", "ignores", "linkless", "plain", "refuses"];
    subscribe(&shop, &readers).await?;
    order(&shop, "capped", 1, "Rug", 0).await?;
    until_ended(&shop, "capped", "greeting").await?;
    shop.run(&words("customer tracking email=refuses@example.org --decline")).await?;

    let journey_of =
        |who: &'static str| if ["linkless", "plain"].contains(&who) { who } else { "ask" };
    for who in readers {
        let kind = format!("web.{}", journey_of(who).replace("ask", "idle"));
        tell(&shop, who, &kind, json!({}), 0).await?;
    }
    click(&shop, "clicks").await?;
    eventually("the email arrives", || !shop.subjects(&address("bounced")).is_empty()).await?;
    tell(&shop, "bounced", "email.bounced", json!({ "hard": false }), 0).await?;
    for who in readers {
        until_ended(&shop, who, journey_of(who)).await?;
    }

    save_audience(&shop, "gone", "!subscriber()").await?;
    until_members(&shop, "gone", &["ignores"]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn did_not_click_selects_the_readers_who_could_have() -> Result<()> {
    let shop = open_shop().await?;
    let client = &shop.client;
    let sender = r#"
journey: send
entry: [{ on: web.send }]
stages:
  - { stage: sent, enter: [{ email: { to: "{{ customer.email }}", template: "{{ signal.data.email }}" } }], end: neutral }
"#;
    publish(client, sender).await?;
    subscribe(&shop, &["clicks", "ignores", "linkless", "refuses", "unsent"]).await?;
    shop.run(&words("customer tracking email=refuses@example.org --decline")).await?;
    save_audience(&shop, "before", "ignored(email.clicked, 30d)").await?;

    for who in ["clicks", "ignores", "linkless", "refuses"] {
        let email = if who == "linkless" { "notice" } else { "question" };
        tell(&shop, who, "web.send", json!({ "email": email }), 0).await?;
        until_ended(&shop, who, "send").await?;
    }
    click(&shop, "clicks").await?;
    until_members(&shop, "before", &["ignores"]).await?;

    // The old form keeps its meaning, until its correction is saved.
    save_audience(&shop, "after", r#"!happened("email.clicked")"#).await?;
    until_members(&shop, "after", &["ignores", "linkless", "refuses", "unsent"]).await?;
    let offered = client.audience("after").await?;
    ensure!(offered.faults.len() == 1, "{offered:?}");
    client.put_audience(&offered.corrected_text, None, "ann").await?;
    until_members(&shop, "after", &["ignores"]).await?;
    ensure!(client.audience("after").await?.faults.is_empty());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_subscribers_are_those_who_get_a_newsletter() -> Result<()> {
    let shop = open_shop().await?;
    subscribe(&shop, &["blocked", "leaves", "stays"]).await?;
    order(&shop, "unasked", 1, "Rug", 0).await?;
    save_audience(&shop, "everyone", "has(customer.email)").await?;
    save_audience(&shop, "subscribers", "subscriber()").await?;
    until_members(&shop, "subscribers", &["blocked", "leaves", "stays"]).await?;

    tell(&shop, "leaves", "email.unsubscribed", json!({}), 0).await?;
    let block = wire::Suppression {
        address: address("blocked"),
        reason: wire::SuppressionReason::HardBounce.into(),
        ..Default::default()
    };
    shop.client.add_suppressions(vec![block], "ann").await?;
    until_members(&shop, "subscribers", &["stays"]).await?;

    let newsletter =
        "broadcast send news --audience everyone --template question --at-most 4 --wait";
    shop.run(&words(newsletter)).await?;
    let recipients = Vec::from_iter(shop.relay.received().into_iter().map(|mail| mail.to));
    assert_eq!(recipients, [address("stays")]);

    // A journey's branch agrees, and both follow when the block is lifted.
    publish(&shop.client, &GREETING.replace("happened(\"shop.order\")", "subscriber()")).await?;
    for (who, id, stage) in [("blocked", 2, "new"), ("stays", 3, "again")] {
        order(&shop, who, id, "Rug", 0).await?;
        let is_there = |run: &wire::Execution| run.stage == stage;
        until_execution(&shop.client, &key(who), "greeting", stage, is_there).await?;
    }
    shop.run(&words("suppression remove blocked@example.org")).await?;
    until_members(&shop, "subscribers", &["blocked", "stays"]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn the_ready_journey_asks_and_retires_only_inactive_readers() -> Result<()> {
    let shop = open_shop().await?;
    let client = &shop.client;
    let readers = ["buyer", "buys", "clicks", "ignores", "moved_in", "untracked"];
    subscribe(&shop, &readers).await?;
    for who in readers {
        let sent = json!({ "journey": "broadcast.old", "tracked": who != "untracked" });
        let first_contact = if who == "moved_in" { "web.visit" } else { "email.sent" };
        tell(&shop, who, first_contact, sent.clone(), 200).await?;
        tell(&shop, who, "email.sent", sent, 20).await?;
    }
    order(&shop, "buyer", 1, "Rug", 30).await?;

    let answers = BTreeMap::from([("website".to_owned(), "https://shop.example/".to_owned())]);
    client.create_ready_journey("inactive_readers", answers, "", "ann").await?;
    let draft = client.draft("inactive_readers").await?.context("the draft")?;
    publish(client, &draft.text.replace("after: 14d", "after: 6s")).await?;
    until_members(&shop, "inactive_readers", &["buys", "clicks", "ignores"]).await?;

    shop.run(&words("audience enrol inactive_readers inactive_readers --at-most 3 --wait")).await?;
    eventually("three readers are asked", || shop.relay.count() == 3).await?;
    click(&shop, "clicks").await?;
    order(&shop, "buys", 2, "Rug", 0).await?;
    until_ended(&shop, "ignores", "inactive_readers").await?;
    let has_timed_out = |run: &wire::Execution| run.timers.len() < 2;
    until_execution(client, &key("buys"), "inactive_readers", "has timed out", has_timed_out)
        .await?;

    save_audience(&shop, "gone", "!subscriber()").await?;
    until_members(&shop, "gone", &["ignores"]).await?;
    assert_eq!(shop.relay.count(), 3);
    Ok(())
}
