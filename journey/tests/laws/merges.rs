//! Properties of customer merges, and of how experiments count goals.

use crate::journeys::{ALL_FEATURES, AllowedFeatures, PAID, START, Stage, TransitionSpec};
use crate::random::Random;
use crate::scenario::{Operation, Row, Scenario};
use crate::world::{WORKSPACE, World, other_customer, time};
use crate::{check, compare_lines};
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::testing::simulate::Key;

fn with_merge(random: &mut Random, allowed: AllowedFeatures) -> Scenario {
    let mut scenario = Scenario::random(random, allowed, &["a", "b"]);
    let who = random.pick(&["a", "b"]);
    scenario.insert(random, 2, who, Operation::Merge);
    scenario
}

fn without_merge(scenario: &Scenario) -> Scenario {
    scenario.without(|step| step.what == Operation::Merge)
}

/// Whether a merge lets an execution take a transition on a signal that the other record received.
/// The messages that follow are wanted, because a customer with one record would have had them.
fn catches_up_in_merge(scenario: &Scenario, merge: usize) -> bool {
    let world = World::new(scenario).run_steps(&scenario.steps[..=merge]);
    let merged_at = time(scenario.steps[merge].at);

    let log = world.log.borrow();
    let events = log.events.iter().filter(|(_, event)| event.at == merged_at);
    let mut caught_up = events
        .map(|(_, event)| &event.what)
        .skip_while(|what| !matches!(what, EventKind::CaughtUp(_)));
    caught_up.any(|what| matches!(what, EventKind::Moved { .. } | EventKind::Acted { .. }))
}

#[test]
fn merging_customers_sends_no_extra_messages() {
    let allowed = AllowedFeatures {
        patterns: false,
        state: false,
        customer: false,
        splits: false,
        ..ALL_FEATURES
    };
    check(
        |random| {
            let mut scenario = with_merge(random, allowed);
            let merge = scenario.find(&Operation::Merge).expect("a merge");
            scenario.steps.truncate(merge + 1);

            if random.one_in(4) {
                scenario.journey.extras.push("reorder_within: off".to_owned());
            }

            // Only timers create messages once the signals have stopped.
            let stages = scenario.journey.stages.len();
            for (number, stage) in scenario.journey.stages.iter_mut().enumerate() {
                let email =
                    format!("email: {{ to: ann@example.org, subject: late{number}, text: x }}");
                stage.ways.push(TransitionSpec {
                    to: (!random.one_in(3)).then(|| random.below(stages)),
                    list: None,
                    keys: vec![format!("after: {}h, do: [{{ {email} }}]", 20 + random.below(30))],
                });
            }
            scenario
        },
        |scenario| {
            let Some(index) = scenario.find(&Operation::Merge) else {
                return Ok(false);
            };
            if catches_up_in_merge(scenario, index) {
                return Ok(false);
            }

            let from = time(scenario.steps[index].at);
            let mut alone = World::run(&without_merge(scenario)).subjects_created_since(from);
            let applies = !alone.is_empty();
            for subject in World::run(scenario).subjects_created_since(from) {
                let found = alone.iter().position(|known| *known == subject);
                alone.remove(found.ok_or(format!("neither side would have created {subject}"))?);
            }
            Ok(applies)
        },
    );
}

#[test]
fn a_merge_has_the_same_result_whichever_key_survives() {
    check(
        |random| with_merge(random, ALL_FEATURES),
        |scenario| {
            let Some(index) = scenario.find(&Operation::Merge) else {
                return Ok(false);
            };
            let mut mirrored = scenario.clone();
            mirrored.steps[index].who = other_customer(scenario.steps[index].who);

            let inheritance = |scenario: &Scenario| {
                let world = World::new(scenario).run_steps(&scenario.steps[..=index]);
                let log = world.log.borrow();
                // A customer's split group depends on their key, so the two scenarios may differ
                // after a split.
                let events = log
                    .events
                    .iter()
                    .filter(|(_, event)| event.at == time(scenario.steps[index].at));
                let mut drawn = Vec::new();
                let mut lines: Vec<String> = Vec::new();
                for (key, event) in events {
                    drawn.extend(matches!(event.what, EventKind::Assigned(_)).then_some(key));
                    lines.extend((!drawn.contains(&key)).then(|| format!("{key:?} {event:?}")));
                }
                lines.sort();
                lines
            };

            let inherited = inheritance(scenario);
            compare_lines(&inherited, &inheritance(&mirrored))?;
            if !scenario.journey.has_split() {
                compare_lines(
                    &World::run(scenario).moves(|_| true),
                    &World::run(&mirrored).moves(|_| true),
                )?;
            }
            Ok(!inherited.is_empty())
        },
    );
}

#[test]
fn merging_in_an_ended_run_does_not_affect_a_later_run() {
    let allowed = AllowedFeatures { customer: false, splits: false, ..ALL_FEATURES };
    check(
        |random| {
            let mut scenario = Scenario::random(random, allowed, &["b"]);
            scenario.journey.reentry = "after_exit";
            scenario.steps.truncate(12);
            scenario.push(random, "b", Operation::Stop);
            let started = scenario.steps.len() + 1;
            for step in Scenario::random(random, allowed, &["a"]).steps.into_iter().take(26) {
                scenario.push(random, "a", step.what);
            }
            let who = random.pick(&["a", "b"]);
            scenario.insert(random, started, who, Operation::Merge);
            scenario
        },
        |scenario| {
            let first = scenario
                .steps
                .iter()
                .position(|step| step.who == "a" && step.what != Operation::Merge);
            let Some(first) = first.filter(|first| Some(*first) < scenario.find(&Operation::Merge))
            else {
                return Ok(false);
            };
            if World::new(scenario)
                .run_steps(&scenario.steps[..first])
                .active_execution("b")
                .is_some()
            {
                return Ok(false);
            }

            let from = time(scenario.steps[first].at).to_string();
            let later = |scenario: &Scenario| {
                let mut moves = World::run(scenario).moves(|_: &Key| true);
                moves.retain(|line| *line >= from);
                moves
            };
            compare_lines(&later(&without_merge(scenario)), &later(scenario)).map(|()| true)
        },
    );
}

/// Each group's customers and goals.
fn groups(scenario: &Scenario) -> Vec<(u64, u64)> {
    let world = World::run(scenario);
    let splits = world.log.borrow().tally.total(WORKSPACE, "j", 0).splits;
    splits
        .values()
        .flat_map(|split| split.groups.values())
        .map(|group| (group.customers, group.goals))
        .collect()
}

#[test]
fn no_split_group_counts_more_goals_than_customers() {
    check(
        |random| with_merge(random, ALL_FEATURES),
        |scenario| match groups(scenario) {
            groups if groups.iter().any(|(customers, goals)| goals > customers) => {
                Err(format!("{groups:?}"))
            }
            groups => Ok(!groups.is_empty()),
        },
    );
}

#[test]
fn every_split_assignment_is_credited_if_the_customer_reaches_the_goal() {
    check(
        |random| {
            let mut scenario = Scenario::random(
                random,
                AllowedFeatures { endings: false, ..ALL_FEATURES },
                &["a", "b"],
            );
            let journey = &mut scenario.journey;
            let window = random.pick(&["", ", within: 60d"]);
            journey.goal = random.one_in(2).then_some((journey.stages.len(), window));
            journey.stages.push(Stage { end: Some("converted"), ..Stage::default() });
            journey.shortcut = true;

            let payer = random.pick(&["a", "b"]);
            let target = random.pick(&["a", "b"]);
            scenario.push(random, payer, Operation::Signal(Row::plain(PAID)));
            // The payer may begin another purchase before the merge.
            if random.one_in(3) {
                scenario.push(random, payer, Operation::Signal(Row::plain(START)));
            }
            let earliest = if random.one_in(2) { 2 } else { scenario.steps.len() - 1 };
            scenario.insert(random, earliest, target, Operation::Merge);
            scenario
        },
        |scenario| {
            let world = World::run(scenario);

            let log = world.log.borrow();
            let times = |is_it: fn(&EventKind) -> bool| {
                log.events.iter().filter(move |(_, e)| is_it(&e.what))
            };
            let paid = times(
                |what| matches!(what, EventKind::Ended { outcome, .. } if outcome.as_deref() == Some("converted")),
            );
            let assigned =
                times(|what| matches!(what, EventKind::Assigned(assigned) if assigned.counted));
            let last_assigned = assigned.map(|(_, event)| event.occurred).max();
            let is_after_all = paid.map(|(_, event)| event.occurred).max() > last_assigned;

            if scenario.find(&Operation::Merge).is_none() || !is_after_all {
                return Ok(false);
            }
            match groups(scenario) {
                groups if groups.iter().any(|(customers, goals)| goals != customers) => {
                    Err(format!("{groups:?}"))
                }
                groups => Ok(!groups.is_empty()),
            }
        },
    );
}
