//! Keeps erasures beside the backups, as `erasures/ID`, so that a restore omits erased customers
//! whichever backup it uses.

use super::BackupError::{self, Damaged};
use super::MAX_CONCURRENT_FILE_REQUESTS;
use super::archive::{Archive, Location};
use super::manifest::Manifest;
use futures::{StreamExt, TryStreamExt};
use sojourn_engine::catalog::hook_data::HookData;
use sojourn_engine::catalog::suppression_feed::SuppressionFeed;
use sojourn_engine::catalog::{CatalogDecoder, CatalogParts};
use sojourn_engine::erasure::{hook_events, quotes};
use sojourn_engine::record_id::RecordId;
use sojourn_journey::data::signal::Identifier;
use sojourn_node_runtime::config;
use sojourn_proto::stored::{self, Erasure};
use std::collections::BTreeSet;

const FOLDER: &str = "erasures";
/// A backup's shards may predate an erasure that was settled up to this many microseconds before
/// the backup's time.
const ERASURE_LOOKBACK_MICROS: i64 = 24 * 3_600 * 1_000_000;

fn file_name_of(erasure: &Erasure) -> String {
    format!("{FOLDER}/{}", erasure.id)
}

/// Writes erasures from a node. Any client can report a backup's location, so the node writes only
/// to the scheduled location of its configuration, or to one that already has a backup of its
/// cluster.
pub async fn write_to_location(
    place: &str,
    plan: &config::Backup,
    cluster: &str,
    erasures: &[Erasure],
) -> Result<(), BackupError> {
    let is_scheduled = plan
        .to
        .as_deref()
        .and_then(|to| Location::parse(to).ok())
        .is_some_and(|location| location.name() == place);
    let key_file = plan.key_file.as_deref();
    let mut archive = Archive::open(place, is_scheduled, plan.credentials, key_file)?;
    let mut key = archive.adopt_newest_backup_key(is_scheduled).await?;
    if !is_scheduled && archive.oldest_backup_of_cluster(cluster).await?.is_none() {
        return Err(BackupError::Store(format!("{place} has no backup of this cluster")));
    }

    loop {
        for erasure in erasures {
            archive.write_message(&file_name_of(erasure), erasure).await?;
        }
        // A backup that changed the key meanwhile may have missed these files.
        let newest = archive.adopt_newest_backup_key(is_scheduled).await?;
        if newest == key {
            return Ok(());
        }
        key = newest;
    }
}

/// Encrypts a location's erasures for its new key. They outlive every backup, so they would
/// otherwise stay unencrypted, or need the previous key forever.
pub async fn encrypt_again(archive: &Archive) -> Result<(), BackupError> {
    let names = archive.files_in(FOLDER).await?.into_keys();
    let writes = futures::stream::iter(names).map(async |name| {
        match archive.read_message::<Erasure>(&name).await? {
            Some(erasure) => archive.write_message(&name, &erasure).await,
            None => Ok(()),
        }
    });
    writes.buffered(MAX_CONCURRENT_FILE_REQUESTS).try_collect().await
}

/// Writes the erasures of a new backup's catalog that its location does not have yet.
pub async fn write_from_backup(archive: &Archive, manifest: &Manifest) -> Result<(), BackupError> {
    let (catalog, _) =
        archive.read_catalog(manifest, CatalogDecoder::without_suppressions()).await?;
    if catalog.erasures.count() == 0 {
        return Ok(());
    }
    let recorded = archive.files_in(FOLDER).await?;
    let all = catalog.erasures.all();
    let missing = all.filter(|e| e.removed_at > 0 && !recorded.contains_key(&file_name_of(e)));
    let writes = futures::stream::iter(missing)
        .map(async |erasure| archive.write_message(&file_name_of(&erasure), &erasure).await);
    writes.buffered(MAX_CONCURRENT_FILE_REQUESTS).try_collect().await
}

/// The first cluster in the line of restores that led to a catalog's.
pub fn original_cluster_id(catalog: &CatalogParts) -> String {
    match (catalog.erasures.origin.as_str(), &catalog.rest.bootstrap) {
        ("", Some(facts)) => facts.cluster.clone(),
        (origin, _) => origin.to_owned(),
    }
}

/// Reads the erasures of a location that a catalog lacks or has not finished, oldest first.
pub async fn read_newer(
    archive: &Archive,
    catalog: &CatalogParts,
) -> Result<Vec<Erasure>, BackupError> {
    let is_newer = |name: &String| {
        let known = name.rsplit('/').next().and_then(|id| catalog.erasures.get(id));
        known.is_none_or(|known| known.removed_at == 0)
    };
    let names = archive.files_in(FOLDER).await?.into_keys().filter(is_newer);
    let reads = futures::stream::iter(names).map(async |name| {
        archive.read_message::<Erasure>(&name).await?.ok_or_else(|| {
            Damaged(format!(
                "{name} is damaged, and without it the restore could bring an erased customer back; replace it with a \
                 copy, or delete it and erase that customer again after the restore"
            ))
        })
    });
    let mut erasures: Vec<Erasure> =
        reads.buffered(MAX_CONCURRENT_FILE_REQUESTS).try_collect().await?;
    let origin = original_cluster_id(catalog);
    erasures.retain(|erasure| erasure.origin == origin);
    Ok(erasures)
}

/// Adds the erasures that a restored catalog lacks. Returns those whose customers may still be in
/// shards of the time `at`.
pub fn merge(catalog: &mut CatalogParts, newer: Vec<Erasure>, at: i64) -> Vec<Erasure> {
    let origin = original_cluster_id(catalog);
    let CatalogParts { rest, erasures, .. } = catalog;
    let workspaces: BTreeSet<&String> = newer.iter().map(|e| &e.workspace).collect();
    for endpoint in &mut rest.endpoints {
        if workspaces.contains(&endpoint.workspace)
            && let Some(unquoted) = quotes::endpoint_without_quote(endpoint)
        {
            *endpoint = unquoted;
        }
    }

    let ids: BTreeSet<String> = newer.iter().map(|e| e.id.clone()).collect();
    let is_recent = |e: &Erasure| e.settled_at == 0 || e.settled_at > at - ERASURE_LOOKBACK_MICROS;
    let mut due: Vec<Erasure> =
        erasures.all().filter(|e| is_recent(e) && !ids.contains(&e.id)).chain(newer).collect();
    due.sort_by(|a, b| a.id.cmp(&b.id));
    for erasure in &due {
        erasures.put(reset_for_restored_cluster(erasure.clone()));
    }

    let mut hook_data = HookData::from_stored(std::mem::take(&mut rest.hook_data));
    hook_events::erase_offline(&mut hook_data, &due);
    rest.hook_data = hook_data.to_stored();
    let mut feed = SuppressionFeed::from_stored(&rest.streamed_suppressions);
    feed.erase(&Vec::from_iter(&due));
    rest.streamed_suppressions = feed.to_stored();

    // A rehearsal must not erase customers from the backups of the original.
    erasures.locations.clear();
    erasures.origin = origin;
    due
}

/// An erasure as the restored cluster continues it: the new node has yet to purge, and the old ones
/// are out of reach.
fn reset_for_restored_cluster(erasure: Erasure) -> Erasure {
    if erasure.settled_at > 0 {
        return erasure;
    }
    Erasure {
        nodes: Vec::new(),
        positions: Vec::new(),
        locations: Vec::new(),
        restored: true,
        ..erasure
    }
}

/// Whether a signal between customers is for one of these records.
pub fn targets_erased_record(sent: &stored::RepeatedSignal, erased: &BTreeSet<RecordId>) -> bool {
    sent.signal
        .iter()
        .flat_map(|signal| &signal.identifiers)
        .filter_map(|one| Identifier::new(&one.name, &one.value).ok())
        .any(|key| erased.contains(&RecordId::from_key(&sent.workspace, &key)))
}
