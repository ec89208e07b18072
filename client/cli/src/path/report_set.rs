//! The reports that a path command received.

use crate::exit::{CliError, Exit};
use serde::de::DeserializeOwned;
use serde_json::Value;
use sojourn_paths::report::key::{self, Key};
use sojourn_paths::report::types::WarningRow;

/// An object of reports by name, including `warnings`. It is kept as JSON so that `--json` prints
/// exactly what the server sent, even if the server is of another version.
pub(super) struct ReportSet(pub Value);

impl ReportSet {
    pub fn read<T: DeserializeOwned>(&self, key: &Key<T>) -> Result<T, CliError> {
        key.read(&self.0).map_err(|error| CliError::new(Exit::Bug, error.to_string()))
    }

    /// One report, as it was received.
    pub fn json<T>(&self, key: &Key<T>) -> &Value {
        &self.0[key.name()]
    }

    pub fn warnings(&self) -> Result<Vec<WarningRow>, CliError> {
        self.read(&key::WARNINGS)
    }

    /// The report with this name, or an object of several if the names are comma-separated.
    pub fn into_json(mut self, names: &str) -> Value {
        if selects_single_report(names) {
            return self.0[names].take();
        }
        let warnings = key::WARNINGS.name();
        if let Some(reports) = self.0.as_object_mut()
            && !names.split(',').any(|name| name == warnings)
        {
            reports.remove(warnings);
        }
        self.0
    }
}

/// Whether the names select a single report, which is not wrapped in an object.
fn selects_single_report(names: &str) -> bool {
    names != "all" && !names.contains(',')
}
