//! The laws of `reorder_within`, with restarts. Every script must also give the same receipts and
//! events in the simulator.

use crate::generators::order::arrivals::{ANSWER, Case};
use crate::generators::order::{linear, model, ties, totals};
use crate::random::Random;
use crate::script::{self, Operation, Step};
use crate::simulator::{check_agreement, run_on_both};
use sojourn_journey::data::time::Span;
use sojourn_journey::executions::decide::CommandKind;
use sojourn_journey::executions::event::EventKind;
use std::collections::BTreeSet;

#[test]
fn after_catching_up_no_unused_signal_would_move_the_execution() {
    check_cases(model::generate);
    check_cases(ties::generate_shuffled);
}

#[test]
fn a_linear_journey_completes_in_any_order_of_arrival() {
    check_cases(linear::generate);
    check_cases(linear::generate_with_ties);
}

#[test]
fn each_purchase_counts_once_in_any_order_of_arrival() {
    check_cases(totals::generate);
}

#[test]
fn whole_seconds_and_awaited_actions_change_nothing_if_signals_arrive_as_they_occur() {
    check_cases(ties::generate_in_order);
}

/// Holds, merges and imports are left out, because they give an execution signals after they
/// occurred.
#[test]
fn reorder_within_changes_nothing_if_signals_arrive_as_they_occur() {
    let generate = |random: &mut Random| {
        let mut steps = script::journeys(random);
        let mut ids = BTreeSet::new();
        steps.retain(|step| match step {
            Step::Merge { .. } | Step::Command(_, Operation::Plain(CommandKind::Hold)) => false,
            // The key records the signals of unknown customers, so a second copy is a duplicate.
            Step::Send(signal) => !signal.history && ids.insert(signal.id.clone()),
            _ => true,
        });
        // Each script runs twice, so keep it short.
        steps.truncate(30);
        let mut steps = give_each_signal_its_own_second(steps);
        set_event_times(&mut steps, || Some(Span(0)));
        add_restarts(steps, random)
    };
    crate::check(generate, |steps| {
        let mut with_key = steps.to_vec();
        add_reorder_within(&mut with_key, || Some("7d"));
        let mut turned_off = steps.to_vec();
        add_reorder_within(&mut turned_off, || Some("off"));
        let expected = list_moves_and_messages(&turned_off)?;
        let found = list_moves_and_messages(&with_key)?;
        (expected == found).then_some(()).ok_or_else(|| format!("{expected:#?} became {found:#?}"))
    });
}

#[test]
fn the_engine_and_the_simulator_agree_on_shuffled_signals() {
    let generate = |random: &mut Random| {
        let mut steps = script::journeys(random);
        add_reorder_within(&mut steps, || {
            random.pick(&[None, Some("9h"), Some("7d"), Some("off")])
        });
        set_event_times(&mut steps, || {
            let hours = random.pick(&[None, Some(0), Some(1), Some(3), Some(8), Some(20)]);
            hours.map(|hours: i64| Span::from_seconds(hours * 3_600))
        });
        add_restarts(steps, random)
    };
    check_agreement(generate, &["CaughtUp", "Refused", "Inherited", "Migrated", "SignalTaken"]);
}

fn check_cases(generate: fn(&mut Random) -> Case) {
    for seed in crate::seeds() {
        let mut random = Random(seed);
        let case = generate(&mut random);
        let mut steps = vec![Step::Publish("j", case.journey.clone())];
        for arrival in &case.arrivals {
            let is_answer = arrival.kind == ANSWER;
            let step = if is_answer { Step::Answer } else { Step::Send(arrival.to_signal()) };
            steps.extend([Step::Advance(arrival.arrived), step]);
        }

        let timelines = run_on_both(&add_restarts(steps, &mut random), &mut BTreeSet::new())
            .unwrap_or_else(|why| panic!("seed {seed}: {why}\n{}", case.journey));
        case.check(seed, &Vec::from_iter(timelines.into_values().flatten()));
    }
}

/// Gives each version of the journey the `reorder_within` that `choose_period` returns.
fn add_reorder_within(steps: &mut [Step], mut choose_period: impl FnMut() -> Option<&'static str>) {
    for step in steps {
        if let Step::Publish(_, text) = step {
            text.extend(choose_period().map(|period| format!("reorder_within: {period}\n")));
        }
    }
}

fn give_each_signal_its_own_second(steps: Vec<Step>) -> Vec<Step> {
    let mut now = script::start();
    let mut script = Vec::new();
    for step in steps {
        match step {
            Step::Advance(to) => now = now.max(to),
            Step::Send(_) => now = now.plus(Span::from_seconds(1)),
            _ => {}
        }
        if matches!(step, Step::Advance(_) | Step::Send(_)) {
            script.push(Step::Advance(now));
        }
        script.extend(Some(step).filter(|step| !matches!(step, Step::Advance(_))));
    }
    script
}

/// Dates each live signal before its arrival, or leaves it without a time.
fn set_event_times(steps: &mut [Step], mut choose_delay: impl FnMut() -> Option<Span>) {
    let mut now = script::start();
    for step in steps {
        match step {
            Step::Advance(to) => now = *to,
            Step::Send(signal) if !signal.history => {
                signal.time = choose_delay().map(|delay| now.plus(Span(-delay.0)));
            }
            _ => {}
        }
    }
}

fn add_restarts(steps: Vec<Step>, random: &mut Random) -> Vec<Step> {
    let mut script = Vec::new();
    for step in steps {
        if matches!(step, Step::Advance(_)) && random.one_in(6) {
            script.push(Step::Restart);
        }
        script.push(step);
    }
    script
}

fn list_moves_and_messages(steps: &[Step]) -> Result<Vec<String>, String> {
    let events = run_on_both(steps, &mut BTreeSet::new())?.into_values().flatten();
    let lines = events.filter_map(|event| {
        let what = match event.what {
            EventKind::Started { stage, .. } | EventKind::Moved { to: stage, .. } => stage,
            EventKind::Ended { outcome, .. } => format!("ends as {outcome:?}"),
            EventKind::Action(action) => action.place,
            EventKind::Settled { outcome, .. } => format!("{outcome:?}"),
            _ => return None,
        };
        Some(format!("{} {what}", event.at))
    });
    Ok(lines.collect())
}
