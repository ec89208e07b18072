//! Creates a new cluster from everything in one node's data directory, which is left unchanged.

use super::BackupError::{self, Damaged};
use super::new_cluster::{Access, NewCluster, Restored, in_folder};
use sojourn_cluster::{GroupId, Host, HostConfig, Machine, Position, ShardId};
use sojourn_engine::backup::import::empty_shard;
use sojourn_engine::catalog::CatalogMachine;
use sojourn_engine::history::Store;
use sojourn_engine::linking::audit;
use sojourn_engine::shard::machine::ShardMachine;
use sojourn_journey::feature::LAST_AUTOMATIC_LEVEL;
use sojourn_node_runtime::folder::{Folder, Found, copy_durably};
use sojourn_node_runtime::health::listed;
use sojourn_proto::v1;
use std::path::Path;
use std::sync::Arc;

/// How many merges with a missing side are named.
const LISTED_MERGES: usize = 100;

/// Creates the data directory `dir` from that of a stopped node. Blocks.
pub async fn salvage(from: &Path, dir: &Path, access: Access) -> Result<Restored, BackupError> {
    let Found::Node(old) = Folder::open(from).map_err(BackupError::store)? else {
        return Err(BackupError::Usage(format!(
            "{} is not a data directory",
            from.display()
        )));
    };
    in_folder(dir, async || {
        // Work on a copy, because opening a store writes to it.
        let scratch = tempfile::tempdir_in(dir).map_err(BackupError::store)?;
        for (part, to) in [
            ("history", dir),
            ("log", scratch.path()),
            ("checkpoints", scratch.path()),
        ] {
            let source = from.join(part);
            // Checkpoints are optional, as they can be rebuilt from the log and the history.
            if part != "checkpoints" || source.exists() {
                copy_durably(&source, &to.join(part)).map_err(|e| {
                    BackupError::Store(format!("copying {}: {e}", source.display()))
                })?;
            }
        }
        let host = Host::open(HostConfig {
            dir: scratch.path().to_owned(),
            node: old.node,
            ..HostConfig::default()
        });
        let host = host.await.map_err(|e| Damaged(e.to_string()))?;
        let restored = take_over(&old, &host, NewCluster::open(dir, access).await?).await;
        host.close().await;
        restored
    })
    .await
}

async fn take_over(
    old: &Folder,
    host: &Host,
    mut cluster: NewCluster,
) -> Result<Restored, BackupError> {
    let machine = Arc::new(CatalogMachine::new(cluster.history.clone()));
    let position = host
        .replay_all(GroupId::CATALOG, machine.clone())
        .map_err(Damaged)?;
    let mut parts = machine.state().to_parts();
    let catalog = &mut parts.rest;
    // the shards may hold data of a level that this replica of the catalog has not received
    if old.level.required() > LAST_AUTOMATIC_LEVEL {
        catalog.level = old.level.required();
    }
    let Some((position, facts)) = position.zip(catalog.bootstrap.as_ref()) else {
        return Err(Damaged(format!(
            "node {} never received its cluster's catalog",
            old.node
        )));
    };
    let (mut shards, mut empty) = (Vec::new(), Vec::new());
    for shard in 0..facts.shards as u16 {
        if let Some(replica) = replica(host, &cluster.history, shard).map_err(Damaged)? {
            shards.push(replica);
        } else {
            cluster
                .history
                .forget_shard(shard)
                .map_err(BackupError::store)?;
            shards.push((
                Arc::new(empty_shard(shard, cluster.history.clone())),
                Position {
                    term: 0,
                    node: 0,
                    index: 0,
                },
            ));
            empty.push(shard);
        }
    }
    let at = shards
        .iter()
        .map(|(machine, _)| machine.state.lock().last_at.0)
        .max()
        .unwrap_or(0);
    let decided_with = shards
        .iter()
        .map(|(machine, _)| machine.state.lock().catalog)
        .max()
        .unwrap_or(0);
    let mut lacks = Vec::new();
    if !empty.is_empty() {
        lacks.push(format!(
            "all customers of {} of {}, for which node {} had no replica",
            listed("shard", &empty),
            facts.shards,
            old.node
        ));
    }
    if decided_with > catalog.position {
        lacks.push("the latest changes to journeys or endpoints; publish them again".to_owned());
        // A shard refuses to open with an older catalog than its decisions have used.
        catalog.position = decided_with;
    }
    if machine.state().cluster.present().count() > 1 {
        lacks.push(format!(
            "anything that the other nodes acknowledged but node {} had not received",
            old.node
        ));
    }
    cluster.omit(&shards, &super::erasures::merge(&mut parts, Vec::new(), at))?;
    let mut linked = Vec::new();
    for (machine, _) in &shards {
        linked.extend(audit::linked_records(&**machine).map_err(|e| Damaged(e.to_string()))?);
    }
    let disagreements = audit::disagreements(&linked);
    let listed_merges = disagreements.iter().take(LISTED_MERGES);
    lacks.extend(listed_merges.map(|merge| format!("one side of a merge: {merge}")));
    if let more @ 1.. = disagreements.len().saturating_sub(LISTED_MERGES) {
        lacks.push(format!("one side of {more} more merges"));
    }
    for (machine, position) in shards {
        cluster.add(&machine, position, at)?;
    }
    let mut consent_gaps = Vec::new();
    if !empty.is_empty() {
        let shards = listed("shard", &empty);
        consent_gaps.push(format!(
            "the customers of {shards} are missing, even with their earlier opt-outs"
        ));
    }
    let info = v1::RestoreInfo {
        source: format!("the data directory of node {}", old.node),
        at,
        lacks,
        suspended: true,
        consent_until: at,
        consent_gaps,
        ..Default::default()
    };
    cluster
        .finish(parts, position.index.max(decided_with), info)
        .await
}

/// Recovers as much of a shard as the directory holds.
fn replica(
    host: &Host,
    history: &Arc<Store>,
    shard: u16,
) -> Result<Option<(Arc<ShardMachine>, Position)>, String> {
    let group = GroupId::of_shard(ShardId(shard));
    if host.half_forgotten().contains(&group) {
        return Ok(None);
    }
    let machine = Arc::new(empty_shard(shard, history.clone()));
    let mut position = host.replay_all(group, machine.clone())?;
    history.sound().map_err(|e| e.to_string())?;
    // The replica was receiving a snapshot, whose history arrives before its state.
    if machine.history_upto() > position {
        machine.rebuild()?;
        position = machine.history_upto();
    }
    let reach = history.reach(shard).map_err(|e| e.to_string())?;
    if position.is_some_and(|position| reach > position.index) {
        return Err(format!(
            "the node stopped while receiving the history of shard {shard}; use another node's data directory, or a backup"
        ));
    }
    Ok(position.map(|position| (machine, position)))
}
