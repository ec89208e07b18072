//! Selects the backup that a command means, in a place that several clusters may write to.

use super::BackupError;
use super::archive::Archive;
use super::manifest::{self, Manifest};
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

    fn describe_clusters(&self) -> String {
        let mut text = String::new();
        for newest in self.newest_per_cluster() {
            let cluster = &newest.cluster;
            let id = &newest.id;
            let _ = write!(text, "\n  cluster {cluster}: newest backup {id}");
            if let Some(source) = &newest.restored_from {
                let _ = write!(text, "; this cluster was restored from {source}");
            }
        }
        text
    }

    /// Lists the clusters and asks for a choice, if there are several.
    pub fn ambiguous_cluster_message(&self) -> Option<String> {
        (self.newest_per_cluster().len() > 1).then(|| {
            format!(
                "{} holds backups of several clusters; choose one with --cluster ID:{}",
                self.place,
                self.describe_clusters()
            )
        })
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
                self.describe_clusters()
            ))),
        }
    }
}
