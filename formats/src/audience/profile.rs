//! Summarises a column's values in constant memory, so that its format can be chosen from the whole
//! file.

use super::list_cell::SeparatorDetector;
use super::members::parse_boolean;
use super::{extract_email_address, truncate_sample};
use crate::days::{self, DateOrderEvidence};
use crate::numbers;
use crate::values::is_missing_number_placeholder;
use crate::whole_numbers::float_to_integer_text;

/// The number of sample values shown for each column.
const SAMPLES_PER_COLUMN: usize = 3;
/// The number of leading values that decide whether a column mostly holds addresses, numbers or
/// dates.
const VALUES_FOR_TYPE_DETECTION: usize = 100;
/// Longer runs of digits are more likely to be codes than amounts.
const MAX_AMOUNT_DIGITS: usize = 9;
/// The possible decimal marks: unknown, a point and a comma.
const DECIMAL_MARKS: [Option<bool>; 3] = [None, Some(false), Some(true)];

#[derive(Default)]
pub(super) struct ColumnProfile {
    pub samples: Vec<String>,
    pub has_at_sign: bool,
    /// The first value such as `1001.0`, and its whole number.
    pub whole: Option<(String, String)>,
    /// Whether decimals follow a comma, according to the first value that shows it.
    pub decimal_comma: Option<bool>,
    pub orders: DateOrderEvidence,
    pub separators: SeparatorDetector,
    /// The first number that looks like a code, such as `007` or one with many digits.
    pub first_code: Option<String>,
    /// The first amount that has a currency or a percent sign.
    pub first_with_unit: Option<String>,
    /// The number of leading values examined, excluding placeholders such as `n/a`. The next four
    /// fields count among these.
    first: usize,
    addresses: usize,
    numbers: usize,
    numbers_with_units: usize,
    dates: usize,
    /// The first value that is not a number, for each of [`DECIMAL_MARKS`].
    misfits: [Option<String>; 3],
    has_long_flag: bool,
    has_non_flag: bool,
}

/// Whether a cell in a column of numbers, dates or flags stands for a missing value.
pub(super) fn is_missing(cell: &str) -> bool {
    is_missing_number_placeholder(cell) || matches!(cell, "-" | "--" | "–" | "—" | "(No value)")
}

/// Whether a cell is a number with a currency or a percent sign, such as `$1,250.00` or `12 EUR`.
fn is_number_with_unit(cell: &str) -> bool {
    const CURRENCY_NAMES: [&str; 15] = [
        "USD", "EUR", "GBP", "CHF", "CAD", "AUD", "INR", "JPY", "SEK", "NOK", "DKK", "PLN", "kr",
        "zł", "Rs",
    ];
    let number = cell.trim_matches(|c: char| !c.is_ascii_digit());
    let Some((before, after)) = cell.split_once(number) else { return false };
    let around = [before, after].concat();
    let unit = around.trim_matches(|c: char| c.is_whitespace() || "-−().".contains(c));

    let is_symbol = unit.chars().count() <= 3 && unit.ends_with(['$', '€', '£', '¥', '₹', '%']);
    (is_symbol || CURRENCY_NAMES.contains(&unit))
        && DECIMAL_MARKS.into_iter().any(|mark| numbers::to_json(number, mark, false).is_ok())
}

impl ColumnProfile {
    pub fn observe(&mut self, heading: &str, cell: &str, line: u64, semicolons: bool) {
        if self.samples.len() < SAMPLES_PER_COLUMN {
            self.samples.push(truncate_sample(cell));
        }
        if is_missing(cell) {
            return;
        }
        self.has_at_sign = self.has_at_sign || cell.contains('@');
        if self.whole.is_none() && cell.starts_with(|c: char| c.is_ascii_digit() || c == '-') {
            self.whole = float_to_integer_text(cell).map(|whole| (truncate_sample(cell), whole));
        }
        // Short values alone do not prove a boolean column: "NO" may be Norway, and "N" a compass
        // point.
        self.has_long_flag |= cell.len() > 2;
        self.has_non_flag = self.has_non_flag || parse_boolean(cell).is_none();
        self.orders.observe(cell, line);
        self.separators.observe(cell, line);

        let is_early = self.first < VALUES_FOR_TYPE_DETECTION;
        let is_number = (is_early || self.numbers > 0) && self.observe_number(cell, semicolons);
        if is_early {
            self.first += 1;
            self.addresses += usize::from(extract_email_address(cell).is_some());
            self.numbers += usize::from(is_number);
            if is_number_with_unit(cell) {
                self.numbers_with_units += 1;
                self.first_with_unit.get_or_insert_with(|| truncate_sample(cell));
            }
            self.dates += usize::from(days::looks_like_date(heading, cell));
        }
    }

    /// Returns whether the cell is a number with either decimal mark.
    fn observe_number(&mut self, cell: &str, semicolons: bool) -> bool {
        if matches!(cell.as_bytes(), [b'0', b'0'..=b'9', ..] | [b'+', ..])
            || (cell.contains(['e', 'E']) && !cell.contains(['.', ',']))
        {
            self.first_code.get_or_insert_with(|| truncate_sample(cell));
        }
        if cell.len() <= MAX_AMOUNT_DIGITS && cell.bytes().all(|byte| byte.is_ascii_digit()) {
            return true;
        }
        let readings = DECIMAL_MARKS.map(|mark| numbers::to_json(cell, mark, semicolons));
        for (misfit, reading) in self.misfits.iter_mut().zip(&readings) {
            match reading {
                Ok(number) if number.find('.').unwrap_or(number.len()) > MAX_AMOUNT_DIGITS => {
                    self.first_code.get_or_insert_with(|| truncate_sample(cell));
                }
                Ok(_) => {}
                Err(_) => _ = misfit.get_or_insert_with(|| truncate_sample(cell)),
            }
        }
        let [_, point, comma] = readings.map(|reading| reading.is_ok());
        if point != comma {
            self.decimal_comma.get_or_insert(comma);
        }
        point || comma
    }

    pub fn is_mostly_addresses(&self) -> bool {
        self.addresses * 2 > self.first
    }

    pub fn is_mostly_numbers(&self) -> bool {
        self.numbers * 2 > self.first
    }

    pub fn is_mostly_numbers_with_or_without_units(&self) -> bool {
        (self.numbers + self.numbers_with_units) * 2 > self.first
    }

    pub fn is_mostly_dates(&self) -> bool {
        self.dates * 2 > self.first
    }

    /// Whether the column holds booleans. `is_expected` says that its heading suggests so.
    pub fn is_flag(&self, is_expected: bool) -> bool {
        (is_expected || self.has_long_flag) && !self.has_non_flag
    }

    /// The first value that is not a number with this decimal mark.
    pub fn first_non_number(&self, comma: Option<bool>) -> Option<&str> {
        self.misfits[comma.map_or(0, |comma| 1 + usize::from(comma))].as_deref()
    }

    pub fn is_amount(&self, comma: Option<bool>) -> bool {
        self.is_mostly_numbers()
            && self.first_code.is_none()
            && self.first_non_number(comma).is_none()
    }
}
