//! What a table's rows reveal about its columns: amounts and order numbers.

use super::CsvRows;
use crate::currencies::split_symbol;
use crate::header::{CellType, Field, ResolvedColumns};
use crate::number_columns::{CandidateColumn, NumberColumns, choose_number_columns};
use crate::order_items::{RepeatedOrderDetector, order_column};
use crate::orders::columns::currency_column;
use sojourn_types::Signal;

/// The column of order numbers, unless the mapping has an ID or uses that column for something
/// else.
pub(super) fn track_order_column(
    columns: &ResolvedColumns,
) -> Option<(usize, RepeatedOrderDetector)> {
    let is_free =
        |n| columns.id.is_none() && !columns.customer.contains(&n) && columns.kind != Some(n);
    let column = order_column(&columns.names, is_free)?;
    Some((column, RepeatedOrderDetector::new(&columns.names[column], true)))
}

impl CsvRows {
    pub(super) fn observe_order(&mut self, signal: Option<&Signal>) {
        let line = self.line();
        if let Some((column, orders)) = &mut self.orders
            && let Some(signal) = signal
        {
            let order = self.rows.record.get(*column).unwrap_or_default();
            orders.observe(order.trim_ascii(), signal, line);
        }
    }

    pub fn order_items(&self) -> Option<&RepeatedOrderDetector> {
        self.orders.as_ref().map(|(_, orders)| orders)
    }

    /// Finds the data columns that hold numbers, by reading to the end of the table or to the first
    /// read error.
    pub fn detect_number_columns(&mut self, text_columns: &[String]) -> NumberColumns {
        let is_text = |field: &&Field| {
            let is_declined = text_columns.contains(&self.columns.names[field.column]);
            !field.is_typed && field.form == CellType::Text && !is_declined
        };
        let texts = self.columns.data.iter().filter(is_text);
        let mut candidates =
            Vec::from_iter(texts.filter_map(|field| {
                CandidateColumn::new(field, &self.columns.names[field.column])
            }));
        while !candidates.is_empty() && self.advance() == Ok(true) {
            if self.check_width().is_err() {
                continue;
            }
            let mut currency = None;
            for candidate in &mut candidates {
                if let Ok(text) = self.cell_value(candidate.index) {
                    candidate.observe(&text, self.line(), &mut currency);
                }
            }
        }
        choose_number_columns(&candidates, self.mapping.decimal_comma, self.is_workbook)
    }

    pub fn apply_number_columns(&mut self, found: &NumberColumns) {
        for field in &mut self.columns.data {
            let column = found.columns.iter().find(|(index, _)| *index == field.column);
            field.decimal_comma = column.map(|(_, comma)| *comma);
        }
        if currency_column(&self.columns.names).is_none() {
            self.symbol_columns.clone_from(&found.with_symbols);
        }
        if let Some(names) = &found.names {
            self.notes.add_routine("these columns are read as numbers", names.clone());
        }
        found.notes.iter().for_each(|note| self.notes.add(note));
    }

    /// The currency of the first symbol in these columns of the current row.
    pub(super) fn symbol_currency(
        &self,
        columns: impl IntoIterator<Item = usize>,
    ) -> Option<&'static str> {
        columns.into_iter().find_map(|column| split_symbol(&self.cell_value(column).ok()?).1)
    }

    /// Whether [`CsvRows::apply_number_columns`] made the column with this heading a number column.
    pub fn is_number_column(&self, heading: &str) -> bool {
        let ResolvedColumns { data, names, .. } = &self.columns;
        data.iter().any(|field| field.decimal_comma.is_some() && names[field.column] == heading)
    }
}
