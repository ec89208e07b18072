//! Both ends of an [email to members](crate::customers::member_email): the account's action, and the
//! start of each member's execution.

use super::DecisionBuilder;
use super::unrendered::system_attribution;
use crate::customers::customer::Customer;
use crate::customers::member_email::{SENDER_KEY, Sender, SenderValues, VALUES_KEY};
use crate::data::signal::{Identifier, MEMBER_EMAIL, Signal};
use crate::data::value::Value;
use crate::executions::event::EventKind;
use crate::executions::execution::Fact;
use crate::executions::notes;
use crate::language::compiled::Action;
use crate::language::expr::{EvalFailure, Scope};
use crate::language::lint::templates;
use crate::language::place::Place;
use crate::language::recipient_group::RecipientGroup;
use std::collections::BTreeMap;

impl DecisionBuilder<'_> {
    /// The body of the signal that the account sends instead of an email.
    pub(super) fn render_email_to_members(
        &self,
        action: &Action,
        group: &RecipientGroup,
        signal: Option<&Signal>,
    ) -> Result<Value, EvalFailure> {
        let mut expressions = templates(action).into_iter().flat_map(|text| text.expressions());
        let signal = signal.filter(|_| expressions.any(|one| one.reads_builtin("signal")));
        let values = SenderValues::from_scope(&self.compiled.base, &self.scope(signal));
        self.require_sender_values(action, &values)?;

        let sender = Sender::for_new_action(&self.state, &action.place, group);
        let data = BTreeMap::from([
            (SENDER_KEY.to_owned(), sender.to_value()),
            (VALUES_KEY.to_owned(), values.into_value()),
        ]);
        Ok(Value::Map(BTreeMap::from([
            ("type".to_owned(), Value::String(MEMBER_EMAIL.to_owned())),
            ("data".to_owned(), Value::Map(data)),
        ])))
    }

    /// Fails if the email's own texts need a value that no member can supply. The action then fails
    /// once, in the execution where the value can still arrive.
    fn require_sender_values(
        &self,
        action: &Action,
        values: &SenderValues,
    ) -> Result<(), EvalFailure> {
        let mut execution = self.state.clone();
        for (path, value) in &values.facts {
            let fact = Fact { value: value.clone(), occurred: self.occurred, position: 0 };
            execution.facts.insert(path.clone(), fact);
        }
        let anyone = Customer::new(Identifier { name: String::new(), value: String::new() });
        let scope = Scope {
            signal: values.signal.as_ref(),
            ..Scope::for_execution(&anyone, &execution, self.at)
        };

        let mut missing = Vec::new();
        for text in templates(action) {
            // A text that reads the member may use the account's value only as a fallback.
            let has_alternatives = text.has_fallback() || text.needs_liquid();
            if has_alternatives && text.expressions().any(|one| one.reads_builtin("customer")) {
                continue;
            }
            if let Err(EvalFailure::Unknown(paths)) = text.render(&self.compiled.base, &scope) {
                missing.extend(paths.into_iter().filter(|path| !is_of_customer(path)));
            }
        }
        missing.sort();
        missing.dedup();
        if missing.is_empty() { Ok(()) } else { Err(EvalFailure::Unknown(missing)) }
    }

    /// Lets a new round of a repeat or reminder replace the emails that members are still waiting for.
    pub(super) fn note_round_for_members(&mut self, action: &Action, number: u64) {
        if self.replay.is_none()
            && action.is_email_to_members()
            && Place::parse(&action.place).reminder_or_repeat_place().is_some()
        {
            self.emit(notes::newest_round_event(&action.place, Some(number)));
        }
    }

    /// Gives a member's new execution the account's values, and creates its email.
    pub(super) fn start_member_email(&mut self, signal: &Signal) {
        let field = |key: &str| signal.data.get(key).cloned().unwrap_or(Value::Null);
        let values = SenderValues::from_value(field(VALUES_KEY));

        self.set_fact(Sender::FACT.to_owned(), field(SENDER_KEY));
        for (path, value) in values.facts {
            self.set_fact(path, value);
        }
        for (name, value) in values.vars {
            self.emit(EventKind::Variable { name, value, changed: true });
        }

        self.state.set_round(values.round);
        self.start_visit(values.signal.as_ref());
        self.state.set_round(None);
    }

    /// Abandons a member's email that has failed or awaits an address, so that nothing retries it.
    pub(crate) fn skip_failed_member_email(&mut self, reason: &str) {
        if let Some(action) = self.state.failed.first().map(|failed| failed.number) {
            self.emit(EventKind::Skipped { action, by: system_attribution(reason) });
        }
    }
}

fn is_of_customer(path: &str) -> bool {
    path.strip_prefix("customer").is_some_and(|rest| rest.starts_with(['.', '[']))
}
