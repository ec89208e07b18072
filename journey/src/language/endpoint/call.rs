//! Matches an action to an operation and validates its inputs.

use super::shape::TemplateValues;
use super::{Definition, Input, InputKind, OPERATION, Operation, suggest_known_name};
use crate::data::value::Value;
use crate::executions::event::Action;
use crate::language::action_kind::ActionKind;
use crate::problem::shorten;
use std::collections::BTreeMap;

/// An action that has been matched to an endpoint's operation, with its validated inputs.
#[derive(Debug)]
pub struct Call<'a> {
    pub(super) definition: &'a Definition,
    /// The operation; `None` if the endpoint has none.
    pub operation: Option<&'a Operation>,
    inputs: BTreeMap<String, Value>,
}

impl Input {
    /// Converts a value to the input's type.
    pub(super) fn convert(&self, value: Value) -> Result<Value, String> {
        let found = value.kind();
        let value = match (self.kind, value) {
            (InputKind::Number | InputKind::Boolean, Value::String(text)) => {
                Value::from_json(text.as_bytes()).unwrap_or(Value::Null)
            }
            (_, value) => value,
        };
        match (self.kind, value) {
            (InputKind::Number, value @ (Value::Int(_) | Value::Double(_)))
            | (InputKind::Boolean, value @ Value::Bool(_))
            | (InputKind::List, value @ Value::List(_))
            | (InputKind::Map, value @ Value::Map(_)) => Ok(value),
            (InputKind::Text, value) if !matches!(value, Value::List(_) | Value::Map(_)) => {
                Ok(Value::String(value.to_text()))
            }
            _ => Err(self.type_error(found)),
        }
    }

    pub(super) fn type_error(&self, found: &str) -> String {
        let article = if self.kind == InputKind::Text { "" } else { "a " };
        format!("the input `{}` must be {article}{}, found {found}", self.name, self.kind)
    }
}

/// Whether a value counts as an omitted input.
pub(super) fn is_blank(value: &Value) -> bool {
    matches!(value, Value::Null) || matches!(value, Value::String(text) if text.is_empty())
}

impl Operation {
    pub(super) fn input(&self, name: &str) -> Result<&Input, String> {
        self.inputs.iter().find(|input| input.name == name).ok_or_else(|| {
            let known = self.inputs.iter().map(|input| input.name.as_str());
            format!(
                "the operation `{}` has no input `{}`; {}",
                self.name,
                shorten(name),
                suggest_known_name(name, "inputs", known)
            )
        })
    }

    pub(super) fn missing_input_error(&self, input: &Input) -> String {
        format!(
            "the operation `{}` needs the input `{}`, which is missing or empty",
            self.name, input.name
        )
    }
}

impl Definition {
    /// The operation that an action names, or else the one named after its kind.
    pub(super) fn select_operation(
        &self,
        kind: ActionKind,
        name: Option<&str>,
    ) -> Result<&Operation, String> {
        let wanted = name.unwrap_or(kind.word());
        let Some(operation) = self.operation(wanted) else {
            let known = self.operations.iter().map(|op| op.name.as_str());
            let help = suggest_known_name(wanted, "operations", known);
            return Err(match name {
                Some(name) => format!("the endpoint has no operation `{}`; {help}", shorten(name)),
                None => format!(
                    "the endpoint has no operation `{kind}`, so name one with `operation`; {help}"
                ),
            });
        };
        if operation.recipient.is_some() && !kind.can_be_message() {
            return Err(format!(
                "the operation `{wanted}` sends a message, so it needs a `webhook` action instead of `{kind}`"
            ));
        }
        Ok(operation)
    }

    /// Selects the operation for an action and validates its inputs.
    ///
    /// # Errors
    /// The operation does not exist, or an input is unknown, missing or of the wrong type.
    pub fn prepare_call(&self, action: &Action) -> Result<Call<'_>, String> {
        let mut call = Call { definition: self, operation: None, inputs: BTreeMap::new() };
        if self.operations.is_empty() {
            return Ok(call);
        }

        let Ok(Value::Map(mut given)) = Value::from_json(&action.body) else {
            return Err("the action's body must be a map of the operation's inputs".to_owned());
        };
        let name = given.remove(OPERATION).map(|name| name.to_text());
        let operation = self.select_operation(action.kind, name.as_deref())?;

        for (name, value) in given {
            let input = operation.input(&name)?;
            if !is_blank(&value) {
                call.inputs.insert(name, input.convert(value)?);
            }
        }

        for input in &operation.inputs {
            if call.inputs.contains_key(&input.name) {
                continue;
            }
            if !input.optional {
                return Err(operation.missing_input_error(input));
            }
            let default = input.default.clone();
            call.inputs.extend(default.map(|value| (input.name.clone(), value)));
        }

        call.operation = Some(operation);
        Ok(call)
    }
}

impl Call<'_> {
    pub(super) fn bindings(&self) -> Vec<(&str, &Value)> {
        self.inputs.iter().map(|(name, value)| (name.as_str(), value)).collect()
    }

    /// The recipient's address, if the operation sends a message to a customer.
    pub fn recipient(&self) -> Option<String> {
        let input = self.operation?.recipient.as_ref()?;
        self.inputs.get(input).map(Value::to_text)
    }
}

/// Identifies the record that an action changes at its endpoint. Actions on the same record are
/// sent in order.
///
/// The record is identified by the operation's `order_by`. Without that, `update`, `create`,
/// `convert` and `tag` actions use their `record` and `id` keys.
pub fn record_key(definition: Option<&Definition>, action: &Action) -> Option<Vec<String>> {
    if let Some(definition) = definition {
        let call = definition.prepare_call(action).ok()?;
        if let Some(operation) = call.operation.filter(|op| !op.order_by.is_empty()) {
            let bindings = call.bindings();
            let values = TemplateValues { bindings: &bindings };
            return operation
                .order_by
                .iter()
                .map(|key| values.eval(key))
                .map(|key| Some(key.ok()?.unwrap_or(Value::Null).to_text()))
                .collect();
        }
    }

    let needs_id = match action.kind {
        ActionKind::Update | ActionKind::Convert | ActionKind::Tag => false,
        // Without an ID, each `create` action makes a different record.
        ActionKind::Create => true,
        ActionKind::Webhook
        | ActionKind::Log
        | ActionKind::Email
        | ActionKind::Task
        | ActionKind::Signal
        | ActionKind::AddTags
        | ActionKind::RemoveTags
        | ActionKind::Call => return None,
    };
    let Ok(Value::Map(body)) = Value::from_json(&action.body) else {
        return None;
    };
    let text = |key: &str| body.get(key).map(Value::to_text).unwrap_or_default();
    (!needs_id || body.contains_key("id")).then(|| vec![text("record"), text("id")])
}
