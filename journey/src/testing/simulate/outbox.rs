//! Simulates message delivery. Messages stay pending until they pass the same checks as on a
//! server, and the outbox records what was sent to whom.

use super::topics::{SimulatedSubscriptions, TopicChoices, topic_choice_of};
use super::{Key, MAX_TIMERS_PER_INSTANT, SIMULATED_SKIP_REASON, Simulation};
use crate::customers::contact::addressed::is_addressed_to_customer;
use crate::customers::contact::message::SendStatus;
use crate::customers::contact::permission::{ConsentRules, MessageOrigin};
use crate::customers::contact::queue::QueuePosition;
use crate::customers::contact::request::ConfirmationRequest;
use crate::customers::contact::screen::{RecipientKind, ScreeningResult, SendScreen, channel};
use crate::customers::contact::topic::{Topic, skip_reason};
use crate::customers::contact::{ContactPolicy, ContactVerdict};
use crate::customers::customer::Customer;
use crate::data::reading;
use crate::data::signal::Identifier;
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::decide::{AttemptResult, UNTRACKED_KEY};
use crate::executions::event::{Action, Event, EventKind};
use crate::executions::execution::Execution;
use crate::executions::owed::ready_actions;
use crate::language::action_kind::Destination;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A message that was sent or withdrawn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The execution's original key, from before any merge.
    pub execution: Key,
    /// The action's number.
    pub number: u64,
    /// When the message was sent or withdrawn.
    pub at: Time,
    /// The action, with the recipient that it had when it was sent or withdrawn.
    pub action: Action,
    /// Whom the message is for.
    pub audience: RecipientKind,
    /// Why the message was not sent; `None` if it was.
    pub withdrawn: Option<String>,
}

#[derive(Default)]
pub(super) struct Outbox {
    policy: ContactPolicy,
    messages: Vec<Message>,
    /// The channel and time of the messages that count towards caps, by the key of the record that
    /// sent them.
    sent: BTreeMap<Identifier, Vec<(String, Time)>>,
    /// Awaited messages that were sent, and stay pending until the caller gives their result.
    unanswered: BTreeSet<(Key, u64)>,
    /// The customers whose messages must be checked, and when.
    checks: BTreeSet<(Time, Identifier)>,
    topics: TopicChoices,
}

impl Outbox {
    pub(super) fn clear(&mut self) {
        *self = Outbox { policy: std::mem::take(&mut self.policy), ..Outbox::default() };
    }

    /// Returns a skip verdict if the customer is not subscribed to the topic.
    fn check_topic(&self, customer: &Customer, topic: &str) -> Option<ContactVerdict> {
        let chosen = topic_choice_of(&self.topics, customer, topic);
        let is_opt_in = self.policy.topic(topic).is_some_and(Topic::is_opt_in);
        (!chosen.unwrap_or(!is_opt_in))
            .then(|| ContactVerdict::Skip { why: skip_reason(topic, chosen.is_some()) })
    }

    /// Returns a skip verdict if the message needs consent that the customer has not given.
    fn check_consent(
        &self,
        customer: &Customer,
        origin: MessageOrigin,
        topic: Option<&str>,
    ) -> Option<ContactVerdict> {
        let names = self.policy.topics().iter().map(|topic| topic.topic.as_str());
        let choices = names
            .filter_map(|name| Some((name, topic_choice_of(&self.topics, customer, name)?)))
            .collect();
        let rules = ConsentRules::new(origin, &self.policy, customer, &|_| Vec::new());
        let missing = rules.missing_consent(customer, topic, &choices)?;
        Some(ContactVerdict::Skip { why: missing.skip_reason().to_owned() })
    }

    fn decide_send(
        &self,
        customer: &Customer,
        channel: &str,
        position: QueuePosition,
        now: Time,
    ) -> ContactVerdict {
        let sent: Vec<(String, Time)> = customer
            .owned_identifiers()
            .filter_map(|key| self.sent.get(key))
            .flatten()
            .cloned()
            .collect();
        let zone = reading::customer_zone(customer);
        self.policy.decide_send(channel, &sent, position, now, zone.as_ref())
    }
}

/// The result of a message that was sent. An email counts as tracked, unless it is plain text or has
/// `track: false`.
pub(super) fn simulated_delivery(action: &Action) -> AttemptResult {
    let detail = SIMULATED_SKIP_REASON.to_owned();
    let fields = action.fields();
    let has_html = fields.contains_key("template") || fields.contains_key("html");
    let is_tracked = has_html && fields.get("track") != Some(&Value::Bool(false));
    if is_tracked || !action.kind.has_destination(Destination::Relay) {
        return AttemptResult::Done { detail };
    }
    let result = Value::Map([(UNTRACKED_KEY.to_owned(), Value::Bool(true))].into());
    AttemptResult::Completed { detail, result }
}

/// The next thing to do about a customer's messages.
enum Delivery {
    Finish(Key, Box<Message>, Option<ConfirmationRequest>),
    Defer(Key, u64, Time, AttemptResult),
}

impl Simulation<'_> {
    /// From now on, emails and the other messages to customers pass the checks that a server
    /// makes before sending.
    pub fn use_outbox(&mut self, policy: ContactPolicy) {
        self.outbox.get_or_insert_default().policy = policy;
        self.share_topics_with_audiences();
    }

    pub(super) fn share_topics_with_audiences(&mut self) {
        let Some(outbox) = &self.outbox else { return };
        let subscriptions = SimulatedSubscriptions {
            topics: outbox.policy.topics().to_vec(),
            choices: outbox.topics.clone(),
            changed_at: self.now(),
        };
        self.journeys.set_subscriptions(subscriptions);
    }

    /// Subscribes a customer to a topic, or unsubscribes them.
    ///
    /// # Errors
    /// The outbox's policy has no such topic.
    pub fn set_topic(
        &mut self,
        customer: &Identifier,
        topic: &str,
        subscribed: bool,
    ) -> Result<(), String> {
        let key = self.key_of(customer).clone();
        let owned: Vec<Identifier> = match self.customers.get(&key) {
            Some(record) => record.customer.owned_identifiers().cloned().collect(),
            None => vec![key.clone()],
        };
        let outbox = self.outbox.get_or_insert_default();
        outbox.policy.require_topic(topic)?;
        for identifier in owned {
            // As on a server, a subscription is stored only under the customer's key, while an
            // opt-out is stored under all their identifiers.
            if subscribed && identifier != key {
                outbox.topics.remove(&(identifier, topic.to_owned()));
            } else {
                outbox.topics.insert((identifier, topic.to_owned()), subscribed);
            }
        }

        self.share_topics_with_audiences();
        if self.audiences().reads_topic_subscriptions() {
            self.catch_up(&key);
            self.deliver();
        }
        Ok(())
    }

    /// The messages that have left the outbox, in order.
    pub fn messages(&self) -> &[Message] {
        self.outbox.as_ref().map_or(&[], |outbox| &outbox.messages)
    }

    pub(super) fn is_for_outbox(&self, execution: &Execution, action: &Action) -> bool {
        let Some(outbox) = &self.outbox else { return false };
        let is_addressed = |customer| {
            is_addressed_to_customer(&self.journeys, (customer, execution), action, self.level)
        };
        action.kind.has_destination(Destination::Relay)
            || (action.kind.can_be_message() && outbox.policy.names_channel(&action.to))
            || self.customer(self.key_of(&execution.customer)).is_some_and(is_addressed)
    }

    /// Lists a message as withdrawn if this event skips it for lack of an address.
    pub(super) fn record_if_unaddressed(&mut self, execution: &Execution, event: &Event) {
        if let EventKind::Unrendered { action, error, context } = &event.what
            && context.lacks_address
            && self.is_for_outbox(execution, action)
            && let Some(outbox) = &mut self.outbox
        {
            outbox.messages.push(Message {
                execution: Key::before_merges(execution),
                number: event.number,
                at: event.at,
                action: action.clone(),
                audience: RecipientKind::Customer,
                withdrawn: Some(error.clone()),
            });
        }
    }

    /// Adds a message that never entered the outbox to its list, if there is an outbox.
    pub(super) fn list_message(&mut self, message: Message) {
        if let Some(outbox) = &mut self.outbox {
            outbox.messages.push(message);
        }
    }

    /// Schedules a check of the customer's pending messages for the current time.
    pub(super) fn check_messages(&mut self, customer: &Identifier) {
        let now = self.now();
        if let Some(outbox) = &mut self.outbox {
            outbox.checks.insert((now, customer.clone()));
        }
    }

    /// Processes the notices and timers that are due, and then sends, postpones or withdraws the
    /// messages that are ready.
    pub(super) fn deliver(&mut self) {
        let is_due = |(due, _): &(Time, Identifier)| *due <= self.now();
        if self.outbox.is_some() || self.wakes.first().is_some_and(is_due) {
            self.advance(self.now());
        }
    }

    /// Runs the message checks that are due by `to`, stopping early if a timer is due first. Timers
    /// fire before messages that are due at the same instant.
    pub(super) fn deliver_until(&mut self, to: Time) {
        while let Some((at, customer)) =
            self.outbox.as_ref().and_then(|o| o.checks.first().cloned())
        {
            if at > to || self.next_due().is_some_and(|due| due <= at) {
                return;
            }
            self.tick(at);
            self.deliver_to(&self.key_of(&customer).clone());
            if let Some(outbox) = &mut self.outbox {
                outbox.checks.remove(&(at, customer));
            }
        }
    }

    fn deliver_to(&mut self, customer: &Identifier) {
        for _ in 0..MAX_TIMERS_PER_INSTANT {
            let Some(delivery) = self.next_delivery(customer) else { return };
            let Some(outbox) = &mut self.outbox else { return };

            let (key, number, result) = match delivery {
                Delivery::Defer(key, number, next, result) => {
                    outbox.checks.insert((next, customer.clone()));
                    (key, number, result)
                }
                Delivery::Finish(key, message, request) => {
                    if let Some(request) = request.filter(|_| message.withdrawn.is_none())
                        && let Some(record) = self.customers.get_mut(customer)
                        && let Some(consent) = &mut Arc::make_mut(&mut record.customer).consent
                    {
                        Arc::make_mut(consent).record_confirmation_request(&request, message.at);
                    }
                    outbox.messages.push((*message).clone());
                    if message.withdrawn.is_none() && message.audience != RecipientKind::Staff {
                        let name = channel(&message.action).unwrap_or_default().to_owned();
                        outbox.sent.entry(customer.clone()).or_default().push((name, message.at));
                    }
                    match message.withdrawn {
                        Some(reason) => {
                            (key, message.number, AttemptResult::Skipped { reason: reason.into() })
                        }
                        None if message.action.awaited.is_none() => {
                            (key, message.number, simulated_delivery(&message.action))
                        }
                        None => {
                            outbox.unanswered.insert((message.execution, message.number));
                            continue;
                        }
                    }
                }
            };
            self.record_attempt(&key, number, result);
        }

        let trouble = format!("the customer {customer} gets messages without end");
        self.problems.push(trouble);
        self.outbox = None;
    }

    fn next_delivery(&self, key: &Identifier) -> Option<Delivery> {
        let record = self.customers.get(key)?;
        let outbox = self.outbox.as_ref()?;
        let now = self.now();
        for execution in record.all_executions() {
            let screen = SendScreen {
                catalog: &self.journeys,
                customer: &record.customer,
                execution,
                is_channel: &|action| self.is_for_outbox(execution, action),
                is_swept: &|| true,
                template_text: &|_| String::new(),
                now,
                resumed: None,
            };
            for owed in
                ready_actions(execution).filter(|owed| self.is_for_outbox(execution, &owed.action))
            {
                let id = (Key::before_merges(execution), owed.number);
                if outbox.unanswered.contains(&id) {
                    continue;
                }

                let ScreeningResult { audience, send_status: standing, readdressed, request } =
                    screen.check_action(owed);
                let to = readdressed.unwrap_or_else(|| owed.action.to.clone());
                let is_email = owed.action.kind.has_destination(Destination::Relay);
                // Like a server, ask the account only when a member's email is otherwise due.
                let standing = match standing {
                    SendStatus::Wanted if owed.next <= Some(now) => {
                        self.status_at_sender(execution)
                    }
                    standing => standing,
                };
                let verdict = match standing {
                    SendStatus::Withdrawn(why) => ContactVerdict::Skip { why: why.to_string() },
                    SendStatus::Paused(_) | SendStatus::Queued => continue,
                    SendStatus::Wanted if owed.next > Some(now) => continue,
                    SendStatus::Wanted if is_email && !to.contains('@') => ContactVerdict::Skip {
                        why: "the recipient is not an email address".to_owned(),
                    },
                    SendStatus::Wanted if !audience.has_contact_limits() => ContactVerdict::Send,
                    SendStatus::Wanted => screen
                        .topic(owed, &outbox.policy)
                        .and_then(|topic| outbox.check_topic(&record.customer, &topic))
                        .or_else(|| {
                            let is_ordinary = audience == RecipientKind::Customer;
                            let origin = screen.origin(owed).filter(|_| is_ordinary)?;
                            let topic = screen.topic(owed, &outbox.policy);
                            outbox.check_consent(&record.customer, origin, topic.as_deref())
                        })
                        .unwrap_or_else(|| {
                            let name = channel(&owed.action).unwrap_or_default();
                            let all = record.all_executions();
                            let position = QueuePosition::for_action(all, execution, owed);
                            outbox.decide_send(&record.customer, name, position, now)
                        }),
                };

                let verdict = match (verdict, &request) {
                    (ContactVerdict::Send, Some(request))
                        if audience != RecipientKind::Required =>
                    {
                        record.customer.consent_record().decide_confirmation_request(request, now)
                    }
                    (verdict, _) => verdict,
                };

                let defer = |next, result| {
                    Delivery::Defer(Key::from_execution(execution), owed.number, next, result)
                };
                let withdrawn = match verdict {
                    ContactVerdict::Wait { until: next, why: error } => {
                        return Some(defer(next, AttemptResult::Deferred { error, next }));
                    }
                    ContactVerdict::Postpone { until: next, why: reason } => {
                        return Some(defer(next, AttemptResult::Postponed { reason, next }));
                    }
                    ContactVerdict::Skip { why } => Some(why),
                    ContactVerdict::Send => None,
                };
                let message = Message {
                    execution: id.0,
                    number: owed.number,
                    at: now,
                    action: Action { to, ..owed.action.clone() },
                    audience,
                    withdrawn,
                };
                return Some(Delivery::Finish(
                    Key::from_execution(execution),
                    Box::new(message),
                    request,
                ));
            }
        }
        None
    }
}
