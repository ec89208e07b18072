//! Decides how far a case gets in a funnel. The report and the `funnel` condition both ask here, so
//! they cannot disagree.

use super::walk::{BestAttempt, CandidateEvents, StepWalker};
use crate::log::Case;
use crate::query::{Counts, Funnel, FunnelMode};
use crate::report::scope::ExitRules;
use crate::report::values::PropertyReader;
use crate::report::{QueryScope, ReportError};

/// What has become of an attempt at a funnel.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum AttemptState {
    /// It can still take the next step.
    InProgress,
    /// Its execution reached a neutral end while it could still have taken the next step.
    Finished,
    /// It has taken the last step, or has dropped off.
    Over,
}

/// The attempt by which a case is counted.
#[derive(Clone, Copy)]
pub(crate) struct Attempt<'a> {
    /// The position of the event for each step that it reached. Empty if the case did not enter.
    pub steps: &'a [usize],
    pub state: AttemptState,
}

/// Finds a case's best attempt at a funnel. Its buffers are reused from case to case.
pub(crate) struct FunnelMatcher {
    walker: StepWalker,
    /// The property whose value all steps of an attempt must share.
    same: Option<PropertyReader>,
    /// `None` if neither a window nor the end of a path tells cases in progress from lost ones.
    exits: Option<ExitRules>,
    /// An attempt with an earlier deadline can no longer continue.
    earliest_open_deadline: i64,
    best: BestAttempt,
    events: Vec<usize>,
    entries_with_value: Vec<usize>,
}

impl FunnelMatcher {
    pub fn new(
        scope: QueryScope<'_>,
        options: &Funnel,
        mode: FunnelMode,
    ) -> Result<FunnelMatcher, ReportError> {
        options.validate(mode).map_err(|why| ReportError::Invalid(format!("funnel: {why}")))?;
        let same = options.same.as_ref();
        let tracks_progress = mode == FunnelMode::Window || scope.query.ends.is_some();
        Ok(FunnelMatcher {
            walker: StepWalker::new(scope, options, mode),
            same: same.map(|property| PropertyReader::new(scope.log, property, Counts::Events)),
            exits: tracks_progress.then(|| scope.exit_rules()),
            earliest_open_deadline: if mode == FunnelMode::Window {
                scope.as_of()
            } else {
                i64::MAX
            },
            best: BestAttempt::default(),
            events: Vec::new(),
            entries_with_value: Vec::new(),
        })
    }

    /// The positions of the events with which a case enters the funnel.
    pub fn entry_positions(&self, case: &Case<'_>) -> impl Iterator<Item = usize> {
        let first = self.walker.steps.first().filter(|_| !case.is_merged());
        (0..case.times.len()).filter(move |at| first.is_some_and(|first| first.contains(case, *at)))
    }

    /// Visits each case that enters the funnel, with its [`Self::entry_positions`].
    pub fn for_each_entered_case(
        &mut self,
        scope: QueryScope<'_>,
        mut visit: impl FnMut(&mut FunnelMatcher, &Case<'_>, &[usize]),
    ) {
        let mut entries = Vec::new();
        scope.for_each_case(|case| {
            entries.clear();
            entries.extend(self.entry_positions(case));
            if !entries.is_empty() {
                visit(self, case, &entries);
            }
        });
    }

    /// The earliest of the attempts that get furthest from `entries`, which are some of the case's
    /// [`Self::entry_positions`], in ascending order.
    pub fn best_attempt(&mut self, case: &Case<'_>, entries: &[usize]) -> Attempt<'_> {
        let Some(&first) = entries.first() else {
            return Attempt { steps: &[], state: AttemptState::Over };
        };
        self.best.steps.clear();
        self.events.clear();
        self.events.extend(first..case.times.len());

        match self.same {
            Some(reader) => self.find_attempts_per_property_value(case, entries, reader),
            None => {
                let candidates = CandidateEvents { entries, events: &self.events };
                self.walker.find_attempts(case, candidates, &mut self.best);
            }
        }
        Attempt { steps: &self.best.steps, state: self.state_of_best_attempt(case) }
    }

    /// Walks the events of each value separately. A missing value equals nothing, so an entry
    /// without one is walked alone.
    fn find_attempts_per_property_value(
        &mut self,
        case: &Case<'_>,
        entries: &[usize],
        reader: PropertyReader,
    ) {
        let value = |at: &usize| reader.read(case, *at);
        self.events.sort_by_key(value);
        for events in self.events.chunk_by(|a, b| value(a) != 0 && value(a) == value(b)) {
            let own_entries = events.iter().filter(|at| entries.binary_search(at).is_ok());
            self.entries_with_value.clear();
            self.entries_with_value.extend(own_entries);
            if !self.entries_with_value.is_empty() {
                let candidates = CandidateEvents { entries: &self.entries_with_value, events };
                self.walker.find_attempts(case, candidates, &mut self.best);
            }
        }
    }

    fn state_of_best_attempt(&self, case: &Case<'_>) -> AttemptState {
        let has_next_step = self.best.steps.len() < self.walker.steps.len();
        let Some(exits) = self.exits.as_ref().filter(|_| has_next_step) else {
            return AttemptState::Over;
        };
        match exits.end_time(case) {
            None if self.best.deadline >= self.earliest_open_deadline => AttemptState::InProgress,
            Some(end) if self.best.deadline >= end && !case.can_drop_off() => {
                AttemptState::Finished
            }
            _ => AttemptState::Over,
        }
    }
}
