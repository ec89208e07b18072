//! The newest value by event time wins, regardless of arrival order.

use crate::helper::{World, check, signal};
use proptest::prelude::*;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;

const PER_ORDER_JOURNEY: &str = r#"
journey: j
entry: [{ on: a.start }]
instance_key: signal.data.order
variables:
  order: { type: text, from: signal.data.order }
  state: { from: signal.data.state }
  sum: { type: number, from: '(has(vars.sum) ? vars.sum : 0) + signal.data.paid' }
  score: { from: Crm.Lead.score }
stages:
  - stage: one
    transitions: [{ to: end, on: a.end }]
  - stage: end
    end: done
"#;

fn variable_text(world: &World, name: &str) -> String {
    let value = world.execution().vars.get(name);
    value.map_or("-".to_owned(), Value::to_text)
}

#[test]
fn a_variable_keeps_the_value_with_the_newest_event_time() {
    let steps = [
        // (arrival time, value, age on arrival, expected value)
        ("1h", "open", "0s", "open"),
        ("2h", "closed", "90m", "open"), // before the newest
        ("3h", "waiting", "0s", "waiting"),
        ("4h", "waiting", "0s", "waiting"), // the same value, and newer
        ("5h", "open", "90m", "waiting"),   // newer than the first of both, older than the second
        ("6h", "closed", "2h", "closed"), // as new as the newest: the one that arrives later counts
    ];
    let mut world = World::new(&[PER_ORDER_JOURNEY]);
    world.step("0s", r#"a.start {"order":"o-1"}"#);
    for (when, state, before, expected) in steps {
        let what = format!(r#"a.x {{"order":"o-1","state":"{state}"}} at=-{before}"#);
        world.step(when, &what);
        assert_eq!(variable_text(&world, "state"), expected, "{when} {state}");
    }
    // The instance key never changes, so its event time is not recorded repeatedly.
    let notes = world.execution().facts.keys().cloned();
    assert_eq!(notes.collect::<Vec<_>>(), ["vars.start/stated", "vars.state"]);
}

#[test]
fn a_variable_set_at_entry_is_replaced_only_by_a_newer_value() {
    let mut world = World::new(&[PER_ORDER_JOURNEY]);
    world.step("0s", r#"a.start {"order":"o-1","state":"new"}"#);
    world.step("1h", r#"a.x {"order":"o-1","state":"older"} at=-2h"#);
    assert_eq!(variable_text(&world, "state"), "new");
    world.step("2h", r#"a.x {"order":"o-1","state":"newer"} at=-1h"#);
    assert_eq!(variable_text(&world, "state"), "newer");
}

#[test]
fn an_accumulating_variable_includes_out_of_order_signals() {
    let mut world = World::new(&[PER_ORDER_JOURNEY]);
    world.step("0s", r#"a.start {"order":"o-1"}"#);
    world.step("2h", r#"a.x {"order":"o-1","paid":12}"#);
    world.step("3h", r#"a.x {"order":"o-1","paid":13} at=-2h"#);
    assert_eq!(variable_text(&world, "sum"), "25");
}

#[test]
fn a_variable_computed_from_a_fact_takes_the_facts_event_time() {
    let mut world = World::new(&[PER_ORDER_JOURNEY]);
    world.step("0s", r#"a.start {"order":"o-1"}"#);
    world.step("2h", r#"Crm.Lead.scored {"order":"o-1","score":5}"#);
    world.step("3h", r#"Crm.Lead.scored {"order":"o-1","score":4} at=-2h"#);
    assert_eq!(variable_text(&world, "score"), "5");
}

#[test]
fn a_value_with_an_older_event_time_does_not_count_as_a_change() {
    check(
        PER_ORDER_JOURNEY,
        &[
            ("0s", r#"a.start {"order":"o-1"}"#, "started one", "*"),
            ("2h", r#"a.x {"order":"o-1","state":"b"}"#, "recorded", r#"var state="b""#),
            ("3h", r#"a.x {"order":"o-1","state":"a"} at=-2h"#, "unmatched", "unmatched a.x"),
        ],
    );
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, failure_persistence: None, ..ProptestConfig::default() })]

    /// Variables and facts have the newest value, regardless of arrival order. Ties go to the last
    /// to arrive.
    #[test]
    fn variables_end_with_the_same_values_in_any_order_of_arrival(values in prop::collection::vec((0..20i64, 0..4i64), 1..12)) {
        let journey = PER_ORDER_JOURNEY.replace("instance_key: signal.data.order\n", "");
        let journey = journey.replace("on: a.end", "on: a.end, when: a.n.state == 99");
        let mut world = World::new(&[&journey]);
        world.step("0s", "a.start");
        let arrival = crate::helper::at("30h");
        world.simulation.advance(arrival);
        for (n, (hour, value)) in values.iter().enumerate() {
            let occurred = Time(crate::helper::START + hour * 3_600_000_000);
            let what = format!(r#"a.n.x {{"state":{value}}}"#);
            world.simulation.signal(&signal(&what, &format!("n{n}"), occurred));
        }
        // `max_by_key` returns the last of several equally new values, which is the one that should
        // win.
        let newest = values.iter().max_by_key(|(hour, _)| *hour).map(|(_, value)| Value::Int(*value));
        let state = world.execution();
        prop_assert_eq!(state.vars.get("state"), newest.as_ref());
        prop_assert_eq!(state.facts.get("a.n.state").map(|f| &f.value), newest.as_ref());
    }
}
