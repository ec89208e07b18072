//! Message counts, and the agreement of replicas on transition counts.

use crate::helper::{World, key};
use sojourn_journey::data::identifier::Origin;
use sojourn_journey::executions::event::Event;
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::reports::tally::Tally;

const JOURNEY: &str = "
journey: j
entry: [{ on: a.start }]
stages:
  - stage: one
    enter:
      - webhook: { to: sms, await: text }
      - log: not a message
    transitions: [{ to: one, on: a.again }]
";

/// Passes each event of the only execution to `count`, with the state before it.
fn for_each_event(world: &World, mut count: impl FnMut(Option<&Execution>, &[Event])) {
    let mut state: Option<Execution> = None;
    for (_, event) in world.events() {
        count(state.as_ref(), std::slice::from_ref(&event));
        match &mut state {
            Some(state) => evolve(state, &event),
            None => state = Execution::begin(&event),
        }
    }
}

#[test]
fn each_message_is_counted_once_with_its_latest_result() {
    let mut world = World::new(&[JOURNEY]);
    for (step, expected) in [
        ("a.start", (0, 0, 0)),
        ("retry text", (0, 0, 0)),
        ("failed text", (0, 0, 1)),
        ("again text", (0, 0, 0)),
        ("done text", (1, 0, 0)),
        ("a.again", (1, 0, 0)),
        ("skipped text", (1, 1, 0)),
        ("a.again", (1, 1, 0)),
        ("failed text", (1, 1, 1)),
        ("skip text", (1, 1, 1)),
    ] {
        world.step("1m", step);
        let mut tally: Tally = Tally::default();
        for_each_event(&world, |before, events| {
            tally.count_messages("w", before, events, true, true)
        });
        let mut messages = tally.total("w", "j", 0).messages;
        let counts = messages.remove("stage/one/enter/0").unwrap_or_default();
        assert_eq!((counts.sent, counts.skipped, counts.failed), expected, "{step}");
        assert!(messages.is_empty(), "{messages:?}");
    }
}

#[test]
fn a_retry_after_a_merge_cancels_the_failure_that_another_shard_counted() {
    let mut world = World::new(&[JOURNEY]);
    for step in ["a.start", "failed text", "again text", "done text"] {
        world.step("1m", step);
    }
    let (mut first, mut second): (Tally, Tally) = Default::default();
    for_each_event(&world, |before, events| {
        if first.total("w", "j", 0).messages.is_empty() {
            return first.count_messages("w", before, events, true, true);
        }
        let mut adopted = before.expect("an execution").clone();
        adopted.origin = Some(Box::new(Origin { key: key(), run: 1 }));
        second.count_messages("w", Some(&adopted), events, true, true);
    });
    let counts = |tally: &Tally| tally.total("w", "j", 0).messages["stage/one/enter/0"];
    let mut total = counts(&first);
    assert_eq!((total.sent, total.unretried_failure_count()), (0, 1));
    total.merge(&counts(&second));
    assert_eq!((total.sent, total.unretried_failure_count()), (1, 0));
}

#[test]
fn replicas_that_started_counting_at_different_times_end_up_with_the_same_counts() {
    let mut world = World::new(&[JOURNEY]);
    world.step("0s", "a.start");
    for _ in 0..10 {
        world.step("1m", "a.again");
    }

    // A replica that was upgraded after `upgraded` moves, in a cluster that reached level 8 after
    // six.
    let replica = |upgraded: u64, applied: u64| {
        let mut tally: Tally = Tally::default();
        for_each_event(&world, |before, events| {
            let moves = tally.total("w", "j", 0).moves();
            if moves < applied {
                tally.count_on_replica("w", before, events, moves >= 6);
            }
            if moves < upgraded {
                tally.0.values_mut().for_each(|counts| counts.ways.clear());
            }
        });
        tally
    };

    // The owner proposes its counts after eight moves, and two more are applied before the
    // proposal.
    let proposal = replica(2, 8).next_unreconciled_version().expect("unsettled counts");
    for upgraded in [0, 2, 5] {
        let mut tally = replica(upgraded, 10);
        tally.adopt_owner_counts(&proposal);
        tally.adopt_owner_counts(&replica(0, 10));
        let total = tally.total("w", "j", 0);
        let by_transition: u64 = total.ways.values().flat_map(|ways| ways.values()).sum();
        assert_eq!((total.moves(), by_transition), (10, 8), "{upgraded}");
        assert!(tally.next_unreconciled_version().is_none());
    }
}
