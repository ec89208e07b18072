//! Estimates the size and depth of values and signals for `limits`. The estimates are the same on
//! every machine.

use crate::data::signal::Signal;
use crate::data::value::Value;
use crate::executions::execution::{Execution, FailedAction};

/// The fixed overhead of each value, in bytes.
const VALUE_OVERHEAD_BYTES: usize = 16;

impl Value {
    /// The estimated size in bytes: strings and keys, plus 16 for each value.
    pub fn size(&self) -> usize {
        VALUE_OVERHEAD_BYTES
            + match self {
                Value::String(text) => text.len(),
                Value::Bytes(bytes) => bytes.len(),
                Value::List(items) => items.iter().map(Value::size).sum(),
                Value::Map(map) => map.iter().map(|(name, value)| name.len() + value.size()).sum(),
                Value::Null
                | Value::Bool(_)
                | Value::Int(_)
                | Value::Double(_)
                | Value::Timestamp(_)
                | Value::Duration(_) => 0,
            }
    }

    /// How many lists and maps are nested here: 0 for a text or a number, 1 for a list of them.
    pub fn depth(&self) -> usize {
        match self {
            Value::List(items) => 1 + items.iter().map(Value::depth).max().unwrap_or(0),
            Value::Map(map) => 1 + map.values().map(Value::depth).max().unwrap_or(0),
            Value::Null
            | Value::Bool(_)
            | Value::Int(_)
            | Value::Double(_)
            | Value::String(_)
            | Value::Bytes(_)
            | Value::Timestamp(_)
            | Value::Duration(_) => 0,
        }
    }
}

impl Signal {
    /// The estimated size of a queued signal, in bytes.
    pub fn size(&self) -> usize {
        let named: usize = self
            .data
            .iter()
            .chain(&self.attributes)
            .map(|(name, value)| name.len() + value.size())
            .sum();
        let who: usize = self
            .identifiers
            .iter()
            .map(|i| VALUE_OVERHEAD_BYTES + i.name.len() + i.value.len())
            .sum();
        let accounts: usize = self
            .member_of
            .iter()
            .map(|m| m.account_id.len() + m.role.as_ref().map_or(0, String::len))
            .sum();
        let names = self.id.len() + self.source.len() + self.kind.len();
        4 * VALUE_OVERHEAD_BYTES + names + named + who + accounts
    }
}

impl Execution {
    /// The estimated size of all facts, variables and kept values in bytes, including their names.
    pub fn size(&self) -> usize {
        let facts = self.facts.iter().map(|(path, fact)| path.len() + fact.value.size());
        let vars = self.vars.iter().map(|(name, value)| name.len() + value.size());
        let kept = self.kept.iter().map(|(name, value)| name.len() + value.size());
        facts.chain(vars).chain(kept).sum()
    }
}

impl FailedAction {
    /// The bytes of the failed action's body, or of the signal that is kept for rendering it.
    pub(crate) fn size(&self) -> usize {
        let signal = self.unrendered.as_ref().and_then(|u| u.signal.as_ref());
        self.action.body.len() + signal.map_or(0, Signal::size)
    }
}
