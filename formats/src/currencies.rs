//! Currency symbols in a table's amounts, such as `$2.20` and `9,00 €`.

use std::borrow::Cow;

/// Each symbol and the currency that it most often stands for.
const SYMBOLS: [(char, &str); 5] =
    [('$', "USD"), ('€', "EUR"), ('£', "GBP"), ('¥', "JPY"), ('₹', "INR")];
const SPACES: [char; 2] = [' ', '\u{a0}'];

/// The field of a signal's data that gets the currency of its symbols.
pub(crate) const CURRENCY_FIELD: &str = "currency";

/// An amount without the symbol before or after its digits, and that symbol's currency.
pub(crate) fn split_symbol(cell: &str) -> (Cow<'_, str>, Option<&'static str>) {
    let unsigned = cell.trim_start_matches(['-', '\u{2212}']);
    let sign = &cell[..cell.len() - unsigned.len()];
    for (symbol, currency) in SYMBOLS {
        if let Some(number) = unsigned.strip_prefix(symbol).or(unsigned.strip_suffix(symbol)) {
            return (format!("{sign}{}", number.trim_matches(SPACES)).into(), Some(currency));
        }
    }
    (cell.into(), None)
}
