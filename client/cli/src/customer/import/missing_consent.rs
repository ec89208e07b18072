//! Says who can be emailed after importing a file without a consent column.

use crate::customer::columns::flag_for_heading;
use crate::show::count;
use serde_json::{Value, json};
use sojourn_proto::v1::{ColumnRole, CustomerImportSummary, ImportReading};

const MAX_SUGGESTED_COLUMNS: usize = 5;

fn accepted_rows(counts: &CustomerImportSummary) -> u64 {
    counts.new + counts.changed + counts.unchanged
}

/// The counts are null for a file with a consent column.
pub(super) fn to_json(counts: &CustomerImportSummary) -> Value {
    json!(counts.lacks_consent_column.then(|| json!({
        "people": accepted_rows(counts),
        "can_be_emailed": counts.can_be_emailed,
        "need_consent": counts.need_consent,
    })))
}

fn consequence(counts: &CustomerImportSummary) -> String {
    let who = match (counts.can_be_emailed, accepted_rows(counts)) {
        (0, _) => "nobody in the file".to_owned(),
        (1, 1) => "the person in the file".to_owned(),
        (some, all) if some == all => format!("all {} people", count(all)),
        (some, all) => format!("{} of the {} people", count(some), count(all)),
    };
    if counts.need_consent > 0 {
        format!("and broadcasts need consent, so {who} can get them")
    } else {
        format!("so {who} can be emailed")
    }
}

/// `None` for a file with a consent column.
pub(super) fn text(counts: &CustomerImportSummary, reading: &ImportReading) -> Option<String> {
    let list = reading.list.as_ref().filter(|_| counts.lacks_consent_column)?;
    let has_topics = list.columns.iter().any(|column| column.role() == ColumnRole::Topic);
    let opening = if has_topics { "Apart from topics, no" } else { "No" };
    let mut text = format!(
        "{opening} consent column was found, {}.\nIf a column says who agreed, import the file with {}, or =opt-out \
         if it says who refused.",
        consequence(counts),
        flag_for_heading("consent", "COLUMN", "opt-in"),
    );

    if !reading.flag_headings.is_empty() {
        let shown = reading.flag_headings.iter().take(MAX_SUGGESTED_COLUMNS);
        let headings = Vec::from_iter(shown.map(|heading| format!("{heading:?}"))).join(", ");
        text += &format!(" Columns with yes or no include {headings}.");
    }
    Some(text)
}
