//! Counts the results of an import or a simulation. Each row is counted exactly once, so the totals add up.

use crate::show;
use crate::table::{Align, Table};
use serde_json::{Value, json};
use sojourn_proto::v1::SignalFileSummary;
use std::collections::BTreeMap;

/// The maximum number of failed rows to show.
const MAX_FAILURES_SHOWN: usize = 10;

/// The order of the table's rows. Other results come last.
const RESULT_DISPLAY_ORDER: [&str; 10] = [
    "started",
    "moved",
    "recorded",
    "exited",
    "unmatched",
    "ended",
    "held",
    "refused",
    "no_match",
    "duplicate",
];

/// Row counts by fate, which is a signal's effect, such as `started` or `moved`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Summary {
    /// Rows by fate; a duplicate counts as `duplicate`.
    fates: BTreeMap<String, u64>,
    /// Rows by the fate of the signal when it was first processed. A duplicate counts under its
    /// original fate.
    first: BTreeMap<String, u64>,
    /// Duplicates whose content differs from the original signal's.
    differ: u64,
    /// Those of `differ` that have a membership.
    ignored_memberships: u64,
    /// Rows that concerned no execution, but were added to their customers' history.
    kept: u64,
    /// Rows that got no receipt.
    failed: u64,
    /// The first few failed rows.
    failures: Vec<FailedRow>,
}

/// A row that got no receipt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FailedRow {
    pub row: u64,
    pub line: u64,
    pub column: String,
    pub message: String,
}

impl std::fmt::Display for FailedRow {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let FailedRow { row, line, column, message } = self;
        match column.as_str() {
            "" => write!(f, "row {row} (line {line}): {message}"),
            column => write!(f, "row {row} (line {line}, column {column}): {message}"),
        }
    }
}

impl Summary {
    /// The server's counts for one file, with some of its failed rows.
    pub fn of_imported_file(
        counts: &SignalFileSummary,
        failures: impl Iterator<Item = FailedRow>,
    ) -> Summary {
        let mut summary = Summary::default();
        failures.for_each(|failure| summary.count_failure(failure));
        Summary {
            fates: counts.fates.clone(),
            first: counts.first_fates.clone(),
            differ: counts.content_differs,
            ignored_memberships: counts.ignored_memberships,
            kept: counts.kept,
            failed: counts.failed,
            failures: summary.failures,
        }
    }

    /// Counts a row that got a receipt.
    pub fn count_receipt(&mut self, fate: &str, first: &str) {
        let count = |map: &mut BTreeMap<String, u64>, key: &str| match map.get_mut(key) {
            Some(count) => *count += 1,
            None => {
                map.insert(key.to_owned(), 1);
            }
        };
        count(&mut self.fates, fate);
        count(&mut self.first, first);
    }

    /// Counts a duplicate whose content differs from the original signal's.
    pub fn count_conflicting_duplicate(&mut self) {
        self.differ += 1;
    }

    /// The number of rows that affected no execution, but were kept in their customers' history.
    pub fn history_only_row_count(&self) -> u64 {
        self.kept
    }

    /// Counts a row that got no receipt.
    pub fn count_failure(&mut self, failed: FailedRow) {
        self.failed += 1;
        // Keep the failures that come first in the file, regardless of sending order.
        let at = self.failures.partition_point(|f| f.row <= failed.row);
        self.failures.insert(at, failed);
        self.failures.truncate(MAX_FAILURES_SHOWN);
    }

    /// Adds the rows of another file.
    pub fn merge(&mut self, other: Summary) {
        for (fate, count) in other.fates {
            *self.fates.entry(fate).or_default() += count;
        }
        for (fate, count) in other.first {
            *self.first.entry(fate).or_default() += count;
        }
        self.differ += other.differ;
        self.ignored_memberships += other.ignored_memberships;
        self.kept += other.kept;
        self.failed += other.failed;
        self.failures.extend(other.failures);
        self.failures.truncate(MAX_FAILURES_SHOWN);
    }

    pub fn rows(&self) -> u64 {
        self.fates.values().sum::<u64>() + self.failed
    }

    /// Rows without a receipt.
    pub fn failures(&self) -> u64 {
        self.failed
    }

    /// Whether signals were processed, but none concerned an execution.
    pub fn matched_no_execution(&self) -> bool {
        let nobody = self.fates.get("no_match").copied().unwrap_or_default();
        nobody > 0 && nobody == self.rows()
    }

    /// `fates` and `failed` add up to `rows`, and so do `first_fates` and `failed`.
    pub fn json(&self) -> Value {
        let full = |map: &BTreeMap<String, u64>| -> serde_json::Map<String, Value> {
            RESULT_DISPLAY_ORDER
                .iter()
                .filter(|f| *f != &"duplicate" || std::ptr::eq(map, &self.fates))
                .map(|f| (*f).to_owned())
                .chain(map.keys().cloned())
                .map(|fate| {
                    let count = map.get(&fate).copied().unwrap_or_default();
                    (fate, Value::from(count))
                })
                .collect()
        };
        let failures: Vec<Value> = self
            .failures
            .iter()
            .map(|f| json!({ "row": f.row, "line": f.line, "column": f.column, "message": f.message }))
            .collect();
        json!({
            "rows": self.rows(), "fates": full(&self.fates), "first_fates": full(&self.first), "failed": self.failed,
            "failures": failures, "content_differs": self.differ,
        })
    }

    /// A table of results, followed by the failures. If there are duplicates, it shows their
    /// original fates too.
    pub fn text(&self) -> String {
        let duplicates = self.fates.get("duplicate").copied().unwrap_or_default() > 0;
        let mut columns = vec![("fate", Align::Left), ("rows", Align::Right)];
        if duplicates {
            columns.push(("when first sent", Align::Right));
        }
        let mut table = Table::new(&columns);

        let others =
            self.fates.keys().map(String::as_str).filter(|f| !RESULT_DISPLAY_ORDER.contains(f));
        for fate in RESULT_DISPLAY_ORDER.into_iter().chain(others) {
            if fate == "no_match" {
                // Split `no_match` into kept and dropped signals. All duplicates count as kept,
                // because the server does not remember dropped signals.
                let all = |map: &BTreeMap<String, u64>| map.get(fate).copied().unwrap_or_default();
                let dropped = all(&self.fates).saturating_sub(self.kept);
                let first = all(&self.first).saturating_sub(dropped);
                if first > 0 {
                    table.row([
                        "kept in history".to_owned(),
                        show::count(self.kept),
                        show::count(first),
                    ]);
                }
                table.row([fate.to_owned(), show::count(dropped), show::count(dropped)]);
                continue;
            }

            let get = |map: &BTreeMap<String, u64>| {
                show::count(map.get(fate).copied().unwrap_or_default())
            };
            let first = if fate == "duplicate" { String::new() } else { get(&self.first) };
            table.row([fate.to_owned(), get(&self.fates), first]);
        }
        table.row(["failed".to_owned(), show::count(self.failed), show::count(self.failed)]);
        table.row(["rows".to_owned(), show::count(self.rows()), show::count(self.rows())]);

        let mut text = table.to_string();
        if self.ignored_memberships > 0 {
            text.push_str(&format!(
                "\n{} duplicates changed no membership: their ids were imported before, without --account or with other \
                 content. To add the members, use `sojourn customer import --column HEADING=account`; to record the rows \
                 as new signals, import them with another --source",
                show::count(self.ignored_memberships)
            ));
        }
        if self.differ > self.ignored_memberships {
            text.push_str(&format!(
                "\n{} duplicates have the id of an earlier signal but different content, and were ignored; check that \
                 --id names a column that is unique to each row, and that --paths is the same as before",
                show::count(self.differ - self.ignored_memberships)
            ));
        }
        for failure in &self.failures {
            text.push_str(&format!("\n{failure}"));
        }
        let shown = self.failures.len() as u64;
        if self.failed > shown {
            text.push_str(&format!("\n… and {} more", show::count(self.failed - shown)));
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_kept_in_history_are_not_counted_as_no_match() {
        let mut summary = Summary::default();
        for fate in ["no_match", "no_match", "no_match", "duplicate"] {
            summary.count_receipt(fate, "no_match");
        }
        summary.kept = 2;
        let text = Vec::from_iter(summary.text().split_whitespace()).join(" ");
        assert!(text.contains("kept in history 2 3 no_match 1 1"), "{text}");
        assert_eq!(summary.json()["fates"]["no_match"], 3);
    }

    #[test]
    fn the_summary_totals_all_rows_and_lists_the_first_failures() {
        let mut summary = Summary::default();
        summary.count_receipt("started", "started");
        summary.count_receipt("duplicate", "moved");
        for row in 3..15 {
            summary.count_failure(FailedRow {
                row,
                line: row + 1,
                column: "time".into(),
                message: "it is empty".into(),
            });
        }

        let text = summary.text();
        assert!(
            text.starts_with(
                "fate       rows  when first sent\nstarted       1                1\n"
            ),
            "{text}"
        );
        assert!(text.contains("duplicate     1\nfailed       12               12\nrows         14               14"), "{text}");
        assert!(text.contains("row 3 (line 4, column time): it is empty"), "{text}");
        assert!(
            text.ends_with("row 12 (line 13, column time): it is empty\n… and 2 more"),
            "{text}"
        );

        let json = summary.json();
        assert_eq!(json["rows"], 14);
        assert_eq!(json["first_fates"]["moved"], 1);
        assert_eq!(json["fates"]["moved"], 0);
    }
}
