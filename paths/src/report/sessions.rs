//! Splits cases into sessions.

use super::durations::Durations;
use super::merge::{MinMax, merge_fields};
use super::statistics::share;
use super::types::Sessions;
use super::{QueryScope, ReportError};
use crate::log::Log;

#[derive(Clone, Default)]
struct SessionCounts {
    events: u64,
    durations: Durations,
    events_per_session: MinMax<u64>,
    sessions_per_case: MinMax<u64>,
}
merge_fields!(SessionCounts { events, durations, events_per_session, sessions_per_case });

pub(super) fn report(scope: QueryScope<'_>, gap_s: f64) -> Result<Sessions, ReportError> {
    let mut counts = scope.fold("sessions", || count_sessions(scope.log, (gap_s * 1e6) as i64))?;
    let sessions = counts.durations.count();
    Ok(Sessions {
        gap_s,
        sessions,
        events_max: counts.events_per_session.max().unwrap_or_default(),
        events_mean: share(counts.events, sessions),
        sessions_per_case_max: counts.sessions_per_case.max().unwrap_or_default(),
        duration: counts.durations.timings(),
    })
}

fn count_sessions(log: &Log, gap_micros: i64) -> SessionCounts {
    let mut counts = SessionCounts { events: log.event_count(), ..SessionCounts::default() };
    log.for_each_case(|case| {
        let mut sessions = 0;
        for session in case.times.chunk_by(|a, b| b - a <= gap_micros) {
            sessions += 1;
            counts.events_per_session.add(session.len() as u64);
            counts.durations.push(session[session.len() - 1] - session[0]);
        }
        counts.sessions_per_case.add(sessions);
    });
    counts
}
