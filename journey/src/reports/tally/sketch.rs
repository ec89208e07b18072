//! A mergeable summary of durations, in log-linear buckets with 256 per power of two.
//!
//! DDSketch's buckets need a logarithm, whose last bit can differ between machines, but replicas
//! must agree exactly. These buckets need only shifts. A quantile is within [`ACCURACY`] of the
//! true value.

use super::Distribution;
use std::collections::BTreeMap;

/// Relative accuracy of a quantile: half a bucket.
pub const ACCURACY: f64 = 1.0 / 512.0;

/// Counts of durations by bucket.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Sketch {
    /// Durations of zero or less.
    pub zero: u64,
    /// The number of durations in each bucket, keyed by the result of `bucket`.
    pub buckets: BTreeMap<i32, u64>,
}

/// The bucket of a duration. Values up to 511 µs each have their own, and larger ones are grouped
/// by their exponent and leading nine bits.
fn bucket(micros: u64) -> i32 {
    let exponent = micros.checked_ilog2().unwrap_or(0).saturating_sub(8);
    ((exponent << 8) as i32) + (micros >> exponent) as i32
}

/// The middle of a bucket, in microseconds.
fn bucket_midpoint(bucket: i32) -> f64 {
    let exponent = (bucket >> 8) - 1;
    if exponent <= 0 {
        return f64::from(bucket);
    }
    let lead = f64::from((bucket & 0xff) + 256);
    (lead + 0.5) * 2f64.powi(exponent)
}

impl Distribution for Sketch {
    fn add(&mut self, micros: i64) {
        if micros <= 0 {
            self.zero += 1;
            return;
        }
        let bucket = bucket(micros.unsigned_abs());
        *self.buckets.entry(bucket).or_default() += 1;
    }

    fn merge(&mut self, other: &Sketch) {
        self.zero += other.zero;
        for (bucket, count) in &other.buckets {
            *self.buckets.entry(*bucket).or_default() += count;
        }
    }
}

impl Sketch {
    /// The bucket that a duration is counted in. Durations of zero or less have bucket 0, which no
    /// other duration has.
    pub fn bucket(micros: i64) -> i32 {
        bucket(micros.max(0).unsigned_abs())
    }

    pub fn count(&self) -> u64 {
        self.zero + self.buckets.values().sum::<u64>()
    }

    /// The quantile for `share` (0 to 1) in seconds, or 0 if empty.
    pub fn quantile(&self, share: f64) -> f64 {
        let rank = (share.clamp(0.0, 1.0) * self.count() as f64).ceil() as u64;
        self.nth(rank.saturating_sub(1))
    }

    /// The median in seconds, or 0 if empty. For an even count, it is the mean of the middle two.
    pub fn median(&self) -> f64 {
        let count = self.count();
        (self.nth(count.saturating_sub(1) / 2) + self.nth(count / 2)) / 2.0
    }

    /// The duration at this rank, in seconds, or 0 if there is none.
    fn nth(&self, number: u64) -> f64 {
        let mut seen = self.zero;
        if number < seen {
            return 0.0;
        }
        for (bucket, n) in &self.buckets {
            seen += n;
            if number < seen {
                return bucket_midpoint(*bucket) / 1e6;
            }
        }
        0.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data::time::Span;
    use crate::reports::tally::Durations;

    #[test]
    fn a_quantile_is_within_its_accuracy_of_the_true_value() {
        let mut sketch = Sketch::default();
        let mut all = Vec::new();
        for i in 1..20_000i64 {
            let micros = i * i * 37 % 90_000_000_000 + 1;
            sketch.add(micros);
            all.push(micros);
        }
        all.sort_unstable();
        for q in [0.0, 0.1, 0.5, 0.9, 0.99, 1.0] {
            let rank = (q * all.len() as f64).ceil() as usize;
            let truth = all[rank.saturating_sub(1)] as f64 / 1e6;
            let got = sketch.quantile(q);
            let off = (got - truth).abs() / truth;
            assert!(off <= ACCURACY * 1.01, "q {q}: {got} instead of {truth}");
        }
    }

    /// Offline reports must agree with the server's.
    #[test]
    fn quantiles_agree_with_the_simulator() {
        for count in [0, 1, 2, 3, 10, 11] {
            let mut sketch = Sketch::default();
            let mut exact = Durations::default();
            // The sketch is exact below 512 µs, where each value has its own bucket.
            for micros in 1..=count {
                sketch.add(micros * 40);
                exact.push(Span(micros * 40));
            }
            for share in [0.0, 0.1, 0.5, 0.9, 0.95, 1.0] {
                let exact = exact.quantile(share).unwrap_or_default();
                assert_eq!(sketch.quantile(share), exact, "{share} of {count}");
            }
            assert_eq!(sketch.median(), exact.median().unwrap_or_default(), "{count}");
        }
    }

    #[test]
    fn merged_sketches_equal_one_sketch_of_all_values() {
        let mut a = Sketch::default();
        let mut b = Sketch::default();
        let mut both = Sketch::default();
        for i in -3..500 {
            if i % 2 == 0 { &mut a } else { &mut b }.add(i * 1000);
            both.add(i * 1000);
        }
        a.merge(&b);
        assert_eq!(a, both);
    }
}
