//! The engine's part of the consent log, which lets a restore keep the opt-outs that are newer than
//! its backup. `docs/decisions/0022-consent-log.md` explains the design.
//!
//! Each replica notes its latest changes in a [`crate::journal`].
//! [`crate::shard::replica::consent_changes`] and [`crate::catalog::consent::list_changes`] turn
//! those into the log's entries, and [`restore_customers`] and [`restore_list`] apply the entries
//! to a backup.

pub mod restore_customers;
pub mod restore_list;

use sojourn_proto::stored::ConsentSpan;

/// The consent logs that apply when one backup is restored.
#[derive(Default)]
pub struct ConsentLogs {
    /// The time of the backup.
    pub backup_at: i64,
    /// The log of the cluster that made the backup.
    pub own: Vec<ConsentSpan>,
    /// The logs of other clusters that are related to the backup's cluster through restores. Any of
    /// them may be only a test restore, so their logs can add opt-outs but not lift them.
    pub related: Vec<Vec<ConsentSpan>>,
}

impl ConsentLogs {
    /// All segments of the consent logs, from the backup's own cluster and from related clusters.
    pub fn spans(&self) -> impl Iterator<Item = &ConsentSpan> {
        self.own.iter().chain(self.related.iter().flatten())
    }
}
