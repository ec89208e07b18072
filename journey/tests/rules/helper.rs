//! Runs tables of steps in a simulation, and formats the events compactly for comparison.

use sojourn_journey::data::signal::{Identifier, Signal};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::data::value::Value;
use sojourn_journey::executions::decide::{AttemptResult, Command, CommandKind};
use sojourn_journey::executions::event::{ActionOutcome, Cause, Event, EventKind};
use sojourn_journey::executions::execution::{Execution, NOTE_PATH_PREFIX};
use sojourn_journey::language::compile::{CompileContext, Journey};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::testing::simulate::{Key, SignalOutcome, Simulation};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

/// The start time of every test: 5 January 2026 at 08:00 UTC, in microseconds.
pub const START: i64 = 1_767_600_000_000_000;

/// A step: its time since the start, its input, the expected answer and the expected events.
///
/// The input is a signal (`TYPE`, `TYPE {json}` or `TYPE {json} id=… at=-1h of=ID and=NAME:VALUE
/// attributes={json}`), `wait`, an action's result (`done`, `failed`, `skipped`, `retry` or
/// `defer`, followed by `ACTION`), or a command.
///
/// The commands are `hold`, `resume`, `stop OUTCOME`, `override STAGE`, `override+ STAGE` (with
/// actions), `visit N override STAGE` and `clear` (the incident). For a failed action, given by
/// name or place, there are also `again ACTION`, `again+ ACTION` (with a new key) and
/// `skip ACTION`.
///
/// The answer is the signal's result in each execution (joined by ` & `), `no_match`, a substring
/// of a refusal, or empty. The events are all those since the previous step, joined by ` | `; `*`
/// matches anything.
pub type Step<'a> = (&'a str, &'a str, &'a str, &'a str);

pub fn compile(text: &str) -> Arc<CompiledJourney> {
    thread_local! {
        /// A cache, because property tests use the same journey for every case, and compiling it
        /// takes longer than running the case.
        static COMPILED: RefCell<BTreeMap<String, Arc<CompiledJourney>>> = RefCell::default();
    }
    let compile = || match Journey::compile(text, &CompileContext::default()) {
        Ok(checked) => Arc::new(checked.compiled),
        Err(problems) => panic!("the journey of the test is wrong: {problems:#?}\n{text}"),
    };
    COMPILED.with_borrow_mut(|all| all.entry(text.to_owned()).or_insert_with(compile).clone())
}

/// The messages of a journey's errors and warnings, one per line.
pub fn problems(text: &str) -> String {
    let found =
        Journey::compile(text, &CompileContext::default()).map_or_else(|all| all, |c| c.warnings);
    let messages: Vec<String> = found.into_iter().map(|problem| problem.message).collect();
    messages.join("\n")
}

pub fn key() -> Identifier {
    Identifier::new("id", "c1").expect("an identifier")
}

pub fn parse_span(text: &str) -> Span {
    sojourn_journey::language::wait::parse_duration(text).expect("a span")
}

pub fn at(text: &str) -> Time {
    if text == "0s" { Time(START) } else { Time(START).plus(parse_span(text)) }
}

pub fn parse_map(json: &str) -> BTreeMap<String, Value> {
    match Value::from_json(json.as_bytes()) {
        Ok(Value::Map(map)) => map,
        other => panic!("no JSON object: {json}: {other:?}"),
    }
}

/// Parses a signal in the notation of [`Step`].
pub fn signal(text: &str, id: &str, now: Time) -> Signal {
    let (kind, mut rest) = text.split_once(' ').unwrap_or((text, ""));
    let mut signal =
        Signal { time: Some(now), identifiers: vec![key()], ..Signal::new("test", id, kind) };

    if rest.starts_with('{') {
        let end = rest.find("} ").map_or(rest.len(), |i| i + 1);
        signal.data = parse_map(&rest[..end]);
        rest = &rest[end..];
    }
    for word in rest.split_whitespace() {
        match word.split_once('=') {
            Some(("id", id)) => signal.id = id.to_owned(),
            Some(("at", shift)) => {
                let (sign, span) = shift.split_at(1);
                let span = parse_span(span).0;
                signal.time = Some(now.plus(Span(if sign == "-" { -span } else { span })));
            }
            Some(("of", value)) => {
                signal.identifiers = vec![Identifier::new("id", value).expect("an identifier")]
            }
            Some(("and", other)) => {
                let (name, value) = other.split_once(':').expect("and=NAME:VALUE");
                let other = Identifier::new(name, value).expect("an identifier");
                signal.identifiers.push(other);
            }
            Some(("attributes", json)) => signal.attributes = parse_map(json),
            _ => panic!("unknown word {word:?} in {text:?}"),
        }
    }
    signal
}

/// A simulation that records its events.
pub struct World {
    pub simulation: Simulation<'static>,
    log: Rc<RefCell<Vec<String>>>,
    all: Rc<RefCell<Vec<(Key, Event)>>>,
    count: usize,
}

impl World {
    pub fn new(journeys: &[&str]) -> World {
        let mut simulation = Simulation::new(journeys.iter().map(|j| compile(j)), "test");
        let log = Rc::new(RefCell::new(Vec::new()));
        let all = Rc::new(RefCell::new(Vec::new()));
        let write = Rc::clone(&log);
        let keep = Rc::clone(&all);
        simulation.watch(move |happened| {
            if let Some(text) = format_event(happened.event) {
                write.borrow_mut().push(text);
            }
            keep.borrow_mut().push((happened.key.clone(), happened.event.clone()));
        });
        simulation.advance(Time(START));
        World { simulation, log, all, count: 0 }
    }

    /// Every event so far, with its execution.
    pub fn events(&self) -> Vec<(Key, Event)> {
        self.all.borrow().clone()
    }

    /// The body of every action so far, as JSON.
    pub fn bodies(&self) -> Vec<String> {
        self.simulation
            .actions()
            .iter()
            .map(|made| String::from_utf8_lossy(&made.action.body).into_owned())
            .collect()
    }

    /// The most recently started execution, which commands apply to.
    pub fn execution(&self) -> &Execution {
        let all = self.simulation.executions();
        all.max_by_key(|e| (e.started.at, e.run)).expect("an execution")
    }

    /// Why the latest execution is where it is.
    pub fn why(&self, when: &str) -> sojourn_journey::executions::why::Explanation {
        let execution = self.execution();
        let journey = self.simulation.journey(&execution.journey);
        let customer = self.simulation.customer(&execution.customer);
        sojourn_journey::executions::why::why(
            journey.expect("its journey"),
            execution,
            customer.expect("its customer"),
            at(when),
        )
    }

    /// Runs a step, and returns the answer and the events.
    pub fn step(&mut self, when: &str, what: &str) -> (String, String) {
        let now = at(when);
        assert!(self.simulation.clock() <= Some(now), "steps go forward: {when} {what}");
        self.simulation.advance(now);

        let (word, rest) = what.split_once(' ').unwrap_or((what, ""));
        let answer = match word {
            "wait" => String::new(),
            "hold" => self.command(CommandKind::Hold, None),
            "resume" => self.command(CommandKind::Resume, None),
            "stop" => self.command(
                CommandKind::Stop { outcome: Some(rest.to_owned()).filter(|r| !r.is_empty()) },
                None,
            ),
            "override" => self
                .command(CommandKind::Override { to: rest.to_owned(), run_actions: false }, None),
            "override+" => {
                self.command(CommandKind::Override { to: rest.to_owned(), run_actions: true }, None)
            }
            "visit" => {
                let (visit, to) = rest.split_once(" override ").expect("visit N override STAGE");
                let visit = visit.parse().expect("a number");
                self.command(
                    CommandKind::Override { to: to.to_owned(), run_actions: false },
                    Some(visit),
                )
            }
            "done" => self.result(rest, AttemptResult::Done { detail: "200".to_owned() }),
            "failed" => self.result(rest, AttemptResult::Failed { error: "no".to_owned() }),
            "skipped" => self.result(rest, AttemptResult::Skipped { reason: "cap".into() }),
            "again" | "again+" => {
                let what = CommandKind::RetryAction {
                    action: self.failed_action_number(rest),
                    new_key: word == "again+",
                };
                self.command(what, None)
            }
            "skip" => {
                let action = self.failed_action_number(rest);
                self.command(CommandKind::SkipAction { action }, None)
            }
            "clear" => self.command(CommandKind::ClearIncident, None),
            "defer" => {
                let next = now.plus(parse_span("1m"));
                let error = "later".to_owned();
                self.result(rest, AttemptResult::Deferred { error, next })
            }
            "retry" => {
                let next = now.plus(parse_span("1m"));
                self.result(rest, AttemptResult::Retry { error: "busy".to_owned(), next })
            }
            _ => {
                self.count += 1;
                let signal = signal(what, &format!("s{}", self.count), now);
                format_outcome(&self.simulation.signal(&signal))
            }
        };

        (answer, self.log.take().join(" | "))
    }

    pub fn command(&mut self, what: CommandKind, expected_visit: Option<u32>) -> String {
        let key = Key::from_execution(self.execution());
        let text = |t: &str| t.to_owned();
        let command = Command {
            id: text("c"),
            actor: text("ann"),
            reason: text("why not"),
            expected_visit,
            what,
        };
        self.simulation.command(&key, &command).err().map(|r| r.text).unwrap_or_default()
    }

    /// The number of the named failed action. Falls back to parsing `action` as a number, and then
    /// to 999.
    fn failed_action_number(&self, action: &str) -> u64 {
        let failed = self.execution().failed.iter();
        let mut of_name = failed
            .filter(|f| f.action.awaited.as_deref() == Some(action) || f.action.place == action);
        let given = || action.parse().unwrap_or(999);
        of_name.next().map_or_else(given, |f| f.number)
    }

    fn result(&mut self, action: &str, result: AttemptResult) -> String {
        let key = Key::from_execution(self.execution());
        if self.simulation.supply_result(&key, action, result) {
            String::new()
        } else {
            format!("nothing owes {action}")
        }
    }
}

/// Formats a signal's outcome compactly.
pub fn format_outcome(outcome: &SignalOutcome) -> String {
    let parts: Vec<String> = outcome.parts.iter().map(|p| p.fate.to_string()).collect();
    let text = if parts.is_empty() { "no_match".to_owned() } else { parts.join(" & ") };
    if outcome.duplicate { format!("duplicate: {text}") } else { text }
}

/// Runs the steps on a journey, and checks each answer and its events.
pub fn check(journey: &str, steps: &[Step<'_>]) -> World {
    check_all(&[journey], steps)
}

/// Like [`check`], with several journeys.
pub fn check_all(journeys: &[&str], steps: &[Step<'_>]) -> World {
    let mut world = World::new(journeys);
    for (number, (when, what, answer, events)) in steps.iter().enumerate() {
        let (found_answer, found_events) = world.step(when, what);
        let same_answer =
            if answer.is_empty() { found_answer.is_empty() } else { found_answer.contains(answer) };
        assert!(
            same_answer && (*events == "*" || *events == found_events),
            "step {number}: {when} {what}\n  expected {answer:?}: {events}\n  found    {found_answer:?}: {found_events}"
        );
    }
    assert_eq!(world.simulation.problems(), &[] as &[String]);
    world
}

/// Formats an event compactly; `None` for events that only the simulator adds.
pub fn format_event(event: &Event) -> Option<String> {
    let place = |p: &str| p.replace("stage/", "").replace("/transition/", "/");
    Some(match &event.what {
        EventKind::Started { stage, run, .. } => format!("start {stage} {run}"),
        EventKind::Fact { path, .. } if path.starts_with(NOTE_PATH_PREFIX) => return None,
        EventKind::Fact { path, value, changed, .. } => {
            format!("{} {path}={}", if *changed { "fact" } else { "same" }, value.to_json())
        }
        EventKind::Variable { name, value, .. } => format!("var {name}={}", value.to_json()),
        EventKind::Kept { name, value } => format!("keep {name}={}", value.to_json()),
        EventKind::Seen { place: p, step } => format!("saw {} #{step}", place(p)),
        EventKind::Migrated(m) => format!("migrate {} {}", m.version, m.stage),
        EventKind::Acted { place: p } => format!("act {}", place(p)),
        EventKind::TimerCancelled { place: p, .. } => format!("cancel {}", place(p)),
        EventKind::Forgotten { place: p } => format!("forgot {}", place(p)),
        EventKind::Moved { from, to, visit, cause } => {
            let by = match cause {
                Cause::Signal { place: p } => format!("signal {}", place(p)),
                Cause::Condition { place: p } => format!("condition {}", place(p)),
                Cause::Timer { place: p } => format!("timer {}", place(p)),
                Cause::Deadline { place: p } => format!("deadline {}", place(p)),
                Cause::Split { place: p } => format!("split {}", place(p)),
                Cause::Override(by) => format!("override {}", by.actor),
            };
            format!("{from}>{to} {visit} ({by})")
        }
        EventKind::TimerArmed(t) => {
            let minutes = t.due.since(Time(START)).0 / 60_000_000;
            let due = match (minutes % 1440, minutes % 60) {
                (0, _) => format!("{}d", minutes / 1440),
                (_, 0) => format!("{}h", minutes / 60),
                _ => format!("{minutes}m"),
            };
            format!(
                "arm {} {due}{}",
                place(&t.place),
                if t.round == 1 { String::new() } else { format!(" #{}", t.round) }
            )
        }
        EventKind::TimerFired { place: p, .. } => format!("fire {}", place(p)),
        EventKind::TimerWaits { place: p, .. } => format!("waits {}", place(p)),
        EventKind::Action(a) => format!("do {}", place(&a.place)),
        EventKind::Attempted { attempt, error, .. } => format!("attempt {attempt} {error}"),
        EventKind::Settled { outcome: ActionOutcome::Skipped { reason }, .. }
            if reason.text() == "simulated" =>
        {
            return None;
        }
        EventKind::Settled { outcome, .. } => match outcome {
            ActionOutcome::Done { detail } => format!("done {detail}"),
            ActionOutcome::Failed { error } => format!("failed {error}"),
            ActionOutcome::Skipped { reason } => format!("skipped {reason}"),
        },
        EventKind::Unmatched { kind } => format!("unmatched {kind}"),
        EventKind::Assigned(a) => {
            let again = if a.counted { "" } else { " (not counted)" };
            format!("assigned {} {}{again}", a.split, a.group)
        }
        EventKind::Credited { split, group, .. } => format!("credited {split} {group}"),
        EventKind::TimeRepaired { .. } => "time repaired".to_owned(),
        EventKind::Inherited(_) => "inherited".to_owned(),
        EventKind::Unrendered { action, error, context } if context.lacks_address => {
            format!("unaddressed {}: {error}", place(&action.place))
        }
        EventKind::Unrendered { action, .. } => format!("unrendered {}", place(&action.place)),
        EventKind::GoalReached { within, .. } => {
            format!("goal {}", if *within { "in time" } else { "late" })
        }
        EventKind::Overdue { place: p } => format!("overdue {}", place(p)),
        EventKind::Stalled => "stalled".to_owned(),
        EventKind::Incident { place: p, message, .. } => {
            format!("incident {}: {message}", place(p))
        }
        EventKind::Retried { action, new_key, by } => {
            let key = if *new_key { " with a new key" } else { "" };
            format!("retried {action}{key} by {}", by.actor)
        }
        EventKind::Claimed { action, to, .. } => format!("task {action} is {to}'s"),
        EventKind::Skipped { action, by } => format!("skipped {action} by {}", by.actor),
        EventKind::IncidentCleared { by, .. } => match by {
            Some(by) => format!("cleared by {}", by.actor),
            None => "cleared".to_owned(),
        },
        EventKind::Held { actor, .. } => format!("held {actor}"),
        EventKind::Resumed { actor, .. } => format!("resumed {actor}"),
        EventKind::Refused { reason, .. } => format!("refused {reason}"),
        EventKind::SignalWaits(signal) => format!("queue {}", signal.kind),
        EventKind::SignalTaken => "take".to_owned(),
        EventKind::CaughtUp(early) => format!("catch up {}", early.signal.kind),
        EventKind::Ended { status, stage, outcome, by, .. } => format!(
            "{} {stage} {}{}",
            status.word(),
            outcome.as_deref().unwrap_or("-"),
            by.as_ref().map(|b| format!(" by {}", b.actor)).unwrap_or_default()
        ),
    })
}

/// Runs the text of a test file, all of whose tests must pass.
pub fn assert_tests_pass(journey: &str, tests: &str) {
    let report = sojourn_journey::testing::testfile::run(tests, &compile(journey));
    let tests = report.unwrap_or_else(|problem| panic!("{problem}")).tests;
    let failures =
        Vec::from_iter(tests.iter().flat_map(|test| {
            test.failures.iter().map(|failure| format!("{}: {failure}", test.name))
        }));
    assert!(!tests.is_empty() && failures.is_empty(), "{}\n{journey}", failures.join("\n"));
}
