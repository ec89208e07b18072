//! Corrects the time of a live signal that gives seconds or milliseconds instead of microseconds,
//! and of a change of consent that is resent after a restore.
//!
//! The decision records the corrected time, while duplicates are still compared by the content that
//! was sent.

use super::state::PendingState;
use crate::catalog::consent::resent_signals::original_signal_time;
use crate::request::CustomerInput;
use sojourn_journey::customers::contact::consent;
use sojourn_journey::customers::contact::tracking::choice_of_signal_type;
use sojourn_journey::customers::turn::future_consent::opt_out_time_for_future_consent;
use sojourn_journey::customers::turn::{self, SignalDelivery};
use sojourn_journey::data::reading::{NumericTime, parse_numeric_time};
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::time::Time;
use sojourn_proto::v1;

const YEAR_MICROS: i64 = 365 * 24 * 3_600 * 1_000_000;
/// A signal's time is plausible from ten years in the past to one year in the future.
const PLAUSIBLE_AGE_MICROS: std::ops::RangeInclusive<i64> = -YEAR_MICROS..=10 * YEAR_MICROS;

/// The time to use instead of a signal's own, and the reason.
pub(super) struct CorrectedTime {
    pub(super) time: Time,
    pub(super) note: String,
}

impl CorrectedTime {
    /// Returns `None` if there is no reason to doubt the signal's time.
    pub(super) fn for_wrong_unit(sent: &v1::Signal, now: Time) -> Option<CorrectedTime> {
        let is_plausible = |time: i64| PLAUSIBLE_AGE_MICROS.contains(&now.since(Time(time)).0);
        let given = sent.time.filter(|time| (0..YEAR_MICROS).contains(time))?;
        if sent.exact_time || sent.history() != v1::History::Unspecified || is_plausible(given) {
            return None;
        }

        let meaning = parse_numeric_time(&given.to_string(), now);
        if let Some(NumericTime::Unix { instant, unit }) = meaning
            && is_plausible(instant.as_microsecond())
        {
            let time = Time(instant.as_microsecond());
            let note = format!(
                "`time` {given} was read as {unit}, which gives {time}; send microseconds since 1970 instead"
            );
            return Some(CorrectedTime { time, note });
        }

        let time = Time(given);
        let mut note = format!("`time` {given} was read as microseconds, which gives {time}");
        if matches!(meaning, Some(NumericTime::Day(_) | NumericTime::Local(_))) {
            note.push_str(
                "; it looks like a calendar date, so convert it to microseconds since 1970",
            );
        }
        Some(CorrectedTime { time, note })
    }
}

/// Returns `None` unless the input is a sender's signal whose time needs a correction.
pub(super) fn corrected_time(
    state: &PendingState,
    sent: &CustomerInput,
    input: turn::TurnInput<'_>,
    now: Time,
) -> Option<CorrectedTime> {
    let CustomerInput::Signal { signal, sent, .. } = sent else { return None };
    let turn::TurnInput::Signal(SignalDelivery { only: None, .. }) = input else { return None };

    override_future_consent(state, signal)
        .or_else(|| CorrectedTime::for_wrong_unit(sent, now))
        .or_else(|| original_consent_time(state, signal, sent, now))
        .or_else(|| warn_of_time_before_1970(signal))
}

/// Keeps a live signal's negative time, with a note. Go and .NET encode an unset time as the year 1.
fn warn_of_time_before_1970(signal: &Signal) -> Option<CorrectedTime> {
    let time = signal.time.filter(|time| time.0 < 0 && !signal.history)?;
    let note = format!(
        "`time` is {time}, so the signal counts as very old; if its time is unknown, omit `time` instead of sending a zero value"
    );
    Some(CorrectedTime { time, note })
}

/// Lets an opt-out override consent that is dated in the future.
fn override_future_consent(state: &PendingState, signal: &Signal) -> Option<CorrectedTime> {
    let time = opt_out_time_for_future_consent(
        &state.record.as_ref()?.customer,
        signal,
        &state.context.env.clock,
    )?;
    let note = format!(
        "the opt-out overrides consent that is dated in the future, and takes its time, {time}"
    );
    Some(CorrectedTime { time, note })
}

/// Gives a consent signal that is resent after a restore its original time. If it took the time
/// of its second arrival, it would override the opt-outs that followed it.
fn original_consent_time(
    state: &PendingState,
    signal: &Signal,
    sent: &v1::Signal,
    now: Time,
) -> Option<CorrectedTime> {
    let tracking_choice = choice_of_signal_type(&signal.kind);
    let refuses = consent::opts_out(signal) || tracking_choice == Some(false);
    if signal.kind != consent::SUBSCRIBED_SIGNAL && tracking_choice.is_none() && !refuses {
        return None;
    }

    let view = state.context.view();
    let restored = view.restored_consent.as_ref()?;
    let time = original_signal_time(restored, &state.customer_key.workspace, sent)?;
    if !refuses && state.context.env.clock.is_future(time) {
        let note = "this consent first arrived before the restore, while the clock was wrong, so it lifts no opt-out";
        return Some(CorrectedTime { time: consent::UNKNOWN_CONSENT_TIME, note: note.to_owned() });
    }

    // Once the deduplication window has passed, the same ID may belong to a new opt-out, which
    // must not be backdated.
    let may_be_new = now.since(Time(restored.at)) > state.context.dedup_window;
    if time >= signal.time.unwrap_or(now) || (may_be_new && refuses) {
        return None;
    }
    let note = format!("this signal first arrived before the restore, and keeps its time, {time}");
    Some(CorrectedTime { time, note })
}
