//! Customers who are inactive for the deduplication window are evicted from memory, without any
//! visible effect.

use super::support::*;
use futures::TryStreamExt;
use sojourn_client::{
    Client, ExecutionRef, Filter, Identifier, Outcome, Read, Signal, UnmatchedFilter,
};
use std::path::Path;
use std::time::Instant;

const VISITS_JOURNEY: &str = "journey: visits
entry:
  - on: shop.opened
stages:
  - stage: inside
    transitions:
      - { to: gone, on: shop.closed }
  - { stage: gone, end: left }
";

/// A deduplication window that expires during the test.
const SHORT_DEDUP_WINDOW: &[(&str, &str)] = &[
    ("SOJOURN_LIMITS__DEDUP_SECONDS", "1"),
    ("SOJOURN_LIMITS__DISK_FREE_MIN", "0"),
    ("SOJOURN_CHECKPOINT__EVERY_SECONDS", "1"),
];

const CUSTOMERS: [&str; 4] = ["Zoë", "Ærø 7", "李雷", "o'Brien"];

fn customer_id(name: &str) -> Identifier {
    Identifier::new("id", name)
}

async fn send(client: &Client, kind: &str, name: &str, id: &str) -> (&'static str, bool) {
    let signal = Signal::with_id(kind, id).source("till").customer("id", name);
    match client.send(signal).await.expect("it is answered") {
        Outcome::Done(receipt) => (receipt.first_word(), receipt.duplicate),
        other => panic!("{name} {kind}: {other:?}"),
    }
}

impl Server {
    async fn metric(&self, name: &str) -> u64 {
        let metrics = self.http_get("/metrics").await;
        let prefix = format!("{name} ");
        let line = metrics.lines().find_map(|line| line.strip_prefix(&prefix));
        line.and_then(|n| n.parse().ok()).unwrap_or_else(|| panic!("no {name}: {metrics}"))
    }

    async fn wait_for_evicted(&self, count: u64) {
        let until = Instant::now() + WAIT_TIMEOUT;
        while self.metric("sojourn_customers_evicted").await != count {
            assert!(
                Instant::now() < until,
                "{} are away",
                self.metric("sojourn_customers_evicted").await
            );
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
    }
}

/// The results of every query about these customers, as text.
async fn query_results(client: &Client) -> Vec<String> {
    let mut all = Vec::new();
    for name in CUSTOMERS {
        let latest = ExecutionRef::Latest {
            customer: customer_id(name),
            journey: "visits".to_owned(),
            instance: None,
        };
        let e = client
            .get(&latest, Read::default())
            .await
            .expect("it is found")
            .execution
            .expect("it is shown");
        let by_id = client
            .get(&ExecutionRef::Id(e.id.clone()), Read::default())
            .await
            .expect("it is found");
        assert_eq!(by_id.execution.as_ref(), Some(&e));

        let why = client.why(&latest, Read::default()).await.expect("it says why");
        let of = ExecutionRef::Customer(customer_id(name));
        let timeline: Vec<_> =
            client.timeline(of, Read::default()).try_collect().await.expect("it is read");
        let receipt = client
            .receipt(&customer_id(name), "till", &format!("in-{name}"))
            .await
            .expect("it is known");
        all.push(format!("{e:?} {} {timeline:?} {receipt:?}", why.summary));
    }

    for page_size in [1, 100] {
        let filter = Filter { page_size: Some(page_size), ..Filter::default() };
        let listed: Vec<_> = client.list(filter).try_collect().await.expect("it lists");
        let ids: Vec<String> = listed.iter().map(|e| format!("{} {}", e.id, e.stage)).collect();
        all.push(format!("{ids:?}"));
    }

    let filter = Filter { customer: Some(customer_id(CUSTOMERS[2])), ..Filter::default() };
    let listed: Vec<_> = client.list(filter).try_collect().await.expect("it lists");
    assert!(listed.iter().all(|e| e.customer.as_ref().is_some_and(|c| c.value == CUSTOMERS[2])));
    all.push(listed.len().to_string());
    all
}

async fn finish_and_evict_all(server: &Server) {
    for name in CUSTOMERS {
        assert_eq!(
            send(&server.client, "shop.opened", name, &format!("in-{name}")).await,
            ("started", false)
        );
        assert_eq!(
            send(&server.client, "shop.waved", name, &format!("wave-{name}")).await,
            ("unmatched", false)
        );
        assert_eq!(
            send(&server.client, "shop.closed", name, &format!("out-{name}")).await,
            ("moved", false)
        );
    }
    // This customer stays active.
    assert_eq!(send(&server.client, "shop.opened", "cat", "in-cat").await.0, "started");
    server.wait_for_evicted(CUSTOMERS.len() as u64).await;
}

async fn assert_customers_return(server: &Server) {
    for name in CUSTOMERS {
        let before = server.metric("sojourn_customers").await;
        assert_eq!(
            send(&server.client, "shop.closed", name, &format!("out-{name}")).await,
            ("moved", true),
            "{name}"
        );
        assert_eq!(
            send(&server.client, "shop.waved", name, &format!("late-{name}")).await,
            ("ended", false),
            "{name}"
        );
        assert_eq!(
            send(&server.client, "shop.opened", name, &format!("again-{name}")).await,
            ("started", false)
        );

        let of = ExecutionRef::Latest {
            customer: customer_id(name),
            journey: "visits".to_owned(),
            instance: None,
        };
        let e = server.client.get(&of, Read::default()).await.expect("it is found").execution;
        assert_eq!(e.map(|e| (e.run, e.stage)), Some((2, "inside".to_owned())));
        assert_eq!(server.metric("sojourn_customers").await, before, "{name} is not somebody new");
    }

    server.wait_for_evicted(0).await;
}

fn remove_folder(dir: &Path, folder: &str) {
    std::fs::remove_dir_all(dir.join(folder)).expect("removes");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn evicted_customers_survive_a_kill_and_the_loss_of_checkpoints() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("data");
    let server = Server::expect_start(&dir, SHORT_DEDUP_WINDOW).await;
    server.client.publish(VISITS_JOURNEY, "test").await.expect("publishes");
    finish_and_evict_all(&server).await;
    let before = query_results(&server.client).await;
    server.kill();

    let server = Server::expect_start(&dir, SHORT_DEDUP_WINDOW).await;
    assert_eq!(server.metric("sojourn_customers_evicted").await, CUSTOMERS.len() as u64);
    assert_eq!(before, query_results(&server.client).await, "after a kill");
    server.wait_for_checkpoint().await;
    assert_eq!(before, query_results(&server.client).await, "after a checkpoint");
    server.stop();

    remove_folder(&dir, "checkpoints");
    let server = Server::expect_start(&dir, SHORT_DEDUP_WINDOW).await;
    assert_eq!(server.metric("sojourn_customers_evicted").await, CUSTOMERS.len() as u64);
    assert_eq!(before, query_results(&server.client).await, "without checkpoints");
    assert_customers_return(&server).await;
    let here = query_results(&server.client).await;
    server.kill();

    let server = Server::expect_start(&dir, SHORT_DEDUP_WINDOW).await;
    assert_eq!(server.metric("sojourn_customers_evicted").await, 0);
    assert_eq!(here, query_results(&server.client).await, "after they came back");
    // and once more
    for name in CUSTOMERS {
        assert_eq!(
            send(&server.client, "shop.closed", name, &format!("2-{name}")).await.0,
            "moved"
        );
    }
    server.wait_for_evicted(CUSTOMERS.len() as u64).await;
    for name in CUSTOMERS {
        assert_eq!(
            send(&server.client, "shop.opened", name, &format!("3-{name}")).await.0,
            "started"
        );
    }
    for page_size in [1, 2, 1_000] {
        let filter = Filter { page_size: Some(page_size), ..Filter::default() };
        let all: Vec<_> = server.client.list(filter).try_collect().await.expect("it lists");
        assert_eq!(all.len(), 3 * CUSTOMERS.len() + 1, "every run is listed");
        let ids: std::collections::BTreeSet<&str> = all.iter().map(|e| e.id.as_str()).collect();
        assert_eq!(ids.len(), all.len(), "once");
    }
    for (statuses, many) in [
        (vec![sojourn_client::wire::Status::Active], CUSTOMERS.len() + 1),
        (vec![sojourn_client::wire::Status::Completed], 2 * CUSTOMERS.len()),
    ] {
        let filter = Filter { statuses, page_size: Some(3), ..Filter::default() };
        let some: Vec<_> = server.client.list(filter).try_collect().await.expect("it lists");
        assert_eq!(some.len(), many);
    }
    server.stop();
}

/// A signal that concerns none of a known customer's executions returns `no_match`, but is still
/// recorded.
#[tokio::test(flavor = "multi_thread")]
async fn a_known_customers_signal_that_reaches_no_execution_is_recorded_as_no_match() {
    let folder = tempfile::tempdir().unwrap();
    let server = Server::expect_start(&folder.path().join("data"), NO_CHECKPOINTS).await;
    let journey = "journey: orders
instance_key: signal.data.order
entry:
  - on: order.placed
stages:
  - stage: open
    transitions:
      - { to: paid, on: order.paid }
  - { stage: paid, end: done }
";
    server.client.publish(journey, "test").await.expect("publishes");

    let send = async |kind: &str, order: &str| {
        let signal = Signal::with_id(kind, format!("{kind} {order}"))
            .source("till")
            .customer("id", "Åse")
            .data(&serde_json::json!({ "order": order }))
            .expect("it is data");
        match server.client.send(signal).await.expect("it is answered") {
            Outcome::Done(receipt) => receipt,
            other => panic!("{other:?}"),
        }
    };

    assert_eq!(send("order.placed", "a 1").await.first_word(), "started");
    let other = send("order.paid", "b 2").await;
    assert!(other.no_match && !other.decision.is_empty(), "{other:?}");
    let again = send("order.paid", "b 2").await;
    assert!(again.no_match && again.duplicate, "{again:?}");
    assert_eq!(send("order.paid", "a 1").await.first_word(), "moved");

    let page =
        server.client.unmatched_page(&UnmatchedFilter::default(), "").await.expect("it lists");
    assert_eq!((page.signals.len(), page.no_match.len()), (0, 1));
}

/// Unmatched signals are paged newest first within each shard, and survive kills and checkpoints.
#[tokio::test(flavor = "multi_thread")]
async fn unmatched_signals_are_listed_in_order_across_restarts() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("data");
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    server.client.publish(VISITS_JOURNEY, "test").await.expect("publishes");
    for name in CUSTOMERS {
        send(&server.client, "shop.opened", name, &format!("in-{name}")).await;
    }

    let mut sent = Vec::new();
    for round in 0..7 {
        for name in CUSTOMERS {
            let kind = ["shop.waved", "shop.sang"][round % 2];
            let id = format!("{round}-{name}");
            assert_eq!(send(&server.client, kind, name, &id).await.0, "unmatched");
            sent.push((kind.to_owned(), id));
        }
    }
    assert_eq!(send(&server.client, "shop.sang", "nobody", "n1").await.0, "no_match");

    let first =
        server.client.unmatched_page(&UnmatchedFilter::default(), "").await.expect("it lists");
    let ids: Vec<_> =
        first.no_match.iter().filter_map(|n| n.signal.as_ref()).map(|s| s.id.as_str()).collect();
    assert_eq!(ids, ["n1"]);
    assert_unmatched_listed(&server.client, &sent).await;

    server.stop();
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    assert_unmatched_listed(&server.client, &sent).await;

    for name in CUSTOMERS {
        send(&server.client, "shop.sang", name, &format!("last-{name}")).await;
        sent.push(("shop.sang".to_owned(), format!("last-{name}")));
    }
    assert_unmatched_listed(&server.client, &sent).await;

    server.kill();
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    assert_unmatched_listed(&server.client, &sent).await;

    let error =
        server.client.unmatched_page(&UnmatchedFilter::default(), "nonsense").await.unwrap_err();
    assert!(error.to_string().contains("page_token"), "{error}");
}

async fn assert_unmatched_listed(client: &Client, sent: &[(String, String)]) {
    for kind in [None, Some("shop.sang"), Some("shop.never")] {
        let mut expected: Vec<&(String, String)> =
            sent.iter().filter(|(k, _)| kind.is_none_or(|kind| kind == k)).collect();
        expected.sort();
        for page_size in [1, 3, 1_000] {
            let filter = UnmatchedFilter {
                kind: kind.map(str::to_owned),
                page_size: Some(page_size),
                ..UnmatchedFilter::default()
            };

            let mut found = Vec::new();
            let mut places = Vec::new();
            let mut token = String::new();
            loop {
                let page = client.unmatched_page(&filter, &token).await.expect("it lists");
                assert!(page.signals.len() <= page_size as usize, "a page is full");
                for s in page.signals {
                    assert_eq!((s.journey.as_str(), s.stage.as_str()), ("visits", "inside"));
                    let signal = s.signal.expect("the signal is there");
                    assert_eq!(signal.identifiers.first(), s.customer.as_ref());
                    places.push(s.position.map(|p| (p.shard, std::cmp::Reverse(p.index))));
                    found.push((s.r#type, signal.id));
                }
                token = page.next_page_token;
                if token.is_empty() {
                    break;
                }
            }

            assert!(places.is_sorted(), "{places:?}");
            found.sort();
            assert_eq!(found.iter().collect::<Vec<_>>(), expected, "{kind:?} {page_size}");
        }
    }
}

/// Customers who return together are read in batches.
#[tokio::test(flavor = "multi_thread")]
async fn evicted_customers_reloaded_in_one_batch_each_get_their_own_record() {
    let folder = tempfile::tempdir().unwrap();
    let server = Server::expect_start(&folder.path().join("data"), SHORT_DEDUP_WINDOW).await;
    let client = &server.client;
    client.publish(VISITS_JOURNEY, "test").await.expect("publishes");
    let all_send = async |kind: &str, fate: &str| {
        let mut pending = Vec::new();
        for number in 0..150 {
            let signal = Signal::new(kind).source("till").customer("id", number.to_string());
            pending.push(client.enqueue(signal).await.expect("it is queued"));
        }
        for outcome in pending {
            match outcome.await.expect("it is answered") {
                Outcome::Done(receipt) => assert_eq!(receipt.first_word(), fate),
                other => panic!("{kind}: {other:?}"),
            }
        }
    };
    all_send("shop.opened", "started").await;
    all_send("shop.closed", "moved").await;
    server.wait_for_evicted(150).await;
    // Without their record, a customer would get `no_match`.
    all_send("shop.waved", "ended").await;
}
