//! Stores durations individually, which gives exact statistics for runs that fit in memory.

use super::Distribution;
use crate::data::time::Span;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Durations {
    all: Vec<Span>,
}

impl Durations {
    pub fn push(&mut self, span: Span) {
        self.all.push(span);
    }

    pub fn count(&self) -> usize {
        self.all.len()
    }

    /// The total duration in seconds.
    pub fn sum(&self) -> f64 {
        // Add whole microseconds first, so that the sum does not depend on the order.
        let sum: i128 = self.all.iter().map(|s| i128::from(s.0)).sum();
        sum as f64 / 1e6
    }

    /// The mean duration in seconds, or `None` if empty.
    pub fn mean(&self) -> Option<f64> {
        let count = self.all.len();
        if count == 0 { None } else { Some(self.sum() / count as f64) }
    }

    /// The median in seconds, or `None` if empty.
    pub fn median(&self) -> Option<f64> {
        let mut sorted = self.all.clone();
        sorted.sort_unstable();
        let middle = sorted.len() / 2;
        let upper = sorted.get(middle)?;
        if sorted.len() % 2 == 1 {
            return Some(upper.seconds());
        }
        let lower = sorted.get(middle.checked_sub(1)?)?;
        Some((lower.seconds() + upper.seconds()) / 2.0)
    }

    /// The quantile for `share` (0 to 1) in seconds, or `None` if empty.
    pub fn quantile(&self, share: f64) -> Option<f64> {
        let mut sorted = self.all.clone();
        sorted.sort_unstable();
        let rank = (share.clamp(0.0, 1.0) * sorted.len() as f64).ceil() as usize;
        sorted.get(rank.saturating_sub(1)).map(|s| s.seconds())
    }
}

impl Distribution for Durations {
    fn add(&mut self, micros: i64) {
        self.push(Span(micros));
    }

    fn merge(&mut self, other: &Durations) {
        self.all.extend_from_slice(&other.all);
    }
}
