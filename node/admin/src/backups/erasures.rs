//! Keeps erasures beside the backups, as `erasures/ID`, so that a restore omits erased customers whichever backup it uses.

use super::BackupError::{self, Damaged};
use super::archive::{Archive, Location};
use super::manifest::Manifest;
use prost::Message;
use sojourn_engine::backup::import;
use sojourn_engine::catalog::erasures::{Erasures, readable_entries};
use sojourn_engine::erasure::RecordId;
use sojourn_journey::feature::{Feature, LAST_AUTOMATIC_LEVEL};
use sojourn_journey::signal::Identifier;
use sojourn_proto::stored::{self, Erasure};
use std::collections::{BTreeMap, BTreeSet};

const FOLDER: &str = "erasures";

async fn write(archive: &Archive, erasure: &Erasure) -> Result<(), BackupError> {
    let body = erasure.encode_to_vec();
    let file = [&crc32c::crc32c(&body).to_le_bytes()[..], &body].concat();
    archive
        .write(&format!("{FOLDER}/{}", erasure.id), file)
        .await
}

/// Writes erasures from a node. Any client can report a backup's location, so the node writes only to the `scheduled`
/// location of its configuration, or to one that already has a backup of its cluster.
pub async fn record_at(
    place: &str,
    scheduled: Option<&str>,
    cluster: &str,
    erasures: &[Erasure],
) -> Result<(), BackupError> {
    let scheduled = scheduled.and_then(|to| Location::parse(to).ok());
    let is_scheduled = scheduled.is_some_and(|location| location.name() == place);
    let archive = Archive::open(place, is_scheduled)?;
    if !is_scheduled && !has_backup_of(&archive, cluster).await? {
        return Err(BackupError::Store(format!(
            "{place} has no backup of this cluster"
        )));
    }
    for erasure in erasures {
        write(&archive, erasure).await?;
    }
    Ok(())
}

async fn has_backup_of(archive: &Archive, cluster: &str) -> Result<bool, BackupError> {
    let listing = archive.list().await?;
    for id in listing.ids().into_iter().rev() {
        if archive
            .manifest(id)
            .await
            .is_ok_and(|m| m.cluster == cluster)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Writes the erasures of a new backup's catalog that its location does not have yet.
pub async fn record_from(archive: &Archive, manifest: &Manifest) -> Result<(), BackupError> {
    let mut bytes = Vec::new();
    for object in &manifest.catalog.state {
        import::take_catalog_pages(&mut bytes, &archive.get(object).await?).map_err(Damaged)?;
    }
    let catalog = stored::Catalog::decode(bytes.as_slice()).map_err(|e| Damaged(e.to_string()))?;
    let erasures = catalog.erasures.unwrap_or_default().erasures;
    if erasures.is_empty() {
        return Ok(());
    }
    let recorded = archive.names_in(FOLDER).await?;
    for erasure in erasures.iter().filter(|e| e.removed_at > 0) {
        if !recorded.contains(&format!("{FOLDER}/{}", erasure.id)) {
            write(archive, erasure).await?;
        }
    }
    Ok(())
}

/// Reads all erasures of a location, of any cluster.
pub async fn read(archive: &Archive) -> Result<Vec<Erasure>, BackupError> {
    let mut erasures = Vec::new();
    for name in archive.names_in(FOLDER).await? {
        let file = archive.read(&name).await?;
        let body = file.split_first_chunk::<4>();
        let body = body.filter(|(sum, body)| u32::from_le_bytes(**sum) == crc32c::crc32c(body));
        let erasure = body.and_then(|(_, body)| Erasure::decode(body).ok());
        erasures.push(erasure.ok_or_else(|| {
            Damaged(format!(
                "{name} is damaged, and without it the restore could bring an erased customer back; replace it with a \
                 copy, or delete it and erase that customer again after the restore"
            ))
        })?);
    }
    Ok(erasures)
}

/// Adds the erasures that a restored catalog lacks, with their changes to the suppression list, and returns all of them.
pub fn merge(catalog: &mut stored::Catalog, recorded: Vec<Erasure>) -> Vec<Erasure> {
    let own = Erasures::from_stored(catalog.erasures.take());
    let origin = match (own.origin.as_str(), &catalog.bootstrap) {
        ("", Some(facts)) => facts.cluster.clone(),
        (origin, _) => origin.to_owned(),
    };
    let mut all: BTreeMap<String, Erasure> = own.all().map(|e| (e.id.clone(), e.clone())).collect();
    for erasure in recorded.into_iter().filter(|e| e.origin == origin) {
        if all
            .get(&erasure.id)
            .is_none_or(|known| known.removed_at == 0)
        {
            hide_addresses(catalog, &erasure);
            all.insert(erasure.id.clone(), erasure);
        }
    }
    let erasures: Vec<Erasure> = all.into_values().collect();
    // Releases before erasures existed must still be able to use what is restored at their level.
    if catalog.level > LAST_AUTOMATIC_LEVEL || !erasures.is_empty() {
        catalog.level = catalog.level.max(Feature::Erasure.min_level());
        catalog.erasures = Some(stored::CatalogErasures {
            erasures: erasures.iter().cloned().map(restart).collect(),
            // A rehearsal must not erase customers from the backups of the original.
            locations: Vec::new(),
            origin,
        });
    }
    erasures
}

/// An erasure as the restored cluster continues it: the new node has yet to purge, and the old ones are out of reach.
fn restart(erasure: Erasure) -> Erasure {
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

fn hide_addresses(catalog: &mut stored::Catalog, erasure: &Erasure) {
    let (lists, workspace) = (&mut catalog.suppressions, &erasure.workspace);
    let known = lists.iter().position(|list| list.workspace == *workspace);
    let mut entries = known.map(|at| lists.remove(at).entries).unwrap_or_default();
    if erasure.pseudonym.is_empty() {
        return;
    }
    let addresses: BTreeSet<&str> = erasure.addresses.iter().map(String::as_str).collect();
    for (readable, hashed) in readable_entries(workspace, entries.iter(), &addresses) {
        entries.retain(|entry| *entry != readable);
        entries.push(hashed);
    }
    // Of two entries for one address and reason, the catalog keeps the last.
    entries.extend(erasure.suppressions.iter().cloned());
    lists.push(stored::CatalogSuppressions {
        workspace: workspace.clone(),
        entries,
    });
}

/// Whether a signal between customers is for one of these records.
pub fn is_for(sent: &stored::RepeatedSignal, erased: &BTreeSet<RecordId>) -> bool {
    let identifiers = sent.signal.iter().flat_map(|signal| &signal.identifiers);
    let mut keys = identifiers.filter_map(|one| Identifier::new(&one.name, &one.value).ok());
    keys.any(|key| erased.contains(&RecordId::of(&sent.workspace, &key)))
}
