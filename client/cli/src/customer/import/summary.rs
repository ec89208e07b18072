//! Adds up and prints the results of a customer import, in bounded memory.

use super::missing_consent::EmailReach;
use crate::customer::columns;
use crate::exit::CliError;
use crate::show::count;
use crate::table::{Align, Table};
use serde_json::{Value, json};
use sojourn_formats::write::{Cell, Column, ColumnType, TableFormat, TableWriter};
use sojourn_journey::data::time::Time;
use sojourn_proto::v1::{self, ConsentState, ImportStatus};
use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;

/// The maximum number of rejected rows, and of warnings, to list in text output
/// (`MAX_ROWS_IN_TEXT`) and with `--json` (`MAX_ROWS_IN_JSON`).
const MAX_ROWS_IN_TEXT: usize = 20;
const MAX_ROWS_IN_JSON: usize = 1_000;

const STAY_SUBSCRIBED_LABEL: &str =
    "still subscribed, because the file's no is unclear or older than their consent";

#[derive(Default)]
pub(super) struct CustomerImportSummary {
    new: u64,
    changed: u64,
    unchanged: u64,
    /// Rows whose list items and topics were added to the same person's first row.
    combined: u64,
    pub rejected: ProblemRows,
    warnings: ProblemRows,
    /// Customers who are subscribed after the import.
    subscribed: u64,
    /// Customers whose consent is blank or unconfirmed after the import.
    without_consent: u64,
    /// Customers whom the import opts out.
    unsubscribed: u64,
    suppressed: u64,
    stay_unsubscribed: u64,
    /// Customers whose consent outweighs their row's no.
    stay_subscribed: u64,
    /// Those of `unsubscribed` who had given explicit consent.
    overridden: u64,
    pub reach: EmailReach,
    topics: BTreeMap<String, TopicCounts>,
    /// For each list attribute, the number of customers who lose items because a row replaces it.
    losing_items: BTreeMap<String, u64>,
    /// For each journey, the number of entries that imported dates schedule, and the time of the
    /// earliest.
    date_entries: BTreeMap<String, (u64, i64)>,
    running_journeys: BTreeMap<String, u64>,
    /// Receives every rejected row.
    writer: Option<TableWriter<File>>,
}

/// The numbers of customers whose rows affect one topic.
#[derive(Default, serde::Serialize)]
struct TopicCounts {
    subscribed: u64,
    unsubscribed: u64,
    without_consent: u64,
    stay_unsubscribed: u64,
    stay_subscribed: u64,
    overridden: u64,
}

impl TopicCounts {
    fn text(&self, is_preview: bool) -> String {
        let [subscribed, unsubscribed] = if is_preview {
            ["to subscribe", "to unsubscribe"]
        } else {
            ["subscribed", "unsubscribed"]
        };
        let counts = [
            (self.subscribed, subscribed),
            (self.unsubscribed, unsubscribed),
            (self.overridden, "of them after confirming or subscribing"),
            (self.stay_subscribed, STAY_SUBSCRIBED_LABEL),
            (self.without_consent, "no, blank or pending"),
            (
                self.stay_unsubscribed,
                "still unsubscribed, because an import never lifts an opt-out",
            ),
        ];
        let shown = counts.into_iter().filter(|(number, _)| *number > 0);
        Vec::from_iter(shown.map(|(number, label)| format!("{} {label}", count(number)))).join(", ")
    }
}

/// A count of rows that were rejected or have a warning, with the first few. Each row's message is
/// in its `error` field.
#[derive(Default)]
pub(super) struct ProblemRows {
    pub count: u64,
    first: Vec<v1::AudienceRow>,
}

fn write_error(error: std::io::Error) -> CliError {
    CliError::failure(format!("the file of rejected rows cannot be written: {error}"))
}

fn row_location(row: &v1::AudienceRow) -> String {
    match row.file.as_str() {
        "" => row.line.to_string(),
        file => format!("{file}:{}", row.line),
    }
}

impl ProblemRows {
    fn add(&mut self, row: v1::AudienceRow) {
        self.count += 1;
        if self.first.len() < MAX_ROWS_IN_JSON {
            self.first.push(row);
        }
    }

    fn table(&self, heading: &'static str, more: &str) -> Option<String> {
        let mut table =
            Table::new(&[("line", Align::Right), ("person", Align::Left), (heading, Align::Left)]);
        for row in self.first.iter().take(MAX_ROWS_IN_TEXT) {
            table.row([row_location(row), row.key.clone(), row.error.clone()]);
        }
        if self.first.len() > MAX_ROWS_IN_TEXT {
            table.row(["…", "", more]);
        }
        (self.count > 0).then(|| format!("\n{table}"))
    }

    fn to_json(&self) -> Value {
        self.first.iter().map(|row| json!({ "file": row.file, "line": row.line, "key": row.key, "reason": row.error })).collect()
    }
}

impl CustomerImportSummary {
    pub fn new(rejected: Option<&Path>) -> Result<CustomerImportSummary, CliError> {
        let columns = ["line", "person", "reason"].map(|name| Column::new(name, ColumnType::Text));
        let writer = rejected
            .map(|path| TableWriter::new(TableFormat::Csv, columns.into(), File::create(path)?));
        Ok(CustomerImportSummary {
            writer: writer.transpose().map_err(write_error)?,
            ..CustomerImportSummary::default()
        })
    }

    pub fn add(
        &mut self,
        mut row: v1::AudienceRow,
        result: v1::ImportResult,
    ) -> Result<(), CliError> {
        let status = if row.error.is_empty() { result.status() } else { ImportStatus::Rejected };
        if matches!(status, ImportStatus::New | ImportStatus::Changed | ImportStatus::Unchanged) {
            self.reach.add(&result);
        }
        let consent = result.consent();
        if row.error.is_empty() {
            row.error = result.reason;
        }

        let lacks_consent = matches!(consent, ConsentState::NoConsent | ConsentState::Pending);
        if !row.combined {
            self.subscribed += u64::from(consent == ConsentState::Subscribed);
            self.without_consent += u64::from(lacks_consent);
        }
        self.unsubscribed += u64::from(result.unsubscribed && !lacks_consent);
        self.suppressed += result.suppressed.len() as u64;
        self.stay_unsubscribed += u64::from(result.stays_unsubscribed);
        self.stay_subscribed += u64::from(result.keeps_consent);
        self.overridden += u64::from(result.overrides_consent);
        for entry in result.date_entries {
            let (count, first) = self.date_entries.entry(entry.journey).or_insert((0, entry.at));
            *count += 1;
            *first = entry.at.min(*first);
        }
        for journey in result.running_journeys {
            *self.running_journeys.entry(journey).or_default() += 1;
        }
        for list in result.lost_items {
            *self.losing_items.entry(list.attribute).or_default() += 1;
        }
        self.count_topics(result.topics.unwrap_or_default());

        if row.combined {
            self.combined += 1;
            return Ok(());
        }
        match status {
            ImportStatus::New => self.new += 1,
            ImportStatus::Changed => self.changed += 1,
            ImportStatus::Unchanged => self.unchanged += 1,
            ImportStatus::Rejected | ImportStatus::Retry | ImportStatus::Unspecified => {
                if let Some(writer) = &mut self.writer {
                    writer
                        .write(&[row_location(&row).as_str(), &row.key, &row.error].map(Cell::Text))
                        .map_err(write_error)?;
                }
                self.rejected.add(row);
                return Ok(());
            }
        }

        if !row.error.is_empty() {
            self.warnings.add(row);
        }
        Ok(())
    }

    fn count_topics(&mut self, changes: v1::ImportedTopicChanges) {
        for topic in changes.subscribed {
            self.topics.entry(topic).or_default().subscribed += 1;
        }
        for topic in changes.unsubscribed {
            self.topics.entry(topic).or_default().unsubscribed += 1;
        }
        for topic in changes.without_consent {
            self.topics.entry(topic).or_default().without_consent += 1;
        }
        for topic in changes.stay_subscribed {
            self.topics.entry(topic).or_default().stay_subscribed += 1;
        }
        for topic in changes.overridden {
            self.topics.entry(topic).or_default().overridden += 1;
        }
        for topic in changes.stay_unsubscribed {
            self.topics.entry(topic).or_default().stay_unsubscribed += 1;
        }
    }

    pub fn finish(mut self) -> Result<CustomerImportSummary, CliError> {
        self.writer.take().map(TableWriter::finish).transpose().map_err(write_error)?;
        Ok(self)
    }

    pub fn has_changes(&self) -> bool {
        self.new + self.changed + self.unsubscribed + self.suppressed > 0
            || self.topics.values().any(|topic| topic.unsubscribed + topic.without_consent > 0)
    }

    pub fn text(&self, is_preview: bool) -> String {
        let [new, changed, unchanged, rejected] =
            [self.new, self.changed, self.unchanged, self.rejected.count].map(count);
        let [title, unsubscribed, suppressed, armed] = if is_preview {
            ["preview", "customers to unsubscribe", "addresses to suppress", "to arm"]
        } else {
            ["imported", "customers unsubscribed", "addresses suppressed", "armed"]
        };

        let mut lines = vec![format!(
            "{title}: {new} new, {changed} changed, {unchanged} unchanged, {rejected} rejected"
        )];
        for (label, number) in [
            ("rows combined with the same person's first row", self.combined),
            ("customers with consent", self.subscribed),
            ("customers without consent, because it is no, blank or pending", self.without_consent),
            (unsubscribed, self.unsubscribed),
            ("of those, had confirmed or subscribed before the file said no", self.overridden),
            (STAY_SUBSCRIBED_LABEL, self.stay_subscribed),
            (suppressed, self.suppressed),
            (
                "still unsubscribed, because an import never lifts an opt-out",
                self.stay_unsubscribed,
            ),
        ] {
            lines.extend((number > 0).then(|| format!("{label}: {}", count(number))));
        }

        for (topic, counts) in &self.topics {
            lines.push(format!("topic {topic}: {}", counts.text(is_preview)));
        }
        for (attribute, number) in &self.losing_items {
            lines.push(format!(
                "customers losing items of {attribute}, which the file replaces: {}",
                count(*number)
            ));
        }
        for (journey, (number, first)) in &self.date_entries {
            lines.push(format!(
                "date entries {armed} for journey {journey}: {}, the first at {}",
                count(*number),
                Time(*first)
            ));
        }
        for (journey, number) in &self.running_journeys {
            lines.push(format!(
                "journey {journey} is already running for {} of them, and may react to their new values",
                count(*number)
            ));
        }

        lines.extend(self.rejected.table("reason", "--rejected FILE saves them all"));
        lines.extend(self.warnings.table("warning", "--json lists more"));
        lines.join("\n")
    }

    pub fn to_json(&self, dry_run: bool, columns: &[v1::AudienceColumn]) -> Value {
        let dates = self.date_entries.iter().map(|(journey, (count, first))| {
            (journey.clone(), json!({ "count": count, "first": Time(*first).to_string() }))
        });
        json!({
            "dry_run": dry_run,
            "columns": columns::to_json(columns),
            "new": self.new,
            "changed": self.changed,
            "unchanged": self.unchanged,
            "rejected_count": self.rejected.count,
            "rejected": self.rejected.to_json(),
            "warning_count": self.warnings.count,
            "warnings": self.warnings.to_json(),
            "subscribed": self.subscribed,
            "without_consent": self.without_consent,
            "unsubscribed": self.unsubscribed,
            "suppressed": self.suppressed,
            "stay_unsubscribed": self.stay_unsubscribed,
            "stay_subscribed": self.stay_subscribed,
            "overridden": self.overridden,
            "combined": self.combined,
            "topics": self.topics,
            "losing_items": self.losing_items,
            "date_entries": Value::from_iter(dates),
            "running_journeys": self.running_journeys,
        })
    }
}
