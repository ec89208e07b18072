//! Demands: messages that are due because a customer has not acted, such as a reminder to pay.
//!
//! A demand comes from a timeout, or from a signal that [reports a setback](reports_setback). The
//! execution notes where it was waiting, so that a later signal can be tried there even after the
//! run has moved on or ended. If the message would not have been due, the signal *answers* it, and
//! the [send screen](crate::customers::contact::screen) withdraws it.

mod stored;

use crate::customers::audience::AudienceKey;
use crate::customers::contact::message::MessageOptions;
use crate::customers::customer::Customer;
use crate::customers::notice::describe_signal_type;
use crate::data::signal::Signal;
use crate::data::time::{Span, Time};
use crate::data::value::Value;
use crate::executions::decide::ACTION_FAILED;
use crate::executions::execution::{Execution, RecentSignal, Status, Timer};
use crate::executions::withdrawal::MessageWithdrawalReason;
use crate::language::action_kind::ActionKind;
use crate::language::compiled::{CompiledJourney, Stage, Transition, Trigger};
use std::collections::BTreeMap;

/// The place in the timer input that ends the wait for an answer to an email to members.
pub const ANSWER_WAIT_PLACE: &str = "answer_wait";

/// The source of the signals that Sojourn itself sends, as for a journey's own `tag` action.
const OWN_SIGNAL_SOURCE: &str = "sojourn";

/// The endings of signal types and statuses that report a setback.
const SETBACK_ENDINGS: [&str; 6] =
    ["failed", "overdue", "past_due", "unpaid", "abandoned", "missed"];

/// A wait for the customer, and the messages that are due because they did not act.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Demand {
    /// The stage in which the execution was waiting.
    pub stage: String,
    pub visit: u32,
    /// How long the visit had lasted.
    pub waited: Span,
    /// The place of the timer that fired; `None` after a setback.
    pub timeout: Option<String>,
    /// That timer, and the others that belong to the stage's transitions.
    pub timers: Vec<Timer>,
    /// See [`Execution::patterns`].
    pub patterns: BTreeMap<String, Vec<RecentSignal>>,
    pub messages: Vec<DemandMessage>,
}

/// An action that may be a message, or whose result may lead to one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DemandMessage {
    /// The number of the event that created the action.
    pub number: u64,
    /// The visit in which the execution waits for the action's result.
    pub visit: u32,
    /// The place and kind of the action that the timeout or setback itself created. An action that
    /// replaces it, or follows from its result, keeps them.
    pub place: String,
    pub kind: ActionKind,
    /// Set for an email to members, whose action is done while their copies still wait: the end of
    /// the time in which it can be answered.
    pub open_until: Option<Time>,
    pub answer: Option<Answer>,
}

/// What has made a demand unnecessary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    /// A signal of this type.
    Signal(String),
    /// A value that an early signal had already set.
    EarlyValue,
}

impl DemandMessage {
    /// Whether the message may still be waiting to be sent.
    pub fn may_be_waiting(&self, state: &Execution, now: Time) -> bool {
        state.owed.iter().any(|owed| owed.number == self.number)
            || state.failed.iter().any(|failed| failed.number == self.number)
            || self.open_until.is_some_and(|until| now < until || self.answer.is_some())
    }
}

/// Whether a signal says that the customer has failed to do something, as `invoice.overdue` does.
/// This is a timeout that another system has measured. Nothing in a journey's structure tells the
/// demand that follows it from a welcome, so the signal's type or `status` decides.
pub(crate) fn reports_setback(signal: &Signal) -> bool {
    let mut statuses = signal.data.iter().filter(|(key, _)| key.eq_ignore_ascii_case("status"));
    (names_setback(&signal.kind) && signal.kind != ACTION_FAILED)
        || statuses.any(|(_, status)| matches!(status, Value::String(text) if names_setback(text)))
}

fn names_setback(text: &str) -> bool {
    SETBACK_ENDINGS.iter().any(|ending| {
        let (before, end) = text.as_bytes().split_at(text.len().saturating_sub(ending.len()));
        // `PaymentFailed` ends in the word, and `dismissed` does not.
        let starts_word = || {
            before.last().is_none_or(|last| {
                !last.is_ascii_alphabetic()
                    || (last.is_ascii_lowercase() && end[0].is_ascii_uppercase())
            })
        };
        end.eq_ignore_ascii_case(ending.as_bytes()) && starts_word()
    })
}

impl CompiledJourney {
    /// Whether the journey has messages, and a timeout or a type of setback that may make them
    /// demands.
    pub fn may_have_demands(&self) -> bool {
        let has_timer = |stage: &Stage| {
            stage.transitions.iter().any(|way| way.trigger.is_timed())
                || !(stage.deadlines.is_empty() && self.deadlines.is_empty())
                || !(stage.repeats.is_empty() && stage.reminders.is_empty())
        };
        let times_out = |stage: &Stage| has_timer(stage) && self.can_be_interrupted_in(stage);
        self.actions().any(|action| action.kind.can_be_message())
            && (self.stages.iter().any(times_out)
                || self.listens.iter().any(|kind| names_setback(kind)))
    }

    /// Whether a signal can change what happens in a stage, which is otherwise a plain delay.
    pub(crate) fn can_be_interrupted_in(&self, stage: &Stage) -> bool {
        let is_delay = |way: &Transition| {
            matches!(way.trigger, Trigger::After(_) | Trigger::ByHand) && way.when.is_none()
        };
        !self.exit.is_empty()
            || !stage.transitions.iter().all(is_delay)
            || stage.repeats.iter().any(|repeat| repeat.when.is_some())
            || stage.reminders.iter().any(|reminder| reminder.when.is_some())
    }

    /// Whether a signal could answer one of the journey's demands. `customer` includes its changes,
    /// which were made at `now`.
    pub(crate) fn may_be_answered_by(
        &self,
        signal: &Signal,
        customer: &Customer,
        now: Time,
    ) -> bool {
        let has_rule_for_any_type = || {
            self.exit.iter().any(|exit| exit.tests_every_signal())
                || self.variables.iter().any(|v| v.on.is_empty() && v.is_set_by_signal())
        };
        self.uses_signal_type(&signal.kind)
            || self.tests_customer_value_set_by(signal, customer, now)
            || (signal.source != OWN_SIGNAL_SOURCE && has_rule_for_any_type())
    }

    /// Whether a condition reads something that this signal has changed in the customer's record.
    /// A journey's own tags and attributes do not count, because they often mark the very message.
    pub(crate) fn tests_customer_value_set_by(
        &self,
        signal: &Signal,
        customer: &Customer,
        now: Time,
    ) -> bool {
        if self.happened.contains(&signal.kind) {
            return true;
        }
        if signal.source == OWN_SIGNAL_SOURCE {
            return false;
        }

        if self.reads_purchases() && has_order_updated_at(customer, signal.occurred_at(now)) {
            return true;
        }

        let keys = self.audiences.iter().map(|name| AudienceKey::from_name(name));
        if keys.filter_map(|key| customer.audiences.get(key)).any(|entry| entry.since == now) {
            return true;
        }
        if signal.attributes.is_empty() {
            return false;
        }

        let rounds = self.stages.iter().flat_map(|stage| {
            let repeats = stage.repeats.iter().flat_map(|repeat| &repeat.when);
            repeats.chain(stage.reminders.iter().flat_map(|reminder| &reminder.when))
        });
        let variables = self.variables.iter().flat_map(|variable| &variable.from);
        let mut paths = self.conditions().chain(rounds).chain(variables).flat_map(|e| e.builtins());
        paths.any(|path| match path.0.as_slice() {
            [root, name, ..] => root == "customer" && signal.attributes.contains_key(name),
            _ => false,
        })
    }
}

/// Whether a signal with this event time was the latest to place, pay or cancel one of the orders.
fn has_order_updated_at(customer: &Customer, time: Time) -> bool {
    let mut orders = customer.results.iter().flat_map(|results| &results.orders);
    orders.any(|order| order.reported_state.as_ref().is_some_and(|state| state.at == time))
}

impl Execution {
    /// Whether a demand may be waiting for an answer. This is quick, and can be wrongly true.
    pub(crate) fn may_have_open_demands(&self) -> bool {
        let has_unfinished_actions = !self.owed.is_empty() || !self.failed.is_empty();
        (has_unfinished_actions && self.demands_note().is_some())
            || self.answer_deadline().is_some()
    }

    /// The noted demands, oldest first. Their messages may have been sent since.
    pub(crate) fn demands(&self) -> Vec<Demand> {
        self.demands_note().map(Demand::decode_all).unwrap_or_default()
    }

    /// Why the message with this event number is withdrawn, if it is a demand that has been
    /// answered, or whose execution someone has stopped.
    pub(crate) fn answered_reason(&self, number: u64, options: &MessageOptions) -> Option<String> {
        if options.only_in_stage == Some(false) {
            return None;
        }
        let mut messages = self.demands().into_iter().flat_map(|demand| demand.messages);
        let message = messages.find(|message| message.number == number)?;
        if self.status == Status::Stopped && message.answer.is_none() {
            return Some("the execution was stopped".to_owned());
        }

        Some(match message.answer? {
            Answer::Signal(kind) => {
                format!("the customer has acted in the meantime ({})", describe_signal_type(&kind))
            }
            Answer::EarlyValue => MessageWithdrawalReason::Passed.reason().to_owned(),
        })
    }
}
