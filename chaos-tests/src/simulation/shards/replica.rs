//! Runs shards on a simulated node as a real node does, with a shared history store, actor
//! supervisor and slightly skewed clock.

use super::audiences::places::EntryReservations;
use super::books::{Customer, Event, ObservedDecision, ObservedEvent, ShardObservations};
use super::catalog::Catalog;
use super::journey::WORKSPACE;
use super::merges::exchange::Exchange;
use super::outside::Endpoint;
use crate::simulation::clocks::NodeClock;
use crate::simulation::record::Record;
use crate::simulation::seed::Plan;
use anyhow::{Context, Result};
use sojourn_cluster::sim::{Intercepted, Interceptor};
use sojourn_cluster::{Executor, Group, GroupId, Machine, NodeId, Position};
use sojourn_engine::actors::active_customers::ActiveCustomers;
use sojourn_engine::actors::node::Supervisor;
use sojourn_engine::catalog::View;
use sojourn_engine::catalog::level::ClusterLevel;
use sojourn_engine::clock::Clock;
use sojourn_engine::history::{RetentionLimits, SimulatedDisk, Store};
use sojourn_engine::owner::{Shard, ShardParts};
use sojourn_engine::request::{CustomerKey, InFlightCounter};
use sojourn_engine::shard::decision::{Decision, DecisionPart};
use sojourn_engine::shard::env::ShardEnv;
use sojourn_engine::shard::queries::read;
use sojourn_engine::shard::replica::machine::ShardMachine;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Span;
use sojourn_journey::executions::event::EventKind;
use sojourn_journey::executions::notes::NoteKey;
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_proto::stored::cause::Cause;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use tokio::sync::{Semaphore, watch};
use tokio_util::sync::CancellationToken;

/// The true wall-clock time at the start of a simulation, in microseconds.
pub const EPOCH: i64 = 1_700_000_000_000_000;
/// Idle customers are evicted after this long.
const EVICTION_WINDOW: Span = Span::from_seconds(3);
/// Replicas compare their state hashes once in this many log entries.
const ENTRIES_PER_HASH_CHECK: u64 = 8;

/// The state that all simulated nodes share.
#[derive(Clone)]
pub struct SharedSimulationState {
    pub catalog: Arc<Catalog>,
    /// The observations of clients, replicas and the endpoint, for the checkers.
    pub books: Arc<ShardObservations>,
    /// Set once the faults have ended.
    pub calm: Arc<AtomicBool>,
    pub shards: u64,
    /// How long an owner waits for an entry to be committed.
    pub deadline: Duration,
    /// Carries the requests of merges and batches to the shards.
    pub exchange: Arc<Exchange>,
    /// Enforces limits on journey entries, such as `per_day`.
    pub places: Arc<EntryReservations>,
}

impl SharedSimulationState {
    /// Fails if the simulated journeys do not compile.
    pub fn new(plan: &Plan) -> Result<SharedSimulationState> {
        let calm = Arc::<AtomicBool>::default();
        Ok(SharedSimulationState {
            catalog: Arc::new(Catalog::new(plan.audiences > 0)?),
            places: Arc::default(),
            books: Arc::default(),
            exchange: Arc::new(Exchange::new(plan.shards, calm.clone())),
            calm,
            shards: plan.shards,
            deadline: Duration::from_millis(plan.deadline),
        })
    }
}

/// The resources that a node's shards share until it crashes.
pub struct NodeShards {
    common: SharedSimulationState,
    store: Arc<Store>,
    root: Supervisor,
    in_flight: Arc<InFlightCounter>,
    turns: Arc<Semaphore>,
    executor: Executor,
    clock: Clock,
    now: Arc<dyn Fn() -> u64 + Send + Sync>,
    may_own: watch::Receiver<bool>,
    catalog: watch::Sender<Arc<View>>,
    stop: CancellationToken,
}

impl NodeShards {
    /// Opens the node's existing history. This must run on the node's runtime.
    pub async fn begin(
        common: SharedSimulationState,
        memory: Arc<SimulatedDisk>,
        executor: Executor,
        clocks: Arc<NodeClock>,
        now: Arc<dyn Fn() -> u64 + Send + Sync>,
    ) -> Result<NodeShards> {
        let store = Store::in_memory(memory).context("history does not open")?;
        let root = Supervisor::start().await.context("the root of the actors does not start")?;
        let simulated_time = now.clone();
        let may_own = clocks.confirmed();
        let clock = Clock::Given(Arc::new(move || clocks.time(simulated_time())));
        let first = common.catalog.view(1).context("there is no catalog")?;
        Ok(NodeShards {
            catalog: watch::channel(first).0,
            common,
            store: Arc::new(store),
            root,
            in_flight: Arc::default(),
            turns: sojourn_engine::actions::scheduler::turns::semaphore_for(1),
            executor,
            clock,
            now,
            may_own,
            stop: CancellationToken::new(),
        })
    }

    /// Adopts a view of the catalog, if it is newer than the current one.
    pub fn receive_catalog(&self, view: &Arc<View>) {
        self.catalog.send_if_modified(|known| {
            let newer = known.position < view.position;
            if newer {
                *known = view.clone();
            }
            newer
        });
    }

    /// Whether a history write has failed, which would stop a real process.
    pub fn has_failed(&self) -> bool {
        self.store.watch_failure().borrow().is_some()
    }

    /// Creates a shard's state machine.
    pub fn machine(
        &self,
        group: GroupId,
        record: &Arc<Record>,
        node: NodeId,
    ) -> Arc<RecordedShardMachine> {
        let keep = RetentionLimits { ended: None, window: EVICTION_WINDOW, bytes: u64::MAX };
        let env = ShardEnv { clock: self.clock.clone(), executor: self.executor.clone() };
        let number = group.shard().map_or(0, |shard| shard.0);
        Arc::new(RecordedShardMachine {
            inner: Arc::new(ShardMachine::new(number, self.store.clone(), keep, env)),
            interceptor: Recorder {
                node,
                group,
                record: record.clone(),
                books: self.common.books.clone(),
                now: self.now.clone(),
            },
        })
    }

    /// Starts the shard of an open group.
    pub fn run(&self, machine: &RecordedShardMachine, group: Group) -> RunningShard {
        let outside = Endpoint {
            group: group.id(),
            books: self.common.books.clone(),
            calm: self.common.calm.clone(),
            exchange: self.common.exchange.clone(),
            places: self.common.places.clone(),
            turns: self.turns.clone(),
            clock: self.clock.clone(),
            now: self.now.clone(),
        };

        let shard = Shard::new(ShardParts {
            machine: machine.inner.clone(),
            group,
            customers: Arc::new(ActiveCustomers::new(self.in_flight.clone())),
            catalog: self.catalog.subscribe(),
            runner: Arc::new(outside),
            supervisor: self.root.clone(),
            // Even-numbered nodes keep only two customers active per shard. They passivate
            // constantly, which exercises reloading customers and reusing actors during faults.
            awake: if machine.interceptor.node.is_multiple_of(2) { 2 } else { 1_000 },
            may_own: self.may_own.clone(),
            level: ClusterLevel::fixed(NEWEST_LEVEL),
            deadline: self.common.deadline,
        });

        let stop = self.stop.child_token();
        tokio::spawn(shard.clone().run(stop.clone()));
        RunningShard { shard, stop }
    }

    /// Deletes a shard's history.
    pub fn forget(&self, group: GroupId) -> Result<(), String> {
        let Some(shard) = group.shard() else {
            return Ok(());
        };
        self.store.forget_shard(shard.0).map_err(|error| error.to_string())
    }
}

#[derive(Clone)]
pub struct RunningShard {
    pub shard: Arc<Shard>,
    pub stop: CancellationToken,
}

pub fn key_of(group: GroupId, customer: u64) -> CustomerKey {
    let key = Identifier { name: "id".to_owned(), value: format!("g{}-{customer}", group.0) };
    CustomerKey::new(WORKSPACE, key)
}

/// Extracts the customer's number from the value of their key.
pub fn customer_of(value: &str) -> u64 {
    value
        .rsplit_once('-')
        .map(|(_, number)| number)
        .and_then(|n| n.parse().ok())
        .unwrap_or(u64::MAX)
}

/// The ID of the customer's last decision on this replica.
pub fn last_decision_id(
    shard: &Shard,
    group: GroupId,
    customer: u64,
) -> Result<Option<String>, String> {
    let who = key_of(group, customer);
    let (bucket, _) = read::bucket(shard, who.hash).map_err(|e| e.to_string())?;
    let known = bucket.iter().find(|c| c.customer.key == who.key);
    Ok(known.and_then(|c| c.last).map(|id| id.to_string()))
}

/// Reads the history of a shard's customers from this replica.
pub fn customers_of(
    shard: &Shard,
    group: GroupId,
    customers: u64,
    common: &SharedSimulationState,
) -> Result<BTreeMap<u64, Customer>, String> {
    let mut all = BTreeMap::new();
    for customer in 0..customers {
        let who = key_of(group, customer);
        let records = read::records(shard, who.hash, 0).map_err(|e| e.to_string())?;
        let mut lines = Vec::with_capacity(records.len());
        for record in records {
            let decision = Decision::decode(&record.bytes).map_err(|e| e.to_string())?;
            lines.push(observe_decision(
                &decision,
                record.index,
                common.books.applied_at(group, record.index),
                common.catalog.live_at(decision.catalog),
            ));
        }
        if !lines.is_empty() {
            all.insert(customer, Customer { lines });
        }
    }
    Ok(all)
}

fn observe_decision(
    decision: &Decision,
    index: u64,
    applied: u64,
    catalog: u64,
) -> ObservedDecision {
    let input = match &decision.cause {
        Cause::Signal(signal) => signal.id.parse().ok(),
        Cause::Command(command) => command.id.parse().ok(),
        _ => None,
    };
    ObservedDecision {
        index,
        decision: decision.id.to_string(),
        previous: decision.previous.map(|id| id.to_string()),
        input,
        catalog,
        at: decision.at.0,
        applied,
        events: decision.parts.iter().flat_map(events_of).collect(),
    }
}

fn events_of(part: &DecisionPart) -> impl Iterator<Item = Event> + '_ {
    let run = part.run;
    part.events.iter().map(move |event| Event {
        run,
        number: event.number,
        what: match &event.what {
            EventKind::TimerArmed(t) => {
                ObservedEvent::Armed((run, t.visit, t.place.clone(), t.round), t.due.0)
            }
            EventKind::TimerFired { visit, place, round } => {
                ObservedEvent::Fired((run, *visit, place.clone(), *round))
            }
            EventKind::Started { version, .. } => ObservedEvent::Started { version: *version },
            EventKind::Moved { visit, cause, .. } => ObservedEvent::Moved {
                run,
                visit: *visit,
                by_hand: matches!(cause, sojourn_journey::executions::event::Cause::Override(_)),
            },
            EventKind::Held { .. } => ObservedEvent::Held,
            EventKind::Resumed { .. } => ObservedEvent::Resumed,
            EventKind::SignalWaits(_) => ObservedEvent::Waits,
            EventKind::SignalTaken => ObservedEvent::Taken,
            // The engine writes this internal fact when it queues a signal during a hold. It does
            // not mean that the signal was processed.
            EventKind::Fact { path, .. } if NoteKey::from_path(path) == Some(NoteKey::Untimed) => {
                ObservedEvent::Other
            }
            EventKind::Fact { .. } | EventKind::Unmatched { .. } => ObservedEvent::Heard,
            EventKind::Ended { .. } => ObservedEvent::Ended { run },
            EventKind::Action(_) => ObservedEvent::Owed((run, event.number)),
            EventKind::Settled { action, outcome, .. } => {
                let done = matches!(
                    outcome,
                    sojourn_journey::executions::event::ActionOutcome::Done { .. }
                );
                ObservedEvent::Settled((run, *action), done)
            }
            _ => ObservedEvent::Other,
        },
    })
}

/// A shard's state machine, wrapped so that every applied entry is recorded.
pub type RecordedShardMachine = Intercepted<ShardMachine, Recorder>;

/// Records applied entries and state hashes.
pub struct Recorder {
    node: NodeId,
    group: GroupId,
    record: Arc<Record>,
    books: Arc<ShardObservations>,
    now: Arc<dyn Fn() -> u64 + Send + Sync>,
}

impl Interceptor for Recorder {
    fn after_apply(&self, machine: &dyn Machine, at: Position) {
        self.books.record_applied(self.group, at.index, (self.now)());
        if at.index.is_multiple_of(ENTRIES_PER_HASH_CHECK) {
            let hash = machine.hash();
            let folded = (hash >> 64) as u64 ^ hash as u64;
            self.record.check_applied(self.node, self.group, at, folded);
        }
    }
}
