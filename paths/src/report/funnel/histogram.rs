//! The distribution of the time from a funnel's first step to its last.

use crate::query::Histogram;
use crate::report::ReportError;
use crate::report::durations::Durations;
use crate::report::merge::merge_fields;
use crate::report::statistics::{micros_to_seconds, seconds_to_micros};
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

/// The times that cases took to convert.
#[derive(Clone, Default)]
pub(super) struct ConversionTimes {
    durations: Durations,
    /// Counted separately, so that the bins stay exact when the durations become a sketch.
    cases_per_bin: Vec<u64>,
}
merge_fields!(ConversionTimes { durations, cases_per_bin });

pub(super) struct Bins {
    /// The microseconds at which each bin starts.
    starts: Vec<i64>,
    /// Whether the empty bins at either end are left out.
    trims_empty_bins: bool,
}

impl Bins {
    /// Returns `None` if the funnel has no histogram.
    pub fn new(options: Option<&Histogram>) -> Result<Option<Bins>, ReportError> {
        let bounds = match options {
            None | Some(Histogram::Standard(false)) => return Ok(None),
            Some(Histogram::Standard(true)) => &DEFAULT_BOUNDS_SECONDS[..],
            Some(Histogram::Bounds(bounds)) => bounds,
        };

        let starts: Vec<i64> =
            std::iter::once(0).chain(bounds.iter().copied().map(seconds_to_micros)).collect();
        if bounds.len() > MAX_BIN_BOUNDS || !starts.is_sorted_by(|a, b| a < b) {
            return Err(ReportError::Invalid(format!(
                "funnel: `histogram` needs at most {MAX_BIN_BOUNDS} positive bounds, in ascending order"
            )));
        }
        Ok(Some(Bins { starts, trims_empty_bins: matches!(options, Some(Histogram::Standard(_))) }))
    }
}

impl ConversionTimes {
    pub fn add(&mut self, bins: &Bins, micros: i64) {
        let bin = bins.starts[1..].partition_point(|start| *start <= micros);
        self.cases_per_bin.resize(bins.starts.len(), 0);
        self.cases_per_bin[bin] += 1;
        self.durations.push(micros);
    }

    pub fn into_report(mut self, bins: &Bins) -> TimeToConvert {
        let rows = bins.starts.iter().enumerate().map(|(at, from)| DurationBin {
            from_s: micros_to_seconds((*from).into()),
            to_s: bins.starts.get(at + 1).map(|to| micros_to_seconds((*to).into())),
            cases: self.cases_per_bin.get(at).copied().unwrap_or_default(),
        });
        let mut rows: Vec<DurationBin> = rows.collect();
        if bins.trims_empty_bins {
            let is_used = |bin: &DurationBin| bin.cases > 0;
            rows.truncate(rows.iter().rposition(is_used).map_or(0, |last| last + 1));
            rows.drain(..rows.iter().position(is_used).unwrap_or_default());
        }

        let [p25, median, p75, p90, p95] = self.durations.percentiles([25, 50, 75, 90, 95]);
        let n = self.durations.count();
        let approximate = self.durations.is_approximate();
        TimeToConvert { n, p25, median, p75, p90, p95, approximate, bins: rows }
    }
}
