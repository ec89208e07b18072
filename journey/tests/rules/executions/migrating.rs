//! A fixture for migration tests, which drives a single execution.

use crate::helper::{START, at, compile, format_event, key, signal};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide::{
    Command, CommandKind, ExecutionInput, Moment, decide_events, migrate,
};
use sojourn_journey::executions::enter::enter;
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::executions::migration::{
    Backfill, BackfilledValues, Migration, MigrationVersions, Preview, preview,
};
use sojourn_journey::executions::owed::{needs_queue_release, next_timer};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::reports::tally::Tally;
use std::sync::Arc;

/// A journey whose stage `one` has these keys. `head` is added to the journey's own keys.
pub fn journey(head: &str, stage: &str) -> String {
    format!(
        "journey: j\nentry: [{{ on: a.b.start }}]\n{head}\nstages:\n  - {{ stage: one, {stage} }}\n  \
         - {{ stage: two, transitions: [{{ to: one, on: a.b.back }}] }}\n  - {{ stage: won, end: won }}\n  \
         - {{ stage: lost, end: lost }}\n"
    )
}

fn command(what: CommandKind) -> Command {
    Command {
        id: "c".into(),
        actor: "ann".into(),
        reason: "fix".into(),
        expected_visit: None,
        what,
    }
}

#[derive(Clone)]
pub struct Run {
    pub compiled: Arc<CompiledJourney>,
    pub customer: Arc<Customer>,
    pub state: Execution,
    pub now: Time,
    pub tally: Tally,
    pub decisions: Vec<(Option<Signal>, Vec<Event>)>,
    reported: usize,
}

impl Run {
    pub fn start(text: &str, data: &str) -> Run {
        let compiled = compile(text);
        let customer = Arc::new(Customer::new(key()));
        let first = signal(&format!("a.b.start {data}"), "0", Time(START));
        let moment = Moment::for_signal(&first, Time(START));
        let events = enter(&compiled, 1, &customer, &first, None, 1, moment);
        let mut tally = Tally::default();
        tally.count("w", None, &events);
        Run {
            compiled,
            customer,
            state: Execution::replay(&events).expect("it starts"),
            now: Time(START),
            tally,
            decisions: vec![(Some(first), events)],
            reported: 1,
        }
    }

    fn apply(&mut self, cause: Option<Signal>, events: Vec<Event>) {
        self.tally.count("w", Some(&self.state), &events);
        for event in &events {
            evolve(&mut self.state, event);
        }
        self.decisions.push((cause, events));
    }

    fn decide(&mut self, input: ExecutionInput<'_>) {
        let (cause, moment) = match &input {
            ExecutionInput::Signal(signal) => {
                (Some((*signal).clone()), Moment::for_signal(signal, self.now))
            }
            _ => (None, Moment::now(self.now)),
        };
        let events = decide_events(&self.compiled, &self.state, &self.customer, input, moment);
        self.apply(cause, events.unwrap_or_default());
    }

    /// Fires the timers that are due by a time since the start.
    pub fn advance_to(&mut self, when: &str) -> &mut Run {
        let until = at(when);
        while let Some(timer) = next_timer(&self.state).filter(|t| t.due <= until).cloned() {
            self.now = self.now.max(timer.due);
            self.decide(ExecutionInput::Timer {
                visit: timer.visit,
                place: &timer.place,
                round: timer.round,
            });
        }
        self.now = until;
        self
    }

    /// Sends a signal, or `hold` or `resume`.
    pub fn send(&mut self, what: &str) -> &mut Run {
        match what {
            "hold" => self.decide(ExecutionInput::Command(&command(CommandKind::Hold))),
            "resume" => self.decide(ExecutionInput::Command(&command(CommandKind::Resume))),
            _ => {
                let id = self.decisions.len().to_string();
                self.decide(ExecutionInput::Signal(&signal(what, &id, self.now)));
            }
        }
        while needs_queue_release(&self.state) {
            self.decide(ExecutionInput::Release);
        }
        self
    }

    /// Migrates to the next version, and returns what the plan predicted. `options` is a
    /// space-separated list of stage mappings (`OLD=NEW`) and, optionally, `recompute`.
    pub fn try_migrate(&mut self, text: &str, options: &str) -> Result<Preview, String> {
        let pairs = options.split(' ').filter_map(|word| word.split_once('='));
        let migration = Migration {
            from: self.state.version,
            to: self.state.version + 1,
            stages: pairs.map(|(old, new)| (old.into(), new.into())).collect(),
            recompute: options.contains("recompute"),
            share: 0,
        };
        let old = self.compiled.clone();
        let new = compile(text);
        let state = &self.state;
        let customer = &self.customer;

        let mut filled = BackfilledValues::default();
        if let Some(mut backfill) = Backfill::new(&migration, (&old, &new), state, customer) {
            for (cause, events) in &self.decisions {
                backfill.record(cause.as_ref(), events);
            }
            filled = backfill.finish().map_err(|refusal| refusal.text)?;
        }

        let versions = MigrationVersions { migration: &migration, old: &old, new: &new };
        let order = command(CommandKind::Migrate(Box::new(migration.clone())));
        let moment = Moment::now(self.now);
        let events = migrate(versions, state, customer, &order, &filled, moment)
            .map_err(|refusal| refusal.text)?;
        let predicted = preview(versions, state, customer, &filled, None, moment);

        self.reported = self.decisions.len();
        self.apply(None, events);
        self.compiled = new;
        predicted.map_err(|refusal| refusal.text)
    }

    pub fn migrate(&mut self, text: &str, options: &str) -> &mut Run {
        self.try_migrate(text, options).expect("it is migrated");
        self
    }

    /// The timers, such as `one/1 14d, one/repeat/0 3d #3`, sorted by place.
    pub fn timers(&self) -> String {
        let describe = |timer| {
            let event = Event {
                number: 0,
                at: self.now,
                occurred: self.now,
                what: EventKind::TimerArmed(timer),
            };
            format_event(&event).unwrap_or_default().replace("arm ", "")
        };
        let mut all: Vec<String> = self.state.timers.iter().cloned().map(describe).collect();
        all.sort();
        all.join(", ")
    }

    /// The events from the last migration on.
    pub fn events(&self) -> impl Iterator<Item = &Event> {
        self.decisions[self.reported..].iter().flat_map(|(_, events)| events)
    }

    /// The hours since the start at which actions were created, from the last migration on.
    pub fn action_hours(&self) -> Vec<i64> {
        self.events()
            .filter(|e| matches!(e.what, EventKind::Action(_)))
            .map(|e| (e.at.0 - START) / 3_600_000_000)
            .collect()
    }
}
