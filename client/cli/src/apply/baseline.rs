//! Remembers what `pull` has read, so that editing the pulled files is not mistaken for drift.
//!
//! The baseline is a file in the directory, and not a record on the server: pulling a copy must not
//! let a deployment of another directory undo the changes that only the copy has.

use super::drift::AppliedRecords;
use super::fingerprints::Fingerprints;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;

/// The file's name. `apply` reads no definition from a name that starts with a dot.
pub(super) const BASELINE_FILE: &str = ".sojourn-pulled.json";

/// The parts that `apply` had not saved when they were pulled, by `KIND/NAME`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Baseline(BTreeMap<String, PulledPart>);

#[derive(Debug, Serialize, Deserialize)]
struct PulledPart {
    fingerprint: String,
    /// The server's record at the time: what had been applied, and when the part was last edited.
    applied: String,
    edited_at: i64,
}

impl Baseline {
    /// The baseline of a directory that has just received the `pulled` parts.
    pub fn new(pulled: Fingerprints, records: &AppliedRecords) -> Baseline {
        let parts = pulled.into_iter().filter_map(|(id, fingerprint)| {
            let record = records.get(&id).cloned().unwrap_or_default();
            let applied = record.fingerprint;
            let edited_at = record.edited_at;
            (fingerprint != applied).then_some((id, PulledPart { fingerprint, applied, edited_at }))
        });
        Baseline(parts.collect())
    }

    /// Reads a directory's baseline. Without a readable one, `apply` only reports more drift.
    pub fn read(root: &Path) -> Baseline {
        let bytes = std::fs::read(root.join(BASELINE_FILE)).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The pulled parts that nothing has superseded. Once a part has been applied, returning to its
    /// pulled state is someone's decision, such as a rollback.
    pub fn still_valid(self, records: &AppliedRecords) -> Fingerprints {
        let valid = self.0.into_iter().filter(|(id, part)| {
            let applied = records.get(id).filter(|record| !record.fingerprint.is_empty());
            applied.is_none_or(|record| {
                record.fingerprint == part.applied && record.edited_at == part.edited_at
            })
        });
        valid.map(|(id, part)| (id, part.fingerprint)).collect()
    }
}
