//! Entries of `all` and `sequence` that have their own `where`.

use crate::helper::{World, check, problems};
use proptest::prelude::*;

fn journey(trigger: &str) -> String {
    format!(
        "journey: j
entry: [{{ on: a.start }}]
stages:
  - stage: one
    transitions: [{{ to: end, {trigger} }}, {{ to: one, on: a.again }}]
  - {{ stage: end, end: done }}
"
    )
}

/// How many of the signals it takes to leave the stage.
fn signals_needed(trigger: &str, signals: &[String]) -> Option<usize> {
    let mut world = World::new(&[&journey(trigger)]);
    world.step("0s", "a.start");
    let ends = |(minute, signal): (usize, &String)| {
        world.step(&format!("{minute}m"), signal).0 == "moved one -> end"
    };
    (1..).zip(signals).position(ends).map(|n| n + 1)
}

fn file_signals(kinds: &str) -> Vec<String> {
    let file = |kind| match kind {
        "again" => "a.again".to_owned(),
        kind => format!(r#"a.file {{"kind":"{kind}"}}"#),
    };
    kinds.split(' ').map(file).collect()
}

const ID_FILE_STEP: &str = "{ on: a.file, where: signal.data.kind == 'id' }";
const PAY_FILE_STEP: &str = "{ on: a.file, where: signal.data.kind == 'pay' }";
const EITHER_FILE_STEP: &str = r#"{ on: a.file, where: "signal.data.kind in ['id', 'pay']" }"#;

#[test]
fn one_signal_satisfies_only_one_step_of_a_pattern() {
    for (trigger, kinds, expected) in [
        (format!("all: [{ID_FILE_STEP}, {PAY_FILE_STEP}]"), "pay pay photo id", Some(4)),
        (format!("all: [{PAY_FILE_STEP}, {PAY_FILE_STEP}]"), "pay id pay", Some(3)),
        (format!("all: [a.file, {ID_FILE_STEP}]"), "id", None),
        (format!("all: [a.file, {ID_FILE_STEP}]"), "id photo", Some(2)),
        (format!("all: [{EITHER_FILE_STEP}, {ID_FILE_STEP}]"), "id pay", Some(2)),
        (format!("all: [{EITHER_FILE_STEP}, {ID_FILE_STEP}]"), "pay pay id", Some(3)),
        (format!("all: [{EITHER_FILE_STEP}, {ID_FILE_STEP}]"), "id again pay pay", None),
        (format!("sequence: [{ID_FILE_STEP}, {PAY_FILE_STEP}]"), "pay id id pay", Some(4)),
    ] {
        assert_eq!(signals_needed(&trigger, &file_signals(kinds)), expected, "{trigger}: {kinds}");
    }
}

#[test]
fn the_explanation_names_the_missing_steps_of_a_pattern() {
    let text = journey(&format!("all: [a.file, {ID_FILE_STEP}, {PAY_FILE_STEP}]"));
    let id = r#"a.file {"kind":"id"}"#;
    let world =
        check(&text, &[("0s", "a.start", "started", "*"), ("1h", id, "unmatched", "saw one/0 #1")]);
    assert_eq!(
        world.why("2h").ways[0].text,
        "to `end`: waits for a signal `a.file`, a signal `a.file` where signal.data.kind == 'pay'"
    );
}

#[test]
fn lint_checks_step_conditions_and_refuses_a_repeated_signal_type_without_one() {
    let misspelt = journey("all: [{ on: a.file, where: signal.dta.kind == 'id' }]");
    assert_eq!(problems(&misspelt), "nothing provides `signal.dta.kind`");
    assert!(problems(&journey("all: [a.file, a.file]")).contains("twice"));
}

/// Whether each of the entries can be given a different one of the signals.
fn can_assign_distinct_signals(entries: &[usize], signals: &[[bool; 4]]) -> bool {
    let Some((entry, rest)) = entries.split_first() else {
        return true;
    };
    (0..signals.len()).any(|n| {
        let mut others = signals.to_vec();
        others.remove(n)[*entry] && can_assign_distinct_signals(rest, &others)
    })
}

proptest! {
    #[test]
    fn an_all_trigger_fires_once_each_step_has_its_own_signal(signals in prop::collection::vec(any::<[bool; 4]>(), 0..9)) {
        let entries: Vec<String> = (0..4).map(|n| format!("{{ on: a.file, where: 'signal.data.fits[{n}]' }}")).collect();
        let sent: Vec<String> = signals.iter().map(|fits| format!(r#"a.file {{"fits":{fits:?}}}"#)).collect();
        let expected = (1..=signals.len()).find(|n| can_assign_distinct_signals(&[0, 1, 2, 3], &signals[..*n]));
        prop_assert_eq!(signals_needed(&format!("all: [{}]", entries.join(", ")), &sent), expected);
    }
}
