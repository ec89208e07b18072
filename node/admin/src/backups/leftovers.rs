//! The backups that a predecessor or a rehearsal has left behind. They hold this cluster's
//! customers, but a cluster prunes only its own backups, because it cannot know whether it is a
//! rehearsal itself. So nodes report them, and an operator deletes them.

use super::archive::{Archive, Location};
use super::consent::files::{self, CONSENT_FOLDER, STOPS_FOLDER};
use super::manifest::Manifest;
use super::select::Backups;
use super::{BackupError, timestamp};
use parking_lot::Mutex;
use sojourn_engine::clock;
use sojourn_node_runtime::config;
use sojourn_node_runtime::health::problems::Kind;
use sojourn_node_runtime::membership::ClusterContext;
use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

const DAY_MICROS: i64 = 86_400_000_000;
/// How often a node lists a location, besides after each backup.
const LOCATION_LISTING_INTERVAL: Duration = Duration::from_secs(3_600);
/// How soon it tries again if that fails.
const RETRY_DELAY: Duration = Duration::from_secs(60);
/// How often it checks whether the backups that it has found are still there.
const CHECK_INTERVAL: Duration = Duration::from_secs(3);

struct LeftoverBackup {
    id: String,
    /// When its oldest files were written.
    full_at: i64,
    expires_at: i64,
}

/// What this node has seen in the backup locations.
#[derive(Default)]
pub(crate) struct LeftoverBackups {
    /// The backups of related clusters, oldest first, by location and cluster.
    found: Mutex<BTreeMap<(String, String), Vec<LeftoverBackup>>>,
    /// The locations that it could not list.
    unreachable: Mutex<BTreeSet<String>>,
}

/// When a backup's retention ends. Earlier releases did not record one, and their backups get
/// `default_days`.
fn retention_end_time(backup: &Manifest, default_days: u16) -> i64 {
    let days = Some(backup.keep_days).filter(|days| *days > 0).unwrap_or(default_days);
    backup.at.as_microsecond() + i64::from(days) * DAY_MICROS
}

fn delete_command(place: &str, cluster: &str) -> String {
    format!("`sojourn backup delete --from {place} --cluster {cluster}`")
}

impl LeftoverBackups {
    /// A notice for each cluster and location with backups that are past their retention.
    pub(super) fn notices(&self) -> Vec<v1::HealthProblem> {
        let mut notices = Vec::new();
        for ((place, cluster), backups) in self.found.lock().iter() {
            let expired = backups.iter().filter(|one| one.expires_at < clock::wall().0).count();
            if expired > 0 {
                let plural = if expired == 1 { "" } else { "s" };
                let text = format!(
                    "{place} has {expired} expired backup{plural} of another cluster, {cluster}"
                );
                let advice = format!(
                    "if that cluster is gone and this one is not a rehearsal, run {}",
                    delete_command(place, cluster)
                );
                notices.push(Kind::ExpiredBackups.notice(text, advice));
            }
        }
        notices
    }

    /// Adds the backups that may hold an erased customer to the receipt.
    pub(crate) fn add_to_erasure_receipt(
        &self,
        receipt: &mut v1::Erasure,
        restored: Option<&v1::RestoreInfo>,
    ) {
        // Other clusters know only of the erasures from before this one's backup.
        let is_inherited = |at: &i64| restored.is_some_and(|info| *at < info.at);
        let erased_at = receipt.erased_at.filter(is_inherited).unwrap_or(i64::MAX);
        if let Some(info) = restored.filter(|info| self.unreachable.lock().contains(&info.place)) {
            let note = format!(
                "The cluster was restored from {}, which it cannot read. Any backups there may hold the data until you delete them.",
                info.place
            );
            receipt.notes.push(note);
        }

        for ((place, cluster), backups) in self.found.lock().iter() {
            let expiries =
                || backups.iter().filter(|one| one.full_at < erased_at).map(|one| one.expires_at);
            let Some((first, last)) = expiries().min().zip(expiries().max()) else {
                continue;
            };
            let retention = if first < clock::wall().0 {
                receipt.backups_until = None;
                format!("Some have been past their retention since {:.0}", timestamp(first))
            } else {
                receipt.backups_until = receipt.backups_until.map(|until| until.max(last));
                format!("Their retention ends on {:.0}", timestamp(last))
            };
            let command = delete_command(place, cluster);
            let note = format!(
                "Backups of another cluster may hold the data until you run {command}. {retention}."
            );
            receipt.notes.push(note);
        }
    }

    /// Keeps the list up to date until the node stops.
    pub(super) async fn watch(self: Arc<Self>, node: Arc<ClusterContext>, plan: config::Backup) {
        let scheduled =
            plan.to.as_deref().and_then(|to| Location::parse(to).ok()).map(|to| to.name());
        let mut listed = BTreeMap::<String, (Option<Archive>, Instant)>::new();
        let mut last_backup = None;

        loop {
            let cluster = node.topology.cluster();
            if last_backup != cluster.last_backup {
                last_backup.clone_from(&cluster.last_backup);
                listed.clear();
            }

            let mut places = BTreeSet::from_iter(node.catalog.state().erasures.locations.clone());
            places.extend(scheduled.clone());
            places.extend(
                cluster
                    .restored
                    .as_ref()
                    .map(|info| info.place.clone())
                    .filter(|place| !place.is_empty()),
            );
            self.found.lock().retain(|(place, _), _| places.contains(place));

            for place in places {
                let is_current = match listed
                    .get(&place)
                    .filter(|(_, until)| Instant::now() < *until)
                {
                    Some((Some(archive), _)) => !self.was_any_backup_deleted(archive, &place).await,
                    known => known.is_some(),
                };
                if !is_current {
                    let archive = self
                        .list(&node, &plan, &place)
                        .await
                        .inspect_err(
                            |error| tracing::debug!(place, %error, "cannot list a backup location"),
                        )
                        .ok();
                    let until = Instant::now()
                        + if archive.is_some() { LOCATION_LISTING_INTERVAL } else { RETRY_DELAY };
                    match archive {
                        Some(_) => self.unreachable.lock().remove(&place),
                        None => self.unreachable.lock().insert(place.clone()),
                    };
                    listed.insert(place, (archive, until));
                }
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    /// Whether a cluster's first backup to expire is gone. [`delete`] removes that one last.
    async fn was_any_backup_deleted(&self, archive: &Archive, place: &str) -> bool {
        let mut names = Vec::new();
        for ((own, _), backups) in self.found.lock().iter() {
            let first = backups.iter().min_by_key(|one| one.expires_at).filter(|_| own == place);
            names.extend(first.map(|one| Archive::manifest_name(&one.id)));
        }
        for name in names {
            if matches!(archive.has_file(&name).await, Ok(false)) {
                // The whole location may be gone, and could then not be listed again.
                self.found.lock().retain(|(own, _), _| own != place);
                return true;
            }
        }
        false
    }

    async fn list(
        &self,
        node: &ClusterContext,
        plan: &config::Backup,
        place: &str,
    ) -> Result<Archive, BackupError> {
        let owned = place.to_owned();
        let credentials = plan.credentials;
        let archive =
            tokio::task::spawn_blocking(move || Archive::open(&owned, false, credentials, None))
                .await
                .map_err(BackupError::store)??;

        let backups = Backups::read(&archive).await?;
        let logs = files::list(&archive, CONSENT_FOLDER).await?;
        let state = node.catalog.state();
        let origin = match state.cluster.restored {
            None => Some(&node.cluster),
            Some(_) => Some(&state.erasures.origin).filter(|origin| !origin.is_empty()),
        };

        let mut all = self.found.lock();
        all.retain(|(own, _), _| own != place);
        for backup in backups.intact_manifests().filter(|backup| backup.cluster != node.cluster) {
            let theirs = logs
                .iter()
                .find(|file| file.cluster == backup.cluster)
                .map(|file| &file.origin)
                .or(backup.restored_from.is_none().then_some(&backup.cluster));
            // A cluster counts as related unless both origins are known to differ.
            if origin.zip(theirs).is_none_or(|(ours, theirs)| ours == theirs) {
                all.entry((place.to_owned(), backup.cluster.clone())).or_default().push(
                    LeftoverBackup {
                        id: backup.id.clone(),
                        full_at: backup.full_at.as_microsecond(),
                        expires_at: retention_end_time(backup, plan.keep_days),
                    },
                );
            }
        }
        Ok(archive)
    }
}

/// The backups that [`delete`] removes, and those that stay.
pub struct DeletionPlan {
    /// The full ID of the cluster.
    pub cluster: String,
    /// When it last wrote its consent log. A running cluster does so every 30 seconds.
    pub active_at: Option<jiff::Timestamp>,
    /// Its chosen backups, in order of expiry.
    pub chosen: Vec<Manifest>,
    /// The other backups in the location, of any cluster.
    pub kept: Vec<Manifest>,
}

/// Chooses a cluster's expired backups, or `all` of them. Fails if any manifest is damaged, as its
/// files are then unknown.
pub async fn plan_deletion(
    archive: &Archive,
    cluster: &str,
    all: bool,
    default_days: u16,
) -> Result<DeletionPlan, BackupError> {
    let cluster = Backups::read(archive).await?.cluster_by_prefix(cluster)?.to_owned();
    let mut chosen = Vec::new();
    let mut kept = Vec::new();
    for id in archive.list().await?.ids() {
        let backup = archive.read_manifest(id).await?;
        if backup.cluster == cluster
            && (all || retention_end_time(&backup, default_days) < clock::wall().0)
        {
            chosen.push(backup);
        } else {
            kept.push(backup);
        }
    }
    chosen.sort_by_key(|backup| retention_end_time(backup, default_days));
    let mut logs = files::list(archive, CONSENT_FOLDER).await?.into_iter();
    let active_at = logs.rfind(|file| file.cluster == cluster).map(|file| file.written_at);
    Ok(DeletionPlan { active_at, cluster, chosen, kept })
}

/// Deletes backups and the log that follows them, but no record of erasures or consent. Each
/// manifest goes after its files, so an interrupted deletion can be repeated.
pub async fn delete(archive: &Archive, deletion: &DeletionPlan) -> Result<(), BackupError> {
    let DeletionPlan { cluster, chosen, kept, .. } = deletion;
    let ids = Vec::from_iter(chosen.iter().map(|backup| backup.id.clone()));
    super::shipped::files::delete_with_backups(archive, cluster, &ids).await?;

    let mut unneeded = archive.list().await?.objects();
    for object in kept.iter().flat_map(Manifest::objects) {
        unneeded.remove(&object.name);
    }
    for backup in chosen.iter().rev() {
        for object in backup.objects() {
            if unneeded.remove(&object.name) {
                archive.delete(&object.name).await?;
            }
        }
        archive.delete(&Archive::manifest_name(&backup.id)).await?;
    }
    if kept.iter().all(|backup| backup.cluster != *cluster) {
        for file in files::list(archive, STOPS_FOLDER).await? {
            if file.cluster == *cluster {
                archive.delete(&file.name).await?;
            }
        }
    }
    Ok(())
}
