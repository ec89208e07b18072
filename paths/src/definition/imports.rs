//! The keys that tie a definition to imported event logs.

use serde::Deserialize;
use std::collections::BTreeMap;

/// The field of an imported signal's data that names its log.
pub const IMPORT_LOG_FIELD: &str = "import_log";

/// The imported logs whose signals a definition covers. `None` stands for the signals that belong
/// to no log. An empty selection covers all signals.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(transparent)]
pub struct LogSelection(pub Vec<Option<String>>);

impl LogSelection {
    /// Whether every signal counts, whatever its log.
    pub fn is_all(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a signal with this value of [`IMPORT_LOG_FIELD`] counts.
    pub fn includes(&self, log: Option<&str>) -> bool {
        self.is_all() || self.0.iter().any(|listed| listed.as_deref() == log)
    }

    /// Adds the signals of another selection.
    pub(super) fn extend(&mut self, other: &LogSelection) {
        if other.is_all() {
            self.0.clear();
        }
        for log in &other.0 {
            if !self.includes(log.as_deref()) {
                self.0.push(log.clone());
            }
        }
    }

    /// The selection as a YAML list.
    pub fn to_yaml(&self) -> String {
        let entries = self.0.iter().map(|log| serde_json::Value::from(log.clone()).to_string());
        format!("[{}]", Vec::from_iter(entries).join(", "))
    }
}

/// The last file that was uploaded to a log, by which its next part is recognised.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LastUpload {
    /// The words of the file's name, without dates.
    pub file: String,
    /// A hash of its headings.
    pub columns: String,
    /// The time of the log's latest event, in seconds since 1970.
    pub until: i64,
    /// The choices that the next file with the same columns must share, such as `gather`.
    #[serde(default)]
    pub mapping: BTreeMap<String, String>,
}

impl LastUpload {
    /// The value of the key `last_upload`.
    pub fn to_yaml(&self) -> String {
        let file = super::merge::yaml_string(&self.file);
        let columns = super::merge::yaml_string(&self.columns);
        let until = self.until;
        let mapping = serde_json::Value::from_iter(self.mapping.clone());
        format!("{{ file: {file}, columns: {columns}, until: {until}, mapping: {mapping} }}")
    }
}

#[cfg(test)]
mod tests {
    use crate::Definition;

    fn with_logs(logs: &str) -> Definition {
        Definition::read(&format!("paths: shop\ntouchpoints: paid\n{logs}")).expect("valid")
    }

    #[test]
    fn a_merged_definition_covers_the_logs_of_all_its_inputs() {
        let merge = |first: &str, second: &str| {
            let both = Definition::merge("both", &[with_logs(first), with_logs(second)]);
            let logs = Definition::read(&both.expect("they fit").to_yaml()).expect("valid").logs;
            [Some("a"), Some("b"), Some("c"), None].map(|log| logs.includes(log))
        };

        assert_eq!(merge("logs: [a]", "logs: [b]"), [true, true, false, false]);
        assert_eq!(merge("logs: [a]", "logs: [b, null]"), [true, true, false, true]);
        assert_eq!(merge("logs: [a]", ""), [true; 4]);
        assert_eq!(merge("", "logs: [a]"), [true; 4]);
    }
}
