//! The rules for processing one signal in one execution, numbered in the order in which they apply.

use crate::helper::{Step, check};
use sojourn_journey::limits;

/// A loan journey with two stages and an end, which exercises every rule for signals.
const LOAN_JOURNEY: &str = r#"
journey: loan
entry:
  - { on: a.start, where: 'signal.data.form == "loan"' }
exit:
  - { on: a.deleted, where: 'signal.data.really', outcome: withdrawn }
  - { when: 'Crm.Lead.Status == "Gone"', outcome: gone }
variables:
  amount: { type: number, from: signal.data.amount }
stages:
  - stage: one
    enter: [{ log: { text: "in one" } }]
    leave: [{ log: { text: "out of one" } }]
    transitions:
      - { to: two, on: [a.up, a.jump], where: 'signal.data.n > 1', when: 'vars.amount > 10' , do: [{ log: { text: go } }], keep: { n: signal.data.n } }
      - { to: three, on: [a.up, a.jump], where: 'signal.data.n > 0' }
      - { to: three, when: 'Books.Invoice.Status == "Paid" && Desk.Dept.State == "On"' }
  - stage: two
    enter: [{ log: { text: "in two" } }]
    transitions:
      - { to: one, on: a.back }
      - { to: three, when: 'vars.amount > 100' }
  - stage: three
    end: converted
"#;

const ENTRY_STEP: Step<'_> =
    ("0s", r#"a.start {"form":"loan"}"#, "started one", "start one 1 | do one/enter/0");

#[test]
fn rule_1_a_duplicate_changes_nothing_and_gets_the_first_answer() {
    check(
        LOAN_JOURNEY,
        &[
            ("0s", r#"a.start {"form":"loan"} id=x"#, "started one", "*"),
            ("1m", r#"a.up {"n":1} id=y"#, "moved one -> three", "*"),
            ("2m", r#"a.up {"n":1} id=y"#, "duplicate: moved one -> three", ""),
            // Deduplication outlives the run, and ignores the signal's content.
            ("3m", r#"a.start {"form":"other"} id=x"#, "duplicate: started one", ""),
        ],
    );
}

#[test]
fn rule_2_facts_and_variables_are_updated() {
    check(
        LOAN_JOURNEY,
        &[
            ENTRY_STEP,
            (
                "1m",
                r#"Books.Invoice.updated {"Status":"Open","Other":1}"#,
                "recorded",
                r#"fact Books.Invoice.Status="Open""#,
            ),
            // Repeating a value is not a change.
            (
                "2m",
                r#"Books.Invoice.updated {"Status":"Open"}"#,
                "unmatched",
                r#"same Books.Invoice.Status="Open" | unmatched Books.Invoice.updated"#,
            ),
            // The newest value by event time wins, so an older value changes nothing.
            (
                "3m",
                r#"Books.Invoice.updated {"Status":"Paid"} at=-2m"#,
                "unmatched",
                "unmatched Books.Invoice.updated",
            ),
            // If the event times are equal, the later arrival wins.
            (
                "4m",
                r#"Books.Invoice.updated {"Status":"Sent"} at=-2m"#,
                "recorded",
                r#"fact Books.Invoice.Status="Sent""#,
            ),
            // A variable follows signals of any type.
            ("5m", r#"x.y {"amount":7}"#, "recorded", "var amount=7"),
            ("6m", r#"x.y {"amount":7}"#, "unmatched", "unmatched x.y"),
            (
                "7m",
                r#"x.y {"amount":"many"}"#,
                "unmatched",
                "incident variable/amount: variable `amount` is text: expected a number | unmatched x.y",
            ),
        ],
    );
}

#[test]
fn rule_3_exit_rules_come_first_and_run_leaving_actions() {
    check(
        LOAN_JOURNEY,
        &[
            ENTRY_STEP,
            ("1m", r#"a.deleted {"really":false}"#, "unmatched", "unmatched a.deleted"),
            (
                "2m",
                r#"a.deleted {"really":true}"#,
                "exited one (withdrawn)",
                "do one/leave/0 | exited one withdrawn",
            ),
            ("3m", "a.back", "ended", ""),
        ],
    );

    // An exit rule without `on` is evaluated when a fact changes.
    check(
        LOAN_JOURNEY,
        &[
            ENTRY_STEP,
            (
                "1m",
                r#"Crm.Lead.updated {"Status":"Gone"}"#,
                "exited one (gone)",
                r#"fact Crm.Lead.Status="Gone" | do one/leave/0 | exited one gone"#,
            ),
        ],
    );
}

#[test]
fn rule_4_the_first_transition_that_names_the_signal_and_holds_is_taken_once() {
    check(
        LOAN_JOURNEY,
        &[
            ENTRY_STEP,
            // An unknown `when` counts as false rather than as an error, so the second transition
            // is taken.
            (
                "1m",
                r#"a.up {"n":2}"#,
                "moved one -> three",
                "do one/leave/0 | one>three 2 (signal one/1) | completed three converted",
            ),
        ],
    );

    check(
        LOAN_JOURNEY,
        &[
            ENTRY_STEP,
            ("1m", r#"x.y {"amount":11}"#, "recorded", "var amount=11"),
            // A move runs the `leave` actions, records kept values, runs the transition's actions,
            // starts the new visit, and then runs the `enter` actions.
            (
                "2m",
                r#"a.up {"n":2}"#,
                "moved one -> two",
                "do one/leave/0 | keep n=2 | do one/0/do/0 | one>two 2 (signal one/0) | do two/enter/0",
            ),
            ("3m", "a.back", "moved two -> one", "two>one 3 (signal two/0) | do one/enter/0"),
            ("4m", r#"a.jump {"n":0}"#, "unmatched", "unmatched a.jump"),
        ],
    );
}

#[test]
fn rule_5_automatic_moves_follow_a_move_and_a_change_of_facts() {
    check(
        LOAN_JOURNEY,
        &[
            ENTRY_STEP,
            (
                "1m",
                r#"Books.Invoice.updated {"Status":"Paid"}"#,
                "recorded",
                r#"fact Books.Invoice.Status="Paid""#,
            ),
            (
                "2m",
                r#"Desk.Dept.updated {"State":"On"}"#,
                "moved one -> three",
                r#"fact Desk.Dept.State="On" | do one/leave/0 | one>three 2 (condition one/2) | completed three converted"#,
            ),
        ],
    );

    check(
        LOAN_JOURNEY,
        &[
            ENTRY_STEP,
            (
                "1m",
                r#"a.up {"n":2,"amount":500}"#,
                "moved one -> three via two",
                "var amount=500 | do one/leave/0 | keep n=2 | do one/0/do/0 | one>two 2 (signal one/0) | do two/enter/0 | \
              two>three 3 (condition two/1) | completed three converted",
            ),
        ],
    );
}

#[test]
fn rule_5_more_than_64_automatic_moves_raise_an_incident() {
    let world = check(
        r#"
journey: ring
entry: [{ on: a.start }]
variables: { on: { type: bool, from: signal.data.go } }
stages:
  - stage: one
    transitions: [{ to: two, when: vars.on }]
  - stage: two
    transitions: [{ to: one, when: vars.on }, { to: end, on: a.end }]
  - stage: end
    end: done
"#,
        &[
            ("0s", "a.start", "started one", "start one 1"),
            ("1m", r#"a.x {"go":true}"#, "moved one -> one via two", "*"),
        ],
    );
    let state = world.execution();
    assert_eq!(state.visit.number, 65, "64 moves after the first visit");
    let incident = state.incident.as_ref().expect("an incident");
    assert!(incident.message.text().contains("64 automatic moves"), "{incident:?}");
}

#[test]
fn rule_6_an_unmatched_signal_is_recorded() {
    check(LOAN_JOURNEY, &[ENTRY_STEP, ("1m", "never.heard", "unmatched", "unmatched never.heard")]);
}

#[test]
fn an_evaluation_error_raises_an_incident_and_causes_no_move() {
    check(
        r#"
journey: broken
entry: [{ on: a.start }]
stages:
  - stage: one
    transitions:
      - { to: two, on: a.up, where: signal.data.n + "x" == "1x" }
      - { to: two, on: a.up }
  - stage: two
    end: done
"#
        .replace(r#"where: signal.data.n + "x" == "1x""#, r#"where: 'signal.data.n + "x" == "1x"'"#)
        .as_str(),
        &[
            ("0s", "a.start", "started one", "start one 1"),
            ("1m", r#"a.up {"n":1}"#, "unmatched", "*"),
            // Repeating the error does not raise another incident.
            ("2m", r#"a.up {"n":1}"#, "unmatched", "unmatched a.up"),
            ("3m", r#"a.up {"n":"1"}"#, "moved one -> two", "*"),
        ],
    );
}

#[test]
fn a_signal_moves_each_of_several_journeys_once() {
    let other = LOAN_JOURNEY.replace("journey: loan", "journey: other");
    crate::helper::check_all(
        &[LOAN_JOURNEY, &other],
        &[
            ("0s", r#"a.start {"form":"loan"}"#, "started one & started one", "*"),
            ("1m", r#"a.up {"n":1}"#, "moved one -> three & moved one -> three", "*"),
            ("2m", "a.back", "ended & ended", ""),
        ],
    );
}

#[test]
fn execution_state_has_a_size_limit() {
    let names: Vec<String> = (0..20).map(|n| format!("Big.Thing.f{n} == 1")).collect();
    let journey = format!(
        "journey: j\nentry: [{{ on: a.start }}]\nstages:\n  - stage: one\n    transitions: [{{ to: end, when: '{}' }}]\n  - stage: end\n    end: done\n",
        names.join(" || ")
    );
    let mut world = crate::helper::World::new(&[&journey]);
    world.step("0s", "a.start");
    let (_, events) =
        world.step("1m", &format!(r#"Big.Thing.updated {{"f0":"{}"}}"#, "x".repeat(5000)));
    assert_eq!(
        events,
        "incident facts: fact `Big.Thing.f0` has 5016 bytes: expected at most 4096 | unmatched Big.Thing.updated"
    );
    for n in 0..20 {
        world.step("2m", &format!(r#"Big.Thing.updated {{"f{n}":"{}"}}"#, "x".repeat(4000)));
    }
    let state = world.execution();
    assert!(state.size() <= sojourn_journey::limits::MAX_EXECUTION_STATE_BYTES, "{}", state.size());
    assert!(state.facts.len() > 14 && state.facts.len() < 20, "{}", state.facts.len());
    let incident = state.incident.as_ref().expect("an incident");
    assert!(incident.message.text().contains("the execution would know"), "{incident:?}");
}

/// JSON lists nested `levels` deep.
fn nested_json_lists(levels: usize) -> String {
    "[".repeat(levels) + &"]".repeat(levels)
}

#[test]
fn deeply_nested_values_are_rejected_and_reported() {
    let journey = r#"
journey: j
entry: [{ on: a.start }]
variables:
  v: { from: "Deep.Thing.x" }
stages:
  - stage: one
    transitions:
      - to: end
        on: b.go
        keep: { k: "signal.data.x" }
  - stage: end
    end: done
"#;

    let most = limits::MAX_VALUE_DEPTH;
    let signal =
        |kind: &str, levels: usize| format!(r#"{kind} {{"x":{}}}"#, nested_json_lists(levels));
    let mut world = crate::helper::World::new(&[journey]);
    world.step("0s", "a.start");

    let (fate, _) = world.step("1m", &signal("Deep.Thing.updated", most));
    assert_eq!(fate, "recorded");
    let state = world.execution();
    assert_eq!(state.facts["Deep.Thing.x"].value.depth(), most);
    assert_eq!(state.vars["v"].depth(), most);

    let (fate, events) = world.step("2m", &signal("Deep.Thing.updated", most + 1));
    assert_eq!(fate, "unmatched");
    let text = format!(
        "incident facts: fact `Deep.Thing.x` nests {} levels: expected at most {most} | unmatched Deep.Thing.updated",
        most + 1
    );
    assert_eq!(events, text);

    // The move still happens: a rejected value neither causes nor prevents one.
    let (fate, events) = world.step("3m", &signal("b.go", most + 1));
    assert!(fate.starts_with("moved one -> end"), "{fate}");
    assert!(events.contains(&format!("`k` nests {} levels", most + 1)), "{events}");
    assert!(world.execution().kept.is_empty());
}

#[test]
fn a_variable_cannot_nest_beyond_the_depth_limit() {
    let journey = r#"
journey: j
entry: [{ on: a.start }]
variables:
  v: { from: "has(vars.v) ? [vars.v] : [1]" }
stages:
  - stage: one
    transitions: [{ to: end, on: b.end }]
  - stage: end
    end: done
"#;
    let mut world = crate::helper::World::new(&[journey]);
    world.step("0s", "a.start");
    for n in 1..2 * limits::MAX_VALUE_DEPTH {
        let before = world.execution().vars["v"].depth();
        assert_eq!(before, n.min(limits::MAX_VALUE_DEPTH));
        world.step("1m", "b.other");
    }
    let incident = world.execution().incident.as_ref().expect("an incident");
    assert_eq!(incident.place, "variable/v");
    assert!(incident.message.text().contains("nests 17 levels"), "{incident:?}");
}

#[test]
fn a_number_is_the_same_value_however_it_is_written() {
    check(
        LOAN_JOURNEY,
        &[
            ENTRY_STEP,
            (
                "1m",
                r#"Books.Invoice.updated {"Status":{"n":[5,1.5]},"amount":7}"#,
                "recorded",
                r#"fact Books.Invoice.Status={"n":[5,1.5]} | var amount=7"#,
            ),
            (
                "2m",
                r#"Books.Invoice.updated {"Status":{"n":[5.0,1.5]},"amount":7.0}"#,
                "unmatched",
                r#"same Books.Invoice.Status={"n":[5.0,1.5]} | unmatched Books.Invoice.updated"#,
            ),
            (
                "3m",
                r#"Books.Invoice.updated {"Status":{"n":[5.5,1.5]},"amount":"7"}"#,
                "recorded",
                "*",
            ),
            // Above 2^53, an integer differs from the nearest double.
            ("4m", r#"Books.Invoice.updated {"Status":9007199254740993}"#, "recorded", "*"),
            ("5m", r#"Books.Invoice.updated {"Status":9007199254740992.0}"#, "recorded", "*"),
        ],
    );
}
