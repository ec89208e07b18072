//! Keeps a signal that arrives late from restarting a journey that a newer signal has ended.

use crate::customers::customer::Run;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::executions::catch_up::precision::{last_covered_instant, stated_time_unless_date_only};
use crate::language::compiled::{CompiledJourney, Reentry};

/// The event time to compare when checking for a late entry; `None` unless the re-entry mode is
/// `after_exit`. A time of exactly midnight is ignored, because the sender may have known only the
/// date.
fn comparable_event_time(compiled: &CompiledJourney, signal: &Signal) -> Option<Time> {
    let compares = matches!(compiled.reentry, Reentry::AfterExit { .. });
    stated_time_unless_date_only(compiled, signal).filter(|_| compares)
}

/// The time to remember for a run that this signal has ended. Returns `None` if the signal's type
/// also starts the journey: if purchases both end and start runs, one that arrives out of order is
/// still a valid entry.
pub(crate) fn ending_time(compiled: &CompiledJourney, signal: &Signal) -> Option<Time> {
    comparable_event_time(compiled, signal).filter(|_| !compiled.starts_on(&signal.kind))
}

/// The reason to refuse an entry signal that occurred before the signal which ended the `last` run.
pub(super) fn late_entry_refusal(
    compiled: &CompiledJourney,
    signal: &Signal,
    last: &Run,
) -> Option<String> {
    let ended = last.past.ended_by.filter(|_| !signal.history)?;
    let time = comparable_event_time(compiled, signal)?;
    (last_covered_instant(compiled, time) < ended).then(|| {
        format!(
            "re-entry: this signal arrived late; it occurred at {time}, before the signal that ended run {} at {ended} \
             (`after_exit`)",
            last.public_run_number()
        )
    })
}
