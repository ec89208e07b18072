//! **Batches apply exactly once.** A batch selects each matching execution once, and none that
//! started after the selection. It changes each at most once, only while the batch is running, and
//! reports exactly the changes that it made.

use super::merges::History;
use sojourn_engine::catalog::batches::operation;
use sojourn_engine::shard::decision::Decision;
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_journey::executions::event::EventKind;
use sojourn_proto::stored::{CatalogBatch, cause::Cause};
use sojourn_proto::v1::batch_operation::Operation;
use sojourn_proto::v1::{BatchOutcome, BatchState};
use std::collections::{BTreeMap, BTreeSet};

/// A batch that has ended.
pub struct ObservedBatch {
    /// The batch's final record in the catalog.
    pub batch: CatalogBatch,
    /// The batch's record at each catalog position, or `None` before it was created.
    pub records: Vec<Option<CatalogBatch>>,
    /// The executions that were active when the batch was started.
    pub active: BTreeSet<ExecutionId>,
    /// The selected executions of all shards, with their outcomes.
    pub results: Vec<(ExecutionId, BatchOutcome)>,
}

pub fn check(observed: &ObservedBatch, history: &History) -> Vec<String> {
    let mut broken = Vec::new();
    check_listing(observed, history, &mut broken);
    check_counts(observed, &mut broken);
    check_changes(observed, history, &mut broken);
    let number = observed.batch.number;
    broken.into_iter().map(|what| format!("batch {number}: {what}")).collect()
}

fn check_listing(observed: &ObservedBatch, history: &History, broken: &mut Vec<String>) {
    let mut listed = BTreeSet::new();
    for (id, _) in &observed.results {
        if !listed.insert(*id) {
            broken.push(format!("execution {id} is listed twice"));
        }
    }

    let mut records = observed.records.iter();
    let is_listed = |record: &CatalogBatch| record.total.is_some();
    let Some(listed_at) = records.position(|record| record.as_ref().is_some_and(is_listed)) else {
        return;
    };

    let mut started = BTreeSet::new();
    let mut ended = BTreeSet::new();
    let decisions = history.decisions.iter();
    for decision in decisions.filter(|decision| decision.catalog < listed_at as u64) {
        for part in &decision.parts {
            for event in &part.events {
                match event.what {
                    EventKind::Started { .. } => started.insert(decision.execution_id(part)),
                    EventKind::Ended { .. } => ended.insert(decision.execution_id(part)),
                    _ => false,
                };
            }
        }
    }

    for id in listed.difference(&started) {
        broken.push(format!("execution {id} is listed, but started later"));
    }
    let filter = observed.batch.filter.as_ref();
    let selects_all = filter.is_none_or(|filter| filter.stages.is_empty())
        && !matches!(operation(&observed.batch), Some(Operation::Migrate(_)));
    for id in observed.active.difference(&ended) {
        if selects_all && !listed.contains(id) {
            broken.push(format!("execution {id} matched throughout, but is not listed"));
        }
    }
}

fn check_counts(ObservedBatch { batch, results, .. }: &ObservedBatch, broken: &mut Vec<String>) {
    use BatchOutcome::{Cancelled, Done, Refused, Skipped};
    let count = |outcome| results.iter().filter(|r| r.1 == outcome).count() as u64;
    let found = [Done, Skipped, Refused, Cancelled].map(count);
    let counts = batch.counts.unwrap_or_default();
    let reported = [counts.done, counts.skipped, counts.refused, counts.cancelled];
    let total = batch.total();
    if found != reported || found.iter().sum::<u64>() != total || results.len() as u64 != total {
        broken.push(format!(
            "it reports {reported:?} of {total}, but its lists have {found:?} of {}",
            results.len()
        ));
    }
    if batch.state() == BatchState::Completed && counts.cancelled > 0 {
        broken.push("it completed, but has cancelled executions".to_owned());
    }
}

fn check_changes(observed: &ObservedBatch, history: &History, broken: &mut Vec<String>) {
    let name = format!("batch/{}", observed.batch.number);
    let prefix = format!("{name}/");
    let is_own = |decision: &&Decision| match &decision.cause {
        Cause::Signal(signal) => signal.id == name,
        Cause::Command(command) => command.id.starts_with(&prefix) && !decision.parts.is_empty(),
        _ => false,
    };
    let own: Vec<&Decision> = history.decisions.iter().filter(is_own).collect();

    let operation = operation(&observed.batch);
    let mut changed: BTreeMap<ExecutionId, usize> = BTreeMap::new();
    for decision in &own {
        for part in decision.parts.iter().filter(|part| !part.events.is_empty()) {
            *changed.entry(decision.execution_id(part)).or_default() += 1;
        }
        // Migrations are exempt. One may read history after checking that the batch is running, so
        // its decision can carry a later catalog position, at which the batch has been paused or
        // cancelled.
        let record = observed.records.get(decision.catalog as usize);
        let state = record.and_then(Option::as_ref).map(CatalogBatch::state);
        if state != Some(BatchState::Running) && !matches!(operation, Some(Operation::Migrate(_))) {
            broken.push(format!("decision {} was made while it was {state:?}", decision.id));
        }
    }

    for (id, times) in changed.iter().filter(|(_, times)| **times > 1) {
        broken.push(format!("execution {id} was changed {times} times"));
    }
    let done: BTreeSet<ExecutionId> =
        observed.results.iter().filter(|r| r.1 == BatchOutcome::Done).map(|(id, _)| *id).collect();
    if done.len() != own.len() {
        broken.push(format!("{} are done, but it made {} decisions", done.len(), own.len()));
    }
    // Signal batches are exempt: a signal goes to the customer, so it may also change executions
    // that were not selected.
    if !matches!(operation, Some(Operation::Signal(_))) && !changed.keys().eq(&done) {
        let changed: BTreeSet<ExecutionId> = changed.into_keys().collect();
        for id in changed.symmetric_difference(&done) {
            broken.push(format!("the result of execution {id} is not what happened"));
        }
    }
}
