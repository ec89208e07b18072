//! Restores a backup to a new cluster, one shard at a time. Each shard must match the hash that its
//! replicas had at the mark.

use super::BackupError::{self, Damaged};
use super::archive::Archive;
use super::manifest::{Group, Manifest, Object};
use super::new_cluster::{AccessOnRestore, NewCluster, RestoreOutcome, create_data_directory};
use super::{consent, erasures};
use sojourn_cluster::{Machine, Position};
use sojourn_engine::backup::consent::{restore_customers, restore_list};
use sojourn_engine::backup::{format_hash, import, stops};
use sojourn_engine::catalog::CatalogDecoder;
use sojourn_engine::shard::replica::machine::ShardMachine;
use sojourn_journey::feature::{Feature, NEWEST_LEVEL};
use sojourn_proto::v1;
use std::path::Path;
use std::sync::Arc;

/// Restores a backup into the data directory `dir`. Blocks.
pub async fn restore(
    archive: &Archive,
    manifest: &Manifest,
    dir: &Path,
    access: AccessOnRestore,
) -> Result<RestoreOutcome, BackupError> {
    let source = format!("backup {}", manifest.id);
    if manifest.level > NEWEST_LEVEL {
        return Err(Damaged(format!(
            "{source} was written by a later version of Sojourn; restore it with that version"
        )));
    }

    let compare = |what: &str, hash: u128, group: &Group| match format_hash(hash) {
        found if found == group.hash => Ok(()),
        found => Err(Damaged(format!(
            "{what} of {source} does not match: hash {found}, expected {}",
            group.hash
        ))),
    };
    let (mut catalog, hash) = archive.read_catalog(manifest, CatalogDecoder::default()).await?;
    compare("the catalog", hash, &manifest.catalog)?;
    let shards = catalog.rest.bootstrap.as_ref().map_or(0, |facts| facts.shards as usize);
    if manifest.shards.len() != shards {
        return Err(Damaged(format!(
            "{source} has {} shards, expected {shards}",
            manifest.shards.len()
        )));
    }

    let at = manifest.at.as_microsecond();
    let position = manifest.catalog.position;
    let origin = erasures::original_cluster_id(&catalog);
    let log = consent::read::read(archive, manifest, &origin).await?;
    let mut info = v1::RestoreInfo {
        source: source.clone(),
        at,
        consent_until: log.until,
        consent_gaps: log.gaps.clone(),
        place: archive.name.clone(),
        ..Default::default()
    };
    if let Some(mut later) =
        consent::stops::read(archive, manifest, &origin, &mut info.lost).await?
    {
        if matches!(access, AccessOnRestore::Drop) {
            later.access = None;
        }
        stops::apply(&mut catalog.rest, later, &mut info);
    }

    let newer = erasures::read_newer(archive, &catalog).await?;
    let mut unnamed = restore_list::apply(&mut catalog.suppressions, position, &log.logs, &newer);
    let has_changes = log.logs.spans().any(|span| {
        span.customers.len() + span.signals.len() + span.list.len() + span.evidence.len() > 0
    });
    if has_changes {
        // The original cluster reached this level after the backup, or it would have no log.
        catalog.rest.level = catalog.rest.level.max(Feature::ConsentLog.min_level());
        let kept = catalog.rest.restored_consent.get_or_insert_default();
        for signal in log.logs.spans().flat_map(|span| &span.signals) {
            kept.signals.entry(signal.hash).or_insert(signal.occurred);
        }
    }
    let erasures = erasures::merge(&mut catalog, newer, at);

    Box::pin(create_data_directory(dir, async || {
        let mut cluster = NewCluster::open(dir, access).await?;
        for object in &manifest.catalog.state {
            let pages = archive.get(object).await?;
            import::import_catalog_audit(&cluster.history, &pages).map_err(Damaged)?;
            cluster.signal_types.merge(import::read_discarded_types(&pages).map_err(Damaged)?);
        }

        let mut held = Vec::new();
        for (shard, group) in (0..).zip(&manifest.shards) {
            let machine = import::empty_shard(shard, cluster.history.clone());
            for segment in &group.history {
                import_objects(archive, &segment.objects, &machine).await?;
                cluster.history.finish_transfer(shard, segment.up_to).map_err(Damaged)?;
            }
            let mark = import_objects(archive, &group.state, &machine)
                .await?
                .filter(|mark| mark.index == group.position)
                .ok_or_else(|| {
                    Damaged(format!(
                        "shard {shard} of {source} does not end at position {}",
                        group.position
                    ))
                })?;
            compare(&format!("shard {shard}"), machine.hash(), group)?;
            if erasures.is_empty() && !has_changes {
                cluster.add_shard(&machine, mark, at)?;
            } else {
                // A customer's records may be in any shard.
                held.push((Arc::new(machine), mark));
            }
        }

        cluster.apply_erasures(&held, &erasures)?;
        restore_customers::apply_consent_logs(&held, &log.logs, &erasures).map_err(Damaged)?;
        for (machine, mark) in held {
            unnamed
                .resolve_from_shard(&machine, &mut catalog.suppressions, &catalog.erasures)
                .map_err(|e| Damaged(e.to_string()))?;
            cluster.add_shard(&machine, mark, at)?;
        }
        cluster.finish(catalog, position, info).await
    }))
    .await
}

async fn import_objects(
    archive: &Archive,
    objects: &[Object],
    machine: &ShardMachine,
) -> Result<Option<Position>, BackupError> {
    let mut last = None;
    for object in objects {
        let taken = import::apply_pages(machine, &archive.get(object).await?);
        last = taken.map_err(|why| Damaged(format!("{}: {why}", object.name)))?.or(last);
    }
    Ok(last)
}
