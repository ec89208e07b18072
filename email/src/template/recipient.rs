//! The values, language and time zone with which a template is rendered.

use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::time::Time;
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::language::expr::{EvalSettings, Scope};
use std::collections::BTreeMap;

/// The customer, execution and language for which a message is rendered.
#[derive(Clone)]
pub struct Recipient<'a> {
    pub customer: &'a Customer,
    pub execution: Execution,
    pub(super) base: &'a EvalSettings,
    /// The reader's language.
    pub(super) language: Option<String>,
    pub(super) is_staff: bool,
    is_required: bool,
    /// Further variables, which only the body and the preheader can read.
    private_vars: BTreeMap<String, Value>,
    /// Whether it stands for anyone who opens a [web version](super::web_version).
    pub(super) is_public: bool,
    pub(super) is_review: bool,
    now: Time,
}

impl<'a> Recipient<'a> {
    /// Creates the recipient for an execution's customer. `base` holds the journey's settings.
    pub fn new(
        customer: &'a Customer,
        execution: &Execution,
        base: &'a EvalSettings,
        now: Time,
    ) -> Self {
        Recipient {
            customer,
            execution: execution.clone(),
            base,
            language: base.language_for(customer),
            is_staff: false,
            is_required: false,
            private_vars: BTreeMap::new(),
            is_public: false,
            is_review: false,
            now,
        }
    }

    /// Marks the reader as staff, who get the language of the journey or workspace instead of the
    /// customer's.
    #[must_use]
    pub fn with_staff_reader(mut self, is_staff: bool) -> Self {
        if is_staff {
            self.language = self.sender_language();
            self.is_staff = true;
        }
        self
    }

    /// Marks the email as one that ignores opt-outs.
    #[must_use]
    pub fn with_required_email(mut self, is_required: bool) -> Self {
        self.is_required = is_required;
        self
    }

    /// Asks only whether the email could be sent. Rendering fails as it otherwise would, but may
    /// leave out the HTML and the text.
    #[must_use]
    pub fn for_review(self) -> Self {
        Recipient { is_review: true, ..self }
    }

    /// Whether unsubscribing would stop emails like this one.
    pub fn can_unsubscribe(&self) -> bool {
        !self.is_required && !self.is_staff
    }

    /// Adds variables that must not reach the subject or the addresses, because those are recorded.
    #[must_use]
    pub fn with_private_vars(self, private_vars: BTreeMap<String, Value>) -> Self {
        Recipient { private_vars, ..self }
    }

    /// This recipient as the body sees them; `None` if there are no private variables.
    pub(super) fn reveal_private_vars(&self) -> Option<Recipient<'a>> {
        (!self.private_vars.is_empty()).then(|| {
            let mut revealed = self.clone();
            revealed.execution.vars.append(&mut revealed.private_vars);
            revealed
        })
    }

    /// The language of the journey or workspace.
    pub(super) fn sender_language(&self) -> Option<String> {
        self.base.language_for(&Customer::new(self.customer.key.clone()))
    }

    pub(super) fn scope(&self) -> Scope<'_> {
        Scope::for_execution(self.customer, &self.execution, self.now)
    }
}

/// A sample execution without variables, for a customer who is in no journey.
pub fn blank_execution(customer: &Customer, now: Time) -> Execution {
    let started = Event {
        number: 0,
        at: now,
        occurred: now,
        what: EventKind::Started {
            journey: String::new(),
            version: 0,
            customer: customer.key.clone(),
            instance: None,
            run: 0,
            stage: String::new(),
        },
    };
    let samples = [
        ("stage_title", "Current stage"),
        ("previous_stage", "previous"),
        ("previous_stage_title", "Previous stage"),
        ("application", "Application"),
        ("owner", "owner@example.org"),
        // A link to an `.example` domain would be reported as unfinished content.
        ("url", "https://sojourn.test/"),
    ]
    .map(|(name, text)| (name.to_owned(), Value::String(text.to_owned())));
    Execution::begin(&started)
        .unwrap_or_else(|| unreachable!("`Started` begins an execution"))
        .as_of_recorded_move(Some(&Value::Map(samples.into())))
}
