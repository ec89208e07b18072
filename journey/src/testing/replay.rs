//! Replays customers' recorded inputs through a definition, one customer at a time and by event
//! time.

use crate::customers::audience::Audience;
use crate::data::signal::{Identifier, Signal};
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::decide::AttemptResult;
use crate::executions::event::EventKind;
use crate::executions::execution::{Execution, Status};
use crate::language::compiled::CompiledJourney;
use crate::reports::tally::{JourneyTally, Tally};
use crate::testing::simulate::{Key, Simulation};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A placeholder workspace name, which never appears in the results.
const WORKSPACE: &str = "replay";

/// A recorded input.
#[derive(Clone, Debug)]
pub enum ReplayStep {
    /// A signal, with its time.
    Signal(Signal),
    /// An awaited action's result. It applies only if the replayed definition also awaits that
    /// action.
    Result {
        at: Time,
        /// The action's `await` name.
        action: String,
        result: AttemptResult,
    },
}

impl ReplayStep {
    /// The input's event time.
    pub fn at(&self) -> Time {
        match self {
            ReplayStep::Signal(signal) => signal.time.unwrap_or_default(),
            ReplayStep::Result { at, .. } => *at,
        }
    }
}

/// The final state of a customer's last execution.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FinalState {
    pub status: Status,
    pub stage: String,
    pub outcome: Option<String>,
    /// How many executions the customer had.
    pub runs: u32,
}

/// The result of replaying one customer.
#[derive(Clone, Debug)]
pub struct ReplayResult {
    /// `None`: no execution started.
    pub end: Option<FinalState>,
    /// When the last visit began.
    pub entered: Time,
    /// Whether the execution is waiting for an action whose result was never recorded.
    pub awaits: bool,
}

/// A definition, with the totals of all customers replayed through it.
pub struct Replay {
    compiled: Arc<CompiledJourney>,
    audiences: Vec<Arc<Audience>>,
    tally: Tally,
}

impl Replay {
    pub fn new(compiled: Arc<CompiledJourney>) -> Replay {
        Replay { compiled, audiences: Vec::new(), tally: Tally::default() }
    }

    /// Adds the audiences from `all` that the journey uses. The replay assumes that they have
    /// always had their current definitions.
    pub fn with_audiences(mut self, all: &[Arc<Audience>]) -> Replay {
        let named = self.compiled.audiences();
        let used = all.iter().filter(|a| named.contains(a.name.as_str()));
        self.audiences = used.cloned().collect();
        self
    }

    pub fn compiled(&self) -> &CompiledJourney {
        &self.compiled
    }

    pub fn metrics(&self) -> JourneyTally {
        self.tally.total(WORKSPACE, &self.compiled.name, 0)
    }

    /// Replays a customer's inputs in time order, then advances to `now`. `stop` is checked before
    /// each timer fires.
    ///
    /// # Errors
    /// The replay was stopped, loops without waiting, or lacks an audience. The customer is then
    /// not counted.
    pub fn replay_customer(
        &mut self,
        steps: &[ReplayStep],
        now: Time,
        stop: impl Fn() -> Option<String>,
    ) -> Result<ReplayResult, String> {
        let counted: RefCell<Tally> = RefCell::default();
        let mut simulation = Simulation::new([Arc::clone(&self.compiled)], WORKSPACE);
        for audience in &self.audiences {
            simulation.put_audience(Arc::clone(audience))?;
        }
        simulation.check_audiences()?;
        // These signals were recorded, so the customer had a record, even if another journey
        // created it.
        simulation.record_all_customers();

        simulation.stop_when(stop);
        simulation.watch(|happened| {
            let events = std::slice::from_ref(happened.event);
            counted.borrow_mut().count(WORKSPACE, happened.before, events);
        });

        for step in steps {
            match step {
                ReplayStep::Signal(signal) => drop(simulation.signal(signal)),
                ReplayStep::Result { at, action, result } => {
                    simulation.advance(*at);
                    let owes = simulation.executions().find(|e| awaits_result(e, Some(action)));
                    if let Some(key) = owes.map(Key::from_execution) {
                        simulation.supply_result(&key, action, result.clone());
                    }
                }
            }
            if let Some(trouble) = simulation.problems().first() {
                return Err(trouble.clone());
            }
        }

        simulation.advance(now);
        if let Some(trouble) = simulation.problems().first() {
            return Err(trouble.clone());
        }

        let last = simulation.executions().max_by_key(|e| (e.started.at, e.run));
        let runs = simulation.executions().count();
        let replayed = ReplayResult {
            end: last.map(|e| FinalState {
                status: e.status,
                stage: e.visit.stage.clone(),
                outcome: e.outcome.clone(),
                runs: u32::try_from(runs).unwrap_or(u32::MAX),
            }),
            entered: last.map_or_else(Time::default, |e| e.visit.began.occurred),
            awaits: last.is_some_and(|e| awaits_result(e, None)),
        };

        drop(simulation);
        self.tally.merge(&counted.into_inner());
        Ok(replayed)
    }
}

/// A signal without an ID, a source or a customer.
pub struct AnonymousSignal<'a> {
    pub kind: &'a str,
    /// Its time, in microseconds since 1970.
    pub micros: i64,
    pub data: BTreeMap<String, Value>,
}

/// The stages that one customer enters when they send these signals, and when.
pub fn stage_visits(
    compiled: &Arc<CompiledJourney>,
    signals: Vec<AnonymousSignal<'_>>,
) -> Vec<(String, Time)> {
    let entered: RefCell<Vec<(String, Time)>> = RefCell::default();
    let mut simulation = Simulation::new([Arc::clone(compiled)], WORKSPACE);
    simulation.watch(|happened| match &happened.event.what {
        EventKind::Started { stage, .. } | EventKind::Moved { to: stage, .. } => {
            entered.borrow_mut().push((stage.clone(), happened.event.at));
        }
        _ => {}
    });
    let customer = Identifier { name: "case".to_owned(), value: "1".to_owned() };
    for (number, AnonymousSignal { kind, micros, data }) in signals.into_iter().enumerate() {
        // Without times of their own, signals of the same second keep the order that the log gives.
        simulation.advance(Time(micros));
        simulation.signal(&Signal {
            identifiers: vec![customer.clone()],
            data,
            ..Signal::new(WORKSPACE, number.to_string(), kind)
        });
    }
    drop(simulation);
    entered.into_inner()
}

/// Whether an execution is waiting for the result of the action `name`, or of any action if `name`
/// is `None`.
fn awaits_result(execution: &Execution, name: Option<&String>) -> bool {
    let mut owed = execution.owed.iter();
    !execution.is_ended()
        && owed.any(|o| {
            let awaited = o.action.awaited.as_ref();
            awaited.is_some() && name.is_none_or(|n| awaited == Some(n))
        })
}
