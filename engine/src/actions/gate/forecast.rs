//! Predicts the outcome of the checks before sending, without sending or reserving anything. The
//! review before a broadcast or enrolment uses this, as does `customer show`.
//!
//! A pending message goes through the same rules as an attempt: [`SendScreen`], [`ConsentQuery`],
//! the contact policy and rendering. Add a new check to one of those, not here.
//!
//! Predictions use this node's copy of the suppression list. They may read history, so they block.

use super::{RecipientKind, consent_inquiry_for_action, consent_rules, request};
use crate::actions::attempt::ActionContext;
use crate::actions::email;
use crate::catalog::consent::{
    ConsentObjection, ConsentQuery, addresses_of, explicit_topic_choices, refused_all_messages_at,
};
use crate::catalog::topics::Subscriber;
use crate::messages::recipients::{self, email_address};
use crate::shard::leader::context::{ClusterServices, ShardContext};
use crate::shard::queries::read::ReadError;
use crate::shard::replica::customer::CustomerState;
use sojourn_email::template::{Library, Recipient};
use sojourn_journey::customers::broadcast::Exclusion;
use sojourn_journey::customers::contact::addressed::is_message_to;
use sojourn_journey::customers::contact::message::SendStatus;
use sojourn_journey::customers::contact::permission::{
    MessageOrigin, MissingConsent, has_consented,
};
use sojourn_journey::customers::contact::screen::{
    ScreeningResult, SendScreen, channel, reads_only_customer,
};
use sojourn_journey::customers::contact::state::ConsentState;
use sojourn_journey::customers::contact::{
    ContactPolicy, EMAIL_CHANNEL, message, message_only, unconfirmed,
};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::reading;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide::preview_future_action;
use sojourn_journey::executions::event::Action;
use sojourn_journey::executions::execution::{Execution, PendingAction};
use sojourn_journey::feature::Feature;
use sojourn_journey::language::action_kind::Destination;
use sojourn_journey::language::compiled::{self, CompiledJourney};
use sojourn_journey::language::expr::Scope;
use sojourn_journey::language::template::Template;
use sojourn_proto::v1::{self, ImportedTopicChanges, SuppressionReason};
use std::sync::Arc;

/// When a message would be sent, or why it would not be.
pub type Prediction = Result<Time, Refusal>;

/// What would send a message, and its execution if that has started.
type Sender<'a> = (MessageOrigin, Option<&'a Execution>);

/// Why a message would not be sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The reason's machine-readable name in the API.
    pub code: &'static str,
    pub reason: String,
}

impl Refusal {
    /// The code for a message that would fail to render. Its reason is an error message, which may
    /// differ for each customer.
    pub const UNRENDERABLE: &'static str = "unrenderable";
    /// The code for a later email whose address is not known yet. It may still be sent.
    pub const RECIPIENT_UNKNOWN: &'static str = "recipient_unknown";
    /// The code for a message that would wait, because the contact policy cannot be parsed.
    pub const UNREADABLE_POLICY: &'static str = "unreadable_policy";

    pub fn new(code: &'static str, reason: impl Into<String>) -> Refusal {
        let reason = reason.into();
        Refusal { code, reason }
    }

    pub(in crate::actions) fn unrenderable(error: &str) -> Refusal {
        Refusal::new(Refusal::UNRENDERABLE, format!("the message would fail: {error}"))
    }
}

impl From<Exclusion> for Refusal {
    fn from(why: Exclusion) -> Refusal {
        Refusal::new(why.code(), why.reason())
    }
}

impl From<ConsentObjection> for Refusal {
    fn from(objection: ConsentObjection) -> Refusal {
        match objection {
            ConsentObjection::Listed(entry)
                if entry.reason() != SuppressionReason::Unsubscribed =>
            {
                Refusal::new("suppressed", "on the suppression list")
            }
            ConsentObjection::Listed(_) | ConsentObjection::Unsubscribed => {
                Exclusion::Unsubscribed.into()
            }
            ConsentObjection::Topic(_) => Refusal::new("topic", "not subscribed to the topic"),
            ConsentObjection::Missing(missing) => Refusal::new(missing.code(), missing.label()),
        }
    }
}

/// Predicts what would become of messages to one customer.
pub struct Forecast<'a> {
    /// The node's relay, templates and catalog.
    pub context: &'a ActionContext,
    /// The customer's shard.
    pub shard: &'a Arc<ShardContext>,
    pub workspace: &'a str,
    /// The stored record, unless the customer is new.
    pub record: Option<&'a CustomerState>,
    /// The customer's state at the time the messages would be sent.
    pub customer: &'a Customer,
    /// When the messages are due.
    pub at: Time,
    /// The time after which the messages would be too late to send.
    pub deadline: Option<Time>,
    /// The changes that a list's row makes to the customer's topics first.
    pub topic_changes: Option<&'a ImportedTopicChanges>,
    /// The templates to use instead of the saved ones.
    pub templates: Option<&'a Library>,
}

impl Forecast<'_> {
    /// The customer's normalised email address, if it is valid.
    pub fn address(&self) -> Option<String> {
        email_address(self.customer)
    }

    /// Predicts the outcome for a generic email: one without `required` or a topic, whose content
    /// is not checked.
    ///
    /// # Errors
    /// The customer's history cannot be read.
    pub fn predict_generic_email(&self) -> Result<Prediction, ReadError> {
        let inquiry = ConsentQuery::new(self.customer, self.address(), None);
        let origin = MessageOrigin::Journey { requires_consent: false };
        match self.check_deliverability(inquiry, (origin, None), true, true) {
            Ok(()) => self.predict_send_time(EMAIL_CHANNEL),
            Err(refusal) => Ok(Err(refusal)),
        }
    }

    /// Checks whether the customer's address and consent allow a broadcast on this topic.
    ///
    /// # Errors
    /// The reason why they don't.
    pub fn check_broadcast_consent(&self, topic: Option<&str>) -> Result<(), Refusal> {
        let address = self.address().ok_or(Exclusion::NoAddress)?;
        let inquiry = ConsentQuery::new(self.customer, Some(address), topic);
        let origin = self.context.endpoints.catalog_state().new_broadcast_origin();
        self.check_deliverability(inquiry, (origin, None), false, true)
    }

    /// Whether the customer has subscribed, overall or to the topic of one of a journey's messages.
    pub fn has_consented_to(&self, journey: &CompiledJourney) -> bool {
        let policy = self.policy();
        let mut topics =
            journey.actions().filter_map(|defined| policy.topic_of(&defined.options)).peekable();
        let listed = match topics.peek() {
            Some(_) => self.listing(&Subscriber::from_customer(self.customer), true).topics,
            None => Vec::new(),
        };

        let choices = explicit_topic_choices(&listed);
        topics.map(Some).chain([None]).any(|topic| has_consented(self.customer, topic, &choices))
    }

    /// Predicts each of a journey's messages to the customer. Messages pending in the new execution
    /// `started` get the full check. Later messages have no time or text yet, so they are not
    /// checked for caps or missing values. Branches that the execution has not taken are left out.
    ///
    /// # Errors
    /// The customer's history cannot be read.
    pub fn predict_messages(
        &self,
        journey: &CompiledJourney,
        started: Option<&Execution>,
    ) -> Result<Vec<Prediction>, ReadError> {
        let sender = (MessageOrigin::of_journey(journey), started);
        let mut all = Vec::new();
        let mut has_bypassed = false;
        for defined in journey.actions() {
            let mut owed = started.iter().flat_map(|execution| &execution.owed);
            let pending = owed.find(|owed| owed.action.place == defined.place);
            let action = pending.map(|owed| &owed.action);
            let mut failed = started.iter().flat_map(|execution| &execution.failed);
            let failed = failed.find(|failed| failed.action.place == defined.place);
            if let Some(skipped) = failed.filter(|failed| failed.awaits_address()) {
                all.push(Err(Refusal::new(Exclusion::NoAddress.code(), skipped.error.as_str())));
                continue;
            }

            let ahead = if action.is_none() {
                self.render_later_message(journey, defined, started)
            } else {
                None
            };
            if self.is_message(defined, action.or(ahead.as_ref())) {
                all.push(match started.zip(pending) {
                    Some((execution, owed)) => {
                        self.predict_pending(journey, execution, defined, owed)?
                    }
                    None if failed.is_some() => Err(Refusal::new(
                        "missing_value",
                        "a value in the message is missing or invalid",
                    )),
                    None if started
                        .is_some_and(|e| !message::can_reach_action(journey, defined, e)) =>
                    {
                        has_bypassed = true;
                        continue;
                    }
                    None => {
                        self.check_future_message(defined, ahead.as_ref(), sender).map(|()| self.at)
                    }
                });
            }
        }

        if all.is_empty() && has_bypassed {
            all.push(Err(Refusal::new("no_message", "their branch of the journey has no message")));
        }
        Ok(all)
    }

    fn is_message(&self, defined: &compiled::Action, action: Option<&Action>) -> bool {
        if defined.kind.has_destination(Destination::Relay) {
            return !message::is_staff_email(defined, self.customer)
                && !defined.is_email_to_members();
        }
        let declared =
            |action| recipients::declared_recipient(&self.shard.view(), self.workspace, action);
        let is_addressed = Feature::WebhookMessages.is_available_at(self.shard.level())
            && is_message_to(self.customer, defined, action);
        defined.kind.can_be_message()
            && (is_addressed
                || defined
                    .to
                    .iter()
                    .any(|to| self.context.is_contact_channel(self.workspace, &to.source))
                || action.and_then(declared).is_some())
    }

    fn predict_pending(
        &self,
        journey: &CompiledJourney,
        execution: &Execution,
        defined: &compiled::Action,
        owed: &PendingAction,
    ) -> Result<Prediction, ReadError> {
        let ScreeningResult { audience, send_status, readdressed, .. } =
            self.screen(journey, execution, defined, owed);
        let readdressed = readdressed.map(|to| Action { to, ..owed.action.clone() });
        let action = readdressed.as_ref().unwrap_or(&owed.action);
        let is_email = action.kind.has_destination(Destination::Relay);

        // Consent comes first, because its refusals have more specific codes.
        let sender = (MessageOrigin::of_journey(journey), Some(execution));
        let checked =
            self.check_recipient((defined, action), audience, sender).and(match send_status {
                SendStatus::Withdrawn(reason) => Err(Refusal::new("withdrawn", reason.text())),
                SendStatus::Wanted | SendStatus::Queued | SendStatus::Paused(_) => Ok(()),
            });
        let departure = match (checked, channel(action)) {
            (Ok(()), Some(channel)) if audience.has_contact_limits() => {
                self.predict_send_time(channel)?
            }
            (checked, _) => checked.map(|()| self.at),
        };
        let relay = self.context.relay_for(self.workspace).filter(|_| is_email);
        let Ok(at) = &departure else { return Ok(departure) };
        let Some(relay) = relay else { return Ok(departure) };
        let to = || Recipient::new(self.customer, execution, &journey.base, *at);
        Ok(email::dry_run(self.context, self.workspace, &relay, action, self.templates, to)
            .map(|()| *at))
    }

    fn screen(
        &self,
        journey: &CompiledJourney,
        execution: &Execution,
        defined: &compiled::Action,
        owed: &PendingAction,
    ) -> ScreeningResult {
        let view = self.shard.view();
        let screen = SendScreen {
            catalog: view.workspace_or_empty(self.workspace),
            customer: self.customer,
            execution,
            is_channel: &|_| true,
            is_swept: &|| true,
            template_text: &|name| {
                request::template_text(self.context, self.workspace, execution, name)
            },
            now: self.at,
            resumed: None,
        };
        screen.check_message(journey, defined, owed)
    }

    /// Checks the recipient of a rendered message.
    fn check_recipient(
        &self,
        (defined, action): (&compiled::Action, &Action),
        audience: RecipientKind,
        sender: Sender<'_>,
    ) -> Result<(), Refusal> {
        let view = self.shard.view();
        let place = (&*view, self.workspace);
        let is_email = action.kind.has_destination(Destination::Relay);
        let inquiry = consent_inquiry_for_action(
            self.context,
            place,
            self.customer,
            (defined, action),
            audience,
        )
        .map_err(|error| Refusal::unrenderable(&error))?;
        self.check_deliverability(inquiry, sender, is_email, is_email)
    }

    /// Renders a later message as if it were due now; `None` if that does not reveal its recipient.
    fn render_later_message(
        &self,
        journey: &CompiledJourney,
        defined: &compiled::Action,
        execution: Option<&Execution>,
    ) -> Option<Action> {
        let mut expressions = defined.to.iter().flat_map(Template::expressions);
        if !defined.kind.can_be_message() || expressions.any(|one| one.reads_builtin("signal")) {
            return None;
        }
        let scope = Scope { execution, ..Scope::for_customer(self.customer, self.at) };
        let action = preview_future_action(defined, &journey.base, &scope).ok()?;
        (!action.to.trim().is_empty()).then_some(action)
    }

    fn check_future_message(
        &self,
        defined: &compiled::Action,
        rendered: Option<&Action>,
        sender: Sender<'_>,
    ) -> Result<(), Refusal> {
        let is_email = defined.kind.has_destination(Destination::Relay);
        let audience = recipient_kind_of(defined);
        if let Some(action) = rendered {
            return self.check_recipient((defined, action), audience, sender);
        }

        let mut inquiry =
            ConsentQuery::new(self.customer, None, self.policy().topic_of(&defined.options));
        inquiry.audience = audience;
        if !is_email {
            inquiry.recipients = addresses_of(self.customer, "phone");
            return self.check_deliverability(inquiry, sender, false, false);
        }

        let lacks_own_address =
            defined.to.iter().flat_map(Template::expressions).all(reads_only_customer);
        self.check_deliverability(inquiry, sender, true, lacks_own_address)?;
        Err(Refusal::new(
            Refusal::RECIPIENT_UNKNOWN,
            "may be contacted, at an address that is not known yet",
        ))
    }

    /// What the suppression list will say about a person once `topic_changes` are stored.
    fn listing(&self, who: &Subscriber, with_topics: bool) -> v1::ConsentListing {
        let catalog = self.context.endpoints.catalog_state();
        let policy = with_topics.then(|| self.policy());
        let mut listing = catalog.consent_listing(self.workspace, who, policy.as_deref());
        let Some(changes) = self.topic_changes else { return listing };

        for choice in &mut listing.topics {
            if changes.unsubscribed.contains(&choice.topic)
                || changes.without_consent.contains(&choice.topic)
            {
                choice.subscribed = false;
                choice.set_state(v1::ConsentState::OptedOut);
            } else if changes.subscribed.contains(&choice.topic) {
                choice.subscribed = true;
                choice.set_state(v1::ConsentState::Subscribed);
            }
        }
        listing
    }

    /// Checks consent, the address and the relay, none of which depend on the message's time or
    /// content.
    fn check_deliverability(
        &self,
        mut inquiry: ConsentQuery<'_>,
        (origin, execution): Sender<'_>,
        is_email: bool,
        needs_address: bool,
    ) -> Result<(), Refusal> {
        let message = (origin, self.customer);
        inquiry.rules = consent_rules(self.context, self.workspace, message);
        let listing = self.listing(&inquiry.subscriber(), inquiry.needs_topics());
        let objection = inquiry.objection(&listing);

        // A list's pending answer is stored like an opt-out, but is not one.
        let is_pending_in_list = objection == Some(ConsentObjection::Unsubscribed)
            && self.customer.consent_state() == ConsentState::Pending
            && refused_all_messages_at(self.customer, &listing).is_none();
        if is_pending_in_list {
            Err(Exclusion::Unconfirmed.into())
        } else if let Some(objection) = objection {
            Err(objection.into())
        } else if inquiry.audience == RecipientKind::Customer
            && unconfirmed::blocks_messages(self.customer, execution)
        {
            Err(Exclusion::Unconfirmed.into())
        } else if inquiry.audience == RecipientKind::Customer
            && !origin.is_broadcast()
            && message_only::blocks_journey_messages(self.customer, execution)
        {
            Err(ConsentObjection::Missing(MissingConsent::NeverAsked).into())
        } else if needs_address && inquiry.recipients.is_empty() {
            Err(Exclusion::NoAddress.into())
        } else if is_email && self.context.relay_for(self.workspace).is_none() {
            Err(Refusal::new("no_relay", "no email relay is configured"))
        } else if (!is_email || inquiry.audience.has_contact_limits())
            && self.context.is_policy_unreadable(self.workspace)
        {
            let reason =
                "the contact policy cannot be read, so messages wait until it is corrected";
            Err(Refusal::new(Refusal::UNREADABLE_POLICY, reason))
        } else {
            Ok(())
        }
    }

    /// Applies caps and quiet hours.
    fn predict_send_time(&self, channel: &str) -> Result<Prediction, ReadError> {
        let policy = self.policy();
        let contacts = &self.context.contacts;
        let sent = match self.record {
            Some(record) => {
                contacts.messages_counted_by_cap(self.shard, record, (&policy, channel), self.at)?
            }
            None => Vec::new(),
        };
        let zone = reading::customer_zone(self.customer);
        let at = policy.predict_send_time(channel, &sent, (self.at, self.deadline), zone.as_ref());
        Ok(at.ok_or_else(|| Refusal::new("cap", "over a frequency cap")))
    }

    fn policy(&self) -> Arc<ContactPolicy> {
        self.context.contact_policy(self.workspace).unwrap_or_default()
    }
}

fn recipient_kind_of(defined: &compiled::Action) -> RecipientKind {
    if defined.options.required { RecipientKind::Required } else { RecipientKind::Customer }
}
