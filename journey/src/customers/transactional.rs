//! Transactional messages, which an application requests one at a time with `Messages.Send`.
//!
//! A request is a signal to a journey that is generated for its template, so the message is as
//! durable as any other, is deduplicated, and has a record.

use crate::data::signal::{MESSAGE_REQUESTED, Signal};
use crate::data::time::{Span, Time};
use crate::data::value::Value;
use crate::executions::event::Action;
use crate::executions::execution::Execution;
use crate::language::compiled::CompiledJourney;
use std::collections::BTreeMap;

/// The start of a generated journey's name. The template's name follows it.
const JOURNEY_NAME_PREFIX: &str = "message.";
/// The key of the email action that holds its private data, encrypted.
const PRIVATE_KEY: &str = "sealed";
/// The key of the email action with the seconds after which it is skipped; 0 for never.
const EXPIRY_KEY: &str = "expires_in";
/// The execution's variable with the address that gets private data. It is empty without any.
pub const PRIVATE_RECIPIENT_VARIABLE: &str = "private_data_recipient";
/// The execution's variable with the recipient's normalised address, which the customer need not
/// have.
pub const ADDRESS_VARIABLE: &str = "message_address";

/// The name of the journey that sends a template.
pub fn journey_name(template: &str) -> String {
    format!("{JOURNEY_NAME_PREFIX}{template}")
}

/// The template that a journey was generated for, if any.
pub fn template_of_journey(journey: &str) -> Option<&str> {
    journey.strip_prefix(JOURNEY_NAME_PREFIX)
}

/// The text of a template's journey. Its name and its signal type cannot be written in a journey,
/// so both are placeholders for [`replace_placeholders`].
pub fn journey_text(template: &str) -> String {
    let quoted = |text: &str| Value::String(text.to_owned()).to_json();
    let title = quoted(&format!("Transactional email {template}"));
    let template = quoted(template);
    let is_own = quoted(&format!("signal.data.template == {template}"));
    format!(
        r#"journey: message
title: {title}
entry: [{{ on: message.requested, where: {is_own} }}]
variables:
  {ADDRESS_VARIABLE}: {{ type: text, from: signal.data.address }}
  {PRIVATE_RECIPIENT_VARIABLE}: {{ type: text, from: 'signal.data.sealed == "" ? "" : signal.data.to' }}
stages:
  - stage: accepted
    end: accepted
    enter:
      - email:
          to: "{{{{ signal.data.to }}}}"
          template: {template}
          with: "{{{{ signal.data.values | json }}}}"
          attach: "{{{{ signal.data.attachments | json }}}}"
          required: true
          track: false
          {PRIVATE_KEY}: "{{{{ signal.data.sealed | json }}}}"
          {EXPIRY_KEY}: "{{{{ signal.data.expires_in | json }}}}"
"#
    )
}

/// Gives a journey that was compiled from [`journey_text`] its real name and signal type.
pub fn replace_placeholders(compiled: &mut CompiledJourney, name: &str) {
    name.clone_into(&mut compiled.name);
    compiled.listens = [MESSAGE_REQUESTED.to_owned()].into();
    for rule in &mut compiled.entry {
        rule.on = vec![MESSAGE_REQUESTED.to_owned()];
    }
}

/// A validated request for one email.
pub struct MessageRequest {
    pub template: String,
    pub to: String,
    /// The address in `to`, normalised.
    pub address: String,
    /// What the template reads under `vars`.
    pub values: BTreeMap<String, Value>,
    /// Maps with `name` and `url`.
    pub attachments: Vec<Value>,
    /// The private data, encrypted; empty if there is none.
    pub sealed: String,
    /// 0 if the email never expires.
    pub expires_in_seconds: u32,
}

impl MessageRequest {
    /// The data of the request's signal.
    pub fn into_signal_data(self) -> BTreeMap<String, Value> {
        let fields = [
            ("template", Value::String(self.template)),
            ("to", Value::String(self.to)),
            ("address", Value::String(self.address)),
            ("values", Value::Map(self.values)),
            ("attachments", Value::List(self.attachments)),
            ("sealed", Value::String(self.sealed)),
            ("expires_in", Value::Int(self.expires_in_seconds.into())),
        ];
        fields.map(|(name, value)| (name.to_owned(), value)).into()
    }
}

/// The journey that a signal must start, if it requests a message.
pub fn requested_journey(signal: &Signal) -> Option<String> {
    if signal.kind != MESSAGE_REQUESTED {
        return None;
    }
    Some(journey_name(&signal.data.get("template")?.to_text()))
}

/// The encrypted private data of an action. Only a generated journey can have any, so nobody can
/// read it by copying it into an email of their own.
pub fn sealed_data(journey: &str, action: &Action) -> Option<String> {
    template_of_journey(journey)?;
    match action.fields().remove(PRIVATE_KEY)? {
        Value::String(sealed) if !sealed.is_empty() => Some(sealed),
        _ => None,
    }
}

/// The time from which a transactional message must not be sent, even by a manual retry.
pub fn expires_at(execution: &Execution, action: &Action) -> Option<Time> {
    template_of_journey(&execution.journey)?;
    match action.fields().remove(EXPIRY_KEY)? {
        Value::Int(seconds @ 1..) => {
            Some(execution.started.occurred.plus(Span::from_seconds(seconds)))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::language::compile::{CompileContext, Journey};
    use crate::language::template::Syntax;

    #[test]
    fn a_templates_journey_has_one_required_and_untracked_email() {
        for template in ["password_reset", "receipt.pt-BR"] {
            let known = CompileContext { syntax: Syntax::Liquid, ..CompileContext::default() };
            let checked = Journey::compile(&journey_text(template), &known).expect(template);
            let mut compiled = checked.compiled;
            replace_placeholders(&mut compiled, &journey_name(template));

            assert_eq!(template_of_journey(&compiled.name), Some(template));
            assert!(compiled.starts_on(MESSAGE_REQUESTED));
            let options = Vec::from_iter(compiled.actions().map(|action| &action.options));
            assert!(matches!(options[..], [email] if email.required && email.is_untracked));
        }
    }
}
