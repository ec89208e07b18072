//! Chooses which of two customers' runs of one journey and instance continues after a merge.

use super::MergeParameters;
use crate::customers::broadcast;
use crate::customers::customer::{Customer, Run};
use crate::customers::plan::Catalog;
use crate::data::identifier::ExecutionId;
use crate::data::time::Time;
use crate::executions::execution::{Execution, Status};
use crate::language::compiled::{CompiledJourney, Reentry};
use crate::language::lint::flow::next_stages;
use std::cmp::Ordering;
use std::collections::VecDeque;

/// How far an active run has got.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RunPosition {
    pub id: ExecutionId,
    pub stage: String,
    /// When the run entered its stage (processing time).
    pub since: Time,
    pub has_incident: bool,
    /// Whether it would still send a skipped message, which the other run may have sent already.
    pub awaits_address: bool,
}

impl RunPosition {
    pub fn from_execution(workspace: &str, execution: &Execution) -> RunPosition {
        RunPosition {
            id: execution.id(workspace),
            stage: execution.visit.stage.clone(),
            since: execution.visit.began.at,
            has_incident: execution.incident.is_some(),
            awaits_address: execution.awaits_address(),
        }
    }
}

/// Both customers' runs of one journey and instance, which compete to continue after the merge.
pub(super) struct CompetingRuns<'a> {
    catalog: &'a dyn Catalog,
    merge: &'a MergeParameters<'a>,
    runs: Vec<CandidateRun<'a>>,
}

#[derive(Clone, Copy)]
struct CandidateRun<'a> {
    run: &'a Run,
    id: ExecutionId,
    /// Whose run this is: 0 for the customer who keeps their key, 1 for the other.
    side: usize,
}

/// Which of the active runs continue and which end.
#[derive(Default)]
pub(super) struct SurvivorVerdict {
    /// The run that survives the merge; `None` if no run remains active.
    pub survivor: Option<ExecutionId>,
    /// The runs that end. The flag is true if the run lost to the survivor, and false if the other
    /// customer has already finished the journey.
    pub ended: Vec<(ExecutionId, bool)>,
}

impl<'a> CompetingRuns<'a> {
    pub(super) fn new(
        catalog: &'a dyn Catalog,
        merge: &'a MergeParameters<'a>,
        sides: [&'a Customer; 2],
        is_in_slot: impl Fn(&Run) -> bool,
    ) -> CompetingRuns<'a> {
        let mut runs = Vec::new();
        for (side, customer) in sides.into_iter().enumerate() {
            for run in customer.runs.iter().filter(|run| is_in_slot(run)) {
                let id = run.id(merge.workspace, &customer.key);
                runs.push(CandidateRun { run, id, side });
            }
        }
        // Sort by start time and ID, so that the same run survives whichever customer is merged
        // into the other.
        runs.sort_by_key(|entrant| (entrant.run.started, entrant.id));
        CompetingRuns { catalog, merge, runs }
    }

    /// When either customer last finished a run, other than by timing out or a merge.
    pub(super) fn last_finished_at(&self) -> Option<Time> {
        self.runs.iter().filter_map(|e| self.finished_at(e.run)).max()
    }

    /// The ended run that the merged record keeps as its latest: normally the last to end.
    ///
    /// Only the latest run of a broadcast may send its email. To avoid a second email, a run whose
    /// email is no longer pending is preferred, and then the run of the customer who keeps their
    /// key, whose email may be on its way.
    pub(super) fn last_ended(&self) -> Option<ExecutionId> {
        let ended = self.runs.iter().filter(|e| !e.run.is_active());
        if !self.is_broadcast() {
            return ended.max_by_key(|e| e.run.ended).map(|e| e.id);
        }
        let is_pending = |e: &CandidateRun<'_>| self.merge.positions.iter().any(|p| p.id == e.id);
        let rank = |e: &&CandidateRun<'_>| (!self.has_email(e), is_pending(e), e.side);
        ended.min_by_key(rank).map(|e| e.id)
    }

    fn is_broadcast(&self) -> bool {
        self.runs
            .iter()
            .map(|e| &e.run.journey)
            .any(|journey| broadcast::broadcast_of_journey(journey).is_some())
    }

    /// Whether a broadcast's run has reached its sending stage, and no earlier merge has withdrawn
    /// its email.
    fn has_email(&self, entrant: &CandidateRun<'_>) -> bool {
        let mut own = self.runs.iter().filter(|e| e.side == entrant.side);
        entrant.run.status == Status::Completed && own.all(|e| e.run.run <= entrant.run.run)
    }

    /// Decides which active run continues and which end. Returns `None` if all continue, as in a
    /// journey with concurrent runs.
    pub(super) fn verdict(&self) -> Option<SurvivorVerdict> {
        let first = self.runs.first()?.run;
        let compiled = self
            .catalog
            .version_for_entry(&first.journey, &self.merge.link.into)
            .map(|(_, compiled)| compiled)
            .or_else(|| self.catalog.version(&first.journey, first.version));
        let once = match compiled?.reentry {
            Reentry::Concurrent => return None,
            reentry => reentry == Reentry::Never,
        };
        let (over, rivals): (Vec<CandidateRun<'_>>, Vec<CandidateRun<'_>>) = self
            .runs
            .iter()
            .filter(|e| e.run.is_active())
            .partition(|entrant| self.has_other_customer_finished(entrant, once));
        let best = rivals.iter().reduce(|best, other| match self.compare(other, best) {
            Ordering::Greater => other,
            Ordering::Less | Ordering::Equal => best,
        });
        let survivor = best.map(|best| best.id);
        let losers = rivals.iter().filter(|e| Some(e.id) != survivor);
        let ended = over.iter().map(|e| (e.id, false));
        Some(SurvivorVerdict {
            survivor,
            ended: ended.chain(losers.map(|e| (e.id, true))).collect(),
        })
    }

    fn finished_at(&self, run: &Run) -> Option<Time> {
        run.finished_at(self.catalog.version(&run.journey, run.version).as_deref())
    }

    /// Whether this run must end because the other customer has finished the journey. `once` is
    /// true if re-entry is `never`.
    fn has_other_customer_finished(&self, entrant: &CandidateRun<'_>, once: bool) -> bool {
        let started = entrant.run.started;
        let mut others = self.runs.iter().filter(|e| e.side != entrant.side);
        if self.is_broadcast() {
            return others.any(|other| self.has_email(other));
        }
        others.any(|other| {
            // With `reentry: never`, even a run that timed out has used up the customer's only
            // entry.
            let was_first = !other.run.is_active() && other.run.started <= started;
            let is_protected =
                self.started_after_imported_row(entrant) && !self.started_after_imported_row(other);
            self.finished_at(other.run) >= Some(started) || (once && was_first && !is_protected)
        })
    }

    /// Whether an imported row causes the merge, and the run started after that row.
    fn started_after_imported_row(&self, entrant: &CandidateRun<'_>) -> bool {
        (self.merge.history).is_some_and(|row| entrant.run.started > row)
    }

    /// `Greater` if `a` should survive rather than `b`.
    fn compare(&self, a: &CandidateRun<'_>, b: &CandidateRun<'_>) -> Ordering {
        let by_row = self.started_after_imported_row(a).cmp(&self.started_after_imported_row(b));
        let position = |e: &CandidateRun<'_>| self.merge.positions.iter().find(|p| p.id == e.id);
        let Some(ours) = position(a) else { return by_row };
        let Some(theirs) = position(b) else { return by_row };
        let newer = a.run.version.max(b.run.version);
        let newer = self.catalog.version(&a.run.journey, newer);
        let by_stage =
            newer.and_then(|version| compare_stage_progress(&version, &ours.stage, &theirs.stage));
        let by_time = ours.since.cmp(&theirs.since);
        by_row
            .then(by_stage.unwrap_or(Ordering::Equal))
            .then(theirs.has_incident.cmp(&ours.has_incident))
            .then(theirs.awaits_address.cmp(&ours.awaits_address))
            .then(if ours.stage == theirs.stage { by_time.reverse() } else { by_time })
    }
}

/// `Greater` if stage `a` is further on than `b`; `None` if the version lacks one of them.
fn compare_stage_progress(version: &CompiledJourney, a: &str, b: &str) -> Option<Ordering> {
    let a = *version.by_name.get(a)?;
    let b = *version.by_name.get(b)?;
    let leads = |from: usize, to: usize| stage_distances(version, [from])[to].is_some();
    let entered = stage_distances(version, version.entry.iter().map(|rule| rule.stage));
    let by_route = entered[a].zip(entered[b]).map(|(a, b)| a.cmp(&b));
    Some((leads(b, a).cmp(&leads(a, b))).then(by_route.unwrap_or(Ordering::Equal)))
}

/// The fewest moves from any of `starts` to each stage.
fn stage_distances(
    version: &CompiledJourney,
    starts: impl IntoIterator<Item = usize>,
) -> Vec<Option<u32>> {
    let mut found = vec![None; version.stages.len()];
    let mut open: VecDeque<(usize, u32)> = starts.into_iter().map(|stage| (stage, 0)).collect();
    while let Some((stage, moves)) = open.pop_front() {
        if found[stage].is_none() {
            found[stage] = Some(moves);
            open.extend(next_stages(&version.stages[stage]).map(|to| (to, moves + 1)));
        }
    }
    found
}
