//! Segment's tracking API: its calls, the limits of a public key, and Segment's own libraries.

use crate::support::senders::{
    GZIP, describe_signals, gzip, node, post, put_hook, python, received_signals, request,
    run_script, use_types,
};
use crate::support::{ensure_contains, publish, until_execution};
use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::scale::scaled;
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Identifier, Paths, Read};
use std::time::Duration;

const IDENTITY: [&str; 7] =
    ["identity", "put", "user_id", "email", "anonymous_id", "--shared", "anonymous_id"];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn calls_become_signals_and_link_a_visitor_to_a_user() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let commands = server.commands();
    commands.expect_exit(0, &IDENTITY).await?;
    let journey = "
journey: cart
entry: [{ on: shop.Product_Added }]
stages:
  - { stage: added, transitions: [{ to: bought, on: shop.Order_Completed }] }
  - { stage: bought, end: converted }
";
    publish(&client, journey).await?;
    let key = put_hook(&commands, "shop --segment server").await?;
    let url = |call: &str| format!("http://{}/v1/{call}", server.http_address());
    let basic = format!("Basic {}", BASE64_STANDARD.encode(format!("{key}:")));
    let basic = [("authorization", basic.as_str())];

    let added = json!({ "anonymousId": "v1", "event": "Product Added", "messageId": "m1" });
    post(&url("track"), &basic, &added).await?.with_status(200)?;
    let batch = json!({ "writeKey": key, "context": { "locale": "nl", "ip": "192.0.2.1" }, "batch": [
        { "type": "identify", "userId": 7, "anonymousId": "v1", "traits": { "email": "ann@example.org", "bio": "x".repeat(9_000) } },
        { "type": "track", "event": "No Customer" },
        { "type": "track", "userId": 7, "event": "Huge", "properties": { "text": "x".repeat(33_000) } },
        { "type": "track", "userId": 7, "event": "Order Completed", "properties": { "total": 49 }, "context": { "locale": "de" },
          "timestamp": "2026-03-02T10:00:00Z" },
        { "type": "track", "userId": 7, "event": "Pro+" },
        { "type": "track", "userId": 7, "event": "注文" },
        { "type": "page", "userId": 7, "name": "Pricing" },
        { "type": "screen", "userId": 7, "name": "Home" },
        { "type": "group", "userId": 7, "groupId": "acme" },
        { "type": "alias", "userId": 7, "previousId": "v2" },
    ] });
    let packed = gzip(batch.to_string().as_bytes())?;
    let answer = request("POST", &url("batch"), &[GZIP], &packed).await?.with_status(200)?.json();
    let counts = json!({ "accepted": 8, "no_customer": 1, "invalid": 1 });
    ensure!(answer["counts"] == counts, "{answer}");

    let ann = Identifier::new("email", "ann@example.org");
    until_execution(&client, &ann, "cart", "buys", |e| e.stage == "bought").await?;
    let aliased = Identifier::new("anonymous_id", "v2");
    let customer = client.customer(&aliased, Read::default()).await?;
    ensure!(customer.attributes.keys().eq(["email"]), "{customer:?}");
    let signals = received_signals(&client, "shop").await?;
    let order = signals.iter().find(|s| s.r#type == "shop.Order_Completed").context("no order")?;
    let data: Value = serde_json::from_slice(&order.data)?;
    let context = json!({ "locale": "de", "ip": "192.0.2.1" });
    ensure!(
        data == json!({ "total": 49, "event": "Order Completed", "context": context }),
        "{data}"
    );
    ensure!(order.time == Some(1_772_445_600_000_000));
    ensure_contains(&describe_signals(&signals).join("\n"), "shop.Pro_")?;

    let too_large = gzip(&vec![b' '; 600_000])?;
    request("POST", &url("batch"), &[GZIP], &too_large).await?.with_status(400)?;
    request("POST", &url("track"), &basic, b"{").await?.with_status(400)?;
    post(&url("track"), &[], &added).await?.with_status(401)?;
    commands.expect_exit(0, &["hook", "renew", "shop", "--now"]).await?;
    post(&url("track"), &basic, &added).await?.with_status(401)?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_browser_key_cannot_change_consent_or_pose_as_another_application() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let commands = server.commands();
    commands.expect_exit(0, &IDENTITY).await?;
    let site = "https://shop.example";
    commands.expect_exit(0, &["workspace", "update", "default", "--allow-origin", site]).await?;
    let secret = put_hook(&commands, "app --segment server").await?;
    let public = put_hook(&commands, "web --segment browser --trait plan").await?;
    let base = format!("http://{}", server.http_address());
    let url = format!("{base}/v1/b");
    let batch = |key: &str, calls: Value| json!({ "writeKey": key, "batch": calls });
    let identify = |user: &str, visitor: &str, traits: Value| json!({ "type": "identify", "userId": user, "anonymousId": visitor, "traits": traits });

    let people = json!([
        identify("ann", "a", json!({ "email": "ann@example.org" })),
        { "type": "identify", "anonymousId": "b", "traits": { "email": "bob@example.org", "unsubscribed": true } },
    ]);
    post(&url, &[], &batch(&secret, people)).await?.with_status(200)?;
    let traits = json!({
        "plan": "gold", "email": "x@example.org", "Unsubscribed": true, "unsubscribed": true, "phone": "+3120555",
        "billing_email": "x@example.org",
    });
    let calls = batch(
        &public,
        json!([
            identify("ann", "b", traits),
            { "type": "track", "userId": "ann", "event": "email.unsubscribed", "source": "crm" },
            { "type": "track", "anonymousId": "b", "event": "email.subscribed" },
        ]),
    );
    let from_site = [("origin", site), ("sec-fetch-site", "cross-site")];
    let answer = post(&url, &from_site, &calls).await?.with_status(200)?;
    ensure_contains(&answer.head, "access-control-allow-origin: https://shop.example")?;
    ensure!(answer.json() == json!({ "success": true }), "{answer:?}");

    let signals = describe_signals(&received_signals(&client, "web").await?);
    ensure!(signals.len() == 3 && signals.iter().all(|s| s.starts_with("web.")), "{signals:?}");
    let ann = commands.json(&["customer", "show", "user_id=ann"]).await?;
    let attributes = ann["attributes"].as_object().context("no attributes")?;
    ensure!(attributes.keys().eq(["email", "plan"]), "{ann}");
    ensure!(attributes["email"]["value"] == "ann@example.org", "{ann}");
    let identifiers = ann["identifiers"].to_string();
    for foreign in ["x@example.org", "bob@example.org", "+3120555"] {
        ensure!(!identifiers.contains(foreign), "{foreign}: {ann}");
    }
    let bob = Identifier::new("email", "bob@example.org");
    let bob = client.customer(&bob, Read::default()).await?.attributes;
    ensure!(bob.keys().eq(["email", "unsubscribed"]), "{bob:?}");

    let elsewhere = [("origin", "https://other.example")];
    let refused = post(&url, &elsewhere, &calls).await?.with_status(403)?;
    let preflight = request("OPTIONS", &url, &elsewhere, b"").await?;
    for response in [refused, preflight] {
        ensure!(!response.head.contains("allow-origin"), "{response:?}");
    }
    post(&url, &from_site, &batch(&secret, json!([]))).await?.with_status(403)?;
    post(&format!("{base}/hooks/{public}"), &[], &json!({})).await?.with_status(404)?;
    for (words, message) in [
        ("web --segment server", "cannot become"),
        ("web --type email.unsubscribed --customer id=/id", "cannot become"),
        ("email --segment browser", "reserved"),
        ("other --segment browser --trait Email", "cannot set"),
        ("other --segment browser --user-id email", "cannot set"),
    ] {
        let refused = put_hook(&commands, words).await.err().context(words)?;
        ensure_contains(&format!("{refused:?}"), message)?;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rudderstacks_libraries_work_unchanged() -> Result<()> {
    let Some(python) = python("rudderstack_sender.py") else {
        return Ok(());
    };
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let commands = server.commands();
    commands.expect_exit(0, &IDENTITY).await?;
    let host = format!("http://{}", server.http_address());
    let key = put_hook(&commands, "app --segment server").await?;
    let result = run_script(python, json!({ "host": host, "key": key })).await?;
    ensure!(result["errors"] == json!([]), "{result}");
    let expected = [
        "app.Order_Completed user_id=u-7",
        "app.alias user_id=u-7 anonymous_id=v-1",
        "app.group user_id=u-7",
        "app.identify user_id=u-7 email=ann@example.org",
        "app.page user_id=u-7",
        "app.screen user_id=u-7",
    ];
    let found = describe_signals(&received_signals(&client, "app").await?);
    ensure!(found == expected, "{found:?}");
    let ann = Identifier::new("email", "ann@example.org");
    let ann = client.customer(&ann, Read::default()).await?;
    let has_opted_out = (ann.consent.as_ref()).is_some_and(|c| c.unsubscribed_at.is_some());
    ensure!(ann.attributes.contains_key("plan") && has_opted_out, "{ann:?}");

    // These are the requests of the browser library, and the route of Segment's Ruby and Java
    // libraries.
    let site = "https://shop.example";
    let allow = ["workspace", "update", "default", "--allow-origin", site];
    commands.expect_exit(0, &allow).await?;
    let web = put_hook(&commands, "web --segment browser").await?;
    let origin = [("origin", site)];
    let get = async |path: &str, key: &str| {
        let url = format!("{host}{path}?p=npm&writeKey={key}");
        request("GET", &url, &origin, b"").await
    };
    for path in ["/sourceConfig", "/sourceConfig/"] {
        let config = get(path, &web).await?.with_status(200)?;
        ensure_contains(&config.head, &format!("allow-origin: {site}"))?;
        let source = &config.json()["source"];
        ensure!(source["enabled"] == true && source["destinations"] == json!([]));
    }
    get("/sourceConfig", &key).await?.with_status(403)?;
    get("/sourceConfig", "unknown").await?.with_status(401)?;
    let preflight = request("OPTIONS", &format!("{host}/v1/track"), &origin, b"").await?;
    ensure_contains(&preflight.head, "anonymousid, sentat")?;
    let beacon = format!("/beacon/v1/batch?writeKey={web}");
    for path in [beacon.as_str(), "/v1/import", "/v1/import/"] {
        let call = json!({ "type": "page", "userId": "u-7", "originalTimestamp": "2026-03-02T10:00:00.000Z" });
        let own_key = (path != beacon).then_some(&web);
        let batch = json!({ "writeKey": own_key, "batch": [call] });
        let response = post(&format!("{host}{path}"), &origin, &batch).await?;
        response.with_status(200)?;
    }
    let signals = received_signals(&client, "web").await?;
    let times: Vec<_> = signals.iter().map(|signal| signal.time).collect();
    ensure!(times == [Some(1_772_445_600_000_000); 3], "{times:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn segments_libraries_deliver_every_event_once_across_a_kill() -> Result<()> {
    // The long run sends 10,000 with each library.
    let events = scaled(2_500) as u64;
    let (Some(python), Some(node)) = (python("segment_sender.py"), node("segment.mjs")) else {
        return Ok(());
    };
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    let client = cluster.client()?;
    let commands = cluster.commands();
    let kinds = ["app.Sent_By_Python", "app.Sent_By_Node"];
    use_types(&client, &kinds).await?;
    let key = put_hook(&commands, "app --segment server").await?;
    let host = format!("http://{}", cluster.node(0).http_address());
    let empty = json!({ "writeKey": key, "batch": [] });
    until("the node knows the key", Duration::from_secs(30), async || {
        let answer = post(&format!("{host}/v1/batch"), &[], &empty).await?;
        Ok((answer.status == 200).then_some(()))
    })
    .await?;

    let killed = cluster.node(0).scratch().join("killed");
    let plan =
        json!({ "host": host, "key": key, "events": events, "users": 500, "killed": killed });
    let senders = [python, node].map(|script| tokio::spawn(run_script(script, plan.clone())));
    let events_of = async |kind: &str| {
        let report = client.path_report("activities", "{}", Paths::All).await?;
        let report: Value = serde_json::from_str(&report.report)?;
        anyhow::Ok(report[kind]["events"].as_u64().unwrap_or(0))
    };
    for kind in kinds {
        let has_started = async || Ok((events_of(kind).await? > 0).then_some(()));
        until(kind, Duration::from_secs(120), has_started).await?;
    }
    cluster.kill(0)?;
    std::fs::write(&killed, "")?;
    cluster.restart(0).await?;
    for sender in senders {
        let result = sender.await??;
        ensure!(result["failed"] == 0, "{result}");
    }
    for kind in kinds {
        let counted = events_of(kind).await?;
        ensure!(counted == events, "{kind}: {counted}");
    }
    Ok(())
}
