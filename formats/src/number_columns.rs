//! Finds the columns of a table that hold amounts. Every value must be an unambiguous number, and codes stay text.

use crate::audience::snake_case;
use crate::header::Field;
use crate::values::{is_unknown_number, shortened};
use crate::{cells, numbers};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};

/// Headings with one of these words hold codes, even if all values look like numbers.
#[rustfmt::skip]
const CODE_WORDS: [&str; 27] = [
    "id", "ids", "code", "zip", "postal", "plz", "cep", "postleitzahl", "mobile", "tel", "fax", "msisdn", "whatsapp",
    "number", "no", "nr", "sku", "ean", "upc", "gtin", "isbn", "ref", "reference", "version", "release", "pin", "ip",
];
/// The same for the end of a word, as in `postcode` or `Kundennummer`.
const CODE_ENDINGS: [&str; 7] = [
    "code", "phone", "telefon", "telefono", "number", "nummer", "version",
];
/// Whole numbers can be codes under any heading, so their heading must end in one of these words.
#[rustfmt::skip]
const MEASURES: [&str; 46] = [
    "amount", "total", "subtotal", "sum", "price", "cost", "revenue", "sales", "value", "spend", "spent", "paid", "fee",
    "discount", "refund", "balance", "profit", "margin", "budget", "mrr", "arr", "ltv", "cents", "quantity", "qty", "count",
    "units", "seats", "points", "score", "rating", "weight", "duration", "days", "hours", "minutes", "seconds", "betrag",
    "preis", "umsatz", "menge", "anzahl", "montant", "prix", "importe", "precio",
];

/// Whether a heading in snake case names a code, such as an ID, a postcode or a phone number.
pub(crate) fn is_code(name: &str) -> bool {
    name.split('_').any(|word| {
        CODE_WORDS.contains(&word) || CODE_ENDINGS.iter().any(|ending| word.ends_with(ending))
    })
}

/// `unit_price` and `amount_eur` are measures, but `sales_order` is not.
fn is_measure(name: &str) -> bool {
    let (first, last) = (name.split('_').next(), name.rsplit('_').next());
    last.is_some_and(|word| MEASURES.contains(&word))
        || matches!(first, Some("amount" | "total" | "revenue" | "quantity"))
}

/// Spreadsheets show a number of twelve or more digits, such as an ID, as 1.23457E+11.
fn is_rounded(cell: &str) -> bool {
    let is_large = |number: f64| number >= 1e11;
    cells::check_digits(cell).is_err() && cell.replace(',', ".").parse().is_ok_and(is_large)
}

/// The number columns of one file.
#[derive(Debug, Default)]
pub(crate) struct NumberColumns {
    /// Each column, and whether its decimals follow a comma.
    pub columns: Vec<(usize, bool)>,
    pub notes: Vec<String>,
}

/// The results by file, since an import opens each file several times.
#[derive(Clone, Debug, Default)]
pub(crate) struct Detected(Arc<Mutex<HashMap<String, Arc<NumberColumns>>>>);

impl Detected {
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

/// What a column's values have been so far.
pub(crate) struct Candidate {
    pub index: usize,
    name: String,
    is_measure: bool,
    values: u64,
    /// The values that are numbers in some notation, perhaps with a currency symbol.
    numeric: u64,
    /// The first value that is not a number with a decimal point, and the same for a decimal comma.
    misfits: [Option<Example>; 2],
    /// The first value that needs to know the decimal mark, such as `1,250`.
    ambiguous: Option<Example>,
    has_decimals: bool,
    has_separators: bool,
}

/// A line and its value.
type Example = (u64, String);

impl Candidate {
    /// `None` for a column whose heading names a code.
    pub fn new(field: &Field, heading: &str) -> Option<Candidate> {
        let name = snake_case(heading);
        let is_id = name.ends_with("id") && !name.ends_with("paid") && name != "bid";
        if name.is_empty() || is_id || is_code(&name) || heading.contains('#') {
            return None;
        }
        Some(Candidate {
            index: field.column,
            name: heading.to_owned(),
            is_measure: is_measure(&name),
            values: 0,
            numeric: 0,
            misfits: [None, None],
            ambiguous: None,
            has_decimals: false,
            has_separators: false,
        })
    }

    pub fn see(&mut self, cell: &str, line: u64, is_workbook: bool) {
        if cell.is_empty() || is_unknown_number(cell) {
            return;
        }
        self.values += 1;
        let bare = cell.trim_matches(['$', '€', '£', '¥', '₹', ' ', '\u{a0}']);
        let is_code = matches!(bare.as_bytes(), [b'0', b'0'..=b'9', ..] | [b'+', ..])
            || !bare.ends_with(|c: char| c.is_ascii_digit())
            || (bare.contains(['e', 'E']) && !bare.contains(['.', ',', '-']))
            || is_rounded(bare);
        let mut fits =
            [false, true].map(|comma| !is_code && numbers::json(bare, Some(comma), false).is_ok());
        if fits == [true, true] {
            // No group of thousands is 0, and a workbook's own numbers have a point and no trailing zeros.
            let digits = bare.trim_start_matches('-');
            let is_native = is_workbook && bare.contains('.') && !bare.ends_with('0');
            fits = [
                !digits.starts_with("0,"),
                !(digits.starts_with("0.") || is_native),
            ];
        }
        self.numeric += u64::from(fits.contains(&true));
        let example = || (line, shortened(cell));
        for (misfit, fits) in self.misfits.iter_mut().zip(fits) {
            if !fits || bare != cell {
                misfit.get_or_insert_with(example);
            }
        }
        if fits == [true, true] && bare.contains(['.', ',']) {
            self.ambiguous.get_or_insert_with(example);
        }
        if let Some((_, end)) = bare
            .rsplit_once(['.', ','])
            .filter(|_| fits.contains(&true))
        {
            // Three digits may be a group of a phone number, and pandas ends whole numbers with .0.
            self.has_decimals |= end.len() != 3 && end != "0";
            self.has_separators |= end != "0";
        }
    }

    fn is_amount(&self) -> bool {
        self.numeric * 2 > self.values && (self.is_measure || self.has_decimals)
    }

    /// Whether decimals follow a comma, if the values allow only one answer.
    fn own_mark(&self) -> Option<bool> {
        let [point, comma] = &self.misfits;
        (point.is_some() != comma.is_some()).then_some(point.is_some())
    }

    /// The decimal mark with which all values are numbers, or a value that prevents it.
    fn mark(&self, given: Option<bool>, of_file: Option<bool>) -> Result<bool, &Example> {
        match (given.or(self.own_mark()).or(of_file), &self.misfits) {
            (None, [Some(point), Some(comma)]) => Err(point.max(comma)),
            (None, _) => self.ambiguous.as_ref().map_or(Ok(false), Err),
            (Some(comma), misfits) => misfits[usize::from(comma)].as_ref().map_or(Ok(comma), Err),
        }
    }
}

/// Chooses among columns whose values have all been seen. `decimal_comma` is the user's choice.
pub(crate) fn choose(candidates: &[Candidate], decimal_comma: Option<bool>) -> NumberColumns {
    let amounts = candidates.iter().filter(|column| column.is_amount());
    let marks = Vec::from_iter(amounts.filter_map(Candidate::own_mark));
    let of_file = marks.first().copied();
    let of_file = of_file.filter(|first| marks.iter().all(|mark| mark == first));
    let (mut found, mut names) = (NumberColumns::default(), Vec::new());
    for column in candidates {
        let name = &column.name;
        let why = match column.mark(decimal_comma, of_file) {
            Ok(comma) if column.is_amount() => {
                found.columns.push((column.index, comma));
                names.push(name.clone());
                continue;
            }
            Err((line, value)) if column.is_amount() => {
                format!("{value} on line {line} is not an unambiguous number")
            }
            _ if column.has_separators && column.numeric == column.values => {
                "its values could be codes".to_owned()
            }
            _ => continue,
        };
        found.notes.push(format!(
            "column {name:?} looks like numbers but is read as text: {why}"
        ));
    }
    if !names.is_empty() {
        let names = crate::unpack::listed(&names);
        found
            .notes
            .insert(0, format!("these columns are read as numbers: {names}"));
    }
    found
}
