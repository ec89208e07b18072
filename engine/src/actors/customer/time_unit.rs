//! Recognises a live signal whose time is in seconds or milliseconds instead of microseconds.
//!
//! The decision records the corrected time, while duplicates are still compared by the content that was sent.

use super::AwakeCustomer;
use super::draft::Draft;
use crate::request::{Input, Reply};
use sojourn_journey::time::Time;
use sojourn_proto::v1;
use std::sync::Arc;

const YEAR_MICROS: i64 = 365 * 24 * 3_600 * 1_000_000;
/// The ages at which a time counts as close to the present.
const PLAUSIBLE_AGE: std::ops::RangeInclusive<i64> = -YEAR_MICROS..=10 * YEAR_MICROS;
const UNITS: [(&str, i64); 2] = [("seconds", 1_000_000), ("milliseconds", 1_000)];

/// The interpretation of a time that would otherwise fall in 1970.
pub(super) struct Reading {
    pub(super) time: Time,
    note: String,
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
