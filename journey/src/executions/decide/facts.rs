//! Sets facts and variables from a signal.

use super::DecisionBuilder;
use crate::customers::early::{counted, facts_of};
use crate::data::reason::uncomputable;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::event::EventKind;
use crate::executions::execution::Execution;
use crate::executions::notes;
use crate::language::compiled::{Variable, VariableKind};
use crate::language::expr::{Base, Miss};
use crate::language::place::Part;
use crate::limits;

impl DecisionBuilder<'_> {
    pub(super) fn take_facts(&mut self, signal: &Signal) {
        let compiled = self.compiled;
        for (path, value) in facts_of(signal, compiled.facts.paths.iter()) {
            let newest =
                self.state.facts.get(&path).is_none_or(|known| self.occurred >= known.occurred);
            if !newest {
                continue;
            }
            let known = self.state.facts.get(&path).map(|fact| &fact.value);
            if let Err(full) = self.room(&path, value, known) {
                self.incident(Part::Facts.of(None), format!("fact `{path}` {full}"));
                continue;
            }
            self.set_fact(path, value.clone());
        }
        for variable in &compiled.variables {
            self.take_variable(variable, Some(signal));
        }
    }

    /// Sets the facts that arrived within `lookback` before the entry, unless the entry signal has
    /// a newer value.
    pub(super) fn take_early(&mut self, signal: &Signal) {
        let compiled = self.compiled;
        let customer = self.customer;
        let instance = self.state.instance.clone();
        let brought: Vec<String> =
            facts_of(signal, compiled.facts.paths.iter()).map(|(path, _)| path).collect();
        let wanted: Vec<String> = compiled.facts.paths.iter().map(ToString::to_string).collect();
        for early in counted(compiled, customer, instance.as_deref(), self.occurred) {
            let newer = early.occurred <= self.occurred && brought.contains(&early.path);
            let known = self.state.facts.get(&early.path).map(|fact| &fact.value);
            if !newer
                && wanted.contains(&early.path)
                && self.room(&early.path, &early.value, known).is_ok()
            {
                let path = early.path.clone();
                let value = early.value.clone();
                self.set_fact_of(path, value, Some(early.occurred));
            }
        }
    }

    /// Recomputes the variables that read `customer` but not `signal`, since the customer can
    /// change without this execution receiving a signal.
    pub(super) fn take_customer(&mut self) {
        let compiled = self.compiled;
        for variable in &compiled.variables {
            let from = variable.from.as_ref();
            if from.is_some_and(|f| f.uses("customer") && !f.uses("signal")) {
                self.take_variable(variable, None);
            }
        }
    }

    /// Sets a fact. If its value changed, flags the conditions for re-evaluation.
    pub(super) fn set_fact(&mut self, path: String, value: Value) {
        self.set_fact_of(path, value, None);
    }

    /// Like `set_fact`, with an explicit event time.
    pub(super) fn set_fact_of(&mut self, path: String, value: Value, occurred: Option<Time>) {
        let changed = self.state.facts.get(&path).is_none_or(|known| !known.value.same(&value));
        self.emit(EventKind::Fact { path, value, changed, occurred });
        self.note_change(changed);
    }

    pub(super) fn note_change(&mut self, changed: bool) {
        self.changed |= changed;
        self.unsettled |= changed;
    }

    pub(super) fn take_variable(&mut self, variable: &Variable, signal: Option<&Signal>) {
        let Some(from) = &variable.from else { return };

        // A late signal must not overwrite a value copied from a newer one. Accumulators, which
        // read `vars`, are exempt because they must count every signal.
        let follows = signal.is_some() && from.uses("signal") && !from.uses("vars");
        if follows && Some(self.occurred) < self.state.value_since(&variable.name) {
            return;
        }

        let place = Part::Variable(&variable.name).of(None);
        let value = match from.eval(&self.compiled.base, &self.scope(signal)) {
            Ok(value) => value,
            Err(Miss::Unknown(_)) => return,
            Err(Miss::Error(error)) => {
                self.incident(place, uncomputable(&from.source, &error));
                return;
            }
        };
        let value = match fit(variable.kind, value, &self.compiled.base, &self.state) {
            Ok(value) => value,
            Err(wrong) => {
                self.incident(place, format!("variable `{}` {wrong}", variable.name));
                return;
            }
        };

        let known = self.state.vars.get(&variable.name);
        if known.is_some_and(|known| known.same(&value)) {
            if follows {
                self.note_since(variable);
            }
            self.variable_set(&variable.name);
            return;
        }

        match self.room(&variable.name, &value, known) {
            Ok(()) => {
                self.variable_set(&variable.name);
                self.emit(EventKind::Variable {
                    name: variable.name.clone(),
                    value,
                    changed: true,
                });
                self.note_change(true);
                if follows {
                    self.note_since(variable);
                }
            }
            Err(full) => self.incident(place, format!("variable `{}` {full}", variable.name)),
        }
    }

    /// Records the event time of a variable's value, so that an older signal cannot overwrite it.
    fn note_since(&mut self, variable: &Variable) {
        let key = self.compiled.instance_key.as_ref();
        // A variable that copies the instance key never changes, so it needs no event time.
        let constant = key.is_some_and(|key| {
            let from = variable.from.as_ref();
            from.is_some_and(|from| from.source.trim() == key.source.trim())
        });
        if constant || self.state.value_since(&variable.name) == Some(self.occurred) {
            return;
        }
        let note = notes::since(&variable.name, self.occurred, false);
        if let EventKind::Fact { path, value, .. } = &note
            && let known = self.state.facts.get(path).map(|fact| &fact.value)
            && self.room(path, value, known).is_ok()
        {
            self.emit(note);
        }
    }

    /// Checks that a new or replacement value is neither too deep nor too large. Every value from a
    /// signal or an expression passes this check before it is put in an event.
    pub(super) fn room(
        &self,
        name: &str,
        value: &Value,
        known: Option<&Value>,
    ) -> Result<(), String> {
        let depth = value.depth();
        if depth > limits::VALUE_DEPTH {
            return Err(format!("nests {depth} levels: expected at most {}", limits::VALUE_DEPTH));
        }
        let size = value.size();
        if size > limits::FACT_BYTES {
            return Err(format!("has {size} bytes: expected at most {}", limits::FACT_BYTES));
        }
        let before = known.map_or(0, |known| name.len() + known.size());
        let after = self.state.size() - before + name.len() + size;
        if after > limits::STATE_BYTES {
            return Err(format!(
                "is not taken: the execution would know {after} bytes, at most {} are allowed",
                limits::STATE_BYTES
            ));
        }
        Ok(())
    }
}

/// Converts a value to the type of an execution's variable.
pub(super) fn fit(
    kind: VariableKind,
    value: Value,
    base: &Base,
    state: &Execution,
) -> Result<Value, String> {
    let rules = base.rules_at(state.visit.began.at);
    if matches!(kind, VariableKind::Time)
        && let Ok(time) = rules.time(&value, &base.zone)
    {
        return Ok(Value::Timestamp(time));
    }
    match (kind, value) {
        (VariableKind::Any, value)
        | (VariableKind::Text, value @ Value::String(_))
        | (VariableKind::Number, value @ (Value::Int(_) | Value::Double(_)))
        | (VariableKind::Bool, value @ Value::Bool(_)) => Ok(value),
        (VariableKind::Time, Value::String(text)) => {
            let text = crate::problem::short(&text);
            Err(format!("is {text:?}: expected a time such as 2026-01-31T09:00:00+01:00"))
        }
        (kind, value) => Err(format!("is {}: expected {}", name_of(&value), expected(kind))),
    }
}

pub(super) fn expected(kind: VariableKind) -> &'static str {
    match kind {
        VariableKind::Text => "text",
        VariableKind::Number => "a number",
        VariableKind::Bool => "true or false",
        VariableKind::Time => "a time",
        VariableKind::Any => "anything",
    }
}

fn name_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Int(_) | Value::Double(_) => "a number",
        Value::String(_) => "text",
        Value::Bytes(_) => "bytes",
        Value::List(_) => "a list",
        Value::Map(_) => "a map",
        Value::Timestamp(_) => "a time",
        Value::Duration(_) => "a duration",
    }
}
