//! The values of an account that its members' emails can read. They travel with the signal, so that
//! rendering needs no other shard.

use super::ACCOUNT_FACT;
use crate::data::signal::Signal;
use crate::data::time::{Span, Time};
use crate::data::value::Value;
use crate::executions::execution::{NOTE_PATH_PREFIX, ROUND_VARIABLE};
use crate::language::expr::{EvalSettings, Scope, customer_fields};
use crate::language::outline::{FIELDS, MOVE_KEY};
use std::collections::BTreeMap;

/// JSON has no times or durations, so each becomes a map with one of these keys.
const TIME_KEY: &str = "$time";
const DURATION_KEY: &str = "$duration";

/// What a member's execution starts with.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct SenderValues {
    pub vars: BTreeMap<String, Value>,
    /// The facts of the account's execution, and those that stand for `account` and `execution`.
    pub facts: BTreeMap<String, Value>,
    pub round: Option<u32>,
    /// The signal that caused the action, with only the fields that expressions read.
    pub signal: Option<Signal>,
}

impl SenderValues {
    /// Collects the values that the account's action would read now.
    pub(crate) fn from_scope(base: &EvalSettings, scope: &Scope<'_>) -> SenderValues {
        let Some(execution) = scope.execution else { return SenderValues::default() };

        let own = execution.facts.iter().filter(|(path, _)| !path.starts_with(NOTE_PATH_PREFIX));
        let mut facts: BTreeMap<String, Value> =
            own.map(|(path, fact)| (path.clone(), fact.value.clone())).collect();
        let round = match facts.remove(ROUND_VARIABLE) {
            Some(Value::Int(round)) => u32::try_from(round).ok(),
            _ => None,
        };

        let visit = &execution.visit;
        let mut fields = BTreeMap::from([
            ("stage".to_owned(), Value::String(visit.stage.clone())),
            ("visits".to_owned(), Value::Int(visit.number.into())),
            ("entered_at".to_owned(), Value::Timestamp(visit.began.at)),
            ("started_at".to_owned(), Value::Timestamp(execution.started.at)),
        ]);
        if let Some(journey) = &base.journey {
            for name in FIELDS {
                let value = match name {
                    "owner" => journey.owner(scope),
                    _ => journey.field(name, execution),
                };
                fields.extend(value.map(|value| (name.to_owned(), Value::String(value))));
            }
        }
        facts.insert(MOVE_KEY.to_owned(), Value::Map(fields));
        facts.insert(ACCOUNT_FACT.to_owned(), Value::Map(customer_fields(scope)));

        let signal = scope.signal.map(|signal| Signal {
            time: Some(signal.occurred_at(scope.now)),
            data: signal.data.clone(),
            ..Signal::new(signal.source.as_str(), signal.id.as_str(), signal.kind.as_str())
        });
        SenderValues { vars: execution.vars.clone(), facts, round, signal }
    }

    /// The form in a signal's data, which survives being written as JSON.
    pub(crate) fn into_value(self) -> Value {
        let mut fields = BTreeMap::from([
            ("vars".to_owned(), Value::Map(self.vars)),
            ("facts".to_owned(), Value::Map(self.facts)),
        ]);
        fields.extend(self.round.map(|round| ("round".to_owned(), Value::Int(round.into()))));
        if let Some(signal) = self.signal {
            let parts = [
                ("source", Value::String(signal.source)),
                ("id", Value::String(signal.id)),
                ("type", Value::String(signal.kind)),
                ("time", signal.time.map_or(Value::Null, Value::Timestamp)),
                ("data", Value::Map(signal.data)),
            ];
            let parts = parts.map(|(name, value)| (name.to_owned(), value));
            fields.insert("signal".to_owned(), Value::Map(parts.into()));
        }
        wrap_times(Value::Map(fields))
    }

    /// Reads the result of [`SenderValues::into_value`].
    pub(crate) fn from_value(value: Value) -> SenderValues {
        let mut fields = into_map(Some(unwrap_times(value)));
        let round = match fields.get("round") {
            Some(Value::Int(round)) => u32::try_from(*round).ok(),
            _ => None,
        };
        SenderValues {
            vars: into_map(fields.remove("vars")),
            facts: into_map(fields.remove("facts")),
            round,
            signal: fields.remove("signal").map(read_signal),
        }
    }
}

fn read_signal(value: Value) -> Signal {
    let mut parts = into_map(Some(value));
    let data = into_map(parts.remove("data"));
    let time = match parts.get("time") {
        Some(Value::Timestamp(time)) => Some(*time),
        _ => None,
    };
    let text = |name: &str| parts.get(name).map(Value::to_text).unwrap_or_default();
    Signal { time, data, ..Signal::new(text("source"), text("id"), text("type")) }
}

fn into_map(value: Option<Value>) -> BTreeMap<String, Value> {
    match value {
        Some(Value::Map(map)) => map,
        _ => BTreeMap::new(),
    }
}

fn wrap_times(value: Value) -> Value {
    let wrap =
        |key: &str, micros: i64| Value::Map(BTreeMap::from([(key.to_owned(), Value::Int(micros))]));
    match value {
        Value::Timestamp(time) => wrap(TIME_KEY, time.0),
        Value::Duration(span) => wrap(DURATION_KEY, span.0),
        Value::List(items) => Value::List(items.into_iter().map(wrap_times).collect()),
        Value::Map(map) => Value::Map(map.into_iter().map(|(k, v)| (k, wrap_times(v))).collect()),
        other => other,
    }
}

fn unwrap_times(value: Value) -> Value {
    let map = match value {
        Value::List(items) => return Value::List(items.into_iter().map(unwrap_times).collect()),
        Value::Map(map) => map,
        other => return other,
    };
    if map.len() == 1
        && let Some((key, Value::Int(micros))) = map.first_key_value()
    {
        match key.as_str() {
            TIME_KEY => return Value::Timestamp(Time(*micros)),
            DURATION_KEY => return Value::Duration(Span(*micros)),
            _ => {}
        }
    }
    Value::Map(map.into_iter().map(|(key, value)| (key, unwrap_times(value))).collect())
}
