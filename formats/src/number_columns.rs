//! Finds the columns of a table that hold amounts. The heading must name an amount, and the
//! column's own values must leave no doubt about their format.

use crate::audience::snake_case;
use crate::currencies::split_symbol;
use crate::header::Field;
use crate::numbers;
use crate::values::{excerpt_for_error, is_missing_number_placeholder};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

/// Headings with one of these words hold codes, even if all values look like numbers.
#[rustfmt::skip]
const IDENTIFIER_HEADING_WORDS: [&str; 27] = [
    "id", "ids", "code", "zip", "postal", "plz", "cep", "postleitzahl", "mobile", "tel", "fax", "msisdn", "whatsapp",
    "number", "no", "nr", "sku", "ean", "upc", "gtin", "isbn", "ref", "reference", "version", "release", "pin", "ip",
];
/// Word endings that also indicate a code, as in `postcode` or `Kundennummer`.
const CODE_COLUMN_SUFFIXES: [&str; 7] =
    ["code", "phone", "telefon", "telefono", "number", "nummer", "version"];
/// Words that mark a column as an amount when they end its heading. Numeric values alone are not
/// enough, because they could be codes, versions or lists.
#[rustfmt::skip]
const MEASURE_WORDS: [&str; 54] = [
    "amount", "total", "subtotal", "sum", "price", "cost", "revenue", "sales", "value", "spend", "spent", "paid", "fee",
    "discount", "refund", "balance", "profit", "margin", "budget", "mrr", "arr", "ltv", "cents", "quantity", "qty", "count",
    "units", "seats", "points", "score", "rating", "weight", "duration", "days", "hours", "minutes", "seconds", "betrag",
    "preis", "umsatz", "menge", "anzahl", "montant", "prix", "importe", "precio", "wert", "summe", "valor", "tax", "taxes",
    "shipping", "bid", "rate",
];

/// Whether a heading in snake case names a code, such as an ID, a postcode or a phone number.
pub(crate) fn is_code_heading(name: &str) -> bool {
    let is_code_word = |word: &str| {
        let has_ending = CODE_COLUMN_SUFFIXES.iter().any(|ending| word.ends_with(ending));
        IDENTIFIER_HEADING_WORDS.contains(&word) || (has_ending && word != "conversion")
    };
    // `reference_price` is an amount, but `revenue_code` and `phone_value` are not.
    match name.rsplit('_').next() {
        Some(last) if !["value", "wert", "valor"].contains(&last) && is_measure_heading(name) => {
            is_code_word(last)
        }
        _ => name.split('_').any(is_code_word),
    }
}

/// `unit_price`, `amount_eur` and `cost_per_click` are measures, but `sales_order` is not.
pub(crate) fn is_measure_heading(name: &str) -> bool {
    let name = name.split_once("_per_").map_or(name, |(measure, _)| measure);
    let first = name.split('_').next();
    let last = name.rsplit('_').next();
    last.is_some_and(|word| MEASURE_WORDS.contains(&word))
        || matches!(first, Some("amount" | "total" | "revenue" | "quantity"))
}

/// Whether spaces, apostrophes or underscores separate anything but thousands, as in `5'30`.
fn has_irregular_digit_groups(cell: &str) -> bool {
    let groups = cell.trim_start_matches(['-', '\u{2212}']).split(numbers::GROUP_SEPARATORS);
    let mut lengths = groups.map(|group| group.bytes().take_while(u8::is_ascii_digit).count());
    cell.contains(numbers::GROUP_SEPARATORS)
        && (lengths.next() > Some(3) || lengths.any(|length| length != 3))
}

/// Spreadsheets show a number of twelve or more digits, such as an ID, as 1.23457E+11.
fn is_rounded_number(cell: &str) -> bool {
    let is_large = |number: f64| number >= 1e11;
    cell.contains('+') && cell.replace(',', ".").parse().is_ok_and(is_large)
}

/// The number columns of one file.
#[derive(Debug, Default)]
pub(crate) struct NumberColumns {
    /// Each column, and whether its decimals follow a comma.
    pub columns: Vec<(usize, bool)>,
    /// Their names as a list in a sentence, if there are any.
    pub names: Option<String>,
    /// Those of the columns that have currency symbols.
    pub with_symbols: Vec<usize>,
    pub notes: Vec<String>,
}

/// The results by file, since an import opens each file several times.
#[derive(Clone, Debug, Default)]
pub(crate) struct DetectionCache(Arc<Mutex<HashMap<String, Arc<NumberColumns>>>>);

impl DetectionCache {
    pub fn get_or_detect<E>(
        &self,
        file: &str,
        detect: impl FnOnce() -> Result<NumberColumns, E>,
    ) -> Result<Arc<NumberColumns>, E> {
        let mut files = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(found) = files.get(file) {
            return Ok(found.clone());
        }
        let found = Arc::new(detect()?);
        files.insert(file.to_owned(), found.clone());
        Ok(found)
    }
}

/// Statistics about a column that may hold amounts, collected row by row.
pub(crate) struct CandidateColumn {
    pub index: usize,
    name: String,
    is_measure: bool,
    values: u64,
    /// The values that are numbers in some notation, perhaps with a currency symbol.
    numeric: u64,
    /// The first value that is not a number with a decimal point, and the same for a decimal comma.
    misfits: [Option<ExampleCell>; 2],
    /// The first value whose meaning depends on the decimal separator, such as `1,250`.
    ambiguous: Option<ExampleCell>,
    has_separators: bool,
    has_symbols: bool,
    /// The first value whose currency differs from that of another amount in its row.
    other_currency: Option<ExampleCell>,
}

/// A line and its value.
type ExampleCell = (u64, String);

impl CandidateColumn {
    /// `None` for a column whose heading names a code and no amount.
    pub fn new(field: &Field, heading: &str) -> Option<CandidateColumn> {
        let name = snake_case(heading);
        let is_id = name.ends_with("id")
            && !name.ends_with("paid")
            && name.rsplit('_').next() != Some("bid");
        let names_code = is_id || is_code_heading(&name) || heading.contains('#');
        if name.is_empty() || (names_code && !is_measure_heading(&name)) {
            return None;
        }
        Some(CandidateColumn {
            index: field.column,
            name: heading.to_owned(),
            is_measure: is_measure_heading(&name) && !names_code,
            values: 0,
            numeric: 0,
            misfits: [None, None],
            ambiguous: None,
            has_separators: false,
            has_symbols: false,
            other_currency: None,
        })
    }

    /// `row_currency` is the first currency among the row's amounts so far.
    pub fn observe(&mut self, cell: &str, line: u64, row_currency: &mut Option<&'static str>) {
        if cell.is_empty() || is_missing_number_placeholder(cell) {
            return;
        }
        self.values += 1;

        let (bare, currency) = split_symbol(cell);
        let bare = &*bare;
        let is_code = matches!(bare.as_bytes(), [b'0', b'0'..=b'9', ..] | [b'+', ..])
            || !bare.ends_with(|c: char| c.is_ascii_digit())
            || (bare.contains(['e', 'E']) && !bare.contains(['.', ',', '-']))
            || has_irregular_digit_groups(bare)
            || is_rounded_number(bare);
        let mut fits = [false, true]
            .map(|comma| !is_code && numbers::to_json(bare, Some(comma), false).is_ok());
        if fits == [true, true] {
            // In `0,125` or `0.125`, the separator must be decimal, because a thousands separator
            // never follows a lone 0.
            let digits = bare.trim_start_matches('-');
            fits = [!digits.starts_with("0,"), !digits.starts_with("0.")];
        }

        self.numeric += u64::from(fits.contains(&true));
        let example = || (line, excerpt_for_error(cell));
        for (misfit, fits) in self.misfits.iter_mut().zip(fits) {
            if !fits {
                misfit.get_or_insert_with(example);
            }
        }
        if fits == [true, true] && bare.contains(['.', ',']) {
            self.ambiguous.get_or_insert_with(example);
        }
        if let Some(currency) = currency.filter(|_| self.is_measure) {
            self.has_symbols = true;
            if *row_currency.get_or_insert(currency) != currency {
                self.other_currency.get_or_insert_with(example);
            }
        }
        // pandas ends whole numbers with .0.
        self.has_separators |= bare.contains(['.', ',']) && !bare.ends_with(".0");
    }

    fn is_amount(&self) -> bool {
        self.is_measure && self.numeric * 2 > self.values
    }

    /// Returns `true` if the column uses a decimal comma and `false` for a point. The error is an
    /// invalid or ambiguous value.
    fn uses_decimal_comma(
        &self,
        given: Option<bool>,
        is_workbook: bool,
    ) -> Result<bool, &ExampleCell> {
        match (given, &self.misfits, &self.ambiguous) {
            (Some(comma), misfits, _) => {
                misfits[usize::from(comma)].as_ref().map_or(Ok(comma), Err)
            }
            (None, [Some(point), Some(comma)], _) => Err(point.max(comma)),
            (None, [None, None], Some(value)) => Err(value),
            // A workbook's numeric cells are converted with a decimal point, so they cannot
            // disambiguate a text cell such as 125.000.
            (None, [None, _], Some(value)) if is_workbook => Err(value),
            (None, [point, _], _) => Ok(point.is_some()),
        }
    }
}

/// Chooses among columns whose values have all been seen. `decimal_comma` is the user's choice.
pub(crate) fn choose_number_columns(
    candidates: &[CandidateColumn],
    decimal_comma: Option<bool>,
    is_workbook: bool,
) -> NumberColumns {
    let mut found = NumberColumns::default();
    let mut names = Vec::new();
    for column in candidates {
        let name = &column.name;
        let why = match column.uses_decimal_comma(decimal_comma, is_workbook) {
            Ok(_) if let Some((line, value)) = &column.other_currency => {
                format!("{value} on line {line} is not in the currency of the row's first amount")
            }
            Ok(comma) if column.is_amount() => {
                found.columns.push((column.index, comma));
                found.with_symbols.extend(column.has_symbols.then_some(column.index));
                names.push(name.clone());
                continue;
            }
            Err((line, value)) if column.is_amount() => {
                format!("{value} on line {line} is not an unambiguous number")
            }
            _ if column.has_separators && column.numeric == column.values => {
                "its heading does not name an amount, so its values could be codes".to_owned()
            }
            _ => continue,
        };
        found.notes.push(format!("column {name:?} looks like numbers but is read as text: {why}"));
    }

    found.names = (!names.is_empty()).then(|| crate::unpack::format_names(&names));
    found
}
