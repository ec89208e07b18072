//! Tests how decisions change a customer's executions, in memory and in history's indexes.

use crate::{Owner, ReplicaPair, SIGNAL_SEQUENCE, apply_entry};
use prost::Message;
use sojourn_engine::decision_id::DecisionId;
use sojourn_engine::shard::decision::{Decision, DecisionPart};
use sojourn_engine::shard::replica::customer::{CustomerState, Quarantine, Slot, pack, unpack};
use sojourn_engine::shard::replica::state::{ShardState, Verdict};
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::{Execution, Timer, TimerKind};
use sojourn_proto::stored;
use std::sync::Arc;

/// An execution of a customer: journey, instance, run.
type RunName = (&'static str, Option<&'static str>, u32);

/// One execution, and three that each differ from it in one field.
const FOUR_EXECUTIONS: [RunName; 4] =
    [("loan", None, 1), ("loan", None, 2), ("loan", Some("a"), 1), ("other", None, 1)];

/// Builds a decision part from `events`, rewritten to belong to the given execution.
fn part_of(events: &[Event], (journey, instance, run): RunName) -> DecisionPart {
    let mut events = events.to_vec();
    for event in &mut events {
        if let EventKind::Started { journey: j, instance: i, run: r, .. } = &mut event.what {
            *j = journey.to_owned();
            *i = instance.map(str::to_owned);
            *r = run;
        }
    }
    DecisionPart {
        origin: None,
        journey: journey.to_owned(),
        instance: instance.map(str::to_owned),
        run,
        events,
        fate: None,
    }
}

/// The number of events in each of the [`FOUR_EXECUTIONS`] executions.
fn event_counts(known: &CustomerState) -> [u64; 4] {
    FOUR_EXECUTIONS.map(|(journey, instance, run)| {
        known.execution(journey, instance, run).expect("it is in memory").next
    })
}

#[test]
fn a_decision_changes_only_its_own_unquarantined_executions() {
    for quarantined in [None, Some(0), Some(1), Some(2), Some(3)] {
        let mut owner = Owner::new(1);
        let hash = owner.hash();
        let key = owner.customer.key.clone();
        let mut begun = owner.decide(SIGNAL_SEQUENCE[0]);
        let started = begun.parts[0].events.clone();
        begun.parts = FOUR_EXECUTIONS.map(|which| part_of(&started, which)).into();

        let mut state = ShardState::default();
        apply_entry(&mut state, 1, &begun, &begun.encode());
        if let Some(n) = quarantined {
            let (journey, instance, run): RunName = FOUR_EXECUTIONS[n];
            let bucket = state.bucket_mut(hash).expect("it can be read");
            bucket[0].quarantined.push(Quarantine {
                journey: journey.to_owned(),
                instance: instance.map(str::to_owned),
                run,
                why: "a test".to_owned(),
                index: 1,
            });
        }

        let next = owner.decide(SIGNAL_SEQUENCE[1]);
        let mut last = begun.id;
        for (index, which) in (2..).zip(FOUR_EXECUTIONS) {
            let known = |state: &ShardState| {
                let known = state.customer(hash, "default", &key);
                known.expect("it can be read").expect("they are known")
            };
            let mut expected = event_counts(&known(&state));
            let n = index as usize - 2;
            if quarantined != Some(n) {
                expected[n] += next.parts[0].events.len() as u64;
            }

            let id = DecisionId { counter: 100 + index, ..next.id };
            let decision = Decision {
                id,
                previous: Some(std::mem::replace(&mut last, id)),
                parts: vec![part_of(&next.parts[0].events, which)],
                ..next.clone()
            };
            let applied = apply_entry(&mut state, index, &decision, &decision.encode());
            assert_eq!(applied, Verdict::Applied { index, sub: 0 });

            let now = known(&state);
            assert_eq!(event_counts(&now), expected, "{which:?}, quarantined {quarantined:?}");
            let (journey, instance, run) = which;
            let found = now.find_quarantine(journey, instance, run).is_some();
            assert_eq!(found, quarantined == Some(n), "{which:?}");
            assert!(!now.is_idle());

            let bucket = vec![now];
            let read = unpack(&pack(&bucket)).expect("what was packed can be read");
            assert_eq!(read, bucket);
        }
    }
}

#[test]
fn customers_with_the_same_hash_are_distinguished_by_key_and_workspace() {
    let mut one = Owner::new(1);
    let mut two = Owner::new(2);
    let hash = one.hash();
    let first = one.decide(SIGNAL_SEQUENCE[0]);
    let second = Decision { hash, ..two.decide(SIGNAL_SEQUENCE[0]) };
    let elsewhere = Decision {
        workspace: "elsewhere".to_owned(),
        id: DecisionId { counter: 50, ..first.id },
        ..first.clone()
    };
    let mut state = ShardState::default();
    let all = [first, second, elsewhere];
    for (index, decision) in (1..).zip(&all) {
        let applied = apply_entry(&mut state, index, decision, &decision.encode());
        assert_eq!(applied, Verdict::Applied { index, sub: 0 });
    }
    assert_eq!((state.customers, state.buckets.len()), (3, 1));
    for decision in &all {
        let known = state
            .customer(hash, &decision.workspace, &decision.customer)
            .expect("it can be read")
            .expect("they are known");
        assert_eq!(known.last, Some(decision.id));
        assert_eq!(known.executions.len(), 1);
    }
}

#[test]
fn a_decision_id_is_formatted_as_four_numbers() {
    let id = DecisionId { term: 1, node: 2, epoch: 255, counter: 16 };
    assert_eq!(id.to_string(), "1.2.ff.10");
}

fn held_and_resumed() -> (EventKind, EventKind) {
    let actor = "ann".to_owned();
    let reason = "a test".to_owned();
    let held = EventKind::Held { actor: actor.clone(), reason: reason.clone() };
    (held, EventKind::Resumed { actor, reason })
}

#[test]
fn a_packed_customers_header_stores_the_next_due_time_or_the_idle_time() {
    let mut owner = Owner::new(1);
    owner.decide(SIGNAL_SEQUENCE[0]);
    let mut quiet = owner.state.clone().expect("it has begun");
    quiet.timers.clear();
    quiet.owed.clear();

    let after = |all: &[EventKind]| {
        let mut execution = quiet.clone();
        for what in all {
            let event = Event {
                number: execution.next,
                at: Time(5),
                occurred: Time(5),
                what: what.clone(),
            };
            evolve(&mut execution, &event);
        }
        execution
    };

    let (held, resumed) = held_and_resumed();
    let waits = EventKind::SignalWaits(Box::new(Signal {
        identifiers: vec![owner.customer.key.clone()],
        ..Signal::new("bank", "1", SIGNAL_SEQUENCE[1])
    }));
    let timer = EventKind::TimerArmed(Timer {
        visit: 1,
        kind: TimerKind::Delay,
        place: "stage/x/transition/0".to_owned(),
        due: Time(42),
        round: 1,
        waits: false,
        behind: 0,
        replay_at: None,
    });
    let at_once = Some(Time(i64::MIN));
    let cases = [
        (after(&[]), None),
        (after(&[timer]), Some(Time(42))),
        (after(&[held.clone(), waits.clone()]), None),
        (after(&[held, waits, resumed]), at_once),
    ];

    let state = |executions: Vec<Arc<Execution>>| CustomerState {
        executions,
        last_at: Time(7),
        ..CustomerState::new("default".to_owned(), owner.customer.clone(), 1)
    };
    let kept = |state: CustomerState| {
        let awake = Slot::Awake(Arc::new(vec![state]));
        let packed = Slot::from_bytes(&awake.bytes()).expect("it can be read");
        assert!(matches!(packed, Slot::Packed(_)));
        [awake, packed]
    };

    for (number, (execution, due)) in cases.into_iter().enumerate() {
        for slot in kept(state(vec![Arc::new(execution)])) {
            assert_eq!((slot.next_due(), slot.idle_since()), (due, None), "{number}");
        }
    }
    for slot in kept(state(Vec::new())) {
        assert_eq!((slot.next_due(), slot.idle_since()), (None, Some(Time(7))));
    }

    // A truncated header or an unknown format is rejected.
    let packed = pack(&vec![state(Vec::new())]);
    for bad in [&packed[..0], &packed[..1], &packed[..9], &[9; 40]] {
        assert!(unpack(bad).is_err(), "{bad:?}");
        assert!(Slot::from_bytes(bad).is_err(), "{bad:?}");
    }
    assert_eq!(unpack(&packed[..10]).expect("nobody").len(), 0);
}

#[test]
fn a_queued_signal_that_is_unmatched_on_release_is_listed_under_its_own_id() {
    let mut both = ReplicaPair::default();
    let mut owner = Owner::new(1);
    both.apply(&owner.decide(SIGNAL_SEQUENCE[0]));

    let waited = Signal {
        identifiers: vec![owner.customer.key.clone()],
        ..Signal::new("pošta", "späť-7", "Post.Letter.Returned")
    };
    let (held, resumed) = held_and_resumed();
    let waits = EventKind::SignalWaits(Box::new(waited.clone()));
    let unmatched = EventKind::Unmatched { kind: waited.kind.clone() };
    let release =
        stored::cause::Cause::Release(stored::ReleaseCause { execution: "loan/1".to_owned() });

    for all in [vec![held, waits, resumed], vec![EventKind::SignalTaken, unmatched]] {
        let mut state = owner.state.clone().expect("it has begun");
        let mut decision = owner.decide(SIGNAL_SEQUENCE[1]);
        decision.parts[0].events.clear();
        for what in all {
            let event = Event { number: state.next, at: decision.at, occurred: decision.at, what };
            evolve(&mut state, &event);
            decision.parts[0].events.push(event);
        }
        decision.cause = release.clone();
        decision.id_hash = None;
        owner.state = Some(state);
        both.apply(&decision);
    }

    for replica in [&both.owner, &both.follower] {
        let listed = replica.history_buffer.unmatched_before((u64::MAX, 0), 10);
        let [note] = &listed[..] else {
            panic!("found {}, expected one", listed.len());
        };
        let note = stored::UnmatchedSignal::decode(&note.bytes[..]).expect("it can be read");
        assert_eq!(
            (note.signal_id, note.source, note.r#type, note.index),
            (waited.id.clone(), waited.source.clone(), waited.kind.clone(), 3)
        );
    }
}
