//! Resolves a mapping against a table's header, which is the first row that has every mapped column.

use super::consent::address_channel;
use super::mapping::Mapping;
use super::stages::{self, StageColumn};
use super::table::Preamble;
use super::table::header::{Fit, SplitRow};
use super::whole_numbers::IdColumn;
use super::{OpenError, ReadSettings};
use crate::problems::Problems;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use unicode_normalization::UnicodeNormalization as _;

pub(super) struct Header {
    pub separator: u8,
    pub columns: ResolvedColumns,
    /// Its place among the rows of the preamble.
    pub index: usize,
}

/// A mapping whose column names have been resolved to indices.
pub(super) struct ResolvedColumns {
    pub names: Vec<String>,
    /// Whether any data key was changed from the file's capitalisation to the mapping's.
    pub respelled: bool,
    /// The number of columns without a heading.
    pub nameless: usize,
    pub id: Option<usize>,
    pub time: Option<usize>,
    pub time_of_day: Option<usize>,
    pub kind: Option<usize>,
    pub stages: Vec<StageColumn>,
    pub customer: Vec<usize>,
    /// The columns of `customer` and `id`.
    pub ids: Vec<IdColumn>,
    pub data: Vec<Field>,
    pub attributes: Vec<Field>,
    /// The columns of a membership, by their names in the mapping.
    pub membership: BTreeMap<String, usize>,
}

pub(super) struct Field {
    pub column: usize,
    /// `"name":`, as it is written into the data.
    pub key: String,
    pub form: CellType,
    /// Whether the mapping sets the type explicitly, as in `amount:number`.
    pub is_typed: bool,
    /// For a column that was detected to hold numbers: whether its decimals follow a comma.
    pub decimal_comma: Option<bool>,
}

/// The data type that a cell is parsed as.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum CellType {
    Text,
    Number,
    Time,
    Date,
    Json,
}

/// The type suffixes that a column name can have in a mapping.
pub(super) const TYPE_SUFFIXES: [(&str, CellType); 4] = [
    (":text", CellType::Text),
    (":number", CellType::Number),
    (":time", CellType::Time),
    (":date", CellType::Date),
];

pub(super) fn unreadable_error(why: impl std::fmt::Display) -> OpenError {
    OpenError::File(format!("the header line cannot be read: {why}"))
}

impl Header {
    /// Reads up to the end of the header.
    pub fn find(preamble: &mut Preamble, mapping: &ReadSettings) -> Result<Header, OpenError> {
        let fit = |row: &SplitRow| {
            let Ok(names) = &row.names else {
                return Fit::Possible((0, Reverse(row.index), 0));
            };
            if ResolvedColumns::new(names.clone(), mapping).is_ok() {
                return Fit::Certain;
            }

            // If no row fits, the error is that of the first row with several cells.
            match names.iter().filter(|name| !name.is_empty()).count() {
                0 => Fit::No,
                filled => Fit::Possible((filled.min(2), Reverse(row.index), filled)),
            }
        };

        let found = preamble.read_header(mapping.separator, fit).map_err(unreadable_error)?;
        let Some(SplitRow { index, separator, names }) = found else {
            let text = "the file is empty, expected a header line with the column names";
            return Err(OpenError::File(text.to_owned()));
        };
        let names = names.map_err(unreadable_error)?;
        let columns = ResolvedColumns::new(names, mapping).map_err(OpenError::Mapping)?;
        Ok(Header { separator, columns, index })
    }
}

/// Strips the quotes that the CSV parser leaves in a cell when a space precedes the opening quote.
pub(super) fn strip_quotes(text: &str) -> Option<&str> {
    let inner = text.strip_prefix('"')?.strip_suffix('"')?;
    (!inner.contains('"')).then(|| inner.trim())
}

/// The separator's name for error messages.
pub(super) fn separator_name(separator: u8) -> String {
    match separator {
        b',' => "comma".to_owned(),
        b';' => "semicolon".to_owned(),
        b'\t' => "tab".to_owned(),
        other => format!("{:?}", char::from(other)),
    }
}

/// Finds the one column with this name, falling back to a case-insensitive match. `key` is the flag
/// to mention in errors.
pub(super) fn find_column_index(names: &[String], key: &str, name: &str) -> Result<usize, String> {
    let columns = |same: &dyn Fn(&str) -> bool| -> Vec<usize> {
        (0..names.len()).filter(|at| same(&names[*at])).collect()
    };
    let mut found = columns(&|other| other == name);
    if found.is_empty() {
        let small = name.trim().nfc().collect::<String>().to_lowercase();
        found = columns(&|other| other.to_lowercase() == small);
    }

    match found[..] {
        [column] => Ok(column),
        [] => {
            let value = names.iter().find(|name| name.starts_with(|c: char| c.is_ascii_digit()));
            let hint = value.map_or_else(String::new, |value| {
                format!("; if {value:?} is a value, the file is missing its header line")
            });
            Err(format!(
                "--{key} names the column {name:?}, which does not exist; the columns are {}{hint}",
                names.join(", ")
            ))
        }
        [first, second, ..] => Err(format!(
            "--{key} names the column {name:?}, and two columns have the same name ({} and {}); rename one of them",
            first + 1,
            second + 1
        )),
    }
}

/// Removes `:text` or `:number` from the names of a mapping's customer and ID columns, and returns
/// them in that order.
pub(super) fn strip_id_type_suffixes(
    mapping: &mut Mapping,
    names: &[String],
) -> Vec<Option<CellType>> {
    let customer = mapping.customer.iter_mut().map(|i| &mut i.value);
    let take = |name: &mut String| {
        let is_its = |(ending, form): &&(&str, CellType)| {
            matches!(form, CellType::Text | CellType::Number) && name.ends_with(ending)
        };
        let (ending, form) = TYPE_SUFFIXES.iter().find(is_its)?;
        find_column_index(names, "", name).is_err().then(|| {
            name.truncate(name.len() - ending.len());
            *form
        })
    };
    customer.chain(&mut mapping.id).map(take).collect()
}

impl ResolvedColumns {
    fn new(names: Vec<String>, mapping: &ReadSettings) -> Result<ResolvedColumns, String> {
        let mut mapping = mapping.clone();
        let id_forms = strip_id_type_suffixes(&mut mapping, &names);
        let mapping = &mapping;

        let mut problems = Problems::default();
        let mut find = |key: &str, name: &str| problems.check(find_column_index(&names, key, name));
        let mut one = |key: &str, name: &Option<String>| find(key, name.as_ref()?);
        let id = one("id", &mapping.id);
        let time = one("time", &mapping.time);
        let time_of_day = one("time-of-day", &mapping.time_of_day);
        let kind = one("type", &mapping.kind);
        let customer =
            Vec::from_iter(mapping.customer.iter().filter_map(|i| find("customer", &i.value)));

        let mut membership = BTreeMap::new();
        for (key, name) in mapping.membership.mapped() {
            membership.extend(find(key, name).map(|column| (name.to_owned(), column)));
        }

        let stages = problems.check(stages::resolve_stage_columns(&names, &mapping.stage_columns));
        let has_no_stages = stages.as_ref().is_some_and(Vec::is_empty);
        let stages = stages.unwrap_or_default();
        if mapping.kind.is_none() && mapping.constant.is_none() && has_no_stages {
            let has_addresses = names.iter().any(|name| address_channel(name).is_some());
            let hint = if has_addresses {
                "; for a list of contacts, use `sojourn customer import`"
            } else {
                ""
            };
            problems.add(format!(
                "the signal type is not mapped; add --type COLUMN, --type-const TYPE or --stage-column COLUMN (the columns are {}){hint}",
                names.join(", ")
            ));
        }

        if mapping.customer.is_empty() {
            problems.add(format!(
                "the customer is not mapped; add --customer NAME=COLUMN (the columns are {})",
                names.join(", ")
            ));
        }

        // If the file and the mapping capitalise names differently, unlisted columns follow the
        // mapping too, as journeys will expect.
        let case = LetterCase::shared_by(mapping)
            .filter(|_| !mapping.columns().all(|c| names.iter().any(|n| n == c)));
        let spelled = |name: &str| case.map_or(name.to_owned(), |case| case.apply(name));

        let mut listed = |key: &str, list: &[String], form: CellType| {
            problems.check(resolve_listed_fields(&names, key, list, form)).unwrap_or_default()
        };
        let attributes = listed("attributes", &mapping.attributes, CellType::Text);
        let mut data = listed("data-json", &mapping.data_json, CellType::Json);
        let has = |fields: &[Field], column: usize| fields.iter().any(|f| f.column == column);
        let texts = match &mapping.data {
            Some(list) => listed("data", list, CellType::Text),
            None => (0..names.len())
                .filter(|c| {
                    id != Some(*c)
                        && time != Some(*c)
                        && time_of_day != Some(*c)
                        && kind != Some(*c)
                        && !customer.contains(c)
                        && !stages.iter().any(|stage| stage.column == *c)
                        && !has(&attributes, *c)
                })
                .map(|c| build_field(c, &spelled(&names[c]), CellType::Text))
                .collect(),
        };
        let texts: Vec<Field> = texts.into_iter().filter(|f| !has(&data, f.column)).collect();
        data.extend(texts);
        data.sort_by_key(|f| f.column);
        problems.check(check_distinct_keys(&data, &names));
        problems.finish()?;

        let differs = |field: &Field| spelled(&names[field.column]) != names[field.column];
        let respelled = mapping.data.is_none() && data.iter().any(differs);
        let ids = Vec::from_iter(customer.iter().copied().chain(id).zip(id_forms));
        Ok(ResolvedColumns {
            ids: IdColumn::from_mapped_columns(&ids, &names)?,
            id,
            time,
            time_of_day,
            kind,
            stages,
            customer,
            data,
            attributes,
            membership,
            respelled,
            nameless: names.iter().filter(|name| name.is_empty()).count(),
            names,
        })
    }
}

/// Finds the columns that the option `key` lists. They keep the mapping's spelling, so that
/// journeys find them however the file capitalises them.
fn resolve_listed_fields(
    names: &[String],
    key: &str,
    list: &[String],
    form: CellType,
) -> Result<Vec<Field>, String> {
    list.iter()
        .map(|name| {
            let typed = TYPE_SUFFIXES
                .iter()
                .find_map(|(ending, form)| Some((name.strip_suffix(ending)?, *form)))
                .filter(|_| form == CellType::Text && !names.contains(name));
            let is_typed = typed.is_some() || form != CellType::Text;
            let (name, form) = typed.unwrap_or((name, form));
            find_column_index(names, key, name)
                .map(|column| Field { is_typed, ..build_field(column, name, form) })
        })
        .collect()
}

/// Fails if two named columns would be stored under the same key.
fn check_distinct_keys(data: &[Field], names: &[String]) -> Result<(), String> {
    for (at, one) in data.iter().enumerate() {
        let same = |other: &&Field| other.key == one.key && other.column != one.column;
        if let Some(other) = data[at..].iter().find(same)
            && !names[one.column].is_empty()
        {
            return Err(format!(
                "two columns have the same name, {:?} ({} and {}), and one of them would be lost; rename one, or \
                 choose the columns with --data",
                names[one.column],
                one.column + 1,
                other.column + 1
            ));
        }
    }
    Ok(())
}

/// The capitalisation style of column names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LetterCase {
    /// `town`
    Lower,
    /// `TOWN`
    Upper,
    /// `Town`
    Capitalised,
}

impl LetterCase {
    /// The style that all of the mapping's column names share, if any.
    fn shared_by(mapping: &Mapping) -> Option<LetterCase> {
        [LetterCase::Lower, LetterCase::Upper, LetterCase::Capitalised]
            .into_iter()
            .find(|case| mapping.columns().all(|name| case.apply(name) == name))
    }

    fn apply(self, name: &str) -> String {
        match self {
            LetterCase::Lower => name.to_lowercase(),
            LetterCase::Upper => name.to_uppercase(),
            LetterCase::Capitalised => {
                let mut signs = name.chars();
                signs.next().into_iter().flat_map(char::to_uppercase).chain(signs).collect()
            }
        }
    }
}

fn build_field(column: usize, name: &str, form: CellType) -> Field {
    Field {
        column,
        key: format!("{}:", serde_json::Value::from(name)),
        form,
        is_typed: false,
        decimal_comma: None,
    }
}
