//! The resources that all of a node's groups share: the log, its writer, the checkpoints and their
//! maintenance.
//!
//! The host knows the number and size of its groups, but not what they replicate.

mod forgetting;
mod opening;
mod probing;
mod resting;
mod restoring;
mod scrubbing;
mod serving;
mod shipping;
mod upkeep;

use self::upkeep::PurgeSignal;
use crate::checkpoint::sled_store::{SetAside, SledStore};
use crate::env::{Env, Executor};
use crate::error::{Failure, OpenError, damage_advice};
use crate::fitness::{Assessment, Fitness};
use crate::group::{CheckpointRequest, Group, KeptLog};
use crate::id::{GroupId, NodeId};
use crate::log::engine::{EngineLog, LogFiles};
use crate::log::scan::TornTail;
use crate::log::writer::{LogWriter, WriterGuard};
use crate::stats::{HostStats, LogStats};
use crate::transport::{NoPeersTransport, Serve, Transport};
use parking_lot::Mutex;
use raft_engine::env::{DefaultFileSystem, FileSystem};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::sync::{mpsc, watch};

/// An upper bound on the bytes that a frame adds to an entry.
const FRAME_OVERHEAD_BYTES: usize = 4096;

/// A host's settings. Sizes are in bytes.
#[derive(Debug, Clone)]
pub struct HostConfig {
    /// The data directory, which contains `log/` and `checkpoints/`.
    pub dir: PathBuf,
    /// This node.
    pub node: NodeId,
    /// The other nodes that this one has met before. Each replica compares its log with theirs when
    /// it opens, because a damaged log may no longer list them as members.
    pub known_nodes: BTreeSet<NodeId>,
    /// A repair has cut the log short, so a peer that is down may hold the only copy of an entry.
    /// Replicas then wait for it without a time limit.
    pub is_log_truncated: bool,
    /// The log growth that triggers a group's checkpoint. At twice this amount, the group stops
    /// applying entries.
    pub checkpoint_log_bytes: u64,
    /// The buffered history that triggers a group's checkpoint. At twice this amount, the group
    /// stops applying entries.
    pub checkpoint_waiting_bytes: u64,
    /// The interval between checkpoints of a group that has changed. Groups that are due together
    /// are staggered by up to one more interval.
    pub checkpoint_every: Duration,
    /// The limit on the log that a restart would replay, over all groups. Above it, the group with
    /// the most is checkpointed.
    pub replay_bytes: u64,
    /// How much checkpointed log each group keeps for slow followers. Reduced when many groups
    /// share the log.
    pub keep_log_bytes: u64,
    /// Replaces `keep_log_bytes` in a group with a single voter.
    pub keep_log_bytes_alone: u64,
    /// The initial value of [`Host::keep_unshipped_log`].
    pub keeps_unshipped_log: bool,
    /// The size of each group's cache of recent entries.
    pub log_cache_bytes: usize,
    /// The maximum size of an entry's body.
    pub max_entry_bytes: usize,
    pub log_files: LogFiles,
    /// How often old log files are deleted.
    pub purge_every: Duration,
    /// The size of sled's cache. Checkpoints are accessed sequentially, so a small cache is enough.
    pub checkpoint_cache_bytes: u64,
    /// The rate limit for sending each snapshot.
    pub snapshot_bytes_per_second: u64,
}

impl Default for HostConfig {
    fn default() -> Self {
        HostConfig {
            dir: PathBuf::from("data"),
            node: 1,
            known_nodes: BTreeSet::new(),
            is_log_truncated: false,
            checkpoint_log_bytes: 64 << 20,
            checkpoint_waiting_bytes: 32 << 20,
            checkpoint_every: Duration::from_secs(60),
            replay_bytes: 256 << 20,
            keep_log_bytes: 64 << 20,
            keep_log_bytes_alone: 0,
            keeps_unshipped_log: false,
            log_cache_bytes: 1 << 20,
            max_entry_bytes: 16 << 20,
            log_files: LogFiles::default(),
            purge_every: Duration::from_secs(10),
            checkpoint_cache_bytes: 1 << 20,
            snapshot_bytes_per_second: 64 << 20,
        }
    }
}

impl HostConfig {
    fn validate(&self) -> Result<(), OpenError> {
        let bad = |name: &str, why: String| Err(OpenError::Config { name: name.to_owned(), why });
        for (name, bytes) in [
            ("checkpoint_log_bytes", self.checkpoint_log_bytes),
            ("checkpoint_waiting_bytes", self.checkpoint_waiting_bytes),
        ] {
            if bytes == 0 {
                return bad(name, "found 0, expected at least 1 byte".to_owned());
            }
        }
        // This limit is well below the maximum size of one log write.
        if self.max_entry_bytes == 0 || self.max_entry_bytes > 32 << 20 {
            return bad(
                "max_entry_bytes",
                format!("found {}, expected 1 to 33554432", self.max_entry_bytes),
            );
        }
        if self.snapshot_bytes_per_second == 0 {
            return bad(
                "snapshot_bytes_per_second",
                "found 0, expected at least 1 byte".to_owned(),
            );
        }
        Ok(())
    }

    /// An entry that the transport cannot carry would hold up its group forever.
    fn validate_for_transport(&self, transport: &dyn Transport) -> Result<(), OpenError> {
        let room = transport.frame_bytes().saturating_sub(FRAME_OVERHEAD_BYTES);
        if self.max_entry_bytes > room {
            return Err(OpenError::Config {
                name: "max_entry_bytes".to_owned(),
                why: format!(
                    "found {}, expected at most {room}: the transport's message_bytes is {}",
                    self.max_entry_bytes,
                    transport.frame_bytes()
                ),
            });
        }
        Ok(())
    }
}

/// The damage that was found and handled while opening a host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OpenReport {
    /// Torn writes that were truncated from the log.
    pub torn: Vec<TornTail>,
    /// Checkpoints that could not be used.
    pub set_aside: Option<SetAside>,
}

/// An open log, and the torn writes that were truncated from it.
pub type OpenLog = (Arc<dyn crate::log::LogStore>, Vec<TornTail>);

/// Opens the production log on the given file system, which lets tests inject I/O faults.
pub fn open_log<F: FileSystem + 'static>(
    cfg: &HostConfig,
    system: Arc<F>,
) -> Result<OpenLog, OpenError> {
    let (log, torn) = EngineLog::open(&cfg.dir.join("log"), &cfg.log_files, system)?;
    Ok((Arc::new(log), torn))
}

/// Opens the production checkpoint store.
pub fn open_checkpoints(
    cfg: &HostConfig,
) -> Result<(Arc<dyn crate::checkpoint::CheckpointStore>, Option<SetAside>), OpenError> {
    let (store, aside) = SledStore::open(&cfg.dir.join("checkpoints"), cfg.checkpoint_cache_bytes)?;
    Ok((Arc::new(store), aside))
}

struct HostShared {
    cfg: HostConfig,
    env: Env,
    writer: LogWriter,
    stats: Arc<LogStats>,
    failed: watch::Sender<Option<Failure>>,
    groups: Mutex<BTreeMap<GroupId, Group>>,
    /// Groups that are being opened, closed or deleted. Only one of these operations runs on a
    /// group at a time.
    opening: Mutex<BTreeSet<GroupId>>,
    /// Groups that have been opened since the host started, or have failed to open.
    ever_opened: Mutex<BTreeSet<GroupId>>,
    /// The current value of [`HostConfig::known_nodes`].
    known_nodes: Mutex<BTreeSet<NodeId>>,
    /// See [`Host::keep_unshipped_log`].
    keeps_unshipped_log: AtomicBool,
    /// Until when [`Host::release_applied`] waits for entries to be shipped.
    awaits_shipping_until: Mutex<Option<tokio::time::Instant>>,
    requests: mpsc::UnboundedSender<CheckpointRequest>,
    purge: Arc<PurgeSignal>,
    /// Serialises purging log files with deleting a group. Rewriting a group's entries during its
    /// deletion could mix them with those of a later replica.
    freeing: tokio::sync::Mutex<()>,
    transport: Arc<dyn Transport>,
    assessment: Arc<Mutex<Assessment>>,
    fitness: watch::Sender<Fitness>,
}

/// The exclusive right to open, close or delete a group.
struct GroupLock {
    shared: Arc<HostShared>,
    id: GroupId,
}

impl GroupLock {
    /// Acquires the lock for group `id`, or returns `None` if it is already held.
    fn try_acquire(shared: &Arc<HostShared>, id: GroupId) -> Option<GroupLock> {
        shared.opening.lock().insert(id).then(|| GroupLock { shared: shared.clone(), id })
    }
}

impl Drop for GroupLock {
    fn drop(&mut self) {
        self.shared.opening.lock().remove(&self.id);
    }
}

/// The resources shared by a node's groups. Dropping it without [`Host::close`] acts like a crash:
/// nothing more is written. Its groups fail at their next write, and keep the files open until the
/// runtime stops.
pub struct Host {
    shared: Arc<HostShared>,
    report: OpenReport,
    /// The thread that deletes old log files. `None` in simulations and after it has stopped.
    purging: Mutex<Option<JoinHandle<()>>>,
    _writer: WriterGuard,
}

impl std::fmt::Debug for Host {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Host")
            .field("node", &self.shared.cfg.node)
            .field("dir", &self.shared.cfg.dir)
            .finish_non_exhaustive()
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        if let Some(thread) = self.stop_purging() {
            // The thread catches the store's panics, so joining cannot fail.
            drop(thread.join());
        }
    }
}

impl Host {
    /// Opens or creates the log and the checkpoints in `cfg.dir`. Must be called within a tokio
    /// runtime.
    ///
    /// # Errors
    /// The directory is locked, the settings are invalid, an I/O error occurs, or the log is
    /// corrupt. A corrupt log is left unchanged.
    pub async fn open(cfg: HostConfig) -> Result<Host, OpenError> {
        Host::open_with_transport(cfg, Arc::new(NoPeersTransport)).await
    }

    /// Like [`Host::open`], and starts serving other nodes over `transport`.
    pub async fn open_with_transport(
        cfg: HostConfig,
        transport: Arc<dyn Transport>,
    ) -> Result<Host, OpenError> {
        Host::open_with_log(cfg, None, transport).await
    }

    /// Like [`Host::open_with_transport`], for a caller that may already have called [`open_log`].
    pub async fn open_with_log(
        cfg: HostConfig,
        log: Option<OpenLog>,
        transport: Arc<dyn Transport>,
    ) -> Result<Host, OpenError> {
        cfg.validate()?;

        let dir = cfg.dir.clone();
        let opening = tokio::task::spawn_blocking(move || {
            std::fs::create_dir_all(&cfg.dir)
                .map_err(|e| OpenError::io("creating the data directory", &cfg.dir, e))?;
            let (log, torn) = match log {
                Some(log) => log,
                None => open_log(&cfg, Arc::new(DefaultFileSystem))?,
            };
            let (checkpoints, set_aside) = open_checkpoints(&cfg)?;
            Ok((
                cfg,
                Env { log, checkpoints, executor: Executor::Threads },
                OpenReport { torn, set_aside },
            ))
        });
        let (cfg, env, report) =
            opening.await.map_err(|e| OpenError::io("opening the data directory", dir, e))??;

        let mut host = Host::open_with_env_and_transport(cfg, env, transport).await?;
        host.report = report;
        Ok(host)
    }

    /// Opens a host on the storage in `env`, ignoring `cfg.dir`.
    pub async fn open_with_env(cfg: HostConfig, env: Env) -> Result<Host, OpenError> {
        Host::open_with_env_and_transport(cfg, env, Arc::new(NoPeersTransport)).await
    }

    /// Like [`Host::open_with_env`], and starts serving other nodes over `transport`.
    pub async fn open_with_env_and_transport(
        cfg: HostConfig,
        env: Env,
        transport: Arc<dyn Transport>,
    ) -> Result<Host, OpenError> {
        cfg.validate()?;
        cfg.validate_for_transport(&*transport)?;

        let stats = Arc::new(LogStats::default());
        let failed = watch::Sender::new(None);
        let (writer, guard) =
            LogWriter::start(env.log.clone(), &env.executor, stats.clone(), failed.clone())
                .map_err(|e| OpenError::io("starting the log writer", env.log.place(), e))?;

        let (requests, requested) = mpsc::unbounded_channel();
        let purge = Arc::new(PurgeSignal::default());
        let shared = Arc::new(HostShared {
            assessment: Arc::new(Mutex::new(Assessment::new(cfg.node))),
            fitness: watch::Sender::default(),
            known_nodes: Mutex::new(cfg.known_nodes.clone()),
            ever_opened: Mutex::default(),
            keeps_unshipped_log: AtomicBool::new(cfg.keeps_unshipped_log),
            awaits_shipping_until: Mutex::default(),
            cfg,
            env,
            writer,
            stats,
            failed,
            groups: Mutex::default(),
            opening: Mutex::default(),
            requests,
            purge,
            freeing: tokio::sync::Mutex::default(),
            transport,
        });

        let serving: Weak<dyn Serve> = Arc::<HostShared>::downgrade(&shared);
        shared.transport.serve(serving);
        tokio::spawn(upkeep::make_checkpoints(Arc::downgrade(&shared), requested));
        tokio::spawn(upkeep::run_periodic_upkeep(Arc::downgrade(&shared)));
        tokio::spawn(probing::run(Arc::downgrade(&shared)));
        let purging = Mutex::new(upkeep::start_purging(&shared)?);
        Ok(Host { shared, report: OpenReport::default(), purging, _writer: guard })
    }

    pub fn report(&self) -> &OpenReport {
        &self.report
    }

    /// Replaces [`HostConfig::known_nodes`] for the replicas that open from now on. A node that
    /// knew nobody when it started has no shared past to lose, and continues to ask nobody.
    pub fn update_known_nodes(&self, nodes: BTreeSet<NodeId>) {
        if !self.shared.cfg.known_nodes.is_empty() {
            *self.shared.known_nodes.lock() = nodes;
        }
    }

    /// Whether every open replica has compared its log with its peers' and caught up.
    pub fn are_logs_confirmed(&self) -> bool {
        self.shared.groups.lock().values().all(Group::is_log_confirmed)
    }

    /// The group, if it is open.
    pub fn group(&self, id: GroupId) -> Option<Group> {
        self.shared.groups.lock().get(&id).cloned()
    }

    /// Every group that has data in the log.
    pub fn stored_groups(&self) -> Vec<GroupId> {
        self.shared.env.log.groups()
    }

    /// Watches for a failed write or fsync, after which the node must exit.
    pub fn failed(&self) -> watch::Receiver<Option<Failure>> {
        self.shared.failed.subscribe()
    }

    /// Tells the purge thread to stop, and returns it if it is safe to join. After a failed fsync,
    /// it may hang.
    fn stop_purging(&self) -> Option<JoinHandle<()>> {
        *self.shared.purge.ended.lock() = true;
        self.shared.purge.changed.notify_all();
        let thread = self.purging.lock().take();
        thread.filter(|_| self.shared.failed.borrow().is_none())
    }

    /// The connections to the other nodes.
    pub fn transport(&self) -> Arc<dyn Transport> {
        self.shared.transport.clone()
    }

    pub fn stats(&self) -> HostStats {
        let groups: Vec<Group> = self.shared.groups.lock().values().cloned().collect();
        let mut log = self.shared.stats.read();
        log.used_bytes = self.shared.env.log.used_bytes();
        HostStats {
            log,
            groups: groups.iter().map(Group::figures).collect(),
            checkpoint_disk_bytes: self.shared.env.checkpoints.used_bytes(),
        }
    }

    /// Closes all groups, flushes queued writes and releases the files. Does not write a
    /// checkpoint.
    pub async fn close(&self) {
        self.shared.transport.stop();
        let groups = std::mem::take(&mut *self.shared.groups.lock());
        futures::future::join_all(groups.values().map(Group::close)).await;
        drop(groups);
        if let Some(thread) = self.stop_purging() {
            // The thread may be in the middle of a rewrite, so don't block the runtime on it.
            drop(tokio::task::spawn_blocking(|| thread.join()).await);
        }
        self.shared.writer.close().await;
    }
}

impl HostShared {
    fn damage_error(&self, group: GroupId, why: &str) -> OpenError {
        OpenError::Damaged {
            what: format!("the log of {group} cannot be replayed: {why}"),
            where_: self.env.log.place(),
            consequence: format!("{group} stays closed on this node"),
            todo: damage_advice("`sojourn repair` shows what would be lost"),
        }
    }

    fn group(&self, id: GroupId) -> Option<Group> {
        self.groups.lock().get(&id).cloned()
    }

    /// How much log a group keeps for slow followers and for shipping. The total is capped at
    /// half the purge threshold. Otherwise the log could never shrink below it, and old entries
    /// would be rewritten endlessly.
    fn keep_log_bytes(&self, group: GroupId) -> KeptLog {
        let groups = self.groups.lock().len().max(1) as u64;
        let share = self.cfg.log_files.purge_bytes / 2 / groups;
        KeptLog {
            for_followers: self.cfg.keep_log_bytes.min(share),
            unshipped: self.unshipped_limit(group, share),
        }
    }

    fn request_checkpoint(&self, group: &Group) {
        if !group.checkpoint_requested().swap(true, Ordering::AcqRel) {
            // Fails only when the host is gone.
            drop(self.requests.send(CheckpointRequest::Due(group.id())));
        }
    }

    fn request_due_checkpoints(&self) {
        let groups: Vec<Group> = self.groups.lock().values().cloned().collect();
        let mut total_bytes = 0;

        // Stagger periodic checkpoints across their interval. Running them all at once would delay
        // signals for seconds.
        let polls_per_interval =
            self.cfg.checkpoint_every.as_millis() / upkeep::CHECKPOINT_POLL_INTERVAL.as_millis();
        let mut turns = (groups.len() as u128).div_ceil(polls_per_interval.max(1));
        let mut largest: Option<(u64, &Group)> = None;
        for group in &groups {
            let bytes = group.replica().replay_bytes();
            total_bytes += bytes;
            if largest.is_none_or(|(most, _)| bytes > most) {
                largest = Some((bytes, group));
            }

            let every = self.cfg.checkpoint_every.saturating_mul(if turns > 0 { 1 } else { 2 });
            if group.replica().is_checkpoint_due(every) {
                turns = turns.saturating_sub(1);
                self.request_checkpoint(group);
            }
            group.update_candidacy();
        }

        if let Some((_, group)) = largest
            && total_bytes > self.cfg.replay_bytes
        {
            // Force the checkpoint, because the group may be below its own threshold.
            self.force_checkpoint(group);
        }
    }

    /// Asks for a checkpoint, due or not.
    fn force_checkpoint(&self, group: &Group) {
        let (tx, _) = tokio::sync::oneshot::channel();
        if !group.checkpoint_requested().swap(true, Ordering::AcqRel) {
            drop(self.requests.send(CheckpointRequest::Now(group.id(), tx)));
        }
    }
}
