//! Splits a cell into the items of a list, such as tags.

use super::profile::is_missing;
use crate::values::{excerpt_for_error, to_nfc};
use serde_json::Value;
use sojourn_journey::data::list::{check_item, split_items_at};

/// The separators that a column can use. The later one wins a tie: HubSpot's items can contain
/// commas, and Shopify's can contain bars.
const ITEM_SEPARATORS: [char; 3] = ['|', ',', ';'];
/// The fields that can hold an item's text, if it is a JSON object.
const ITEM_NAME_FIELDS: [&str; 4] = ["name", "tag", "label", "title"];

/// How often each of [`ITEM_SEPARATORS`] occurs in a column. A column has one separator, so that
/// its items can contain the others.
#[derive(Default)]
pub(super) struct SeparatorDetector {
    cell_counts: [usize; 3],
    /// The first cell with each separator, and its line.
    examples: [Option<(String, u64)>; 3],
}

impl SeparatorDetector {
    pub fn observe(&mut self, cell: &str, line: u64) {
        if !cell.contains(ITEM_SEPARATORS) || strip_brackets(cell).is_some() {
            return;
        }
        let is_quoted = cell.matches('"').count().is_multiple_of(2);
        for (index, separator) in ITEM_SEPARATORS.into_iter().enumerate() {
            let mut unquoted = cell.split('"').step_by(if is_quoted { 2 } else { 1 });
            if unquoted.any(|text| text.contains(separator)) {
                self.cell_counts[index] += 1;
                self.examples[index].get_or_insert_with(|| (excerpt_for_error(cell), line));
            }
        }
    }

    pub fn separator(&self) -> char {
        let counted = ITEM_SEPARATORS.into_iter().zip(self.cell_counts);
        let commonest = counted.filter(|(_, count)| *count > 0).max_by_key(|(_, count)| *count);
        commonest.map_or(',', |(separator, _)| separator)
    }

    /// Warns if the column also contains a separator other than its own.
    pub fn ambiguity_note(&self, heading: &str) -> Option<String> {
        let separator = self.separator();
        let (other, (cell, line)) = ITEM_SEPARATORS
            .into_iter()
            .zip(&self.examples)
            .filter(|(other, _)| *other != separator)
            .find_map(|(other, example)| Some((other, example.as_ref()?)))?;
        Some(format!(
            "column {heading:?} is split at \"{separator}\", so the \"{other}\" in {cell} on line {line} is part of an \
             item; if that is wrong, use one separator throughout, and put quotes around items that contain another"
        ))
    }
}

/// The items of a cell, trimmed and without empty ones.
pub(super) fn parse_items(cell: &str, separator: char) -> Result<Vec<String>, String> {
    let cell = cell.trim();
    // These placeholders are also plausible tags.
    if is_missing(cell) && !matches!(cell, "NA" | "none") {
        return Ok(Vec::new());
    }

    let items = match (serde_json::from_str::<Value>(cell), strip_brackets(cell)) {
        (Ok(Value::Array(values)), _) => values.iter().map(item_text_from_json).collect(),
        (Ok(Value::Object(fields)), _) => fields.is_empty().then(Vec::new),
        (_, Some(inner)) if !inner.starts_with(['{', '[']) => {
            Some(split_items_at(inner, |c| c == ',', &['"', '\'']))
        }
        _ if starts_like_array(cell) => None,
        _ => Some(split_items_at(cell, |c| c == separator || c == '\n', &['"'])),
    };
    let items: Vec<String> =
        items.ok_or_else(|| format!("{} is not a list of names", excerpt_for_error(cell)))?;

    let trimmed = items.iter().map(|item| item.trim()).filter(|item| !item.is_empty());
    trimmed.map(|item| check_item(item).map(|()| to_nfc(item).into_owned())).collect()
}

/// Whether a cell starts like an array of texts in JSON or Python.
pub(super) fn starts_like_text_array(cell: &str) -> bool {
    cell.strip_prefix('[').is_some_and(|rest| rest.trim_start().starts_with(['"', '\'']))
}

fn starts_like_array(cell: &str) -> bool {
    starts_like_text_array(cell) || cell.starts_with("[{")
}

/// The inside of an array as JSON, Python or SQL writes it. `[EU] shop, [US]` is not one.
fn strip_brackets(cell: &str) -> Option<&str> {
    [('[', ']'), ('{', '}')].into_iter().find_map(|(open, close)| {
        let inner = cell.strip_prefix(open)?.strip_suffix(close)?;
        (starts_like_array(cell) || !inner.contains(close)).then_some(inner)
    })
}

fn item_text_from_json(value: &Value) -> Option<String> {
    match value {
        Value::Null => Some(String::new()),
        Value::String(text) => Some(text.clone()),
        Value::Bool(_) | Value::Number(_) => Some(value.to_string()),
        Value::Object(fields) => {
            let name = ITEM_NAME_FIELDS.into_iter().find_map(|name| fields.get(name)?.as_str());
            name.map(str::to_owned)
        }
        Value::Array(_) => None,
    }
}
