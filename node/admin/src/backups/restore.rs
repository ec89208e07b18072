//! Restores a backup to a new cluster, one shard at a time. Each shard must match the hash that its replicas had at the
//! mark.

use super::BackupError::{self, Damaged};
use super::archive::Archive;
use super::erasures;
use super::manifest::{Group, Manifest, Object};
use super::new_cluster::{Access, NewCluster, Restored, in_folder};
use prost::Message;
use sojourn_cluster::{Machine, Position};
use sojourn_engine::backup::{hash_text, import};
use sojourn_engine::shard::machine::ShardMachine;
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_proto::{stored, v1};
use std::path::Path;
use std::sync::Arc;

/// Makes the data folder `dir`. Blocks.
pub async fn restore(
    archive: &Archive,
    manifest: &Manifest,
    dir: &Path,
    access: Access,
) -> Result<Restored, BackupError> {
    let source = format!("backup {}", manifest.id);
    if manifest.level > NEWEST_LEVEL {
        return Err(Damaged(format!(
            "{source} was written by a later version of Sojourn; restore it with that version"
        )));
    }
    let compare = |what: &str, hash: u128, group: &Group| match hash_text(hash) {
        found if found == group.hash => Ok(()),
        found => Err(Damaged(format!(
            "{what} of {source} does not match: hash {found}, expected {}",
            group.hash
        ))),
    };
    let mut bytes = Vec::new();
    for object in &manifest.catalog.state {
        import::take_catalog_pages(&mut bytes, &archive.get(object).await?).map_err(Damaged)?;
    }
    compare(
        "the catalog",
        xxhash_rust::xxh3::xxh3_128(&bytes),
        &manifest.catalog,
    )?;
    let mut catalog =
        stored::Catalog::decode(bytes.as_slice()).map_err(|e| Damaged(e.to_string()))?;
    let shards = catalog
        .bootstrap
        .as_ref()
        .map_or(0, |facts| facts.shards as usize);
    if manifest.shards.len() != shards {
        return Err(Damaged(format!(
            "{source} has {} shards, expected {shards}",
            manifest.shards.len()
        )));
    }
    let erasures = erasures::merge(&mut catalog, erasures::read(archive).await?);
    let at = manifest.at.as_microsecond();
    in_folder(dir, async || {
        let mut cluster = NewCluster::open(dir, access).await?;
        for object in &manifest.catalog.state {
            let pages = archive.get(object).await?;
            import::take_catalog_audit(&cluster.history, &pages).map_err(Damaged)?;
        }
        let mut held = Vec::new();
        for (shard, group) in (0..).zip(&manifest.shards) {
            let machine = import::empty_shard(shard, cluster.history.clone());
            for segment in &group.history {
                take(archive, &segment.objects, &machine).await?;
                cluster
                    .history
                    .taken(shard, segment.up_to)
                    .map_err(Damaged)?;
            }
            let mark = take(archive, &group.state, &machine)
                .await?
                .filter(|mark| mark.index == group.position);
            let mark = mark.ok_or_else(|| {
                Damaged(format!(
                    "shard {shard} of {source} does not end at position {}",
                    group.position
                ))
            })?;
            compare(&format!("shard {shard}"), machine.hash(), group)?;
            if erasures.is_empty() {
                cluster.add(&machine, mark, at)?;
            } else {
                // A customer's records may be in any shard.
                held.push((Arc::new(machine), mark));
            }
        }
        cluster.omit(&held, &erasures)?;
        for (machine, mark) in held {
            cluster.add(&machine, mark, at)?;
        }
        let info = v1::RestoreInfo {
            source: source.clone(),
            at,
            ..Default::default()
        };
        cluster
            .finish(catalog, manifest.catalog.position, info)
            .await
    })
    .await
}

async fn take(
    archive: &Archive,
    objects: &[Object],
    machine: &ShardMachine,
) -> Result<Option<Position>, BackupError> {
    let mut last = None;
    for object in objects {
        let taken = import::take_pages(machine, &archive.get(object).await?);
        last = taken
            .map_err(|why| Damaged(format!("{}: {why}", object.name)))?
            .or(last);
    }
    Ok(last)
}
