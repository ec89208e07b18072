//! Finds the earlier log that an upload continues, as next month's export does.

use super::activity::file_name_words;
use crate::import_definition::is_generated;
use crate::names;
use sojourn_paths::Definition;
use sojourn_paths::definition::LastUpload;
use sojourn_proto::v1::{
    EarlierEventLog, EventLogColumn, EventLogMapping, EventLogPreview, TypeTitle,
};

/// The choices that decide who a row is about and which fields its signal has.
fn lasting_choices(mapping: &mut EventLogMapping) -> [(&'static str, &mut String); 8] {
    [
        ("customer", &mut mapping.customer),
        ("identifier", &mut mapping.identifier),
        ("id", &mut mapping.id),
        ("gather", &mut mapping.gather),
        ("order_total", &mut mapping.order_total),
        ("item_total", &mut mapping.item_total),
        ("item_price", &mut mapping.item_price),
        ("item_quantity", &mut mapping.item_quantity),
    ]
}

fn hash_headings(columns: &[EventLogColumn]) -> String {
    let mut headings = Vec::from_iter(columns.iter().map(|column| column.name.as_str()));
    headings.sort_unstable();
    names::hash(&headings.join("\n"))
}

/// Changes a proposed mapping to read a file like the log's last one, if it has the same columns.
/// Otherwise a month in which every order has one item would not be gathered, and have no `total`.
pub(super) fn repeat_choices(
    last: &LastUpload,
    columns: &[EventLogColumn],
    mapping: &mut EventLogMapping,
) {
    let has_own_rules = !mapping.orders_of.is_empty() || !mapping.stage_columns.is_empty();
    if has_own_rules || last.mapping.is_empty() || last.columns != hash_headings(columns) {
        return;
    }
    for (key, choice) in lasting_choices(mapping) {
        *choice = last.mapping.get(key).cloned().unwrap_or_default();
    }
}

/// The facts about an upload that show whether it continues another.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct UploadOutline {
    record: LastUpload,
    types: Vec<String>,
    /// Whether the user names the activity, because no column does.
    is_list: bool,
}

impl UploadOutline {
    /// `until` is the time of the last event, in microseconds since 1970.
    pub fn new(file_name: &str, preview: &EventLogPreview, until: i64) -> UploadOutline {
        let mut mapping = preview.mapping.clone().unwrap_or_default();
        let choices = lasting_choices(&mut mapping).into_iter();
        let made = choices.filter(|(_, choice)| !choice.is_empty());
        let record = LastUpload {
            file: file_name_words(file_name).to_lowercase(),
            columns: hash_headings(&preview.columns),
            until: until / 1_000_000,
            mapping: made.map(|(key, choice)| (key.to_owned(), choice.clone())).collect(),
        };

        UploadOutline {
            record,
            types: preview.types.clone(),
            is_list: mapping.activity.is_empty()
                && mapping.stage_columns.is_empty()
                && preview.format != "cloudevents",
        }
    }

    /// What the log's definition keeps of this upload.
    pub fn to_record(&self) -> LastUpload {
        self.record.clone()
    }

    /// The logs among the texts of a workspace's path definitions.
    pub fn earlier_logs(&self, texts: &[String], titles: &[TypeTitle]) -> Vec<EarlierEventLog> {
        let logs = Vec::from_iter(texts.iter().filter_map(|text| {
            Definition::read(text).ok().filter(|log| !log.logs.is_all() || is_generated(log, text))
        }));
        let continued = logs
            .iter()
            .filter(|log| self.continues(log))
            .max_by_key(|log| log.last_upload.as_ref().map(|last| last.until));

        let describe = |log: &Definition| {
            let title = |kind: &String| {
                titles.iter().find(|one| one.r#type == *kind).map_or(kind, |one| &one.title).clone()
            };
            EarlierEventLog {
                name: log.paths.clone(),
                activity: only_activity(log).map(title).unwrap_or_default(),
                same_columns: self.has_columns_of(log) == Some(true),
                is_continued: continued == Some(log),
            }
        };
        logs.iter().map(describe).collect()
    }

    /// Unknown for a log that was not uploaded, or by an earlier release.
    fn has_columns_of(&self, log: &Definition) -> Option<bool> {
        log.last_upload.as_ref().map(|last| last.columns == self.record.columns)
    }

    fn has_name_of(&self, log: &Definition) -> bool {
        let last_file = log.last_upload.as_ref().map(|last| &last.file);
        last_file == Some(&self.record.file) || file_name_words(&log.paths) == self.record.file
    }

    /// Mixing two logs cannot be undone, so the same columns alone are not enough.
    fn continues(&self, log: &Definition) -> bool {
        if self.has_columns_of(log) == Some(false) {
            return false;
        }
        if self.is_list {
            // Only its name says what a list records, and one such as `export.csv` says nothing.
            let is_named = !self.record.file.is_empty();
            return is_named && self.has_name_of(log) && only_activity(log).is_some();
        }

        let end = log.last_upload.as_ref().map(|last| last.until);
        let known = self.types.iter().filter(|kind| log.uses_type(kind)).count();
        let reaches_its_end = end.is_none_or(|end| self.record.until >= end);
        self.has_name_of(log) && reaches_its_end && known * 2 > self.types.len()
    }
}

fn only_activity(log: &Definition) -> Option<&String> {
    match &log.touchpoints[..] {
        [kind] if log.stages.is_empty() && !kind.ends_with('*') => Some(kind),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ImportDefinition, LogScope, LogUpload, TypeNames};
    use std::collections::BTreeSet;

    fn outline(name: &str, text: &str) -> UploadOutline {
        let mut preview = EventLogPreview::default();
        let mapping = EventLogMapping { time_zone: "UTC".to_owned(), ..Default::default() };
        let upload = LogUpload::new(name, text.to_owned().into());
        let mut reader = upload.open(mapping, true, TypeNames::default(), &mut preview).unwrap();

        let rows = std::iter::from_fn(|| reader.next_row().unwrap());
        let signals = Vec::from_iter(rows.map(|row| row.signal.unwrap().wire));
        preview.types = signals.iter().map(|signal| signal.r#type.clone()).collect();
        let until = signals.iter().filter_map(|signal| signal.time).max();
        UploadOutline::new(name, &preview, until.unwrap())
    }

    fn is_continued(first: (&str, &str), second: (&str, &str)) -> bool {
        let first = outline(first.0, first.1);
        let types = BTreeSet::from_iter(first.types.clone());
        let definition = ImportDefinition::new("first", None, LogScope::Own);
        let text = definition.text_covering(&types, Some(first.to_record())).unwrap().unwrap();
        outline(second.0, second.1).earlier_logs(&[text], &[])[0].is_continued
    }

    #[test]
    fn a_list_continues_only_one_with_its_name_and_columns() {
        let sale = |day: &str| format!("Email,Date,Total\nann@example.com,2026-{day},5.00");
        let november = sale("11-20");
        for (name, text, expected) in [
            ("Orders December.csv", sale("12-01"), true),
            ("orders-2026-10.csv", sale("10-01"), true),
            ("refunds-december.csv", sale("12-01"), false),
            ("orders.csv", "Email,Date,Plan\nann@example.com,2026-12-01,pro".to_owned(), false),
        ] {
            let found = is_continued(("orders-2026-11.csv", &november), (name, &text));
            assert_eq!(found, expected, "{name}");
        }

        let signups = ("export.csv", "Email,Date\nann@example.com,2026-11-01");
        assert!(!is_continued(
            signups,
            ("export (1).csv", "Email,Date\nbo@example.com,2026-12-01")
        ));
    }

    #[test]
    fn a_log_continues_only_one_with_its_name_and_activities() {
        let log = |first: &str, day: &str| {
            format!("Case,Activity,Time\n1,{first},2026-{day}\n1,Purchased,2026-{day}")
        };
        let november = log("Visited", "11-20");
        for (name, text, expected) in [
            ("shop-12.csv", log("Visited", "12-01"), true),
            ("shop-11.csv", november.clone(), true),
            ("shop-2.csv", log("Visited", "11-05"), false),
            ("shop-2.csv", log("Called", "12-01"), false),
            ("app.csv", log("Visited", "12-01"), false),
        ] {
            let found = is_continued(("shop-11.csv", &november), (name, &text));
            assert_eq!(found, expected, "{name} {text}");
        }
    }
}
