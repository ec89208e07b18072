//! A signal that precedes its execution either counts or is explained by `why`, even if the node is
//! killed in between.

use super::support::*;
use sojourn_client::{ExecutionRef, Identifier, Outcome, Read, Signal, UnmatchedFilter};

const PARCEL_JOURNEY: &str = "journey: parcel
lookback: 10m
entry:
  - on: shop.parcel.ordered
stages:
  - stage: packed
    transitions:
      - { to: sent, when: bank.Transfer.state == \"booked\" && customer.checked }
  - { stage: sent, end: sent }
";

async fn send(server: &Server, kind: &str, data: serde_json::Value) -> &'static str {
    let signal = Signal::with_id(kind, kind)
        .source("till")
        .customer("id", "Åse")
        .data(&data)
        .expect("it is data")
        .attributes(&serde_json::json!({ "checked": true }))
        .expect("they are attributes");
    match server.client.send(signal).await.expect("it is answered") {
        Outcome::Done(receipt) => receipt.first_word(),
        other => panic!("{kind}: {other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn lookback_finds_a_signal_that_arrived_before_a_kill() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("data");
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    let strict = PARCEL_JOURNEY
        .replace("parcel\nlookback: 10m", "strict")
        .replace("stage: packed", "stage: waits");
    for journey in [PARCEL_JOURNEY, &strict] {
        server.client.publish(journey, "test").await.expect("publishes");
    }
    let booked = serde_json::json!({ "state": "booked" });
    let nothing = serde_json::json!({});
    assert_eq!(send(&server, "bank.Transfer.changed", booked).await, "no_match");
    server.kill();
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    assert_eq!(send(&server, "shop.parcel.ordered", nothing.clone()).await, "started");
    let latest = |journey: &str| ExecutionRef::Latest {
        customer: Identifier::new("id", "Åse"),
        journey: journey.to_owned(),
        instance: None,
    };
    let sent = server.client.get(&latest("parcel"), Read::default()).await.expect("it is found");
    assert_eq!(sent.execution.expect("it is shown").stage, "sent");
    let why = server.client.why(&latest("strict"), Read::default()).await.expect("it says why");
    let text = &why.ways[0].text;
    assert!(text.contains("bank.Transfer.state came too early, at "), "{text}");
}

/// The filter omits signals that moved another execution, and types that no journey uses.
#[tokio::test(flavor = "multi_thread")]
async fn the_no_effect_filter_omits_unused_types_and_signals_that_moved_another_execution() {
    let folder = tempfile::tempdir().unwrap();
    let server = Server::expect_start(&folder.path().join("data"), NO_CHECKPOINTS).await;
    for (name, on) in [("one", "till.paid"), ("two", "till.closed")] {
        let journey = format!(
            "journey: {name}\nentry: [{{ on: till.opened }}]\nstages:\n  - stage: open\n    transitions: [{{ to: done, on: {on}, where: signal.data.n > 1 }}]\n  - {{ stage: done, end: done }}\n"
        );
        server.client.publish(&journey, "test").await.expect("publishes");
    }

    let mut number = 0;
    for (kind, n) in [("till.opened", 0), ("till.waved", 0), ("till.closed", 1), ("till.paid", 2)] {
        number += 1;
        let signal = Signal::with_id(kind, number.to_string())
            .source("till")
            .customer("id", "Åse")
            .data(&serde_json::json!({ "n": n }))
            .expect("it is data");
        server.client.send(signal).await.expect("it is answered");
    }

    let filter = UnmatchedFilter::default();
    let types = |page: sojourn_client::wire::ListUnmatchedResponse| {
        let mut types: Vec<String> = page
            .signals
            .into_iter()
            .map(|s| (s.r#type, s.journey))
            .map(|(t, j)| format!("{t} {j}"))
            .collect();
        types.sort();
        types
    };
    let nothing = server.client.nothing_at_all_page(&filter, "").await;
    assert_eq!(types(nothing.expect("it lists")), ["till.closed two"]);
    let all = server.client.unmatched_page(&filter, "").await;
    assert_eq!(types(all.expect("it lists")).len(), 5);
}
