//! Tests the queue in isolation, with scripted server responses.

use super::*;
use crate::connection::nodes::normalise_address;
use crate::connection::topology::View;

/// The link for tests that need only one.
const ONLY_LINK: LinkId = 1;

fn signal(customer: &str, id: &str) -> v1::Signal {
    v1::Signal {
        id: id.into(),
        source: "t".into(),
        r#type: "a.b".into(),
        identifiers: vec![v1::Identifier { name: "id".into(), value: customer.into() }],
        ..Default::default()
    }
}

struct Fixture {
    queue: SignalQueue,
    now: Instant,
}

impl Fixture {
    fn new() -> Fixture {
        let mut fixture = Fixture { queue: SignalQueue::default(), now: Instant::now() };
        fixture.open_links(&[ONLY_LINK]);
        fixture
    }

    /// Opens these links, with an unknown topology.
    fn open_links(&mut self, open: &[LinkId]) {
        self.set_routes(&View::default(), open);
    }

    /// Opens these links with the given topology. Link N leads to node N.
    fn set_routes(&mut self, view: &View, open: &[LinkId]) {
        let open = open.iter().map(|id| (*id, normalise_address(&format!("n{id}:1"))));
        self.queue.set_routes(Routes::new(view, &open.collect()));
    }

    fn add(&mut self, customer: &str, id: &str) -> oneshot::Receiver<SendResult> {
        self.add_with_deadline(customer, id, Duration::from_secs(5))
    }

    fn add_with_deadline(
        &mut self,
        customer: &str,
        id: &str,
        within: Duration,
    ) -> oneshot::Receiver<SendResult> {
        let (reply, answer) = oneshot::channel();
        self.queue.add(Submission {
            workspace: "w".into(),
            signal: signal(customer, id),
            lanes: Vec::new(),
            deadline: self.now + within,
            reply,
            room: None,
        });
        answer
    }

    /// Sends all ready signals, and returns their IDs in order.
    fn send(&mut self) -> Vec<(u64, String)> {
        self.send_on(ONLY_LINK)
    }

    fn send_on(&mut self, link: LinkId) -> Vec<(u64, String)> {
        std::iter::from_fn(|| self.queue.next(link, self.now))
            .map(|r| (r.number, v1::Signal::decode(r.signal).unwrap_or_default().id))
            .collect()
    }

    fn ids(&mut self) -> Vec<String> {
        self.send().into_iter().map(|(_, id)| id).collect()
    }

    fn ids_on(&mut self, link: LinkId) -> Vec<String> {
        self.send_on(link).into_iter().map(|(_, id)| id).collect()
    }

    fn deliver_receipt(&mut self, number: u64) {
        self.deliver_receipt_on(ONLY_LINK, number);
    }

    fn deliver_receipt_on(&mut self, link: LinkId, number: u64) {
        let receipt = v1::Receipt { no_match: true, ..Default::default() };
        self.queue.handle_response(
            link,
            number,
            Some(v1::item_result::Result::Receipt(receipt)),
            self.now,
        );
    }

    fn deliver_error(&mut self, number: u64, code: tonic::Code) {
        self.deliver_error_on(ONLY_LINK, number, code);
    }

    fn deliver_error_on(&mut self, link: LinkId, number: u64, code: tonic::Code) {
        let item = v1::ItemError { code: code as i32, message: "no".into(), ..Default::default() };
        let result = Some(v1::item_result::Result::Error(item));
        self.queue.handle_response(link, number, result, self.now);
    }

    fn advance_time(&mut self, time: Duration) {
        self.now += time;
        self.queue.tick(self.now);
    }
}

#[test]
fn a_customer_has_only_one_signal_in_flight_at_a_time() {
    let mut fixture = Fixture::new();
    let mut first = fixture.add("ada", "1");
    let _second = fixture.add("ada", "2");
    let _other = fixture.add("bob", "3");
    let sent = fixture.send();
    assert_eq!(sent.iter().map(|(_, id)| id.as_str()).collect::<Vec<_>>(), ["1", "3"]);
    fixture.deliver_receipt(sent[0].0);
    assert!(matches!(first.try_recv(), Ok(Ok(Outcome::Done(_)))));
    assert_eq!(fixture.ids(), ["2"]);
}

#[test]
fn two_spellings_of_one_customer_do_not_overtake_each_other() {
    let mut fixture = Fixture::new();
    let _first = fixture.add("Am\u{e9}lie", "1");
    let _second = fixture.add(" Ame\u{301}lie ", "2");
    assert_eq!(fixture.ids(), ["1"]);
}

#[test]
fn a_signal_rejected_for_overload_is_resent_before_the_customers_next() {
    let mut fixture = Fixture::new();
    let _first = fixture.add("ada", "1");
    let _second = fixture.add("ada", "2");
    let sent = fixture.send();
    fixture.deliver_error(sent[0].0, tonic::Code::ResourceExhausted);
    assert_eq!(fixture.ids(), Vec::<String>::new(), "its pause is not over");
    fixture.advance_time(MAX_BACKOFF);
    let again = fixture.send();
    assert_eq!(again[0].1, "1");
    fixture.deliver_receipt(again[0].0);
    assert_eq!(fixture.ids(), ["2"]);
}

#[test]
fn a_retry_waits_for_the_delay_that_the_server_requested() {
    let asked = Duration::from_millis(700);
    for attempts in [0, 3, 30] {
        let length = backoff_delay(attempts, Some(asked));
        assert!(length > asked && length <= asked + MAX_BACKOFF, "{attempts}: {length:?}");
    }
    assert!(backoff_delay(40, None) <= MAX_BACKOFF);
}

#[test]
fn in_flight_signals_are_resent_in_order_after_a_connection_breaks() {
    let mut fixture = Fixture::new();
    let answers: Vec<_> =
        ["a", "b", "c"].iter().map(|customer| fixture.add(customer, customer)).collect();
    let sent = fixture.send();
    fixture.deliver_receipt(sent[1].0);
    fixture.queue.handle_broken_link(ONLY_LINK);
    assert_eq!(fixture.ids(), ["a", "c"]);
    drop(answers);
}

#[test]
fn a_timeout_after_sending_reports_an_unknown_outcome_and_preserves_order() {
    let mut fixture = Fixture::new();
    let mut first = fixture.add("ada", "1");
    assert_eq!(fixture.ids(), ["1"]);
    fixture.queue.handle_broken_link(ONLY_LINK);
    fixture.advance_time(Duration::from_secs(6));
    assert!(matches!(first.try_recv(), Ok(Ok(Outcome::Unknown(e))) if e.is_unknown()));
    let _second = fixture.add("ada", "2");
    let sent = fixture.send();
    assert_eq!(sent[0].1, "1", "the unknown one is resolved first");
    assert_eq!(sent.len(), 1);
    fixture.deliver_receipt(sent[0].0);
    assert_eq!(fixture.ids(), ["2"]);
}

#[test]
fn a_queued_signals_timeout_fails_later_signals_but_not_earlier_ones() {
    let mut fixture = Fixture::new();
    let mut first = fixture.add("ada", "1");
    let mut second = fixture.add_with_deadline("ada", "2", Duration::from_secs(1));
    let mut third = fixture.add("ada", "3");
    let sent = fixture.send();
    fixture.advance_time(Duration::from_secs(2));
    assert!(matches!(second.try_recv(), Ok(Err(_))), "it was not sent");
    assert!(matches!(third.try_recv(), Ok(Err(_))), "nor what follows it");
    assert!(first.try_recv().is_err(), "it is under way");
    fixture.deliver_receipt(sent[0].0);
    assert!(matches!(first.try_recv(), Ok(Ok(Outcome::Done(_)))));
}

#[test]
fn a_signal_with_an_unknown_outcome_is_retried_for_a_minute_then_dropped() {
    let mut fixture = Fixture::new();
    let _first = fixture.add("ada", "1");
    fixture.send();
    fixture.queue.handle_broken_link(ONLY_LINK);
    fixture.advance_time(Duration::from_secs(6));
    assert!(fixture.queue.is_idle());
    fixture.advance_time(UNKNOWN_OUTCOME_RETRY_PERIOD);
    assert!(fixture.queue.entries.is_empty() && fixture.queue.customers.is_empty());
    assert!(fixture.queue.is_link_idle(ONLY_LINK));
}

#[test]
fn a_deadline_before_sending_is_an_error_and_the_signal_is_not_sent() {
    let mut fixture = Fixture::new();
    let mut first = fixture.add("ada", "1");
    fixture.queue.link_error.set(Some(Error::new(Code::Unreachable, "no server there")));
    fixture.advance_time(Duration::from_secs(6));
    let answer = first.try_recv();
    assert!(
        matches!(&answer, Ok(Err(e)) if e.code() == Code::Unreachable && !e.is_unknown()),
        "{answer:?}"
    );
    fixture.queue.link_error.set(None);
    assert_eq!(fixture.ids(), Vec::<String>::new());
}

#[test]
fn a_final_error_is_a_refusal_unless_an_attempt_may_have_succeeded() {
    use tonic::Code as C;
    // The earlier attempt's error, this attempt's error, and the caller's result.
    let cases = [
        (None, C::InvalidArgument, "refused"),
        (None, C::PermissionDenied, "refused"),
        (None, C::Internal, "unknown"),
        (Some(C::DeadlineExceeded), C::InvalidArgument, "unknown"),
        (Some(C::ResourceExhausted), C::InvalidArgument, "refused"),
    ];

    for (before, code, expected) in cases {
        let mut fixture = Fixture::new();
        let mut answer = fixture.add("ada", "1");
        let mut sent = fixture.send();
        if let Some(before) = before {
            fixture.deliver_error(sent[0].0, before);
            fixture.advance_time(MAX_BACKOFF);
            sent = fixture.send();
        }

        fixture.deliver_error(sent[0].0, code);
        let found = match answer.try_recv() {
            Ok(Ok(Outcome::Refused(_))) => "refused",
            Ok(Ok(Outcome::Unknown(_))) => "unknown",
            other => panic!("{before:?} then {code:?}: {other:?}"),
        };
        assert_eq!(found, expected, "{before:?} then {code:?}");
    }
}

#[test]
fn overload_until_the_deadline_returns_an_overloaded_error() {
    let mut fixture = Fixture::new();
    let mut answer = fixture.add("ada", "1");
    let sent = fixture.send();
    fixture.deliver_error(sent[0].0, tonic::Code::ResourceExhausted);
    fixture.advance_time(Duration::from_secs(6));
    assert!(matches!(answer.try_recv(), Ok(Err(e)) if e.code() == Code::Overloaded));
}

#[test]
fn the_window_limits_the_number_and_size_of_in_flight_signals() {
    let mut fixture = Fixture::new();
    let answers: Vec<_> = (0..MAX_IN_FLIGHT_SIGNALS + 10)
        .map(|n| fixture.add(&n.to_string(), &n.to_string()))
        .collect();
    let sent = fixture.send();
    assert_eq!(sent.len(), MAX_IN_FLIGHT_SIGNALS);
    fixture.deliver_receipt(sent[0].0);
    assert_eq!(fixture.send().len(), 1);
    drop(answers);

    let mut fixture = Fixture::new();
    let mut big = signal("x", "1");
    big.data = vec![b' '; MAX_IN_FLIGHT_BYTES + 1].into();
    let mut receivers = Vec::new();
    for customer in ["x", "y"] {
        let (reply, answer) = oneshot::channel();
        let mut signal = big.clone();
        signal.identifiers[0].value = customer.into();
        fixture.queue.add(Submission {
            workspace: "w".into(),
            signal,
            lanes: Vec::new(),
            deadline: fixture.now + Duration::from_secs(5),
            reply,
            room: None,
        });
        receivers.push(answer);
    }
    assert_eq!(fixture.send().len(), 1, "one may always go, the next waits");
}

#[test]
fn a_signal_whose_caller_has_gone_keeps_its_place() {
    let mut fixture = Fixture::new();
    drop(fixture.add("ada", "1"));
    let _second = fixture.add("ada", "2");
    let sent = fixture.send();
    assert_eq!(sent[0].1, "1");
    fixture.deliver_receipt(sent[0].0);
    assert_eq!(fixture.ids(), ["2"]);
}

#[test]
fn signals_queued_behind_a_failed_signal_are_not_sent() {
    let mut fixture = Fixture::new();
    let mut first = fixture.add("ada", "1");
    fixture.advance_time(Duration::from_secs(4));
    let mut second = fixture.add("ada", "2");
    let _other = fixture.add("bob", "3");
    fixture.advance_time(Duration::from_secs(2));
    for answer in [&mut first, &mut second] {
        assert!(matches!(answer.try_recv(), Ok(Err(e)) if e.is_retryable()));
    }
    assert_eq!(fixture.ids(), ["3"]);
    // A signal that is added after the failure is sent normally.
    let _third = fixture.add("ada", "4");
    assert_eq!(fixture.ids(), ["4"]);
}

#[test]
fn ready_signals_are_sent_in_submission_order() {
    let mut fixture = Fixture::new();
    let answers: Vec<_> =
        (0..MAX_IN_FLIGHT_SIGNALS).map(|n| fixture.add(&n.to_string(), &n.to_string())).collect();
    let _chained = fixture.add("0", "chained");
    let _late = fixture.add("late", "late");
    let sent = fixture.send();
    fixture.deliver_receipt(sent[0].0);
    assert_eq!(fixture.ids(), ["chained"]);
    drop(answers);
}

#[test]
fn a_receipt_for_an_unknown_or_unsent_signal_is_ignored() {
    let mut fixture = Fixture::new();
    let _first = fixture.add("ada", "1");
    fixture.deliver_receipt(7);
    fixture.deliver_receipt(0);
    assert_eq!(fixture.ids(), ["1"]);
    assert_eq!(fixture.queue.sent[&ONLY_LINK].signals, 1);
}

/// Returns a topology of two shards, owned by nodes 1 and 2, and one customer in each shard.
fn two_shard_topology() -> (View, String, String) {
    let node = |id: u64| v1::NodeInfo { id, grpc: format!("n{id}:1"), ..Default::default() };
    let view = View::of_wire(&v1::Topology {
        shards: 2,
        owners: vec![1, 2],
        nodes: vec![node(1), node(2)],
        ..Default::default()
    });
    let of = |half: usize| {
        let found = (0..).map(|n| format!("c{n}")).find(|name| {
            let place = topology::place("w", "id", name);
            place.is_some_and(|p| topology::slice(p, 2) == half)
        });
        found.unwrap_or_default()
    };
    (view, of(0), of(1))
}

#[test]
fn signals_go_to_the_owner_or_through_another_node_if_it_is_unreachable() {
    let (view, low, high) = two_shard_topology();
    let mut fixture = Fixture::new();
    fixture.set_routes(&view, &[1, 2]);
    let _a = fixture.add(&low, "a");
    let _b = fixture.add(&high, "b");
    assert_eq!((fixture.ids_on(1), fixture.ids_on(2)), (vec!["a".into()], vec!["b".into()]));
    fixture.set_routes(&view, &[1]);
    fixture.queue.handle_broken_link(2);
    fixture.set_routes(&view, &[1]);
    assert_eq!(fixture.ids_on(1), ["b"], "the only one left forwards it");
    fixture.queue.handle_broken_link(1);
    fixture.set_routes(&view, &[]);
    assert_eq!((fixture.ids_on(1).len(), fixture.ids_on(2).len()), (0, 0));
    fixture.set_routes(&view, &[2]);
    assert_eq!(fixture.ids_on(2), ["a", "b"], "in the old order");
}

#[test]
fn a_customers_signals_stay_in_order_when_their_shard_moves() {
    let (view, low, _) = two_shard_topology();
    let mut fixture = Fixture::new();
    fixture.set_routes(&view, &[1, 2]);
    let _first = fixture.add(&low, "1");
    let _second = fixture.add(&low, "2");
    let sent = fixture.send_on(1);
    let moved = View::of_wire(&v1::Topology {
        shards: 2,
        owners: vec![2, 2],
        nodes: vec![v1::NodeInfo { id: 2, grpc: "n2:1".into(), ..Default::default() }],
        ..Default::default()
    });
    fixture.set_routes(&moved, &[1, 2]);
    assert_eq!(fixture.ids_on(2), Vec::<String>::new());
    fixture.set_routes(&view, &[1, 2]);
    fixture.deliver_error_on(1, sent[0].0, tonic::Code::Unavailable);
    assert_eq!(fixture.ids_on(2), Vec::<String>::new(), "its pause is not over");
    // The backoff ends early once another node is available.
    fixture.set_routes(&moved, &[1, 2]);
    let again = fixture.send_on(2);
    assert_eq!(again[0].1, "1");
    fixture.deliver_receipt_on(2, again[0].0);
    assert_eq!(fixture.ids_on(2), ["2"]);
}

#[test]
fn a_retry_avoids_a_non_owner_while_another_link_is_open() {
    let (view, low, _) = two_shard_topology();
    let mut fixture = Fixture::new();
    fixture.set_routes(&view, &[1, 2]);
    let _first = fixture.add(&low, "1");
    let sent = fixture.send_on(1);
    fixture.deliver_error_on(1, sent[0].0, tonic::Code::Unavailable);
    fixture.advance_time(MAX_BACKOFF);
    assert_eq!((fixture.ids_on(1).len(), fixture.ids_on(2)), (0, vec!["1".into()]));
    // An overload error does not make the signal avoid a link, so it returns to its shard's owner.
    fixture.deliver_error_on(2, sent[0].0, tonic::Code::ResourceExhausted);
    fixture.advance_time(MAX_BACKOFF);
    assert_eq!(fixture.ids_on(1), ["1"]);
}

#[test]
fn an_unresponsive_link_is_bypassed_but_its_late_receipt_is_accepted() {
    let (view, low, _) = two_shard_topology();
    let mut fixture = Fixture::new();
    fixture.set_routes(&view, &[1, 2]);
    let mut first = fixture.add(&low, "1");
    let _second = fixture.add(&low, "2");
    let sent = fixture.send_on(1);
    fixture.advance_time(ATTEMPT_TIMEOUT - Duration::from_millis(1));
    assert_eq!(fixture.ids_on(2), Vec::<String>::new(), "not yet");
    fixture.advance_time(TIMEOUT_CHECK_INTERVAL);
    assert_eq!(fixture.ids_on(2), ["1"]);
    assert!(fixture.queue.is_link_idle(1) && !fixture.queue.is_link_idle(2));
    // A refusal of the abandoned attempt does not affect the current one.
    fixture.deliver_error_on(1, sent[0].0, tonic::Code::InvalidArgument);
    assert!(first.try_recv().is_err());
    fixture.deliver_receipt_on(1, sent[0].0);
    assert!(matches!(first.try_recv(), Ok(Ok(Outcome::Done(_)))));
    assert!(fixture.queue.is_link_idle(2));
    assert_eq!(fixture.ids_on(1), ["2"]);
    // The only link never times out.
    fixture.open_links(&[1]);
    fixture.advance_time(ATTEMPT_TIMEOUT);
    assert_eq!(fixture.ids_on(1), Vec::<String>::new());
}

#[test]
fn a_signal_on_an_unresponsive_link_is_resent_on_a_newly_opened_one() {
    let mut fixture = Fixture::new();
    let _first = fixture.add("ada", "1");
    assert_eq!(fixture.ids_on(1), ["1"]);
    fixture.open_links(&[1, 2]);
    let mut waited = Duration::ZERO;
    while fixture.ids_on(2) != ["1"] {
        let wake = fixture.queue.next_tick_at().expect("it will be looked at again");
        waited += wake - fixture.now;
        assert!(waited <= ATTEMPT_TIMEOUT + TIMEOUT_CHECK_INTERVAL, "not asked after {waited:?}");
        fixture.advance_time(wake - fixture.now);
    }
}

#[test]
fn an_unanswered_signal_is_resent_promptly_to_the_shards_new_owner() {
    let (view, low, high) = two_shard_topology();
    let mut fixture = Fixture::new();
    fixture.set_routes(&view, &[1, 2]);
    let _answers = [fixture.add(&low, "1"), fixture.add(&low, "2"), fixture.add(&high, "3")];
    assert_eq!((fixture.ids_on(1), fixture.ids_on(2)), (vec!["1".into()], vec!["3".into()]));
    // both shards are owned by the second node now
    let moved = View::of_wire(&v1::Topology {
        shards: 2,
        owners: vec![2, 2],
        nodes: [1, 2]
            .map(|id| v1::NodeInfo { id, grpc: format!("n{id}:1"), ..Default::default() })
            .to_vec(),
        ..Default::default()
    });
    fixture.set_routes(&moved, &[1, 2]);
    fixture.advance_time(TIMEOUT_CHECK_INTERVAL);
    assert_eq!(fixture.ids_on(2), ["1"], "the later one waits for it");
    assert!(fixture.ids_on(1).is_empty() && fixture.queue.is_link_idle(1));
}

#[test]
fn each_link_has_a_window_of_its_own() {
    let (view, low, high) = two_shard_topology();
    let mut fixture = Fixture::new();
    fixture.set_routes(&view, &[1, 2]);
    let mut answers = Vec::new();
    let names = (0..).map(|n| format!("x{n}")).filter(|name| {
        topology::place("w", "id", name).is_some_and(|p| topology::slice(p, 2) == 0)
    });
    for name in names.take(MAX_IN_FLIGHT_SIGNALS) {
        answers.push(fixture.add(&name, &name));
    }
    answers.push(fixture.add(&low, "late"));
    answers.push(fixture.add(&high, "other"));
    assert_eq!(fixture.send_on(1).len(), MAX_IN_FLIGHT_SIGNALS);
    assert_eq!(fixture.ids_on(2), ["other"], "a full link holds up no other");
}

#[test]
fn a_refused_signal_is_not_retried_just_before_its_deadline() {
    let mut fixture = Fixture::new();
    let mut answer = fixture.add_with_deadline("ada", "1", Duration::from_secs(2));
    let (number, _) = fixture.send()[0].clone();
    let refusal = v1::ItemError {
        code: tonic::Code::Unavailable as i32,
        retry_after_ms: 1_900,
        ..Default::default()
    };
    let result = Some(v1::item_result::Result::Error(refusal));
    fixture.queue.handle_response(ONLY_LINK, number, result, fixture.now);

    fixture.advance_time(Duration::from_millis(1_990));
    assert_eq!(fixture.ids(), Vec::<String>::new());

    fixture.advance_time(Duration::from_millis(10));
    let error = answer.try_recv().expect("an answer").expect_err("a refusal");
    assert!(error.code() == Code::Unreachable && !error.is_unknown());
}
