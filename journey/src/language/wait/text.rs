//! Parses durations.

use super::MAX_DURATION;
use crate::data::time::Span;

/// Reads an exact span: whole numbers with `s`, `m`, `h`, `d`, `w`, from large to small: `90s`,
/// `1d12h`.
///
/// # Errors
/// The duration is invalid, or longer than [`MAX_DURATION`].
pub fn parse_duration(text: &str) -> Result<Span, String> {
    let refuse = |why: &str| {
        format!(
            "`{}` is not a valid duration: {why}; expected a whole number with s, m, h, d or w, like `90s`, `3d`, `1d12h`",
            crate::problem::shorten(text)
        )
    };

    let (sign, mut rest) = match text.strip_prefix('-') {
        Some(rest) => (-1, rest),
        None => (1, text),
    };
    let mut total: i64 = 0;
    let mut last = i64::MAX;
    while !rest.is_empty() || last == i64::MAX {
        let digits = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
        if digits == 0 {
            return Err(refuse("a number is missing"));
        }

        let unit = match rest[digits..].chars().next() {
            Some('s') => 1,
            Some('m') => 60,
            Some('h') => 3_600,
            Some('d') => 86_400,
            Some('w') => 604_800,
            Some(_) => return Err(refuse("the unit is unknown")),
            None => return Err(refuse("the unit is missing")),
        };
        if unit >= last {
            return Err(refuse("units go from large to small, each once"));
        }
        last = unit;

        total = rest[..digits]
            .parse::<i64>()
            .ok()
            .and_then(|n| n.checked_mul(unit))
            .and_then(|n| n.checked_add(total))
            .filter(|n| *n <= MAX_DURATION.0 / 1_000_000)
            .ok_or_else(|| refuse("it is longer than a thousand years"))?;
        rest = &rest[digits + 1..];
    }
    Ok(Span::from_seconds(sign * total))
}

/// Parses a duration in an expression. Accepts journey syntax as well as CEL's, such as `1.5s`,
/// `100ms` or `1h30m`.
///
/// # Errors
/// The duration is invalid, more precise than a microsecond, or longer than [`MAX_DURATION`].
pub fn parse_cel_duration(text: &str) -> Result<Span, String> {
    if let Ok(span) = parse_duration(text) {
        return Ok(span);
    }

    let refuse = |why: &str| {
        format!(
            "`{}` is not a valid duration: {why}; expected numbers with w, d, h, m, s or ms, like `90s`, `1.5h`, `100ms`, `1d12h`",
            crate::problem::shorten(text)
        )
    };
    let (sign, mut rest) = match text.strip_prefix('-') {
        Some(rest) => (-1, rest),
        None => (1, text.strip_prefix('+').unwrap_or(text)),
    };
    let mut nanoseconds: i128 = 0;
    if rest.is_empty() {
        return Err(refuse("a number is missing"));
    }

    while !rest.is_empty() {
        let number = rest
            .find(|c: char| !c.is_ascii_digit() && c != '.')
            .ok_or_else(|| refuse("the unit is missing"))?;
        let (digits, after) = rest.split_at(number);
        let unit = after.find(|c: char| c.is_ascii_digit() || c == '.').unwrap_or(after.len());
        let (unit, after) = after.split_at(unit);
        let each: i128 = match unit {
            "ns" => 1,
            "us" | "µs" | "μs" => 1_000,
            "ms" => 1_000_000,
            "s" => 1_000_000_000,
            "m" => 60_000_000_000,
            "h" => 3_600_000_000_000,
            "d" => 86_400_000_000_000,
            "w" => 604_800_000_000_000,
            _ => return Err(refuse("the unit is unknown")),
        };

        let (whole, decimals) = digits.split_once('.').unwrap_or((digits, ""));
        if whole.is_empty() && decimals.is_empty() {
            return Err(refuse("a number is missing"));
        }
        let decimals = decimals.trim_end_matches('0');
        if decimals.contains('.') {
            return Err(refuse("a number has two decimal points"));
        }

        let too_long = || refuse("it is longer than a thousand years");
        let too_fine = || refuse("it is finer than a microsecond");
        let read = |digits: &str| match digits {
            "" => Some(0),
            digits => digits.parse::<i128>().ok(),
        };
        let whole = read(whole).and_then(|n| n.checked_mul(each)).ok_or_else(too_long)?;
        // More than 18 decimal places are finer than a microsecond, whatever the unit.
        let scale = u32::try_from(decimals.len())
            .ok()
            .filter(|n| *n <= 18)
            .map(|n| 10_i128.pow(n))
            .ok_or_else(too_fine)?;
        let part = read(decimals).unwrap_or_default() * each;
        if part % scale != 0 {
            return Err(too_fine());
        }

        nanoseconds = nanoseconds
            .checked_add(whole)
            .and_then(|n| n.checked_add(part / scale))
            .filter(|n| *n <= i128::from(MAX_DURATION.0) * 1_000)
            .ok_or_else(too_long)?;
        rest = after;
    }

    if nanoseconds % 1_000 != 0 {
        return Err(refuse("it is finer than a microsecond"));
    }
    i64::try_from(nanoseconds / 1_000)
        .map(|microseconds| Span(sign * microseconds))
        .map_err(|_| refuse("it is longer than a thousand years"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_in_expressions_accept_decimals_and_small_units() {
        let cases: &[(&str, Result<i64, &str>)] = &[
            ("1.5s", Ok(1_500_000)),
            ("100ms", Ok(100_000)),
            ("0.25s", Ok(250_000)),
            ("-1.5h", Ok(-5_400_000_000)),
            ("+1h30m", Ok(5_400_000_000)),
            ("1m1h", Ok(3_660_000_000)),
            (".5d", Ok(43_200_000_000)),
            ("1.s", Ok(1_000_000)),
            ("7us", Ok(7)),
            ("2000ns", Ok(2)),
            ("0.0000010s", Ok(1)),
            ("1d12h", Ok(129_600_000_000)),
            ("", Err("a number is missing")),
            ("ms", Err("a number is missing")),
            (".s", Err("a number is missing")),
            ("1.5", Err("the unit is missing")),
            ("1.5 s", Err("the unit is unknown")),
            ("1M", Err("the unit is unknown")),
            ("1.2.3s", Err("two decimal points")),
            ("1ns", Err("finer than a microsecond")),
            ("0.0000001s", Err("finer than a microsecond")),
            ("0.0000000000000000000000001s", Err("finer than a microsecond")),
            ("9999999999999999.5h", Err("longer than a thousand years")),
            ("99999999999999999999999999999999999999999ms", Err("longer than a thousand years")),
        ];

        for (text, expected) in cases {
            match (parse_cel_duration(text), expected) {
                (Ok(span), Ok(microseconds)) => assert_eq!(span.0, *microseconds, "{text}"),
                (Err(error), Err(part)) => assert!(error.contains(part), "{text}: {error}"),
                (found, _) => panic!("{text}: {found:?}"),
            }
        }
    }
}
