//! A *trial* runs a test file interactively for journey authors. It reports each step's effects,
//! the possible next steps, and a copy of the file that expects the actual results. Existing
//! expectations are checked as usual.

use super::audiences::AudienceSource;
use super::next::NextSteps;
use super::setting::TestSetup;
use super::{Observations, TestRun, problem, read, write};
use crate::customers::audience::Audience;
use crate::customers::results::rules::PurchaseRules;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::executions::decide::{AttemptResult, ExecutionInput};
use crate::executions::event::{Event, EventKind};
use crate::executions::execution::Execution;
use crate::executions::why::{Explanation, why};
use crate::language::compiled::CompiledJourney;
use crate::problem::Problem;
use crate::testing::simulate::{
    ActionCheck, Key, PartOutcome, RecordedAction, SIMULATED_SKIP_REASON, WatchedEvent,
};
use serde_saphyr::Spanned;
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

/// The approximate limit on the total size of a file's events.
pub const MAX_TRIAL_BYTES: usize = 4 * 1024 * 1024;

/// The results of a trial. `S` is the caller's representation of a step.
#[derive(Clone, Debug)]
pub struct Trial<S> {
    pub tests: Vec<TrialTestResult<S>>,
    /// Errors in the test file. A test stops at its first error.
    pub problems: Vec<Problem>,
    /// A copy of the file that expects the actual results; empty if there are problems.
    pub as_test: String,
}

/// The results of one test in a trial.
#[derive(Clone, Debug)]
pub struct TrialTestResult<S> {
    pub name: String,
    pub line: u32,
    /// The clock before the first step.
    pub start: Time,
    pub steps: Vec<S>,
    pub next: NextSteps,
}

/// A step's effects and the resulting state.
#[derive(Debug)]
pub struct TrialStepResult<'a> {
    pub line: u32,
    /// The clock after the step.
    pub at: Time,
    /// The signal's receipt, as one word per execution.
    pub receipt: Option<&'a str>,
    /// The signal's full result in each execution.
    pub parts: &'a [PartOutcome],
    /// Why the step's command was refused.
    pub refused: Option<&'a str>,
    /// The decisions that the step caused, in order.
    pub entries: Vec<TrialDecision>,
    /// The actions that a server would have performed.
    pub actions: &'a [RecordedAction],
    /// The execution that the step checks, with its `why` explanation; `None` if none has started.
    pub execution: Option<(&'a Execution, Explanation)>,
    /// The failed expectations.
    pub failures: Vec<String>,
    pub next: NextSteps,
}

/// A decision's cause, and its events by execution.
#[derive(Clone, Debug, PartialEq)]
pub struct TrialDecision {
    pub cause: Cause,
    /// The processing time.
    pub at: Time,
    /// The event time.
    pub occurred: Time,
    pub parts: Vec<(Key, Vec<Event>)>,
}

/// The input behind a decision.
#[derive(Clone, Debug, PartialEq)]
pub enum Cause {
    Signal(Box<Signal>),
    Timer {
        /// The visit that the timer belongs to; 0 for a timer of the whole execution.
        visit: u32,
        place: String,
        round: u32,
    },
    /// An operator's command, by name.
    Command(&'static str),
    /// The result of the action with this number.
    Action(u64),
    /// The release of an input that was queued during a hold.
    Release,
}

impl Cause {
    fn from_input(input: &ExecutionInput<'_>) -> Cause {
        match input {
            ExecutionInput::Signal(signal) => Cause::Signal(Box::new((*signal).clone())),
            ExecutionInput::Timer { visit, place, round } => {
                Cause::Timer { visit: *visit, place: (*place).to_owned(), round: *round }
            }
            ExecutionInput::ActionResult { action, .. } => Cause::Action(*action),
            ExecutionInput::Command(command) => Cause::Command(command.what.word()),
            ExecutionInput::Release | ExecutionInput::Customer => Cause::Release,
        }
    }

    /// Whether `input` matches this cause, so that consecutive events belong to the same decision.
    fn matches_input(&self, input: &ExecutionInput<'_>) -> bool {
        match (self, input) {
            (Cause::Signal(one), ExecutionInput::Signal(other)) => {
                one.id == other.id && one.source == other.source
            }
            (Cause::Signal(_), _) | (_, ExecutionInput::Signal(_)) => false,
            (one, other) => *one == Cause::from_input(other),
        }
    }
}

/// The decisions collected while a step runs.
#[derive(Default)]
pub(super) struct DecisionLog {
    entries: Vec<TrialDecision>,
    /// The total size of the events so far.
    bytes: usize,
}

impl DecisionLog {
    pub(super) fn record(&mut self, happened: &WatchedEvent<'_>) {
        let WatchedEvent { key, event, input, .. } = *happened;
        self.bytes += event_size(event);
        if let ExecutionInput::ActionResult { result: AttemptResult::Skipped { reason }, .. } =
            input
            && reason.text() == SIMULATED_SKIP_REASON
        {
            // The simulator produced this event, not the journey.
            return;
        }
        let same =
            |last: &&mut TrialDecision| last.at == event.at && last.cause.matches_input(input);
        let Some(entry) = self.entries.last_mut().filter(same) else {
            self.entries.push(TrialDecision {
                cause: Cause::from_input(input),
                at: event.at,
                occurred: event.occurred,
                parts: vec![(key.clone(), vec![event.clone()])],
            });
            return;
        };
        match entry.parts.iter_mut().find(|(k, _)| k == key) {
            Some((_, events)) => events.push(event.clone()),
            None => entry.parts.push((key.clone(), vec![event.clone()])),
        }
    }

    fn size_error(&self) -> Option<String> {
        (self.bytes > MAX_TRIAL_BYTES).then(|| {
            format!("the tests have produced more than {MAX_TRIAL_BYTES} bytes of events by this step; shorten them")
        })
    }
}

/// An event's approximate size in bytes.
fn event_size(event: &Event) -> usize {
    128 + match &event.what {
        EventKind::Fact { value, .. }
        | EventKind::Variable { value, .. }
        | EventKind::Kept { value, .. } => value.size(),
        EventKind::Action(action) => action.body.len(),
        EventKind::SignalWaits(signal) => signal.size(),
        EventKind::CaughtUp(early) => early.signal.size(),
        _ => 0,
    }
}

/// Runs every test in a file and passes each step to `show`. `stop` is checked before each timer
/// fires. Either callback can end the test with a message.
///
/// Each action must pass `check`. One that does not fails, and so does its step.
pub fn run_trial<S>(
    text: &str,
    compiled: &Arc<CompiledJourney>,
    audiences: &[Arc<Audience>],
    purchases: Option<Arc<PurchaseRules>>,
    stop: impl Fn() -> Option<String> + Clone + 'static,
    check: Option<&ActionCheck<'static>>,
    mut show: impl FnMut(TrialStepResult<'_>) -> Result<S, String>,
) -> Trial<S> {
    let mut trial = Trial { tests: Vec::new(), problems: Vec::new(), as_test: String::new() };
    let supply = AudienceSource::Workspace(audiences);
    let with_setting = read(text).and_then(|(file, text)| {
        Ok((TestSetup::from_file((&file, &text), compiled, supply, purchases)?, file, text))
    });
    let (setting, file, text) = match with_setting {
        Ok(file) => file,
        Err(problem) => {
            trial.problems.push(problem);
            return trial;
        }
    };
    let text = &*text;

    let mut again = write::file_header(text);
    let mut bytes = 0;
    for test in &file.tests {
        let mut tried = TrialTestResult {
            name: test.value.test.clone(),
            line: line(test),
            start: Time::default(),
            steps: Vec::new(),
            next: NextSteps::default(),
        };
        let ended = TestRun::begin(test, text, &setting).and_then(|mut running| {
            let noted = Rc::clone(&running.observations);
            let stop = stop.clone();
            running.simulation.stop_when(move || stop().or_else(|| log_size_error(&noted)));
            running.observations.borrow_mut().decisions =
                Some(DecisionLog { entries: Vec::new(), bytes });

            tried.start = running.start;
            write::write_test_header(&mut again, &test.value);
            if let Some(check) = check {
                running.simulation.check_actions(Rc::clone(check));
            }

            let mut last = None;
            let mut ended = Ok(());
            for step in &test.value.steps {
                let done = running
                    .try_step(step, &mut show)
                    .and_then(|done| log_size_error(&running.observations).map_or(Ok(done), Err));
                match done {
                    Ok((shown, expect)) => {
                        tried.steps.push(shown);
                        write::write_step(&mut again, &step.value, text, &expect);
                        last = Some(&step.value);
                    }
                    Err(message) => {
                        let place = step.referenced;
                        ended = Err(problem(place.line(), place.column(), message));
                        break;
                    }
                }
            }

            // This cannot fail, because `last` has already run successfully.
            tried.next = running.next_steps(last).unwrap_or_default();
            bytes = running.observations.borrow().decisions.as_ref().map_or(0, |s| s.bytes);
            ended
        });
        trial.problems.extend(ended.err());
        trial.tests.push(tried);
    }

    if trial.problems.is_empty() {
        trial.as_test = again;
    }
    trial
}

fn line<T>(at: &Spanned<T>) -> u32 {
    u32::try_from(at.referenced.line()).unwrap_or(u32::MAX)
}

fn log_size_error(noted: &Rc<RefCell<Observations>>) -> Option<String> {
    noted.borrow().decisions.as_ref().and_then(DecisionLog::size_error)
}

impl TestRun<'_> {
    /// Runs a step. Returns the result of `show`, and the expectations that would match what
    /// happened.
    fn try_step<S>(
        &mut self,
        step: &Spanned<super::Step>,
        show: &mut impl FnMut(TrialStepResult<'_>) -> Result<S, String>,
    ) -> Result<(S, write::Fields), String> {
        let from = self.simulation.actions().len();
        let mut did = self.run_step(&step.value)?;
        let entries = {
            let noted = &mut *self.observations.borrow_mut();
            did.incidents = std::mem::take(&mut noted.incidents);
            let shown = noted.decisions.as_mut();
            shown.map_or(Vec::new(), |s| std::mem::take(&mut s.entries))
        };

        let failures = self.compare(&step.value, &did, from)?;
        let expect = self.observed_expectations(&step.value, &did, from, &entries)?;
        let at = self.simulation.clock().unwrap_or(self.start);
        let state = self.execution(&step.value, &did.concerned)?;
        let execution = state.and_then(|state| {
            let customer = self.simulation.customer(&state.customer)?;
            Some((state, why(&self.version_of(state), state, customer, at)))
        });

        let shown = show(TrialStepResult {
            line: line(step),
            at,
            receipt: did.receipt.as_deref(),
            parts: &did.parts,
            refused: did.refused.as_deref(),
            entries,
            actions: &self.simulation.actions()[from..],
            execution,
            failures,
            next: self.next_steps(Some(&step.value))?,
        })?;
        Ok((shown, expect))
    }
}
