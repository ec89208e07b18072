//! Reads prices and quantities, with the decimal separator that a file's own values reveal.

use crate::currencies::split_symbol;
use crate::numbers;
use crate::values::{excerpt_for_error, is_missing_number_placeholder};
use serde_json::Value;

/// Larger numbers are IDs rather than amounts, and their sums could overflow.
const MAX_AMOUNT: f64 = 1e15;

pub(crate) struct AmountReader {
    /// The user's choice of a decimal comma, which overrides the values.
    given: Option<bool>,
    semicolons: bool,
    /// Whether some value is a number only with a decimal point.
    needs_point: bool,
    /// Whether some value is a number only with a decimal comma.
    needs_comma: bool,
}

impl AmountReader {
    pub fn new(decimal_comma: Option<bool>, separator: u8) -> AmountReader {
        AmountReader {
            given: decimal_comma,
            semicolons: separator == b';',
            needs_point: false,
            needs_comma: false,
        }
    }

    /// Looks at a cell of a column of amounts. Call this for all rows before reading any.
    pub fn observe(&mut self, cell: &str) {
        if !cell.contains(['.', ',']) {
            return;
        }
        let (number, _) = split_symbol(cell);
        let fits = |comma: bool| numbers::to_json(&number, Some(comma), false).is_ok();
        let fits_point = fits(false);
        let fits_comma = fits(true);
        self.needs_point |= fits_point && !fits_comma;
        self.needs_comma |= fits_comma && !fits_point;
    }

    /// The number in a cell; `None` if it is empty.
    pub fn read(&self, cell: &str) -> Result<Option<f64>, String> {
        if cell.is_empty() || is_missing_number_placeholder(cell) {
            return Ok(None);
        }

        let detected = (self.needs_comma != self.needs_point).then_some(self.needs_comma);
        let (number, _) = split_symbol(cell);
        let json = numbers::to_json(&number, self.given.or(detected), self.semicolons);
        let amount = json.ok().and_then(|json| json.parse::<f64>().ok());
        match amount.filter(|amount| amount.abs() < MAX_AMOUNT) {
            Some(amount) => Ok(Some(amount)),
            None => Err(format!(
                "{} is not an unambiguous amount; write it as in 1250.00",
                excerpt_for_error(cell)
            )),
        }
    }
}

/// Removes the error of binary arithmetic, so that a sum does not depend on the order of its rows.
pub(crate) fn round(amount: f64) -> f64 {
    // Adding zero turns -0 into 0.
    format!("{amount:.6}").parse::<f64>().unwrap_or(amount) + 0.0
}

/// A JSON number, without decimals if it is whole.
pub(crate) fn to_number(amount: f64) -> Value {
    amount.to_string().parse::<i64>().map_or_else(|_| amount.into(), Value::from)
}

/// An amount as shops write it in their webhooks, such as `54.50`.
pub(crate) fn to_text(amount: f64) -> String {
    let with_cents = format!("{amount:.2}");
    if with_cents.parse() == Ok(amount) { with_cents } else { amount.to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads the first of a column's cells.
    fn read_first(cells: &[&str]) -> Option<f64> {
        let mut reader = AmountReader::new(None, b',');
        cells.iter().for_each(|cell| reader.observe(cell));
        reader.read(cells[0]).ok().flatten()
    }

    #[test]
    fn an_ambiguous_amount_follows_the_other_values_or_is_refused() {
        assert_eq!(read_first(&["1,250", "3.50"]), Some(1250.0));
        assert_eq!(read_first(&["1,250", "3,50"]), Some(1.25));
        assert_eq!(read_first(&["1,250", "3"]), None);
        assert_eq!(read_first(&["1,250", "3.50", "3,50"]), None);
    }

    #[test]
    fn a_currency_symbol_is_accepted_but_brackets_are_not() {
        assert_eq!(read_first(&["-$1,250.50"]), Some(-1250.5));
        assert_eq!(read_first(&["12,50 €"]), Some(12.5));
        assert_eq!(read_first(&["(5.00)"]), None);
    }
}
