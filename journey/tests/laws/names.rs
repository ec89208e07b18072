//! Renaming stages changes only their names, even if the new names are keywords.

use crate::journeys::{ALL_FEATURES, CosmeticEdits, TransitionSpec, rename};
use crate::random::Random;
use crate::scenario::{Operation, Row, Scenario};
use crate::world::{World, subject};
use crate::{check, compare_lines};
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::language::place::{Part, Place};
use std::cell::Cell;
use std::collections::BTreeSet;

/// Keywords from place paths, internal execution state and expressions, which stage names could
/// collide with.
const RESERVED: &str = "stage entry exit on_move variable facts history enter leave stalled_after transition deadline \
    repeat remind split do escalate keep acted pinned vars action move from wake round signal customer execution now merged";

/// Every key of the language, from its schema.
fn keys() -> Vec<&'static str> {
    let keys = include_str!("../../schema/journey.schema.json")
        .lines()
        .filter_map(|line| line.trim().strip_prefix('"')?.strip_suffix("\": {"));
    let is_name = |key: &&str| key.bytes().all(|b| b.is_ascii_lowercase() || b == b'_');
    Vec::from_iter(keys.filter(is_name).collect::<BTreeSet<_>>())
}

/// A scenario with every kind of rule, with incidents, and with stages that customers pass straight
/// through.
fn scenario_with_every_rule(random: &mut Random) -> Scenario {
    const TASK: &str = "[{ task: { to: staff, title: Call, cancel_on_leave: true } }]";
    const EMAIL: &str =
        "[{ email: { to: ann@example.org, internal: false, subject: e, text: x } }]";

    let mut scenario = Scenario::random(random, ALL_FEATURES, &["a", "b"]);
    let stages = &mut scenario.journey.stages;
    let last = stages.len() - 1;
    for (number, stage) in stages.iter_mut().enumerate() {
        if stage.end.is_some() || stage.split.is_some() {
            continue;
        }
        if stage.extras.is_empty() {
            stage.extras.push(format!("enter: {TASK}"));
        }
        let extras = [
            format!("leave: {EMAIL}"),
            format!("deadline: {{ after: 9h, escalate: {TASK} }}"),
            format!(
                "remind: {{ before: \"timestamp('2026-01-08T09:30:00Z')\", by: [2d, 10h], do: {EMAIL} }}"
            ),
            "stalled_after: 6h".to_owned(),
        ];
        stage.extras.extend(extras.into_iter().filter(|_| random.one_in(3)));
        let keys = random.pick(&[
            "on: [x.o.a, x.o.b], where: 2 / signal.data.n == 1",
            "on: x.o.c, keep: { keep: 2 / signal.data.n }",
            "when: has(customer.plan)",
        ]);
        if number < last {
            stage.ways.push(TransitionSpec {
                to: Some(number + 1),
                list: None,
                keys: vec![keys.to_owned()],
            });
        }
    }

    let disguise =
        CosmeticEdits { renamed: random.one_in(2), padded: true, ..CosmeticEdits::default() };
    scenario.next = Some((scenario.journey.clone(), disguise));
    let history = Operation::History(vec![Row::random(random)], true);
    for operation in [Operation::Merge, Operation::Migrate, history] {
        scenario.insert(random, 2, "a", operation);
    }
    scenario
}

/// Every event and message, with the given names in place of `s0`, `s1` and so on.
fn record(scenario: &Scenario, names: &[&str]) -> Vec<String> {
    let world = World::run(scenario);
    let mut lines = Vec::new();
    for (key, mut event) in world.log.take().events {
        let mut rest = String::new();
        match &mut event.what {
            EventKind::Action(action) => {
                let place = Place::parse(&action.place);
                assert!(!matches!(place.part, Part::Unknown(_)), "{place}");
                // Ignore the fingerprint, because the stage's name is part of the hash.
                action.fingerprint = None;
                rest = String::from_utf8_lossy(&std::mem::take(&mut action.body)).into_owned();
            }
            // Ignore the stage mapping: renaming changes its order, and it only repeats the
            // request.
            EventKind::Migrated(migrated) => migrated.stages.clear(),
            _ => {}
        }
        lines.push(format!("{key:?} {event:?} {rest}"));
    }
    let messages = world.simulation.messages().iter();
    lines.extend(messages.map(|m| format!("{} {:?} {:?}", m.at, subject(&m.action), m.withdrawn)));
    lines.iter().map(|line| rename(line, names)).collect()
}

/// Names the stages with consecutive `words`, shifting by one for each seed, so that every word is
/// tried for every stage.
fn check_names(words: &[&'static str]) {
    let start = Cell::new(0);
    let named = |random: &mut Random| {
        let mut scenario = scenario_with_every_rule(random);
        let names = words.iter().cycle().skip(start.replace(start.get() + 1));
        set_names(&mut scenario, &Vec::from_iter(names.take(6).copied()));
        scenario
    };
    check(named, |named| {
        let mut plain = named.clone();
        set_names(&mut plain, &[]);
        compare_lines(&record(&plain, &named.journey.names), &record(named, &[])).map(|()| true)
    });
}

fn set_names(scenario: &mut Scenario, names: &[&'static str]) {
    scenario.journey.names = names.to_vec();
    if let Some((next, _)) = &mut scenario.next {
        next.names = names.to_vec();
    }
}

#[test]
fn stages_can_be_named_after_internal_path_keywords() {
    check_names(&Vec::from_iter(RESERVED.split(' ')));
}

#[test]
fn stages_can_be_named_like_the_keys_of_the_language() {
    let keys = keys();
    assert!(keys.contains(&"escalate") && keys.len() <= 200, "{keys:?}");
    check_names(&keys);
}
