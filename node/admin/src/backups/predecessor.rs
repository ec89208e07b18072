//! Detects a new cluster beside the backups of an earlier one. That usually means that a node has
//! lost its disk, and was started again instead of being restored.

use super::BackupError;
use super::archive::{Archive, Location};
use super::consent::files::{self, CONSENT_FOLDER};
use super::manifest::Manifest;
use super::select::Backups;
use parking_lot::Mutex;
use sojourn_node_runtime::config::{self, Config};
use sojourn_node_runtime::health::problems::Kind;
use sojourn_node_runtime::membership::ClusterContext;
use sojourn_node_runtime::node_error::NodeError;
use sojourn_proto::v1::HealthProblem;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// How long a node without a cluster waits for the location.
const LISTING_TIMEOUT: Duration = Duration::from_secs(60);
/// How often a node looks again while it has a predecessor, or cannot read the location.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// An earlier cluster, and the means to restore it.
struct Predecessor {
    place: String,
    newest_backup: Manifest,
    data_dir: PathBuf,
}

impl Predecessor {
    fn describe(&self) -> String {
        format!(
            "{} holds backups of cluster {}, the newest from {}",
            self.place,
            self.newest_backup.cluster,
            self.newest_backup.at.strftime("%Y-%m-%d, %H:%M UTC")
        )
    }

    fn restore_command(&self) -> String {
        let is_encrypted = self.newest_backup.encrypted_for.is_some();
        format!(
            "`sojourn restore {} --cluster {} --data {}{}`",
            self.place,
            self.newest_backup.cluster,
            self.data_dir.display(),
            if is_encrypted { " --key-file FILE" } else { "" }
        )
    }

    fn notice(&self) -> HealthProblem {
        let text = format!("this cluster started empty, although {}", self.describe());
        let advice = format!(
            "if a disk was lost, stop the nodes, set their data aside and run {}; otherwise, give \
             this cluster a `backup.to` of its own",
            self.restore_command()
        );
        Kind::EarlierBackups.notice(text, advice)
    }
}

/// Finds the cluster that last wrote to `backup.to` before the cluster `own` first did.
async fn find(
    plan: &config::Backup,
    data_dir: PathBuf,
    own: Option<&str>,
) -> Result<Option<Predecessor>, BackupError> {
    let Some(archive) = open_scheduled_location(plan).await? else {
        return Ok(None);
    };
    let backups = Backups::read(&archive).await?;
    let is_own = |backup: &&Manifest| Some(backup.cluster.as_str()) == own;
    let own_oldest = backups.intact_manifests().find(is_own);

    let logs = files::list(&archive, CONSENT_FOLDER).await?;
    let is_rehearsal = |backup: &Manifest| {
        logs.iter().any(|log| log.cluster == backup.cluster && Some(log.origin.as_str()) == own)
    };
    // A cluster that has made a backup since then is a neighbour, and still running.
    let has_ended = |backup: &Manifest| own_oldest.is_none_or(|oldest| backup.at < oldest.at);

    let mut others = backups.newest_per_cluster().into_iter().filter(|backup| !is_own(backup));
    let found = others.find(|backup| has_ended(backup) && !is_rehearsal(backup));
    Ok(found.map(|backup| Predecessor {
        place: archive.name.clone(),
        newest_backup: backup.clone(),
        data_dir,
    }))
}

/// Opens `backup.to`, unless it is unset or a directory that does not exist yet.
async fn open_scheduled_location(plan: &config::Backup) -> Result<Option<Archive>, BackupError> {
    let Some(place) = plan.to.clone() else {
        return Ok(None);
    };
    let credentials = plan.credentials;
    let open = move || match Location::parse(&place) {
        Ok(Location::Folder(dir)) if is_missing(&dir) => Ok(None),
        _ => Archive::open(&place, false, credentials, None).map(Some),
    };
    tokio::task::spawn_blocking(open).await.map_err(BackupError::store)?
}

/// Whether there is certainly no directory at a path.
fn is_missing(dir: &Path) -> bool {
    match std::fs::metadata(dir) {
        Ok(found) => !found.is_dir(),
        Err(error) => matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory),
    }
}

/// Applies `backup.refuse_new_cluster`, before a node creates a cluster.
///
/// # Errors
/// The setting is on, and `backup.to` holds backups or cannot be read.
pub async fn check_may_create_cluster(config: &Config) -> Result<(), NodeError> {
    if !config.backup.refuse_new_cluster {
        return Ok(());
    }

    let search = find(&config.backup, config.data.dir.clone(), None);
    let timed_out = |_| Err(BackupError::store("it did not respond in time"));
    match tokio::time::timeout(LISTING_TIMEOUT, search).await.unwrap_or_else(timed_out) {
        Ok(None) => Ok(()),
        Ok(Some(predecessor)) => Err(NodeError::Refused(format!(
            "refusing to create an empty cluster, because {}; to get that cluster back, stop this \
             node and run {}; to start afresh, choose another `backup.to`",
            predecessor.describe(),
            predecessor.restore_command()
        ))),
        Err(error) => Err(NodeError::Other(format!(
            "cannot create a cluster before checking `backup.to` for an earlier one: {error}"
        ))),
    }
}

/// What a running node knows about its cluster's predecessor.
pub(super) struct PredecessorWatch {
    plan: config::Backup,
    data_dir: PathBuf,
    found: Mutex<Option<Predecessor>>,
}

impl PredecessorWatch {
    pub(super) fn new(config: &Config) -> Arc<PredecessorWatch> {
        Arc::new(PredecessorWatch {
            plan: config.backup.clone(),
            data_dir: config.data.dir.clone(),
            found: Mutex::default(),
        })
    }

    pub(super) fn notice(&self) -> Option<HealthProblem> {
        self.found.lock().as_ref().map(Predecessor::notice)
    }

    /// Reads the location until it shows that there is no predecessor.
    pub(super) async fn run(self: Arc<Self>, node: Arc<ClusterContext>) {
        // A restored cluster continues its predecessor.
        if node.topology.cluster().restored.is_some() {
            return;
        }

        loop {
            match find(&self.plan, self.data_dir.clone(), Some(&node.cluster)).await {
                Ok(None) => break,
                Ok(found) => *self.found.lock() = found,
                Err(error) => tracing::debug!(%error, "cannot list the backup location"),
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
        *self.found.lock() = None;
    }
}
