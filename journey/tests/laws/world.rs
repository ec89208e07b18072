//! Runs a scenario in a simulation, and records its behaviour.

use crate::journeys::CosmeticEdits;
use crate::scenario::{Operation, Row, Scenario, Step};
use sojourn_journey::customers::contact::ContactPolicy;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::{Command, CommandKind};
use sojourn_journey::executions::event::{Action, Event, EventKind};
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::executions::migration::Migration;
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::linking::Settings;
use sojourn_journey::reports::tally::Tally;
use sojourn_journey::testing::simulate::{Key, Simulation};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

pub const WORKSPACE: &str = "test";
/// The end of every scenario, in seconds. It is days after the last step of almost all of them.
const END_SECONDS: i64 = 12 * 86_400;

/// The time that is this many seconds from the start of a scenario.
pub fn time(seconds: i64) -> Time {
    let start = Time::parse(sojourn_journey::testing::testfile::DEFAULT_START).expect("a time");
    start.plus(Span::from_seconds(seconds))
}

/// The time of an imported row, by its position in the import.
pub fn row_time(index: usize) -> Time {
    time((index as i64 - 30) * 86_400)
}

pub fn other_customer(who: &str) -> &'static str {
    if who == "a" { "b" } else { "a" }
}

pub fn compile(text: &str) -> Arc<CompiledJourney> {
    thread_local!(static LATEST: RefCell<Vec<(String, Arc<CompiledJourney>)>> = RefCell::default());
    LATEST.with_borrow_mut(|latest| {
        if let Some((_, compiled)) = latest.iter().find(|(known, _)| known == text) {
            return compiled.clone();
        }
        let checked = Journey::compile(text, &CompileContext::default());
        let compiled = Arc::new(checked.unwrap_or_else(|p| panic!("{p:?}\n{text}")).compiled);
        latest.truncate(1);
        latest.insert(0, (text.to_owned(), compiled.clone()));
        compiled
    })
}

pub fn subject(action: &Action) -> Option<String> {
    match Value::from_json(&action.body) {
        Ok(Value::Map(body)) => body.get("subject").map(Value::to_text),
        _ => None,
    }
}

fn customer(who: &str) -> Identifier {
    Identifier::new("id", who).expect("an identifier")
}

#[derive(Default)]
pub struct Log {
    /// Every event, with its execution's original key (from before any merge).
    pub events: Vec<(Key, Event)>,
    pub tally: Tally,
}

pub struct World<'s> {
    scenario: &'s Scenario,
    pub simulation: Simulation<'static>,
    pub log: Rc<RefCell<Log>>,
}

impl<'s> World<'s> {
    pub fn new(scenario: &'s Scenario) -> World<'s> {
        let first = compile(&scenario.journey.text(CosmeticEdits::default()));
        let mut simulation = Simulation::new([first], WORKSPACE);
        simulation
            .link_identifiers(Settings::new(vec!["id".into()], vec![], vec![]).expect("settings"));
        simulation.use_outbox(ContactPolicy::read(scenario.policy).expect("a policy"));
        simulation.keep_timelines();
        let log = Rc::new(RefCell::new(Log::default()));
        let shared = log.clone();
        simulation.watch(move |happened| {
            let log = &mut *shared.borrow_mut();
            let key = happened.before.map_or_else(|| happened.key.clone(), Key::before_merges);
            log.tally.count(WORKSPACE, happened.before, std::slice::from_ref(happened.event));
            log.events.push((key, happened.event.clone()));
        });
        simulation.advance(time(0));
        World { scenario, simulation, log }
    }

    /// Runs all steps, and then advances the clock to [`END_SECONDS`].
    pub fn run(scenario: &'s Scenario) -> World<'s> {
        World::new(scenario).run_steps(&scenario.steps).finish()
    }

    pub fn run_steps(mut self, steps: &[Step]) -> Self {
        steps.iter().for_each(|step| self.step(step));
        self
    }

    /// Advances the clock to [`END_SECONDS`], so that all scenarios are compared at the same time.
    pub fn finish(mut self) -> Self {
        self.simulation.advance(time(END_SECONDS));
        assert_eq!(self.simulation.problems(), [] as [String; 0]);
        self
    }

    pub fn active_execution(&self, who: &str) -> Option<&Execution> {
        let key = self.simulation.key_for(&[customer(who)]).ok()??;
        self.simulation.executions_of(&key).find(|e| !e.is_ended())
    }

    /// The number of an open task of the customer's active execution.
    pub fn task(&self, who: &str, nth: usize) -> Option<u64> {
        let mut tasks =
            self.active_execution(who)?.owed.iter().filter(|o| o.action.awaited.is_some());
        tasks.nth(nth).map(|task| task.number)
    }

    /// Runs a step. A step that does not apply, such as resuming an execution that is not held,
    /// does nothing.
    pub fn step(&mut self, step: &Step) {
        self.simulation.advance(time(step.at));
        match &step.what {
            Operation::Signal(row) => self.send(step, row, None),
            Operation::Hold => self.command(step.who, CommandKind::Hold),
            Operation::Resume => self.command(step.who, CommandKind::Resume),
            Operation::Stop => self.command(step.who, CommandKind::Stop { outcome: None }),
            Operation::Task(nth, result) => {
                let Some(action) = self.task(step.who, *nth) else {
                    return;
                };
                let result = result
                    .map(|text| Value::String(text.to_owned()))
                    .ok_or_else(|| "no".to_owned());
                self.command(
                    step.who,
                    CommandKind::CompleteTask { action, result, notes: String::new() },
                );
            }
            Operation::Merge => drop(
                self.simulation.merge(&customer(other_customer(step.who)), &customer(step.who)),
            ),
            Operation::Migrate => self.migrate(),
            Operation::History(rows, wake) => {
                for (index, row) in rows.iter().enumerate() {
                    self.send(step, row, Some(index));
                }
                self.simulation.end_history(*wake);
            }
        }
    }

    fn send(&mut self, step: &Step, row: &Row, imported: Option<usize>) {
        let map = |json: &str| match Value::from_json(json.as_bytes()) {
            Ok(Value::Map(map)) => map,
            _ => panic!("not an object: {json}"),
        };
        self.simulation.signal(&Signal {
            time: Some(imported.map_or(time(step.at), row_time)),
            identifiers: vec![customer(step.who)],
            data: map(&row.data),
            attributes: map(&row.attributes),
            history: imported.is_some(),
            ..Signal::new("x", format!("{}/{imported:?}", step.at), row.kind)
        });
    }

    fn command(&mut self, who: &str, what: CommandKind) {
        let command = Command {
            id: String::new(),
            actor: "test".to_owned(),
            reason: String::new(),
            expected_visit: None,
            what,
        };
        if let Some(key) = self.active_execution(who).map(Key::from_execution) {
            let _ = self.simulation.command(&key, &command);
        }
    }

    fn migrate(&mut self) {
        let (journey, disguise) = self.scenario.next.as_ref().expect("a version to migrate to");
        let migration = Migration {
            from: 1,
            to: self.simulation.publish(compile(&journey.text(*disguise))),
            stages: stage_map(self.scenario),
            ..Migration::default()
        };
        let active = self.simulation.executions().filter(|e| !e.is_ended());
        for key in active.map(Key::from_execution).collect::<Vec<_>>() {
            self.simulation.migrate(&key, &migration).expect("the migration is accepted");
        }
    }

    /// The moves of the runs that `keeps` selects, with their times. Stages are named by number.
    pub fn moves(&self, keeps: impl Fn(&Key) -> bool) -> Vec<String> {
        let log = self.log.borrow();
        let lines = log.events.iter().filter(|(key, _)| keeps(key)).filter_map(|(_, event)| {
            let what = match &event.what {
                EventKind::Started { stage, .. } => format!("starts in {}", &stage[1..]),
                EventKind::Moved { from, to, .. } => {
                    format!("moves from {} to {}", &from[1..], &to[1..])
                }
                EventKind::Ended { stage, outcome, .. } => {
                    format!("ends in {} as {outcome:?}", &stage[1..])
                }
                _ => return None,
            };
            Some(format!("{} {what}", event.at))
        });
        let mut lines: Vec<String> = lines.collect();
        lines.sort();
        lines
    }

    /// The moves and sent messages with their times, ignoring IDs and the order within an instant.
    pub fn behaviour(&self) -> Vec<String> {
        let sent = self.simulation.messages().iter().filter(|m| m.withdrawn.is_none());
        let mut lines = self.moves(|_| true);
        lines.extend(sent.map(|m| format!("{} sends {:?}", m.at, subject(&m.action))));
        lines.sort();
        lines
    }

    /// The subjects of the messages created at or after `from`, sorted.
    pub fn subjects_created_since(&self, from: Time) -> Vec<String> {
        let mut subjects: Vec<String> = self
            .simulation
            .actions()
            .iter()
            .filter(|a| a.at >= from)
            .filter_map(|a| subject(&a.action))
            .collect();
        subjects.sort();
        subjects
    }
}

pub fn stage_map(scenario: &Scenario) -> BTreeMap<String, String> {
    let renamed = scenario.next.as_ref().map(|(_, disguise)| *disguise).filter(|d| d.renamed);
    let old =
        |n| crate::journeys::rename(&CosmeticEdits::default().name(n), &scenario.journey.names);
    let names = |disguise: CosmeticEdits| {
        (0..scenario.journey.stages.len()).map(move |n| (old(n), disguise.name(n)))
    };
    renamed.into_iter().flat_map(names).collect()
}
