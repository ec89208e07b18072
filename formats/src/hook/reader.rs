//! Evaluates a hook document's expressions within their limits.

use super::definition::{Choice, REQUEST_NAMES};
use super::evaluate::{scalar, sources};
use sojourn_journey::data::value::Value;
use sojourn_journey::language::expr::{Base, Batch, Exceeded, Expression, Miss};
use std::cell::RefCell;
use std::collections::BTreeMap;

/// The number of evaluation steps that each [`Budget`] allows.
const TOTAL_COST: u64 = 100_000_000;

/// An evaluation budget shared by all events of a request. Signals and opt-outs have separate
/// budgets, so that expensive signals cannot prevent opt-outs from being read.
pub(super) struct Budget {
    batch: Batch,
    exceeded: RefCell<Option<String>>,
}

impl Budget {
    pub(super) fn new() -> Budget {
        Budget { batch: Batch::new(&REQUEST_NAMES, TOTAL_COST), exceeded: RefCell::default() }
    }

    /// The first limit that an expression has exceeded since the last call.
    pub(super) fn take_exceeded(&self) -> Option<String> {
        self.exceeded.take()
    }
}

pub(super) struct Reader<'a> {
    pub base: Base,
    pub bindings: Vec<(&'a str, &'a Value)>,
    /// Set once the request is verified. Until then, expressions have the same limit on list size
    /// as in a journey.
    pub budget: Option<&'a Budget>,
}

impl Reader<'_> {
    /// Returns a reader that also binds `name` to `value`.
    pub(super) fn with<'b>(&'b self, base: Base, name: &'b str, value: &'b Value) -> Reader<'b> {
        let mut bindings: Vec<(&'b str, &'b Value)> = self.bindings.clone();
        bindings.push((name, value));
        Reader { base, bindings, budget: self.budget }
    }

    /// A reader that draws on another budget.
    pub(super) fn within<'b>(&'b self, budget: &'b Budget) -> Reader<'b> {
        Reader { base: self.base.clone(), bindings: self.bindings.clone(), budget: Some(budget) }
    }

    fn eval(&self, key: &str, expression: &Expression) -> Result<Value, Miss> {
        let Some(budget) = self.budget else {
            return expression.eval_with(&self.base, &self.bindings);
        };
        let result = budget.batch.eval(expression, &self.base, &self.bindings);
        result.unwrap_or_else(|Exceeded(why)| {
            let mut first = budget.exceeded.borrow_mut();
            first.get_or_insert_with(|| format!("{key}: {why}"));
            Err(Miss::Error(why))
        })
    }

    /// The first value that is not missing, null or blank.
    pub(super) fn first(&self, key: &str, choice: &[Expression]) -> Result<Option<Value>, String> {
        for expression in choice {
            match self.eval(key, expression) {
                Ok(Value::Null) | Err(Miss::Unknown(_)) => {}
                Ok(Value::String(text)) if text.trim().is_empty() => {}
                Ok(value) => return Ok(Some(value)),
                Err(Miss::Error(error)) => return Err(format!("{key}: {error}")),
            }
        }
        Ok(None)
    }

    pub(super) fn required(&self, key: &str, choice: &[Expression]) -> Result<Value, String> {
        let value = self.first(key, choice)?;
        value.ok_or_else(|| format!("{key}: the request has no value for {}", sources(choice)))
    }

    pub(super) fn text(&self, key: &str, choice: &[Expression]) -> Result<Option<String>, String> {
        let value = self.first(key, choice)?;
        value.map(|value| scalar(key, &value)).transpose()
    }

    /// A condition on a missing value does not hold.
    pub(super) fn holds(&self, key: &str, condition: &Expression) -> Result<bool, String> {
        match self.first(key, std::slice::from_ref(condition))? {
            Some(Value::Bool(holds)) => Ok(holds),
            None => Ok(false),
            Some(other) => Err(format!("{key}: expected true or false, found {}", other.kind())),
        }
    }

    pub(super) fn map(
        &self,
        key: &str,
        named: &[(String, Choice)],
    ) -> Result<BTreeMap<String, Value>, String> {
        let mut map = BTreeMap::new();
        for (name, choice) in named {
            if let Some(value) = self.first(&format!("{key}.{name}"), choice)? {
                map.insert(name.clone(), value);
            }
        }
        Ok(map)
    }
}
