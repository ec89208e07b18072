//! Reads the cells of delimited text as spreadsheets and databases write them.

use super::header::{separator_name, strip_quotes};
use super::values::to_nfc;
use std::borrow::Cow;

/// Checks a row against the width of the header. Empty cells at its end may be left out, unless a
/// cell contains the end of another cell or line, which suggests that a stray quote has swallowed
/// the rest.
pub(super) fn check_row_width(
    record: &csv::ByteRecord,
    width: usize,
    separator: u8,
) -> Result<(), String> {
    let more = record.iter().skip(width).any(|cell| !cell.trim_ascii().is_empty());
    let swallows = |cell: &[u8]| {
        let begins_another = cell.windows(2).any(|two| two == [b'"', separator]);
        begins_another || cell.contains(&b'\n') && cell.contains(&separator)
    };
    let swallowed = record.len() < width && record.iter().any(swallows);
    if !more && !swallowed {
        return Ok(());
    }
    let hint = if record.iter().any(|cell| cell.contains(&b'\n')) {
        "; a quoted value spans several lines, so check for a stray quote".to_owned()
    } else if swallowed {
        "; check for a stray quote: inside a value, a quote must be doubled, or escaped as set with --escape"
            .to_owned()
    } else {
        format!("; a value that contains {} must be quoted", separator_name(separator))
    };
    Err(format!("the row has {} columns, expected {width} as in the header{hint}", record.len()))
}

/// The text of a cell, trimmed and with accents composed.
pub(super) fn normalised_text(cell: &[u8]) -> Result<Cow<'_, str>, &'static str> {
    // Text files have been decoded, but a Parquet column can hold any bytes.
    let text = std::str::from_utf8(cell)
        .map_err(|_| "the value is not UTF-8 text; export the column as text")?;
    let mut trimmed = text.trim();
    if text.starts_with([' ', '\t']) && trimmed.starts_with('"') {
        trimmed = strip_quotes(trimmed).ok_or(
            "a space before the opening quote makes the quote part of the value; remove the space",
        )?;
    }
    // Databases write \N for null.
    if trimmed == "\\N" {
        trimmed = "";
    }
    // ="007" stops a spreadsheet from reading a number, and ="=1+1" from running a formula.
    let inner = trimmed.strip_circumfix("=\"", '"');
    Ok(match inner.filter(|inner| !inner.replace("\"\"", "").contains('"')) {
        Some(inner) if inner.contains('"') => {
            Cow::Owned(to_nfc(inner.trim()).replace("\"\"", "\""))
        }
        Some(inner) => to_nfc(inner.trim()),
        None => to_nfc(trimmed),
    })
}

/// The marker that replaces a workbook formula with no saved result.
pub(super) const UNCALCULATED_FORMULA_MARKER: &str = "#UNCALCULATED";
/// The marker for any workbook error that has no entry of its own in [`WORKBOOK_ERRORS`].
pub(super) const GENERIC_ERROR_MARKER: &str = "#ERROR!";
#[rustfmt::skip]
const WORKBOOK_ERRORS: [&str; 10] = [
    "#N/A", "#DIV/0!", "#NAME?", "#NULL!", "#NUM!", "#REF!", "#VALUE!", "#SPILL!", "#CALC!", GENERIC_ERROR_MARKER,
];

pub(super) fn is_error(cell: &str) -> bool {
    cell.starts_with('#') && WORKBOOK_ERRORS.contains(&cell)
}

/// Whether a workbook's cell has an error or an uncalculated formula instead of a value. Such cells
/// hold a marker rather than being left empty, because an empty cell in a consent column can mean
/// permission.
pub(super) fn is_error_or_uncalculated(cell: &str) -> bool {
    cell == UNCALCULATED_FORMULA_MARKER || is_error(cell)
}

/// Reads a workbook cell. An error such as `#N/A` counts as empty. An uncalculated formula is
/// rejected, because treating it as empty would silently lose its value.
pub(super) fn workbook_value(cell: &str) -> Result<&str, &'static str> {
    match cell {
        UNCALCULATED_FORMULA_MARKER => Err(
            "it is a formula without a saved result; recalculate the workbook in a spreadsheet, and save it again",
        ),
        _ if is_error(cell) => Ok(""),
        _ => Ok(cell),
    }
}

/// Refuses an ID that has been turned into a number such as 8,93144E+19.
pub(super) fn reject_rounded_id(text: &str) -> Result<(), String> {
    let parts = text.split_once("E+");
    let shortened = parts.is_some_and(|(number, power)| {
        let digits = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
        let parts = number.split_once(['.', ',']).unwrap_or((number, "0"));
        digits(parts.0) && digits(parts.1) && digits(power)
    });
    if shortened {
        return Err(format!(
            "{text:?} is a number that a spreadsheet has rounded; format the column as text or as a number without \
             decimals, and save the file again"
        ));
    }
    Ok(())
}

/// 2^53. From here on, a double cannot hold every whole number.
pub(super) const MIN_LOSSY_DOUBLE: f64 = 9_007_199_254_740_992.0;
