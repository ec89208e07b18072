//! A shard's replica on this node and its leadership, which starts when the group grants ownership
//! and ends as soon as ownership is lost.

mod account_values;
mod audiences;
pub mod batches;
mod expiry;
mod future_consent;
mod handover;
mod inner_wakes;
pub mod merge_pause;
mod retention;
mod time_repair;
mod unconfirmed;
mod waiting;

pub use handover::{LEASE_COMMIT_TIMEOUT, SendingHold};

use crate::actions::attempt::ActionRunner;
use crate::actions::scheduler::{self, UnblockedWork};
use crate::actions::work_board::WorkBoard;
use crate::actors::active_customers::ActiveCustomers;
use crate::actors::decision_loop;
use crate::actors::node::Supervisor;
use crate::actors::session::LeaderSession;
use crate::actors::shard::{ShardActor, ShardArgs};
use crate::catalog::View;
use crate::catalog::broadcasts::ends_hold;
use crate::catalog::level::ClusterLevel;
use crate::decision_id::DecisionId;
use crate::history::Store;
use crate::panics::panic_text;
use crate::request::Request;
use crate::shard::leader::confirm;
use crate::shard::leader::context::ShardContext;
use crate::shard::leader::pace::AdaptiveLimit;
use crate::shard::leader::proposer;
use crate::shard::leader::transition_counts;
use crate::shard::queries::read::Replica;
use crate::shard::replica::machine::ShardMachine;
use crate::shard::replica::state::SharedState;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use parking_lot::Mutex;
use ractor::{Actor, ActorCell, ActorStatus};
use sojourn_cluster::{Group, Role};
use sojourn_journey::customers::broadcast::journey_name;
use sojourn_journey::customers::plan::JourneyState;
use sojourn_proto::stored;
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The pause after a leadership has failed, so that a repeated failure cannot occupy a core.
const RESTART_DELAY: Duration = Duration::from_millis(250);

/// One replica of a shard.
pub struct Shard {
    pub number: u16,
    pub machine: Arc<ShardMachine>,
    /// The shard's Raft group.
    pub group: Group,
    /// The awake customers.
    pub customers: Arc<ActiveCustomers>,
    pub context: Arc<ShardContext>,
    /// The shard's open calls and tasks, while this node is its owner.
    pub work: Arc<WorkBoard>,
    runner: Arc<dyn ActionRunner>,
    catalog: watch::Receiver<Arc<View>>,
    supervisor: Supervisor,
    awake: usize,
    may_own: watch::Receiver<bool>,
    deadline: Duration,
    open: watch::Sender<bool>,
    /// The epoch of the last leadership in this process.
    last_epoch: Mutex<u64>,
    /// For each sending pause whose waiting messages this replica has discarded, the pause's
    /// revision and the number of messages.
    discards: Mutex<BTreeMap<String, (u64, u64)>>,
}

impl Replica for Shard {
    fn shard(&self) -> u16 {
        self.number
    }
    fn state(&self) -> &SharedState {
        &self.context.state
    }
    fn history(&self) -> &Arc<Store> {
        &self.context.history
    }
}

/// The arguments of [`Shard::new`].
pub struct ShardParts {
    pub machine: Arc<ShardMachine>,
    /// The shard's Raft group.
    pub group: Group,
    /// The awake customers.
    pub customers: Arc<ActiveCustomers>,
    /// This node's newest view of the catalog.
    pub catalog: watch::Receiver<Arc<View>>,
    pub runner: Arc<dyn ActionRunner>,
    /// The root of the supervision tree.
    pub supervisor: Supervisor,
    /// How many of the shard's customers may stay awake.
    pub awake: usize,
    /// Whether this node may own shards, which requires a trusted clock.
    pub may_own: watch::Receiver<bool>,
    /// The cluster's feature level.
    pub level: ClusterLevel,
    /// How long to wait for an entry before its outcome counts as unknown.
    pub deadline: Duration,
}

impl Shard {
    /// Creates a replica, which [`Shard::run`] starts.
    pub fn new(parts: ShardParts) -> Arc<Shard> {
        let machine = parts.machine;
        let view = parts.catalog.borrow().clone();
        let context = ShardContext::new(&machine, parts.runner.clone(), view, parts.level);
        Arc::new(Shard {
            number: machine.shard,
            machine,
            group: parts.group,
            customers: parts.customers,
            context: Arc::new(context),
            work: Arc::default(),
            runner: parts.runner,
            catalog: parts.catalog,
            supervisor: parts.supervisor,
            awake: parts.awake,
            may_own: parts.may_own,
            deadline: parts.deadline,
            open: watch::channel(false).0,
            last_epoch: Mutex::new(0),
            discards: Mutex::default(),
        })
    }

    /// Watches whether this node owns the shard and accepts requests.
    pub fn watch_open(&self) -> watch::Receiver<bool> {
        self.open.subscribe()
    }

    /// Whether so much history is waiting for a checkpoint that inputs are rejected.
    pub fn is_history_buffer_full(&self) -> bool {
        self.machine.history_full.load(Ordering::Relaxed)
    }

    /// The number of signals that matched nothing.
    pub fn no_match_count(&self) -> u64 {
        self.context.no_match_count()
    }

    /// The catalog view for queries: the one that decisions use on the owner, and the newest one
    /// elsewhere.
    pub fn view(&self) -> Arc<View> {
        if *self.open.borrow() { self.context.view() } else { self.catalog.borrow().clone() }
    }

    /// Waits until decisions use the catalog at `position`. On a timeout, returns the reason.
    pub async fn await_catalog(&self, position: u64, until: Instant) -> Option<String> {
        let mut applied = self.context.watch_catalog_position();
        let reached = applied.wait_for(|at| *at >= position);
        if let Ok(Ok(_)) = tokio::time::timeout_at(until, reached).await {
            return None;
        }
        let at = *self.context.watch_catalog_position().borrow();
        Some(if *self.open.borrow() {
            format!("it is using catalog {at} and has not applied {position} yet")
        } else {
            format!("it has no owner here now; its catalog is at {at}")
        })
    }

    /// Starts and ends leaderships as this node's Raft role changes, until the group closes or the
    /// node stops.
    pub async fn run(self: Arc<Self>, stop: CancellationToken) {
        let mut role = self.group.role();
        let mut may_own = self.may_own.clone();
        let mut transferring = self.group.transferring();
        let mut forwarding = tokio::task::JoinSet::new();

        loop {
            let now = role.borrow_and_update().clone();
            let handing_over = transferring.borrow_and_update().is_some();
            match now {
                Role::Owner { .. } if handing_over || !*may_own.borrow_and_update() => {}
                Role::Owner { term, node, epoch } => {
                    let mut lost = role.clone();
                    let mut may_not = may_own.clone();
                    let lead =
                        AssertUnwindSafe(self.clone().run_leadership(term, node)).catch_unwind();
                    let failed = tokio::select! {
                        ended = lead => ended.unwrap_or_else(|panic| {
                            let error = panic_text(panic.as_ref());
                            tracing::error!(shard = self.number, error, "a shard's task panicked");
                            self.supervisor.failures.shard.record();
                            true
                        }),
                        _ = lost.wait_for(|r| *r != (Role::Owner { term, node, epoch })) => false,
                        _ = may_not.wait_for(|may| !*may) => false,
                        () = stop.cancelled() => false,
                    };

                    if transferring.borrow().is_none() && !stop.is_cancelled() {
                        self.warn_of_interrupted_attempts();
                    }
                    self.close();
                    if stop.is_cancelled() {
                        return;
                    }
                    self.forward_results(&mut forwarding);
                    if failed {
                        tracing::warn!(shard = self.number, "restarting the shard after a failure");
                        tokio::time::sleep(RESTART_DELAY).await;
                    }
                    if *role.borrow() == (Role::Owner { term, node, epoch }) {
                        // The actor failed, or a leadership transfer is blocking proposals, so
                        // start a new leadership.
                        continue;
                    }
                }
                // The replica is being removed or reopened, or the node is stopping.
                Role::Closed { .. } if stop.is_cancelled() => return,
                Role::Closed { reason } => {
                    tracing::error!(
                        shard = self.number,
                        reason,
                        "the shard is closed on this node"
                    );
                    return;
                }
                Role::Follower { .. } | Role::Leading => {}
            }

            tokio::select! {
                changed = role.changed() => if changed.is_err() { return },
                changed = may_own.changed() => if changed.is_err() { return },
                changed = transferring.changed() => if changed.is_err() { return },
                () = stop.cancelled() => return,
            }
        }
    }

    fn close(&self) {
        self.open.send_replace(false);
        *self.machine.actions.lock() = None;
        self.customers.set_session(None);
        self.context.outlet.clear();
        self.work.clear();
        self.context.pending.abandon(self.group.applied());
    }

    /// Runs one leadership until any part of it ends. Returns whether the shard's actor failed.
    async fn run_leadership(self: Arc<Self>, term: u64, node: u64) -> bool {
        if let Err(error) = self.use_newest_catalog().await {
            tracing::warn!(shard = self.number, error, "the shard cannot open");
            tokio::time::sleep(Duration::from_millis(50)).await;
            return false;
        }

        let (proposals, proposed) = mpsc::unbounded_channel();
        let (confirm, decided) = mpsc::unbounded_channel();
        let (stale_tx, mut stale) = mpsc::unbounded_channel();
        let (again_tx, mut again) = mpsc::unbounded_channel::<(DecisionId, Request)>();
        let (actions_tx, actions) = mpsc::unbounded_channel();
        let (reopened_tx, reopened) = mpsc::unbounded_channel();

        let keep = self.awake.max(1);
        let args = ShardArgs {
            customers: self.customers.clone(),
            context: self.context.clone(),
            failures: self.supervisor.failures.clone(),
            max_awake: keep,
            eviction_cursor: std::ops::Bound::Unbounded,
        };
        let spawned =
            Actor::spawn_linked(None, ShardActor, args, self.supervisor.actor.clone()).await;
        let (actor, actor_ended) = match spawned {
            Ok(spawned) => spawned,
            Err(error) => {
                tracing::error!(shard = self.number, %error, "the shard's actor cannot start");
                return true;
            }
        };
        let _stop_actor = StopOnDrop(actor.get_cell());

        let epoch = self.next_epoch();
        let session = Arc::new(LeaderSession::new(
            (term, node, epoch),
            (proposals, confirm),
            self.context.clone(),
            actor.get_cell(),
        ));
        self.context.pending.set_retry_channel(again_tx);
        *self.machine.actions.lock() = Some(actions_tx);
        self.customers.set_session(Some(session.clone()));
        self.open.send_replace(true);

        let proposer = proposer::run(
            self.group.clone(),
            self.context.pending.clone(),
            node,
            epoch,
            proposed,
            stale_tx,
            (AdaptiveLimit::new(self.customers.in_flight()), self.deadline),
        );
        let confirmed = confirm::run(self.group.clone(), (term, node), decided);
        let scheduler = scheduler::run(
            self.context.clone(),
            self.customers.clone(),
            (self.runner.clone(), self.work.clone()),
            actions,
            reopened,
        );
        let catalog = self.follow_catalog(reopened_tx);
        let restart = async {
            loop {
                tokio::select! {
                    Some((hash, decided)) = stale.recv() => self.customers.discard_pending_state(hash, decided),
                    Some((ignored, request)) = again.recv() => {
                        self.customers.discard_pending_state(request.customer.hash, ignored);
                        self.customers.requeue(request);
                    }
                    else => return,
                }
            }
        };

        // Unlike `select!`, this polls only the parts that were woken.
        let mut parts: FuturesUnordered<BoxFuture<'_, ()>> = FuturesUnordered::new();
        parts.push(Box::pin(decision_loop::run(
            self.number,
            &self.customers,
            keep,
            &self.supervisor.failures,
        )));
        parts.push(Box::pin(proposer));
        parts.push(Box::pin(confirmed));
        parts.push(Box::pin(scheduler));
        parts.push(Box::pin(catalog));
        parts.push(Box::pin(retention::run(self.context.clone(), self.customers.clone())));
        let settle = transition_counts::run(&self.context, &self.group);
        parts.push(Box::pin(settle));
        parts.push(Box::pin(batches::runner::run(&self)));
        parts.push(Box::pin(self.clone().run_discards()));
        parts.push(Box::pin(time_repair::run(&self, &session)));
        parts.push(Box::pin(audiences::run(&self)));
        parts.push(Box::pin(expiry::run(&self)));
        parts.push(Box::pin(account_values::run(&self)));
        parts.push(Box::pin(unconfirmed::run(&self)));
        parts.push(Box::pin(future_consent::run(&self, &session)));
        parts.push(Box::pin(restart));
        parts.push(Box::pin(actor_ended.map(drop)));

        inner_wakes::repoll_on_wake(parts.next()).await;
        actor.get_status() >= ActorStatus::Stopping
    }

    /// Returns an epoch that no earlier leadership's decision can have. It is later than the
    /// shard's last applied decision, and than this process's previous epoch, whose decisions may
    /// be pending. Decisions of an earlier process were all applied before this node became the
    /// owner.
    fn next_epoch(&self) -> u64 {
        let last_at = self.context.state.lock().last_at.0;
        let mut last = self.last_epoch.lock();
        let epoch = self.context.env.clock.now().0.max(last_at.saturating_add(1));
        *last = epoch.unsigned_abs().max(last.saturating_add(1));
        *last
    }

    /// Keeps the shard's decisions on the newest catalog.
    async fn follow_catalog(&self, reopened: mpsc::UnboundedSender<UnblockedWork>) {
        let mut views = self.catalog.clone();
        loop {
            // Mark the view as seen before reading it, so that a change in between is not missed.
            views.mark_unchanged();
            let before = self.context.view();
            if let Err(error) = self.use_newest_catalog().await {
                tracing::warn!(
                    shard = self.number,
                    error,
                    "the shard stays at its catalog for now"
                );
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            }
            for let_go in unblocked_work(&before, &self.context.view()) {
                // The scheduler may have stopped with the leadership.
                let _ = reopened.send(let_go);
            }
            if views.changed().await.is_err() {
                return;
            }
        }
    }

    async fn use_newest_catalog(&self) -> Result<(), String> {
        let view = self.catalog.borrow().clone();
        let at = self.context.state.lock().catalog;
        if at > view.position {
            return Err(format!("the shard is at catalog {at}, this node at {}", view.position));
        }
        if at < view.position {
            let entry = stored::CatalogAt {
                catalog: view.position,
                at: self.context.env.clock.now().0,
                ..stored::CatalogAt::default()
            };
            proposer::commit(&self.group, entry).await?;
        }
        self.context.set_view(view);
        Ok(())
    }
}

/// The catalog changes that unblock waiting work: reactivated journeys, broadcasts whose emails
/// need no longer wait, and enabled endpoints that have changed.
fn unblocked_work(before: &View, now: &View) -> Vec<UnblockedWork> {
    let still = |s: JourneyState| matches!(s, JourneyState::Held | JourneyState::Dropped);
    let mut out = Vec::new();
    for (workspace, view) in &now.workspaces {
        let old = before.workspace(workspace);
        for (name, journey) in &view.journeys {
            let was = old.and_then(|w| w.journeys.get(name)).map(|j| j.state);
            if was.is_some_and(still) && !still(journey.state) {
                out.push(UnblockedWork::Journey {
                    workspace: workspace.clone(),
                    journey: name.clone(),
                });
            }
        }
        for (name, broadcast) in &view.broadcasts {
            let was = old.and_then(|w| w.broadcasts.get(name));
            if was.is_some_and(|was| ends_hold(was, broadcast, crate::clock::wall())) {
                let journey = journey_name(name);
                out.push(UnblockedWork::Journey { workspace: workspace.clone(), journey });
            }
        }
        for (name, endpoint) in &view.endpoints {
            let was = old.and_then(|w| w.endpoints.get(name));
            if was != Some(endpoint) && endpoint.disabled.is_none() {
                out.push(UnblockedWork::Endpoint {
                    workspace: workspace.clone(),
                    name: name.clone(),
                });
            }
        }
    }
    out
}

struct StopOnDrop(ActorCell);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.stop(None);
    }
}
