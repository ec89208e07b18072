//! Ships the log of the groups that this node owns, in rounds.
//!
//! A position moves only after its object has been written, so a round can be abandoned at any
//! point.

use super::base::Base;
use super::chain::{self, Evidence, Gap, Lookup};
use super::progress::{BaseState, Progress};
use super::replica::{Chunk, Replica};
use super::{GroupKey, describe_group, files, format};
use crate::backups::BackupError;
use futures::future::join_all;
use sojourn_engine::clock;
use sojourn_proto::stored::{ShippedHeader, ShippedPosition, ShippedRange};
use sojourn_proto::v1::BackupInfo;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::task::spawn_blocking;
use tokio::time::Instant;

/// How often a node checks whether a round is due.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The pause between rounds while an erasure's purge is waiting for them.
const URGENT_INTERVAL: Duration = Duration::from_secs(1);
/// A round that takes longer is abandoned, so that a dead connection does not outlast an outage.
const ROUND_TIMEOUT: Duration = Duration::from_secs(120);
/// How long an owner gets to confirm its leadership.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(3);
/// The size of the entries in a full object, before compression.
const TARGET_OBJECT_BYTES: usize = 16 << 20;

pub(crate) struct Shipper {
    progress: Arc<Progress>,
    /// Held for the length of a round.
    session: tokio::sync::Mutex<Option<Session>>,
    /// Whether every group has been found to continue the backup since this node started. Until
    /// then, the cluster may have been set back, and extending the groups that still match would
    /// mix two histories.
    is_cleared: AtomicBool,
}

/// The state of shipping for as long as the base backup stays the same.
struct Session {
    base: Base,
    /// The cluster's latest backup, in any location, when `base` was found.
    found_after: Option<BackupInfo>,
    /// The groups that have been compared with the location.
    cursors: BTreeMap<GroupKey, Cursor>,
    last_object: Option<String>,
}

struct Cursor {
    mode: Mode,
    position: Option<ShippedPosition>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    /// The entries continue the base backup.
    Continuing,
    /// There is a gap, and the log has no mark of a later backup before this index.
    Seeking(u64),
    /// There is a gap, and the entries continue a later backup. Waiting for that backup to finish
    /// could take longer than the log keeps them.
    Restarted,
}

/// How far a round ships one group.
#[derive(Clone)]
struct Target {
    replica: Replica,
    up_to: u64,
    /// Everything acknowledged before this time is at or before `up_to`. 0 for a former owner.
    complete_at: i64,
}

/// The facts whose change calls for a round at once.
#[derive(PartialEq)]
struct Circumstances {
    owned: Vec<GroupKey>,
    last_backup: Option<BackupInfo>,
    adoptions: u64,
    may_continue: bool,
}

/// Confirms that this node owns a group. Returns `None` if it cannot.
async fn confirmed_target(replica: Replica) -> Option<Target> {
    let complete_at = clock::wall().0;
    let confirmed = replica.group.read_index(Instant::now() + CONFIRMATION_TIMEOUT).await.ok()?;
    Some(Target { replica, up_to: confirmed.index, complete_at })
}

impl Shipper {
    pub(crate) fn new(progress: Arc<Progress>) -> Arc<Shipper> {
        let session = tokio::sync::Mutex::new(None);
        Arc::new(Shipper { progress, session, is_cleared: AtomicBool::new(false) })
    }

    /// Ships until the node stops.
    pub(crate) async fn run(self: Arc<Self>) {
        let interval = Duration::from_secs(self.progress.plan.ship_every_seconds);
        let mut previous = None;
        let mut started = Instant::now();
        while self.progress.plan.is_scheduled() {
            tokio::time::sleep(POLL_INTERVAL).await;
            if !self.progress.is_enabled() {
                continue;
            }

            let current = Some(self.circumstances());
            let is_awaited = self.progress.known.lock().is_awaited;
            let pause = if is_awaited { URGENT_INTERVAL } else { interval };
            if current != previous || started.elapsed() >= pause {
                previous = current;
                started = Instant::now();
                self.ship_and_report().await;
            }
        }
    }

    /// Ships the last entries of a node that is stopping.
    pub(crate) async fn flush(self: Arc<Self>) {
        if self.progress.is_enabled() {
            self.ship_and_report().await;
        }
    }

    fn last_backup(&self) -> Option<BackupInfo> {
        self.progress.node.topology.cluster().last_backup.clone()
    }

    fn circumstances(&self) -> Circumstances {
        let replicas = Replica::all(&self.progress.node);
        let owned = replicas.iter().filter(|one| one.is_owner()).map(|one| one.key).collect();
        let may_continue = self.may_continue();
        let adoptions = self.progress.known.lock().adoptions;
        Circumstances { owned, last_backup: self.last_backup(), adoptions, may_continue }
    }

    fn may_continue(&self) -> bool {
        if !self.is_cleared.load(Ordering::Relaxed) && self.progress.all_groups_continue() {
            self.is_cleared.store(true, Ordering::Relaxed);
        }
        self.is_cleared.load(Ordering::Relaxed)
    }

    async fn ship_and_report(&self) {
        let mut session = self.session.lock().await;
        let failure = match tokio::time::timeout(ROUND_TIMEOUT, self.round(&mut session)).await {
            Ok(shipped) => shipped.err().map(|error| error.to_string()),
            Err(_) => Some(format!("an attempt took more than {} s", ROUND_TIMEOUT.as_secs())),
        };

        let was_failing = self.progress.record_outcome(failure.clone());
        // The first backup creates a directory that is missing.
        if let Some(error) = failure.filter(|_| !was_failing && self.last_backup().is_some()) {
            tracing::warn!(event = "shipping_failing", %error, "the log cannot be shipped");
        }
        self.progress.exchange();
    }

    async fn round(&self, slot: &mut Option<Session>) -> Result<(), BackupError> {
        self.renew_session(slot).await?;
        let Some(session) = slot else {
            return Ok(());
        };

        let (owned, others): (Vec<Replica>, Vec<Replica>) =
            Replica::all(&self.progress.node).into_iter().partition(Replica::is_owner);
        let mut targets = self.confirm_and_compare(session, owned).await?;
        let owned: BTreeSet<GroupKey> = targets.iter().map(|target| target.replica.key).collect();

        // A former owner ships its last entries, because its successor may have only a snapshot.
        for replica in others {
            if session.cursors.contains_key(&replica.key) {
                targets.push(Target { up_to: replica.applied_index(), replica, complete_at: 0 });
            }
        }
        for target in &targets {
            seek_later_backup(session, target).await?;
        }

        let may_continue = self.may_continue();
        targets.retain(|target| match session.cursors.get(&target.replica.key).map(|c| c.mode) {
            Some(Mode::Continuing) => may_continue,
            Some(Mode::Restarted) => true,
            Some(Mode::Seeking(_)) | None => false,
        });
        while !targets.is_empty() {
            targets = self.ship_next_chunks(session, targets).await?;
        }
        session.cursors.retain(|key, _| owned.contains(key));
        Ok(())
    }

    /// Starts a new session after each backup, and when the location has lost files. There is none
    /// while the location has no backup of this cluster.
    async fn renew_session(&self, slot: &mut Option<Session>) -> Result<(), BackupError> {
        let last_backup = self.last_backup();
        if let Some(session) = slot.as_ref().filter(|session| session.found_after == last_backup) {
            let archive = &session.base.archive;
            let mut is_intact = archive.has_file(&session.base.manifest_name()).await?;
            if let Some(name) = &session.last_object {
                is_intact &= archive.has_file(name).await?;
            }
            if is_intact {
                return Ok(());
            }
        }

        *slot = None;
        let base = Base::find(&self.progress.plan, &self.progress.node.cluster).await?;
        self.progress.known.lock().base = base.as_ref().map_or(BaseState::Absent, |base| {
            BaseState::Found { id: base.manifest.id.clone(), at: base.manifest.at.as_microsecond() }
        });
        *slot = base.map(|base| Session {
            base,
            found_after: last_backup,
            cursors: BTreeMap::new(),
            last_object: None,
        });
        Ok(())
    }

    /// Confirms that this node owns these groups, and compares those that are new to it with the
    /// location.
    async fn confirm_and_compare(
        &self,
        session: &mut Session,
        owned: Vec<Replica>,
    ) -> Result<Vec<Target>, BackupError> {
        let mut unchecked = BTreeSet::new();
        for replica in &owned {
            let cursor = session.cursors.get(&replica.key);
            if cursor.is_none_or(|cursor| cursor.position != replica.position()) {
                unchecked.insert(replica.key);
            }
        }

        // Read before confirming, so that an owner has applied whatever its predecessors shipped.
        let mut tails =
            if unchecked.is_empty() { BTreeMap::new() } else { session.base.tails().await? };
        let confirmations: Vec<_> = owned.into_iter().map(confirmed_target).collect();
        let targets: Vec<Target> = join_all(confirmations).await.into_iter().flatten().collect();

        let mut present = BTreeMap::<(String, i64), bool>::new();
        for Target { replica, .. } in &targets {
            if !unchecked.contains(&replica.key) {
                continue;
            }

            let position = replica.position();
            let ShippedPosition { object, backup_at, .. } = position.clone().unwrap_or_default();
            let can_follow = match present.get(&(object.clone(), backup_at)).copied() {
                Some(can_follow) => can_follow,
                None => session.base.can_follow(&object, backup_at).await?,
            };
            present.insert((object, backup_at), can_follow);

            let evidence = Evidence {
                anchor: session.base.anchor(replica.key),
                position,
                can_follow,
                tails: tails.remove(&replica.key).unwrap_or_default(),
                first_index: replica.first_index(),
            };
            self.compare(session, replica, evidence).await?;
        }
        Ok(targets)
    }

    async fn compare(
        &self,
        session: &mut Session,
        replica: &Replica,
        evidence: Evidence,
    ) -> Result<(), BackupError> {
        let own = evidence.position.clone();
        let base_at = session.base.backup_at;
        let later_chain = own.as_ref().filter(|at| at.since > base_at).and_then(|at| at.last);
        let log = replica.clone();
        let (resumed, has_later_chain) = spawn_blocking(move || {
            let resumed = chain::resume(evidence, |link| log.look_up(link));
            (resumed, later_chain.is_some_and(|last| log.look_up(last) != Lookup::Different))
        })
        .await
        .map_err(BackupError::store)?;

        let cursor = match resumed {
            Ok(position) => {
                replica.set_position(&position);
                let mut known = self.progress.known.lock();
                let report = known.groups.entry(replica.key).or_default();
                if own.as_ref().is_none_or(|own| own.through > position.through) {
                    report.complete_at = 0;
                }
                report.shard = replica.key;
                report.position = Some(position.clone());
                report.backup.clone_from(&session.base.manifest.id);
                report.gap.clear();
                Cursor { mode: Mode::Continuing, position: Some(position) }
            }
            Err(gap) => {
                self.report_gap(&session.base, replica.key, gap);
                let mode = if has_later_chain { Mode::Restarted } else { Mode::Seeking(0) };
                Cursor { mode, position: own }
            }
        };
        session.cursors.insert(replica.key, cursor);
        Ok(())
    }

    fn report_gap(&self, base: &Base, key: GroupKey, gap: Gap) {
        let mut known = self.progress.known.lock();
        let report = known.groups.entry(key).or_default();
        if report.gap.is_empty() {
            let group = describe_group(key);
            tracing::warn!(event = "shipping_gap", group, why = %gap, "the shipped log has a gap; a new backup will close it");
        }
        // A purge leaves what was shipped before it, but the other causes do not.
        if gap != Gap::Purged {
            report.complete_at = 0;
        }
        report.shard = key;
        report.backup.clone_from(&base.manifest.id);
        report.gap = gap.to_string();
    }

    /// Ships up to one object's worth of entries, and returns the targets that have more.
    async fn ship_next_chunks(
        &self,
        session: &mut Session,
        targets: Vec<Target>,
    ) -> Result<Vec<Target>, BackupError> {
        let max_bytes = TARGET_OBJECT_BYTES / targets.len();
        let start_of = |target: Target| {
            let start = session.cursors.get(&target.replica.key)?.position.clone()?;
            Some((target, start))
        };
        let starts: Vec<_> = targets.into_iter().filter_map(start_of).collect();
        let chunks = spawn_blocking(move || {
            let read = |(target, start): (Target, ShippedPosition)| {
                let chunk = target.replica.read_chunk(&start, target.up_to, max_bytes);
                (target, start, chunk)
            };
            starts.into_iter().map(read).collect::<Vec<_>>()
        })
        .await
        .map_err(BackupError::store)?;

        let mut unfinished = Vec::new();
        let mut by_folder = BTreeMap::<i64, Vec<(Target, ShippedPosition, Chunk)>>::new();
        for (target, start, chunk) in chunks {
            let Ok(chunk) = chunk else {
                self.abandon_chain(session, &target);
                continue;
            };
            if chunk.end.through < target.up_to {
                unfinished.push(target.clone());
            }
            if chunk.pages.is_empty() {
                self.advance(session, &target, chunk.end);
            } else {
                by_folder.entry(start.backup_at).or_default().push((target, start, chunk));
            }
        }

        for (backup_at, chunks) in by_folder {
            self.write_object(session, backup_at, chunks).await?;
        }
        Ok(unfinished)
    }

    /// Gives up a chain whose next entries cannot be read.
    fn abandon_chain(&self, session: &mut Session, target: &Target) {
        let key = target.replica.key;
        if target.replica.is_owner() {
            self.report_gap(&session.base, key, Gap::Purged);
        }
        if let Some(cursor) = session.cursors.get_mut(&key) {
            cursor.mode = Mode::Seeking(0);
        }
    }

    async fn write_object(
        &self,
        session: &mut Session,
        backup_at: i64,
        chunks: Vec<(Target, ShippedPosition, Chunk)>,
    ) -> Result<(), BackupError> {
        let mut ranges = Vec::new();
        let mut pages = Vec::new();
        for (target, start, chunk) in &chunks {
            ranges.push(ShippedRange {
                shard: target.replica.key,
                after: start.last,
                last: chunk.end.last,
                through: chunk.end.through,
                complete_at: if chunk.end.through < target.up_to { 0 } else { target.complete_at },
                bytes: chunk.pages.len() as u64,
            });
            pages.extend_from_slice(&chunk.pages);
        }
        let with_entries: BTreeSet<GroupKey> = ranges.iter().map(|range| range.shard).collect();
        ranges.extend(self.positions_of_groups_except(&with_entries));

        let node = &self.progress.node;
        let name = files::new_name(&node.cluster, backup_at, node.me, clock::wall().0);
        let header = ShippedHeader {
            cluster: node.cluster.clone(),
            node: node.me,
            level: node.catalog.level().get(),
            ranges,
            ..Default::default()
        };
        let bytes = format::write(&session.base.archive, &name, header, pages).await?;

        for (target, _, chunk) in chunks {
            self.advance(session, &target, ShippedPosition { object: name.clone(), ..chunk.end });
        }
        session.last_object = Some(name);
        let mut known = self.progress.known.lock();
        known.objects += 1;
        known.bytes += bytes;
        Ok(())
    }

    /// Empty ranges for the other groups. They tell a restore until when an idle group was complete,
    /// and which objects are missing.
    fn positions_of_groups_except(&self, except: &BTreeSet<GroupKey>) -> Vec<ShippedRange> {
        let known = self.progress.known.lock();
        let others =
            known.groups.values().filter(|one| one.gap.is_empty() && !except.contains(&one.shard));
        let ranges = others.filter_map(|report| {
            let position = report.position.as_ref()?;
            Some(ShippedRange {
                shard: report.shard,
                after: position.last,
                last: position.last,
                through: position.through,
                complete_at: report.complete_at,
                bytes: 0,
            })
        });
        ranges.collect()
    }

    /// Records that the location has a group up to `position`.
    fn advance(&self, session: &mut Session, target: &Target, position: ShippedPosition) {
        let key = target.replica.key;
        let Some(cursor) = session.cursors.get_mut(&key) else {
            return;
        };

        // The lock keeps a report from pairing the new time with the old position.
        let mut known = self.progress.known.lock();
        target.replica.set_position(&position);
        if let Some(report) = known.groups.get_mut(&key).filter(|_| target.complete_at > 0) {
            report.position = Some(position.clone());
            if cursor.mode == Mode::Continuing && position.through >= target.up_to {
                report.complete_at = target.complete_at;
            }
        }
        cursor.position = Some(position);
    }
}

/// Starts a new chain for a group with a gap, once its log has the mark of a later backup.
async fn seek_later_backup(session: &mut Session, target: &Target) -> Result<(), BackupError> {
    let Some(cursor) = session.cursors.get_mut(&target.replica.key) else {
        return Ok(());
    };
    let Mode::Seeking(from) = cursor.mode else {
        return Ok(());
    };

    let replica = target.replica.clone();
    let indexes = from..=target.up_to;
    let base_at = session.base.backup_at;
    let found = spawn_blocking(move || replica.find_later_mark(indexes, base_at));
    match found.await.map_err(BackupError::store)? {
        Some(position) => {
            target.replica.set_position(&position);
            *cursor = Cursor { mode: Mode::Restarted, position: Some(position) };
        }
        None => cursor.mode = Mode::Seeking(target.up_to + 1),
    }
    Ok(())
}
