//! Delivers the signals with which a journey sets its own customer's attributes, unsubscribes them
//! or claims them for a nudge, because later conditions and messages depend on those changes.

use super::{RecordedAction, Simulation};
use crate::customers::contact::consent::UNSUBSCRIBED_SIGNAL;
use crate::customers::turn::{SignalDelivery, TurnInput};
use crate::data::signal::{NUDGE_CLAIMED, Signal};
use crate::data::value::Value;
use crate::executions::decide::Moment;
use std::collections::BTreeMap;

const CUSTOMER_CHANGE_TYPES: [&str; 3] =
    ["console.attribute.edited", UNSUBSCRIBED_SIGNAL, NUDGE_CLAIMED];
const ACTION_SIGNAL_SOURCE: &str = "sojourn";

/// The most changes after one input. This stops a journey that reacts to each change with another.
const MAX_CHANGES_PER_INPUT: usize = 1_000;

impl Simulation<'_> {
    /// The signal that an action sends, if it is such a change and is still pending. An action from
    /// imported history is not.
    pub(super) fn customer_change_signal(&self, recorded: &RecordedAction) -> Option<Signal> {
        let RecordedAction { execution, number, action, .. } = recorded;
        if !action.kind.sends_named_signal() || !action.to.trim().is_empty() {
            return None;
        }

        let mut body = action.fields();
        let kind = body.get("type")?.to_text();
        let is_pending = self.execution(execution)?.owed.iter().any(|owed| owed.number == *number);
        if !is_pending || !CUSTOMER_CHANGE_TYPES.contains(&kind.as_str()) {
            return None;
        }

        let mut take_map = |key: &str| match body.remove(key) {
            Some(Value::Map(map)) => map,
            _ => BTreeMap::new(),
        };
        let id = format!("{}/{number}", execution.id(&self.workspace));
        Some(Signal {
            identifiers: vec![execution.customer.clone()],
            data: take_map("data"),
            attributes: take_map("attributes"),
            ..Signal::new(ACTION_SIGNAL_SOURCE, id, kind.as_str())
        })
    }

    /// Delivers a change. `count` is its number among those that the current input has caused.
    pub(super) fn deliver_customer_change(&mut self, signal: &Signal, count: usize) {
        let Some(customer) = signal.identifiers.first() else { return };
        if count == MAX_CHANGES_PER_INPUT + 1 {
            self.problems.push(format!("the customer {customer} changes without end"));
        }
        if count > MAX_CHANGES_PER_INPUT {
            return;
        }

        let input = TurnInput::Signal(SignalDelivery::unrestricted(signal));
        if let Err(refusal) = self.run_turn(customer, input, Moment::now(self.now())) {
            self.problems.push(format!("the signal `{}` was refused: {refusal}", signal.kind));
        }
    }
}
