//! Signals over HTTP: CloudEvents in binary, structured and batch mode, and arbitrary payloads sent
//! to hooks.

use crate::support::{customer, json as printed, publish, until_execution};
use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::hook::hmac_sha256;
use sojourn_chaos_tests::http;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_client::Identifier;
use sojourn_client::wire::Hook;

const SHOP_JOURNEY: &str = r#"
journey: shop
entry: [{ on: [pay.order_created, shop.seen] }]
stages:
  - stage: paid
    transitions: [{ to: read, on: mail.email.opened }, { to: read, on: shop.read }]
  - { stage: read, end: done }
"#;

fn example(name: &str) -> Result<String> {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/hooks/");
    Ok(std::fs::read_to_string(format!("{path}{name}.json"))?)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hooks_from_shops_mailers_and_forms_reach_one_customer() -> Result<()> {
    let setup = Setup::default()
        .env("PAY_SECRET", "of the shop")
        .env("MAIL_SECRET", "whsec_b2YgdGhlIG1haWxlcg==");
    let server = Server::start(setup).await?;
    let client = server.client()?;
    publish(&client, SHOP_JOURNEY).await?;
    let put = async |words: &str| -> Result<String> {
        let command: Vec<&str> =
            ["--json", "hook", "put"].into_iter().chain(words.split(' ')).collect();
        let answer = printed(&server.run(command).await?)?;
        Ok(answer["address"].as_str().context("it has an address")?.to_owned())
    };
    let pay = put(
        "pay --type pay. --type-at /meta/event_name --customer email=/data/attributes/user_email \
         --attribute name=/data/attributes/user_name --data-at /data/attributes --id-at /data/id \
         --hmac X-Signature --secret-env PAY_SECRET",
    )
    .await?;
    let mail = put(
        "mail --type mail. --type-at /type --customer email=/data/to/0 --data-at /data --signed --secret-env MAIL_SECRET",
    )
    .await?;
    let ann = Identifier::new("email", "ann@example.org");

    let body = example("payment")?;
    let right: String =
        hmac_sha256(b"of the shop", body.as_bytes()).iter().map(|b| format!("{b:02x}")).collect();
    for (signature, status, fate) in
        [("00", 401, ""), ("", 401, ""), (&right, 200, "started"), (&right, 200, "duplicate")]
    {
        let answer = http::post(&pay, &[("X-Signature", signature)], &body).await?;
        ensure!(answer.status == status, "{signature}: {answer:?}");
        let reply: Value = serde_json::from_str(&answer.body)?;
        ensure!(fate.is_empty() || reply["fate"] == fate, "{reply}");
    }
    let body = example("mail")?;
    let now = jiff::Timestamp::now().as_second();
    for (id, at, status) in [("m1", now - 400, 401), ("m1", now, 200)] {
        let signed =
            [id.as_bytes(), b".", at.to_string().as_bytes(), b".", body.as_bytes()].concat();
        let signature =
            format!("v1,{}", BASE64_STANDARD.encode(hmac_sha256(b"of the mailer", &signed)));
        let headers =
            [("svix-id", id), ("svix-timestamp", &at.to_string()), ("svix-signature", &signature)];
        let answer = http::post(&mail, &headers, &body).await?;
        ensure!(answer.status == status, "{answer:?}");
    }
    until_execution(&client, &ann, "shop", "has read it", |e| e.stage == "read").await?;

    let wrong = http::post(&pay, &[("X-Signature", &hex_of(b"{}"))], "{}").await?;
    ensure!(wrong.status == 422 && wrong.body.contains("/meta/event_name"), "{wrong:?}");
    let shown = client.hook("pay").await?;
    let answers: Vec<u32> = shown.deliveries.iter().map(|d| d.status).collect();
    ensure!(answers == [422, 200, 200, 401, 401], "{answers:?}");
    ensure!(shown.deliveries[2].customer == "email=ann@example.org", "{shown:?}");

    let renewed = client.renew_hook("pay", false, "story").await?;
    ensure!(renewed != pay && renewed.contains("/hooks/sjw_"), "{renewed}");
    let body = example("payment")?;
    for address in [&pay, &renewed] {
        let answer = http::post(address, &[("X-Signature", &right)], &body).await?;
        ensure!(answer.status == 200, "{answer:?}");
    }
    client.renew_hook("pay", true, "story").await?;
    let old = http::post(&renewed, &[("X-Signature", &right)], &body).await?;
    ensure!(old.status == 404, "{old:?}");
    Ok(())
}

fn hex_of(body: &[u8]) -> String {
    let mac = hmac_sha256(b"of the shop", body);
    mac.iter().map(|b| format!("{b:02x}")).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cloud_events_in_all_three_modes_are_accepted_by_any_node_and_deduplicated() -> Result<()> {
    let cluster = Cluster::start(3, Setup::default()).await?;
    let client = cluster.client()?;
    publish(&client, SHOP_JOURNEY).await?;
    let event = |id: &str, kind: &str, who: &str| json!({ "specversion": "1.0", "id": id, "source": "https://shop.example/", "type": kind, "customer": format!("id={who}") });
    let address = |place: usize| format!("http://{}/events", cluster.node(place).http_address());
    let structured = ("content-type", "application/cloudevents+json; charset=utf-8");
    let batch = ("content-type", "application/cloudevents-batch+json");
    let many: Vec<Value> =
        (0..300).map(|n| event(&format!("s{n}"), "shop.seen", &format!("c{}", n % 100))).collect();
    for (place, duplicate) in [(0, 0), (1, 300)] {
        let answer =
            http::post(&address(place), &[batch], &Value::from(many.clone()).to_string()).await?;
        let fates: Vec<Value> = serde_json::from_str(&answer.body)?;
        let repeated = fates.iter().filter(|r| r["fate"] == "duplicate").count();
        ensure!(answer.status == 200 && fates.len() == 300 && repeated == duplicate, "{answer:?}");
    }
    let read = event("r1", "shop.read", "c7").to_string();
    let answer = http::post(&address(2), &[structured], &read).await?;
    ensure!(answer.status == 200 && answer.body.contains("moved"), "{answer:?}");
    let binary = [
        ("content-type", "application/json"),
        ("ce-specversion", "1.0"),
        ("ce-id", "r2"),
        ("ce-source", "https://shop.example/"),
        ("ce-type", "shop.read"),
        ("ce-customer", "id=c%38"),
    ];
    let answer = http::post(&address(2), &binary, r#"{"n":1}"#).await?;
    ensure!(answer.status == 200 && answer.body.contains("moved"), "{answer:?}");
    until_execution(&client, &customer("c8"), "shop", "has read it", |e| e.stage == "read").await?;

    // A hook created on one node works on all of them, and lists the deliveries that any node
    // received.
    let hook = Hook {
        name: "any".into(),
        r#type: "shop.seen".into(),
        customer: vec![sojourn_client::wire::Identifier {
            name: "id".into(),
            value: "/who".into(),
        }],
        ..Hook::default()
    };
    let made = client.put_hook(hook, "story").await?.address;
    let path = made.split("/hooks/").nth(1).context("a path")?;
    for place in 0..3 {
        let address = format!("http://{}/hooks/{path}", cluster.node(place).http_address());
        let body = json!({ "who": format!("h{place}") }).to_string();
        let sent = sojourn_chaos_tests::wait::until(
            "the hook is there",
            std::time::Duration::from_secs(10),
            async || {
                let answer = http::post(&address, &[], &body).await?;
                // A node that does not know the hook yet returns 503 until it is ready.
                Ok((![404, 503].contains(&answer.status)).then_some(answer))
            },
        );
        let sent = sent.await?;
        ensure!(sent.status == 200, "{sent:?}");
    }
    let shown = client.hook("any").await?.deliveries;
    ensure!(shown.len() == 3, "{shown:?}");
    Ok(())
}
