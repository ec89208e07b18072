//! Notices: the signals that tell journeys that a customer has joined or left an audience.

use super::{AudienceKey, Audiences, ChangeCause, Membership};
use crate::customers::customer::Customer;
use crate::data::signal::Signal;
use crate::data::time::{Span, Time};
use crate::data::value::Value;
use std::collections::BTreeMap;

/// The `source` of notice signals.
pub const NOTICE_SOURCE: &str = "sojourn";
/// A notice or date that is overdue by more than this is dropped, so that an outage does not end in
/// a burst of messages.
pub const MAX_NOTICE_DELAY: Span = Span::from_seconds(86_400);

/// The signal type that says that a customer has joined an audience. Senders cannot use its prefix.
pub fn joined_signal_type(audience: &str) -> String {
    format!("customer.{audience}.joined")
}

/// The signal type that says that a customer has left an audience.
pub fn left_signal_type(audience: &str) -> String {
    format!("customer.{audience}.left")
}

/// The audience that a notice's type names, and whether the customer joined it.
pub fn parse_notice_type(signal_type: &str) -> Option<(&str, bool)> {
    match signal_type.strip_prefix("customer.")?.split_once('.')? {
        (audience, "joined") => Some((audience, true)),
        (audience, "left") => Some((audience, false)),
        _ => None,
    }
}

impl Audiences {
    /// When journeys are to be told of a membership change; `None` if no notice is pending, or if
    /// it waits for the customer to confirm their sign-up.
    pub fn notice_due(&self, customer: &Customer, entry: &Membership) -> Option<Time> {
        let saved = self.by_key(entry.key).filter(|_| entry.has_pending_notice())?;
        let is_held = self.awaits_confirmation(customer, entry);
        (!is_held).then(|| entry.since.plus(saved.audience.settle))
    }

    /// Returns the next audience notice or date signal that is due, and marks it as sent. Any that
    /// are too late are dropped. The caller must run [`Audiences::catch_up`] first, and store the
    /// record together with the signal's effects.
    pub fn take_notice(&self, customer: &mut Customer, now: Time) -> Option<Signal> {
        let before = customer.audiences.clone();
        if before.due().is_none_or(|due| due > now) {
            return None;
        }

        let resumed = self.resumed.map_or(Time(i64::MIN), |(_, at)| at);
        let drop_before = now.plus(Span(-MAX_NOTICE_DELAY.0)).max(resumed);
        let mut due: Vec<(Time, Membership)> = before
            .entries()
            .iter()
            .filter_map(|entry| Some((self.notice_due(customer, entry)?, *entry)))
            .filter(|(due, _)| *due <= now)
            .collect();
        // A customer who moves from one audience to another leaves first, so that a journey can end
        // before it starts again.
        due.sort_by_key(|(due, entry)| (*due, entry.member));

        let is_admitting = self.admitted_at.is_some_and(|released| released >= drop_before);
        let drop_notices_before = if is_admitting { resumed } else { drop_before };
        let mut signal = None;
        for (due, mut entry) in due {
            entry.announced = entry.member;
            if due < drop_notices_before {
                entry.cause = ChangeCause::Late;
                if let Some(saved) = self.by_key(entry.key) {
                    self.record_quiet_change(saved, customer, &entry);
                }
                let record = customer.audiences.edit();
                record.dropped = record.dropped.saturating_add(1);
                record.store(entry);
                continue;
            }

            customer.audiences.edit().store(entry);
            signal =
                self.by_key(entry.key).map(|saved| notice_signal(&saved.audience.name, &entry));
            break;
        }

        if signal.is_none() {
            let mut dates = before.dates().to_vec();
            let mut dropped = customer.audiences.record().dropped;
            signal = self.dates.take_due(customer, &mut dates, now, drop_before, &mut dropped);
            let record = customer.audiences.edit();
            record.dates = dates;
            record.dropped = dropped;
        }
        self.finish_update(customer, &before, now);

        // Strip the identifiers: they would count as the customer's newest, and could bring back an
        // old address.
        signal.map(|signal| Signal { identifiers: Vec::new(), ..signal })
    }

    /// Records that a notice or date signal waited too long for a paused journey. Like any that is
    /// dropped for being late, it raises an alert.
    pub(crate) fn record_stale_entry(customer: &mut Customer, signal: &Signal) {
        Audiences::record_entry_refusal(customer, signal);
        let record = customer.audiences.edit();
        record.dropped = record.dropped.saturating_add(1);
    }

    /// Marks a membership as [`ChangeCause::Refused`] after its `joined` or `left` signal was not
    /// allowed to start a journey.
    pub fn record_entry_refusal(customer: &mut Customer, notice: &Signal) {
        let key =
            parse_notice_type(&notice.kind).map(|(audience, _)| AudienceKey::from_name(audience));
        if let Some(entry) = key.and_then(|key| customer.audiences.get(key)).copied() {
            let cause = ChangeCause::Refused;
            let record = customer.audiences.edit();
            record.store(Membership { cause, ..entry });
        }
    }
}

pub(super) fn notice_signal(audience: &str, entry: &Membership) -> Signal {
    let kind = if entry.member { joined_signal_type(audience) } else { left_signal_type(audience) };
    Signal {
        data: BTreeMap::from([("audience".to_owned(), Value::String(audience.to_owned()))]),
        ..Signal::new(NOTICE_SOURCE, format!("{kind}/{}", entry.since.0), kind)
    }
}
