//! A connected shop fills in its customers' names and consent, and an opt-out without an address
//! raises an alert.

mod screening;
mod unclear_consent;

use crate::compatibility::recordings;
use crate::compatibility::upgrade::finish_upgrade;
use crate::support::mailing::{Shop, eventually};
use crate::support::senders::post;
use crate::support::{ensure_contains, now, publish};
use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ring::hmac;
use serde_json::{Value, json};
use sojourn_chaos_tests::process::Setup;
use sojourn_chaos_tests::wait::until;
use std::time::Duration;

const SECRET: &str = "0123456789abcdef";
const WELCOME_JOURNEY: &str = r#"
journey: welcome
entry: [{ on: email.subscription.started }]
stages:
  - stage: welcomed
    enter: [{ email: { to: "{{ customer.email }}", subject: Welcome, text: Hello } }]
    end: done
"#;

/// A topic, how many minutes ago it happened, and its body.
type ShopifyEvent = (&'static str, i64, Value);

async fn run_json(shop: &Shop, line: &str) -> Result<Value> {
    shop.server.commands().json(&Vec::from_iter(line.split(' '))).await
}

/// Starts a server with this preset connected, and returns the hook's URL too.
async fn connect(preset: &str) -> Result<(Shop, String)> {
    connect_with_identifiers(preset, &[&format!("{preset}_id")]).await
}

/// Like [`connect`], with these identifiers linked before `email`.
async fn connect_with_identifiers(preset: &str, names: &[&str]) -> Result<(Shop, String)> {
    let shop = Shop::open(Setup::default().env("VENDOR", SECRET)).await?;
    shop.run(&[&["identity", "put"][..], names, &["email"][..]].concat()).await?;
    let add =
        format!("integration put {preset} --only incoming --credential-env webhook_secret=VENDOR");
    let url = run_json(&shop, &add).await?["hook_url"].as_str().context("no URL")?.to_owned();
    Ok((shop, url))
}

fn signature(text: &str) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, SECRET.as_bytes());
    BASE64_STANDARD.encode(hmac::sign(&key, text.as_bytes()))
}

fn minutes_before(start: i64, minutes: i64) -> String {
    jiff::Timestamp::from_microsecond(start - minutes * 60_000_000).unwrap_or_default().to_string()
}

/// Delivers an event twice.
async fn deliver(url: &str, start: i64, (topic, age, body): &ShopifyEvent) -> Result<()> {
    let signed = signature(&body.to_string());
    let time = minutes_before(start, *age);
    let headers = [
        ("x-shopify-topic", *topic),
        ("x-shopify-event-id", signed.as_str()),
        ("x-shopify-triggered-at", time.as_str()),
        ("x-shopify-hmac-sha256", signed.as_str()),
    ];
    for _retry in 0..2 {
        let response = post(url, &headers, body).await?.with_status(200)?;
        ensure!(!response.body.contains("\"error\""), "{response:?}");
    }
    Ok(())
}

/// Three events about one person, oldest first, with the name and consent that they must leave.
fn histories(id: usize, start: i64) -> [([ShopifyEvent; 3], &'static str); 4] {
    let address = |id: usize| format!("c{id}@example.org");
    let account = |id, age, name: &str| -> ShopifyEvent {
        ("customers/update", age, json!({ "id": id, "email": address(id), "first_name": name }))
    };
    let order = |id, age| -> ShopifyEvent {
        let order = json!({
            "id": id, "email": address(id), "buyer_accepts_marketing": true,
            "customer": { "id": id, "email": address(id) }, "billing_address": { "first_name": "Bob" },
        });
        ("orders/create", age, order)
    };
    let consent = |id, age, state: &str| -> ShopifyEvent {
        let consent = json!({ "state": state, "consent_updated_at": minutes_before(start, age) });
        let body = json!({ "customer_id": id, "email_address": address(id), "email_marketing_consent": consent });
        ("customers_email_marketing_consent/update", age, body)
    };

    let [buyer, waiting, left, returned] = [id, id + 1, id + 2, id + 3];
    [
        ([account(buyer, 9, "Ann"), account(buyer, 6, "Anna"), order(buyer, 3)], "Anna subscribed"),
        (
            [consent(waiting, 9, "pending"), order(waiting, 6), account(waiting, 3, "")],
            "Bob pending",
        ),
        (
            [consent(left, 9, "pending"), consent(left, 6, "unsubscribed"), order(left, 3)],
            "Bob opted_out",
        ),
        (
            [
                consent(returned, 9, "unsubscribed"),
                consent(returned, 6, "subscribed"),
                account(returned, 3, "Cy"),
            ],
            "Cy subscribed",
        ),
    ]
}

async fn name_and_consent(shop: &Shop, id: usize) -> Result<String> {
    let customer = run_json(shop, &format!("customer show shopify_id={id}")).await?;
    let name = customer["attributes"]["first_name"]["value"].as_str().unwrap_or_default();
    Ok(format!("{name} {}", customer["consent"]["state"].as_str().unwrap_or_default()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shops_customers_get_their_names_and_consent_from_repeated_and_swapped_events()
-> Result<()> {
    let (shop, url) = connect("shopify").await?;
    publish(&shop.client, WELCOME_JOURNEY).await?;
    let start = now();

    for (first_id, order) in [(10, [0, 1, 2]), (20, [2, 1, 0]), (30, [1, 2, 0])] {
        for (id, (events, expected)) in (first_id..).zip(histories(first_id, start)) {
            for position in order {
                deliver(&url, start, &events[position]).await?;
            }
            let found = name_and_consent(&shop, id).await?;
            ensure!(found == expected, "{found} instead of {expected}, in the order {order:?}");
        }
    }
    for address in ["c10@example.org", "c20@example.org", "c13@example.org", "c23@example.org"] {
        eventually(address, || shop.subjects(address) == ["Welcome"]).await?;
    }
    ensure!(
        shop.subjects("c11@example.org").is_empty() && shop.subjects("c12@example.org").is_empty()
    );

    // An edit in the shop does not bring back the name of someone who was erased.
    shop.run(&["customer", "erase", "shopify_id=10", "--reason", "asked", "--yes"]).await?;
    let edit = json!({ "id": 10, "email": "c10@example.org", "first_name": "Annie" });
    deliver(&url, now(), &("customers/update", 0, edit)).await?;
    ensure!(name_and_consent(&shop, 10).await? == " not_asked");

    run_json(&shop, "integration put shopify --set profiles=false").await?;
    let edit = json!({ "id": 20, "email": "c20@example.org", "first_name": "Annie" });
    deliver(&url, now(), &("customers/update", 0, edit)).await?;
    ensure!(name_and_consent(&shop, 20).await? == "Anna subscribed");
    Ok(())
}

async fn import(shop: &Shop, rows: &str) -> Result<()> {
    let file = shop.server.scratch().join("customers.csv");
    std::fs::write(&file, rows)?;
    shop.run(&["customer", "import", &file.display().to_string(), "--yes"]).await.map(drop)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_blank_answer_suppresses_an_incoming_address_unless_the_hook_can_report_consent()
-> Result<()> {
    let (shop, url) = connect("shopify").await?;
    let rows = "shopify_id,email,Accepts Email Marketing\n\
        1,c1@example.org,\n2,c2@example.org,\n3,c3@example.org,yes\n";
    import(&shop, rows).await?;
    let is_suppressed_by_edit = async |id: usize| -> Result<bool> {
        let address = format!("c{id}@example.org");
        let edit = json!({ "id": id, "email": address });
        deliver(&url, now(), &("customers/update", 0, edit)).await?;
        Ok(shop.run(&["suppression", "list"]).await?.contains(&address))
    };

    ensure!(!is_suppressed_by_edit(1).await?);
    ensure!(name_and_consent(&shop, 1).await? == " no_consent");

    run_json(&shop, "integration put shopify --set profiles=false").await?;
    ensure!(is_suppressed_by_edit(2).await?);
    ensure!(!is_suppressed_by_edit(3).await?);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn a_profile_does_not_replace_a_users_own_phone_number() -> Result<()> {
    let (shop, url) = connect_with_identifiers("shopify", &["user_id", "shopify_id"]).await?;
    import(&shop, "user_id,email,phone\nu1,c1@example.org,+14155550101\n").await?;

    // The first event also links the shop's customer to the user. The second customer is no user.
    for (id, sent, expected) in [
        (1, "+14155550102", "+14155550101"),
        (1, "+14155550103", "+14155550101"),
        (2, "+14155550104", "+14155550104"),
        (2, "+14155550105", "+14155550105"),
    ] {
        let edit = json!({
            "id": id, "email": format!("c{id}@example.org"), "phone": sent,
            "sms_marketing_consent": { "state": "subscribed" },
        });
        deliver(&url, now(), &("customers/update", 0, edit)).await?;

        let customer = run_json(&shop, &format!("customer show shopify_id={id}")).await?;
        ensure!(customer["attributes"]["phone"]["value"] == expected, "{sent}: {customer}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_opt_out_raises_an_alert_that_outlasts_a_restart_until_its_address_arrives() -> Result<()>
{
    // Without `hubspot_id` among the linked names, the hook has to search for each ID.
    for linked in ["hubspot_id", "user_id"] {
        let (mut shop, url) = connect_with_identifiers("hubspot", &[linked]).await?;
        shop.run(&["alert", "delay", "--fire", "0s", "--resolve", "0s"]).await?;
        let known =
            "signal send shop.joined --customer email=bo@example.org --customer hubspot_id=6";
        run_json(&shop, &format!(r#"{known} --attributes {{"name":"Bo"}}"#)).await?;

        for contact in [6, 7, 8] {
            change_contact(&url, contact, ("hs_email_optout", "true")).await?;
        }
        wait_for_unmatched_opt_outs(&shop, 2).await?;

        shop.server.kill_and_restart().await?;
        change_contact(&url, 7, ("email", "ann@example.org")).await?;
        wait_for_unmatched_opt_outs(&shop, 1).await?;

        shop.run(&["customer", "erase", "hubspot_id=8", "--reason", "asked", "--yes"]).await?;
        wait_for_unmatched_opt_outs(&shop, 0).await?;
        let suppressed = shop.run(&["suppression", "list"]).await?;
        ensure_contains(&suppressed, "ann@example.org")?;
        ensure_contains(&suppressed, "bo@example.org")?;
    }
    Ok(())
}

/// Delivers HubSpot's event for a change to one of a contact's properties.
async fn change_contact(url: &str, contact: u32, (name, value): (&str, &str)) -> Result<()> {
    let body = json!([{
        "subscriptionType": "contact.propertyChange", "objectId": contact, "propertyName": name, "propertyValue": value,
    }]);
    let time = (now() / 1_000).to_string();
    let signed = signature(&format!("POST{url}{body}{time}"));
    let headers = [
        ("x-hubspot-signature-v3", signed.as_str()),
        ("x-hubspot-request-timestamp", time.as_str()),
    ];
    post(url, &headers, &body).await?.with_status(200).map(drop)
}

async fn wait_for_unmatched_opt_outs(shop: &Shop, expected: u64) -> Result<()> {
    let what = format!("the alert counts {expected} people");
    until(&what, Duration::from_secs(60), async || {
        let alerts = shop.client.alerts(false).await?;
        let alert = alerts.iter().find(|alert| alert.subject == "hook/hubspot");
        Ok((alert.map_or(0, |alert| alert.count) == expected).then_some(()))
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn an_older_integration_fills_in_profiles_by_default_once_the_upgrade_is_finished()
-> Result<()> {
    let setup = Setup::default().env("VENDOR", SECRET);
    let put = "--workspace shop integration put shopify";
    if recordings::is_wanted() {
        let server = recordings::start("0.5.0", setup).await?;
        let add = format!("{put} --only incoming --credential-env webhook_secret=VENDOR");
        let added = server.commands().json(&Vec::from_iter(add.split(' '))).await?;
        return recordings::save("shopify", server, added["hook_url"].clone()).await;
    }
    let (server, url) = recordings::open("shopify", setup).await?;
    let url = &recordings::current_url(&server, url.as_str().context("no URL")?);
    let commands = server.commands();
    let run = async |code: i32, line: &str| {
        commands.expect_exit(code, &Vec::from_iter(line.split(' '))).await
    };
    let stores_name = async |id: usize| -> Result<bool> {
        let customer =
            json!({ "id": id, "email": format!("c{id}@example.org"), "first_name": "Ann" });
        deliver(url, now(), &("customers/create", 0, customer)).await?;
        let show = format!("--workspace shop customer show email=c{id}@example.org");
        let shown = commands.run(show.split(' ')).await?;
        Ok(String::from_utf8_lossy(&shown.stdout).contains("first_name"))
    };

    let turn_on = format!("{put} --set profiles=true");
    ensure!(!run(0, "--workspace shop integration list").await?.contains("older"));
    ensure!(!stores_name(1).await?);

    let files = server.scratch().join("pulled").display().to_string();
    run(0, &format!("--workspace shop pull {files}")).await?;
    run(0, put).await?;
    ensure!(!stores_name(2).await?);

    run(0, &turn_on).await?;
    ensure!(stores_name(3).await?);

    // The file does not have the setting, so applying it restores the integration's own default.
    run(0, &format!("--workspace shop apply {files} --on-drift overwrite")).await?;
    ensure!(!stores_name(4).await?);

    // Nor does an import link its IDs, even with the setting on.
    run(0, &turn_on).await?;
    run(0, "--workspace shop identity put shopify_id email").await?;
    let export = server.scratch().join("customers.csv");
    std::fs::write(&export, "Customer ID,Email,Accepts Email Marketing\n7001,d@example.org,yes")?;
    let import = format!("--workspace shop customer import {} --dry-run", export.display());
    let preview = commands.json(&Vec::from_iter(import.split(' '))).await?;
    let id_column = &preview["columns"][0];
    ensure!(id_column["heading"] == "Customer ID", "{preview}");
    ensure!(id_column["linked_identifier"].is_null(), "{preview}");

    run(0, &format!("--workspace shop apply {files} --on-drift overwrite")).await?;
    ensure!(!stores_name(5).await?);
    finish_upgrade(&commands).await?;
    ensure!(stores_name(6).await?);
    ensure!(!run(0, "--workspace shop integration list").await?.contains("older"));
    let preview = commands.json(&Vec::from_iter(import.split(' '))).await?;
    ensure!(preview["columns"][0]["linked_identifier"] == "shopify_id", "{preview}");

    run(0, &format!("{put} --set profiles=false")).await?;
    ensure!(!stores_name(7).await?);
    Ok(())
}
