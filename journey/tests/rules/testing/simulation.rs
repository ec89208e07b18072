//! Tests of the simulator, tallies, `why`, customer attributes, identifiers and signal validation.

use crate::helper::{START, World, at, compile, key, parse_span, signal};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::identifier::{ExecutionId, customer_hash, slot_hash};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::execution::Status;
use sojourn_journey::executions::why::{AwaitedTrigger, why};
use sojourn_journey::language::expr::ConditionResult;
use sojourn_journey::limits;
use sojourn_journey::reports::tally::{Durations, Tally};
use sojourn_journey::testing::simulate::Simulation;
use std::cell::RefCell;
use std::rc::Rc;

pub const TWO_STAGE_JOURNEY: &str = r#"
journey: j
entry: [{ on: a.start }]
stages:
  - stage: one
    transitions: [{ to: two, on: a.up }, { to: late, after: 2d }]
  - stage: two
    transitions: [{ to: end, on: a.end }]
  - stage: late
    end: lost
  - stage: end
    end: converted
"#;

#[test]
fn a_tally_counts_customers_outcomes_and_completed_visits() {
    let tally: Rc<RefCell<Tally<Durations>>> = Rc::default();
    let mut simulation = Simulation::new([compile(TWO_STAGE_JOURNEY)], "w");
    let watching = Rc::clone(&tally);
    simulation.watch(move |h| {
        let event = std::slice::from_ref(h.event);
        watching.borrow_mut().count("w", h.before, event);
    });

    let steps = [
        ("0s", "a.start of=a"),
        ("0s", "a.start of=b"),
        ("0s", "a.start of=c"),
        ("10s", "a.up of=a"),
        ("20s", "a.up of=b"),
        ("50s", "a.end of=a"),
    ];
    for (n, (when, what)) in steps.iter().enumerate() {
        simulation.signal(&signal(what, &format!("s{n}"), at(when)));
    }
    simulation.advance(at("3d"));

    let journey = compile(TWO_STAGE_JOURNEY).name.clone();
    let counted = tally.borrow().total("w", &journey, 0);
    let stage = |name: &str| counted.stages.get(name).cloned().unwrap_or_default();
    assert_eq!((counted.started, counted.moves()), (3, 4));
    assert_eq!(counted.active(), 1);
    // An end stage counts everyone who reached it.
    let here = ["one", "two", "end", "late"].map(|name| stage(name).here);
    assert_eq!(here, [0, 1, 1, 1]);
    let completed = ["one", "two", "end"].map(|name| stage(name).time.count());
    assert_eq!(completed, [3, 1, 0]);
    assert_eq!(stage("one").time.sum(), 10.0 + 20.0 + 172_800.0);
    assert_eq!(stage("one").time.median(), Some(20.0));
    assert_eq!(stage("two").time.mean(), Some(40.0));
    assert_eq!(stage("late").time.median(), None);

    let outcomes: Vec<_> = counted
        .outcomes
        .iter()
        .map(|((status, outcome, stage), n)| (status.word(), &**outcome, &**stage, *n))
        .collect();
    assert_eq!(outcomes, [("completed", "converted", "end", 1), ("completed", "lost", "late", 1)]);
}

#[test]
fn timers_fire_in_order_of_due_time_then_execution() {
    let mut world = World::new(&[TWO_STAGE_JOURNEY]);
    for who in ["b", "a"] {
        world.simulation.signal(&signal(&format!("a.start of={who}"), who, Time(START)));
    }
    world.simulation.signal(&signal("a.start of=0", "0", at("1m")));
    world.simulation.advance(at("9d"));
    let ended: Vec<String> = world
        .events()
        .iter()
        .filter(|(_, e)| {
            matches!(e.what, sojourn_journey::executions::event::EventKind::Ended { .. })
        })
        .map(|(k, e)| format!("{} {}", k.customer.value, e.at))
        .collect();
    let two = at("2d");
    let minute = at("2d1m");
    assert_eq!(ended, [format!("a {two}"), format!("b {two}"), format!("0 {minute}")]);
}

#[test]
fn the_simulation_stops_an_execution_that_loops_without_waiting() {
    let journey = r#"
journey: spin
entry: [{ on: a.start }]
stages:
  - stage: one
    transitions: [{ to: two, at: execution.entered_at }]
  - stage: two
    transitions: [{ to: one, at: execution.entered_at }, { to: end, on: a.end }]
  - stage: end
    end: done
"#;
    let mut world = World::new(&[journey]);
    world.step("0s", "a.start");
    world.simulation.advance(at("1m"));
    let troubles = world.simulation.problems();
    assert!(troubles.len() == 1 && troubles[0].contains("its timers loop"), "{troubles:?}");
}

#[test]
fn the_explanation_lists_transitions_conditions_and_missing_values() {
    let journey = r#"
journey: j
entry: [{ on: a.start }]
exit: [{ on: crm.deleted, outcome: gone }]
stages:
  - stage: live
    deadline: { after: 3d, move: end }
    transitions:
      - { to: end, when: 'Books.Invoice.Status == "Paid" && Desk.Department.Status == "Active"' }
      - { to: end, on: [a.up, a.jump], where: 'signal.data.n > 1' }
      - { to: end, all: [p.a, p.b], within: 1d }
      - { to: end, absent: m.opened, within: 2d }
      - { to: end }
  - stage: end
    end: done
"#;

    let mut world = World::new(&[journey]);
    world.step("0s", "a.start");
    world.step("1h", r#"Books.Invoice.updated {"Status":"Paid"}"#);
    world.step("2h", "p.a");

    let customer = world.simulation.customer(&key()).expect("a customer");
    let found = why(&compile(journey), world.execution(), customer, at("3h"));
    assert_eq!(
        (found.stage.as_str(), found.since, found.status),
        ("live", Time(START), Status::Active)
    );

    let [condition, any, all, absent, by_hand] = found.ways.as_slice() else {
        panic!("five ways: {found:#?}")
    };
    assert_eq!(condition.missing, ["Desk.Department.Status"]);
    let states: Vec<bool> =
        condition.parts.iter().map(|p| p.state == ConditionResult::Yes).collect();
    assert_eq!(states, [true, false]);
    assert_eq!(
        condition.text,
        "to `end`: waits until `Books.Invoice.Status == \"Paid\"` (holds); and `Desk.Department.Status == \"Active\"` \
         (Desk.Department.Status has never arrived)"
    );
    assert_eq!(
        any.text,
        "to `end`: waits for a signal `a.up` where signal.data.n > 1, a signal `a.jump` where signal.data.n > 1"
    );
    assert_eq!(
        all.waits_for,
        [AwaitedTrigger::Signal { kind: "p.b".to_owned(), where_: None, until: Some(at("1d")) }]
    );
    assert_eq!(absent.opens_at, Some(at("2d")));
    assert_eq!(by_hand.waits_for, [AwaitedTrigger::ByHand]);
    assert_eq!(found.exits[0].text, "exit with outcome `gone`: waits for a signal `crm.deleted`");
    assert_eq!(found.deadlines[0].to.as_deref(), Some("end"));
    assert_eq!(found.deadlines[0].due, at("3d"));
    assert!(found.text.contains("5 ways out"), "{}", found.text);

    // Once its `within` has expired, a pattern cannot fire in this visit.
    let later = why(&compile(journey), world.execution(), customer, at("25h"));
    assert!(later.ways[2].is_closed && !later.ways[1].is_closed);
    assert_eq!(
        later.ways[2].text,
        format!("to `end`: not in this visit any more, its time ended at {}", at("1d"))
    );
    assert!(later.ways[1].text.contains("waits for"), "{:?}", later.ways[1]);
}

#[test]
fn attributes_are_merged_newest_by_event_time_within_limits() {
    let mut customer = Customer::new(key());
    let mut tell = |attributes: &str, when: &str| {
        let change = customer.compute_change(
            &signal(&format!("a.b attributes={attributes}"), "s", at(when)),
            at("9d"),
        );
        customer.apply(&change);
        (customer.clone(), change)
    };
    tell(r#"{"city":"Delft","age":1}"#, "2d");
    // An older signal adds new attributes, but does not replace existing ones.
    let (customer, _) = tell(r#"{"city":"Ghent","name":"Ann"}"#, "1d");
    let text = |c: &Customer, name: &str| c.attributes[name].value.to_text();
    assert_eq!(
        (text(&customer, "city"), text(&customer, "name")),
        ("Delft".to_owned(), "Ann".to_owned())
    );
    let (customer, _) = tell(r#"{"city":"Ghent"}"#, "2d");
    assert_eq!(text(&customer, "city"), "Ghent");
    let many: Vec<String> = (0..80).map(|n| format!(r#""k{n:02}":{n}"#)).collect();
    let (customer, change) = tell(&format!("{{{}}}", many.join(",")), "3d");
    assert_eq!(customer.attributes.len(), limits::MAX_ATTRIBUTES_PER_CUSTOMER);
    assert_eq!(change.left_out.len(), 80 + 3 - limits::MAX_ATTRIBUTES_PER_CUSTOMER);
}

#[test]
fn an_attribute_that_nests_too_deep_is_left_out() {
    let list = |levels: usize| "[".repeat(levels) + &"]".repeat(levels);
    let attributes = format!(
        r#"{{"deep":{},"most":{}}}"#,
        list(limits::MAX_VALUE_DEPTH + 1),
        list(limits::MAX_VALUE_DEPTH)
    );
    let deep = signal(&format!("a.b attributes={attributes}"), "s", at("1d"));
    let change = Customer::new(key()).compute_change(&deep, at("1d"));
    assert_eq!(change.left_out, ["deep"]);
    assert_eq!(change.attributes.keys().collect::<Vec<_>>(), ["most"]);
}

#[test]
fn identifiers_are_normalized_validated_and_hashed() {
    let table = [
        ("email", " Ann@Example.ORG ", Ok("ann@example.org")),
        ("phone", " +31 6 ", Ok("+31 6")),
        ("name", "Ame\u{301}lie", Ok("Am\u{e9}lie")),
        ("email", "  ", Err("empty value")),
        ("Email", "x", Err("is not valid")),
        ("", "x", Err("is not valid")),
        ("id", "a\u{0}b", Err("control character U+0000")),
    ];
    for (name, value, expected) in table {
        match (Identifier::new(name, value), expected) {
            (Ok(found), Ok(expected)) => assert_eq!(found.value, expected),
            (Err(found), Err(expected)) => assert!(found.contains(expected), "{found}"),
            (found, expected) => {
                panic!("{name:?} {value:?}: expected {expected:?}, found {found:?}")
            }
        }
    }

    let long = "x".repeat(limits::MAX_IDENTIFIER_VALUE_BYTES);
    assert!(Identifier::new("id", &long).is_ok());
    assert!(Identifier::new("id", &format!("{long}x")).is_err());

    // Hash the documented byte layout directly.
    let bytes = b"\x00\x01w\x00\x02id\x00\x02c1";
    assert_eq!(customer_hash("w", &key()), xxhash_rust::xxh3::xxh3_64(bytes));
    assert_eq!(slot_hash("j", None), xxhash_rust::xxh3::xxh3_64(b"\x00\x01j\x00\x00"));

    let id = ExecutionId::new("w", &key(), "j", Some("i"), 3);
    assert_eq!(id.to_string().parse(), Ok(id));
    for bad in [
        "",
        "1-2-3",
        "0000000000000000-0000000000000000-0",
        "0000000000000000-0000000000000000-1-1",
        "000000000000000G-0000000000000000-1",
    ] {
        assert!(bad.parse::<ExecutionId>().is_err(), "{bad}");
    }
}

#[test]
fn each_field_of_a_signal_is_validated() {
    let good = signal("a.b", "s", at("0s"));
    assert_eq!(good.check(), Ok(()));
    let fields = |change: &dyn Fn(&mut sojourn_journey::data::signal::Signal)| {
        let mut signal = good.clone();
        change(&mut signal);
        signal
            .check()
            .err()
            .unwrap_or_default()
            .into_iter()
            .map(|(field, _)| field)
            .collect::<Vec<_>>()
    };
    assert_eq!(fields(&|s| s.id.clear()), ["id"]);
    assert_eq!(fields(&|s| s.kind = "a b".to_owned()), ["type"]);
    assert_eq!(fields(&|s| s.kind = "customer.updated".to_owned()), ["type"]);
    assert_eq!(fields(&|s| s.source.clear()), ["source"]);
    assert_eq!(fields(&|s| s.identifiers.clear()), ["identifiers"]);
    assert_eq!(fields(&|s| s.identifiers = vec![key(); 10_000]), ["identifiers"]);
}

#[test]
fn the_test_helpers_agree_on_durations() {
    assert_eq!(at("1d"), Time(START).plus(parse_span("24h")));
}

/// The expected values come from Python's xxhash. The hash determines a customer's shard, so it
/// must never change.
#[test]
fn the_customer_hash_used_for_sharding_is_stable() {
    let long = "x".repeat(limits::MAX_IDENTIFIER_VALUE_BYTES);
    let table = [
        ("default", "application_id", "173688", 0x3981_e6c7_982a_915b),
        ("acme", "email", "Am\u{e9}lie@Example.org", 0x2120_ae4f_8c86_9b7f),
        ("w", "id", long.as_str(), 0x2ff1_b00a_7f28_aa43),
    ];
    for (workspace, name, value, expected) in table {
        let key = Identifier::new(name, value).expect("an identifier");
        assert_eq!(customer_hash(workspace, &key), expected, "{workspace} {key}");
    }
    assert_eq!(slot_hash("loan", None), 0x0658_3cb4_7141_0f07);
    assert_eq!(slot_hash("loan", Some("l-1")), 0xebfe_3dfe_5ac7_0ca9);
}
