//! The distribution of the time from a funnel's first step to its last.

use crate::query::Histogram;
use crate::report::ReportError;
use crate::report::statistics::{micros_to_seconds, quantile, seconds_to_micros};
use crate::report::types::{DurationBin, TimeToConvert};

const MAX_BIN_BOUNDS: usize = 100;

const MINUTE: f64 = 60.0;
const HOUR: f64 = 60.0 * MINUTE;
const DAY: f64 = 24.0 * HOUR;

/// Conversions take anything from seconds to months, so the bins widen.
const DEFAULT_BOUNDS_SECONDS: [f64; 17] = [
    MINUTE,
    5.0 * MINUTE,
    15.0 * MINUTE,
    HOUR,
    3.0 * HOUR,
    6.0 * HOUR,
    12.0 * HOUR,
    DAY,
    2.0 * DAY,
    3.0 * DAY,
    7.0 * DAY,
    14.0 * DAY,
    30.0 * DAY,
    60.0 * DAY,
    90.0 * DAY,
    180.0 * DAY,
    365.0 * DAY,
];

/// Returns `None` if the histogram is turned off.
pub(super) fn report(
    options: &Histogram,
    durations: &mut [i64],
) -> Result<Option<TimeToConvert>, ReportError> {
    let bounds = match options {
        Histogram::Standard(false) => return Ok(None),
        Histogram::Standard(true) => &DEFAULT_BOUNDS_SECONDS[..],
        Histogram::Bounds(bounds) => bounds,
    };

    let starts: Vec<i64> =
        std::iter::once(0).chain(bounds.iter().copied().map(seconds_to_micros)).collect();
    if bounds.len() > MAX_BIN_BOUNDS || !starts.is_sorted_by(|a, b| a < b) {
        return Err(ReportError::Invalid(format!(
            "funnel: `histogram` needs at most {MAX_BIN_BOUNDS} positive bounds, in ascending order"
        )));
    }

    durations.sort_unstable();
    let below = |bound: i64| durations.partition_point(|duration| *duration < bound);
    let mut bins: Vec<DurationBin> = starts
        .iter()
        .enumerate()
        .map(|(at, from)| {
            let to = starts.get(at + 1).copied();
            DurationBin {
                from_s: micros_to_seconds((*from).into()),
                to_s: to.map(|to| micros_to_seconds(to.into())),
                cases: (to.map_or(durations.len(), below) - below(*from)) as u64,
            }
        })
        .collect();

    if matches!(options, Histogram::Standard(_)) {
        let is_used = |bin: &DurationBin| bin.cases > 0;
        bins.truncate(bins.iter().rposition(is_used).map_or(0, |last| last + 1));
        bins.drain(..bins.iter().position(is_used).unwrap_or_default());
    }

    let [p25, median, p75, p90, p95] = [25, 50, 75, 90, 95].map(|p| quantile(durations, p));
    Ok(Some(TimeToConvert { n: durations.len() as u64, p25, median, p75, p90, p95, bins }))
}
