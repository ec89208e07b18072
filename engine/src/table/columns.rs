//! Computes the requested columns of signals and customers.

use super::rows::{put_item_values, put_value};
use crate::convert::Unreadable;
use crate::convert::signal::signal_from_stored;
use crate::wire::field;
use prost::Message;
use sojourn_journey::data::value::Value;
use sojourn_journey::reports::marks::{Conditions, ItemSources, VariableSources, text_of};
use sojourn_paths::EXPIRED_HISTORY_PROPERTY;
use sojourn_paths::definition::matches_pattern;
use sojourn_proto::v1::{self, table_column::Kind};

/// The columns of a request, compiled. Each list pairs a column's index with what it reads.
#[derive(Default)]
pub(super) struct Columns<'a> {
    sources: VariableSources,
    /// The column index of each of `sources`. `texts` holds their values for the current signal.
    values: Vec<usize>,
    texts: Vec<String>,
    items: ItemSources,
    conditions: Conditions,
    condition_types: Vec<(usize, &'a [String])>,
    pub variables: Vec<(usize, &'a str)>,
    pub attributes: Vec<(usize, &'a str)>,
    pub splits: Vec<(usize, &'a v1::TableSplit)>,
    /// The column that marks the records which have lost history to retention.
    pub expired_history: Option<usize>,
}

impl<'a> Columns<'a> {
    pub fn compile(columns: &'a [v1::TableColumn]) -> Result<Columns<'a>, Unreadable> {
        let mut found = Columns::default();
        let mut sources = Vec::new();
        let mut conditions = Vec::new();
        let mut items = Vec::new();
        for (index, column) in columns.iter().enumerate() {
            match &column.kind {
                Some(Kind::Value(text)) => {
                    sources.push(("", text.as_str()));
                    found.values.push(index);
                }
                Some(Kind::Condition(condition)) => {
                    conditions.push((index as u32, "", condition.expression.as_str()));
                    found.condition_types.push((index, &condition.types));
                }
                Some(Kind::Item(item)) => {
                    items.push((index, item.list.as_str(), item.field.as_str()))
                }
                Some(Kind::Variable(name)) => found.variables.push((index, name)),
                Some(Kind::Attribute(name)) if name == EXPIRED_HISTORY_PROPERTY => {
                    found.expired_history = Some(index);
                }
                Some(Kind::Attribute(name)) => found.attributes.push((index, name)),
                Some(Kind::Split(split)) => found.splits.push((index, split)),
                None => {
                    return Err(invalid_column_error("a column is of an unknown kind".to_owned()));
                }
            }
        }
        found.texts.resize(sources.len(), String::new());
        found.sources = VariableSources::read(sources).map_err(invalid_column_error)?;
        found.conditions = Conditions::read(conditions).map_err(invalid_column_error)?;
        found.items = ItemSources::read(items).map_err(invalid_column_error)?;
        Ok(found)
    }

    /// Whether any column reads the data of signals.
    fn reads_signals(&self) -> bool {
        !self.values.is_empty() || !self.items.is_empty() || !self.condition_types.is_empty()
    }

    /// Evaluates the signal columns for an encoded `v1::Signal`, and appends their values to `to`.
    pub fn evaluate_signal(&mut self, signal: &[u8], to: &mut Vec<u8>) -> Result<(), Unreadable> {
        if !self.reads_signals() {
            return Ok(());
        }

        let unreadable = |why| Unreadable { what: "the data of a signal", why };
        self.texts.iter_mut().for_each(String::clear);
        let data = field(signal, 6)?.bytes;
        self.sources.read_fields(data, &mut self.texts).map_err(unreadable)?;

        let kind = if self.condition_types.is_empty() { "" } else { field(signal, 3)?.text()? };
        let mut conditions = self
            .condition_types
            .iter()
            .filter(|(_, types)| types.iter().any(|pattern| matches_pattern(pattern, kind)))
            .peekable();
        if self.sources.has_expressions() || !self.items.is_empty() || conditions.peek().is_some() {
            let whole = v1::Signal::decode(signal).map_err(|e| unreadable(e.to_string()))?;
            let whole = signal_from_stored(whole)?;
            self.sources.evaluate(&whole, &mut self.texts);
            self.items.for_each_field(&whole, |column, texts| put_item_values(to, column, &texts));
            for (column, _) in conditions {
                if self.conditions.is_met(*column as u32, &whole) {
                    put_value(to, *column, "true");
                }
            }
        }

        for (column, text) in self.values.iter().zip(&self.texts) {
            put_value(to, *column, text);
        }
        Ok(())
    }
}

/// Appends the value of an attribute or variable.
pub(super) fn put_stored_value(to: &mut Vec<u8>, column: usize, value: Value) {
    let text = match value {
        Value::Timestamp(_) | Value::Duration(_) => value.to_text(),
        value => text_of(value),
    };
    put_value(to, column, &text);
}

fn invalid_column_error(why: String) -> Unreadable {
    Unreadable { what: "the columns of a report", why }
}
