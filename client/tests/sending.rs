//! Tests that signals are applied exactly once, in order for each customer, when the server fails.

use crate::world::{Fault, MockCluster, Server};
use sojourn_client::{Client, Code, Outcome, Signal};
use std::collections::HashMap;
use std::time::{Duration, Instant};

fn signal(customer: &str, id: impl Into<String>) -> Signal {
    Signal::with_id("a.b", id).source("t").customer("id", customer)
}

async fn client(server: &Server, deadline: Duration) -> Client {
    Client::builder(server.url()).deadline(deadline).connect().await.expect("the server is there")
}

/// Returns a deterministic pseudo-random number.
fn pseudo_random(seed: u64, number: u64) -> u64 {
    let mut x = seed ^ number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ (x >> 31)
}

/// Pipelines `count` signals across `customers` customers. Returns each customer's signal IDs in
/// the order sent.
async fn send_many(
    client: &Client,
    count: usize,
    customers: usize,
) -> HashMap<String, Vec<String>> {
    let mut sent: HashMap<String, Vec<String>> = HashMap::new();
    let mut pending = Vec::new();
    for number in 0..count {
        let customer = format!("c{}", number % customers);
        let id = format!("s{number}");
        sent.entry(customer.clone()).or_default().push(id.clone());
        pending.push(client.enqueue(signal(&customer, id)).await.expect("there is room"));
    }
    for answer in pending {
        let outcome = answer.await.expect("the server is there");
        assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
    }
    sent
}

#[tokio::test(flavor = "multi_thread")]
async fn signals_apply_once_and_in_order_despite_broken_streams_and_overload() {
    for seed in 1..=4 {
        let world = MockCluster::new(move |number, _| match pseudo_random(seed, number) % 60 {
            0 => Fault::BreakBefore,
            1 => Fault::BreakAfter,
            2..=8 => Fault::Overload,
            9..=11 => Fault::Unknown,
            _ => Fault::None,
        });
        let server = Server::start(&world);
        let client = client(&server, Duration::from_secs(60)).await;
        let sent = send_many(&client, 1_500, 40).await;
        let state = world.state();
        assert_eq!(state.applied, sent, "seed {seed}");
        assert!(state.arrived > 1_500, "seed {seed}: no fault was injected");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sending_resumes_after_the_server_restarts() {
    let world = MockCluster::faultless();
    let server = Server::start(&world);
    let address = server.address;
    let client = client(&server, Duration::from_secs(60)).await;
    let sending = tokio::spawn({
        let client = client.clone();
        async move { send_many(&client, 20_000, 500).await }
    });
    let deadline = Instant::now() + Duration::from_secs(30);
    while world.applied_count() < 2_000 {
        assert!(Instant::now() < deadline, "nothing arrives");
        tokio::task::yield_now().await;
    }
    drop(server);
    let _again = Server::start_at(&world, address);
    let sent = sending.await.expect("it ends");
    assert_eq!(world.state().applied, sent);
}

#[tokio::test]
async fn a_lost_response_gives_an_unknown_outcome_and_a_resend_gets_the_original_receipt() {
    let world = MockCluster::new(|number, _| if number == 0 { Fault::Silent } else { Fault::None });
    let server = Server::start(&world);
    let client = client(&server, Duration::from_secs(3)).await;
    let outcome = client.send(signal("ada", "1")).await.expect("it was sent");
    assert!(matches!(&outcome, Outcome::Unknown(e) if e.is_unknown()), "{outcome:?}");
    // The first client is still waiting for a response on its stream, so resend the signal from a
    // new client.
    let again = Client::connect(server.url()).await.expect("the server is there");
    let outcome = again.send(signal("ada", "1")).await.expect("it was sent");
    let receipt = outcome.receipt().expect("it has a receipt");
    assert!(receipt.duplicate);
    assert_eq!((receipt.word(), receipt.first_word()), ("duplicate", "started"));
    assert_eq!(world.applied_count(), 1);
}

#[tokio::test]
async fn an_invalid_signal_is_refused_with_its_field_and_the_stream_continues() {
    let world = MockCluster::new(|_, s| if s.id == "bad" { Fault::Invalid } else { Fault::None });
    let server = Server::start(&world);
    let client = client(&server, Duration::from_secs(30)).await;
    match client.send(signal("ada", "bad")).await.expect("it was sent") {
        Outcome::Refused(error) => {
            assert!(error.is_invalid());
            assert_eq!(error.violations()[0].field, "signal.type");
            assert_eq!(error.cause(), "field");
        }
        other => panic!("{other:?}"),
    }
    assert!(matches!(client.send(signal("ada", "good")).await, Ok(Outcome::Done(_))));
}

#[tokio::test]
async fn overload_until_the_deadline_returns_an_error_and_applies_nothing() {
    // No attempt may be in flight at the deadline, because its outcome would be unknown.
    let world = MockCluster::new(|number, _| match number {
        ..2 => Fault::Overload,
        _ => Fault::LongOverload,
    });
    let server = Server::start(&world);
    let client = client(&server, Duration::from_secs(2)).await;
    let error = client.send(signal("ada", "1")).await.expect_err("it was not taken");
    assert_eq!(error.code(), Code::Overloaded);
    assert_eq!(error.cause(), "overloaded_shard");
    assert!(world.state().arrived > 1, "it was tried again");
    assert_eq!(world.applied_count(), 0);
}

#[tokio::test]
async fn a_missing_server_is_reported_as_unreachable_within_the_deadline() {
    // Find a closed port, on a loopback address that no test server listens on.
    let address = std::net::TcpListener::bind("127.0.1.2:0")
        .and_then(|l| l.local_addr())
        .expect("a port is free");
    let url = format!("http://{address}");
    let error = Client::connect(&url).await.expect_err("no server is there");
    assert_eq!(error.code(), Code::Unreachable);
    let lazy = Client::builder(&url)
        .deadline(Duration::from_millis(300))
        .connect_lazy()
        .expect("the address is one");
    let error = lazy.send(signal("ada", "1")).await.expect_err("no server is there");
    assert_eq!(error.code(), Code::Unreachable);
    assert!(!error.is_unknown(), "nothing was sent: {error:?}");
    let error = lazy.journeys().await.expect_err("no server is there");
    assert_eq!(error.code(), Code::Unreachable, "{error:?}");
}

#[tokio::test]
async fn calling_a_service_that_the_server_lacks_fails_immediately_as_unsupported() {
    let server = Server::start(&MockCluster::faultless());
    let client = client(&server, Duration::from_secs(30)).await;
    let began = Instant::now();
    let execution = sojourn_client::ExecutionRef::Id("0-0-1".into());
    let error = client
        .get(&execution, sojourn_client::Read::default())
        .await
        .expect_err("this server has no such service");
    assert_eq!(error.code(), Code::Unsupported);
    assert!(began.elapsed() < Duration::from_secs(10), "it was tried again and again");
}

#[tokio::test]
async fn queued_signals_get_their_receipts_after_the_last_client_is_dropped() {
    let world = MockCluster::faultless();
    let server = Server::start(&world);
    let client = client(&server, Duration::from_secs(30)).await;
    let pending = client.enqueue(signal("ada", "1")).await.expect("there is room");
    drop(client);
    assert!(matches!(pending.await, Ok(Outcome::Done(_))));
}

/// The SDK's futures must be `Send`, so that applications can spawn them.
#[tokio::test]
async fn the_futures_of_queries_and_commands_can_be_spawned() {
    use futures::StreamExt as _;
    use sojourn_client::{Command, Deactivation, ExecutionRef, Filter, Read};
    let server = Server::start(&MockCluster::faultless());
    let client = client(&server, Duration::from_secs(30)).await;
    let reference = ExecutionRef::Id("0-0-1".into());

    let queries = tokio::spawn({
        let client = client.clone();
        let reference = reference.clone();
        async move {
            let command = Command::new("ada", "test");
            let mut unsupported = 0;
            unsupported += u32::from(client.why(&reference, Read::default()).await.is_err());
            unsupported += u32::from(client.hold(&reference, &command).await.is_err());
            unsupported += u32::from(client.resume(&reference, &command).await.is_err());
            unsupported += u32::from(client.stop(&reference, None, &command).await.is_err());
            unsupported +=
                u32::from(client.override_(&reference, "x", false, &command).await.is_err());
            unsupported +=
                u32::from(client.deactivate("x", Deactivation::Drain, "ada").await.is_err());
            unsupported += u32::from(client.watch("", "", None).await.is_err());
            let mut all = std::pin::pin!(client.list(Filter::default()));
            assert!(all.next().await.is_none(), "an empty list");
            let mut timeline = std::pin::pin!(client.timeline(reference, Read::default()));
            unsupported += u32::from(timeline.next().await.is_some_and(|e| e.is_err()));
            unsupported += u32::from(timeline.next().await.is_none());
            unsupported
        }
    });
    assert_eq!(queries.await.expect("it ends"), 9);

    let command = tokio::spawn(async move {
        let (mut output, captured) = sojourn_client::cli::Output::captured();
        let words = ["sojourn", "journey", "list", "--server", &server.url()].map(str::to_owned);
        let exit = sojourn_client::cli::Standalone::run(words, &mut output).await;
        (exit.is_ok(), captured.talk())
    });
    let (ran, stderr) = command.await.expect("it ends");
    assert!(ran && stderr.starts_with("no journeys"), "{stderr}");
}
