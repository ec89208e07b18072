//! One real shard in this process, with its actors, scheduler, Raft group and history, on simulated
//! disks.
//!
//! The clock stands still between steps, and every method returns only once the shard has nothing
//! left to do.

use crate::script::{self, Step, WORKSPACE};
use crate::surroundings::{FakeCluster, Loopback};
use sojourn_cluster::sim::{SimCheckpoints, SimLog};
use sojourn_cluster::{Env, Executor, GroupId, Host, HostConfig, ShardId};
use sojourn_engine::actors::active_customers::ActiveCustomers;
use sojourn_engine::actors::node::Supervisor;
use sojourn_engine::catalog::level::ClusterLevel;
use sojourn_engine::catalog::{CatalogState, View};
use sojourn_engine::clock::Clock;
use sojourn_engine::convert::signal::signal_to_proto;
use sojourn_engine::history::{RetentionLimits, Store};
use sojourn_engine::linking::route::Router;
use sojourn_engine::messages::read_customer_history;
use sojourn_engine::owner::{Shard, ShardParts};
use sojourn_engine::request::linking::Records;
use sojourn_engine::request::{CustomerInput, CustomerKey, ExecutionKey, Reply};
use sojourn_engine::results;
use sojourn_engine::shard::decision::Decision;
use sojourn_engine::shard::env::ShardEnv;
use sojourn_engine::shard::queries::read;
use sojourn_engine::shard::replica::customer::CustomerState;
use sojourn_engine::shard::replica::machine::ShardMachine;
use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::executions::event::{Attribution, Event};
use sojourn_journey::executions::owed::{needs_queue_release, next_wake_up_time};
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_proto::saved_text::SavedText;
use sojourn_proto::{stored, v1};
use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::time::Duration;
use tokio::runtime::Runtime;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The longest that the shard's tasks sleep before they read the clock again.
const LONGEST_SLEEP: Duration = Duration::from_secs(5);
/// If the shard applies nothing for this long, its tasks are assumed to be waiting on timers.
const QUIET_PERIOD: Duration = Duration::from_millis(10);
const DEADLINE: Duration = Duration::from_secs(60);

/// The events of each execution, by its ID.
pub type Timelines = BTreeMap<String, Vec<Event>>;

pub struct Engine {
    pub shard: Arc<Shard>,
    records: Arc<Loopback>,
    clock: Arc<AtomicI64>,
    catalog: CatalogState,
    views: watch::Sender<Arc<View>>,
    may_own: watch::Sender<bool>,
    stop: CancellationToken,
    host: Host,
    runtime: Runtime,
}

impl Engine {
    /// An engine at [`script::start`], whose workspace has only its identity settings. Nothing
    /// expires.
    pub fn start() -> Engine {
        let mut builder = tokio::runtime::Builder::new_current_thread();
        #[cfg(tokio_unstable)]
        builder.rng_seed(tokio::runtime::RngSeed::from_bytes(b"laws"));
        let runtime = builder.enable_time().start_paused(true).build().expect("a runtime");

        // Start a millisecond early, because a leadership dates its decisions after its first log
        // entry, and scripts must be able to decide at exactly `script::start()`.
        let clock = Arc::new(AtomicI64::new(script::start().0 - 1_000));
        let views = watch::Sender::default();
        let may_own = watch::Sender::new(true);
        let surroundings = Arc::new(FakeCluster::default());

        let (host, shard) = runtime.block_on(async {
            sojourn_cluster::runtime::set_tick_origin(Instant::now());
            let executor = Executor::Tasks { write_takes: Arc::new(Duration::default) };
            let disks = Env {
                log: Arc::new(SimLog::default()),
                checkpoints: Arc::new(SimCheckpoints::default()),
                executor: executor.clone(),
            };
            let config = HostConfig { node: 1, ..HostConfig::default() };
            let host = Host::open_with_env(config, disks).await.expect("a host");

            let history = Arc::new(Store::in_memory(Arc::default()).expect("a history"));
            let keep = RetentionLimits {
                ended: None,
                window: Span::from_seconds(3_650 * 86_400),
                bytes: u64::MAX,
            };
            let now = clock.clone();
            let clock = Clock::Given(Arc::new(move || (Time(now.load(Relaxed)), true)));
            let env = ShardEnv { clock, executor };
            let machine = Arc::new(ShardMachine::new(0, history, keep, env));

            let group = host.open_group(GroupId::of_shard(ShardId(0)), machine.clone(), vec![1]);
            let shard = Shard::new(ShardParts {
                group: group.await.expect("a group"),
                machine,
                customers: Arc::new(ActiveCustomers::new(Arc::default())),
                catalog: views.subscribe(),
                runner: surroundings.clone(),
                supervisor: Supervisor::start().await.expect("a supervisor"),
                awake: 100,
                may_own: may_own.subscribe(),
                level: ClusterLevel::fixed(NEWEST_LEVEL),
                deadline: DEADLINE,
            });
            (host, shard)
        });

        let records = surroundings.records.clone();
        let stop = CancellationToken::new();
        records.0.get_or_init(|| Arc::downgrade(&shard));
        runtime.spawn(shard.clone().run(stop.clone()));

        let mut engine = Engine {
            shard,
            records,
            clock,
            catalog: CatalogState::default(),
            views,
            may_own,
            stop,
            host,
            runtime,
        };
        engine.change_catalog(|catalog| {
            // Use the current rules, as a new cluster does.
            catalog.cluster.level = NEWEST_LEVEL;
            catalog.corrected = Some(stored::Resumed::default());
            let identity = catalog.identities.entry(WORKSPACE.to_owned()).or_default();
            identity.settings.get_or_insert_default().names = script::identity().names;
        });
        engine.advance(script::start());
        engine
    }

    /// Performs one step of a script, and returns the reply to a signal or command. A step that
    /// does not apply, such as a command without an execution, is skipped.
    pub fn perform(&mut self, step: &Step) -> Option<Reply> {
        let at = self.now().0;
        let identity = script::identity();
        let by = Attribution { actor: "simulation".to_owned(), reason: String::new() };
        let id = self.applied().to_string();

        match step {
            Step::Advance(to) => self.advance(*to),
            Step::Publish(name, text) => self.change_catalog(|catalog| {
                let key = (WORKSPACE.to_owned(), (*name).to_owned());
                let journey = catalog.journeys.entry(key).or_default();
                journey.live += 1;
                journey.live_position = catalog.position;
                journey.live_at = at;
                journey.versions.push(stored::CatalogVersion {
                    version: journey.live,
                    text: text.clone(),
                    liquid: true,
                    ..Default::default()
                });
            }),
            Step::SaveAudience(name, text) => self.change_catalog(|catalog| {
                catalog.audiences.put(SavedText {
                    workspace: WORKSPACE.to_owned(),
                    name: (*name).to_owned(),
                    text: text.clone(),
                    revision: catalog.position,
                    at,
                    ..Default::default()
                });
            }),
            Step::Send(signal) => return Some(self.send(signal, None)),
            Step::EndHistory { wake } => {
                let end = if *wake { v1::History::Wake } else { v1::History::End };
                for record in self.records().iter().filter(|r| r.pointer().is_none()) {
                    self.send(&script::signal("end", "x.end", &record.customer.key), Some(end));
                }
            }
            Step::Command(who, operation) => {
                let record = self.customer(who)?;
                let all = record.executions.iter().map(Arc::as_ref);
                let (state, command) = operation.command(all, self.now())?;
                let input = CustomerInput::Command {
                    execution: ExecutionKey::from_execution(state),
                    command: Box::new(command),
                    content: 0,
                };
                return Some(self.submit(&record.customer.key, input));
            }
            Step::Merge { from, into } => {
                self.customer(from).and(self.customer(into))?;
                self.run(async { self.router().merge(&identity, (from, into), by, &id).await })
                    .expect("the merge completes");
            }
            // Ignore the result, because a script may try to unlink a customer's key, which is
            // refused.
            Step::Unlink(who) => _ = self.run(async { self.router().unlink(who, &by, &id).await }),
            Step::Broadcast(name) => crate::broadcasts::send(self, name),
            Step::Answer => {}
            Step::Restart => self.run(async {
                let mut open = self.shard.watch_open();
                for may_own in [false, true] {
                    self.may_own.send_replace(may_own);
                    open.wait_for(|is_open| *is_open == may_own).await.expect("the shard runs");
                }
            }),
            Step::ContactPolicy(_) => {}
        }
        None
    }

    pub fn now(&self) -> Time {
        Time(self.clock.load(Relaxed))
    }

    /// Moves the clock forward, stopping wherever a timer or an audience is due.
    pub fn advance(&self, to: Time) {
        while let Some(due) = self.next_due().filter(|due| *due <= to) {
            self.clock.fetch_max(due.0, Relaxed);
            self.run(tokio::time::advance(LONGEST_SLEEP));
        }
        self.clock.fetch_max(to.0, Relaxed);
    }

    /// Advances the catalog's position, applies `edit`, and waits until audiences and results have
    /// been recomputed.
    pub fn change_catalog(&mut self, edit: impl FnOnce(&mut CatalogState)) {
        self.catalog.position += 1;
        edit(&mut self.catalog);
        self.views.send_modify(|view| *view = Arc::new(View::build(&self.catalog, view)));
        let position = self.catalog.position;
        let problem =
            self.run(async { self.shard.await_catalog(position, Instant::now() + DEADLINE).await });
        assert_eq!(problem, None);
    }

    /// Sends a signal as the API does. `history` overrides its position in an import.
    pub fn send(&self, signal: &Signal, history: Option<v1::History>) -> Reply {
        let mut sent = signal_to_proto(signal);
        sent.history = history.map_or(sent.history, i32::from);
        self.send_as(signal, sent)
    }

    /// Like [`Self::send`], in a form that has options besides the signal itself.
    pub fn send_as(&self, signal: &Signal, sent: v1::Signal) -> Reply {
        let identity = script::identity();
        let (customer, input) = CustomerInput::signal(WORKSPACE, sent).expect("a valid signal");
        match identity.route(&signal.identifiers).expect("a usable key") {
            Some(route) => {
                self.run(async { self.router().send(&identity, &route, Arc::new(input)).await })
            }
            None => self.submit(&customer.key, input),
        }
    }

    /// Gives an input to the record with exactly this key.
    pub fn submit(&self, key: &Identifier, input: CustomerInput) -> Reply {
        let record = CustomerKey::new(WORKSPACE, key.clone());
        let input = Arc::new(input);
        self.run(async { self.records.ask(record, input, Instant::now()).await })
    }

    /// Every committed record, including those that have been merged into another.
    pub fn records(&self) -> Vec<CustomerState> {
        let bucket = |hash| read::bucket(&*self.shard, hash).expect("a readable record");
        self.hashes().into_iter().map(bucket).flat_map(|(bucket, _)| bucket.to_vec()).collect()
    }

    /// The customer that an identifier leads to.
    pub fn customer(&self, who: &Identifier) -> Option<CustomerState> {
        self.records()
            .into_iter()
            .find(|record| record.pointer().is_none() && record.customer.owns(who))
    }

    /// Reads the history of all of a customer's records.
    pub fn read_past(
        &self,
        record: &CustomerState,
        request: stored::PastRequest,
    ) -> stored::PastPage {
        let read = async {
            let until = Instant::now() + DEADLINE;
            read_customer_history(&*self.records, WORKSPACE, &record.customer, request, until).await
        };
        self.runtime.block_on(read).expect("readable history")
    }

    /// All decisions in order, decoded from history.
    pub fn decisions(&self) -> Vec<Decision> {
        let hashes = self.hashes().into_iter();
        let mut all = Vec::from_iter(hashes.flat_map(|hash| self.records.decisions(hash)));
        all.sort_by_key(|decision| decision.id);
        all
    }

    pub fn timelines(&self) -> Timelines {
        let mut all = Timelines::new();
        for decision in self.decisions() {
            for part in decision.parts.iter().filter(|part| !part.events.is_empty()) {
                all.entry(decision.execution_id(part).to_string())
                    .or_default()
                    .extend_from_slice(&part.events);
            }
        }
        all
    }

    /// Runs a future, and then the shard until it is idle.
    pub fn run<T>(&self, future: impl Future<Output = T>) -> T {
        self.runtime.block_on(async {
            let result = future.await;
            let mut naps = 0;
            loop {
                let before = self.applied();
                tokio::time::sleep(QUIET_PERIOD).await;
                if self.is_swept() && self.next_due().is_none_or(|due| due > self.now()) {
                    return result;
                }
                if self.applied() == before {
                    naps += 1;
                    assert!(
                        naps < 10,
                        "the shard is stuck at {}: {:?}",
                        self.now(),
                        self.records()
                    );
                    tokio::time::advance(LONGEST_SLEEP).await;
                }
            }
        })
    }

    fn router(&self) -> Router<'_> {
        Router::new(&*self.records, WORKSPACE, Instant::now() + DEADLINE)
    }

    fn applied(&self) -> u64 {
        self.shard.context.state.lock().applied
    }

    fn hashes(&self) -> Vec<u64> {
        let state = self.shard.context.state.lock();
        let buckets = state.buckets.iter_from(Bound::Unbounded);
        buckets.map(|(hash, _)| *hash).collect()
    }

    fn is_swept(&self) -> bool {
        let view = self.shard.view();
        let space = view.workspace_or_empty(WORKSPACE);
        let counted = results::progress(&self.shard.context, WORKSPACE, &space.results);
        if !counted.is_revenue_counted || !counted.uncounted_goals.is_empty() {
            return false;
        }

        let audiences = &space.audiences;
        let sweeps = &self.shard.context.state.lock().audiences;
        audiences.is_empty() || sweeps.is_swept(WORKSPACE, audiences.fingerprint())
    }

    /// When the shard next has something to do, apart from actions.
    fn next_due(&self) -> Option<Time> {
        let view = self.shard.view();
        let space = view.workspace_or_empty(WORKSPACE);
        let due = |record: &CustomerState| {
            let runs = record.executions.iter();
            let ready =
                runs.filter(|e| !e.awaits_quiet_change(space, &record.customer, self.now()));
            if record.linking.has_unfinished_steps()
                || ready.clone().any(|e| needs_queue_release(e))
            {
                return Some(self.now());
            }
            ready.filter_map(|e| next_wake_up_time(e)).chain(record.customer.audiences.due()).min()
        };
        self.records().iter().filter_map(due).min()
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        self.stop.cancel();
        self.runtime.block_on(self.host.close());
    }
}
