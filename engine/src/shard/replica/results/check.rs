//! Checks a shard's sums against its records, while decisions go on changing both.
//!
//! A check compares the sums as they were when it began. Apply saves the earlier results of each
//! record that changes before the check has read it, and the check counts those instead.

use super::sums::WorkspaceSums;
use crate::record_id::RecordId;
use sojourn_journey::customers::results::{CustomerResults, count_difference};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A record's workspace and results.
pub(crate) type RecordResults = (String, Option<Arc<CustomerResults>>);

/// One pass over a shard's records.
#[derive(Debug)]
pub(crate) struct SumsCheck {
    /// By workspace, the stored sums and those of the records so far.
    sums: BTreeMap<String, (WorkspaceSums, WorkspaceSums)>,
    /// The records that have changed since the check began, as they were then.
    changed: BTreeMap<RecordId, RecordResults>,
    /// The first hash that has yet to be counted; `None` at the end.
    next: Option<u64>,
}

impl SumsCheck {
    pub(super) fn new<'a>(stored: impl Iterator<Item = (&'a String, &'a WorkspaceSums)>) -> Self {
        let sums = stored.map(|(name, sums)| (name.clone(), (sums.clone(), sums.emptied())));
        SumsCheck { sums: sums.collect(), changed: BTreeMap::new(), next: Some(0) }
    }

    /// Notes the results that a record had before a change.
    pub(super) fn note_change(&mut self, record: RecordId, before: RecordResults) {
        if self.next.is_some_and(|next| record.hash >= next) {
            self.changed.entry(record).or_insert(before);
        }
    }

    /// Counts the next page of records, which ends before the hash `next`.
    pub(crate) fn add_page(
        &mut self,
        mut records: BTreeMap<RecordId, RecordResults>,
        next: Option<u64>,
    ) {
        let is_on_page = |id: &RecordId| next.is_none_or(|next| id.hash < next);
        records.extend(self.changed.extract_if(.., |id, _| is_on_page(id)));
        self.next = next;

        for (workspace, results) in records.into_values() {
            if let Some(results) = results {
                let (_, recounted) = self.sums.entry(workspace).or_default();
                count_difference(None, Some(&*results), recounted);
            }
        }
    }

    /// The workspaces whose sums differ from their records.
    pub(crate) fn differing_workspaces(&self) -> Vec<String> {
        let differing = self.sums.iter().filter(|(_, (stored, found))| !stored.agrees_with(found));
        differing.map(|(name, _)| name.clone()).collect()
    }
}
