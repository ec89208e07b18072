//! Replays customers' recorded inputs through a definition, one customer at a time and by event time.

use crate::audience::Audience;
use crate::compiled::Compiled;
use crate::decide::AttemptResult;
use crate::event::EventKind;
use crate::execution::{Execution, Status};
use crate::signal::{Identifier, Signal};
use crate::simulate::{Key, Simulation};
use crate::tally::{JourneyTally, Tally};
use crate::time::Time;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The workspace of the run; no other word of it is seen.
const WORKSPACE: &str = "replay";

/// One thing that was recorded.
#[derive(Clone, Debug)]
pub enum Step {
    /// A signal, with its time.
    Signal(Signal),
    /// The result of an action that was awaited, if the text awaits it too.
    Result {
        /// When.
        at: Time,
        /// The name under which it was awaited.
        action: String,
        /// How it ended.
        result: AttemptResult,
    },
}

impl Step {
    /// When it occurred.
    pub fn at(&self) -> Time {
        match self {
            Step::Signal(signal) => signal.time.unwrap_or_default(),
            Step::Result { at, .. } => *at,
        }
    }
}

/// Where the last execution of a customer is at the end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct End {
    /// Its status.
    pub status: Status,
    /// Its stage.
    pub stage: String,
    /// Its outcome.
    pub outcome: Option<String>,
    /// How many executions the customer had.
    pub runs: u32,
}

/// What became of one customer.
#[derive(Clone, Debug)]
pub struct Replayed {
    /// `None`: no execution started.
    pub end: Option<End>,
    /// When the last visit began.
    pub entered: Time,
    /// Whether it waits for the result of an action of which nothing is recorded.
    pub awaits: bool,
}

/// A text with the figures of all customers that were run through it.
pub struct Replay {
    compiled: Arc<Compiled>,
    audiences: Vec<Arc<Audience>>,
    tally: Tally,
}

impl Replay {
    /// Nobody yet.
    pub fn new(compiled: Arc<Compiled>) -> Replay {
        Replay {
            compiled,
            audiences: Vec::new(),
            tally: Tally::default(),
        }
    }

    /// Uses those of a workspace's audiences that the journey names, as if they had always had these definitions.
    pub fn with_audiences(mut self, all: &[Arc<Audience>]) -> Replay {
        let named = self.compiled.audiences();
        let used = all.iter().filter(|a| named.contains(a.name.as_str()));
        self.audiences = used.cloned().collect();
        self
    }

    /// The text.
    pub fn compiled(&self) -> &Compiled {
        &self.compiled
    }

    /// The figures.
    pub fn figures(&self) -> JourneyTally {
        self.tally.total(WORKSPACE, &self.compiled.name, 0)
    }

    /// Runs what was recorded of one customer, in the order of its times, and lets time pass until `now`. `stop` is asked
    /// whenever a timer is to fire.
    ///
    /// # Errors
    /// It was stopped, never rests, or lacks an audience: the customer is not counted then.
    pub fn customer(
        &mut self,
        steps: &[Step],
        now: Time,
        stop: impl Fn() -> Option<String>,
    ) -> Result<Replayed, String> {
        let counted: RefCell<Tally> = RefCell::default();
        let mut simulation = Simulation::new([Arc::clone(&self.compiled)], WORKSPACE);
        for audience in &self.audiences {
            simulation.put_audience(Arc::clone(audience))?;
        }
        simulation.check_audiences()?;
        // These signals were recorded, so the customer had a record, even if another journey created it.
        simulation.remember_everyone();
        simulation.stop_when(stop);
        simulation.watch(|happened| {
            let events = std::slice::from_ref(happened.event);
            counted
                .borrow_mut()
                .count(WORKSPACE, happened.before, events);
        });
        for step in steps {
            match step {
                Step::Signal(signal) => drop(simulation.signal(signal)),
                Step::Result { at, action, result } => {
                    simulation.advance(*at);
                    let owes = simulation.executions().find(|e| awaits(e, Some(action)));
                    if let Some(key) = owes.map(Key::of) {
                        simulation.result(&key, action, result.clone());
                    }
                }
            }
            if let Some(trouble) = simulation.troubles().first() {
                return Err(trouble.clone());
            }
        }
        simulation.advance(now);
        if let Some(trouble) = simulation.troubles().first() {
            return Err(trouble.clone());
        }
        let last = simulation
            .executions()
            .max_by_key(|e| (e.started.at, e.run));
        let runs = simulation.executions().count();
        let replayed = Replayed {
            end: last.map(|e| End {
                status: e.status,
                stage: e.visit.stage.clone(),
                outcome: e.outcome.clone(),
                runs: u32::try_from(runs).unwrap_or(u32::MAX),
            }),
            entered: last.map_or_else(Time::default, |e| e.visit.began.occurred),
            awaits: last.is_some_and(|e| awaits(e, None)),
        };
        drop(simulation);
        self.tally.merge(&counted.into_inner());
        Ok(replayed)
    }
}

/// The stages through which signals of these types, at these times in microseconds, lead a customer of whom nothing else is known.
pub fn stages(compiled: &Arc<Compiled>, signals: &[(&str, i64)]) -> Vec<String> {
    let entered: RefCell<Vec<String>> = RefCell::default();
    let mut simulation = Simulation::new([Arc::clone(compiled)], WORKSPACE);
    simulation.watch(|happened| match &happened.event.what {
        EventKind::Started { stage, .. } | EventKind::Moved { to: stage, .. } => {
            entered.borrow_mut().push(stage.clone());
        }
        _ => {}
    });
    let customer = Identifier {
        name: "case".to_owned(),
        value: "1".to_owned(),
    };
    for (number, (kind, time)) in signals.iter().enumerate() {
        simulation.signal(&Signal {
            id: number.to_string(),
            source: WORKSPACE.to_owned(),
            kind: (*kind).to_owned(),
            time: Some(Time(*time)),
            identifiers: vec![customer.clone()],
            data: BTreeMap::new(),
            attributes: BTreeMap::new(),
            history: false,
            trace: None,
            address_time: None,
        });
    }
    drop(simulation);
    entered.into_inner()
}

/// Whether an execution waits for the result of an action, of this name or of any.
fn awaits(execution: &Execution, name: Option<&String>) -> bool {
    let mut owed = execution.owed.iter();
    !execution.is_ended()
        && owed.any(|o| {
            let awaited = o.action.awaited.as_ref();
            awaited.is_some() && name.is_none_or(|n| awaited == Some(n))
        })
}
