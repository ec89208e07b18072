//! Runs scheduled backups on the node that owns the catalog.

use super::archive::Archive;
use super::shipped::progress::Progress;
use super::{BackupError, make, manifest};
use sojourn_engine::clock;
use sojourn_node_runtime::config;
use sojourn_node_runtime::jobs::OwnerLoop;
use sojourn_node_runtime::membership::ClusterContext;
use sojourn_sdk::Client;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How often a node checks whether it must make a backup.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The longest wait before a failed backup is retried.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);
/// How long a gap in the shipped log must last to trigger a backup. A new owner's gap often closes
/// when it hears from its predecessor.
const FIRST_GAP_DELAY: Duration = Duration::from_secs(5);
/// That delay doubles up to this, for as long as backups do not close the gap.
const MAX_GAP_DELAY: Duration = Duration::from_secs(600);

/// Decides when a gap in the shipped log calls for an extra backup.
struct GapTimer {
    since: Option<Instant>,
    delay: Duration,
}

impl GapTimer {
    fn is_due(&mut self, has_gap: bool) -> bool {
        if !has_gap {
            *self = GapTimer { since: None, delay: FIRST_GAP_DELAY };
            return false;
        }
        let is_due = self.since.get_or_insert_with(Instant::now).elapsed() >= self.delay;
        if is_due {
            self.delay = MAX_GAP_DELAY.min(self.delay * 2);
        }
        is_due
    }
}

/// Makes scheduled backups, as a client of this node at the address `server`, until the node stops.
pub async fn run(
    membership: Arc<ClusterContext>,
    plan: config::Backup,
    server: String,
    shipping: Arc<Progress>,
) {
    let Some(place) = plan.to.clone().filter(|_| plan.is_scheduled()) else {
        return;
    };

    let mut owner = OwnerLoop::every(&membership, CHECK_INTERVAL);
    let mut due = i64::MIN;
    let mut gap = GapTimer { since: None, delay: FIRST_GAP_DELAY };
    loop {
        let reset = || {
            *membership.backup_failure.lock() = None;
            due = i64::MIN;
        };
        owner.next_turn_or_else(reset).await;
        let closes_gap = gap.is_due(shipping.needs_backup());
        if closes_gap || clock::wall().0 >= due || due > latest_valid_due_time(&plan) {
            let node = membership.clone();
            let plan = plan.clone();
            let place = place.clone();
            let server = server.clone();
            let again = MAX_RETRY_DELAY.min(Duration::from_secs(plan.every_seconds));
            // This needs its own thread, because the SDK's futures are not `Send`.
            let made = tokio::task::spawn_blocking(move || {
                let made = node.stopping.run_until_cancelled(back_up_if_due(
                    &node.cluster,
                    &plan,
                    &place,
                    &server,
                    closes_gap,
                ));
                tokio::runtime::Handle::current().block_on(made)
            });

            let Some(made) = made.await.unwrap_or_else(|e| Some(Err(BackupError::store(e)))) else {
                return;
            };
            gap.since = None;
            record_outcome(&membership, made.as_ref().err());
            due = made.unwrap_or(clock::wall().0 + again.as_micros() as i64);
        }
    }
}

/// Updates the node's status, and logs the first of a series of failures.
fn record_outcome(node: &ClusterContext, error: Option<&BackupError>) {
    let failure = error.map(|error| format!("the scheduled backup failed: {error}"));
    let previous = std::mem::replace(&mut *node.backup_failure.lock(), failure);
    if let (None, Some(error)) = (previous, error) {
        tracing::warn!(event = "backup_failing", %error, "scheduled backups are failing");
    }
}

/// The latest time at which the next backup can rightly be due.
fn latest_valid_due_time(plan: &config::Backup) -> i64 {
    let every = i64::try_from(plan.every_seconds).unwrap_or(i64::MAX);
    let now = clock::wall().plus(clock::trust::AGREEMENT_TOLERANCE);
    now.0.saturating_add(every.saturating_mul(1_000_000))
}

/// Makes a backup unless the location has a recent one and it is not needed to close a gap. Returns
/// when the next is due.
async fn back_up_if_due(
    cluster: &str,
    plan: &config::Backup,
    place: &str,
    server: &str,
    closes_gap: bool,
) -> Result<i64, BackupError> {
    let every = i64::try_from(plan.every_seconds).unwrap_or(i64::MAX).saturating_mul(1_000_000);
    let next = |at: jiff::Timestamp| at.as_microsecond().saturating_add(every);
    let archive = Archive::open(place, true, plan.credentials, plan.key_file.as_deref())?;

    for id in archive.list().await?.ids().into_iter().rev().filter(|_| !closes_gap) {
        let Some(due) =
            manifest::time_from_backup_id(id).map(next).filter(|due| *due > clock::wall().0)
        else {
            break;
        };
        // A backup that a wrong clock dated in the future must not put off the next one.
        if due > latest_valid_due_time(plan) {
            continue;
        }
        if archive.read_manifest(id).await.is_ok_and(|recent| recent.cluster == cluster) {
            return Ok(due);
        }
    }

    let client = Client::builder(server).no_token().connect().await?;
    let retention = make::Retention::Exactly(plan.keep_days);
    let made = make::make(&client, &archive, false, retention).await?;
    for warning in made.warnings {
        tracing::warn!(id = made.manifest.id, "{warning}");
    }
    Ok(next(made.manifest.at))
}
