//! Decides whether the difference between two groups is both significant and large enough to
//! report.

use super::p_values;
use super::statistics::{share, statistics};

/// The family-wise significance level: the accepted probability of any false positive among a
/// report's tests.
const LEVEL: f64 = 0.01;
/// The minimum sample size that each group needs for a test.
pub(super) const LEAST: u64 = 30;
/// The minimum absolute difference between two shares that is reported, however significant a
/// smaller one is.
const POINTS: f64 = 0.05;
/// The minimum ratio between two durations that counts as a difference.
const LONGER: f64 = 1.2;

/// A count for each of the two groups.
pub(super) type Two = [u64; 2];

/// The p-values of a report's tests. Adding a test returns its index, for looking up the result in
/// [`Judged`].
#[derive(Default)]
pub(super) struct Tests(Vec<f64>);

impl Tests {
    /// Tests whether the share `part / whole` differs between the two groups.
    pub fn shares(&mut self, part: Two, whole: Two) -> Option<usize> {
        let rest = [whole[0] - part[0], whole[1] - part[1]];
        self.add(whole, || p_values::of_counts(&[part, rest]))
    }

    pub fn times(&mut self, times: &[Vec<i64>; 2]) -> Option<usize> {
        let sizes = [times[0].len() as u64, times[1].len() as u64];
        self.add(sizes, || p_values::of_times(&times[0], &times[1]))
    }

    /// Runs a test and returns its index, or returns `None` if either group is smaller than
    /// [`LEAST`].
    pub fn add(&mut self, cases: Two, test: impl FnOnce() -> f64) -> Option<usize> {
        if cases.iter().any(|cases| *cases < LEAST) {
            return None;
        }
        self.0.push(test());
        Some(self.0.len() - 1)
    }

    /// Applies Holm's correction once all tests have been added.
    pub fn judged(self) -> Judged {
        Judged { counts: p_values::holm(&self.0, LEVEL), tests: self.0 }
    }
}

/// Each test's p-value, and whether it is significant after correcting for multiple comparisons.
pub(super) struct Judged {
    tests: Vec<f64>,
    counts: Vec<bool>,
}

impl Judged {
    /// The number of tests for which there were enough cases.
    pub fn tests(&self) -> usize {
        self.tests.len()
    }

    fn counts(&self, test: Option<usize>) -> bool {
        test.is_some_and(|test| self.counts[test])
    }

    /// A test's uncorrected p-value, rounded to six decimals.
    pub fn probability(&self, test: Option<usize>) -> Option<f64> {
        let rounded = |test: usize| (self.tests[test] * 1e6).round() / 1e6;
        test.map(rounded)
    }

    pub fn share_differs(&self, test: Option<usize>, part: Two, whole: Two) -> bool {
        let shares = [0, 1].map(|side| part[side] as f64 / whole[side].max(1) as f64);
        self.counts(test) && (shares[0] - shares[1]).abs() >= POINTS
    }

    pub fn time_differs(&self, test: Option<usize>, medians: &[Option<f64>; 2]) -> bool {
        let [a, b] = [0, 1].map(|side| medians[side].unwrap_or_default());
        self.counts(test) && a != b && a.max(b) >= LONGER * a.min(b)
    }
}

pub(super) fn shares(part: Two, whole: Two) -> [Option<f64>; 2] {
    [0, 1].map(|side| share(part[side], whole[side]))
}

pub(super) fn medians(times: &mut [Vec<i64>; 2]) -> [Option<f64>; 2] {
    [0, 1].map(|side| statistics(&mut times[side]).median)
}
