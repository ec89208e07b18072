//! Compares the groups of a split by an amount per customer, such as revenue.
//!
//! The intervals use the same confidence sequence as goal rates, with the sample variance in place
//! of the true one. They therefore hold only approximately, and are too narrow if rare large
//! amounts have not appeared in the sample yet.

use super::{ALPHA, Difference, MIN_CUSTOMERS_PER_GROUP, interval_radius};

/// The variance of the mixing distribution, relative to the variance per customer. It roughly
/// matches the tuning for a goal with a 10% success rate.
const RELATIVE_MIXTURE_VARIANCE: f64 = 0.004;

/// The amounts of one group's customers.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct MetricSample {
    customers: u64,
    total: f64,
    /// The running mean and the sum of squared deviations from it, for Welford's algorithm.
    running_mean: f64,
    squares: f64,
}

impl MetricSample {
    /// The sample whose amounts, and their squares, have these sums.
    pub fn from_sums(customers: u64, total: f64, sum_of_squares: f64) -> MetricSample {
        let running_mean = total / customers.max(1) as f64;
        let squares = (sum_of_squares - total * running_mean).max(0.0);
        MetricSample { customers, total, running_mean, squares }
    }

    /// Adds one customer's amount, which may be 0.
    pub fn add(&mut self, amount: f64) {
        self.customers += 1;
        self.total += amount;
        let deviation = amount - self.running_mean;
        self.running_mean += deviation / self.customers as f64;
        self.squares += deviation * (amount - self.running_mean);
    }

    pub fn customers(&self) -> u64 {
        self.customers
    }

    /// The sum of the customers' amounts.
    pub fn total(&self) -> f64 {
        self.total
    }

    /// The amount per customer, unless there are no customers.
    pub fn mean(&self) -> Option<f64> {
        (self.customers > 0).then(|| self.total / self.customers as f64)
    }

    fn variance(&self) -> Option<f64> {
        (self.customers > 1).then(|| self.squares / (self.customers - 1) as f64)
    }

    /// This group's mean minus the baseline's. The interval is widened for the split's number of
    /// `comparisons` (Bonferroni correction). Returns `None` while there is no variance to base it
    /// on.
    pub fn difference(&self, baseline: &MetricSample, comparisons: usize) -> Option<Difference> {
        let own = self.variance()?;
        let base = baseline.variance()?;
        let v = own / self.customers as f64 + base / baseline.customers as f64;
        let t = RELATIVE_MIXTURE_VARIANCE * f64::midpoint(own, base);
        let radius = interval_radius(v, t, ALPHA / comparisons as f64);
        let estimate = self.mean()? - baseline.mean()?;
        radius.is_finite().then(|| Difference {
            estimate,
            low: estimate - radius,
            high: estimate + radius,
            significant: self.customers.min(baseline.customers) >= MIN_CUSTOMERS_PER_GROUP
                && estimate.abs() > radius,
        })
    }
}
