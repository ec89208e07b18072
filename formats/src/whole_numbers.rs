//! IDs that a data frame has written as floating point: pandas writes `1001.0` once a column has a
//! gap, and R writes `1e+05`. They keep their spelling unless the user asks for numbers, because
//! earlier imports have stored it.

use crate::cells::{self, MIN_LOSSY_DOUBLE};
use crate::header::CellType;
use crate::notes::Notes;
use std::cell::Cell;

/// The value of a text such as `1001.0` or `1e+05`, and whether it still has all of its digits.
fn parse_float(text: &str) -> Option<(f64, bool)> {
    let is_whole = |whole: &str| {
        let digits = whole.strip_prefix('-').unwrap_or(whole);
        matches!(digits.as_bytes(), [b'0'] | [b'1'..=b'9', ..])
            && digits.bytes().all(|byte| byte.is_ascii_digit())
    };
    let limit = match text.strip_suffix(".0") {
        Some(whole) if is_whole(whole) => MIN_LOSSY_DOUBLE,
        // R keeps 15 digits.
        None if text.contains("e+") => 1e15,
        _ => return None,
    };
    let number = text.parse::<f64>().ok().filter(|n| n.fract() == 0.0)?;
    Some((number, number.abs() < limit))
}

/// The whole number that a text such as `1001.0` or `1e+05` stands for.
pub(crate) fn float_to_integer_text(text: &str) -> Option<String> {
    let (number, is_exact) = parse_float(text)?;
    is_exact.then(|| number.to_string())
}

/// Refuses a number that is too large to have survived as floating point.
pub(crate) fn check_precision(text: &str) -> Result<(), String> {
    match parse_float(text) {
        Some((_, false)) => Err(format!(
            "{text:?} is a floating-point number that may have lost digits; export the column as text"
        )),
        _ => Ok(()),
    }
}

/// The fewest digits of a number that a spreadsheet shows with an exponent, and the digits that it
/// then keeps.
const MIN_EXPONENT_DIGITS: usize = 12;
const DIGITS_KEPT_WITH_EXPONENT: usize = 6;

/// Whether a numeric ID seems to have lost digits: it has an exponent, as in `7.21045E+12`, or is
/// what that becomes when it is formatted as a number again.
pub(crate) fn is_rounded_id(text: &str) -> bool {
    let has_exponent = text.contains(['e', 'E']) && text.replace(',', ".").parse::<f64>().is_ok();
    let whole = text.strip_suffix(".0").unwrap_or(text);
    let is_padded = whole.len() >= MIN_EXPONENT_DIGITS
        && whole.bytes().all(|byte| byte.is_ascii_digit())
        && whole.trim_end_matches('0').len() <= DIGITS_KEPT_WITH_EXPONENT;
    has_exponent || is_padded || check_precision(text).is_err()
}

/// The digits of another application's numeric ID, unless it is 0, rounded or not a number.
pub(crate) fn exact_integer_id(text: &str) -> Option<String> {
    let text = text.strip_prefix('\'').unwrap_or(text);
    let digits = text.strip_suffix(".0").unwrap_or(text).trim_start_matches('0');
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    (is_number && !is_rounded_id(text)).then(|| digits.to_owned())
}

/// A table's column of signal IDs or identifiers.
pub(crate) struct IdColumn {
    pub index: usize,
    pub form: Option<CellType>,
    /// Whether the user has been warned of whole numbers, and of lost digits.
    warned: [Cell<bool>; 2],
}

impl IdColumn {
    /// Builds an entry for each column index and type suffix in `uses`. If a column is mapped
    /// twice, a suffix on either use applies to both, and conflicting suffixes are an error.
    pub fn from_mapped_columns(
        uses: &[(usize, Option<CellType>)],
        names: &[String],
    ) -> Result<Vec<IdColumn>, String> {
        let column = |&(index, _): &(usize, Option<CellType>)| {
            let mut forms =
                uses.iter().filter(|(other, _)| *other == index).filter_map(|(_, form)| *form);
            let form = forms.next();
            if forms.any(|other| Some(other) != form) {
                return Err(format!(
                    "column {:?} is mapped with both :text and :number; choose one",
                    names[index]
                ));
            }
            Ok(IdColumn { index, form, warned: Default::default() })
        };
        uses.iter().map(column).collect()
    }

    /// The ID in a cell.
    pub fn read(&self, text: &str, heading: &str, notes: &Notes) -> Result<String, String> {
        if self.form == Some(CellType::Text) {
            return Ok(text.to_owned());
        }
        cells::reject_rounded_id(text)?;
        if self.form == Some(CellType::Number) {
            check_precision(text)?;
            return Ok(float_to_integer_text(text).unwrap_or_else(|| text.to_owned()));
        }
        if let Some((number, is_exact)) = parse_float(text)
            && !self.warned[usize::from(!is_exact)].replace(true)
        {
            notes.add(&if is_exact { format!(
                    "in column {heading:?}, IDs such as {text} are kept as written, and do not match {number}; to read \
                     them as whole numbers, unless they have already been imported as written, write the column's \
                     name as '{heading}:number'"
                ) } else { format!(
                    "in column {heading:?}, IDs such as {text} are floating-point numbers that may have lost digits, so \
                     different IDs can look the same; export the column as text"
                ) });
        }
        Ok(text.to_owned())
    }
}
