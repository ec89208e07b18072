//! The simulator and the engine give the same receipts and events.
//!
//! The engine under test runs no actions. It is given the action results that the simulator
//! produces.

use crate::engine::{Engine, Timelines};
use crate::generators::order::arrivals::answer_awaited_action;
use crate::random::Random;
use crate::script::{self, Step, WORKSPACE};
use sojourn_engine::convert::event::fate_to_proto;
use sojourn_engine::request::{CustomerInput, ExecutionKey, Reply};
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide;
use sojourn_journey::testing::simulate::{Key, Simulation, WatchedEvent};
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt::Debug;

#[test]
fn the_engine_and_the_simulator_agree_on_journeys() {
    let expected = ["duplicate", "TimerFired", "SignalTaken", "Inherited", "Migrated", "Settled"];
    check_agreement(script::journeys, &expected);
}

#[test]
fn the_engine_and_the_simulator_agree_on_audiences() {
    check_agreement(script::audiences, &["duplicate", "notice", "refused", "TimerFired"]);
}

/// The engine has a fast path that skips the definitions of simple journeys. The simulator does
/// not, so it serves as the reference.
#[test]
fn the_planning_fast_path_changes_no_receipt_or_event() {
    let publish = |rules: &str| {
        let stages = "[{ stage: open, transitions: [{ to: done, on: x.paid }] }, { stage: done, end: done }]";
        let text = format!("journey: j\n{rules}\nentry: [{{ on: x.start }}]\nstages: {stages}");
        Step::Publish("j", text)
    };
    let ann = Identifier::new(script::IDENTIFIERS[0], "ann").expect("an identifier");
    let send = |id: &str, kind: &str| {
        let mut signal = script::signal(id, kind, &ann);
        signal.data = script::object(r#"{"order": "a"}"#);
        Step::Send(signal)
    };
    let steps = [
        publish("reentry: { mode: after_exit }"),
        send("1", "x.start"),
        send("2", "x.other"),
        send("3", "x.paid"),
        send("4", "x.paid"),
        send("5", "x.start"),
        send("6", "x.paid"),
        // The next signal names an instance, so it no longer concerns the ended run.
        publish("instance_key: signal.data.order"),
        send("7", "x.paid"),
    ];
    let mut seen = BTreeSet::new();
    assert_eq!(run_on_both(&steps, &mut seen).err(), None);
    assert!(seen.contains("unmatched") && seen.contains("ended"), "{seen:?}");

    let mut engine = Engine::start();
    engine.perform(&steps[0]);
    let view = engine.shard.view();
    let catalog = view.workspace_or_empty(WORKSPACE);
    assert!(catalog.can_use_fast_path("j") && !catalog.may_start("x.paid"));
}

/// Checks that the engine and the simulator agree, and that the scripts covered the `expected`
/// kinds of receipt and event.
pub fn check_agreement(generate: fn(&mut Random) -> Vec<Step>, expected: &[&str]) {
    let mut seen = BTreeSet::new();
    crate::check(generate, |steps| run_on_both(steps, &mut seen).map(drop));
    for word in expected.iter().filter(|_| crate::seeds().count() >= 30) {
        assert!(seen.contains(*word), "no script caused `{word}`: {seen:?}");
    }
}

fn check_equal<T: PartialEq + Debug>(
    what: impl std::fmt::Display,
    simulator: T,
    engine: T,
) -> Result<(), String> {
    if simulator == engine {
        Ok(())
    } else {
        Err(format!("{what}\nsimulator: {simulator:?}\n   engine: {engine:?}"))
    }
}

#[derive(Default)]
struct Log {
    timelines: Timelines,
    /// The simulator's action results, to be submitted to the engine. A result is listed once for
    /// each event that it caused, so the engine must ignore duplicates.
    results: Vec<(Time, Identifier, CustomerInput)>,
}

impl Log {
    fn add(&mut self, WatchedEvent { key, before, event, input }: WatchedEvent<'_>) {
        let id = before.map_or_else(|| key.id(WORKSPACE), |state| state.id(WORKSPACE));
        let timeline = self.timelines.entry(id.to_string()).or_default();
        timeline.push(event.clone());
        if let decide::ExecutionInput::ActionResult { action, attempt, result } = input.clone() {
            let execution = ExecutionKey::new(key.journey.clone(), key.instance.clone(), key.run);
            let input = CustomerInput::ActionResult { execution, action, attempt, result };
            self.results.push((event.at, key.customer.clone(), input));
        }
    }
}

/// Runs a script on the engine and the simulator, and returns the timelines if they agree. Adds the
/// kinds of receipt and event that occurred to `seen`.
pub fn run_on_both(steps: &[Step], seen: &mut BTreeSet<String>) -> Result<Timelines, String> {
    let log = RefCell::new(Log::default());
    let mut engine = Engine::start();
    let mut simulation = Simulation::new([], WORKSPACE);
    simulation.link_identifiers(script::identity());
    simulation.use_outbox(ContactPolicy::default());
    simulation.keep_timelines();
    simulation.watch(|happened| log.borrow_mut().add(happened));
    let mut now = script::start();
    simulation.advance(now);
    for step in steps {
        match step {
            Step::Advance(to) => now = now.max(*to),
            // Shrinking a script can leave a signal dated in the future. Skip it, because the
            // simulator would advance its clock to that time and the engine would not.
            Step::Send(signal) if signal.time > Some(now) => {}
            _ => perform(step, &mut simulation, &mut engine, seen)?,
        }
        simulation.advance(now);
        for (at, customer, result) in log.borrow_mut().results.drain(..) {
            engine.advance(at);
            engine.submit(&customer, result);
        }
        engine.advance(now);
    }
    seen.extend(simulation.notices().first().map(|_| "notice".to_owned()));

    let simulated = log.take().timelines;
    let real = engine.timelines();
    check_equal("executions", Vec::from_iter(simulated.keys()), Vec::from_iter(real.keys()))?;
    for ((id, simulated), real) in simulated.iter().zip(real.values()) {
        for index in 0..simulated.len().max(real.len()) {
            check_equal(id, simulated.get(index), real.get(index))?;
            let text = format!("{:?}", real[index].what);
            seen.extend(text.split([' ', '(']).next().map(str::to_owned));
        }
    }
    for record in engine.records().iter().filter(|r| r.pointer().is_none()) {
        let summary = |c: &Customer| {
            (
                c.attributes.clone(),
                c.runs.clone(),
                c.activity.clone(),
                Vec::from_iter(c.owned_identifiers().cloned()),
                c.links.conflicts.clone(),
                c.assignments.clone(),
                Vec::from_iter(c.audiences.recorded_audiences()),
            )
        };
        let key = &record.customer.key;
        check_equal(key, simulation.customer(key).map(summary), Some(summary(&record.customer)))?;
    }
    Ok(real)
}

/// Performs a step on the engine and the simulator, and compares their replies.
fn perform(
    step: &Step,
    simulation: &mut Simulation<'_>,
    engine: &mut Engine,
    seen: &mut BTreeSet<String>,
) -> Result<(), String> {
    let reply = engine.perform(step);
    let view = engine.shard.view();
    // Compiling takes much of a script's time, so both sides share the definitions.
    let catalog = view.workspace_or_empty(WORKSPACE);

    match step {
        Step::Advance(to) => simulation.advance(*to),
        Step::Publish(name, _) => {
            let problem = || catalog.journeys[*name].unreadable_message();
            simulation.publish(catalog.live(name).ok_or_else(problem)?.1);
        }
        Step::SaveAudience(name, _) => {
            let saved = catalog.audiences.get(name).ok_or("invalid audience")?;
            simulation.put_audience(saved.audience.clone())?;
        }
        Step::ContactPolicy(text) => {
            simulation.use_outbox(ContactPolicy::read(text).expect("a policy"))
        }
        Step::Send(signal) => {
            let Some(Reply::Receipt(receipt)) = reply else {
                return Err(format!("{step} got {reply:?}"));
            };
            let outcome = simulation.signal(signal);
            seen.extend(outcome.duplicate.then(|| "duplicate".to_owned()));
            seen.extend(outcome.parts.iter().map(|p| p.fate.word().to_owned()));

            let simulated = outcome.parts.into_iter().map(|p| {
                (
                    p.journey,
                    p.instance.unwrap_or_default(),
                    p.run > 0,
                    Some(fate_to_proto(p.fate.clone())),
                )
            });
            let real =
                receipt.parts.into_iter().map(|p| (p.journey, p.instance, p.run > 0, p.fate));
            check_equal(
                step,
                (outcome.duplicate, Vec::from_iter(simulated)),
                (receipt.duplicate, Vec::from_iter(real)),
            )?;
        }
        Step::EndHistory { wake } => _ = simulation.end_history(*wake),
        Step::Command(who, operation) => {
            let key = simulation.key_for(std::slice::from_ref(who))?.expect("a key");
            let simulated = operation
                .command(simulation.executions_of(&key), engine.now())
                .map(|(state, command)| (Key::from_execution(state), command))
                .map(|(key, command)| simulation.command(&key, &command));
            let real = match reply {
                None => None,
                Some(Reply::Receipt(_)) => Some(Ok(())),
                Some(Reply::Refused(text)) => Some(Err(decide::Refusal { text })),
                // Shrinking a script can remove the step that publishes a migration's target
                // version.
                Some(Reply::Overloaded { cause: "catalog", .. })
                    if matches!(simulated, Some(Err(_))) =>
                {
                    return Ok(());
                }
                Some(other) => return Err(format!("{step} got {other:?}")),
            };
            check_equal(step, simulated, real)?;
        }
        Step::Merge { from, into } => _ = simulation.merge(from, into),
        Step::Unlink(who) => _ = simulation.unlink(who),
        Step::Answer => answer_awaited_action(simulation),
        Step::Restart => {}
        Step::Broadcast(_) => unreachable!("its scripts have none"),
    }
    Ok(())
}
