//! Reads a workspace's retention periods. Each is a privacy setting with a text like `730 days`.

use super::CatalogState;

/// The setting that erases inactive customers.
pub const CUSTOMERS: &str = "retention";
/// The setting that deletes old history.
pub const HISTORY: &str = "history retention";

/// A retention period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Period {
    pub days: u32,
    /// The revision of its setting.
    pub revision: u64,
    /// When the period was set.
    pub set_at: i64,
}

impl Period {
    /// The period that is in force. A restore pauses it: the backup may predate a correction, and lacks recent activity.
    pub fn of(state: &CatalogState, workspace: &str, setting: &str) -> Option<Period> {
        let resumed = state.resumed.map_or(0, |resumed| resumed.position);
        let is_suspended = state.cluster.restored.as_ref().is_some_and(|r| r.suspended);
        Period::saved(state, workspace, setting)
            .filter(|period| period.revision > resumed && !is_suspended)
    }

    /// The period, even if it is paused.
    pub fn saved(state: &CatalogState, workspace: &str, setting: &str) -> Option<Period> {
        let saved = state.privacy_settings.get(workspace, setting)?;
        Some(Period {
            days: saved.text.strip_suffix(" days")?.parse().ok()?,
            revision: saved.revision,
            set_at: saved.at,
        })
    }
}
