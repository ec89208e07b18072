//! Collects the parts of the [message record](crate::messages) that email reports use.

use super::executions::kind_of;
use super::rows::put_bytes;
use crate::convert::Unreadable;
use crate::limits::DEFERRED_DECISION_BYTES;
use crate::messages::{MessageTracker, OWN_SIGNAL_SOURCE, decode_if_relevant};
use crate::wire::{field, fields, take_bytes};
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::data::signal::FEEDBACK;
use sojourn_journey::data::time::Time;
use sojourn_proto::v1::{MessageEvent, message_event::Kind};
use std::collections::HashSet;

// Protobuf field numbers of event kinds in `v1::Event`, and of the action outcome `skipped`.
const SETTLED_FIELD: u32 = 21;
const RETRIED_FIELD: u32 = 34;
const UNRENDERED_FIELD: u32 = 42;
const SKIPPED_FIELD: u32 = 3;

/// The email events of one record.
#[derive(Default)]
pub(super) struct EmailEventCollector {
    follower: MessageTracker<'static>,
    /// Encoded decisions that matter only if a later decision has a message outcome. Many customers
    /// have no messages, and their decisions are then never decoded.
    deferred: Vec<u8>,
    events: Vec<MessageEvent>,
    /// How many of `events` came before the period.
    earlier_event_count: usize,
}

impl EmailEventCollector {
    /// Adds the customer's next decision. `signal` is its cause, if that is a signal.
    pub fn add(&mut self, decision: &[u8], signal: Option<&[u8]>) -> Result<(), Unreadable> {
        if self.deferred.len() < DEFERRED_DECISION_BYTES && !may_have_outcome(decision, signal)? {
            put_bytes(&mut self.deferred, decision);
            return Ok(());
        }
        self.collect_deferred()?;
        self.collect_from_decision(decision)
    }

    /// Notes that the decisions so far only lead up to the period, so their own emails may be
    /// incomplete.
    pub fn start_period(&mut self) -> Result<(), Unreadable> {
        self.collect_deferred()?;
        self.follower.forget_missed_actions();
        self.earlier_event_count = self.events.len();
        Ok(())
    }

    fn collect_deferred(&mut self) -> Result<(), Unreadable> {
        let deferred = std::mem::take(&mut self.deferred);
        let mut rest = deferred.as_slice();
        while let Some(earlier) = take_bytes(&mut rest) {
            self.collect_from_decision(earlier)?;
        }
        Ok(())
    }

    fn collect_from_decision(&mut self, decision: &[u8]) -> Result<(), Unreadable> {
        let Some(decision) = decode_if_relevant(decision)? else {
            return Ok(());
        };
        for event in self.follower.add(&decision)? {
            // Skip emails from before feature level 8. Their opens were not counted, so including
            // them would understate the open rate.
            if (decision.counted.is_some() || event.kind() == Kind::LinkFollowed)
                && event.channel == EMAIL_CHANNEL
                && !matches!(event.kind(), Kind::Waiting | Kind::Skipped)
            {
                self.events.push(MessageEvent {
                    kind: event.kind,
                    time: event.time,
                    email: event.email,
                    journey: event.journey,
                    version: event.version,
                    place: event.place,
                    template: event.template,
                    class: event.class,
                    untracked: event.untracked,
                    url: event.url,
                    ..MessageEvent::default()
                });
            }
        }
        Ok(())
    }

    /// Whether an email in the period has an action or execution that began before the first
    /// decision that was added.
    pub fn needs_earlier_history(&self) -> bool {
        let lacks_version = |event: &MessageEvent| {
            event.version == 0 && matches!(event.kind(), Kind::Sent | Kind::Failed | Kind::Bounced)
        };
        self.follower.has_missed_action()
            || self.events[self.earlier_event_count..].iter().any(lacks_version)
    }

    /// The events, in log order, without the emails to which nothing has happened since `since`.
    pub fn finish(mut self, since: Option<Time>) -> Vec<MessageEvent> {
        if let Some(since) = since {
            let recent = self.events.iter().filter(|event| event.time >= since.0);
            let emails: HashSet<u64> = recent.map(|event| event.email).collect();
            self.events.retain(|event| emails.contains(&event.email));
        }
        self.events
    }
}

/// Whether a decision may send, fail or retry an email, or record a reaction to one.
fn may_have_outcome(decision: &[u8], signal: Option<&[u8]>) -> Result<bool, Unreadable> {
    if let Some(signal) = signal
        && (field(signal, 2)?.bytes == OWN_SIGNAL_SOURCE.as_bytes()
            || field(signal, 3)?.bytes == FEEDBACK.as_bytes())
    {
        return Ok(true);
    }
    let parts = fields(decision).flatten().filter(|one| one.number == 9);
    for event in parts.flat_map(|part| fields(part.bytes)) {
        let has_outcome = match kind_of(event?)? {
            Some(what) if what.number == SETTLED_FIELD => {
                field(field(what.bytes, 3)?.bytes, SKIPPED_FIELD)?.bytes.is_empty()
            }
            Some(what) => matches!(what.number, RETRIED_FIELD | UNRENDERED_FIELD),
            None => false,
        };
        if has_outcome {
            return Ok(true);
        }
    }
    Ok(false)
}
