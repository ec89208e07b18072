//! Significance tests for the differences between two groups.

use sojourn_journey::reports::tally::Sketch;
use std::collections::BTreeSet;
use std::f64::consts::SQRT_2;

/// The p-value of a G-test (likelihood-ratio test) that two groups have the same distribution of
/// outcomes. Each row has one outcome's count in both groups.
pub(super) fn g_test(rows: &[[u64; 2]]) -> f64 {
    let totals = rows
        .iter()
        .fold([0.0, 0.0], |sums, row| [sums[0] + row[0] as f64, sums[1] + row[1] as f64]);
    let all = totals[0] + totals[1];
    let mut likelihood = 0.0;
    let mut kinds = 0_u32;
    for row in rows {
        let both = (row[0] + row[1]) as f64;
        kinds += u32::from(both > 0.0);
        for (seen, total) in row.iter().zip(totals) {
            if *seen > 0 {
                let seen = *seen as f64;
                likelihood += seen * libm::log(seen * all / (both * total));
            }
        }
    }
    match kinds {
        0 | 1 => 1.0,
        kinds => chi_square_tail_probability(2.0 * likelihood.max(0.0), kinds - 1),
    }
}

/// The p-value of a two-sample Kolmogorov-Smirnov test. Both samples must be sorted.
pub(super) fn kolmogorov_smirnov(a: &[i64], b: &[i64]) -> f64 {
    if a.is_empty() || b.is_empty() {
        return 1.0;
    }
    let size = a.len() as f64;
    let other = b.len() as f64;
    let mut at = 0;
    let mut behind = 0;
    let mut apart = 0.0_f64;
    while at < a.len() && behind < b.len() {
        let time = a[at].min(b[behind]);
        at += a[at..].partition_point(|one| *one <= time);
        behind += b[behind..].partition_point(|one| *one <= time);
        apart = apart.max((at as f64 / size - behind as f64 / other).abs());
    }
    kolmogorov_tail_probability(apart, [size, other])
}

/// Like [`kolmogorov_smirnov`], for sketches that are not empty. They are compared only at the
/// bounds of their buckets, so rounding can hide a difference but never create one.
pub(super) fn kolmogorov_smirnov_of_sketches(sketches: &[Sketch; 2]) -> f64 {
    let sizes = sketches.each_ref().map(|sketch| sketch.count() as f64);
    let distance = |seen: [u64; 2]| (seen[0] as f64 / sizes[0] - seen[1] as f64 / sizes[1]).abs();
    let buckets: BTreeSet<&i32> =
        sketches.iter().flat_map(|sketch| sketch.buckets.keys()).collect();

    let mut seen = sketches.each_ref().map(|sketch| sketch.zero);
    let mut largest = distance(seen);
    for bucket in buckets {
        for (seen, sketch) in seen.iter_mut().zip(sketches) {
            *seen += sketch.buckets.get(bucket).unwrap_or(&0);
        }
        largest = largest.max(distance(seen));
    }
    kolmogorov_tail_probability(largest, sizes)
}

/// The probability that two samples of one distribution are at least this far apart, by Stephens'
/// approximation.
fn kolmogorov_tail_probability(distance: f64, sizes: [f64; 2]) -> f64 {
    let root = libm::sqrt(sizes[0] * sizes[1] / (sizes[0] + sizes[1]));
    let scaled = (root + 0.12 + 0.11 / root) * distance;
    if scaled < 0.2 {
        // In this range the series converges slowly, and equals 1 to ten digits.
        return 1.0;
    }
    let terms = (1..=100_i32).map(|k| {
        let sign = if k % 2 == 1 { 2.0 } else { -2.0 };
        sign * libm::exp(-2.0 * f64::from(k * k) * scaled * scaled)
    });
    terms.sum::<f64>().clamp(0.0, 1.0)
}

/// Which of these p-values are significant at `level`, after Holm's correction for multiple
/// comparisons.
pub(super) fn significant_after_holm_correction(tests: &[f64], level: f64) -> Vec<bool> {
    let mut order: Vec<usize> = (0..tests.len()).collect();
    order.sort_by(|a, b| tests[*a].total_cmp(&tests[*b]));
    let mut counts = vec![false; tests.len()];
    for (rank, at) in order.into_iter().enumerate() {
        if tests[at] * (tests.len() - rank) as f64 > level {
            break;
        }
        counts[at] = true;
    }
    counts
}

/// The probability that a chi-square variable with these degrees of freedom exceeds `value`.
fn chi_square_tail_probability(value: f64, degrees: u32) -> f64 {
    let half = value / 2.0;
    let free = f64::from(degrees);
    if degrees > 200 {
        // Wilson-Hilferty approximation: the cube root of a chi-square variable is nearly normal.
        let spread = 2.0 / (9.0 * free);
        let normal = (libm::cbrt(value / free) - (1.0 - spread)) / libm::sqrt(spread);
        return libm::erfc(normal / SQRT_2) / 2.0;
    }
    let even = degrees.is_multiple_of(2);
    let mut order = if even { 0.0 } else { 0.5 };
    let (mut term, mut sum) = if even {
        (libm::exp(-half), 0.0)
    } else {
        let root = libm::sqrt(half);
        let first = 2.0 * libm::exp(-half) * root / libm::sqrt(std::f64::consts::PI);
        (first, libm::erfc(root))
    };
    for _ in 0..degrees / 2 {
        sum += term;
        order += 1.0;
        term *= half / order;
    }
    sum.min(1.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_near(value: f64, expected: f64) {
        assert!((value - expected).abs() < 2e-4, "{value} is not {expected}");
    }

    #[test]
    fn p_values_match_statistical_tables() {
        // Critical values of the chi-square distribution at the 5% level.
        for (degrees, value) in [
            (1, 3.841),
            (2, 5.991),
            (3, 7.815),
            (10, 18.307),
            (99, 123.225),
            (200, 233.994),
            (300, 341.395),
        ] {
            assert_near(chi_square_tail_probability(value, degrees), 0.05);
        }
        assert_near(chi_square_tail_probability(0.0, 1), 1.0);
        assert_near(chi_square_tail_probability(0.0, 4), 1.0);
        assert_near(chi_square_tail_probability(1e6, 5), 0.0);
    }

    #[test]
    fn the_g_test_separates_different_shares_from_noise() {
        // G = 2 (20 ln(20/15) + 30 ln(30/35) + 10 ln(10/15) + 40 ln(40/35)) = 4.8313
        assert_near(g_test(&[[20, 10], [30, 40]]), 0.02795);
        assert_near(g_test(&[[20, 20], [30, 30], [0, 0]]), 1.0);
        assert_near(g_test(&[[20, 10]]), 1.0);
        assert_near(g_test(&[]), 1.0);
    }

    #[test]
    fn the_kolmogorov_smirnov_test_separates_different_durations_from_noise() {
        let a: Vec<i64> = (0..100).collect();
        let b: Vec<i64> = (20..120).collect();
        // The distributions differ by D = 0.2, which scales to (7.0711 + 0.12 + 0.0156) * 0.2 =
        // 1.4413.
        assert_near(kolmogorov_smirnov(&a, &b), 0.03136);
        assert_near(kolmogorov_smirnov(&a, &a), 1.0);
        assert_near(kolmogorov_smirnov(&a, &[]), 1.0);
        assert!(kolmogorov_smirnov(&[5; 50], &[6; 50]) < 1e-9);
    }

    #[test]
    fn the_holm_correction_discounts_small_p_values_among_many_tests() {
        let tests = [0.001, 0.2, 0.004, 0.0051];
        assert_eq!(significant_after_holm_correction(&tests, 0.01), [true, false, false, false]);
        assert_eq!(
            significant_after_holm_correction(&[0.001, 0.2, 0.0033, 0.0049], 0.01),
            [true, false, true, true]
        );
        assert!(significant_after_holm_correction(&[], 0.01).is_empty());
    }
}
