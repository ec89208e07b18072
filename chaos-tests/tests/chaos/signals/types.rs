//! The signal catalogue and the live feed.

use crate::support::{customer, ensure_contains, publish, send, signal};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use sojourn_chaos_tests::cluster::Cluster;
use sojourn_chaos_tests::process::{Server, Setup};
use sojourn_chaos_tests::wait::until;
use sojourn_client::{Client, Receipt, wire};
use std::collections::BTreeSet;
use std::time::Duration;

const WAIT_TIMEOUT: Duration = Duration::from_secs(90);

const CART_JOURNEY: &str = r#"
journey: cart
entry: [{ on: shop.cart.updated, when: customer.country == "US" }]
stages:
  - { stage: open, transitions: [{ to: done, on: shop.order.placed }] }
  - { stage: done, end: converted }
"#;

async fn received(client: &Client) -> Result<Vec<String>> {
    let types =
        client.signal_types(None).await?.types.into_iter().filter(|seen| seen.last_seen.is_some());
    Ok(types.map(|seen| seen.r#type).collect())
}

async fn warnings(client: &Client, text: &str) -> Result<String> {
    Ok(format!("{:?}", client.validate(text).await?.problems))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_click_does_not_overwrite_a_variable() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let unrestricted = format!("{CART_JOURNEY}variables: {{ url: {{ from: signal.data.url }} }}");
    publish(&client, &unrestricted).await?;
    for (kind, url) in [("shop.cart.updated", "/cart/77"), ("email.clicked", "/help")] {
        let sent = signal(kind, &customer("ann"), kind).data(&json!({ "url": url }))?;
        send(&client, sent.attributes(&json!({ "country": "US" }))?).await?;
    }
    let show = ["execution", "show", "--customer", "id=ann", "--journey", "cart"];
    ensure_contains(&server.commands().expect_exit(0, &show).await?, "/cart/77")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn types_and_fields_are_listed_checked_by_lint_and_kept_through_restarts() -> Result<()> {
    let mut server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let cli = server.commands();
    ensure!(warnings(&client, CART_JOURNEY).await? == "[]");
    publish(&client, CART_JOURNEY).await?;
    let data = json!({ "cart": { "total": 42.5 }, "Due date": "Friday" });
    let updated = signal("shop.cart.updated", &customer("ann"), "1").data(&data)?;
    let started = send(&client, updated.attributes(&json!({ "country": "US" }))?).await?;
    // A signal that matches no customer is not stored, but must still appear in the live feed.
    let ignored = send(&client, signal("web.viewed", &customer("nobody"), "1")).await?;
    let feed = client.recent_signals(Default::default()).await?.signals;
    let first = feed.first().and_then(|recent| recent.signal.as_ref());
    let shown: serde_json::Value = serde_json::from_slice(&first.context("no signal")?.data)?;
    ensure!(shown == data);
    let receipts = feed.into_iter().filter_map(|recent| recent.receipt);
    ensure!(Vec::from_iter(receipts.map(Receipt::of_wire)) == [started, ignored]);
    let null = signal("shop.cart.updated", &customer("ann"), "2");
    send(&client, null.data(&json!({ "Due date": null }))?).await?;

    let typos = CART_JOURNEY.replace("country", "contry").replace("updated", "updatd");
    let found = warnings(&client, &typos).await?;
    ensure_contains(&found, "did you mean `customer.country`?")?;
    ensure_contains(&found, "did you mean `shop.cart.updated`?")?;

    server.stop().await?;
    server.restart().await?;
    let seen = cli.json(&["signal", "types", "shop.cart.updated"]).await?;
    let fields = seen["data"].as_array().context("no fields")?.iter();
    let fields = Vec::from_iter(fields.map(|f| json!([f["path"], f["kind"], f["example"]])));
    let expected = json!([
        ["[\"Due date\"]", "text", "Friday"],
        ["cart", "object", ""],
        ["cart.total", "number", "42.5"]
    ]);
    ensure!(json!(fields) == expected, "{seen}");
    ensure!(seen["journeys"] == json!(["cart"]) && seen["attributes"][0]["path"] == "country");
    let listed = cli.expect_exit(0, &["signal", "types"]).await?;
    ensure_contains(&listed, "shop.order.placed  never")?;
    let other = cli.expect_exit(0, &["--workspace", "other", "signal", "types"]);
    ensure_contains(&other.await?, "no signals have been received")?;

    send(&client, signal("web.left", &customer("nobody"), "2")).await?;
    let file = server.data().join("signal-catalogue");
    until("the new type to be saved", WAIT_TIMEOUT, async || {
        let saved = String::from_utf8_lossy(&std::fs::read(&file)?).contains("web.left");
        Ok(saved.then_some(()))
    })
    .await?;
    server.kill_and_restart().await?;
    ensure!(received(&client).await? == ["shop.cart.updated", "web.left", "web.viewed"]);

    server.stop().await?;
    std::fs::write(&file, "damaged")?;
    server.restart().await?;
    ensure!(received(&client).await?.is_empty());
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn every_node_lists_all_signal_types_even_after_a_node_is_lost() -> Result<()> {
    let mut cluster = Cluster::start(3, Setup::default()).await?;
    let client = cluster.node(0).client()?;
    let kinds = Vec::from_iter((10..34).map(|n| format!("t.{n}")));
    for kind in &kinds {
        send(&cluster.client()?, signal(kind, &customer(kind), "1")).await?;
    }
    let mut request = wire::ListRecentSignalsRequest::default();
    let feed = until("all nodes to respond", WAIT_TIMEOUT, async || {
        let feed = client.recent_signals(request.clone()).await?;
        let all = received(&client).await? == kinds && feed.missing_nodes.is_empty();
        Ok(all.then_some(feed))
    })
    .await?;
    let in_feed: BTreeSet<String> = feed
        .signals
        .into_iter()
        .filter_map(|recent| recent.signal)
        .map(|signal| signal.r#type)
        .collect();
    ensure!(Vec::from_iter(in_feed) == kinds);

    send(&client, signal("t.10", &customer("late"), "2")).await?;
    request.cursor = feed.cursor;
    let new = until("the new signal", WAIT_TIMEOUT, async || {
        let new = client.recent_signals(request.clone()).await?.signals;
        Ok(Some(new).filter(|new| !new.is_empty()))
    })
    .await?;
    let is_late = |recent: &wire::RecentSignal| {
        let receipt = recent.receipt.as_ref();
        receipt.is_some_and(|receipt| receipt.signal_id == "2" && receipt.no_match)
    };
    ensure!(new.iter().all(is_late), "{new:?}");
    let cli = cluster.commands();
    let tail = ["signal", "tail", "--no-follow", "--customer", "LATE"];
    ensure_contains(&cli.expect_exit(0, &tail).await?, "t.10  id=late  no_match")?;

    cluster.kill(2)?;
    ensure!(received(&client).await? == kinds);
    let missing = client.signal_types(None).await?.missing_nodes;
    ensure!(missing.contains(&cluster.id(2)));
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_catalogue_is_bounded_and_says_when_it_is_incomplete() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let start = client.recent_signals(Default::default()).await?.cursor;
    let junk = (0..1_100).map(|n| signal(&format!("junk.{n}"), &customer(&n.to_string()), "1"));
    futures::future::try_join_all(junk.map(|signal| send(&client, signal))).await?;
    let wide: serde_json::Map<_, _> = (0..1_000).map(|n| (format!("f{n}"), json!(n))).collect();
    send(&client, signal("wide.one", &customer("a"), "1").data(&wide)?).await?;

    let listed = client.signal_types(None).await?;
    ensure!(listed.types.len() == 1_000 && listed.incomplete);
    let wide = listed.types.last().context("no types")?;
    ensure!(wide.r#type == "wide.one" && wide.data.len() == 500 && wide.incomplete);
    ensure!(warnings(&client, CART_JOURNEY).await? == "[]");
    let request = wire::ListRecentSignalsRequest { cursor: start, ..Default::default() };
    let feed = client.recent_signals(request).await?;
    ensure!(feed.skipped && feed.signals.len() == 100 && feed.signals[99].shortened);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn large_examples_are_shortened_and_make_room_before_any_type_does() -> Result<()> {
    let server = Server::start(Setup::default()).await?;
    let client = server.client()?;
    let order = json!({ "note": "n".repeat(30_000) });
    for n in 100..200 {
        send(
            &client,
            signal(&format!("order.{n}"), &customer("ann"), &n.to_string()).data(&order)?,
        )
        .await?;
    }
    let mut lines = vec![json!({ "title": "t".repeat(100), "taxes": [{ "rate": null }] }); 600];
    lines.push(json!({ "Gift note": "Enjoy", "taxes": [{ "rate": 0.2 }] }));
    let huge = signal("order.huge", &customer("ann"), "huge").data(&json!({ "lines": lines }))?;
    send(&client, huge).await?;

    let listed = client.signal_types(None).await?;
    ensure!(listed.types.len() == 101 && !listed.incomplete);
    let show = async |kind: &str| server.commands().json(&["signal", "types", kind]).await;
    ensure!(show("order.100").await?["example"].is_null());
    ensure!(show("order.199").await?["example"] == order);

    let huge = show("order.huge").await?;
    ensure!(huge["example"] == json!({ "lines": lines[..3] }) && huge["example_shortened"] == true);
    let fields = huge["item_fields"].as_array().context("no fields")?.iter();
    let fields = Vec::from_iter(fields.map(|field| json!([field["path"], field["kind"]])));
    let expected = json!([
        ["lines[].taxes", "list"],
        ["lines[].taxes[].rate", "number"],
        ["lines[].title", "text"],
        ["lines[][\"Gift note\"]", "text"]
    ]);
    ensure!(json!(fields) == expected, "{fields:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn examples_are_deleted_after_the_retention_period() -> Result<()> {
    let setup = Setup::default()
        .env("SOJOURN_LIMITS__DEDUP_SECONDS", "1")
        .env("SOJOURN_RETENTION__ENDED", "1h")
        .with_faults();
    let server = Server::start(setup).await?;
    let client = server.client()?;
    let paid = signal("shop.paid", &customer("ann"), "1");
    send(&client, paid.data(&json!({ "note": "private" }))?).await?;
    let file = server.data().join("signal-catalogue");
    for expected in [true, false] {
        until("the file to change", WAIT_TIMEOUT, async || {
            let saved = std::fs::read(&file).unwrap_or_default();
            let has_example = String::from_utf8_lossy(&saved).contains("private");
            Ok((has_example == expected).then_some(()))
        })
        .await?;
        server.faults()?.skip(Duration::from_hours(1))?;
    }
    let feed = client.recent_signals(Default::default()).await?;
    ensure!(received(&client).await?.is_empty() && feed.signals.is_empty());
    Ok(())
}
