//! Chooses the two periods that the `drift` report compares.

use crate::calendar::MICROS_PER_DAY;
use crate::log::Log;
use crate::query::Drift;
use crate::report::merge::Merge;
use crate::report::significance::MIN_SAMPLE_SIZE;
use crate::report::{QueryScope, ReportError};

/// The earlier period is `before..since` and the recent one `since..until`. Each includes its end.
#[derive(Clone, Copy)]
pub(super) struct ComparedPeriods {
    pub before: i64,
    pub since: i64,
    pub until: i64,
    /// The number of events that are ignored because they came long after all others.
    pub stray_events: usize,
}

impl ComparedPeriods {
    pub fn find(scope: QueryScope<'_>, options: &Drift) -> Result<ComparedPeriods, ReportError> {
        let days = |days: u32| i64::from(days.max(1)).saturating_mul(MICROS_PER_DAY);
        let (until, stray_events) = match scope.query.as_of {
            Some(_) => (scope.as_of(), 0),
            None => {
                let newest = scope.fold("newest events", || NewestEventTimes::new(scope.log))?;
                newest.end_time_ignoring_outliers(days(options.days) / 2)
            }
        };
        let since = until.saturating_sub(days(options.days));
        let before = since.saturating_sub(days(options.before));
        Ok(ComparedPeriods { before, since, until, stray_events })
    }

    /// 0 for the earlier period and 1 for the recent one.
    pub fn index_of(self, time: i64) -> Option<usize> {
        (time > self.before && time <= self.until).then_some(usize::from(time > self.since))
    }
}

#[derive(Clone, Default)]
struct NewestEventTimes {
    /// Up to [`MIN_SAMPLE_SIZE`] times, newest first.
    times: Vec<i64>,
    all_events: u64,
}

impl NewestEventTimes {
    fn new(log: &Log) -> NewestEventTimes {
        let mut newest = NewestEventTimes { times: Vec::new(), all_events: log.event_count() };
        log.for_each_case(|case| newest.add_times_newest_first(case.times.iter().rev().copied()));
        newest
    }

    fn add_times_newest_first(&mut self, times: impl Iterator<Item = i64>) {
        let limit = MIN_SAMPLE_SIZE as usize;
        for time in times {
            let rank = self.times.partition_point(|known| *known >= time);
            if rank == limit {
                break;
            }
            self.times.insert(rank, time);
            self.times.truncate(limit);
        }
    }

    /// The time of the last event, and the number of stray events after it. A few events that
    /// follow a gap longer than `gap` are strays: they are too few to judge, and would move the
    /// recent period away from all other events.
    fn end_time_ignoring_outliers(mut self, gap: i64) -> (i64, usize) {
        let most_strays = (self.all_events / 20) as usize;
        self.times.truncate(most_strays + 1);
        let oldest_stray = self.times.windows(2).rposition(|two| two[0] - two[1] > gap);
        let strays = oldest_stray.map_or(0, |at| at + 1);
        (self.times.get(strays).copied().unwrap_or(i64::MIN), strays)
    }
}

impl Merge for NewestEventTimes {
    fn merge(&mut self, other: NewestEventTimes) {
        self.all_events += other.all_events;
        self.add_times_newest_first(other.times.into_iter());
    }
}
