//! Creates the data directory of a new single-node cluster from existing states. The cluster gets a
//! new ID, so it never communicates with the original, and the directory is not valid until it is
//! complete.
//!
//! The catalog keeps the feature level that it was stored with. If the directory's level is higher,
//! the node raises the catalog's at its first start, with the log entry that migrates older data.

use super::BackupError;
use serde::Serialize;
use sojourn_cluster::{GroupId, Host, HostConfig, Machine, NodeId, Position, ShardId};
use sojourn_engine::access::token::TokenKind;
use sojourn_engine::backup::{format_hash, repeats, stops};
use sojourn_engine::batch;
use sojourn_engine::catalog::{CatalogMachine, CatalogParts, broadcasts};
use sojourn_engine::erasure::offline;
use sojourn_engine::history::Store;
use sojourn_engine::record_id::RecordId;
use sojourn_engine::secrets::needed_key_ids;
use sojourn_engine::shard::replica::batch_list::BatchLists;
use sojourn_engine::shard::replica::machine::ShardMachine;
use sojourn_engine::shard::replica::mentions::ErasedRecords;
use sojourn_journey::data::time::Time;
use sojourn_journey::feature::OLDEST_LEVEL;
use sojourn_node_runtime::folder::{self, Folder, OpenedFolder};
use sojourn_node_runtime::signal_types::Rebuild;
use sojourn_proto::{stored, v1};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

const FIRST_NODE: NodeId = 1;
/// How many microseconds before the stated time to start looking for signals between customers.
const RESEND_LOOKBACK_MICROS: i64 = 60_000_000;

/// The result of a restore.
#[derive(Serialize)]
pub struct RestoreOutcome {
    /// The ID of the new cluster.
    pub cluster: String,
    /// The backup or data directory that it was restored from.
    pub source: String,
    /// Senders must resend the signals that they sent after this time.
    pub at: jiff::Timestamp,
    pub shards: Vec<RestoredShard>,
    /// Descriptions of the data that could not be restored.
    pub lacks: Vec<String>,
    /// The cluster has all opt-outs and suppressions up to this time.
    pub consent_until: jiff::Timestamp,
    /// What was missing from the consent log, or damaged.
    pub consent_gaps: Vec<String>,
    /// The later pauses, broadcasts and revocations that it has kept.
    pub carried: Vec<String>,
    /// Known losses, other than signals and opt-outs.
    pub lost: Vec<String>,
    /// The definitions that are not as the original cluster last had them.
    #[serde(skip)]
    pub changed: Vec<v1::ChangedDefinition>,
    /// The feature level of the new cluster: the source's, or the oldest that this version runs at.
    pub feature_level: u32,
    /// The damaged data that was skipped, and where missing shards may still be found.
    pub warnings: Vec<String>,
    /// Set if the shipped log continued the backup.
    pub log: Option<ReplayedLog>,
    /// The IDs of the keys that the nodes need for stored secrets and one-time codes.
    pub secrets_keys: BTreeSet<String>,
}

/// The part of the shipped log that a restore has replayed.
#[derive(Serialize)]
pub struct ReplayedLog {
    /// The time of the backup that it continued.
    pub backup_at: jiff::Timestamp,
    /// How many objects had entries.
    pub objects: usize,
}

#[derive(Serialize)]
pub struct RestoredShard {
    shard: u16,
    position: u64,
    hash: String,
    pub customers: u64,
    /// The node whose replica was used, in a restore from data directories.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) from_node: Option<NodeId>,
}

/// Has `fill` turn an empty directory into the node's data directory. A failure leaves it empty
/// again.
pub async fn create_data_directory(
    dir: &Path,
    fill: impl AsyncFnOnce() -> Result<RestoreOutcome, BackupError>,
) -> Result<RestoreOutcome, BackupError> {
    let used = || {
        BackupError::Usage(format!(
            "{} is not empty, and a restore needs a new data directory; choose another with --data",
            dir.display()
        ))
    };
    let new = match Folder::open(dir) {
        Ok(OpenedFolder::New(new)) => new,
        Err(error) if !error.locked && !error.has_unusable_data => {
            return Err(BackupError::store(error));
        }
        Ok(OpenedFolder::Node(_)) | Err(_) => return Err(used()),
    };
    let restored = fill().await.inspect_err(|_| {
        for part in ["log", "checkpoints", "history"] {
            // If this fails, a node still refuses the leftovers as an invalid data directory.
            drop(std::fs::remove_dir_all(dir.join(part)));
        }
    })?;
    let folder = new
        .initialise(Some(restored.cluster.clone()), FIRST_NODE, restored.feature_level)
        .map_err(BackupError::store)?;
    folder.write_log_marker().map_err(BackupError::store)?;
    Ok(restored)
}

/// What a restore does with people, service accounts and their credentials.
#[derive(Clone, Copy, Debug)]
pub enum AccessOnRestore {
    /// Keeps everything except sessions, which may have been ended after the backup was made.
    Keep,
    /// Creates an open cluster without any of them.
    Drop,
}

impl AccessOnRestore {
    fn restore(self, mut stored: stored::Access) -> stored::Access {
        match self {
            AccessOnRestore::Keep => {
                let is_token = |id: &str| TokenKind::from_token(id) == Some(TokenKind::Service);
                stored.credentials.retain(|found| is_token(&found.id));
                stored
            }
            // The audit trail still refers to the old principals' IDs.
            AccessOnRestore::Drop => stored::Access {
                position: stored.position,
                last_principal: stored.last_principal,
                ..stored::Access::default()
            },
        }
    }
}

/// The stores of the new data directory.
pub struct NewCluster {
    /// The history of all shards.
    pub history: Arc<Store>,
    host: Host,
    access: AccessOnRestore,
    shards: Vec<RestoredShard>,
    sent: Vec<stored::RepeatedSignal>,
    batch_lists: Vec<BatchLists>,
    erased: BTreeSet<RecordId>,
    /// The lowest feature level at which the new cluster may run.
    level: u32,
    pub(super) signal_types: Rebuild,
}

impl NewCluster {
    /// Creates the stores in an empty directory.
    pub async fn open(dir: &Path, access: AccessOnRestore) -> Result<NewCluster, BackupError> {
        let history =
            Store::open(&dir.join("history")).map_err(|e| BackupError::Damaged(e.to_string()))?;
        NewCluster::with_history(dir, Arc::new(history), access).await
    }

    /// Like [`NewCluster::open`], for a directory whose history already exists and is open.
    pub(super) async fn with_history(
        dir: &Path,
        history: Arc<Store>,
        access: AccessOnRestore,
    ) -> Result<NewCluster, BackupError> {
        let host = Host::open(HostConfig {
            dir: dir.to_owned(),
            node: FIRST_NODE,
            ..HostConfig::default()
        })
        .await
        .map_err(BackupError::store)?;
        Ok(NewCluster {
            history,
            host,
            access,
            shards: Vec::new(),
            sent: Vec::new(),
            batch_lists: Vec::new(),
            erased: BTreeSet::new(),
            level: OLDEST_LEVEL,
            signal_types: Rebuild::new(dir),
        })
    }

    /// Notes that the restored data may be of this feature level, whatever its catalog says.
    pub(super) fn require_level(&mut self, level: u32) {
        self.level = self.level.max(level);
    }

    /// Erases customers from all shards, before any of them is added.
    pub fn apply_erasures(
        &mut self,
        shards: &[(Arc<ShardMachine>, Position)],
        erasures: &[stored::Erasure],
    ) -> Result<(), BackupError> {
        self.erased = offline::reapply_erasures(shards, erasures).map_err(BackupError::Damaged)?;
        Ok(())
    }

    /// Stores the next shard, which is at `position`; `at` is the stated time.
    pub fn add_shard(
        &mut self,
        machine: &ShardMachine,
        position: Position,
        at: i64,
    ) -> Result<(), BackupError> {
        let group = GroupId::of_shard(ShardId(machine.shard));
        self.host.create_group_from_state(group, machine, position).map_err(BackupError::Store)?;
        self.sent.extend(
            repeats::signals_sent_since(machine, Time(at - RESEND_LOOKBACK_MICROS))
                .map_err(BackupError::Damaged)?,
        );
        self.signal_types.add(machine);
        self.batch_lists.push(machine.state.lock().batches.clone());
        let customers = machine.state.lock().customers;
        self.shards.push(RestoredShard {
            shard: machine.shard,
            position: position.index,
            hash: format_hash(machine.hash()),
            customers,
            from_node: None,
        });
        Ok(())
    }

    /// Stores the catalog at log position `index`, replacing all of its nodes with this one.
    pub async fn finish(
        mut self,
        parts: CatalogParts,
        index: u64,
        mut info: v1::RestoreInfo,
    ) -> Result<RestoreOutcome, BackupError> {
        let cluster = folder::generate_cluster_id();
        let mut catalog = parts.rest;
        // The node announces its addresses when it first starts.
        let node = stored::CatalogNode {
            id: FIRST_NODE,
            state: v1::NodeState::Active as u32,
            joined_at: sojourn_engine::clock::wall().0,
            ..Default::default()
        };

        let sent = std::mem::take(&mut self.sent);
        self.sent = repeats::name_members(&self.history, self.shards.len() as u16, sent)
            .map_err(BackupError::Damaged)?;

        // The source may itself be a restored cluster that has not resent these yet.
        self.sent.extend(catalog.repeats);
        self.sent.retain(|sent| !super::erasures::targets_erased_record(sent, &self.erased));

        let has_erasures = parts.erasures.count() > 0;
        let mut has_workspace = false;
        for (workspace, _) in parts.erasures.erased_until() {
            for erasure in parts.erasures.in_workspace(workspace, None) {
                has_workspace |= erasure.pseudonym.is_empty();
                self.erased.extend(erasure.records.iter().filter_map(|id| RecordId::parse(id)));
            }
        }
        let mut mentions = ErasedRecords::default();
        for linked in &catalog.identities {
            for erasure in parts.erasures.in_workspace(&linked.workspace, None) {
                mentions.add(&erasure.records, offline::erased_until(&erasure));
            }
        }

        if let Some(earlier) = &catalog.restored {
            stops::carry_over_undecided_definitions(earlier, &mut info);
        }
        let kept = catalog.restored_consent.get_or_insert_default();
        kept.at = node.joined_at;
        // Each group's first checkpoint takes one log index.
        kept.shard_starts = self.shards.iter().map(|shard| shard.position + 1).collect();
        kept.catalog_start = index + 1;

        self.sent.retain(|sent| {
            !repeats::has_signal_receipt(&self.history, self.shards.len() as u16, sent)
        });
        // The source may itself have been on hold after a restore.
        catalog.sending_pauses.retain_mut(|pause| {
            pause.holds_timers = false;
            !pause.only_for_hold
        });
        let mut batches =
            batch::restore::pause_restored_batches(catalog.batches, &self.batch_lists);
        broadcasts::pause_after_restore(
            &mut catalog.broadcasts,
            &mut batches,
            Time(node.joined_at),
        );
        let ends = Vec::from_iter(self.shards.iter().map(|shard| shard.position));
        sojourn_engine::catalog::event_streams::rewind_cursors_after_restore(
            &mut catalog.event_streams,
            &ends,
        );

        let catalog = stored::Catalog {
            bootstrap: catalog.bootstrap.map(|facts| stored::Bootstrap {
                cluster: cluster.clone(),
                node: Some(node.clone()),
                ..facts
            }),
            nodes: vec![node],
            last_node: FIRST_NODE,
            // Only the first layout version initialises groups.
            layout: Some(stored::Layout {
                version: 2,
                shards: vec![stored::ShardVoters { voters: vec![FIRST_NODE] }; self.shards.len()],
            }),
            access: catalog.access.map(|stored| self.access.restore(stored)),
            change: None,
            last_backup: None,
            restored: Some(v1::RestoreInfo { suspended: true, ..info.clone() }),
            repeats: self.sent,
            batches,
            ..catalog
        };

        let feature_level = catalog.level.max(self.level);
        let parts = CatalogParts { rest: catalog, ..parts };
        let machine = CatalogMachine::from_parts(self.history.clone(), parts);
        self.host
            .create_group_from_state(
                GroupId::CATALOG,
                &machine,
                Position { term: 0, node: FIRST_NODE, index },
            )
            .map_err(BackupError::Store)?;

        if has_erasures {
            // The backup's history was written before the erased customers were deleted from it.
            let shards: Vec<u16> = self.shards.iter().map(|shard| shard.shard).collect();
            self.history
                .purge(
                    &shards,
                    shards.len() as u16,
                    (!has_workspace).then_some(&self.erased),
                    &mentions,
                )
                .map_err(BackupError::Store)?;
        }

        let state = machine.state();
        self.host.close().await;
        self.signal_types.finish().map_err(BackupError::store)?;
        Ok(RestoreOutcome {
            cluster,
            source: info.source,
            at: super::timestamp(info.at),
            shards: self.shards,
            lacks: info.lacks,
            consent_until: super::timestamp(info.consent_until),
            consent_gaps: info.consent_gaps,
            carried: info.carried,
            lost: info.lost,
            changed: info.changed,
            feature_level,
            warnings: Vec::new(),
            log: None,
            secrets_keys: needed_key_ids(&state.secrets, &state.access),
        })
    }
}
