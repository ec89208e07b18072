//! Adds up and prints the results of an enrolment from a file.

use crate::customer::columns;
use crate::show;
use crate::table::{Align, Table};
use serde_json::{Value, json};
use sojourn_proto::v1::{self, EnrolmentStatus};
use std::collections::BTreeMap;

/// The maximum number of rejected rows in text output. `--json` lists all.
const MAX_REJECTED_ROWS_SHOWN: usize = 20;

/// Counts what an enrolment, or its review, does with the rows of a file.
#[derive(Default)]
pub(super) struct EnrolmentSummary {
    pub enrolled: u64,
    /// Whether the rows send a signal to people in the journey. `enrolled` then counts those who
    /// get it.
    to_enrolled: bool,
    contacted: u64,
    /// Those of `contacted` who have consented.
    subscribed: u64,
    /// The enrolled people who get no message, by the reason's code and text.
    not_contacted: BTreeMap<(String, String), u64>,
    /// Those of `contacted` whose address depends on later data.
    unknown_recipients: u64,
    /// The reasons behind `already_enrolled`.
    skipped: BTreeMap<String, u64>,
    /// For each list attribute, the people who lose items because a row replaces it.
    losing_items: BTreeMap<String, u64>,
    pub already_enrolled: u64,
    pub unfinished: u64,
    /// The people with opt-outs or bounces that were not recorded before.
    pub opt_outs: u64,
    other_journeys: BTreeMap<String, u64>,
    /// The line number, customer key and reason for each rejected row.
    pub rejected: Vec<(u64, String, String)>,
}

impl EnrolmentSummary {
    pub fn new(to_enrolled: bool) -> EnrolmentSummary {
        EnrolmentSummary { to_enrolled, ..EnrolmentSummary::default() }
    }

    pub fn add(&mut self, row: &v1::AudienceRow, result: Option<v1::Enrolment>) {
        if row.combined {
            return;
        }
        let Some(result) = result else {
            return self.add_rejected_row(row, row.error.clone());
        };

        // The opt-outs of a row with `customer` are recorded and counted separately.
        let leaves_topic = result.topics.iter().any(|topics| !topics.unsubscribed.is_empty());
        self.opt_outs += u64::from(leaves_topic && row.customer.is_none());

        match result.status() {
            EnrolmentStatus::Enrolled => {
                self.enrolled += 1;
                self.contacted += u64::from(result.contacted);
                self.subscribed += u64::from(result.subscribed);
                if !result.code.is_empty() {
                    *self.not_contacted.entry((result.code, result.reason)).or_default() += 1;
                }
                self.unknown_recipients += u64::from(result.recipient_unknown);
                for list in result.lost_items {
                    *self.losing_items.entry(list.attribute).or_default() += 1;
                }
                for journey in result.other_journeys {
                    *self.other_journeys.entry(journey).or_default() += 1;
                }
            }
            EnrolmentStatus::AlreadyEnrolled => {
                self.already_enrolled += 1;
                *self.skipped.entry(result.reason).or_default() += 1;
            }
            EnrolmentStatus::Rejected => self.add_rejected_row(row, result.reason),
            EnrolmentStatus::Retry | EnrolmentStatus::Unspecified => self.unfinished += 1,
        }
    }

    fn add_rejected_row(&mut self, row: &v1::AudienceRow, reason: String) {
        self.rejected.push((row.line, row.key.clone(), reason));
    }

    pub fn text(&self, planned: bool) -> String {
        let [to_do, done, skipped] = if self.to_enrolled {
            ["to get the signal", "got the signal", "skipped"]
        } else {
            ["to enrol", "enrolled", "already enrolled"]
        };
        let mut text = format!(
            "{} {}, of whom {} will be contacted; {} {skipped}; {} rejected",
            show::count(self.enrolled),
            if planned { to_do } else { done },
            show::count(self.contacted),
            show::count(self.already_enrolled),
            show::count(self.rejected.len() as u64),
        );

        if self.contacted > 0 {
            let subscribed = show::count(self.subscribed);
            let never_asked = show::count(self.contacted - self.subscribed);
            text += &format!("\nrecipients: {subscribed} subscribed, {never_asked} never asked");
        }
        for ((_, reason), count) in &self.not_contacted {
            text += &format!("\nnot contacted ({reason}): {}", show::count(*count));
        }
        if self.unknown_recipients > 0 {
            let count = show::count(self.unknown_recipients);
            text += &format!(
                "\ncounted as contacted, although their address is not known yet: {count}"
            );
        }
        for (reason, count) in self.skipped.iter().filter(|_| self.to_enrolled) {
            text += &format!("\n{reason}: {}", show::count(*count));
        }
        for (attribute, count) in &self.losing_items {
            let count = show::count(*count);
            text += &format!(
                "\ncustomers losing items of {attribute}, which the file replaces: {count}"
            );
        }
        if self.opt_outs > 0 {
            let verb = if planned { "to record" } else { "recorded" };
            text += &format!("\nopt-outs and bounces {verb}: {}", show::count(self.opt_outs));
        }
        for (journey, count) in &self.other_journeys {
            let count = show::count(*count);
            text +=
                &format!("\nthis may also start or advance journey {journey} for {count} of them");
        }
        text
    }

    pub fn rejected_rows_table(&self) -> Table {
        let mut table =
            Table::new(&[("line", Align::Right), ("person", Align::Left), ("reason", Align::Left)]);
        for (line, key, reason) in self.rejected.iter().take(MAX_REJECTED_ROWS_SHOWN) {
            table.row([line.to_string(), key.clone(), reason.clone()]);
        }
        if self.rejected.len() > MAX_REJECTED_ROWS_SHOWN {
            table.row(["…", "", "--json lists all"]);
        }
        table
    }

    pub fn to_json(&self, dry_run: bool, columns: &[v1::AudienceColumn]) -> Value {
        let rejected = self
            .rejected
            .iter()
            .map(|(line, key, why)| json!({ "line": line, "key": key, "reason": why }));
        let not_contacted = self.not_contacted.iter().map(
            |((code, reason), count)| json!({ "code": code, "reason": reason, "count": count }),
        );
        json!({
            "dry_run": dry_run,
            "columns": columns::to_json(columns),
            "enrolled": self.enrolled,
            "contacted": self.contacted,
            "subscribed": self.subscribed,
            "never_asked": self.contacted - self.subscribed,
            "not_contacted": Vec::from_iter(not_contacted),
            "already_enrolled": self.already_enrolled,
            "skipped": self.skipped,
            "unknown_recipients": self.unknown_recipients,
            "losing_items": self.losing_items,
            "unfinished": self.unfinished,
            "opt_outs": self.opt_outs,
            "other_journeys": self.other_journeys,
            "rejected": Vec::from_iter(rejected),
        })
    }
}
