//! Timestamps and durations. The caller reads the clock and passes the time in.

use std::fmt;

/// A point in time: microseconds since 1970-01-01T00:00:00Z.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Time(pub i64);

/// An exact length of time in microseconds; a day is 24 hours.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Span(pub i64);

impl Time {
    /// Adds a duration, saturating on overflow.
    pub fn plus(self, span: Span) -> Time {
        Time(self.0.saturating_add(span.0))
    }

    /// The time elapsed since `earlier`, which may be negative.
    pub fn since(self, earlier: Time) -> Span {
        Span(self.0.saturating_sub(earlier.0))
    }

    /// Reads RFC 3339 text with an offset.
    ///
    /// # Errors
    /// The text is not a valid timestamp. Returns the parser's message.
    pub fn parse(text: &str) -> Result<Time, String> {
        text.parse::<jiff::Timestamp>().map(|t| Time(t.as_microsecond())).map_err(|e| e.to_string())
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match jiff::Timestamp::from_microsecond(self.0) {
            Ok(t) => t.fmt(f),
            Err(_) => write!(f, "{} us", self.0),
        }
    }
}

/// Formats in journey syntax, such as `3d12h` or `-90s`. Fractions of a second are decimals.
impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut left = self.0.unsigned_abs();
        if self.0 < 0 {
            f.write_str("-")?;
        }
        for (unit, micros) in [("d", 86_400_000_000), ("h", 3_600_000_000), ("m", 60_000_000)] {
            if left >= micros {
                write!(f, "{}{unit}", left / micros)?;
                left %= micros;
            }
        }
        match (left / 1_000_000, left % 1_000_000) {
            (0, 0) if self.0 != 0 => Ok(()),
            (seconds, 0) => write!(f, "{seconds}s"),
            (seconds, micros) => {
                let decimals = format!("{micros:06}");
                write!(f, "{seconds}.{}s", decimals.trim_end_matches('0'))
            }
        }
    }
}

impl Span {
    pub fn seconds(self) -> f64 {
        self.0 as f64 / 1e6
    }

    pub const fn from_seconds(seconds: i64) -> Span {
        Span(seconds * 1_000_000)
    }
}
