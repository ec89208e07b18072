//! Runs test files for `journey test`. A test sends signals, advances time and checks stages,
//! actions and waits in a [`Simulation`]. The caller passes in the file's text.
//!
//! ```yaml
//! tests:
//!   - test: a form starts a loan, silence ends it
//!     start: 2026-01-05T09:00:00Z            # the clock at first; this is the default
//!     customer: { application_id: a-1 }      # the first is the customer key
//!     groups: { offer: control }             # the customer's group in each split; otherwise drawn
//!     steps:
//!       # optional keys: id, source, time, data, attributes, edit_lists, member_of, customer
//!       - signal: web.form.submitted
//!         data: { form: loan }
//!         expect:
//!           { receipt: started, stage: applied, actions: [email], waits: [docs.file.uploaded] }
//!       # time passes; also before any other step, or `at: TIME`
//!       - after: 3d
//!         expect: { actions: [email] }
//!       # of an action that is awaited: done, failed, skipped
//!       - result: { action: score, is: done }
//!       # of a task or a call: its `result`
//!       - result: { action: check, is: done, gives: { points: 700 } }
//!       # a task can have notes
//!       - result: { action: call, is: done, gives: won, notes: Signs on Monday }
//!       # manually: `override: STAGE`, `hold: WHY`, `resume: WHY`, `stop: OUTCOME`
//!       - override: applied
//!         expect: { refused: already }       # a part of the answer's text
//!       - after: 20d
//!         expect: { status: completed, outcome: lost, stage: abandoned }
//! ```
//!
//! docs/reference/test-files.md describes every key, including those for versions, merges,
//! history, messages and audiences.

use crate::customers::audience::Audience;
use crate::customers::contact::ContactPolicy;
use crate::customers::member_email::sender_of_journey;
use crate::data::member_of::MemberOf;
use crate::data::signal::{Identifier, Signal};
use crate::data::time::{Span, Time};
use crate::data::value::Value;
use crate::executions::decide::{Command, CommandKind};
use crate::executions::event::{Action, EventKind};
use crate::executions::execution::{Execution, Status};
use crate::language::compiled::CompiledJourney;
use crate::language::document::LocatedValue;
use crate::language::email_test::GROUPS;
use crate::language::wait;
use crate::language::yaml;
use crate::linking::{MERGED_OUTCOME, Settings};
use crate::problem::{Problem, Severity, shorten};
use crate::testing::simulate::{Key, PartOutcome, SignalOutcome, Simulation, WatchedEvent};
use serde_saphyr::Spanned;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;
use std::sync::Arc;

mod audiences;
mod compare;
mod extras;
mod form;
mod found;
mod goal;
mod messages;
mod next;
mod operations;
mod purchases;
mod result;
mod setting;
mod trial;
mod write;

use audiences::AudienceSource;
use form::{Step, Test};
pub use next::{NextSignal, NextSteps};
pub use setting::FileLoader;
use setting::TestSetup;
pub use trial::{Cause, Trial, TrialDecision, TrialStepResult, TrialTestResult, run_trial};

/// The default start time of a test.
pub const DEFAULT_START: &str = "2026-01-05T09:00:00Z";

/// The detail or error of an action's result that a step supplies.
const TEST_RESULT_DETAIL: &str = "by the test";

/// The results of a test file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestReport {
    pub tests: Vec<TestResult>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestResult {
    pub name: String,
    pub line: u32,
    /// The number of steps that ran.
    pub steps: usize,
    /// The failed expectations.
    pub failures: Vec<Failure>,
}

/// A failed expectation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The step, from 1.
    pub step: usize,
    pub line: u32,
    /// What was expected and what was found.
    pub message: String,
}

impl TestReport {
    pub fn passed(&self) -> bool {
        self.tests.iter().all(|t| t.failures.is_empty())
    }
}

/// Formats as `line 12, step 3: …`.
impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, step {}: {}", self.line, self.step, self.message)
    }
}

pub const MAX_TEST_FILE_BYTES: usize = 1024 * 1024;

/// Runs every test of a file on a journey.
///
/// # Errors
/// The test file is invalid. Failed expectations are returned in the report instead.
pub fn run(text: &str, compiled: &Arc<CompiledJourney>) -> Result<TestReport, Problem> {
    run_with(text, compiled, &setting::refuse_to_load_file, &[])
}

/// Like [`run`], with a way to read the files that `versions` and `audiences` name, and with
/// further audiences.
///
/// # Errors
/// As [`run`].
pub fn run_with(
    text: &str,
    compiled: &Arc<CompiledJourney>,
    load: FileLoader<'_>,
    audiences: &[Arc<Audience>],
) -> Result<TestReport, Problem> {
    let (file, text) = read(text)?;
    let text = &*text;
    let setting = TestSetup::from_file(
        (&file, text),
        compiled,
        AudienceSource::Files(load, audiences),
        None,
    )?;
    let mut tests = Vec::new();
    for test in &file.tests {
        tests.push(TestRun::run(test, text, &setting)?);
    }
    Ok(TestReport { tests })
}

/// The JSON Schema of a test file, for editors.
pub fn schema_text() -> String {
    let schema = schemars::schema_for!(form::File);
    crate::language::schema::format_for_editors(schema, "A Sojourn journey test file")
}

/// Parses a test file, and returns it with the text that its locations refer to.
fn read(text: &str) -> Result<(form::File, String), Problem> {
    if text.len() > MAX_TEST_FILE_BYTES {
        return Err(problem(
            1,
            1,
            format!("{} bytes: expected at most {MAX_TEST_FILE_BYTES}", text.len()),
        ));
    }
    let text = yaml::with_codes_quoted(text);
    Ok((form::read(&text)?, text))
}

fn problem(line: u64, column: u64, message: String) -> Problem {
    let small = |n: u64| u32::try_from(n).unwrap_or(u32::MAX);
    Problem {
        path: String::new(),
        line: small(line),
        column: small(column),
        message,
        help: None,
        severity: Severity::Error,
        code: None,
    }
}

/// One test while it runs.
struct TestRun<'c> {
    /// The source of the test file, needed to read scalars exactly as they were written.
    text: &'c str,
    setup: &'c TestSetup,
    /// The live version.
    compiled: Arc<CompiledJourney>,
    simulation: Simulation<'static>,
    start: Time,
    identifiers: Vec<Identifier>,
    signals: usize,
    /// The policy of the simulation's outbox, if it has one.
    contact: Option<ContactPolicy>,
    observations: Rc<RefCell<Observations>>,
}

/// The effects of one step.
#[derive(Default)]
struct StepEffects {
    receipt: Option<String>,
    /// The signal's result in each execution.
    parts: Vec<PartOutcome>,
    refused: Option<String>,
    /// The executions that the step's signal concerned.
    concerned: Vec<Key>,
    /// New incidents as `place: message`, except for action failures that the test itself supplied.
    incidents: Vec<String>,
    /// The index of the step's first message in the outbox.
    first_message: usize,
    /// The index of the step's first entry in [`Observations::credited`].
    first_credit: usize,
}

/// Observations collected from a test's events.
#[derive(Default)]
struct Observations {
    incidents: Vec<String>,
    /// Whether a stage goal was reached in time, by execution.
    goals: BTreeMap<Key, bool>,
    goal_facts: goal::GoalFacts,
    /// The split groups that have been credited with reaching the goal, as `split/group`.
    credited: Vec<String>,
    /// Every decision in full. It is recorded only for a [`Trial`].
    decisions: Option<trial::DecisionLog>,
}

impl Observations {
    fn record(&mut self, happened: &WatchedEvent<'_>) {
        if let Some(shown) = &mut self.decisions {
            shown.record(happened);
        }
        self.goal_facts.record(happened);

        match &happened.event.what {
            EventKind::Incident { place, message, action }
                if action.is_none() || *action != result::action_failed_by_test(happened.input) =>
            {
                self.incidents.push(format!("{place}: {message}"))
            }
            EventKind::GoalReached { within, .. } => {
                let key = happened.before.map_or_else(|| happened.key.clone(), Key::before_merges);
                self.goals.insert(key, *within);
            }
            EventKind::Credited { split, group, .. } => {
                self.credited.push(format!("{split}/{group}"));
            }
            _ => {}
        }
    }
}

impl<'c> TestRun<'c> {
    /// Sets up a test's simulation, ready for the first step.
    fn begin(test: &Spanned<Test>, text: &'c str, setting: &'c TestSetup) -> Result<Self, Problem> {
        let line = test.referenced.line();
        let column = test.referenced.column();
        let here = |message: String| problem(line, column, message);
        let start =
            parse_time(test.value.start.as_deref().unwrap_or(DEFAULT_START)).map_err(here)?;
        let compiled = setting.version(test.value.version.as_deref()).map_err(here)?;
        let identity = setting.identity.as_ref();
        let identifiers =
            parse_identifiers(&test.value.customer, compiled, identity).map_err(here)?;
        if identifiers.is_empty() {
            return Err(here("`customer` is empty: expected at least one identifier".to_owned()));
        }

        let mut simulation = Simulation::new([Arc::clone(compiled)], "test");
        if let Some(settings) = identity {
            simulation.link_identifiers(settings.clone());
        }
        if let Some(rules) = &setting.purchases {
            simulation.set_purchase_rules(Arc::clone(rules));
        }
        for audience in &setting.audiences {
            simulation
                .put_audience(Arc::clone(audience))
                .map_err(|why| here(format!("`audiences`: {why}")))?;
        }
        let contact = setting.contact_policy(&test.value);
        if let Some(policy) = &contact {
            simulation.use_outbox(policy.clone());
        }
        let mut steps = test.value.steps.iter();
        if steps.any(|step| step.value.migrate.is_some() || step.value.history.is_some()) {
            simulation.keep_timelines();
        }
        // A test that names no version of a tested email expects the original.
        for split in &compiled.email_tests {
            simulation.choose_group(&compiled.name, &split.name, GROUPS[0]).map_err(here)?;
        }
        for (split, group) in &test.value.groups {
            simulation
                .choose_group(&compiled.name, split, group)
                .map_err(|why| here(format!("`groups`: {why}")))?;
        }

        let noted = Rc::new(RefCell::new(Observations::default()));
        let notes = Rc::clone(&noted);
        simulation.watch(move |happened| notes.borrow_mut().record(&happened));

        let mut running = TestRun {
            text,
            setup: setting,
            compiled: compiled.clone(),
            simulation,
            start,
            identifiers,
            signals: 0,
            contact,
            observations: noted,
        };
        running.simulation.advance(start);
        Ok(running)
    }

    fn run(
        test: &Spanned<Test>,
        text: &'c str,
        setting: &'c TestSetup,
    ) -> Result<TestResult, Problem> {
        let mut running = TestRun::begin(test, text, setting)?;

        let mut failures = Vec::new();
        for (number, step) in test.value.steps.iter().enumerate() {
            let line = step.referenced.line();
            let column = step.referenced.column();
            let wrong = running
                .unmet_expectations(&step.value)
                .map_err(|message| problem(line, column, message))?;
            let line = u32::try_from(line).unwrap_or(u32::MAX);
            failures.extend(wrong.into_iter().map(|message| Failure {
                step: number + 1,
                line,
                message,
            }));
        }

        Ok(TestResult {
            name: test.value.test.clone(),
            line: u32::try_from(test.referenced.line()).unwrap_or(u32::MAX),
            steps: test.value.steps.len(),
            failures,
        })
    }

    /// Runs a step, and describes each of its expectations that is not met.
    fn unmet_expectations(&mut self, step: &Step) -> Result<Vec<String>, String> {
        let from = self.simulation.actions().len();
        let mut did = self.run_step(step)?;
        did.incidents = std::mem::take(&mut self.observations.borrow_mut().incidents);
        self.compare(step, &did, from)
    }

    fn run_step(&mut self, step: &Step) -> Result<StepEffects, String> {
        check_step(step)?;
        self.note_arrival(false);

        let mut did = StepEffects {
            first_message: self.simulation.messages().len(),
            first_credit: self.observations.borrow().credited.len(),
            ..StepEffects::default()
        };
        let now = self.simulation.clock().unwrap_or(self.start);
        if let Some(after) = &step.after {
            self.simulation.advance(now.plus(parse_span(after)?));
        }
        if let Some(at) = &step.at {
            let at = parse_time(at)?;
            if at < now {
                return Err(format!(
                    "`at` is {at}, and the clock is already at {now}: expected a later time"
                ));
            }
            self.simulation.advance(at);
        }

        if let Some(kind) = &step.signal {
            let outcome = self.send_signal(step, kind, false)?;
            did.receipt = Some(self.receipt(&outcome));
            did.parts.clone_from(&outcome.parts);
            did.concerned = self.receiving_executions(step, outcome)?;
        } else if step.data.is_some()
            || step.attributes.is_some()
            || step.edit_lists
            || step.member_of.is_some()
            || step.id.is_some()
            || step.source.is_some()
        {
            return Err(
                "`data`, `attributes`, `edit_lists`, `member_of`, `id` and `source` belong to a signal: expected `signal`"
                    .to_owned(),
            );
        }

        if let Some(end) = &step.result {
            did.refused = self.apply_result(step, end)?;
        }
        if let Some(command) = manual_command(step) {
            did.refused = self.run_command(step, command)?;
        }
        if let Some(refusal) = self.run_operation(step)? {
            did.refused = Some(refusal);
        }

        if let Some(trouble) = self.simulation.problems().first() {
            return Err(trouble.clone());
        }
        self.note_messages();
        self.credit_signal_goals();
        Ok(did)
    }

    fn send_signal(
        &mut self,
        step: &Step,
        kind: &str,
        history: bool,
    ) -> Result<SignalOutcome, String> {
        self.signals += 1;
        // Steps share a second only because the test's clock stands still between them.
        self.simulation.set_ties(step.time.is_some() || self.compiled.sets_reorder_within());
        let now = self.simulation.clock().unwrap_or(self.start);
        let source = step.source.as_deref().or(kind.split('.').next()).unwrap_or(kind);
        let id = step.id.clone().unwrap_or_else(|| format!("test-{}", self.signals));
        let signal = Signal {
            time: Some(step.time.as_deref().map_or(Ok(now), |time| parse_event_time(time, now))?),
            identifiers: step.customer.as_ref().map_or_else(
                || Ok(self.identifiers.clone()),
                |c| parse_identifiers(c, &self.compiled, self.simulation.identity()),
            )?,
            data: parse_object("data", step.data.as_ref(), self.text)?,
            attributes: parse_object("attributes", step.attributes.as_ref(), self.text)?,
            history,
            edit_lists: step.edit_lists,
            member_of: parse_memberships(step)?,
            ..Signal::new(source, id, kind)
        };
        if let Err(wrong) = signal.check() {
            let texts: Vec<String> =
                wrong.into_iter().map(|(field, text)| format!("{field}: {text}")).collect();
            return Err(texts.join("; "));
        }
        let customer = self.simulation.key_for(&signal.identifiers)?;

        self.note_arrival(history);
        let outcome = self.simulation.signal(&signal);
        self.note_signal(customer.filter(|_| !outcome.duplicate), signal);
        Ok(outcome)
    }

    /// The executions that received the signal, excluding those that only reacted to a change in
    /// the customer.
    fn receiving_executions(
        &self,
        step: &Step,
        outcome: SignalOutcome,
    ) -> Result<Vec<Key>, String> {
        let customer = self.customer(step)?;
        let parts = outcome.parts.into_iter().filter(|p| !p.woken);
        Ok(parts
            .map(|p| Key {
                customer: customer.clone(),
                journey: p.journey,
                instance: p.instance,
                run: p.run,
            })
            .collect())
    }

    fn receipt(&self, outcome: &SignalOutcome) -> String {
        let mine = outcome.parts.iter().map(|p| p.fate.word()).collect::<Vec<_>>();
        match (outcome.duplicate, mine.is_empty()) {
            (true, _) => "duplicate".to_owned(),
            (false, true) => "no_match".to_owned(),
            (false, false) => mine.join(" "),
        }
    }

    fn run_command(&mut self, step: &Step, what: CommandKind) -> Result<Option<String>, String> {
        let key = Key::from_execution(
            self.execution(step, &[])?
                .ok_or("no execution has started, so there is nothing to operate on")?,
        );
        let command = Command {
            id: "by-hand".to_owned(),
            actor: "test".to_owned(),
            reason: step
                .hold
                .as_ref()
                .or(step.resume.as_ref())
                .cloned()
                .unwrap_or_else(|| "test".to_owned()),
            expected_visit: None,
            what,
        };
        Ok(self.simulation.command(&key, &command).err().map(|refusal| refusal.text))
    }

    /// The actions that the journey has created since the one at index `from`. An email to members
    /// is one action, however many members there are.
    fn written_actions(&self, from: usize) -> Vec<&Action> {
        let made = self.simulation.actions()[from..].iter();
        let own = made.filter(|made| sender_of_journey(&made.execution.journey).is_none());
        own.map(|made| &made.action).collect()
    }

    /// The version that an execution is on.
    fn version_of(&self, state: &Execution) -> Arc<CompiledJourney> {
        let version = self.simulation.version(&state.journey, state.version);
        version.unwrap_or_else(|| self.compiled.clone())
    }

    /// The key of the customer that a step is about.
    fn customer(&self, step: &Step) -> Result<Identifier, String> {
        let named = match &step.customer {
            Some(customer) => {
                parse_identifiers(customer, &self.compiled, self.simulation.identity())?
            }
            None => Vec::new(),
        };
        let sent = if named.is_empty() { &self.identifiers } else { &named };
        self.simulation.key_for(sent)?.ok_or_else(|| "`customer` is empty".to_owned())
    }

    /// The execution that a step checks: the newest that its signal concerned, or else the newest
    /// overall. If the step names an instance, only that instance is considered.
    fn execution(&self, step: &Step, concerned: &[Key]) -> Result<Option<&Execution>, String> {
        let customer = self.customer(step)?;
        let instance = step.expect.as_ref().and_then(|e| e.instance.as_deref());
        let all = self.simulation.executions_of(&customer);
        let all = all.filter(|e| sender_of_journey(&e.journey).is_none());
        let mine = all.filter(|e| instance.is_none() || e.instance.as_deref() == instance);
        let is_merged = |e: &Execution| {
            e.outcome.as_deref() == Some(MERGED_OUTCOME) && e.status == Status::Stopped
        };
        Ok(mine.max_by_key(|e| {
            (concerned.contains(&Key::from_execution(e)), !is_merged(e), e.started.at, e.run)
        }))
    }
}

/// Rejects a step that is empty, or whose keys exclude each other.
fn check_step(step: &Step) -> Result<(), String> {
    let operations = step.operations();
    if operations > 1 {
        return Err("a step can do only one thing: expected one of signal, result, override, hold, resume, stop, \
             retry, migrate, link, merge, unlink, history, topics".to_owned());
    }
    if step.after.is_some() && step.at.is_some() {
        return Err("a step has `after` or `at`, not both".to_owned());
    }
    if operations == 0 && step.after.is_none() && step.at.is_none() && step.expect.is_none() {
        return Err(
            "an empty step: expected a signal, a time, a manual operation, or `expect`".to_owned()
        );
    }
    Ok(())
}

fn manual_command(step: &Step) -> Option<CommandKind> {
    if let Some(to) = &step.moves {
        return Some(CommandKind::Override { to: to.clone(), run_actions: false });
    }
    if step.retry {
        return Some(CommandKind::RetryFailed { new_key: false });
    }
    if step.hold.is_some() {
        return Some(CommandKind::Hold);
    }
    if step.resume.is_some() {
        return Some(CommandKind::Resume);
    }
    let outcome = step.stop.as_ref()?;
    Some(CommandKind::Stop { outcome: Some(outcome.clone()).filter(|o| !o.is_empty()) })
}

/// Parses a customer's identifiers, and sorts them by the journey's `identify_by`, then by their
/// rank in the identity settings, then by name.
fn parse_identifiers(
    customer: &BTreeMap<String, String>,
    compiled: &CompiledJourney,
    identity: Option<&Settings>,
) -> Result<Vec<Identifier>, String> {
    let mut found = Vec::new();
    for (name, value) in customer {
        found.push(Identifier::new(name, value)?);
    }
    let rank = |i: &Identifier| {
        compiled.identify_by.iter().position(|n| *n == i.name).unwrap_or(usize::MAX)
    };
    found.sort_by_key(|i| (rank(i), identity.and_then(|s| s.rank(&i.name)).unwrap_or(usize::MAX)));
    Ok(found)
}

fn parse_memberships(step: &Step) -> Result<Vec<MemberOf>, String> {
    let parse = |written: &form::Membership| {
        let role = written.role.as_deref().unwrap_or_default();
        MemberOf::new(&written.account_id, role, written.left)
            .map_err(|why| format!("`member_of`: {why}"))
    };
    step.member_of.iter().flatten().map(parse).collect()
}

fn parse_object(
    field: &str,
    written: Option<&LocatedValue>,
    text: &str,
) -> Result<BTreeMap<String, Value>, String> {
    let Some(written) = written else {
        return Ok(BTreeMap::new());
    };
    match written.value(text).map_err(|wrong| format!("`{field}`: {wrong}"))? {
        Value::Map(map) => Ok(map),
        _ => Err(format!("`{field}` is not a map: expected names and values")),
    }
}

fn parse_time(text: &str) -> Result<Time, String> {
    Time::parse(text).map_err(|_| {
        format!("{:?} is not a valid time: expected one such as {DEFAULT_START}", shorten(text))
    })
}

/// Parses a signal's `time`, which is a time, or an offset from `now` such as `-2h`.
fn parse_event_time(text: &str, now: Time) -> Result<Time, String> {
    if text.starts_with('-') {
        return Ok(now.plus(parse_span(text)?));
    }
    parse_time(text).map_err(|error| format!("{error}, or an offset into the past such as -2h"))
}

fn parse_span(text: &str) -> Result<Span, String> {
    wait::parse_duration(text)
}
