//! The backup that the shipped log continues, and the location that holds it.

use super::chain::Anchor;
use super::{GroupKey, files, format, is_misdated};
use crate::backups::archive::Archive;
use crate::backups::manifest::{Manifest, backup_id_for_time, time_from_backup_id};
use crate::backups::{BackupError, timestamp};
use sojourn_engine::clock;
use sojourn_node_runtime::config;
use sojourn_proto::stored::LogLink;
use std::collections::BTreeMap;

/// A cluster's newest backup in the scheduled location.
pub(super) struct Base {
    pub archive: Archive,
    pub manifest: Manifest,
    /// The time in its ID.
    pub backup_at: i64,
}

impl Base {
    /// Returns `None` if the location can be reached, but has no backup of this cluster.
    pub(super) async fn find(
        plan: &config::Backup,
        cluster: &str,
    ) -> Result<Option<Base>, BackupError> {
        let plan = plan.clone();
        let mut archive = tokio::task::spawn_blocking(move || {
            let place = plan.to.unwrap_or_default();
            Archive::open(&place, false, plan.credentials, plan.key_file.as_deref())
        })
        .await
        .map_err(BackupError::store)??;
        if archive.keys.recipient().is_none() {
            // A node that lacks the key file must not add readable data to an encrypted location.
            archive.adopt_newest_backup_key(true).await?;
        }

        let listing = archive.list().await?;
        for id in listing.ids().into_iter().rev() {
            let backup_at = time_from_backup_id(id).map_or(0, jiff::Timestamp::as_microsecond);
            match archive.read_manifest(id).await {
                Ok(manifest) if manifest.cluster == cluster && !is_misdated(backup_at) => {
                    return Ok(Some(Base { archive, manifest, backup_at }));
                }
                Ok(_) | Err(BackupError::Damaged(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(None)
    }

    pub(super) fn manifest_name(&self) -> String {
        Archive::manifest_name(&self.manifest.id)
    }

    pub(super) fn anchor(&self, key: GroupKey) -> Option<Anchor> {
        let group = match key {
            Some(shard) => self.manifest.shards.get(shard as usize)?,
            None => &self.manifest.catalog,
        };
        let link = group.anchor()?;
        Some(Anchor { link, backup_at: self.backup_at, manifest: self.manifest_name() })
    }

    /// Whether the location has the object that a group was last shipped in, or the earlier backup
    /// of time `backup_at` that its next entries belong to. An idle group's last object holds that
    /// backup's mark, and so expires before it.
    pub(super) async fn can_follow(
        &self,
        object: &str,
        backup_at: i64,
    ) -> Result<bool, BackupError> {
        if !object.is_empty() && self.archive.has_file(object).await? {
            return Ok(true);
        }
        if backup_at >= self.backup_at {
            return Ok(false);
        }
        let earlier = backup_id_for_time(timestamp(backup_at));
        self.archive.has_file(&Archive::manifest_name(&earlier)).await
    }

    /// Each group's last entry, according to the newest object of each node.
    pub(super) async fn tails(&self) -> Result<BTreeMap<GroupKey, Vec<LogLink>>, BackupError> {
        // Objects that a wrong clock dated in the future must not hide those written since.
        let now = clock::wall().0;
        let mut by_node = BTreeMap::<(u64, bool), Vec<String>>::new();
        let Manifest { cluster, id, .. } = &self.manifest;
        for file in files::list_after(&self.archive, cluster, id).await? {
            by_node.entry((file.node, file.is_dated_after(now))).or_default().push(file.name);
        }

        let mut tails = BTreeMap::<GroupKey, Vec<LogLink>>::new();
        for mut names in by_node.into_values() {
            while let Some(name) = names.pop() {
                let header = match format::read_header(&self.archive, &name).await {
                    Err(BackupError::Damaged(_)) => continue,
                    header => header?,
                };
                for range in header.ranges {
                    tails.entry(range.shard).or_default().extend(range.last);
                }
                break;
            }
        }
        Ok(tails)
    }
}
