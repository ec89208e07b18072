//! Applies frequency caps and quiet hours.
//!
//! Sent messages are counted from the customer's [`send_log`] or, if that does not go back far
//! enough, from their history. Messages in flight are reserved here, so that two simultaneous
//! messages cannot both take the last place under a cap.

use super::attempt::{ActionContext, Attempt};
use crate::catalog::broadcasts::{schedule, send_deadline};
use crate::request::CustomerKey;
use crate::shard::decision::Decision;
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::{self, ReadError};
use crate::shard::replica::customer::{CustomerState, customer_of, unpack_merged};
use crate::shard::replica::send_log::{self, SentMessages, capped_channel};
use parking_lot::Mutex;
use sojourn_journey::customers::broadcast::broadcast_of_journey;
use sojourn_journey::customers::contact::queue::QueuePosition;
use sojourn_journey::customers::contact::screen::channel;
use sojourn_journey::customers::contact::{ContactPolicy, ContactVerdict};
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::reading;
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_journey::executions::event::{ActionOutcome, EventKind};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_proto::stored::{self, cause::Cause, link_step::Step};
use std::collections::HashMap;
use std::sync::Arc;

/// How long a reservation is kept. By then even a slow relay has replied, and the result is in the
/// history.
const RESERVATION_LIFETIME: Span = Span::from_seconds(15 * 60);
/// How often expired reservations are removed.
const PRUNE_INTERVAL: Span = Span::from_seconds(60);

#[derive(Default)]
struct Reservations {
    by_customer: HashMap<CustomerKey, SentMessages>,
    pruned: Time,
}

/// The messages that this node is sending, which already count towards frequency caps.
#[derive(Default)]
pub struct ContactLimiter {
    reservations: Mutex<Reservations>,
}

fn message_id(attempt: &Attempt) -> u64 {
    let key = &attempt.key;
    send_log::message_id(&key.journey, key.instance.as_deref(), key.run, attempt.number)
}

impl ActionContext {
    /// A workspace's contact policy, if it has a readable one. The gate holds messages while the
    /// policy is unreadable, so `None` does not mean that they may be sent.
    pub fn contact_policy(&self, workspace: &str) -> Option<Arc<ContactPolicy>> {
        self.endpoints.catalog_state().contact_policy(workspace).ok()?
    }

    /// See [`crate::catalog::CatalogState::is_contact_channel`].
    pub fn is_contact_channel(&self, workspace: &str, name: &str) -> bool {
        self.endpoints.catalog_state().is_contact_channel(workspace, name)
    }
}

impl ContactLimiter {
    /// The customer's earlier messages that can count towards a cap on this attempt's message.
    pub(super) async fn earlier_messages(
        &self,
        context: &ActionContext,
        attempt: &Attempt,
    ) -> Result<SentMessages, String> {
        let policy = context.contact_policy(&attempt.customer.workspace);
        let Some(policy) = policy else { return Ok(SentMessages::new()) };
        let Some(name) = channel(&attempt.action) else { return Ok(SentMessages::new()) };
        let Some(shard) = attempt.shard.clone() else { return Ok(SentMessages::new()) };

        let now = shard.env.clock.now();
        let needed = counted_channels(&policy, name, now);
        let Some(since) = needed.iter().map(|(_, since)| *since).min() else {
            return Ok(SentMessages::new());
        };
        if let Some(sent) = logged_sends(&shard, &attempt.customer, &needed) {
            return Ok(sent);
        }

        let who = attempt.customer.clone();
        let executor = shard.env.executor.clone();
        match executor.blocking(move || messages_sent_since(&shard, &who, since)).await {
            Ok(sent) => {
                sent.map_err(|error| format!("the customer's history cannot be read: {error}"))
            }
            Err(_) => Err("the node is stopping".to_owned()),
        }
    }

    /// The sent, in-flight and postponed messages that count towards a cap on a message due at
    /// `at`. Blocks.
    pub(super) fn messages_counted_by_cap(
        &self,
        shard: &Arc<ShardContext>,
        record: &CustomerState,
        (policy, channel): (&ContactPolicy, &str),
        at: Time,
    ) -> Result<Vec<(String, Time)>, ReadError> {
        let needed = counted_channels(policy, channel, at);
        let Some(since) = needed.iter().map(|(_, since)| *since).min() else {
            return Ok(Vec::new());
        };
        let who = CustomerKey::new(&record.workspace, record.customer.key.clone());
        let reserved = self.reservations.lock().by_customer.get(&who).cloned();
        let logged = record.sends.as_ref().and_then(|log| send_log::recent_sends(log, &needed));
        let mut sent = reserved.unwrap_or_default();
        sent.extend(logged.map_or_else(|| messages_sent_since(shard, &who, since), Ok)?);
        let postponed = record.executions.iter().flat_map(|e| &e.owed).filter_map(|owed| {
            Some((self::channel(&owed.action)?.to_owned(), owed.postponed.and(owed.next)?))
        });
        Ok(sent.into_values().map(|(name, time)| (name, time.min(at))).chain(postponed).collect())
    }

    /// Applies caps and quiet hours, and reserves the message if it may be sent now.
    pub(super) fn reserve(
        &self,
        context: &ActionContext,
        attempt: &Attempt,
        mut sent: SentMessages,
    ) -> Result<(), AttemptResult> {
        let Some(name) = channel(&attempt.action) else { return Ok(()) };
        let Some(shard) = &attempt.shard else { return Ok(()) };

        let position = position_among_pending(shard, attempt).unwrap_or_default();
        let policy = match context.contact_policy(&attempt.customer.workspace) {
            Some(policy) => policy,
            // Postponed messages keep their order even if the policy has been removed.
            None if position.ahead.is_some() => Arc::default(),
            None => return Ok(()),
        };

        let now = shard.env.clock.now();
        let known = attempt.snapshot();
        let customer = known.as_ref().map(|known| &*known.customer);
        let zone = customer.and_then(reading::customer_zone);
        let ours = message_id(attempt);
        let deadline = broadcast_of_journey(&attempt.key.journey).and_then(|name| {
            let view = shard.view();
            let broadcast = view.workspace(&attempt.customer.workspace)?.broadcasts.get(name)?;
            Some(send_deadline(broadcast, schedule(broadcast).due(customer?)))
        });

        let mut reservations = self.reservations.lock();
        if now.since(reservations.pruned).0.abs() > PRUNE_INTERVAL.0 {
            reservations.pruned = now;
            reservations.by_customer.retain(|_, reserved| {
                reserved.retain(|_, (_, at)| now.since(*at).0.abs() < RESERVATION_LIFETIME.0);
                !reserved.is_empty()
            });
        }

        for (id, reserved) in reservations.by_customer.get(&attempt.customer).into_iter().flatten()
        {
            // Prefer the recorded send time to the reservation's, because a slow relay accepts a
            // message much later.
            sent.entry(*id).or_insert_with(|| reserved.clone());
        }
        sent.remove(&ours);
        // Clamp send times to now, so that a message that a wrong clock dated in the future cannot
        // postpone sending until that date.
        let sent: Vec<(String, Time)> =
            sent.into_values().map(|(channel, at)| (channel, at.min(now))).collect();

        match policy
            .decide_send(name, &sent, position, now, zone.as_ref())
            .with_deadline(deadline, position)
        {
            ContactVerdict::Send if policy.longest_cap_on(name).is_none() => Ok(()),
            ContactVerdict::Send => {
                let reserved =
                    reservations.by_customer.entry(attempt.customer.clone()).or_default();
                reserved.insert(ours, (name.to_owned(), now));
                Ok(())
            }
            ContactVerdict::Skip { why } => Err(AttemptResult::Skipped { reason: why.into() }),
            ContactVerdict::Postpone { until, why } => {
                Err(AttemptResult::Postponed { reason: why, next: until })
            }
            ContactVerdict::Wait { until, why } => Err(AttemptResult::Deferred {
                error: match customer.and_then(reading::zone_attribute) {
                    Some((attribute, _)) if zone.is_none() => format!(
                        "{why}; the policy's zone applies because `{attribute}` is not a known time zone"
                    ),
                    _ => why,
                },
                next: until,
            }),
        }
    }

    /// Cancels the reservation of a message that was not sent.
    pub(super) fn release(&self, attempt: &Attempt) {
        if let Some(reserved) = self.reservations.lock().by_customer.get_mut(&attempt.customer) {
            reserved.remove(&message_id(attempt));
        }
    }
}

/// The channels that count towards the caps on a channel, each with the start of its period.
fn counted_channels<'a>(
    policy: &'a ContactPolicy,
    channel: &str,
    now: Time,
) -> Vec<(&'a str, Time)> {
    let mut needed = Vec::new();
    for cap in policy.caps.iter().filter(|cap| cap.of.iter().any(|of| of == channel)) {
        let since = Time(now.0.saturating_sub(cap.within.0));
        needed.extend(cap.of.iter().map(|of| (of.as_str(), since)));
    }
    needed
}

/// A message's position among the customer's pending messages.
fn position_among_pending(shard: &ShardContext, attempt: &Attempt) -> Option<QueuePosition> {
    let who = &attempt.customer;
    let key = &attempt.key;
    let found = shard.state.lock().customer(who.hash, &who.workspace, &who.key);
    let record = found.ok()??;
    let own = record.execution(&key.journey, key.instance.as_deref(), key.run)?;
    let all = record.executions.iter().map(|execution| &**execution);
    let owed = own.owed.iter().find(|owed| owed.number == attempt.number)?;
    Some(QueuePosition::for_action(all, own, owed))
}

/// The sent messages in a customer's record; `None` if the record does not cover all `needed`
/// periods.
fn logged_sends(
    shard: &ShardContext,
    who: &CustomerKey,
    needed: &[(&str, Time)],
) -> Option<SentMessages> {
    let state = shard.state.lock();
    let record = state.customer(who.hash, &who.workspace, &who.key).ok()??;
    send_log::recent_sends(record.sends.as_ref()?, needed)
}

/// The most recent messages that a customer was sent, which count towards the caps of the customer
/// they are merged into.
pub(super) async fn sent_messages_for_merge(
    shard: &Arc<ShardContext>,
    who: &CustomerKey,
) -> Result<Vec<stored::SentMessage>, String> {
    let context = shard.clone();
    let who = who.clone();
    let read =
        move || messages_sent_since(&context, &who, Time(i64::MIN)).map_err(|e| e.to_string());
    let sent = shard.env.executor.blocking(read).await.flatten()?;
    let mut sent: Vec<(Time, String)> = sent.into_values().map(|(name, at)| (at, name)).collect();
    sent.sort();
    let newest = sent.into_iter().rev().take(crate::limits::MAX_MESSAGES_PER_MERGE);
    let convert = |(at, channel): (Time, String)| stored::SentMessage { channel, at: at.0 };
    Ok(newest.map(convert).collect())
}

/// The messages that a customer was sent since a time, according to their history.
fn messages_sent_since(
    shard: &Arc<ShardContext>,
    who: &CustomerKey,
    since: Time,
) -> Result<SentMessages, ReadError> {
    let (bucket, _) = read::bucket(&**shard, who.hash)?;
    let Some(known) = customer_of(&bucket, &who.workspace, &who.key) else {
        return Ok(SentMessages::new());
    };

    let view = shard.view();
    let space = view.workspace(&who.workspace);
    let mut journeys: HashMap<u64, Arc<CompiledJourney>> = HashMap::new();
    let mut channels: HashMap<u64, String> = HashMap::new();
    let mut sent = SentMessages::new();

    read::records_while(&**shard, who.hash, known.first_index, |record| {
        let decision = Decision::decode(&record.bytes)?;
        if decision.customer != who.key || decision.workspace != *who.workspace {
            return Ok(true);
        }

        if let Cause::Link(stored::LinkStep { step: Some(Step::Adopt(adopt)), .. }) =
            &decision.cause
        {
            let recent = adopt.sent.iter().filter(|message| message.at >= since.0);
            for (number, message) in (0..).zip(recent) {
                let id = send_log::message_id(&decision.id.to_string(), None, 0, number);
                sent.insert(id, (message.channel.clone(), Time(message.at)));
            }
            for e in unpack_merged(&adopt.packed)?.executions {
                let id =
                    |number| send_log::message_id(&e.journey, e.instance.as_deref(), e.run, number);
                let compiled = space.and_then(|s| s.version(&e.journey, e.version));
                let owed = e.owed.iter().map(|o| (o.number, &o.action));
                let execution = e.id(&who.workspace).to_string();
                for (number, action) in owed.chain(e.failed.iter().map(|f| (f.number, &f.action))) {
                    let own = space.and_then(|s| s.version(&e.journey, e.version_of(action)));
                    let name = capped_channel(own.as_deref(), action, &known.customer);
                    channels.extend(name.clone().map(|name| (id(number), name)));
                    // A message that was in flight during the merge counts as sent, unless a later
                    // result shows that it was not.
                    let mut in_flight = adopt.in_flight.iter();
                    if in_flight.any(|a| a.action == number && a.execution == execution)
                        && decision.at >= since
                    {
                        sent.extend(name.map(|name| (id(number), (name, decision.at))));
                    }
                }
                journeys.extend(compiled.map(|c| (id(0), c)));
            }
        }

        for part in &decision.parts {
            let id = |number| {
                send_log::message_id(&part.journey, part.instance.as_deref(), part.run, number)
            };
            for event in &part.events {
                match &event.what {
                    EventKind::Started { version, .. } => {
                        journeys.extend(
                            space
                                .and_then(|s| s.version(&part.journey, *version))
                                .map(|c| (id(0), c)),
                        );
                    }
                    EventKind::Migrated(migrated) => {
                        let compiled =
                            space.and_then(|s| s.version(&part.journey, migrated.version));
                        journeys.extend(compiled.map(|c| (id(0), c)));
                    }
                    EventKind::Action(action) => {
                        let compiled = journeys.get(&id(0)).map(|c| &**c);
                        let name = capped_channel(compiled, action, &known.customer);
                        channels.extend(name.map(|name| (id(event.number), name)));
                    }
                    EventKind::Settled { action, outcome: ActionOutcome::Done { .. }, .. } => {
                        if let Some(name) =
                            channels.remove(&id(*action)).filter(|_| decision.at >= since)
                        {
                            sent.insert(id(*action), (name, decision.at));
                        }
                    }
                    EventKind::Settled { action, .. } | EventKind::Attempted { action, .. } => {
                        sent.remove(&id(*action));
                    }
                    _ => {}
                }
            }
        }
        Ok(true)
    })?;
    Ok(sent)
}
