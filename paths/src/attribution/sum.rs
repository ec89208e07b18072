//! A sum of floats that does not depend on their order, so that slicing a log cannot change it.

use crate::report::merge::Merge;

/// Fractions are counted in units of one over this.
const FRACTION_UNITS_PER_WHOLE: f64 = (1_u64 << 62) as f64;

#[derive(Clone, Copy, Default)]
pub(super) struct ExactSum {
    /// The sum of the whole parts, which is exact up to 2^53.
    whole: f64,
    fractions: i128,
}

impl ExactSum {
    pub fn add(&mut self, number: f64) {
        let whole = number.trunc();
        self.whole += whole;
        self.fractions += i128::from(((number - whole) * FRACTION_UNITS_PER_WHOLE) as i64);
    }

    pub fn total(self) -> f64 {
        self.whole + self.fractions as f64 / FRACTION_UNITS_PER_WHOLE
    }
}

impl Merge for ExactSum {
    fn merge(&mut self, other: ExactSum) {
        self.whole += other.whole;
        self.fractions += other.fractions;
    }
}
