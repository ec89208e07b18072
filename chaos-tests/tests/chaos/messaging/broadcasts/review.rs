//! A broadcast's review is accurate: exactly the people whom it counts are emailed.

use super::{
    SEND_COMMAND, addresses, open_shop_with_members, prepare, recipients, run, set_attributes,
    setup, signal, until_broadcast, wait_until_sent, words,
};
use crate::cluster::handovers::wait_until_all_settled;
use crate::support::mailing::Shop;
use crate::support::{ensure_contains, publish, send};
use anyhow::{Result, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::{Value, json};
use sojourn_chaos_tests::process::Server;
use sojourn_chaos_tests::scale::scaled;
use std::collections::BTreeMap;

const RECEIPT_JOURNEY: &str = r#"
journey: receipt
entry: [{ on: shop.paid }]
stages:
  - { stage: paid, end: done, enter: [{ email: { to: "{{ customer.email }}", subject: Receipt, text: x, required: true } }] }
"#;
const WELCOME_JOURNEY: &str = r#"
journey: welcome
entry: [{ on: crm.invited }]
stages:
  - { stage: new, end: done, enter: [{ email: { to: "{{ customer.email }}", template: news } }] }
"#;
const PERSONAL_TEMPLATE: &str =
    "Subject: News for {{ customer.name }}\n\n[Unsubscribe](unsubscribe:)\n";

/// The counts of a review's `excluded` or `notes`, by code.
fn by_code(rows: &Value) -> Value {
    let rows = rows.as_array().into_iter().flatten();
    Value::from_iter(
        rows.map(|row| (row["code"].as_str().unwrap_or_default(), row["count"].clone())),
    )
}

/// Adds a member. `obstacle` is the code of the reason why they cannot be emailed, or empty.
async fn add(shop: &Shop, n: usize, to: &str, obstacle: &str) -> Result<()> {
    let who = format!("crm={n}");
    let cli = shop.server.commands();
    let mut attributes = json!({ "plan": "pro", "email": to, "seats": 0 });
    if obstacle != "missing_value" {
        attributes["name"] = json!(n.to_string());
    }
    match obstacle {
        "no_address" => attributes["email"] = json!(["none", "a..b@example.org"][n % 2]),
        "unsubscribed" => attributes["unsubscribed"] = json!(true),
        "unrenderable" => attributes["language"] = json!("de"),
        _ => {}
    }
    set_attributes(&shop.client, &who, attributes).await?;
    match obstacle {
        "cap" => send(&shop.client, signal("shop.paid", "paid", &who)).await.map(drop),
        "suppressed" => run(&cli, 0, &format!("suppression add {to}")).await.map(drop),
        "topic" => {
            run(&cli, 0, &format!("customer unsubscribe {who} --topic letters")).await.map(drop)
        }
        _ => Ok(()),
    }
}

/// `SOJOURN_LOAD` multiplies the seeds.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_relay_gets_exactly_the_members_whom_the_review_counts() -> Result<()> {
    for seed in 0..scaled(2) as u64 {
        let mut random = StdRng::seed_from_u64(seed);
        let is_once = seed % 2 == 0;
        let (shop, cli) = open_shop_with_members(setup(), 0).await?;
        let client = &shop.client;
        publish(client, RECEIPT_JOURNEY).await?;
        client.put_template("news", PERSONAL_TEMPLATE, None, "ann").await?;
        let broken = "Subject: {{ 1 | divided_by: customer.seats }}\n\nx";
        client.put_template("news.de", broken, None, "ann").await?;
        let postpone = random.random_bool(0.5);
        let policy = format!(
            "topics: [{{ topic: letters }}]\ncaps: [{{ of: email, at_most: 1, within: 2d, postpone: {postpone} }}]"
        );
        client.put_contact_policy(&policy, "ann").await?;

        let mut expected = Vec::new();
        let mut excluded = BTreeMap::<&str, u64>::new();
        let obstacles = [
            "",
            "cap",
            "missing_value",
            "unrenderable",
            "no_address",
            "unsubscribed",
            "suppressed",
            "topic",
        ];
        for n in 0..40 {
            let kind = random.random_range(0..14_usize).saturating_sub(6);
            // Only the first four kinds of member share addresses, because the other exclusions
            // would affect everyone at an address.
            let to = super::address(if kind < 4 { random.random_range(100..112) } else { n });
            let written = if random.random_bool(0.3) { to.to_uppercase() } else { to.clone() };
            add(&shop, n, &written, obstacles[kind]).await?;
            match obstacles[kind] {
                "" if is_once && expected.contains(&to) => {
                    *excluded.entry("shared_address").or_default() += 1
                }
                "" => expected.push(to),
                code => *excluded.entry(code).or_default() += 1,
            }
        }
        wait_until_all_settled(client).await?;
        let receipts = shop.relay.count();

        let line = format!(
            "{SEND_COMMAND} --topic letters{}",
            if is_once { "" } else { " --per-customer" }
        );
        let review = cli.json(&words(&line)).await?;
        ensure!(
            review["reached"] == expected.len() && by_code(&review["excluded"]) == json!(excluded),
            "seed {seed}: expected {excluded:?}, found {review}"
        );
        run(&cli, 0, &format!("{line} --at-most 40")).await?;
        // Emails that cannot be rendered are retried for some minutes.
        let retried: u64 = obstacles[2..4].iter().filter_map(|code| excluded.get(code)).sum();
        until_broadcast(client, "the others have results", |_, c| {
            c.sent >= expected.len() as u64 && c.waiting <= retried
        })
        .await?;
        let mut got = Vec::from_iter(
            shop.relay.received()[receipts..].iter().map(|mail| mail.to.to_lowercase()),
        );
        got.sort();
        expected.sort();
        ensure!(got == expected, "seed {seed}: {got:?}, not {expected:?}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_review_accounts_for_a_cap_that_would_postpone_a_broadcast_too_long() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup(), 2).await?;
    let client = &shop.client;
    publish(client, RECEIPT_JOURNEY).await?;
    publish(client, WELCOME_JOURNEY).await?;
    send(client, signal("shop.paid", "paid", "email=c0@example.org")).await?;
    wait_until_all_settled(client).await?;
    let cap = |rest: &str| format!("caps: [{{ of: email, at_most: 1, {rest} }}]");
    client.put_contact_policy(&cap("within: 2d"), "ann").await?;
    let show = "customer show email=c0@example.org";
    ensure_contains(&run(&cli, 0, show).await?, "cannot be emailed: over a frequency cap")?;
    let review = cli.json(&words("audience enrol pro welcome")).await?;
    ensure!(review["reached"] == 2 && by_code(&review["notes"]) == json!({ "cap": 1 }), "{review}");
    let file = shop.server.scratch().join("people.csv").display().to_string();
    std::fs::write(&file, "email\nc0@example.org\nc1@example.org\nnew@example.org\n")?;
    let enrol = ["customer", "enrol", "welcome", &file, "--dry-run"];
    ensure!(cli.json(&enrol).await?["contacted"] == 2);

    client.put_contact_policy(&cap("within: 12h, postpone: true"), "ann").await?;
    ensure_contains(&run(&cli, 0, show).await?, "can be emailed from")?;
    let review = cli.json(&words(SEND_COMMAND)).await?;
    ensure!(
        review["reached"] == 2 && by_code(&review["notes"]) == json!({ "delayed": 1 }),
        "{review}"
    );

    client.put_contact_policy(&cap("within: 2d, postpone: true"), "ann").await?;
    ensure!(cli.json(&words(SEND_COMMAND)).await?["reached"] == 1);
    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 2")).await?;
    let counts = wait_until_sent(client).await?;
    ensure!((counts.sent, counts.skipped) == (1, 1), "{counts:?}");
    ensure!(recipients(&shop.relay) == addresses(0..2));

    ensure!(cli.json(&enrol).await?["contacted"] == 3);
    client.put_template("news", PERSONAL_TEMPLATE, None, "ann").await?;
    ensure!(cli.json(&enrol).await?["contacted"] == 0);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_is_reached_without_a_relay() -> Result<()> {
    let server = Server::start(setup()).await?;
    prepare(&server.client()?, 2).await?;
    let review = server.commands().json(&words(SEND_COMMAND)).await?;
    ensure!(
        review["reached"] == 0 && by_code(&review["excluded"]) == json!({ "no_relay": 2 }),
        "{review}"
    );
    let refusal = run(&server.commands(), 1, &format!("{SEND_COMMAND} --at-most 2")).await?;
    ensure_contains(&refusal, "sojourn relay put")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn readers_get_the_closest_language_and_unusable_values_are_noted() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup(), 0).await?;
    for tag in ["fr-BE", "fr-FR", "pt-BR", "zh", "zh-TW", "en-GB", "sr-Cyrl"] {
        let name = format!("news.{tag}");
        let text = format!("Subject: {tag}\n\nx");
        shop.client.put_template(&name, &text, None, "ann").await?;
    }
    let readers = [
        ("fr", "fr-FR"),
        ("fr-CA", "fr-FR"),
        ("fr-BE", "fr-BE"),
        ("pt", "pt-BR"),
        ("zh-Hant", "zh-TW"),
        ("zh-HK", "zh-TW"),
        ("zh-CN", "zh"),
        ("en-US", "News"),
        ("sr-Latn", "News"),
        ("German", "News"),
    ];
    for (n, (language, _)) in readers.iter().enumerate() {
        let zone = ["Tokyo time", ""].get(n).copied().unwrap_or("Asia/Tokyo");
        let attributes = json!({ "plan": "pro", "language": language, "timezone": zone });
        set_attributes(&shop.client, &format!("email=c{n}@example.org"), attributes).await?;
    }
    let twin = json!({ "plan": "pro", "email": "c9@example.org", "time_zone": "UTC" });
    set_attributes(&shop.client, "crm=twin", twin).await?;
    let local = format!("{SEND_COMMAND} --per-customer --at 2099-01-05T09:00 --local");
    let review = cli.json(&words(&local)).await?;
    let notes =
        json!({ "unusable_zone": 1, "no_zone": 1, "unusable_language": 1, "shared_address": 1 });
    ensure!(review["reached"] == 11 && by_code(&review["notes"]) == notes, "{review}");

    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 11 --wait")).await?;
    let mut mails = shop.relay.received();
    mails.sort_by_key(|mail| mail.to.clone());
    let subjects = Vec::from_iter(mails.iter().map(|mail| mail.header("Subject")));
    ensure!(subjects == readers.map(|(_, subject)| subject), "{subjects:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reviews_count_postponed_messages_and_values_that_a_journey_prints() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup(), 1).await?;
    let client = &shop.client;
    let who = "email=c0@example.org";
    publish(
        client,
        &WELCOME_JOURNEY.replace("template: news", "subject: 'Hi {{ customer.name }}', text: x"),
    )
    .await?;
    let review = cli.json(&words("audience enrol pro welcome")).await?;
    ensure!(by_code(&review["notes"]) == json!({ "missing_value": 1 }), "{review}");

    publish(client, RECEIPT_JOURNEY).await?;
    publish(client, WELCOME_JOURNEY).await?;
    let policy = "caps: [{ of: email, at_most: 1, within: 20h, postpone: true }]";
    client.put_contact_policy(policy, "ann").await?;
    send(client, signal("shop.paid", "paid", who)).await?;
    wait_until_all_settled(client).await?;
    ensure!(cli.json(&words(SEND_COMMAND)).await?["reached"] == 1);
    send(client, signal("crm.invited", "invited", who)).await?;
    super::until("the welcome takes the next place", super::WAIT_TIMEOUT, async || {
        let review = cli.json(&words(SEND_COMMAND)).await?;
        Ok((by_code(&review["excluded"]) == json!({ "cap": 1 })).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shared_address_gets_one_email_whichever_way_its_members_are_merged() -> Result<()> {
    for (from, into) in [(101, 102), (102, 101)] {
        let (shop, cli) = open_shop_with_members(setup(), 0).await?;
        run(&cli, 0, "identity put crm email").await?;
        for n in 101..104 {
            add(&shop, n, "c0@example.org", "").await?;
        }
        run(&cli, 0, "sending pause --reason test").await?;
        run(&cli, 0, &format!("{SEND_COMMAND} --at-most 3")).await?;
        until_broadcast(&shop.client, "one has entered", |_, c| c.entered == 1).await?;
        for (from, into) in [(from, into), (into, 103)] {
            run(&cli, 0, &format!("customer merge crm={from} --into crm={into} --reason test"))
                .await?;
        }
        run(&cli, 0, "sending resume").await?;
        wait_until_sent(&shop.client).await?;
        ensure!(recipients(&shop.relay) == addresses([0]));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_who_switch_to_a_shared_address_before_sending_cause_no_duplicate() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup(), 0).await?;
    run(&cli, 0, "identity put crm email").await?;
    for n in 11..17 {
        add(&shop, n, &format!("c{n}@example.org"), "").await?;
    }
    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 6 --rate 1")).await?;
    until_broadcast(&shop.client, "one is sent", |_, c| c.sent > 0).await?;
    let taken = recipients(&shop.relay).remove(0);
    for n in 11..14 {
        add(&shop, n, &taken, "").await?;
        let listed = n + 3;
        let unlisted = n + 100;
        add(&shop, unlisted, &taken, "").await?;
        let merge = format!("customer merge crm={listed} --into crm={unlisted} --reason test");
        run(&cli, 0, &merge).await?;
    }
    wait_until_sent(&shop.client).await?;
    let got = recipients(&shop.relay);
    ensure!(got.windows(2).all(|pair| pair[0] != pair[1]), "{got:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shared_address_gets_no_copy_from_a_waiting_email_or_a_follow_up() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup(), 0).await?;
    run(&cli, 0, "identity put crm email").await?;
    for (n, to) in [(10, 0), (11, 0), (12, 2), (13, 3), (14, 4)] {
        add(&shop, n, &super::address(to), "").await?;
    }
    run(&cli, 0, "sending pause --reason test").await?;
    run(&cli, 0, &format!("{SEND_COMMAND} --at-most 5")).await?;
    until_broadcast(&shop.client, "four have entered", |_, c| c.entered == 4).await?;
    add(&shop, 12, "c0@example.org", "").await?;
    // The merged customer keeps the address of `crm=13`. The broadcast reserved it for that record,
    // so it must still get one email.
    run(&cli, 0, "customer merge crm=14 --into crm=13 --reason test").await?;
    run(&cli, 0, "sending resume").await?;
    wait_until_sent(&shop.client).await?;
    let got = recipients(&shop.relay);
    ensure!(got == addresses([0, 3]), "{got:?}");

    add(&shop, 12, "c5@example.org", "").await?;
    add(&shop, 15, "c3@example.org", "").await?;
    let again = "broadcast send again --audience missed --template news";
    for (when, reached) in [
        ("happened(email.sent, signal.data.journey == 'broadcast.news')", 2),
        ("!happened(email.sent)", 1),
        ("!happened(email.sent, signal.data.template == 'news')", 1),
        ("happened(email.sent, signal.data.template == 'news') == false", 1),
        ("!happened(email.sent, signal.data.journey == 'broadcast.news')", 1),
    ] {
        let missed = json!({ "audience": "missed", "when": when }).to_string();
        shop.client.put_audience(&missed, None, "ann").await?;
        let review = cli.json(&words(again)).await?;
        ensure!(review["reached"] == reached, "{when}: {review}");
    }
    run(&cli, 0, &format!("{again} --at-most 3 --wait")).await?;
    let got = recipients(&shop.relay);
    ensure!(got == addresses([0, 3, 5]), "{got:?}");
    Ok(())
}

const BRANCHES_JOURNEY: &str = r#"
journey: upsell
entry: [{ on: crm.invited }]
stages:
  - stage: sorted
    transitions:
      - { to: waiting, when: customer.seats == 1 }
      - { to: watched, when: customer.seats == 2 }
      - { to: ignored, when: customer.seats == 3 }
  - { stage: waiting, transitions: [{ to: offered, after: 1d }] }
  - { stage: watched, transitions: [{ to: ignored, after: 1d }] }
  - { stage: offered, end: done, enter: [{ email: { to: "{{ customer.email }}", template: news } }] }
  - { stage: ignored, end: lost }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_enrolments_review_follows_the_branch_that_each_member_takes() -> Result<()> {
    let (shop, cli) = open_shop_with_members(setup(), 3).await?;
    publish(&shop.client, BRANCHES_JOURNEY).await?;
    for n in 0..3 {
        set_attributes(&shop.client, &format!("email=c{n}@example.org"), json!({ "seats": n + 1 }))
            .await?;
    }
    let review = cli.json(&words("audience enrol pro upsell")).await?;
    ensure!(
        review["reached"] == 3 && by_code(&review["notes"]) == json!({ "no_message": 2 }),
        "{review}"
    );
    Ok(())
}
