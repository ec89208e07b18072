//! Reads the dates, numbers and time zones in customers' data. Every feature uses these functions,
//! so that a value means the same in a journey, an audience, a template and an import.

mod date;
mod spelled;
#[cfg(test)]
mod tests;
mod zone;

use crate::data::time::Time;
use crate::data::value::Value;
use jiff::tz::TimeZone;

pub use date::{DATE_FORMATS_ADVICE, DateError, StoredDate, date, iso_time};
pub use zone::{
    ZONE_ATTRIBUTES, customer_zone, instant, precise_instant, zone, zone_attribute, zone_or_offset,
};
pub(crate) use zone::{shifted_instant, sources_of, upcoming_instant};

/// Reads a number, or text that is one, such as `150.00`. Returns a [`Value::Int`] or a
/// [`Value::Double`].
///
/// Text with a comma or a currency is not a number, because `1,500` has two meanings.
pub fn number(value: &Value) -> Option<Value> {
    match value {
        Value::Int(_) | Value::Double(_) => Some(value.clone()),
        Value::String(text) => {
            text.trim().parse().ok().map(Value::Int).or_else(|| decimal(text).map(Value::Double))
        }
        _ => None,
    }
}

/// Reads text as a finite number.
pub fn decimal(text: &str) -> Option<f64> {
    text.trim().parse().ok().filter(|n: &f64| n.is_finite())
}

/// Reads `true` or `false`, in any letter case.
pub fn boolean(text: &str) -> Option<bool> {
    let is = |word: &str| text.trim().eq_ignore_ascii_case(word);
    (is("true") || is("false")).then(|| is("true"))
}

/// Which release's rules are used to parse dates and numbers. An upgrade must not start a journey
/// or move a timer, so the earlier rules apply below feature level 10, and afterwards to the visits
/// that were already in progress.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ParsingRules {
    /// The rules of 0.3.0.
    Earlier,
    /// The rules of this release.
    #[default]
    Current,
}

impl ParsingRules {
    /// Reads a point in time. A local time is in `zone`, and a day stands for its first instant
    /// there.
    ///
    /// # Errors
    /// The value is not a date, is ambiguous or has no year.
    pub fn time(self, value: &Value, zone: &TimeZone) -> Result<Time, DateError> {
        let exact = match value {
            Value::Timestamp(time) => Some(*time),
            Value::String(text) => iso_time(text, zone),
            _ => None,
        };
        match (exact, self) {
            (Some(time), _) => Ok(time),
            (None, ParsingRules::Earlier) => Err(DateError::NotADate),
            (None, ParsingRules::Current) => match number(value) {
                Some(Value::Int(n)) if date::is_implausible_unix_time(n) => {
                    Err(DateError::NotADate)
                }
                Some(Value::Double(n)) if date::is_implausible_unix_time(n as i64) => {
                    Err(DateError::NotADate)
                }
                _ => self.entry_date(value, zone)?.time(zone),
            },
        }
    }

    /// Like [`ParsingRules::time`], but a whole number that is not a plausible date is read as
    /// seconds, as in `timestamp(0)`.
    ///
    /// # Errors
    /// As [`ParsingRules::time`].
    pub fn timestamp(self, value: &Value, zone: &TimeZone) -> Result<Time, DateError> {
        match value {
            Value::Int(seconds)
                if self == ParsingRules::Earlier || date::is_implausible_unix_time(*seconds) =>
            {
                let micros = seconds.checked_mul(1_000_000);
                micros.map(Time).ok_or(DateError::NotADate)
            }
            _ => self.time(value, zone),
        }
    }

    /// Reads the date for a `date` entry rule. Placeholders such as `1900-01-01` are rejected.
    ///
    /// # Errors
    /// The value is not a date, or is ambiguous.
    pub fn entry_date(self, value: &Value, zone: &TimeZone) -> Result<StoredDate, DateError> {
        let read = match self {
            ParsingRules::Earlier => {
                date::parse_numeric_date(value, zone).ok_or(DateError::NotADate)?
            }
            ParsingRules::Current => date(value, zone)?,
        };
        if read.is_placeholder() { Err(DateError::NotADate) } else { Ok(read) }
    }
}
