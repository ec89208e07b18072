//! The recent messages in a customer's record, which let a frequency cap count without reading
//! history.
//!
//! The owner lists the messages in each decision, because that needs definitions, and every replica
//! adds them to the record. The log keeps only what the current caps need, and notes the time after
//! which it is complete. A cap that looks back further, as one may after an upgrade or a change of
//! policy, counts from history instead.

use crate::limits::{MAX_LOGGED_CHANNELS_PER_CUSTOMER, MAX_LOGGED_SENDS_PER_CHANNEL};
use crate::shard::decision::{Decision, DecisionPart};
use crate::shard::leader::context::ShardContext;
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::contact::message;
use sojourn_journey::customers::contact::screen::channel;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::identifier::slot_hash;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::event::{Action, ActionOutcome, EventKind};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_proto::stored::{
    ChannelSends, LinkStep, LoggedSend, SendLog, Sends, cause::Cause, link_step::Step,
};
use std::collections::HashMap;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// The channel and time of each message, by its [`message_id`].
pub(crate) type SentMessages = HashMap<u64, (String, Time)>;

/// Identifies a message among those of its customer.
pub(crate) fn message_id(journey: &str, instance: Option<&str>, run: u32, action: u64) -> u64 {
    let parts = [slot_hash(journey, instance), u64::from(run), action];
    xxh3_64(parts.map(u64::to_le_bytes).as_flattened())
}

/// The channel of an action that counts towards a customer's caps. Messages to staff do not.
pub(crate) fn capped_channel(
    compiled: Option<&CompiledJourney>,
    action: &Action,
    customer: &Customer,
) -> Option<String> {
    let name = channel(action)?;
    let defined = compiled.and_then(|c| message::action_at(c, &action.place));
    let is_internal = defined.is_some_and(|defined| message::is_staff_email(defined, customer));
    (!is_internal).then(|| name.to_owned())
}

/// The messages that a decision records as sent, or takes over in a merge. `before` is the state
/// that it was made on.
pub(crate) fn sends_recorded_by(
    shard: &ShardContext,
    before: Option<&CustomerState>,
    decision: &Decision,
) -> Sends {
    let mut sends = Sends::default();
    let logged = |channel: String, at: i64, id: u64| {
        let period = shard.remote.cap_period(&decision.workspace, &channel);
        LoggedSend { channel, at, id, period: period.map_or(0, |period| period.0) }
    };

    if let Cause::Link(LinkStep { step: Some(Step::Adopt(adopt)), .. }) = &decision.cause {
        // A message that was being sent during the merge counts towards the caps but is not listed
        // here. Mark the log incomplete, so that caps count from history.
        sends.incomplete = !adopt.in_flight.is_empty();
        let merge = decision.id.to_string();
        for (number, sent) in (0..).zip(&adopt.sent) {
            let id = message_id(&merge, None, 0, number);
            sends.messages.push(logged(sent.channel.clone(), sent.at, id));
        }
    }

    for part in &decision.parts {
        for event in &part.events {
            let EventKind::Settled { action, outcome: ActionOutcome::Done { .. }, .. } =
                &event.what
            else {
                continue;
            };
            let Some((record, action_sent, compiled)) = before.and_then(|record| {
                let (action, compiled) = pending_action(shard, record, part, *action)?;
                Some((record, action, compiled))
            }) else {
                sends.incomplete = true;
                continue;
            };

            let id = message_id(&part.journey, part.instance.as_deref(), part.run, *action);
            let name = capped_channel(compiled.as_deref(), action_sent, &record.customer);
            sends.messages.extend(name.map(|name| logged(name, decision.at.0, id)));
        }
    }
    sends
}

/// A pending action, and the version that created it.
fn pending_action<'a>(
    shard: &ShardContext,
    record: &'a CustomerState,
    part: &DecisionPart,
    number: u64,
) -> Option<(&'a Action, Option<Arc<CompiledJourney>>)> {
    let execution = record.execution(&part.journey, part.instance.as_deref(), part.run)?;
    let action = &execution.owed.iter().find(|owed| owed.number == number)?.action;
    let view = shard.view();
    let space = view.workspace(&record.workspace)?;
    let compiled = Catalog::version(space, &part.journey, execution.version_of(action));
    Some((action, compiled))
}

/// Adds a decision's messages to its record, before the record's `last_at` is updated.
pub(in crate::shard) fn apply(record: &mut CustomerState, decision: &Decision) {
    let Some(sends) = decision.counted.as_ref().and_then(|c| c.sends.as_ref()) else {
        // This decision was made before level 9, so it may have sent messages without listing
        // them. Drop the log rather than undercount.
        if !decision.parts.is_empty() || matches!(decision.cause, Cause::Link(_)) {
            record.sends = None;
        }
        return;
    };
    let complete_after = record.last_at.0;
    let log = record.sends.get_or_insert_with(|| SendLog { complete_after, channels: Vec::new() });
    if let Some(now) = decision.change.rewind_to {
        let times = log
            .channels
            .iter_mut()
            .flat_map(|kept| kept.times.iter_mut().chain([&mut kept.complete_after]));
        for time in times.chain([&mut log.complete_after]) {
            *time = now.0.min(*time);
        }
    }
    if sends.incomplete {
        log.complete_after = log.complete_after.max(decision.at.0);
    }
    for sent in &sends.messages {
        add(log, sent, decision.at);
    }
}

fn add(log: &mut SendLog, sent: &LoggedSend, now: Time) {
    let is_new = log.channels.iter().all(|kept| kept.channel != sent.channel);
    if is_new && log.channels.len() < MAX_LOGGED_CHANNELS_PER_CUSTOMER {
        log.channels.reserve_exact(1);
        log.channels
            .push(ChannelSends { channel: sent.channel.clone(), ..ChannelSends::default() });
    }
    let Some(kept) = log.channels.iter_mut().find(|kept| kept.channel == sent.channel) else {
        log.complete_after = log.complete_after.max(sent.at);
        return;
    };
    let position = kept.times.partition_point(|at| *at <= sent.at);
    kept.times.insert(position, sent.at);
    kept.ids.insert(position, sent.id);
    let expired = kept.times.partition_point(|at| at.saturating_add(sent.period) <= now.0);
    let dropped = expired.max(kept.times.len().saturating_sub(MAX_LOGGED_SENDS_PER_CHANNEL));
    kept.ids.drain(..dropped);
    kept.complete_after = kept.times.drain(..dropped).fold(kept.complete_after, i64::max);
}

/// The logged messages, or `None` if some that are needed may be missing. `needed` has the channels
/// that are counted, each with the start of its period.
pub(crate) fn recent_sends(log: &SendLog, needed: &[(&str, Time)]) -> Option<SentMessages> {
    let mut sent = SentMessages::new();
    for (name, since) in needed {
        let kept = log.channels.iter().find(|kept| kept.channel == *name);
        let complete_after = kept.map_or(0, |kept| kept.complete_after).max(log.complete_after);
        if complete_after > since.0.max(0) {
            return None;
        }
        for (id, at) in kept.into_iter().flat_map(|kept| kept.ids.iter().zip(&kept.times)) {
            sent.insert(*id, ((*name).to_owned(), Time(*at)));
        }
    }
    Some(sent)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_send_log_gives_an_exact_count_or_reports_that_it_is_incomplete() {
        for (channels, period) in [(1, 0), (1, 10), (1, 1_000), (3, 50), (40, 50)] {
            let mut log = SendLog::default();
            for at in 1..=300_i64 {
                let channel = (at % channels).to_string();
                let id = at.cast_unsigned();
                add(&mut log, &LoggedSend { channel, at, id, period }, Time(at));
            }
            for since in 0..=300 {
                let expected = (since + 1..=300).filter(|at| at % channels == 0).count();
                let fits = expected <= MAX_LOGGED_SENDS_PER_CHANNEL
                    && channels as usize <= MAX_LOGGED_CHANNELS_PER_CUSTOMER;
                match recent_sends(&log, &[("0", Time(since))]) {
                    Some(sent) => {
                        assert_eq!(sent.values().filter(|(_, at)| at.0 > since).count(), expected)
                    }
                    None => assert!(!fits || since < 300 - period),
                }
            }
        }
    }
}
