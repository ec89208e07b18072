//! Decides whether the difference between two groups is both significant and large enough to
//! report.

use super::durations::Durations;
use super::p_values;
use super::statistics::share;

/// The family-wise significance level: the accepted probability of any false positive among a
/// report's tests.
const SIGNIFICANCE_LEVEL: f64 = 0.01;
/// The minimum sample size that each group needs for a test.
pub(super) const MIN_SAMPLE_SIZE: u64 = 30;
/// The minimum absolute difference between two shares that is reported, however significant a
/// smaller one is.
const MIN_SHARE_DIFFERENCE: f64 = 0.05;
/// The minimum ratio between two durations that counts as a difference.
const MIN_DURATION_RATIO: f64 = 1.2;

/// A count for each of the two groups.
pub(super) type CountPerSide = [u64; 2];

/// The p-values of a report's tests. Adding a test returns its index, for looking up the result in
/// [`SignificanceResults`].
#[derive(Default)]
pub(super) struct SignificanceTests(Vec<f64>);

impl SignificanceTests {
    /// Tests whether the share `part / whole` differs between the two groups.
    pub fn compare_shares(&mut self, part: CountPerSide, whole: CountPerSide) -> Option<usize> {
        let rest = [whole[0] - part[0], whole[1] - part[1]];
        self.run_if_enough_cases(whole, || p_values::g_test(&[part, rest]))
    }

    pub fn compare_durations(&mut self, durations: &mut [Durations; 2]) -> Option<usize> {
        let [a, b] = durations;
        self.run_if_enough_cases([a.count(), b.count()], || {
            if let Some((a, b)) = a.sorted_if_exact().zip(b.sorted_if_exact()) {
                return p_values::kolmogorov_smirnov(a, b);
            }
            p_values::kolmogorov_smirnov_of_sketches(&[
                a.sketch_of_non_negative(),
                b.sketch_of_non_negative(),
            ])
        })
    }

    /// Runs a test and returns its index, or returns `None` if either group is smaller than
    /// [`MIN_SAMPLE_SIZE`].
    pub fn run_if_enough_cases(
        &mut self,
        cases: CountPerSide,
        test: impl FnOnce() -> f64,
    ) -> Option<usize> {
        if cases.iter().any(|cases| *cases < MIN_SAMPLE_SIZE) {
            return None;
        }
        self.0.push(test());
        Some(self.0.len() - 1)
    }

    /// Applies Holm's correction once all tests have been added.
    pub fn apply_correction(self) -> SignificanceResults {
        SignificanceResults {
            significant: p_values::significant_after_holm_correction(&self.0, SIGNIFICANCE_LEVEL),
            p_values: self.0,
        }
    }
}

/// Each test's p-value, and whether it is significant after correcting for multiple comparisons.
pub(super) struct SignificanceResults {
    p_values: Vec<f64>,
    significant: Vec<bool>,
}

impl SignificanceResults {
    /// The number of tests for which there were enough cases.
    pub fn test_count(&self) -> usize {
        self.p_values.len()
    }

    fn is_significant(&self, test: Option<usize>) -> bool {
        test.is_some_and(|test| self.significant[test])
    }

    /// A test's uncorrected p-value, rounded to six decimals.
    pub fn p_value(&self, test: Option<usize>) -> Option<f64> {
        let rounded = |test: usize| (self.p_values[test] * 1e6).round() / 1e6;
        test.map(rounded)
    }

    pub fn share_differs(
        &self,
        test: Option<usize>,
        part: CountPerSide,
        whole: CountPerSide,
    ) -> bool {
        let shares = [0, 1].map(|side| part[side] as f64 / whole[side].max(1) as f64);
        self.is_significant(test) && (shares[0] - shares[1]).abs() >= MIN_SHARE_DIFFERENCE
    }

    pub fn duration_differs(&self, test: Option<usize>, medians: &[Option<f64>; 2]) -> bool {
        let [a, b] = [0, 1].map(|side| medians[side].unwrap_or_default());
        self.is_significant(test) && a != b && a.max(b) >= MIN_DURATION_RATIO * a.min(b)
    }
}

pub(super) fn shares(part: CountPerSide, whole: CountPerSide) -> [Option<f64>; 2] {
    [0, 1].map(|side| share(part[side], whole[side]))
}

pub(super) fn medians(durations: &mut [Durations; 2]) -> [Option<f64>; 2] {
    durations.each_mut().map(|durations| durations.timings().median)
}
