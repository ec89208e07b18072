//! Requests to confirm: the emails with a `subscribe:` link that a form's submission causes.
//!
//! The first request for a sign-up reaches even someone who has opted out. Each request is recorded
//! in the customer's turn before it is sent, which keeps them a day apart on any node.

use super::message::subscribe_links;
use super::reader::strip_display_name;
use super::sign_up::SignUp;
use super::state::ConsentRecord;
use super::{ContactVerdict, EMAIL_CHANNEL};
use crate::customers::customer::Customer;
use crate::customers::form::form_of_journey;
use crate::data::time::{Span, Time};
use crate::data::value::Value;
use crate::executions::event;
use crate::executions::execution::{Execution, PendingAction};
use crate::language::action_kind::Destination;
use crate::language::compiled::{Action, CompiledJourney};

const MIN_CONFIRMATION_REQUEST_INTERVAL: Span = Span::from_seconds(86_400);
/// How long after a submission its first request can pass an opt-out.
const MAX_OPT_OUT_OVERRIDE_AGE: Span = Span::from_seconds(7 * 86_400);

/// Why a form's own email is not sent if it is not a request.
pub const NO_SUBSCRIBE_LINK_REASON: &str =
    "the email has no `subscribe:` link that confirms a sign-up";

/// Gives the text of the template with a name, in all of its languages.
pub type TemplateTextLookup<'a> = &'a dyn Fn(&str) -> String;

/// An email that asks the customer to confirm a sign-up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfirmationRequest {
    /// Identifies the sign-up.
    pub submitted_at: Time,
    /// Identifies the email among the customer's messages, also after a merge.
    pub message: String,
    /// The topics that the email's links name.
    pub topics: Vec<String>,
}

/// A request that was cleared for sending.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SentConfirmationRequest {
    pub message: String,
    pub form: String,
    pub at: Time,
}

/// A pending message, which may be a request.
pub struct ConfirmationRequestCandidate<'a> {
    pub customer: &'a Customer,
    pub execution: &'a Execution,
    pub version: &'a CompiledJourney,
    pub defined: &'a Action,
    pub owed: &'a PendingAction,
    /// The message's current recipient.
    pub to: &'a str,
}

/// Whether `to` is the address at which the customer gets email today.
pub fn is_current_address(to: &str, customer: &Customer) -> bool {
    let bare = |address: &str| strip_display_name(address).to_lowercase();
    customer.address(EMAIL_CHANNEL).is_some_and(|own| bare(&own) == bare(to))
}

impl ConfirmationRequestCandidate<'_> {
    /// The request that the message makes; `None` for any other message.
    ///
    /// # Errors
    /// The message exists only to confirm a sign-up, but cannot.
    pub fn request(
        &self,
        template_text: TemplateTextLookup<'_>,
    ) -> Result<Option<ConfirmationRequest>, &'static str> {
        let ConfirmationRequestCandidate { customer, execution, version, defined, owed, to } =
            *self;
        let may_ask = customer.consent.is_some()
            && execution.is_from_form()
            && defined.kind.has_destination(Destination::Relay)
            && defined.options.topic.is_none()
            && is_current_address(to, customer);
        let text = if may_ask {
            email_text_without_layout(&owed.action, template_text)
        } else {
            String::new()
        };

        let own_form = form_of_journey(&execution.journey);
        let mut topics = subscribe_links(&text);
        if topics.is_empty() {
            return own_form.map_or(Ok(None), |_| Err(NO_SUBSCRIBE_LINK_REASON));
        }
        let needs_sign_up = topics.remove("") || own_form.is_some();

        let is_own = |sign_up: &&SignUp| {
            version.starts_on(&sign_up.signal_type) && own_form.is_none_or(|f| f == sign_up.form)
        };
        let own = Vec::from_iter(customer.open_sign_ups().filter(is_own));
        // A submission that arrived while the email waited may be someone else's.
        let cause = own.iter().rfind(|sign_up| sign_up.submitted_at <= execution.visit.began.at);
        match cause.or(own.first()) {
            Some(sign_up) => Ok(Some(ConfirmationRequest {
                submitted_at: sign_up.submitted_at,
                message: format!(
                    "{}/{}/{}/{}",
                    execution.journey,
                    execution.public_run_number(),
                    execution.started.at.0,
                    owed.number
                ),
                topics: topics.into_iter().map(str::to_owned).collect(),
            })),
            None if needs_sign_up => Err("no sign-up is waiting for confirmation"),
            None => Ok(None),
        }
    }
}

/// An email's own text, without its layout.
fn email_text_without_layout(
    action: &event::Action,
    template_text: TemplateTextLookup<'_>,
) -> String {
    let fields = action.fields();
    let text_of = |key: &str| fields.get(key).map(Value::to_text);
    match text_of("template") {
        Some(name) => template_text(&name),
        None => ["text", "html"].map(|key| text_of(key).unwrap_or_default()).join("\n"),
    }
}

impl ConfirmationRequest {
    /// The sign-up for which this request passes an earlier opt-out. A reminder passes none.
    pub(super) fn sign_up_overriding_opt_out<'a>(
        &self,
        customer: &'a Customer,
        now: Time,
    ) -> Option<&'a SignUp> {
        customer.find_open_sign_up(self.submitted_at).filter(|sign_up| {
            sign_up.first_request.as_ref().is_none_or(|first| *first == self.message)
                && now.since(sign_up.submitted_at) <= MAX_OPT_OUT_OVERRIDE_AGE
        })
    }
}

impl ConsentRecord {
    /// Allows one request in 24 hours. Another form's request waits instead of being skipped,
    /// because the link that the customer already has does not confirm it.
    pub fn decide_confirmation_request(
        &self,
        request: &ConfirmationRequest,
        now: Time,
    ) -> ContactVerdict {
        let Some(last) = &self.last_request else { return ContactVerdict::Send };
        let until = last.at.plus(MIN_CONFIRMATION_REQUEST_INTERVAL);
        if last.message == request.message || until <= now {
            return ContactVerdict::Send;
        }

        let why = "the address has had a request to confirm in the last 24 hours".to_owned();
        let is_for_other_form = |sign_up: &SignUp| {
            sign_up.submitted_at == request.submitted_at && sign_up.form != last.form
        };
        if self.sign_ups.iter().any(is_for_other_form) {
            ContactVerdict::Wait { until, why }
        } else {
            ContactVerdict::Skip { why }
        }
    }

    /// Records a request, unless another has taken the day's place.
    pub(crate) fn record_confirmation_request(&mut self, request: &ConfirmationRequest, at: Time) {
        let is_allowed =
            matches!(self.decide_confirmation_request(request, at), ContactVerdict::Send);
        let found = self.sign_ups.iter_mut().find(|s| s.submitted_at == request.submitted_at);
        let Some(sign_up) = found.filter(|_| is_allowed) else { return };

        let message = request.message.clone();
        sign_up.first_request.get_or_insert_with(|| message.clone());
        if !sign_up.double_opt_in {
            sign_up.topics.clone_from(&request.topics);
        }
        self.last_request =
            Some(SentConfirmationRequest { message, form: sign_up.form.clone(), at });
    }
}
