//! The notices that the cluster's data would not survive the loss of its disks: there is no backup,
//! it is old, or it is on the same disk as the data.

use super::archive::{Archive, Location};
use super::timestamp;
use parking_lot::Mutex;
use sojourn_engine::clock;
use sojourn_node_runtime::config::{self, Config};
use sojourn_node_runtime::health::problems::Kind;
use sojourn_node_runtime::membership::ClusterContext;
use sojourn_proto::v1::{BackupInfo, HealthProblem};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

const DAY_SECONDS: u64 = 86_400;
/// How often a node compares the disks of its data and its backups.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct BackupSafety {
    plan: config::Backup,
    data_dir: PathBuf,
    /// The directory with the backups, if it is on the disk of this node's data.
    on_data_disk: Mutex<Option<PathBuf>>,
}

impl BackupSafety {
    pub(super) fn new(config: &Config) -> Arc<BackupSafety> {
        Arc::new(BackupSafety {
            plan: config.backup.clone(),
            data_dir: config.data.dir.clone(),
            on_data_disk: Mutex::default(),
        })
    }

    pub(super) fn notices(&self, last_backup: Option<&BackupInfo>) -> Vec<HealthProblem> {
        let age = age_notice(&self.plan, last_backup, clock::wall().0);
        let disk = self.on_data_disk.lock().as_deref().map(same_disk_notice);
        age.into_iter().chain(disk).collect()
    }

    /// Compares the disks until the node stops. A status request must not do that itself, because a
    /// network file system can hang.
    pub(super) async fn watch_disks(self: Arc<Self>, node: Arc<ClusterContext>) {
        loop {
            let last_backup = node.topology.cluster().last_backup.clone();
            let safety = self.clone();
            let compare = move || {
                let backups = safety.local_backup_dir(last_backup.as_ref())?;
                is_same_disk(&backups, &safety.data_dir).then_some(backups)
            };
            let found = tokio::task::spawn_blocking(compare).await.unwrap_or_default();

            *self.on_data_disk.lock() = found;
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    /// The scheduled location, or else that of the last backup, if it is a directory on this
    /// machine.
    fn local_backup_dir(&self, last_backup: Option<&BackupInfo>) -> Option<PathBuf> {
        let folder = |place: &str| match Location::parse(place) {
            Ok(Location::Folder(dir)) => Some(dir),
            _ => None,
        };
        if let Some(scheduled) = scheduled_place(&self.plan) {
            return folder(scheduled);
        }

        // `backup now` may have run on another machine, where the same path is another directory.
        let backup = last_backup?;
        folder(&backup.place).filter(|dir| dir.join(Archive::manifest_name(&backup.id)).exists())
    }
}

fn scheduled_place(plan: &config::Backup) -> Option<&str> {
    plan.to.as_deref().filter(|_| plan.every_seconds > 0)
}

/// A backup is old after two days, or after two intervals of a slower schedule. An operator who has
/// turned the schedule off and named no location backs up in some other way, and gets no notice.
fn age_notice(
    plan: &config::Backup,
    last_backup: Option<&BackupInfo>,
    now: i64,
) -> Option<HealthProblem> {
    if plan.every_seconds == 0 && plan.to.is_none() {
        return None;
    }

    let advice = match scheduled_place(plan) {
        Some(place) => format!("if this persists, check that the nodes can write to {place}"),
        None => "set `backup.to` to a bucket or a directory on another disk; see `sojourn docs production/backups`"
            .to_owned(),
    };
    let Some(backup) = last_backup else {
        let text = "there is no backup, so the cluster's own disks hold the only copy of its data";
        return Some(Kind::NoBackup.notice(text, advice));
    };

    let age_seconds = u64::try_from(now.saturating_sub(backup.at) / 1_000_000).unwrap_or(0);
    let max_age_seconds = plan.every_seconds.max(DAY_SECONDS).saturating_mul(2);
    (age_seconds > max_age_seconds).then(|| {
        let made = timestamp(backup.at).strftime("%Y-%m-%d, %H:%M UTC");
        Kind::BackupOld.notice(format!("the last backup is old: it was made on {made}"), advice)
    })
}

fn same_disk_notice(backups: &Path) -> HealthProblem {
    Kind::BackupOnDataDisk.notice(
        format!(
            "the backups in {} are on the same disk as the data, so one failure would destroy both",
            backups.display()
        ),
        "set `backup.to` to a bucket or a directory on another disk",
    )
}

/// Whether two directories share a file system, or are on partitions of one disk.
fn is_same_disk(one: &Path, other: &Path) -> bool {
    let (Ok(one), Ok(other)) = (one.metadata(), other.metadata()) else {
        return false;
    };
    one.dev() == other.dev()
        || disk_of_partition(one.dev())
            .is_some_and(|disk| Some(disk) == disk_of_partition(other.dev()))
}

/// The directory in Linux's sysfs of the disk that a device is a partition of.
#[allow(clippy::useless_conversion, reason = "device numbers have another type on macOS")]
fn disk_of_partition(device: u64) -> Option<PathBuf> {
    let device = rustix::fs::Dev::try_from(device).ok()?;
    let major = rustix::fs::major(device);
    let minor = rustix::fs::minor(device);
    let entry = std::fs::canonicalize(format!("/sys/dev/block/{major}:{minor}")).ok()?;
    let is_partition = entry.join("partition").exists();
    entry.parent().filter(|_| is_partition).map(Path::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_MICROS: i64 = 86_400_000_000;

    fn kind_after_days(every_days: u64, days: i64) -> Option<String> {
        let plan = config::Backup {
            to: Some("s3://shop/backups".to_owned()),
            every_seconds: every_days * DAY_SECONDS,
            ..Config::default().backup
        };
        let backup = BackupInfo { at: 100 * DAY_MICROS, ..BackupInfo::default() };
        age_notice(&plan, Some(&backup), (100 + days) * DAY_MICROS).map(|notice| notice.kind)
    }

    #[test]
    fn a_backup_is_old_after_two_days_or_two_intervals_of_a_slower_schedule() {
        for (every_days, last_quiet_day) in [(0, 2), (1, 2), (7, 14)] {
            assert_eq!(kind_after_days(every_days, last_quiet_day), None);
            assert_eq!(kind_after_days(every_days, last_quiet_day + 1).unwrap(), "backup_old");
        }
    }

    #[test]
    fn turning_the_schedule_off_dismisses_the_notice_that_there_is_no_backup() {
        let default = Config::default().backup;
        assert_eq!(age_notice(&default, None, 0).unwrap().kind, "no_backup");
        assert_eq!(age_notice(&config::Backup { every_seconds: 0, ..default }, None, 0), None);
    }

    #[test]
    fn a_backup_that_a_wrong_clock_dated_in_the_future_is_not_old() {
        assert_eq!(kind_after_days(1, -30), None);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn only_directories_on_one_disk_are_on_the_same_disk() {
        let source = Path::new(env!("CARGO_MANIFEST_DIR"));
        assert!(is_same_disk(source, &source.join("src")));
        assert!(!is_same_disk(source, Path::new("/proc")));
        assert!(!is_same_disk(source, &source.join("missing")));
    }
}
