//! Selects the backup that a command means, in a place that several clusters may write to.

use super::BackupError;
use super::archive::Archive;
use super::manifest::{self, Manifest};
use super::shipped::{files, format};
use sojourn_engine::backup::import;
use sojourn_engine::clock;
use std::fmt::Write as _;

/// The backups in a place, oldest first, each with its manifest unless that is damaged.
pub struct Backups {
    place: String,
    all: Vec<(String, Option<Manifest>)>,
}

/// A backup, and the previous one of the same cluster.
pub struct SelectedBackup {
    /// The ID of the backup.
    pub id: String,
    /// The ID of the previous one.
    pub previous: Option<String>,
}

/// Whether a wrong clock dated a backup in the future, and its cluster has made another one since.
fn is_misdated<'a>(backup: &Manifest, mut all: impl Iterator<Item = &'a Manifest>) -> bool {
    let entries = |of: &Manifest| of.shards.iter().map(|shard| shard.position).sum::<u64>();
    manifest::time_from_backup_id(&backup.id)
        .is_some_and(|at| clock::is_future(at.as_microsecond()))
        && all.any(|other| {
            other.cluster == backup.cluster
                && other.id < backup.id
                && entries(other) > entries(backup)
        })
}

/// A cluster's line in a list, given its newest backup.
fn describe_cluster(newest: &Manifest, customers: Option<u64>, log_until: Option<i64>) -> String {
    let mut text = format!("\n  cluster {}: newest backup {}", newest.cluster, newest.id);
    if let Some(count) = customers {
        let _ = write!(text, " with {count} customer{}", if count == 1 { "" } else { "s" });
    }
    if let Some(until) = log_until {
        let _ = write!(text, ", and later changes up to {:.0}", super::timestamp(until));
    }
    if let Some(source) = &newest.restored_from {
        let _ = write!(text, "; this cluster was restored from {source}");
    }
    text
}

/// The customers in the shards' checkpoints, which a backup makes just before its marks.
async fn count_customers(archive: &Archive, backup: &Manifest) -> Result<u64, BackupError> {
    let mut total = 0;
    for shard in &backup.shards {
        for object in shard.state.iter().rev() {
            let pages = archive.get(object).await?;
            if let Some(count) =
                import::read_customer_count(&pages).map_err(BackupError::Damaged)?
            {
                total += count;
                break;
            }
        }
    }
    Ok(total)
}

/// The time of the last object that was shipped after a backup.
async fn last_shipped_at(archive: &Archive, backup: &Manifest) -> Option<i64> {
    let last = files::list_after(archive, &backup.cluster, &backup.id).await.ok()?.pop()?;
    let header = format::read_header(archive, &last.name).await.ok()?;
    header.ranges.iter().map(|range| range.complete_at).max().filter(|at| *at > 0)
}

impl Backups {
    /// Reads all manifests in an archive.
    pub async fn read(archive: &Archive) -> Result<Backups, BackupError> {
        let mut all = Vec::new();
        for id in archive.list().await?.ids() {
            let manifest = match archive.read_manifest(id).await {
                Ok(manifest) => Some(manifest),
                Err(BackupError::Damaged(_)) => None,
                Err(error) => return Err(error),
            };
            all.push((id.to_owned(), manifest));
        }
        let manifests = || all.iter().filter_map(|(_, manifest)| manifest.as_ref());
        let misdated: Vec<String> = manifests()
            .filter(|one| is_misdated(one, manifests()))
            .map(|one| one.id.clone())
            .collect();
        all.sort_by_key(|(id, _)| !misdated.contains(id));
        let place = archive.name.clone();
        Ok(Backups { place, all })
    }

    /// The manifests that are not damaged, oldest first.
    pub(super) fn intact_manifests(&self) -> impl DoubleEndedIterator<Item = &Manifest> {
        self.all.iter().filter_map(|(_, manifest)| manifest.as_ref())
    }

    /// The newest backup of each cluster, newest first.
    pub(super) fn newest_per_cluster(&self) -> Vec<&Manifest> {
        let mut newest: Vec<&Manifest> = Vec::new();
        for manifest in self.intact_manifests().rev() {
            if newest.iter().all(|seen| seen.cluster != manifest.cluster) {
                newest.push(manifest);
            }
        }
        newest
    }

    /// Lists the clusters and asks for a choice, if there are several.
    pub async fn ambiguous_cluster_message(&self, archive: &Archive) -> Option<String> {
        let clusters = self.newest_per_cluster();
        if clusters.len() < 2 {
            return None;
        }

        let place = &self.place;
        let mut text =
            format!("{place} holds backups of several clusters; choose one with --cluster ID:");
        for newest in clusters {
            // The question is still worth asking if these cannot be read, as without the key.
            let customers = count_customers(archive, newest).await.ok();
            let log_until = last_shipped_at(archive, newest).await;
            text += &describe_cluster(newest, customers, log_until);
        }
        Some(text)
    }

    /// The backup `id`, or else the newest. `cluster`, which may be the start of an ID, restricts
    /// both to one cluster.
    pub fn select(
        &self,
        id: Option<&str>,
        cluster: Option<&str>,
    ) -> Result<SelectedBackup, BackupError> {
        let place = &self.place;
        if self.all.is_empty() {
            return Err(BackupError::Store(format!(
                "there is no backup in {place}: expected the location that was passed to `backup now --to`"
            )));
        }

        let cluster = cluster.map(|start| self.cluster_by_prefix(start)).transpose()?;
        // A damaged backup may belong to any cluster. It stays a candidate, so that an older one is
        // never used silently.
        let may_be_of = |manifest: Option<&Manifest>, cluster: Option<&str>| {
            manifest.zip(cluster).is_none_or(|(manifest, cluster)| manifest.cluster == cluster)
        };
        let mut candidates = self.all.iter().rev().filter(|(_, m)| may_be_of(m.as_ref(), cluster));
        let newest = candidates.clone().next().map_or("", |(id, _)| id.as_str());
        let found =
            candidates.find(|(found, _)| id.is_none_or(|id| id.eq_ignore_ascii_case(found)));
        let Some((id, manifest)) = found else {
            let of = cluster.map_or_else(String::new, |cluster| format!(" of cluster {cluster}"));
            return Err(BackupError::Store(format!(
                "there is no backup {}{of} in {place}; the newest is {newest}",
                id.unwrap_or_default()
            )));
        };

        let cluster = manifest.as_ref().map(|m| m.cluster.as_str());
        let previous = candidates.find(|(_, m)| may_be_of(m.as_ref(), cluster));
        Ok(SelectedBackup { id: id.clone(), previous: previous.map(|(id, _)| id.clone()) })
    }

    /// The one cluster whose ID starts with `start`.
    pub(super) fn cluster_by_prefix(&self, start: &str) -> Result<&str, BackupError> {
        let mut found = self.newest_per_cluster();
        found.retain(|newest| newest.cluster.starts_with(&start.to_ascii_lowercase()));
        match found[..] {
            [newest] => Ok(&newest.cluster),
            _ => Err(BackupError::Usage(format!(
                "--cluster {start} does not identify one of the clusters with backups in {}:{}",
                self.place,
                self.newest_per_cluster()
                    .into_iter()
                    .map(|newest| describe_cluster(newest, None, None))
                    .collect::<String>()
            ))),
        }
    }
}
