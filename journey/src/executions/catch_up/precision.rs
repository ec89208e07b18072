//! How precise an event time is. Senders truncate their times, so a time without a fraction covers
//! its whole second, and midnight covers its whole day.

use crate::customers::notice::is_internal;
use crate::data::signal::Signal;
use crate::data::time::{Span, Time};
use crate::executions::execution::EventTimes;
use crate::language::compiled::CompiledJourney;
use crate::limits::MAX_RANK_MICROS;
use jiff::tz::TimeZone;

const SECOND: Span = Span::from_seconds(1);
const MINUTE: Span = Span::from_seconds(60);
/// The longest day, on which the clocks go back.
pub(super) const LONGEST_DAY: Span = Span::from_seconds(25 * 3_600);

/// If `time` is midnight in UTC or in the journey's or workspace's zone, the next midnight there.
fn end_of_day_if_midnight(compiled: &CompiledJourney, time: Time) -> Option<Time> {
    if time.0 % MINUTE.0 != 0 {
        return None;
    }

    let instant = jiff::Timestamp::from_microsecond(time.0).ok()?;
    let base = &compiled.base;
    let midnight = [&TimeZone::UTC, &base.zone]
        .into_iter()
        .chain(&base.formats.workspace_zone)
        .map(|zone| instant.to_zoned_datetime(zone.clone()))
        .find(|local| local.time() == jiff::civil::Time::midnight())?;
    Some(Time(midnight.tomorrow().ok()?.timestamp().as_microsecond()))
}

/// Whether the sender may have known only the date.
pub(crate) fn is_date_only(compiled: &CompiledJourney, time: Time) -> bool {
    end_of_day_if_midnight(compiled, time).is_some()
}

pub(super) fn start_of_second(time: Time) -> Time {
    time.plus(Span(-time.0.rem_euclid(SECOND.0)))
}

/// Whether a time has no fraction of a second, apart from a hook's rank.
pub fn is_whole_second(time: Time) -> bool {
    time.0.rem_euclid(SECOND.0) <= MAX_RANK_MICROS
}

/// The last instant that an event time covers.
pub(crate) fn last_covered_instant(compiled: &CompiledJourney, time: Time) -> Time {
    if !is_whole_second(time) {
        return time;
    }
    let next = end_of_day_if_midnight(compiled, time).unwrap_or(start_of_second(time).plus(SECOND));
    next.plus(Span(-1))
}

/// The latest that something can have occurred, which is never after it was processed.
pub(crate) fn latest_possible_event_time(compiled: &CompiledJourney, times: EventTimes) -> Time {
    last_covered_instant(compiled, times.occurred).min(times.at)
}

/// A signal's event time, if its sender gave one with a time of day.
pub(crate) fn stated_time_unless_date_only(
    compiled: &CompiledJourney,
    signal: &Signal,
) -> Option<Time> {
    signal.time.filter(|time| !is_internal(&signal.kind) && !is_date_only(compiled, *time))
}
