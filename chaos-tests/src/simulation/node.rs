//! A simulated node: the real cluster host with its own runtime and clock, on disks that survive
//! restarts.
//!
//! A crash drops the runtime with all its tasks, so it can strike at any await point.

use super::clocks::NodeClock;
use super::machine::{ListMachine, SimulatedHistory};
use super::net::Net;
use super::record::Record;
use super::shards::{NodeShards, RecordedShardMachine, RunningShard, SharedSimulationState};
use anyhow::{Context, Result};
use parking_lot::Mutex;
use sojourn_cluster::runtime::set_tick_origin;
use sojourn_cluster::sim::{Dice, SimCheckpoints, SimLog};
use sojourn_cluster::{
    Env, Executor, Group, GroupId, Host, HostConfig, LogTrust, Machine, NodeId, Role,
};
use sojourn_engine::catalog::View;
use sojourn_engine::history::SimulatedDisk;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Runtime;
use tokio::time::Instant;

/// A node's membership in a group.
#[derive(Clone, Debug)]
pub enum Participation {
    /// The node is one of these founding voters.
    Begins(Vec<NodeId>),
    /// The node was added to an existing group.
    Joins,
    /// The node was removed, and must delete its replica.
    Leaves,
}

/// An open replica.
#[derive(Clone)]
pub struct Replica {
    pub group: Group,
    pub state: ReplicaState,
}

/// A replica's state machine.
#[derive(Clone)]
pub enum ReplicaState {
    List(Arc<ListMachine>),
    /// A shard's state machine, and the running shard.
    Shard(Arc<RecordedShardMachine>, RunningShard),
}

impl Replica {
    /// The lists, unless this is a shard.
    pub fn list(&self) -> Option<&Arc<ListMachine>> {
        match &self.state {
            ReplicaState::List(list) => Some(list),
            ReplicaState::Shard(..) => None,
        }
    }

    /// The running shard, unless this replicates lists.
    pub fn running_shard(&self) -> Option<&RunningShard> {
        match &self.state {
            ReplicaState::List(_) => None,
            ReplicaState::Shard(_, lead) => Some(lead),
        }
    }

    /// A hash of the replica's state.
    pub fn hash(&self) -> u128 {
        match &self.state {
            ReplicaState::List(list) => list.hash(),
            ReplicaState::Shard(shard, _) => shard.hash(),
        }
    }
}

thread_local! {
    /// The node that is running on this thread, and when it started, both in simulated time and on
    /// its runtime's clock.
    static RUNNING: Cell<Option<(NodeId, u64, Instant)>> = const { Cell::new(None) };
}

/// The node that is running on this thread and its simulated time in microseconds, for log lines.
pub fn current_node_and_time() -> Option<(NodeId, u64)> {
    let (node, begun, started) = RUNNING.get()?;
    let elapsed = Instant::now().saturating_duration_since(started);
    Some((node, begun + u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX / 2)))
}

type Replicas = Arc<Mutex<BTreeMap<GroupId, Replica>>>;

/// The part of a node that a crash destroys.
struct NodeProcess {
    runtime: Runtime,
    host: Arc<Host>,
    replicas: Replicas,
    /// Present only when simulating shards.
    shards: Option<Arc<NodeShards>>,
    /// The simulated time that corresponds to `started`.
    begun: u64,
    started: Instant,
    ticks_from: Instant,
}

pub struct Node {
    pub id: NodeId,
    net: Arc<Net>,
    record: Arc<Record>,
    log: Arc<SimLog>,
    checkpoints: Arc<SimCheckpoints>,
    chronicles: BTreeMap<GroupId, Arc<SimulatedHistory>>,
    /// The disk that stores the shards' history.
    history: Arc<SimulatedDisk>,
    common: Option<SharedSimulationState>,
    pub clocks: Arc<NodeClock>,
    /// The groups assigned to this node. This stands in for the catalog's layout.
    pub parts: BTreeMap<GroupId, Participation>,
    /// The groups whose replicas this node has finished deleting.
    forgotten: Arc<Mutex<BTreeSet<GroupId>>>,
    run: Option<NodeProcess>,
    /// The extra latency of each log write.
    write_delay: Arc<Mutex<Duration>>,
    /// How many times the node has been started.
    lives: u64,
    pub paused_until: Option<u64>,
}

impl Node {
    /// Creates a stopped node with empty disks, whose clock is `skew` microseconds ahead. `common`
    /// is given only when simulating shards.
    pub fn new(
        id: NodeId,
        net: Arc<Net>,
        record: Arc<Record>,
        common: Option<SharedSimulationState>,
        skew: i64,
    ) -> Node {
        Node {
            id,
            net,
            record,
            log: Arc::new(SimLog::damageable()),
            checkpoints: Arc::default(),
            chronicles: BTreeMap::new(),
            history: Arc::default(),
            common,
            clocks: Arc::new(NodeClock::new(skew)),
            parts: BTreeMap::new(),
            forgotten: Arc::default(),
            run: None,
            write_delay: Arc::default(),
            lives: 0,
            paused_until: None,
        }
    }

    /// Whether the node considers itself unfit to own groups, for example because its disk is slow.
    pub fn is_impaired(&self) -> bool {
        self.run.as_ref().is_some_and(|run| run.host.fitness().borrow().is_impaired())
    }

    pub fn is_running(&self) -> bool {
        self.run.is_some()
    }

    /// The node's incarnation number, or `None` while it is stopped. Calls to an earlier
    /// incarnation never return.
    pub fn incarnation(&self) -> Option<u64> {
        self.run.as_ref().map(|_| self.lives)
    }

    /// Starts the node on its existing disks. `peers` are the other nodes, which it knows from its
    /// second start on. An error always indicates a bug.
    pub fn start(
        &mut self,
        now: u64,
        dice: &mut Dice,
        write_takes: u64,
        peers: BTreeSet<NodeId>,
    ) -> Result<()> {
        let runtime = runtime(dice.roll())?;
        let writes = Mutex::new(Dice::new(dice.roll()));
        let delay = self.write_delay.clone();
        let running = Executor::Tasks {
            write_takes: Arc::new(move || {
                Duration::from_micros(50 + writes.lock().below(write_takes)) + *delay.lock()
            }),
        };
        let env = Env {
            log: self.log.clone(),
            checkpoints: self.checkpoints.clone(),
            executor: running.clone(),
        };

        // Scale the byte limits up for shards, whose log entries are several times larger than
        // those of lists.
        let scale = if self.common.is_some() { 6 } else { 1 };
        let cfg = HostConfig {
            node: self.id,
            known_nodes: if self.lives == 0 { BTreeSet::new() } else { peers },
            // These limits are small enough to cause frequent checkpoints, purges and snapshots.
            checkpoint_log_bytes: 3_000 * scale,
            log_cache_bytes: if self.common.is_some() { 2_000 } else { 300 },
            keep_log_bytes: 2_000 * scale * dice.below(3),
            ..HostConfig::default()
        };

        let started = runtime.block_on(async { Instant::now() });
        let ticks_from = started + Duration::from_micros(dice.below(50_000));
        set_tick_origin(ticks_from);
        self.net.plug(self.id, runtime.handle().clone(), now, started);
        let transport = self.net.transport_for(self.id);
        let host = runtime
            .block_on(Host::open_with_env_and_transport(cfg, env, transport))
            .with_context(|| format!("node {} does not open", self.id))?;

        let shards = self.common.clone().map(|common| {
            let clock = clock_of(now, started);
            let begun = NodeShards::begin(
                common,
                self.history.clone(),
                running,
                self.clocks.clone(),
                Arc::new(clock),
            );
            runtime.block_on(begun).map(Arc::new)
        });

        self.lives += 1;
        self.run = Some(NodeProcess {
            shards: shards.transpose()?,
            runtime,
            host: Arc::new(host),
            replicas: Arc::default(),
            begun: now,
            started,
            ticks_from,
        });
        for id in self.parts.keys().copied().collect::<Vec<_>>() {
            self.reconcile_replica(id);
        }
        Ok(())
    }

    /// Spawns a task that opens or deletes a group's replica, according to [`Node::parts`].
    pub fn reconcile_replica(&mut self, id: GroupId) {
        self.spawn_replica_task(id, false);
    }

    /// Implements [`Node::reconcile_replica`]. `again` is set when reopening a replica that has
    /// closed itself.
    fn spawn_replica_task(&mut self, id: GroupId, again: bool) {
        let Some(run) = &self.run else {
            return;
        };
        let Some(part) = self.parts.get(&id).cloned() else {
            return;
        };

        let host = run.host.clone();
        let replicas = run.replicas.clone();
        let record = self.record.clone();
        let node = self.id;
        let shards = run.shards.clone().filter(|_| id != GroupId::CATALOG);
        if matches!(part, Participation::Leaves) {
            self.chronicles.remove(&id);
            let forgotten = self.forgotten.clone();
            // A restarted node repeats the deletion, and must not rejoin the group until that has
            // finished.
            forgotten.lock().remove(&id);
            run.runtime.spawn(async move {
                if let Some(ReplicaState::Shard(_, lead)) =
                    replicas.lock().remove(&id).map(|r| r.state)
                {
                    lead.stop.cancel();
                }
                if let Some(shards) = shards {
                    // Use the same order as a real node: mark the replica as deleted, delete its
                    // history, then its log and checkpoints.
                    while host.mark_forgotten(id).await.is_err() || shards.forget(id).is_err() {
                        tokio::time::sleep(Duration::from_millis(50)).await;
                    }
                }
                // A group stays busy briefly after it is closed, so retry.
                while host.forget_group(id).await.is_err() {
                    tokio::time::sleep(Duration::from_millis(50)).await;
                }
                forgotten.lock().insert(id);
            });
            return;
        }

        let chronicle = self.chronicles.entry(id).or_default().clone();
        run.runtime.spawn(async move {
            while again && host.close_group(id).await.is_err() {
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            if again && host.partly_deleted_groups().contains(&id) {
                // The replica has been removed in the meantime.
                return;
            }

            let list = ListMachine::new(node, id, chronicle, record.clone());
            let shard = shards.as_ref().map(|g| g.machine(id, &record, node));
            let machine: Arc<dyn Machine> = match &shard {
                Some(shard) => shard.clone(),
                None => list.clone(),
            };

            let opened = match part {
                Participation::Begins(voters) => host.open_group(id, machine, voters).await,
                Participation::Joins | Participation::Leaves => {
                    host.join_group(id, machine, 0).await
                }
            };
            let group = match opened {
                Ok(group) => group,
                // The disk has just failed, so the node is about to be restarted.
                Err(_) if host.failed().borrow().is_some() => return,
                Err(error) => {
                    record.fail(format!("node {node} cannot open {id}: {error}"));
                    return;
                }
            };

            let mut role = group.role();
            let state = match shards.zip(shard) {
                Some((shards, shard)) => {
                    let lead = shards.run(&shard, group.clone());
                    ReplicaState::Shard(shard, lead)
                }
                None => ReplicaState::List(list),
            };
            replicas.lock().insert(id, Replica { group, state });

            loop {
                let now = role.borrow_and_update().clone();
                if let Role::Owner { term, .. } = now {
                    record.check_sole_owner(node, id, term);
                }
                if let Role::Closed { reason } = now {
                    record.record_closure(node, id, &reason);
                }
                if role.changed().await.is_err() {
                    return;
                }
            }
        });
    }

    /// Reopens a replica that has closed itself, as a real node's replica manager does.
    pub fn reopen_replica(&mut self, id: GroupId) {
        let Some(run) = &self.run else {
            return;
        };
        let gone = run.replicas.lock().remove(&id);
        if let Some(ReplicaState::Shard(_, lead)) = gone.map(|r| r.state) {
            lead.stop.cancel();
        }
        self.spawn_replica_task(id, true);
    }

    /// Whether the node can join a group: it is running, is not a member, and has no data left from
    /// an earlier membership.
    pub fn is_spare(&mut self, id: GroupId) -> bool {
        if self.forgotten.lock().remove(&id) {
            self.parts.remove(&id);
        }
        self.is_running() && !self.parts.contains_key(&id)
    }

    /// Simulates a power cut.
    pub fn crash(&mut self, dice: &mut Dice) {
        self.net.unplug(self.id);
        self.paused_until = None;
        drop(self.run.take());
        self.log.crash(dice);
        self.checkpoints.crash(dice);
        for chronicle in self.chronicles.values() {
            chronicle.crash(dice);
        }
        if self.common.is_some() {
            self.history.crash(|unsynced| dice.below(unsynced as u64 + 1) as usize);
        }
    }

    /// Runs the node until the simulated time `to`. After a pause, its clock jumps forward.
    pub fn step(&mut self, to: u64) {
        let Some(run) = &self.run else {
            return;
        };
        let until = run.started + Duration::from_micros(to.saturating_sub(run.begun));
        let was_paused = self.paused_until.take().is_some();
        RUNNING.set(Some((self.id, run.begun, run.started)));
        set_tick_origin(run.ticks_from);
        run.runtime.block_on(async {
            if was_paused {
                let behind = until.saturating_duration_since(Instant::now());
                tokio::time::advance(behind.saturating_sub(Duration::from_millis(1))).await;
            }
            tokio::time::sleep_until(until).await;
        });
        RUNNING.set(None);
    }

    /// Spawns a task on the node, unless it is stopped.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        if let Some(run) = &self.run {
            run.runtime.spawn(task);
        }
    }

    /// Returns a function that reads the simulated time from within the node's tasks.
    pub fn clock(&self) -> impl Fn() -> u64 + Send + Sync + Clone + 'static {
        let (begun, started) = match &self.run {
            Some(run) => (run.begun, run.started),
            None => (0, Instant::now()),
        };
        clock_of(begun, started)
    }

    pub fn replica(&self, id: GroupId) -> Option<Replica> {
        self.run.as_ref()?.replicas.lock().get(&id).cloned()
    }

    pub fn owns(&self, id: GroupId) -> bool {
        self.replica(id).is_some_and(|r| matches!(*r.group.role().borrow(), Role::Owner { .. }))
    }

    /// Whether a write to the log or history has failed, which would stop a real process.
    pub fn has_failed(&self) -> bool {
        self.run.as_ref().is_some_and(|run| {
            let history = run.shards.as_ref().is_some_and(|g| g.has_failed());
            history || run.host.failed().borrow().is_some()
        })
    }

    /// Delivers a view of the catalog.
    pub fn receive_catalog(&self, view: &Arc<View>) {
        if let Some(shards) = self.run.as_ref().and_then(|run| run.shards.as_ref()) {
            shards.receive_catalog(view);
        }
    }

    /// Makes the history store fail after this many more writes.
    pub fn fail_history(&self, after: u64) {
        self.history.fail_after(after);
    }

    /// Makes the history store accept writes again.
    pub fn heal_history(&self) {
        self.history.heal();
    }

    /// Makes each write of its log take this many microseconds longer.
    pub fn delay_writes(&self, micros: u64) {
        *self.write_delay.lock() = Duration::from_micros(micros);
    }

    /// Makes the log fail after this many more writes.
    pub fn fail_log(&self, after: u64) {
        self.log.fail_after(after);
    }

    /// How many writes its log has made.
    pub fn log_writes(&self) -> u64 {
        self.log.writes()
    }

    /// Makes the log of a stopped node lose its latest writes, although they were synced.
    pub fn lose_log_writes(&self, count: u64) {
        self.log.lose_writes(count);
    }

    /// Whether the node is running, and each of its replicas has caught up with its peers since
    /// then.
    pub fn trusts_its_logs(&self) -> bool {
        let is_trusted = |id: GroupId| {
            let trust = self.replica(id).map(|replica| replica.group.log_trust());
            matches!(trust, Some(LogTrust::Confirmed | LogTrust::Rebuilt))
        };
        self.is_running()
            && self
                .parts
                .iter()
                .all(|(id, part)| matches!(part, Participation::Leaves) || is_trusted(*id))
    }

    /// Makes the checkpoint store fail after this many more calls. `None` repairs it.
    pub fn fail_checkpoints(&self, after: Option<u64>) {
        match after {
            Some(calls) => self.checkpoints.fail_after(calls),
            None => self.checkpoints.heal(),
        }
    }
}

/// Converts a node's runtime clock to simulated time.
fn clock_of(begun: u64, started: Instant) -> impl Fn() -> u64 + Send + Sync + Clone + 'static {
    move || {
        let elapsed = Instant::now().saturating_duration_since(started);
        begun + u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX / 2)
    }
}

/// A runtime with seeded randomness, whose clock advances only when all tasks are idle.
fn runtime(seed: u64) -> Result<Runtime> {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    #[cfg(tokio_unstable)]
    builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&seed.to_le_bytes()));
    #[cfg(not(tokio_unstable))]
    let _ = seed;
    builder.enable_time().start_paused(true).build().context("a runtime cannot be made")
}
