//! Checks a journey's action against an endpoint's operations before the journey runs.

use super::call::is_blank;
use super::{Definition, Input, InputKind, OPERATION, Operation};
use crate::data::value::Value;
use crate::language::action_kind::ActionKind;
use crate::language::compiled::{Action, Body};
use std::collections::BTreeMap;

impl Definition {
    /// The reasons why `action` could never be sent to this endpoint.
    pub fn check(&self, action: &Action) -> Vec<String> {
        if self.operations.is_empty() {
            return Vec::new();
        }

        let Body::Map(given) = &action.body else {
            return vec!["`body` must be a map of the operation's inputs".to_owned()];
        };
        let name = match given.get(OPERATION) {
            None => None,
            Some(Body::Plain(Value::String(name))) => Some(name.as_str()),
            Some(_) => return vec!["`operation` must be a fixed name".to_owned()],
        };
        let operation = match self.select_operation(action.kind, name) {
            Ok(operation) => operation,
            Err(problem) => return vec![problem],
        };

        input_problems(operation, given)
    }

    /// The reasons why an attachment with these keys could never be fetched from this endpoint.
    pub(crate) fn check_attachment(&self, keys: &BTreeMap<String, Body>) -> Vec<String> {
        let Some(Body::Plain(Value::String(name))) = keys.get(OPERATION) else {
            return Vec::new();
        };
        match (self.select_operation(ActionKind::Webhook, Some(name)), keys.get("with")) {
            (Err(problem), _) => vec![problem],
            (Ok(operation), Some(Body::Map(given))) => input_problems(operation, given),
            (Ok(operation), None) => input_problems(operation, &BTreeMap::new()),
            (Ok(_), Some(_)) => Vec::new(),
        }
    }
}

fn input_problems(operation: &Operation, given: &BTreeMap<String, Body>) -> Vec<String> {
    let is_omitted = |body: &Body| matches!(body, Body::Plain(value) if is_blank(value));
    let mut problems = Vec::new();
    for (name, body) in given.iter().filter(|(name, _)| *name != OPERATION) {
        match operation.input(name) {
            Ok(_) if is_omitted(body) => {}
            Ok(input) => problems.extend(type_problem(input, body)),
            Err(problem) => problems.push(problem),
        }
    }

    for input in operation.inputs.iter().filter(|input| !input.optional) {
        if given.get(&input.name).is_none_or(is_omitted) {
            problems.push(operation.missing_input_error(input));
        }
    }
    problems
}

fn type_problem(input: &Input, body: &Body) -> Option<String> {
    let is_nested = matches!(input.kind, InputKind::List | InputKind::Map);
    match body {
        Body::Plain(value) => input.convert(value.clone()).err(),
        Body::List(_) => (input.kind != InputKind::List).then(|| input.type_error("a list")),
        Body::Map(_) => (input.kind != InputKind::Map).then(|| input.type_error("a map")),
        Body::Text(text) | Body::Html(text) => (is_nested && !text.has_json())
            .then(|| input.type_error("text; write `{{ value | json }}` to keep a value's type")),
    }
}
