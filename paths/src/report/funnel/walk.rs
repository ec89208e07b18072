//! Matches the events of one case against the steps of a funnel.

use crate::log::{Activity, Case};
use crate::query::{Funnel, FunnelMode};
use crate::report::scope::Exits;
use crate::report::{ReportError, Scope, chosen};

/// The most steps of a funnel that is split or has windows for its steps.
const MAX_STEPS: usize = 100;

/// An attempt at the funnel: the times of its first and its latest step.
#[derive(Clone, Copy)]
struct Attempt {
    start: i64,
    last: i64,
}

/// Reuses its buffers from case to case.
pub(crate) struct Walker {
    /// For each step, which activities match it.
    steps: Vec<Vec<bool>>,
    strict: bool,
    window: Option<i64>,
    /// The time allowed for each step after the first.
    step_windows: Vec<Option<i64>>,
    exits: Exits,
    as_of: i64,
    /// The positions of the events in the attempt that counts.
    best: Vec<usize>,
    /// The positions of the attempt being tried or, with step windows, of each of `attempts`.
    places: Vec<usize>,
    /// For each step reached, the latest attempt that reached it.
    attempts: Vec<Attempt>,
}

impl Walker {
    pub fn new(scope: Scope<'_>, asked: &Funnel, mode: FunnelMode) -> Result<Walker, ReportError> {
        let (count, windows) = (asked.steps.len(), asked.step_windows_s.len());
        let invalid = |why: String| Err(ReportError::Invalid(format!("funnel: {why}")));
        if windows > 0 && windows + 1 != count {
            return invalid(format!(
                "`step_windows_s` needs one entry for each step after the first, but has {windows} for {count} steps; \
                 use null for a step without a limit"
            ));
        }
        if asked
            .step_windows_s
            .iter()
            .flatten()
            .any(|seconds| *seconds < 0.0)
        {
            return invalid("`step_windows_s` cannot be negative".to_owned());
        }
        if count > MAX_STEPS && (windows > 0 || asked.by.is_some() || asked.over.is_some()) {
            return invalid(format!(
                "`step_windows_s`, `by` and `over` support at most {MAX_STEPS} steps"
            ));
        }
        let timed = mode == FunnelMode::Window;
        if timed && !asked.has_window() {
            return invalid("the mode `window` needs `window_s` or `step_windows_s`".to_owned());
        }
        let micros = |seconds: &Option<f64>| seconds.map(|seconds| (seconds * 1e6) as i64);
        let step_windows = asked.step_windows_s.iter().filter(|_| timed);
        Ok(Walker {
            steps: asked
                .steps
                .iter()
                .map(|step| chosen(scope.log, step))
                .collect(),
            strict: mode == FunnelMode::Strict,
            window: micros(&asked.window_s).filter(|_| timed),
            step_windows: step_windows.map(micros).collect(),
            exits: scope.exits(),
            as_of: scope.as_of,
            best: Vec::new(),
            places: vec![0; count * (windows + 1)],
            attempts: Vec::new(),
        })
    }

    pub fn window(&self) -> Option<i64> {
        self.window
    }

    /// The positions of the events that match the steps, as far as the case got.
    pub fn walk(&mut self, case: &Case<'_>) -> &[usize] {
        self.best.clear();
        if self.steps.is_empty() {
            return &self.best;
        }
        if self.strict {
            self.consecutive(case);
        } else if self.step_windows.is_empty() {
            self.earliest(case);
        } else {
            self.latest(case);
        }
        &self.best
    }

    /// Whether the case that was just walked can still take its next step in time.
    pub fn is_in_progress(&mut self, case: &Case<'_>) -> bool {
        let depth = self.best.len();
        if depth == 0 || depth == self.steps.len() || self.exits.time(case).is_some() {
            return false;
        }
        if self.step_windows.is_empty() {
            self.latest(case);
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

    /// Takes the earliest match of each step. With a window, it tries every start and keeps the first of the deepest.
    fn earliest(&mut self, case: &Case<'_>) {
        let (steps, places) = (&self.steps, &mut self.places);
        let matches = |step: usize, at: usize| steps[step][case.activities[at] as usize];
        let length = case.activities.len();
        // A later start matches each step no earlier than the previous start did, so no event is examined twice.
        places.fill(0);
        for first in (0..length).filter(|at| matches(0, *at)) {
            places[0] = first;
            let mut depth = 1;
            let end = self
                .window
                .map(|window| case.times[first].saturating_add(window));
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

    /// Keeps the latest attempt for each step, since it has the most time left in every window. With step windows, the
    /// attempt that counts is the first to reach the deepest step.
    fn latest(&mut self, case: &Case<'_>) {
        let count = self.steps.len();
        self.attempts.clear();
        for (at, (activity, time)) in case.activities.iter().zip(case.times).enumerate() {
            // Deepest first, so that one event cannot take two steps.
            for step in (0..count.min(self.attempts.len() + 1)).rev() {
                if !self.steps[step][*activity as usize] {
                    continue;
                }
                let start = match step.checked_sub(1).map(|before| self.attempts[before]) {
                    None => *time,
                    Some(attempt) if *time <= self.deadline(attempt, step) => attempt.start,
                    Some(_) => continue,
                };
                let attempt = Attempt { start, last: *time };
                let is_deepest = step == self.attempts.len();
                match is_deepest {
                    true => self.attempts.push(attempt),
                    false => self.attempts[step] = attempt,
                }
                if !self.step_windows.is_empty() {
                    let (row, previous) = (step * count, step.saturating_sub(1) * count);
                    self.places.copy_within(previous..previous + step, row);
                    self.places[row + step] = at;
                    if is_deepest {
                        self.best.clear();
                        self.best.extend_from_slice(&self.places[row..=row + step]);
                    }
                }
            }
        }
    }

    /// Finds the first of the longest runs of consecutive events that match.
    fn consecutive(&mut self, case: &Case<'_>) {
        let depth = |from: &[Activity]| {
            let pairs = from.iter().zip(&self.steps);
            pairs.take_while(|(a, step)| step[**a as usize]).count()
        };
        let mut best = 0..0;
        for at in 0..case.activities.len() {
            let depth = depth(&case.activities[at..]);
            if depth > best.len() {
                best = at..at + depth;
            }
        }
        self.best.extend(best);
    }
}
