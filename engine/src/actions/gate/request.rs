//! The last check of an email that asks to confirm a sign-up, which keeps such emails a day apart.

use super::{RecipientKind, consent_inquiry, postpone, refusal_result, screen_snapshot};
use crate::actions::attempt::{ActionContext, Attempt};
use crate::actions::email::links::{LinkedSignUp, has_filled_subscribe_link};
use crate::convert::consent::consent_statement_for_signal;
use crate::convert::value::identifier_to_proto;
use crate::messages::OWN_SIGNAL_SOURCE;
use crate::request::CustomerInput;
use sojourn_email::template::normalise_template_name;
use sojourn_journey::customers::contact::ContactVerdict;
use sojourn_journey::customers::contact::request::{ConfirmationRequest, NO_SUBSCRIBE_LINK_REASON};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::form::form_of_journey;
use sojourn_journey::data::signal::CONFIRMATION_REQUESTED;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_journey::executions::execution::Execution;
use sojourn_proto::v1::{self, consent_statement};
use std::sync::Arc;

/// The text of a template as an execution sends it, in all of its languages.
pub(super) fn template_text(
    context: &ActionContext,
    workspace: &str,
    execution: &Execution,
    name: &str,
) -> String {
    let library = context.templates(workspace).for_version(&execution.journey, execution.version);
    let name = normalise_template_name(name);
    let texts = Vec::from_iter(library.with_variants(&name).map(|saved| saved.text.as_str()));
    texts.join("\n")
}

/// An attempt at an email that asks to confirm a sign-up.
pub(in crate::actions) struct ConfirmationEmailAttempt<'a> {
    context: &'a ActionContext,
    attempt: &'a Attempt,
    customer: Arc<Customer>,
    audience: RecipientKind,
    request: ConfirmationRequest,
    now: Time,
    /// What the email's links must say about the sign-up.
    pub sign_up: LinkedSignUp,
}

impl<'a> ConfirmationEmailAttempt<'a> {
    /// Returns `None` for any other email.
    pub fn from_attempt(
        context: &'a ActionContext,
        attempt: &'a Attempt,
    ) -> Option<ConfirmationEmailAttempt<'a>> {
        let known = attempt.snapshot().filter(|k| k.customer.open_sign_ups().next().is_some())?;
        let screened = screen_snapshot(context, attempt, &known)?;
        let request = screened.request?;
        let open = known.customer.find_open_sign_up(request.submitted_at)?;
        let sign_up = LinkedSignUp {
            form: open.form.clone(),
            submitted_at: open.submitted_at,
            topics: if open.double_opt_in { open.topics.clone() } else { Vec::new() },
        };
        Some(ConfirmationEmailAttempt {
            context,
            attempt,
            customer: known.customer,
            audience: screened.audience,
            now: attempt.shard.as_ref()?.env.clock.now(),
            sign_up,
            request,
        })
    }

    /// Takes the day's place for the composed email. A required email is sent even without it.
    ///
    /// # Errors
    /// The result to record instead of sending.
    pub async fn claim_daily_request_slot(&self, email: &v1::Email) -> Result<(), AttemptResult> {
        let is_required = self.audience == RecipientKind::Required;
        if !has_filled_subscribe_link(email) {
            return if is_required {
                Ok(())
            } else {
                self.check_consent_as_ordinary_message().await
            };
        }

        let claimed = match self
            .customer
            .consent_record()
            .decide_confirmation_request(&self.request, self.now)
        {
            ContactVerdict::Send => self.record_confirmation_request().await,
            ContactVerdict::Skip { why } => Err(AttemptResult::Skipped { reason: why.into() }),
            ContactVerdict::Wait { until, why } | ContactVerdict::Postpone { until, why } => {
                Err(AttemptResult::Deferred { error: why, next: until })
            }
        };
        if is_required { Ok(()) } else { claimed }
    }

    /// A condition or a translation has left out the link, so the email passes no opt-out.
    async fn check_consent_as_ordinary_message(&self) -> Result<(), AttemptResult> {
        if form_of_journey(&self.attempt.key.journey).is_some() {
            return Err(AttemptResult::Skipped { reason: NO_SUBSCRIBE_LINK_REASON.into() });
        }

        let audience = RecipientKind::Customer;
        let inquiry = consent_inquiry(self.context, self.attempt, &self.customer, audience)?;
        let workspace = &*self.attempt.customer.workspace;
        let listing =
            self.context.authority.consent_listing(workspace, inquiry.subscriber(), false).await;
        match inquiry.objection(&listing.map_err(|why| postpone(&why))?) {
            Some(objection) => Err(refusal_result(&objection, audience)),
            None => Ok(()),
        }
    }

    /// Records the request in the customer's turn, where only one of two simultaneous ones succeeds.
    async fn record_confirmation_request(&self) -> Result<(), AttemptResult> {
        let attempt = self.attempt;
        let signal = v1::Signal {
            id: format!("{}.request.{}", attempt.idempotency_key(), self.now.0),
            source: OWN_SIGNAL_SOURCE.to_owned(),
            r#type: CONFIRMATION_REQUESTED.to_owned(),
            identifiers: vec![identifier_to_proto(&attempt.customer.key)],
            unless_erased_since: Some(attempt.known_since().0),
            consent: consent_statement_for_signal(consent_statement::Kind::Request(
                consent_statement::Request {
                    submitted_at: self.request.submitted_at.0,
                    message: self.request.message.clone(),
                    topics: self.request.topics.clone(),
                },
            )),
            ..v1::Signal::default()
        };
        if let Ok((customer, input)) = CustomerInput::signal(&attempt.customer.workspace, signal) {
            // The record shows the outcome, also if the reply is lost.
            let _ = self.context.signals.send(customer, input).await;
        }

        let known = attempt.snapshot();
        let last = known.as_ref().and_then(|k| k.customer.consent_record().last_request.as_ref());
        if last.is_some_and(|last| last.message == self.request.message) {
            Ok(())
        } else {
            Err(postpone("the request to confirm could not be recorded"))
        }
    }
}
