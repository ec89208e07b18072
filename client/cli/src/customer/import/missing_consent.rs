//! Says who can be emailed after importing a file without a consent column.

use crate::customer::columns::flag_for_heading;
use crate::show::count;
use serde_json::{Value, json};
use sojourn_formats::AudienceFile;
use sojourn_proto::v1::{AudienceColumn, ColumnRole, ImportResult};

/// The code of the people whom a workspace leaves out because it requires consent.
const CONSENT_REQUIRED_CODE: &str = "no_consent";
const MAX_SUGGESTED_COLUMNS: usize = 5;

/// Counts of the people in the accepted rows.
#[derive(Default)]
pub(super) struct EmailReach {
    people: u64,
    can_be_emailed: u64,
    need_consent: u64,
}

impl EmailReach {
    pub fn add(&mut self, result: &ImportResult) {
        self.people += 1;
        self.can_be_emailed += u64::from(result.broadcast_exclusion.is_empty());
        self.need_consent += u64::from(result.broadcast_exclusion == CONSENT_REQUIRED_CODE);
    }

    /// The counts are null for a file with a consent column.
    pub fn to_json(&self, lacks_consent_column: bool) -> Value {
        json!(lacks_consent_column.then(|| json!({
            "people": self.people,
            "can_be_emailed": self.can_be_emailed,
            "need_consent": self.need_consent,
        })))
    }

    fn consequence(&self) -> String {
        let people = count(self.people);
        let who = match (self.can_be_emailed, self.people) {
            (0, _) => "nobody in the file".to_owned(),
            (1, 1) => "the person in the file".to_owned(),
            (some, all) if some == all => format!("all {people} people"),
            (some, _) => format!("{} of the {people} people", count(some)),
        };
        if self.need_consent > 0 {
            format!("and broadcasts need consent, so {who} can get them")
        } else {
            format!("so {who} can be emailed")
        }
    }
}

/// A file without a consent column.
pub(super) struct MissingConsent {
    has_topics: bool,
    /// The headings of the columns that may be the one.
    candidates: Vec<String>,
}

impl MissingConsent {
    pub fn detect(file: &AudienceFile, columns: &[AudienceColumn]) -> Option<MissingConsent> {
        file.lacks_consent_column().then(|| MissingConsent {
            has_topics: columns.iter().any(|column| column.role() == ColumnRole::Topic),
            candidates: file.other_flag_headings(),
        })
    }

    pub fn text(&self, reach: &EmailReach) -> String {
        let opening = if self.has_topics { "Apart from topics, no" } else { "No" };
        let mut text = format!(
            "{opening} consent column was found, {}.\nIf a column says who agreed, import the file with {}, or =opt-out \
             if it says who refused.",
            reach.consequence(),
            flag_for_heading("consent", "COLUMN", "opt-in"),
        );

        if !self.candidates.is_empty() {
            let shown = self.candidates.iter().take(MAX_SUGGESTED_COLUMNS);
            let headings = Vec::from_iter(shown.map(|heading| format!("{heading:?}"))).join(", ");
            text.push_str(" Columns with yes or no include ");
            text.push_str(&headings);
            text.push('.');
        }
        text
    }
}
