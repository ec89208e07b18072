//! Decides whether the difference between two groups is both significant and large enough to report.

use super::chance;
use super::statistics::{share, statistics};

/// Of all tests together: how likely it is that one of them calls chance a difference.
const LEVEL: f64 = 0.01;
/// Cases that both groups have at least where anything is reported of their difference.
pub(super) const LEAST: u64 = 30;
/// Shares that are less apart do not matter, however sure it is that they differ.
const POINTS: f64 = 0.05;
/// The minimum ratio between two durations that counts as a difference.
const LONGER: f64 = 1.2;

/// One figure of each group.
pub(super) type Two = [u64; 2];

/// The tests that were made, in the order in which their results are asked for.
#[derive(Default)]
pub(super) struct Tests(Vec<f64>);

impl Tests {
    /// Tests whether the share `part / whole` differs between the two groups.
    pub fn shares(&mut self, part: Two, whole: Two) -> Option<usize> {
        let rest = [whole[0] - part[0], whole[1] - part[1]];
        self.add(whole, || chance::of_counts(&[part, rest]))
    }

    pub fn times(&mut self, times: &[Vec<i64>; 2]) -> Option<usize> {
        let sizes = [times[0].len() as u64, times[1].len() as u64];
        self.add(sizes, || chance::of_times(&times[0], &times[1]))
    }

    /// `None`: there are too few cases.
    pub fn add(&mut self, cases: Two, test: impl FnOnce() -> f64) -> Option<usize> {
        if cases.iter().any(|cases| *cases < LEAST) {
            return None;
        }
        self.0.push(test());
        Some(self.0.len() - 1)
    }

    /// What they say once all are made.
    pub fn judged(self) -> Judged {
        Judged {
            counts: chance::holm(&self.0, LEVEL),
            tests: self.0,
        }
    }
}

/// What the tests say together.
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

    /// To six decimals, as all shares.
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
