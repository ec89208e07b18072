//! Corrects the time of a live signal that gives seconds or milliseconds instead of microseconds, and of a change of
//! consent that is resent after a restore.
//!
//! The decision records the corrected time, while duplicates are still compared by the content that was sent.

use super::AwakeCustomer;
use super::draft::Draft;
use crate::backup::consent::original_time;
use crate::request::{Input, Reply};
use sojourn_journey::contact::consent;
use sojourn_journey::signal::Signal;
use sojourn_journey::time::Time;
use sojourn_proto::v1;
use std::sync::Arc;

const YEAR_MICROS: i64 = 365 * 24 * 3_600 * 1_000_000;
/// The ages at which a time counts as close to the present.
const PLAUSIBLE_AGE: std::ops::RangeInclusive<i64> = -YEAR_MICROS..=10 * YEAR_MICROS;
const UNITS: [(&str, i64); 2] = [("seconds", 1_000_000), ("milliseconds", 1_000)];

/// The time to use instead of a signal's own, and the reason.
pub(super) struct Reading {
    pub(super) time: Time,
    pub(super) note: String,
}

impl Reading {
    /// Returns `None` if there is no reason to doubt the signal's time.
    pub(super) fn of(sent: &v1::Signal, now: Time) -> Option<Reading> {
        let is_plausible = |time: i64| PLAUSIBLE_AGE.contains(&now.since(Time(time)).0);
        let given = sent.time.filter(|time| (0..YEAR_MICROS).contains(time))?;
        if sent.exact_time || sent.history() != v1::History::Unspecified || is_plausible(given) {
            return None;
        }
        let corrected = UNITS.into_iter().find_map(|(unit, micros)| {
            let time = Time(given.checked_mul(micros).filter(|t| is_plausible(*t))?);
            let note = format!(
                "`time` {given} was read as {unit}, which gives {time}; send microseconds since 1970 instead"
            );
            Some(Reading { time, note })
        });
        Some(corrected.unwrap_or_else(|| {
            let time = Time(given);
            let note = format!("`time` {given} was read as microseconds, which gives {time}");
            Reading { time, note }
        }))
    }
}

impl AwakeCustomer {
    /// Returns `None` if the signal's time needs no correction.
    pub(super) fn reading(&self, signal: &Signal, sent: &v1::Signal, now: Time) -> Option<Reading> {
        self.after_future_consent(signal)
            .or_else(|| Reading::of(sent, now))
            .or_else(|| self.as_first_received(signal, sent, now))
    }

    /// A signal without a time counts from its arrival, so resent consent would lift the opt-outs that followed it.
    fn as_first_received(&self, signal: &Signal, sent: &v1::Signal, now: Time) -> Option<Reading> {
        if signal.kind != consent::SUBSCRIBED_SIGNAL && !consent::opts_out(signal) {
            return None;
        }
        let view = self.context.view();
        let restored = view.restored_consent.as_ref()?;
        let time = original_time(restored, &self.me.workspace, sent)?;
        if !consent::opts_out(signal) && self.context.env.clock.is_future(time) {
            let note = "this consent first arrived before the restore, while the clock was wrong, so it lifts no opt-out";
            return Some(Reading {
                time: consent::UNKNOWN_TIME,
                note: note.to_owned(),
            });
        }
        // After the deduplication window, a sender may use the ID for a new opt-out.
        let may_be_new = now.since(Time(restored.at)) > self.context.dedup_window;
        if time >= signal.time.unwrap_or(now) || (may_be_new && consent::opts_out(signal)) {
            return None;
        }
        let note =
            format!("this signal first arrived before the restore, and keeps its time, {time}");
        Some(Reading { time, note })
    }

    /// Drafts the decision on a signal with the time of `reading`, and explains that time in the receipt.
    pub(super) async fn signal_read_as(
        &mut self,
        input: &Input,
        reading: Reading,
        at: Time,
    ) -> Result<Draft, Reply> {
        let mut corrected = input.clone();
        if let Input::Signal { signal, sent, .. } = &mut corrected {
            signal.time = Some(reading.time);
            sent.time = Some(reading.time.0);
        }
        let mut drafted = self.signal(&Arc::new(corrected), None, at).await;
        match &mut drafted {
            Ok(Draft { notes, .. }) | Err(Reply::Receipt(v1::Receipt { notes, .. })) => {
                notes.push(reading.note);
            }
            Err(_) => {}
        }
        drafted
    }
}
