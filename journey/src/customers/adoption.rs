//! Moves one customer's runs and executions to another when the two are merged.
//!
//! Both customers may have a run 1 of the same journey. An adopted run therefore gets the next free
//! number at its new customer, and its [`Origin`] preserves its ID and idempotency keys.

mod past;
mod settle;
mod survivor;

pub use past::{Milestone, RunHistory};
pub use settle::decide_merge_events;
pub use survivor::RunPosition;

use crate::customers::activity::Activity;
use crate::customers::audience::is_recent;
use crate::customers::customer::{Customer, Run};
use crate::customers::early::EarlyFact;
use crate::customers::plan::Catalog;
use crate::data::identifier::{ExecutionId, Origin};
use crate::data::signal::{IMPORTED, Identifier};
use crate::data::time::Time;
use crate::executions::decide::Moment;
use crate::executions::execution::Execution;
use crate::language::action_kind::Destination;
use crate::linking::{Link, LinkCause};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use survivor::CompetingRuns;

/// The parameters for merging two customer records.
#[derive(Clone, Debug)]
pub struct MergeParameters<'a> {
    pub workspace: &'a str,
    /// The link from the absorbed customer's key to the surviving customer's key.
    pub link: Link,
    /// The cluster's feature level.
    pub level: u32,
    /// The time of the imported row that causes the merge, if one does.
    pub history: Option<Time>,
    /// An identifier of the customer whose addresses win, if an operator or an application has
    /// chosen one.
    pub target: Option<&'a Identifier>,
    /// The positions of both customers' unsettled runs: the active ones, and those whose actions
    /// are waiting or have failed.
    pub positions: &'a [RunPosition],
}

impl MergeParameters<'_> {
    /// The moment of the merge's events: the imported row's time, or else the time of linking. The
    /// event time of a live signal that causes the merge is ignored.
    pub fn moment(&self) -> Moment {
        let MergeParameters { level, history, .. } = *self;
        let at = self.link.at;
        let moment = history.map_or(Moment::now(at), |time| Moment::replay(time, at));
        Moment { level, ..moment }
    }

    /// Whether journeys get no notice of the audience changes that the merge causes. `occurred` is
    /// the event time of the signal behind the merge.
    pub fn is_quiet(&self, occurred: Option<Time>) -> bool {
        !matches!(&self.link.cause, LinkCause::Signal { kind, .. } if kind != IMPORTED)
            || self.history.is_some()
            || occurred.is_some_and(|time| !is_recent(time, self.link.at))
    }
}

/// The result of joining two customer records, from which [`decide_merge_events`] decides the
/// executions' events.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MergedRuns {
    /// The other customer's executions, with their new run numbers.
    pub executions: Vec<Arc<Execution>>,
    /// The active runs that the merge ends.
    pub superseded: Vec<SupersededRun>,
    /// The names of the attributes and early facts that were dropped because the merged record is
    /// full.
    pub left_out: Vec<String>,
    /// The other customer's executions that have an attempt in flight, for the caller to fill in.
    pub in_flight: Vec<ExecutionId>,
    workspace: String,
    /// The goals that either customer has reached, by journey and instance.
    milestones: BTreeMap<(String, Option<String>), Vec<Milestone>>,
    /// The activity of the customer whose key remains, before the merge.
    into: Activity,
    /// The activity of the customer whose key is given up.
    from: Activity,
    /// The executions taken over from the customer whose key is given up.
    adopted: Vec<ExecutionId>,
    /// The type of the signal that causes the merge, if one does.
    cause: Option<String>,
}

/// An active run that ends with the outcome `merged`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SupersededRun {
    pub journey: String,
    pub instance: Option<String>,
    /// The run that ends.
    pub ends: ExecutionId,
    /// The run of the same journey and instance that survives the merge, if any.
    pub continues: Option<ExecutionId>,
    /// True if the run lost to `continues`; false if it ends because the other customer has already
    /// finished the journey.
    pub is_rival: bool,
}

/// A journey and an instance key.
type JourneyInstance<'a> = (&'a str, Option<&'a str>);

impl Execution {
    /// The execution's ID, which a merge does not change.
    pub fn id(&self, workspace: &str) -> ExecutionId {
        let (key, run) = Origin::key_and_run(self.origin.as_deref(), &self.customer, self.run);
        ExecutionId::new(workspace, key, &self.journey, self.instance.as_deref(), run)
    }

    /// The run number in the execution's ID.
    pub fn public_run_number(&self) -> u32 {
        self.origin.as_ref().map_or(self.run, |origin| origin.run)
    }

    fn journey_instance(&self) -> JourneyInstance<'_> {
        (&self.journey, self.instance.as_deref())
    }
}

impl Run {
    /// The ID of the run's execution. `key` is the key of the customer whose record lists the run.
    pub fn id(&self, workspace: &str, key: &Identifier) -> ExecutionId {
        let (key, run) = Origin::key_and_run(self.origin.as_deref(), key, self.run);
        ExecutionId::new(workspace, key, &self.journey, self.instance.as_deref(), run)
    }

    /// The run number in the execution's ID.
    pub fn public_run_number(&self) -> u32 {
        self.origin.as_ref().map_or(self.run, |origin| origin.run)
    }

    fn journey_instance(&self) -> JourneyInstance<'_> {
        (&self.journey, self.instance.as_deref())
    }
}

impl Customer {
    /// The highest run number that this customer has ever used.
    pub fn highest_run(&self) -> u32 {
        let numbers = self.runs.iter().map(|run| run.run);
        let archived = self.broadcasts.iter().map(|archive| archive.highest_run);
        numbers.chain(archived).fold(self.forgotten, u32::max)
    }

    fn last_run(&self, slot: JourneyInstance<'_>) -> Option<&Run> {
        self.runs.iter().filter(|run| run.journey_instance() == slot).max_by_key(|run| run.run)
    }

    /// Makes run `id` the latest of its journey and instance by dropping those with higher numbers,
    /// and gives it `past`, the combined history of both customers.
    fn make_run_latest(&mut self, workspace: &str, id: Option<ExecutionId>, past: RunHistory) {
        let key = &self.key;
        let Some(latest) = self.runs.iter_mut().find(|run| Some(run.id(workspace, key)) == id)
        else {
            return;
        };
        let lapsed = latest.past.lapsed;
        latest.past = RunHistory { lapsed, ..past };
        let latest = latest.clone();
        self.runs.retain(|run| {
            run.journey_instance() != latest.journey_instance() || run.run <= latest.run
        });
    }

    fn last_run_number(&self, fact: &EarlyFact) -> u32 {
        let last = self.last_run((&fact.journey, fact.instance.as_deref()));
        last.map_or(0, |run| run.run)
    }

    /// Whether a fact kept for `lookback` can still be used, because no run of its journey and
    /// instance has started since it arrived.
    fn can_use_early_fact(&self, fact: &EarlyFact) -> bool {
        fact.after == self.last_run_number(fact)
    }
}

/// Merges `from` into `into`. `executions` are those of `from` that are active or still have
/// pending or failed actions.
pub fn merge_customer_runs(
    catalog: &dyn Catalog,
    into: &mut Customer,
    from: &Customer,
    executions: &[Arc<Execution>],
    merge: &MergeParameters<'_>,
) -> MergedRuns {
    let before = into.clone();
    let sides =
        [&*into, from].map(|side| side.early.iter().filter(|fact| side.can_use_early_fact(fact)));
    let awaited: Vec<EarlyFact> = sides.into_iter().flatten().cloned().collect();

    let mut adoption = MergedRuns {
        left_out: into.absorb(from, merge.link.clone()),
        workspace: merge.workspace.to_owned(),
        into: before.activity.clone(),
        from: from.activity.clone(),
        adopted: executions.iter().map(|e| e.id(merge.workspace)).collect(),
        cause: match &merge.link.cause {
            LinkCause::Signal { kind, .. } => Some(kind.clone()),
            _ => None,
        },
        ..MergedRuns::default()
    };

    let mut sides = [&before, from].into_iter();
    let target = merge.target.and_then(|target| sides.find(|side| side.owns(target)));
    match (target, &merge.link.cause) {
        (Some(kept), LinkCause::Signal { .. }) => into.prefer_addresses_of(kept),
        _ => into.choose_addresses_after_merge(from, target, merge.link.at),
    }

    into.merge_consent_basis([&before, from]);
    into.merge_tracking_answers([&before, from], merge.level);
    if let Some(theirs) = &from.broadcasts {
        Arc::make_mut(into.broadcasts.get_or_insert_default()).absorb(theirs);
    }

    let slots: BTreeSet<JourneyInstance<'_>> = from
        .runs
        .iter()
        .map(Run::journey_instance)
        .chain(executions.iter().map(|e| e.journey_instance()))
        .collect();
    let mut reserved = into.forgotten;
    for slot in slots {
        let ours = into.last_run(slot).map_or(0, |run| run.run);

        let contest = CompetingRuns::new(catalog, merge, [&before, from], |run| {
            run.journey_instance() == slot
        });
        let verdict = contest.verdict();
        let survivor = verdict.as_ref().and_then(|verdict| verdict.survivor);
        let mut runs = before.runs.iter().chain(&from.runs);
        let all_continue =
            verdict.is_none() && runs.any(|r| r.journey_instance() == slot && r.is_active());

        // Re-entry rules and lookups by customer use the run with the highest number, so choose
        // which run that will be.
        let latest = survivor.or(contest.last_ended().filter(|_| !all_continue));
        let is_listed =
            |run: &Run| run.is_active() || Some(run.id(merge.workspace, &from.key)) == latest;
        let adopted = adopt_instance_runs(into, from, executions, slot, is_listed, &mut adoption);
        let highest = ours.max(adopted);

        let runs = before.runs.iter().chain(&from.runs);
        let mut past =
            RunHistory::inherited_from(runs.filter(|run| run.journey_instance() == slot));
        if let Some(verdict) = verdict {
            let ended = verdict.ended.into_iter().map(|(ends, is_rival)| SupersededRun {
                journey: slot.0.to_owned(),
                instance: slot.1.map(str::to_owned),
                ends,
                continues: survivor,
                is_rival,
            });
            adoption.superseded.extend(ended);
            let key = (slot.0.to_owned(), slot.1.map(str::to_owned));
            adoption.milestones.insert(key, past.milestones.clone());
        }

        past.settled = contest.last_finished_at();
        into.make_run_latest(merge.workspace, latest, past);

        // Reserve the numbers of runs that the record no longer lists, so that they are never
        // reused.
        if into.last_run(slot).map_or(0, |run| run.run) < highest {
            reserved = reserved.max(highest);
        }
    }

    // Reports on a goal skip the history of a record that can never have entered its journey.
    if merge.link.inherits_forgotten_runs {
        reserved = reserved.max(from.forgotten);
    }
    into.forgotten = reserved;
    into.forget_excess_runs();

    retain_early_facts(into, &awaited);
    adoption
}

/// Keeps the early facts that either customer still awaited, unless a run has started since.
fn retain_early_facts(into: &mut Customer, awaited: &[EarlyFact]) {
    let mut early = std::mem::take(&mut into.early);
    early.retain_mut(|fact| {
        let last = into.last_run((&fact.journey, fact.instance.as_deref()));
        let is_spent = last.is_some_and(|run| run.started > fact.occurred && run.run != fact.after);
        let counts = awaited.contains(fact) && !is_spent;
        fact.after = into.last_run_number(fact);
        counts
    });
    into.early = early;
}

/// Moves `from`'s runs of one journey and instance to `into`, and renumbers them. Returns the
/// highest new run number, or 0 if no run moved.
fn adopt_instance_runs(
    into: &mut Customer,
    from: &Customer,
    executions: &[Arc<Execution>],
    slot: JourneyInstance<'_>,
    is_listed: impl Fn(&Run) -> bool,
    adoption: &mut MergedRuns,
) -> u32 {
    let listed: Vec<&Run> = from
        .runs
        .iter()
        .filter(|run| run.journey_instance() == slot)
        .filter(|run| is_listed(run))
        .collect();
    let moving = executions.iter().filter(|e| e.journey_instance() == slot);
    let numbers: BTreeSet<u32> =
        listed.iter().map(|run| run.run).chain(moving.clone().map(|e| e.run)).collect();

    let before = into.last_run(slot).map_or(0, |run| run.run);
    let archive =
        crate::customers::broadcast::broadcast_of_journey(slot.0).and(into.broadcasts.as_ref());
    let archived = archive.map_or(0, |archive| archive.highest_run);
    let before = before.max(into.forgotten).max(archived);
    let mut highest = 0;
    for number in numbers {
        highest = highest.max(before).saturating_add(1);
        let origin = |known: &Option<Box<Origin>>| {
            let (key, run) = Origin::key_and_run(known.as_deref(), &from.key, number);
            let key = key.clone();
            Some(Box::new(Origin { key, run }))
        };
        if let Some(run) = listed.iter().find(|run| run.run == number) {
            into.runs.push(Run { run: highest, origin: origin(&run.origin), ..(*run).clone() });
        }
        if let Some(execution) = moving.clone().find(|e| e.run == number) {
            let mut moved = Execution {
                customer: into.key.clone(),
                run: highest,
                origin: origin(&execution.origin),
                ..(**execution).clone()
            };
            pin_recipients(&mut moved, &from.key);
            adoption.executions.push(Arc::new(moved));
        }
    }
    highest
}

/// Addresses the pending `signal` actions that have no recipient to the customer's old key. If an
/// earlier attempt was delivered, its receipt is under that key, so the retry is recognised as a
/// duplicate.
fn pin_recipients(execution: &mut Execution, key: &Identifier) {
    let owed = execution.owed.iter_mut().map(|owed| &mut owed.action);
    for action in
        owed.filter(|a| a.kind.has_destination(Destination::Journeys) && a.to.trim().is_empty())
    {
        action.to = format!("{}={}", key.name, key.value);
    }
}
