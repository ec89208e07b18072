//! Splits cases into sessions, and lists sample cases in full.

use super::statistics::{format_timestamp, share, sort_and_summarise};
use super::types::{Sessions, TimedActivity};
use crate::log::Log;
use std::collections::BTreeMap;

pub(super) fn report(log: &Log, gap_s: f64) -> Sessions {
    let gap = (gap_s * 1e6) as i64;
    let mut durations = Vec::new();
    let mut most_events = 0;
    let mut most_sessions = 0;
    log.for_each_case(|case| {
        let before = durations.len();
        for session in case.times.chunk_by(|a, b| b - a <= gap) {
            most_events = most_events.max(session.len());
            durations.push(session[session.len() - 1] - session[0]);
        }
        most_sessions = most_sessions.max(durations.len() - before);
    });
    Sessions {
        gap_s,
        sessions: durations.len() as u64,
        events_max: most_events as u64,
        events_mean: share(log.event_count(), durations.len() as u64),
        sessions_per_case_max: most_sessions as u64,
        duration: sort_and_summarise(&mut durations),
    }
}

/// The first, the middle and the longest case.
pub(super) fn sample_cases(log: &Log) -> BTreeMap<String, Vec<TimedActivity>> {
    let mut lengths = Vec::with_capacity(log.case_count());
    log.for_each_case(|case| lengths.push(case.activities.len()));
    let longest = lengths.iter().max();
    let longest = lengths.iter().position(|length| Some(length) == longest);
    let shown = [Some(0), Some(lengths.len() / 2), longest];
    let mut journeys = BTreeMap::new();
    let mut at = 0;
    log.for_each_case(|case| {
        if shown.contains(&Some(at)) {
            let events =
                case.activities.iter().zip(case.times).map(|(a, time)| {
                    TimedActivity(format_timestamp(*time), log.name(*a).to_owned())
                });
            journeys.insert(case.title().into_owned(), events.collect());
        }
        at += 1;
    });
    journeys
}
