//! Writes cases to a log, converting the table's names and columns to those of the log.

use super::customers::Customer;
use super::records::Records;
use super::source::{Column, TableRequirements};
use sojourn_engine::table::rows::{SHARED_SIGNAL_COLUMN, Values};
use sojourn_paths::{Activity, CaseId, CaseRows, Ending, LogBuilder};
use std::collections::BTreeSet;

/// A log's columns in its own order: those of events, and then those of customers.
pub(super) fn partition_columns(columns: &BTreeSet<Column>) -> (Vec<&Column>, Vec<&Column>) {
    columns.iter().partition(|column| !column.is_constant())
}

pub(super) struct LogWriter<'a> {
    pub log: &'a mut LogBuilder,
    pub needs: &'a TableRequirements,
    pub names: &'a [String],
    /// The case that is being written.
    pub rows: CaseRows,
    pub ending: Ending,
    /// The log's columns that belong to events.
    pub event_columns: Vec<&'a Column>,
    /// The log's column for each of the table's.
    columns: Vec<Option<usize>>,
    /// The log's activity for each of the table's names that has been used.
    activities: Vec<Option<Activity>>,
    constants: Vec<u32>,
    /// The table's index of [`Column::expired_history`].
    expired_column: Option<usize>,
    /// The time of the newest value in each of the events' columns.
    times: Vec<i64>,
}

impl<'a> LogWriter<'a> {
    pub fn new(
        log: &'a mut LogBuilder,
        records: &'a Records,
        needs: &'a TableRequirements,
        columns: &'a BTreeSet<Column>,
    ) -> LogWriter<'a> {
        let (events, constants) = partition_columns(columns);
        let position = |column| events.iter().chain(&constants).position(|c| *c == column);
        LogWriter {
            log,
            needs,
            names: &records.names,
            rows: CaseRows::default(),
            ending: Ending::Unknown,
            columns: needs.columns.iter().map(position).collect(),
            activities: vec![None; records.names.len()],
            constants: vec![0; constants.len()],
            expired_column: needs.index(&Column::expired_history()),
            times: vec![i64::MIN; events.len()],
            event_columns: events,
        }
    }

    /// Returns the activity of one of the table's names. A reserved name has none, and is left out
    /// as in a file.
    pub fn activity(&mut self, name: usize) -> Option<Activity> {
        if self.activities[name].is_none() {
            self.activities[name] = self.log.intern_activity(&self.names[name]).ok();
        }
        self.activities[name]
    }

    /// Shows one of the table's names as another, and lets queries use both.
    pub fn rename(&mut self, from: usize, to: usize) {
        self.activities[from] = self.activity(to);
        if let Some(activity) = self.activities[from] {
            self.log.add_alias(activity, &self.names[from]);
        }
    }

    pub fn start_case(&mut self) {
        self.rows.start_case(self.event_columns.len());
        self.times.fill(i64::MIN);
        self.ending = Ending::Unknown;
    }

    /// Adds values to the current signal.
    pub fn set_signal_values(&mut self, mut values: Values<'_>) {
        if self.event_columns.is_empty() {
            return;
        }
        while let Some((column, text)) = values.next_selected(|column| self.column(column)) {
            self.rows.set(column, self.log.intern_value(text));
        }
    }

    /// Sets a field of the current signal, if the log has a column for it.
    pub fn set_field(&mut self, name: &str, text: &str) {
        if let Some(column) = self.field_column(name) {
            self.rows.set(column, self.log.intern_value(text));
        }
    }

    /// Removes a field from the current signal.
    pub fn clear_field(&mut self, name: &str) {
        if let Some(column) = self.field_column(name) {
            self.rows.clear(column);
        }
    }

    fn field_column(&self, name: &str) -> Option<usize> {
        let is_match = |column: &&Column| matches!(column, Column::Field(field) if field == name);
        self.event_columns.iter().position(is_match)
    }

    /// Starts a signal that may be older than those before it, whose values then stay the latest.
    pub fn start_signal(&mut self, time: i64, mut values: Values<'_>) {
        self.rows.end_signal();
        while let Some((column, text)) = values.next_selected(|column| self.column(column)) {
            let value = self.log.intern_value(text);
            if time < self.times[column] {
                self.rows.set_out_of_order(column, value)
            } else {
                self.rows.set(column, value)
            }
            self.times[column] = time.max(self.times[column]);
        }
    }

    /// Returns the log's column for one of the table's.
    pub fn column(&self, column: usize) -> Option<usize> {
        match column {
            SHARED_SIGNAL_COLUMN => {
                self.event_columns.iter().position(|column| **column == Column::Shared)
            }
            _ => *self.columns.get(column)?,
        }
    }

    pub fn finish_case(&mut self, customer: Customer<'_, '_>, path: u32, version: u32) {
        let home = customer.primary_record();
        if !self.constants.is_empty() {
            self.constants.fill(0);
            // History stays on the record where it was written, and expires there.
            let expiry = self.expired_column.and_then(|wanted| {
                let mut values =
                    customer.records().flat_map(|record| record.constant_column_values());
                values.find(|(column, _)| *column == wanted)
            });
            for (column, text) in home.constant_column_values().chain(expiry) {
                if let Some(column) = self.column(column) {
                    self.constants[column - self.event_columns.len()] = self.log.intern_value(text);
                }
            }
        }
        let (identifier, name) = home.key();
        let whose = CaseId {
            identifier,
            name,
            key: home.hash,
            version,
            ending: self.ending,
            values: &self.constants,
        };
        self.log.add_rows(whose, path, &self.rows);
    }
}
