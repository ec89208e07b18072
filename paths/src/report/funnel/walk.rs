//! Matches the events of one case against the steps of a funnel.

use crate::log::Case;
use crate::query::{Funnel, FunnelMode, GroupBy, SplitAt};
use crate::report::scope::ExitRules;
use crate::report::values::EventSelector;
use crate::report::{QueryScope, ReportError};
use std::cmp::Reverse;

/// The most steps of a funnel that is split, or has windows or conditions for its steps.
const MAX_STEPS: usize = 100;

/// An attempt at the funnel: the times of its first and its latest step.
#[derive(Clone, Copy)]
struct Attempt {
    start: i64,
    last: i64,
}

/// Finds a case's best attempt at a funnel. Its buffers are reused from case to case.
pub(crate) struct FunnelMatcher {
    /// The events that match each step.
    steps: Vec<EventSelector>,
    /// Whether each event of the current case may start an attempt.
    starts: Vec<bool>,
    strict: bool,
    /// In `strict` mode, consecutive events of one activity count as one.
    merges_repeats: bool,
    window: Option<i64>,
    /// The time allowed for each step after the first.
    step_windows: Vec<Option<i64>>,
    /// `None` if neither a window nor the end of a path tells cases in progress from lost ones.
    exits: Option<ExitRules>,
    as_of: i64,
    /// The positions of the events in the attempt that counts.
    best: Vec<usize>,
    /// The positions of the attempt being tried.
    places: Vec<usize>,
    /// For each step reached, the latest attempt that reached it.
    attempts: Vec<Attempt>,
    /// For each step, the matching events from which the case's deepest step can still be reached.
    /// Used only with step windows.
    viable: Vec<Vec<usize>>,
}

impl FunnelMatcher {
    pub fn new(
        scope: QueryScope<'_>,
        options: &Funnel,
        mode: FunnelMode,
    ) -> Result<FunnelMatcher, ReportError> {
        let count = options.steps.len();
        let windows = options.step_windows_s.len();

        let invalid = |why: String| Err(ReportError::Invalid(format!("funnel: {why}")));
        if windows > 0 && windows + 1 != count {
            return invalid(format!(
                "`step_windows_s` needs one entry for each step after the first, but has {windows} for {count} steps; \
                 use null for a step without a limit"
            ));
        }
        if options.step_windows_s.iter().flatten().any(|seconds| *seconds < 0.0) {
            return invalid("`step_windows_s` cannot be negative".to_owned());
        }
        let has_conditions = options.steps.iter().any(|step| !step.where_.is_empty());
        if count > MAX_STEPS
            && (windows > 0 || has_conditions || options.by.is_some() || options.over.is_some())
        {
            return invalid(format!(
                "`step_windows_s`, `where`, `by` and `over` support at most {MAX_STEPS} steps"
            ));
        }
        if matches!(options.split_at, SplitAt::Step(step) if step > count) {
            return invalid(format!("`split_at` is beyond the last step, which is {count}"));
        }
        if options.split_at != SplitAt::First
            && !matches!(options.by, None | Some(GroupBy::Property(_)))
        {
            return invalid("`split_at` needs a property in `by`, such as event.source".to_owned());
        }
        let timed = mode == FunnelMode::Window;
        if timed && !options.has_window() {
            return invalid("the mode `window` needs `window_s` or `step_windows_s`".to_owned());
        }

        let micros = |seconds: &Option<f64>| seconds.map(|seconds| (seconds * 1e6) as i64);
        let step_windows = options.step_windows_s.iter().filter(|_| timed);
        let steps = options.steps.iter().enumerate().map(|(at, step)| match at {
            0 => EventSelector::new(scope.log, step).with_query_conditions(scope),
            _ => EventSelector::new(scope.log, step),
        });
        Ok(FunnelMatcher {
            steps: steps.collect(),
            starts: Vec::new(),
            strict: mode == FunnelMode::Strict,
            merges_repeats: scope.query.merges_repeats(),
            window: micros(&options.window_s).filter(|_| timed),
            step_windows: step_windows.map(micros).collect(),
            exits: (timed || scope.query.ends.is_some()).then(|| scope.exit_rules()),
            as_of: scope.as_of,
            best: Vec::new(),
            places: vec![0; count],
            attempts: Vec::new(),
            viable: vec![Vec::new(); count],
        })
    }

    pub fn window(&self) -> Option<i64> {
        self.window
    }

    /// The positions of the events with which a case enters the funnel.
    pub fn entry_positions(&self, case: &Case<'_>) -> impl Iterator<Item = usize> {
        (0..case.times.len()).filter(move |at| self.is_entry(case, *at))
    }

    fn is_entry(&self, case: &Case<'_>, at: usize) -> bool {
        !case.is_merged() && self.steps.first().is_some_and(|first| first.contains(case, at))
    }

    fn matches(&self, case: &Case<'_>, step: usize, at: usize) -> bool {
        if step == 0 { self.starts[at] } else { self.steps[step].contains(case, at) }
    }

    /// The positions of the events that match the steps, as far as the case got from the entries
    /// that `counts` accepts.
    pub fn best_attempt(&mut self, case: &Case<'_>, counts: impl Fn(usize) -> bool) -> &[usize] {
        self.best.clear();
        self.starts.clear();
        for at in 0..case.times.len() {
            self.starts.push(self.is_entry(case, at) && counts(at));
        }
        if !self.starts.contains(&true) {
            return &self.best;
        }
        if self.strict {
            self.match_consecutive(case);
        } else if self.step_windows.is_empty() {
            self.match_earliest(case);
        } else {
            self.match_latest(case);
            self.match_earliest_in_step_windows(case);
        }
        &self.best
    }

    /// Whether the case that was just walked can still take its next step in time.
    pub fn is_in_progress(&mut self, case: &Case<'_>) -> bool {
        let depth = self.best.len();
        let is_open = |exits: &ExitRules| exits.is_open(case);
        if depth == 0 || depth == self.steps.len() || !self.exits.as_ref().is_some_and(is_open) {
            return false;
        }
        if self.strict {
            let from = self.unmerged_positions(case, 0).nth_back(depth - 1);
            return from.is_some_and(|from| self.run(case, from).count() == depth);
        }
        if self.step_windows.is_empty() {
            if self.window.is_none() {
                return true;
            }
            self.match_latest(case);
        }
        let attempt = self.attempts.get(depth - 1);
        attempt.is_some_and(|attempt| self.deadline(*attempt, depth) >= self.as_of)
    }

    /// The last time at which an attempt can take this step.
    fn deadline(&self, attempt: Attempt, step: usize) -> i64 {
        let end = |from: i64, window: Option<i64>| {
            window.map_or(i64::MAX, |window| from.saturating_add(window))
        };
        let step_window = self.step_windows.get(step - 1).copied().flatten();
        end(attempt.start, self.window).min(end(attempt.last, step_window))
    }

    /// Takes the earliest match of each step. With a window, it tries every start and keeps the
    /// first of the deepest.
    fn match_earliest(&mut self, case: &Case<'_>) {
        let steps = &self.steps;
        let places = &mut self.places;
        let matches = |step: usize, at: usize| steps[step].contains(case, at);
        let length = case.activities.len();

        // A later start matches each step no earlier than the previous start did, so no event is
        // examined twice.
        places.fill(0);
        for first in (0..length).filter(|at| self.starts[*at]) {
            places[0] = first;
            let mut depth = 1;
            let end = self.window.map(|window| case.times[first].saturating_add(window));
            while depth < steps.len() {
                let from = places[depth].max(places[depth - 1] + 1);
                let Some(found) = (from..length).find(|at| matches(depth, *at)) else {
                    places[depth] = length;
                    break;
                };
                places[depth] = found;
                if end.is_some_and(|end| case.times[found] > end) {
                    break;
                }
                depth += 1;
            }

            if depth > self.best.len() {
                self.best.clear();
                self.best.extend_from_slice(&places[..depth]);
            }
            if self.window.is_none() || depth == steps.len() {
                break;
            }
        }
    }

    /// Keeps the latest attempt for each step, since it has the most time left in every window.
    fn match_latest(&mut self, case: &Case<'_>) {
        let count = self.steps.len();
        self.attempts.clear();
        for (at, time) in case.times.iter().enumerate() {
            // Deepest first, so that one event cannot take two steps.
            for step in (0..count.min(self.attempts.len() + 1)).rev() {
                if !self.matches(case, step, at) {
                    continue;
                }
                let start = match step.checked_sub(1).map(|before| self.attempts[before]) {
                    None => *time,
                    Some(attempt) if *time <= self.deadline(attempt, step) => attempt.start,
                    Some(_) => continue,
                };
                let attempt = Attempt { start, last: *time };
                if step == self.attempts.len() {
                    self.attempts.push(attempt)
                } else {
                    self.attempts[step] = attempt;
                }
            }
        }
    }

    /// Finds the earliest attempt that reaches the depth found by [`Self::match_latest`].
    /// Successful and failed cases are then both grouped by their earliest qualifying events.
    fn match_earliest_in_step_windows(&mut self, case: &Case<'_>) {
        let depth = self.attempts.len();
        let next = |events: &[usize], at: usize| {
            let later = events.partition_point(|event| *event <= at);
            events.get(later).copied()
        };

        for step in (0..depth).rev() {
            let mut events = std::mem::take(&mut self.viable[step]);
            let can_continue = |at: &usize| {
                let start = case.times[*at];
                let last = case.times[*at];
                let deadline = self.deadline(Attempt { start, last }, step + 1);
                next(&self.viable[step + 1], *at).is_some_and(|to| case.times[to] <= deadline)
            };
            let matching = (0..case.times.len()).filter(|at| self.matches(case, step, *at));
            events.clear();
            events.extend(matching.filter(|at| step + 1 == depth || can_continue(at)));
            self.viable[step] = events;
        }

        let Some((starts, later)) = self.viable[..depth].split_first() else {
            return;
        };
        for &start in starts {
            self.best.clear();
            self.best.push(start);
            let mut at = start;
            for events in later {
                at = next(events, at).unwrap_or(at);
                self.best.push(at);
            }
            if self.window.is_none_or(|window| case.times[at] - case.times[start] <= window) {
                break;
            }
        }
    }

    /// The positions, starting at this one, of the events that are not merged into the previous
    /// one.
    fn unmerged_positions(
        &self,
        case: &Case<'_>,
        from: usize,
    ) -> impl DoubleEndedIterator<Item = usize> {
        (from..case.times.len()).filter(move |at| !self.is_merged(case, *at))
    }

    fn is_merged(&self, case: &Case<'_>, at: usize) -> bool {
        self.merges_repeats && at > 0 && case.activities[at - 1] == case.activities[at]
    }

    /// The consecutive events, starting at this position, that match the steps. Any of several
    /// merged events may match.
    fn run(&self, case: &Case<'_>, from: usize) -> impl Iterator<Item = usize> {
        self.unmerged_positions(case, from).zip(0..self.steps.len()).map_while(
            move |(first, step)| {
                let events = first..case.times.len();
                events
                    .take_while(|at| *at == first || self.is_merged(case, *at))
                    .find(|at| self.matches(case, step, *at))
            },
        )
    }

    /// Finds the first of the longest runs of consecutive events that match.
    fn match_consecutive(&mut self, case: &Case<'_>) {
        let longest =
            self.unmerged_positions(case, 0).min_by_key(|at| Reverse(self.run(case, *at).count()));
        let mut best = std::mem::take(&mut self.best);
        best.extend(self.run(case, longest.unwrap_or_default()));
        self.best = best;
    }
}
