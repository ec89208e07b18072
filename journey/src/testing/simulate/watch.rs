//! Lets a caller observe a simulation's events and stop it.

use super::{Key, RecordedAction};
use crate::customers::customer::Customer;
use crate::executions::decide::ExecutionInput;
use crate::executions::event::Event;
use crate::executions::execution::Execution;
use std::rc::Rc;

/// An event with its context, as passed to a [`Watcher`].
#[derive(Clone, Copy, Debug)]
pub struct WatchedEvent<'a> {
    pub key: &'a Key,
    /// The execution before the event; `None` before a start.
    pub before: Option<&'a Execution>,
    pub event: &'a Event,
    /// The input that caused the event. For a change to the customer, this is the signal that made
    /// the change.
    pub input: &'a ExecutionInput<'a>,
}

/// Called with every event.
pub type Watcher<'w> = Box<dyn FnMut(WatchedEvent<'_>) + 'w>;

/// Returns a reason if the simulation must stop.
pub type StopCheck<'w> = Box<dyn Fn() -> Option<String> + 'w>;

/// Says whether an action would fail, given its customer and execution after the decision that
/// created it.
pub type ActionCheck<'w> =
    Rc<dyn Fn(&RecordedAction, &Customer, &Execution) -> Result<(), String> + 'w>;
