//! Merges lose nothing and duplicate nothing: no signal, execution, event or opt-out.

use sojourn_engine::linking::audit;
use sojourn_engine::shard::decision::Decision;
use sojourn_engine::shard::replica::customer::CustomerState;
use sojourn_journey::customers::contact::consent;
use sojourn_journey::data::identifier::{ExecutionId, customer_hash};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::event::{Event, EventKind};
use sojourn_journey::executions::execution::Status;
use sojourn_journey::reports::tally::Tally;
use sojourn_proto::stored::cause::Cause;
use std::collections::{BTreeMap, BTreeSet};

/// A signal that has a receipt.
#[derive(Clone, Debug)]
pub struct AcknowledgedSignal {
    pub id: String,
    /// The signal's highest-priority identifier.
    pub strongest: Identifier,
    /// Whether it unsubscribes its customer.
    pub opts_out: bool,
}

/// One workspace's data from all shards.
#[derive(Default)]
pub struct History {
    pub records: Vec<CustomerState>,
    pub decisions: Vec<Decision>,
    /// The journey counters, summed over all shards.
    pub counters: Tally,
}

impl History {
    /// Follows `next` from a record to the end of the chain; `None` if a record is missing or the
    /// chain is a loop.
    fn follow<'a>(
        &'a self,
        start: impl Fn(&CustomerState) -> bool,
        next: impl Fn(&'a CustomerState) -> Option<&'a Identifier>,
    ) -> Option<&'a CustomerState> {
        let mut record = self.records.iter().find(|record| start(record))?;
        for _ in 0..self.records.len() {
            let Some(key) = next(record) else {
                return Some(record);
            };
            record = self.records.iter().find(|r| r.customer.key == *key)?;
        }
        None
    }

    fn customer_of(&self, identifier: &Identifier) -> Option<&CustomerState> {
        self.follow(|r| r.customer.key == *identifier, CustomerState::pointer)
    }
}

/// Returns the violations. The signals in `repeatable` may be processed twice, because after an
/// unlink a resend can reach a different customer.
pub fn check(
    history: &History,
    acknowledged: &[AcknowledgedSignal],
    repeatable: &BTreeSet<String>,
) -> Vec<String> {
    let mut broken = audit::disagreements(&history.records);
    check_signals(history, acknowledged, repeatable, &mut broken);
    check_executions(history, &mut broken);
    for claim in history.decisions.iter().filter(|d| d.is_claim()) {
        if claim.previous.is_some() {
            let key = &claim.customer;
            broken.push(format!("{key} was claimed although it had a record"));
        }
    }
    for key in history.records.iter().map(|record| &record.customer.key) {
        if !history.customer_of(key).is_some_and(|end| end.customer.owns(key)) {
            broken.push(format!("{key} does not lead to a customer who owns it"));
        }
    }
    broken
}

fn check_signals(
    history: &History,
    acknowledged: &[AcknowledgedSignal],
    repeatable: &BTreeSet<String>,
    broken: &mut Vec<String>,
) {
    let mut decided: BTreeMap<&str, Vec<&Identifier>> = BTreeMap::new();
    for decision in &history.decisions {
        // A batch sends a signal with the same ID to each customer.
        if let Cause::Signal(signal) = &decision.cause
            && signal.source != sojourn_engine::batch::selection::BATCH_SIGNAL_SOURCE
        {
            decided.entry(&signal.id).or_default().push(&decision.customer);
        }
    }

    for (id, at) in &decided {
        if at.len() > 1 && !repeatable.contains(*id) {
            broken.push(format!("signal {id} was decided more than once, at {at:?}"));
        }
    }

    for AcknowledgedSignal { id, strongest, opts_out } in acknowledged {
        if !decided.contains_key(id.as_str()) {
            broken.push(format!("signal {id} was acknowledged but is in no timeline"));
        }
        let customer = history.customer_of(strongest).map(|end| &*end.customer);
        if *opts_out && customer.and_then(consent::unsubscribed_at).is_none() {
            broken.push(format!("the opt-out of {strongest} in signal {id} was lost"));
        }
    }
}

fn check_executions(history: &History, broken: &mut Vec<String>) {
    let mut timelines: BTreeMap<ExecutionId, Vec<&Event>> = BTreeMap::new();
    for decision in &history.decisions {
        for part in decision.parts.iter().filter(|part| !part.events.is_empty()) {
            let timeline = timelines.entry(decision.execution_id(part)).or_default();
            timeline.extend(&part.events);
        }
    }

    let mut in_stages = 0;
    for (id, mut events) in timelines {
        events.sort_by_key(|event| event.number);
        if !events.iter().map(|event| event.number).eq(0..events.len() as u64) {
            broken.push(format!("execution {id} lacks events, or was decided in two places"));
        }
        if !events.is_sorted_by_key(|event| event.at) {
            broken.push(format!("the time of execution {id} went backwards"));
        }

        let ended = events.iter().find_map(|event| match event.what {
            EventKind::Ended { status, .. } => Some(status),
            _ => None,
        });
        in_stages += u64::from(matches!(ended, None | Some(Status::Completed)));
        let is_home = |record: &&CustomerState| record.execution_by_id(id).is_some();
        let homes = history.records.iter().filter(is_home).count();
        let began = |r: &CustomerState| customer_hash(&r.workspace, &r.customer.key) == id.customer;
        let found = history.follow(began, |record| record.linking.moved_to(id));
        if homes > 1 || (ended.is_none() && found.filter(is_home).is_none()) {
            broken.push(format!("execution {id} has {homes} homes, or its ID does not lead to it"));
        }
    }

    let stages = history.counters.0.values().flat_map(|journey| journey.stages.values());
    let counted: u64 = stages.map(|stage| stage.here).sum();
    if counted != in_stages {
        broken.push(format!("{in_stages} executions are in stages, but {counted} are counted"));
    }

    for record in &history.records {
        let active = record.executions.iter().filter(|e| !e.is_ended()).count();
        let listed = record.customer.runs.iter().filter(|run| run.is_active()).count();
        if active > 1 || active != listed {
            let key = &record.customer.key;
            broken.push(format!(
                "{key} has {active} active executions of one journey, and lists {listed}"
            ));
        }
    }
}
