//! An operator who starts, pauses, resumes and cancels batches in the workspace whose customers are
//! being merged. The engine's real coordinator and runners carry them out, and
//! [`crate::invariants::simulation::batches`] checks the result.

use super::journey::JOURNEY;
use super::merges::WORKSPACE;
use super::replica::{EPOCH, SharedSimulationState};
use crate::invariants::simulation::batches::{self as invariants, ObservedBatch};
use crate::invariants::simulation::merges::History;
use crate::simulation::{CALL_TIMEOUT, STEP_MICROS, Simulation};
use futures::future::BoxFuture;
use sojourn_cluster::runtime::Rng;
use sojourn_cluster::sim::Dice;
use sojourn_cluster::{GroupId, NodeId};
use sojourn_engine::batch::coordinator::{self, BatchUpdateFn, Cluster};
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::catalog::batches::{BatchControl, has_ended};
use sojourn_engine::owner::Shard;
use sojourn_engine::owner::batches;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{BatchAnswer, BatchRequest, CatalogBatch, batch_request::Step};
use sojourn_proto::v1::batch_operation::{self, Operation};
use sojourn_proto::v1::{self, BatchOutcome, BatchState};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::Instant;

/// The maximum number of unfinished batches.
const MAX_UNFINISHED_BATCHES: usize = 4;
/// The pause between two rounds of a coordinator.
const COORDINATOR_INTERVAL: Duration = Duration::from_millis(40);

pub struct Operator {
    dice: Dice,
    /// The node that runs the newest batch coordinator, and that node's incarnation.
    coordinator: Option<(NodeId, Option<u64>)>,
    /// Incremented for each new coordinator. A superseded one finishes its current round, so two
    /// can overlap.
    generation: Arc<AtomicU64>,
    /// The executions that were active when each batch was started.
    active: BTreeMap<u64, BTreeSet<ExecutionId>>,
}

impl Operator {
    /// Uses a separate random generator, so that this workload does not consume the rest of the
    /// simulation's random numbers.
    pub fn new(seed: u64) -> Operator {
        Operator {
            dice: Dice::new(seed ^ super::OPERATOR_SEED_SALT.rotate_left(41)),
            coordinator: None,
            generation: Arc::default(),
            active: BTreeMap::new(),
        }
    }

    /// Picks a random batch operation. Most are not idempotent, so that applying one twice is
    /// visible to the checker.
    fn operation(&mut self, live: u32) -> Operation {
        let move_to = |stage: &str| {
            Operation::Override(batch_operation::Override {
                to: stage.to_owned(),
                run_actions: false,
            })
        };
        match self.dice.below(12) {
            0 => Operation::Hold(Default::default()),
            1 => Operation::Resume(Default::default()),
            2 => Operation::Stop(Default::default()),
            3 | 4 => Operation::Signal(batch_operation::Signal {
                r#type: "app.back".to_owned(),
                data: String::new(),
            }),
            5 | 6 if live > 1 => Operation::Migrate(v1::Migration {
                from_version: live - 1,
                to_version: live,
                ..Default::default()
            }),
            7 => move_to("called"),
            _ => move_to("open"),
        }
    }

    fn batch(&mut self, number: u64, live: u32) -> CatalogBatch {
        let operation = Some(self.operation(live));
        let stage = self.dice.once_in(3).then(|| "late".to_owned());
        CatalogBatch {
            number,
            workspace: WORKSPACE.to_owned(),
            actor: "operator".to_owned(),
            reason: "simulation".to_owned(),
            operation: Some(v1::BatchOperation { operation }),
            filter: Some(v1::ExecutionFilter {
                journeys: vec![JOURNEY.to_owned()],
                stages: stage.into_iter().collect(),
                ..Default::default()
            }),
            rate: [5, 15, 1_000][self.dice.below(3) as usize],
            state: BatchState::Listing.into(),
            ..CatalogBatch::default()
        }
    }
}

fn control(common: &SharedSimulationState, number: u64, control: BatchControl) -> bool {
    common.catalog.change(|state| {
        let batch = state.batches.get(number);
        batch
            .and_then(|batch| control.apply(batch, Time(EPOCH)).ok().flatten())
            .map(|batch| state.batches.put(batch))
            .is_some()
    })
}

impl Simulation {
    /// Keeps a coordinator running and, until the faults end, sometimes starts or changes a batch.
    pub(in crate::simulation) fn batches_step(&mut self) {
        let is_on = self.plan.batches > 0 && self.plan.merges > 0;
        let Some(common) = self.common.clone().filter(|_| is_on) else {
            return;
        };
        self.keep_coordinator(&common);

        let state = common.catalog.state();
        let unfinished: Vec<&CatalogBatch> =
            state.batches.all().filter(|batch| !has_ended(batch)).collect();
        let is_calm = self.now >= self.plan.fault_phase * 1_000;
        let dice = &mut self.batching.dice;
        for batch in &unfinished {
            let is_paused = batch.state() == BatchState::Paused;
            let drawn = dice.below(3_000);
            let (change, name) = match drawn {
                _ if is_paused && (is_calm || drawn < 45) => {
                    (BatchControl::Resume(0), "batch resumed")
                }
                0 if !is_calm => (BatchControl::Cancel, "batch cancelled"),
                1..=3 if !is_calm => (BatchControl::Pause, "batch paused"),
                _ => continue,
            };
            if control(&common, batch.number, change) {
                *self.faults.entry(name).or_default() += 1;
            }
        }

        let is_due = dice.below(self.plan.batches * 1_000) < STEP_MICROS;
        if is_due && !is_calm && unfinished.len() < MAX_UNFINISHED_BATCHES {
            let live = common.catalog.live_at(state.position) as u32;
            let batch = self.batching.batch(state.batches.last_number() + 1, live);
            let active = self.active_executions();
            self.batching.active.insert(batch.number, active);
            common.catalog.change(|state| {
                state.batches.put(batch);
                true
            });
            self.count("batch started");
        }
    }

    /// Starts a new coordinator if the current one's node has crashed or is paused. A paused
    /// coordinator later resumes, and briefly runs concurrently with its successor.
    fn keep_coordinator(&mut self, common: &SharedSimulationState) {
        let works = |id: NodeId| {
            let node = self.nodes.get(&id)?;
            (node.is_running() && node.paused_until.is_none()).then_some(node)
        };
        let operator = &mut self.batching;
        if let Some((id, life)) = operator.coordinator
            && works(id).is_some_and(|node| node.incarnation() == life)
        {
            return;
        }

        let Some(node) = works(1 + operator.dice.below(self.plan.nodes)) else {
            return;
        };

        operator.coordinator = Some((node.id, node.incarnation()));
        let own = operator.generation.fetch_add(1, Ordering::Relaxed) + 1;
        for lists in [true, false] {
            let common = common.clone();
            let generation = operator.generation.clone();
            node.spawn(async move {
                while generation.load(Ordering::Relaxed) == own {
                    if lists {
                        coordinator::build_batch_lists(&common).await;
                    } else {
                        coordinator::finish_completed_batches(&common).await;
                    }
                    tokio::time::sleep(COORDINATOR_INTERVAL).await;
                }
            });
        }
    }

    fn owned_shards(&self) -> Vec<Arc<Shard>> {
        self.groups.iter().filter_map(|g| self.owned_shard(*g)).collect()
    }

    fn active_executions(&self) -> BTreeSet<ExecutionId> {
        let mut active = BTreeSet::new();
        for shard in self.owned_shards() {
            let state = shard.context.state.lock();
            let slots = state.buckets.iter();
            for bucket in slots.filter_map(|(_, slot)| slot.open().ok().flatten()) {
                let executions = bucket
                    .iter()
                    .filter(|record| record.workspace == WORKSPACE)
                    .flat_map(|record| &record.executions);
                active.extend(executions.filter(|e| !e.is_ended()).map(|e| e.id(WORKSPACE)));
            }
        }
        active
    }

    /// The batches that have not ended.
    pub(super) fn unfinished_batches(&self, common: &SharedSimulationState) -> Vec<String> {
        let state = common.catalog.state();
        state
            .batches
            .all()
            .filter(|batch| !has_ended(batch))
            .map(|b| format!("batch {} is still {:?} {}", b.number, b.state(), b.note))
            .collect()
    }

    /// Returns the violations of the batch invariants. Call this only after all batches have ended.
    pub(super) fn batch_violations(&mut self, history: &History) -> Vec<String> {
        let Some(common) = self.common.clone() else {
            return Vec::new();
        };
        let state = common.catalog.state();
        let mut broken = Vec::new();
        for batch in state.batches.all() {
            let at =
                |position| Some(common.catalog.view(position)?.batches.get(batch.number)?.clone());
            let records: Vec<Option<CatalogBatch>> = (0..=state.position).map(at).collect();
            let mut results = Vec::new();
            for shard in self.owned_shards().iter().filter(|_| batch.total.is_some()) {
                let list = shard
                    .context
                    .state
                    .lock()
                    .batches
                    .get(batch.number)
                    .cloned()
                    .unwrap_or_default();
                let entries = list.entries(0).enumerate();
                results
                    .extend(entries.map(|(index, entry)| (entry.execution, list.result(index).0)));
            }

            let done = results.iter().filter(|r| r.1 == BatchOutcome::Done).count();
            *self.faults.entry("changed by a batch").or_default() += done as u64;
            let observed = ObservedBatch {
                batch: batch.clone(),
                records,
                active: self.batching.active.remove(&batch.number).unwrap_or_default(),
                results,
            };
            broken.extend(invariants::check(&observed, history));
        }
        broken
    }
}

impl Cluster for SharedSimulationState {
    fn shards(&self) -> u16 {
        self.shards as u16
    }

    fn now(&self) -> Time {
        Time(EPOCH)
    }

    fn catalog(&self) -> Arc<CatalogState> {
        self.catalog.state()
    }

    fn ask(
        &self,
        request: BatchRequest,
        _: Duration,
    ) -> BoxFuture<'_, Result<BatchAnswer, String>> {
        let group = GroupId(u64::from(request.shard) + 1);
        // Never duplicate the request that pauses merges. A copy that arrived after the resume
        // would block merges for most of the simulation.
        let may_repeat = !matches!(request.step, Some(Step::Pause(_)));
        let handle = move |shard: Arc<Shard>| {
            let request = request.clone();
            async move {
                let until = Instant::now() + CALL_TIMEOUT;
                shard.group.read_index(until).await.ok()?;
                Some(
                    batches::handle_batch_request(&shard, &request, &Semaphore::new(1), until)
                        .await,
                )
            }
        };

        Box::pin(async move {
            // Retry a request that got no response, as a real node does.
            for _ in 0..3 {
                let until = Instant::now() + CALL_TIMEOUT;
                let call = self.exchange.call(group, may_repeat, until, handle.clone());
                if let Some(answer) = call.await {
                    return answer;
                }
            }
            Err("no response".to_owned())
        })
    }

    fn update<'a>(&'a self, update: BatchUpdateFn<'a>) -> BoxFuture<'a, Result<bool, String>> {
        Box::pin(async move {
            tokio::time::sleep(Duration::from_millis(Rng.draw() % 20)).await;
            let has_changed = self.catalog.change(|state| {
                let batch = update(state);
                batch.map(|batch| state.batches.put(batch)).is_some()
            });
            if !self.calm.load(Ordering::Relaxed) && Rng.draw().is_multiple_of(15) {
                Err("the outcome is unknown".to_owned())
            } else {
                Ok(has_changed)
            }
        })
    }
}
