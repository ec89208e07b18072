//! Backs up a running cluster: the full state, and the history since the previous backup.

use super::archive::Archive;
use super::manifest::{self, Group, Manifest, Segment};
use super::{BackupError, timestamp};
use futures::{StreamExt, TryStreamExt};
use jiff::SignedDuration;
use sojourn_node_runtime::config;
use sojourn_proto::v1;
use sojourn_sdk::Client;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// An object is written once it has this many bytes.
const TARGET_OBJECT_BYTES: usize = 16 << 20;
/// The rate limit for reading from a node.
const MAX_READ_BYTES_PER_SECOND: f64 = (64 << 20) as f64;
/// Shards that are marked at the same time.
const CONCURRENT_SHARD_MARKS: usize = 32;
/// The interval between full backups.
const FULL_BACKUP_INTERVAL: SignedDuration = SignedDuration::from_hours(7 * 24);
/// The maximum number of attempts if nodes fail during a backup.
const MAX_ATTEMPTS: u32 = 3;
/// How often the shards are marked if merges get past the pause.
const MAX_MARK_ROUNDS: u32 = 8;

/// A completed backup.
pub struct CompletedBackup {
    pub manifest: Manifest,
    /// The IDs of the expired backups that were deleted.
    pub deleted: Vec<String>,
    /// Failures that occurred after the backup was complete.
    pub warnings: Vec<String>,
}

/// For how many days backups are kept.
#[derive(Clone, Copy, Debug)]
pub enum Retention {
    /// Applies to all of the cluster's backups, even those that were meant to be kept longer.
    Exactly(u16),
    /// Keeps each backup for at least as long as it was meant to be kept.
    AtLeast(u16),
    /// Like `AtLeast`, with the cluster's `backup.keep_days` if that is longer than the default.
    Default,
}

/// Makes a backup, and deletes those that have expired.
pub async fn make(
    client: &Client,
    archive: &Archive,
    full: bool,
    retention: Retention,
) -> Result<CompletedBackup, BackupError> {
    let status = client.cluster_status().await?;
    let client = client.with_deadline(crate::limits::MAX_REQUEST_DEADLINE);

    // A forgotten or wrong key must not silently change how a location is encrypted.
    let key = archive.keys.recipient().map(|key| key.to_string());
    let newest = archive.newest_backup().await?;
    if let Some(newest) = &newest {
        archive.keys.require_key_for(newest)?;
    }
    let is_new_key = key.is_some() && newest.is_none_or(|newest| newest.encrypted_for != key);

    let listing = archive.list().await?;
    let ids = listing.ids();
    let mut now = timestamp(status.at);
    let mut base = None;
    for id in ids.iter().rev().filter(|_| !full) {
        if let Some(last) = archive
            .read_manifest(id)
            .await
            .ok()
            .filter(|last| last.cluster == status.cluster)
            // A backup that a wrong clock dated in the future would remain the base until then.
            .filter(|last| last.at.duration_since(now) < SignedDuration::from_mins(1))
        {
            base = Some(last).filter(|last| {
                now.duration_since(last.full_at) < FULL_BACKUP_INTERVAL
                    && listing.has_all_objects_of(last)
                    && last.encrypted_for == key
            });
            break;
        }
    }
    while ids.contains(&manifest::backup_id_for_time(now).as_str()) {
        now += SignedDuration::from_secs(1);
    }

    let (session, mut manifest) = copy_with_retries(&client, archive, &status, now, base).await?;

    let default_days = config::Config::default().backup.keep_days;
    let cluster_days = Some(manifest.keep_days).filter(|days| *days > default_days);
    manifest.keep_days = match retention {
        Retention::Exactly(days) | Retention::AtLeast(days) => days,
        Retention::Default => cluster_days.unwrap_or(default_days),
    };

    if is_new_key {
        super::erasures::encrypt_again(archive).await?;
    }
    super::erasures::write_from_backup(archive, &manifest).await?;
    archive.put_manifest(&manifest).await?;

    let made = Some(v1::BackupInfo {
        id: manifest.id.clone(),
        at: manifest.at.as_microsecond(),
        place: archive.name.clone(),
    });
    let mut warnings = Vec::new();
    // Until the manifest named the new key, nodes still wrote erasures without it.
    if is_new_key && let Err(error) = super::erasures::encrypt_again(archive).await {
        warnings.push(format!("recent erasures may not be encrypted for the new key: {error}"));
    }
    if let Err(error) = client.backup_finish(v1::FinishBackupRequest { session, made }).await {
        warnings.push(format!("the cluster did not record the backup: {error}"));
    }

    let promised_days = |old: &Manifest| match (retention, old.keep_days) {
        (Retention::Exactly(_), _) => 0,
        // Earlier releases did not record it.
        (_, 0) => cluster_days.unwrap_or(0),
        (_, days) => days,
    };
    // Only the time of the marks is certain to be confirmed.
    let pruned = archive.prune(&manifest, now.min(manifest.at), promised_days).await;
    let deleted = pruned.unwrap_or_else(|error| {
        warnings.push(format!("old backups were not deleted: {error}"));
        Vec::new()
    });
    let log = super::shipped::files::delete_with_backups(archive, &manifest.cluster, &deleted);
    if let Err(error) = log.await {
        warnings.push(format!("the shipped log of old backups was not deleted: {error}"));
    }
    if let Err(error) = super::consent::prune(archive, &manifest.cluster).await {
        warnings.push(format!("the consent log was not pruned: {error}"));
    }
    Ok(CompletedBackup { manifest, deleted, warnings })
}

/// Copies every group to the archive, and returns the session and its manifest. Starts again
/// without `base` if the history has diverged from it.
async fn copy_with_retries(
    client: &Client,
    archive: &Archive,
    status: &v1::ClusterStatus,
    now: jiff::Timestamp,
    mut base: Option<Manifest>,
) -> Result<(u64, Manifest), BackupError> {
    let mut attempts = 0;
    loop {
        // A random part in object names separates backups made in the same second. Simulations
        // never run this.
        #[allow(clippy::disallowed_methods)]
        let session = rand::random();
        let attempt = BackupAttempt {
            client,
            archive,
            session,
            id: manifest::backup_id_for_time(now),
            base: base.as_ref(),
        };
        let failure = match attempt.copy_all(status).await {
            Ok(manifest) => return Ok((session, manifest)),
            Err(failure) => failure,
        };

        // Cleanup is best effort: anything left over is released and deleted later.
        let brief = client.with_deadline(Duration::from_secs(2));
        drop(brief.backup_finish(v1::FinishBackupRequest { session, made: None }).await);
        drop(archive.discard_failed_backup(&attempt.object_prefix()).await);

        attempts += 1;
        match failure {
            AttemptError::Diverged => base = None,
            AttemptError::Other(BackupError::Cluster(error))
                if error.is_not_found() && attempts < MAX_ATTEMPTS => {}
            AttemptError::Other(error) => return Err(error),
        }
    }
}

enum AttemptError {
    /// The history does not continue the previous backup's, because the cluster was reset to copies
    /// of its data directories.
    Diverged,
    Other(BackupError),
}

impl<E: Into<BackupError>> From<E> for AttemptError {
    fn from(error: E) -> AttemptError {
        AttemptError::Other(error.into())
    }
}

struct BackupAttempt<'a> {
    client: &'a Client,
    archive: &'a Archive,
    session: u64,
    id: String,
    base: Option<&'a Manifest>,
}

/// A shard, or none for the catalog, with its mark.
type GroupMark = (Option<u32>, v1::MarkBackupResponse);

impl BackupAttempt<'_> {
    /// The prefix of this backup's object names.
    fn object_prefix(&self) -> String {
        format!("{}/{:016x}", self.id, self.session)
    }

    /// A shard's history in the previous backup.
    fn previous_history_segments(&self, shard: Option<u32>) -> &[Segment] {
        let group = self.base.zip(shard).and_then(|(base, shard)| base.shards.get(shard as usize));
        group.map_or(&[], |group| &group.history)
    }

    async fn mark_backup_point(&self, shard: Option<u32>) -> Result<GroupMark, AttemptError> {
        let history_after =
            self.previous_history_segments(shard).last().map_or(0, |segment| segment.up_to);
        let mark = self
            .client
            .backup_mark(v1::MarkBackupRequest {
                session: self.session,
                shard,
                history_after,
                paused: shard.is_some(),
                backup_at: manifest::time_from_backup_id(&self.id)
                    .map_or(0, jiff::Timestamp::as_microsecond),
            })
            .await?;
        if mark.history_up_to < history_after {
            return Err(AttemptError::Diverged);
        }
        Ok((shard, mark))
    }

    /// Marks all shards at the same point in their merges, so that no customer is lost or
    /// duplicated between two marks.
    async fn mark_shards(
        &self,
        status: &v1::ClusterStatus,
    ) -> Result<Vec<GroupMark>, AttemptError> {
        let shards = 0..status.shards.len() as u32;
        for _ in 0..MAX_MARK_ROUNDS {
            let paused =
                futures::stream::iter(shards.clone()).map(|shard| self.client.backup_pause(shard));
            let steps: Vec<u64> = paused.buffered(CONCURRENT_SHARD_MARKS).try_collect().await?;
            let marks = futures::stream::iter(shards.clone())
                .map(|shard| self.mark_backup_point(Some(shard)));
            let marks: Vec<GroupMark> =
                marks.buffered(CONCURRENT_SHARD_MARKS).try_collect().await?;
            let mut compared = marks.iter().zip(steps);
            if compared.all(|((_, mark), steps)| mark.merge_steps == steps) {
                return Ok(marks);
            }
        }
        Err(AttemptError::Other(BackupError::Store(format!(
            "customers were merged while the shards were being marked, {MAX_MARK_ROUNDS} times in a row; try again \
             when all shards have a stable owner"
        ))))
    }

    async fn copy_all(&self, status: &v1::ClusterStatus) -> Result<Manifest, AttemptError> {
        for shard in 0..status.shards.len() as u32 {
            self.client.backup_prepare(shard).await?;
        }
        let marks = self.mark_shards(status).await?;
        // Mark the catalog last, so that it has every version that a shard has used.
        let catalog = self.mark_backup_point(None).await?;

        let at = timestamp(marks.iter().map(|(_, mark)| mark.at).fold(catalog.1.at, i64::min));
        let level = catalog.1.feature_level.max(status.feature_level);
        let keep_days = u16::try_from(catalog.1.keep_days).unwrap_or(u16::MAX);

        let catalog = self.copy(catalog).await?;
        let mut by_node: BTreeMap<u64, Vec<GroupMark>> = BTreeMap::new();
        for marked in marks {
            by_node.entry(marked.1.node).or_default().push(marked);
        }
        let copies = by_node.into_values().map(async |marks| {
            let mut groups = Vec::new();
            for marked in marks {
                groups.push((marked.0, self.copy(marked).await?));
            }
            Ok::<_, AttemptError>(groups)
        });
        let shards: BTreeMap<_, _> =
            futures::future::try_join_all(copies).await?.into_iter().flatten().collect();

        let key = self.archive.keys.recipient();
        Ok(Manifest {
            format: key.as_ref().map_or(manifest::FORMAT, |_| manifest::ENCRYPTED_FORMAT),
            encrypted_for: key.map(|key| key.to_string()),
            level,
            id: self.id.clone(),
            cluster: status.cluster.clone(),
            restored_from: status.restored.as_ref().map(|info| info.source.clone()),
            at,
            full_at: self.base.map_or(at, |base| base.full_at),
            keep_days,
            catalog,
            shards: shards.into_values().collect(),
        })
    }

    async fn copy(&self, (shard, mark): GroupMark) -> Result<Group, AttemptError> {
        let group = shard.map_or_else(|| "catalog".to_owned(), |shard| format!("shard-{shard}"));
        let mut history = Vec::new();
        let mut state = Vec::new();
        let mut pages = Vec::new();
        let mut put = async |is_history: bool, pages: Vec<u8>| {
            let (kind, objects) =
                if is_history { ("history", &mut history) } else { ("state", &mut state) };
            let stem = format!("{}-{group}-{kind}-{}", self.object_prefix(), objects.len());
            self.archive.put(&stem, pages).await.map(|object| objects.push(object))
        };

        let mut request =
            v1::ReadBackupRequest { session: self.session, shard, node: mark.node, page: 0 };
        let mut is_history = shard.is_some();
        let last = loop {
            let asked = Instant::now();
            let page = self.client.backup_read(request).await?;
            if page.history != is_history || pages.len() >= TARGET_OBJECT_BYTES {
                put(is_history, std::mem::take(&mut pages)).await?;
            }
            is_history = page.history;
            pages.extend_from_slice(&page.data);
            if page.last {
                put(is_history, pages).await?;
                break page;
            }

            request.page += 1;
            tokio::time::sleep_until(
                asked + Duration::from_secs_f64(page.data.len() as f64 / MAX_READ_BYTES_PER_SECOND),
            )
            .await;
        };

        let mut segments = self.previous_history_segments(shard).to_vec();
        if segments.last().is_some_and(|before| before.newest != last.continues) {
            return Err(AttemptError::Diverged);
        }
        segments.extend(shard.map(|_| Segment {
            up_to: mark.history_up_to,
            newest: last.newest,
            objects: history,
        }));
        let entry_hash = mark.entry_hash.map(|hash| format!("{hash:016x}"));
        Ok(Group { position: mark.position, hash: mark.hash, entry_hash, history: segments, state })
    }
}
