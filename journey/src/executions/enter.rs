//! Produces the first events of an execution. `plan` decides whether it may start.

use crate::customers::customer::Customer;
use crate::data::signal::Signal;
use crate::executions::decide::{DecisionBuilder, Moment};
use crate::executions::event::{Event, EventKind};
use crate::executions::execution::Execution;
use crate::language::compiled::CompiledJourney;

/// The execution that an entry starts.
#[derive(Clone, Debug)]
pub struct ExecutionStart {
    /// The live version.
    pub version: u32,
    pub instance: Option<String>,
    pub run: u32,
    /// The number of the stage to start in.
    pub stage: usize,
}

/// The events of a new execution in the journey's first stage. See [`start`].
pub fn enter(
    compiled: &CompiledJourney,
    version: u32,
    customer: &Customer,
    signal: &Signal,
    instance: Option<&str>,
    run: u32,
    moment: Moment,
) -> Vec<Event> {
    let first = ExecutionStart { version, instance: instance.map(str::to_owned), run, stage: 0 };
    start(compiled, first, customer, signal, moment)
}

/// The events of a new execution: the signal sets facts and variables, the first visit starts, and
/// transitions that need no signal follow. The signal does not fire transitions that name it. There
/// are no events if the stage does not exist.
pub fn start(
    compiled: &CompiledJourney,
    start: ExecutionStart,
    customer: &Customer,
    signal: &Signal,
    moment: Moment,
) -> Vec<Event> {
    let ExecutionStart { version, instance, run, stage } = start;
    let Some(first) = compiled.stages.get(stage) else {
        return Vec::new();
    };

    let started = Event {
        number: 0,
        at: moment.clock(),
        occurred: moment.occurred.min(moment.at),
        what: EventKind::Started {
            journey: compiled.name.clone(),
            version,
            customer: customer.key.clone(),
            instance,
            run,
            stage: first.name.clone(),
        },
    };
    let Some(state) = Execution::begin(&started) else {
        return Vec::new();
    };

    let mut deciding = DecisionBuilder::new(compiled, customer, state, moment);
    deciding.events.push(started);
    deciding.handle_entry_signal(signal);
    deciding.finish()
}
