//! Converts integer totals to seconds and shares, with at most six decimal places.

use super::types::Timings;

/// Converts microseconds to the nearest `f64` number of seconds.
pub(super) fn micros_to_seconds(micros: i128) -> f64 {
    from_millionths(micros)
}

/// A duration in seconds as microseconds. One that is out of range saturates.
pub(crate) fn seconds_to_micros(seconds: f64) -> i64 {
    (seconds * 1e6).round() as i64
}

/// A number of millionths as a decimal.
pub(super) fn from_millionths(micros: i128) -> f64 {
    let sign = if micros < 0 { "-" } else { "" };
    let whole = micros.unsigned_abs() / 1_000_000;
    let rest = micros.unsigned_abs() % 1_000_000;
    let text = format!("{sign}{whole}.{rest:06}");
    text.parse().expect("digits around a point are a valid number")
}

/// `part / whole` rounded to six decimals, or `None` if `whole` is 0.
pub(super) fn share(part: u64, whole: u64) -> Option<f64> {
    mean(i128::from(part) * 1_000_000, whole)
}

/// The mean of `count` numbers that add up to this many millionths.
pub(super) fn mean(sum: i128, count: u64) -> Option<f64> {
    (count > 0).then(|| from_millionths(divide_rounded(sum, count.into())))
}

/// Divides and rounds to the nearest integer. `by` must be positive.
fn divide_rounded(value: i128, by: i128) -> i128 {
    (2 * value + by).div_euclid(2 * by)
}

/// The statistics of durations. It takes linear time, because it selects only the ranks that it
/// needs instead of sorting.
pub(super) fn timings(durations: &mut [i64]) -> Timings {
    if let Some(last) = durations.len().checked_sub(1) {
        // Nearest-rank percentiles need no extra selection, since each is one of the two ranks used
        // for interpolation.
        let median = last / 2;
        let p95 = last * 95 / 100;
        let mut sorted = 0;
        for rank in [0, median, median + 1, p95, p95 + 1, last] {
            if (sorted..=last).contains(&rank) {
                durations[sorted..].select_nth_unstable(rank - sorted);
                sorted = rank + 1;
            }
        }
    }
    to_timings(durations)
}

/// A percentile of `count` durations, in seconds. It is interpolated at rank
/// `(count - 1) * percent / 100`, counted from 0.
pub(super) fn quantile_by_rank(
    count: usize,
    percent: usize,
    at_rank: &dyn Fn(usize) -> i64,
) -> Option<f64> {
    let last = count.checked_sub(1)?;
    let rank = last * percent;
    let low = i128::from(at_rank(rank / 100));
    let high = i128::from(at_rank((rank / 100 + 1).min(last)));
    let hundredths = low * 100 + (high - low) * (rank % 100) as i128;
    Some(micros_to_seconds(divide_rounded(hundredths, 100)))
}

fn to_timings(durations: &[i64]) -> Timings {
    timings_by_rank(durations.len(), sum(durations), &|rank| durations[rank])
}

/// The statistics of `n` durations, given the duration at each rank.
pub(super) fn timings_by_rank(n: usize, sum: i128, at_rank: &dyn Fn(usize) -> i64) -> Timings {
    if n == 0 {
        return Timings::default();
    }
    let nearest = |percent: usize| i128::from(at_rank((n * percent).div_ceil(100) - 1));
    Timings {
        n: n as u64,
        sum: Some(micros_to_seconds(sum)),
        mean: Some(micros_to_seconds(divide_rounded(sum, n as i128))),
        min: Some(micros_to_seconds(at_rank(0).into())),
        max: Some(micros_to_seconds(at_rank(n - 1).into())),
        median: quantile_by_rank(n, 50, at_rank),
        p95: quantile_by_rank(n, 95, at_rank),
        p50_nr: Some(micros_to_seconds(nearest(50))),
        p95_nr: Some(micros_to_seconds(nearest(95))),
        approximate: false,
    }
}

pub(super) fn sum(durations: &[i64]) -> i128 {
    durations.iter().map(|d| i128::from(*d)).sum()
}

/// Formats a time like `2010-12-30T13:32:00.000000Z`, or returns `None` if it is out of range.
pub(super) fn format_timestamp(micros: i64) -> Option<String> {
    let time = jiff::Timestamp::from_microsecond(micros).ok()?;
    Some(format!("{time:.6}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn sort_and_summarise(durations: &mut [i64]) -> Timings {
        durations.sort_unstable();
        to_timings(durations)
    }

    #[test]
    fn interpolated_and_nearest_rank_quantiles_match_the_textbook() {
        // The waits from "check ticket" to "decide" in the textbook example.
        let mut waits = [1_800, 7_440, 79_920, 178_680, 245_280, 578_640].map(|s| s * 1_000_000);
        let found = json!(sort_and_summarise(&mut waits));
        assert_eq!(found["median"], 129_300.0);
        assert_eq!(found["p50_nr"], 79_920.0);
        assert_eq!(found["p95_nr"], 578_640.0);
        assert_eq!(json!(sort_and_summarise(&mut [])), json!({ "n": 0 }));
    }

    #[test]
    fn quantiles_found_by_selection_match_those_found_by_sorting() {
        for n in 0..300_i64 {
            let mut waits: Vec<i64> = (0..n).map(|at| at * 7_919 % 1_009).collect();
            assert_eq!(timings(&mut waits.clone()), sort_and_summarise(&mut waits), "{n}");
        }
    }

    #[test]
    fn very_large_sums_and_shares_are_formatted_without_float_noise() {
        assert_eq!(json!(micros_to_seconds(9_749_001_412_691_000)).to_string(), "9749001412.691");
        assert_eq!(json!(micros_to_seconds(-1)).to_string(), "-1e-6");
        assert_eq!(json!(share(1, 3)).to_string(), "0.333333");
        assert_eq!(json!(share(2, 3)).to_string(), "0.666667");
        assert_eq!(share(0, 0), None);
        assert_eq!(format_timestamp(0).as_deref(), Some("1970-01-01T00:00:00.000000Z"));
    }
}
