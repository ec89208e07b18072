//! Collects durations for their mean and percentiles, in bounded memory for a very large log.

use super::merge::{Merge, MinMax};
use super::statistics::{self, seconds_to_micros};
use super::types::{Spread, Timings};
use sojourn_journey::reports::tally::{Distribution as _, Sketch};

/// A sketch takes about as much memory as this many durations, so fewer are never sketched.
const MAX_EXACT_DURATIONS: usize = 20_000;

/// Durations in microseconds. Only [`Merge::sketch_durations`] replaces them with a sketch, so the
/// percentiles of a whole log are always exact.
#[derive(Clone, Default)]
pub(crate) struct Durations {
    /// Empty once there is a sketch.
    exact: Vec<i64>,
    sketched: Option<Box<SketchedDurations>>,
}

#[derive(Clone, Default)]
struct SketchedDurations {
    /// The magnitudes of negative durations, which a log with start times may have.
    negative: Sketch,
    others: Sketch,
    sum: i128,
    extremes: MinMax<i64>,
}

impl SketchedDurations {
    fn add(&mut self, micros: i64) {
        let sketch = if micros < 0 { &mut self.negative } else { &mut self.others };
        sketch.add(micros.saturating_abs());
        self.sum += i128::from(micros);
        self.extremes.add(micros);
    }

    fn count(&self) -> u64 {
        self.negative.count() + self.others.count()
    }

    /// Estimates the duration at a rank, counted from 0. The first and last are exact.
    fn at_rank(&self, rank: u64) -> i64 {
        let estimate = |sketch: &Sketch, rank: u64| {
            seconds_to_micros(sketch.quantile((rank as f64 + 0.5) / sketch.count() as f64))
        };
        let (min, max) = self.extremes.0.unwrap_or_default();
        let negatives = self.negative.count();
        let micros = match rank {
            0 => min,
            _ if rank + 1 == self.count() => max,
            _ if rank < negatives => -estimate(&self.negative, negatives - 1 - rank),
            _ => estimate(&self.others, rank - negatives),
        };
        micros.clamp(min, max)
    }
}

impl Durations {
    #[inline]
    pub fn push(&mut self, micros: i64) {
        match &mut self.sketched {
            None => self.exact.push(micros),
            Some(sketched) => sketched.add(micros),
        }
    }

    /// Adds other durations. The result is exact if both are.
    pub fn add_all(&mut self, other: &Durations) {
        self.extend(other.exact.iter().copied());
        if let Some(other) = &other.sketched {
            let sketched = self.switch_to_sketch();
            sketched.negative.merge(&other.negative);
            sketched.others.merge(&other.others);
            sketched.sum += other.sum;
            sketched.extremes.merge(other.extremes);
        }
    }

    fn switch_to_sketch(&mut self) -> &mut SketchedDurations {
        let sketched = self.sketched.get_or_insert_default();
        std::mem::take(&mut self.exact).into_iter().for_each(|micros| sketched.add(micros));
        sketched
    }

    pub fn count(&self) -> u64 {
        self.sketched.as_ref().map_or(self.exact.len() as u64, |sketched| sketched.count())
    }

    pub fn sum(&self) -> i128 {
        self.sketched.as_ref().map_or_else(|| statistics::sum(&self.exact), |sketched| sketched.sum)
    }

    /// Whether percentiles are estimates.
    pub fn is_approximate(&self) -> bool {
        self.sketched.is_some()
    }

    /// The duration at a rank, which is counted from 0 and must be less than the count.
    pub fn at_rank(&mut self, rank: u64) -> i64 {
        match &self.sketched {
            None => *self.exact.select_nth_unstable(rank as usize).1,
            Some(sketched) => sketched.at_rank(rank),
        }
    }

    /// The interpolated percentiles in seconds, which are null if there are no durations.
    pub fn percentiles<const N: usize>(&mut self, percents: [usize; N]) -> [Option<f64>; N] {
        self.exact.sort_unstable();
        let count = self.count() as usize;
        let at_rank = |rank: usize| match &self.sketched {
            None => self.exact[rank],
            Some(sketched) => sketched.at_rank(rank as u64),
        };
        percents.map(|percent| statistics::quantile_by_rank(count, percent, &at_rank))
    }

    /// The durations in ascending order, unless a sketch has replaced them.
    pub fn sorted_if_exact(&mut self) -> Option<&[i64]> {
        self.exact.sort_unstable();
        self.sketched.is_none().then_some(self.exact.as_slice())
    }

    /// A sketch of the durations that are not negative.
    pub fn sketch_of_non_negative(&self) -> Sketch {
        std::mem::take(&mut self.clone().switch_to_sketch().others)
    }

    pub fn timings(&mut self) -> Timings {
        let Some(sketched) = &self.sketched else {
            return statistics::timings(&mut self.exact);
        };
        let at_rank = |rank: usize| sketched.at_rank(rank as u64);
        let count = sketched.count() as usize;
        Timings { approximate: true, ..statistics::timings_by_rank(count, sketched.sum, &at_rank) }
    }

    /// The `median`, `mean` and `p95`, which are null if there are no durations.
    pub fn spread(&mut self) -> Spread {
        let Timings { median, mean, p95, approximate, .. } = self.timings();
        Spread { median, mean, p95, approximate }
    }
}

impl From<Vec<i64>> for Durations {
    fn from(exact: Vec<i64>) -> Durations {
        Durations { exact, sketched: None }
    }
}

impl Extend<i64> for Durations {
    fn extend<I: IntoIterator<Item = i64>>(&mut self, durations: I) {
        match &mut self.sketched {
            None => self.exact.extend(durations),
            Some(sketched) => durations.into_iter().for_each(|micros| sketched.add(micros)),
        }
    }
}

impl Merge for Durations {
    fn merge(&mut self, other: Durations) {
        self.add_all(&other);
    }

    fn sketch_durations(&mut self) {
        if self.exact.len() > MAX_EXACT_DURATIONS {
            self.switch_to_sketch();
        }
    }
}
