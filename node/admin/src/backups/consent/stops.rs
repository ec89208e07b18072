//! Writes and reads the snapshots of a catalog's [`stops`]. Each node replaces its own file, and a
//! restore uses the newest.

use super::files::{self, STOPS_FOLDER};
use crate::backups::BackupError;
use crate::backups::archive::Archive;
use crate::backups::manifest::Manifest;
use sojourn_engine::backup::stops;
use sojourn_engine::catalog::CatalogState;
use sojourn_node_runtime::membership::ClusterContext;
use sojourn_proto::stored::Stops;
use std::collections::BTreeSet;

/// The log index after which no pause or revocation has changed. Other definitions have no
/// position.
pub(super) fn last_change_index(state: &CatalogState) -> u64 {
    state.position.max(state.access.position)
}

/// What this node last wrote to one location.
#[derive(Default)]
pub(super) struct StopsWriter {
    /// The catalog's log index at which the stops were last compared.
    index: u64,
    stops: Option<Stops>,
    /// The file was written for a change. The state may have been ahead of `index`, so that the
    /// file's index is too low.
    may_be_ahead: bool,
}

impl StopsWriter {
    /// Replaces this node's file if the stops have changed. The catalog has applied its log up to
    /// `applied`.
    pub(super) async fn update(
        &mut self,
        node: &ClusterContext,
        archive: &Archive,
        (origin, anchor): (&str, &str),
        applied: u64,
    ) -> Result<(), BackupError> {
        let state = node.catalog.state();
        let index = applied.max(last_change_index(&state));
        if index == self.index {
            return Ok(());
        }
        let stops = stops::snapshot(&state);
        drop(state);

        let has_changed = self.stops.as_ref() != Some(&stops);
        if has_changed || self.may_be_ahead {
            // Writing would recreate a directory that has been moved or unmounted.
            if !archive.has_file(anchor).await? {
                return Err(BackupError::Store(format!("{} no longer has {anchor}", archive.name)));
            }
            // A write that fails may still have replaced the file.
            self.stops = None;
            let name = format!("{STOPS_FOLDER}/{origin}.{}.{}.0", node.cluster, node.me);
            let file = Stops { index, ..stops.clone() };
            archive.write_message(&name, &file).await?;
        }
        *self = StopsWriter { index, stops: Some(stops), may_be_ahead: has_changed };
        Ok(())
    }
}

/// Reads the latest stops that a backup's own cluster recorded, and adds any doubts to `lost`.
pub(crate) async fn read(
    archive: &Archive,
    backup: &Manifest,
    origin: &str,
    lost: &mut Vec<String>,
) -> Result<Option<Stops>, BackupError> {
    let mut found = Vec::new();
    let mut doubts = BTreeSet::new();
    for file in files::list(archive, STOPS_FOLDER).await? {
        if file.cluster == backup.cluster && !file.precedes(backup.at) {
            match archive.read_message::<Stops>(&file.name).await? {
                Some(stops) => found.push(stops),
                None => _ = doubts.insert(format!("in {}, which is damaged", file.name)),
            }
        } else if file.origin == origin && file.written_at > backup.at {
            doubts.insert(format!("of cluster {}, which may have been a rehearsal", file.cluster));
        }
    }

    if found.is_empty() {
        doubts.insert("since the backup, because its location has no record of them".to_owned());
    }
    lost.extend(doubts.iter().map(|which| {
        format!(
            "the pauses, broadcasts, revocations, restrictions and changes of definitions {which}"
        )
    }));

    Ok(found.into_iter().max_by_key(|stops| stops.index))
}
