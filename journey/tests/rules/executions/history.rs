//! Importing history produces the same state as if the signals had arrived live, but runs no
//! actions.

use crate::helper::{World, at, compile, format_event, key, signal};
use proptest::prelude::*;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::{Catalog, JourneyState, PlanPart, plan};
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::decide::{
    Command, CommandKind, ExecutionInput, Moment, decide_events,
};
use sojourn_journey::executions::enter::enter;
use sojourn_journey::executions::event::Event;
use sojourn_journey::executions::evolve::evolve;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::executions::notes::NoteKey;
use sojourn_journey::executions::owed::{needs_queue_release, next_replay_timer, next_timer};
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_journey::limits;
use sojourn_journey::reports::tally::Tally;
use std::sync::Arc;

/// Drives one customer through one journey, as a server does. Its clock stays in the present while
/// past rows are imported, whereas a simulation's clock follows the rows.
pub struct ImportDriver {
    journey: Arc<CompiledJourney>,
    now: Time,
    customer: Arc<Customer>,
    /// The customer's executions. Run `n` is at index `n - 1`.
    runs: Vec<Execution>,
    tally: Tally,
    log: Vec<String>,
}

impl Catalog for ImportDriver {
    fn live(&self, _: &str) -> Option<(u32, Arc<CompiledJourney>)> {
        Some((1, self.journey.clone()))
    }
    fn version(&self, _: &str, _: u32) -> Option<Arc<CompiledJourney>> {
        Some(self.journey.clone())
    }
    fn journeys_starting_on(&self, _: &str) -> Vec<String> {
        vec![self.journey.name.clone()]
    }
    fn state(&self, _: &str) -> JourneyState {
        JourneyState::Active
    }
}

impl ImportDriver {
    pub fn new(journey: &str, now: &str) -> ImportDriver {
        ImportDriver {
            journey: compile(journey),
            now: at(now),
            customer: Arc::new(Customer::new(key())),
            runs: Vec::new(),
            tally: Tally::default(),
            log: Vec::new(),
        }
    }

    fn last(&self) -> &Execution {
        self.runs.last().expect("an execution")
    }

    /// Takes a step and returns its events: `row TIME SIGNAL`, `end`, `live SIGNAL`, `wait TIME`,
    /// `hold` or `resume`.
    pub fn step(&mut self, step: &str) -> String {
        let (word, rest) = step.split_once(' ').unwrap_or((step, ""));
        match word {
            "row" => {
                let (time, text) = rest.split_once(' ').expect("row TIME SIGNAL");
                self.signal(text, at(time), true);
            }
            "live" => self.signal(rest, self.now, false),
            "end" => self.replay(self.now),
            "wait" => self.wait(at(rest)),
            "hold" => self.command(CommandKind::Hold),
            "resume" => self.command(CommandKind::Resume),
            _ => panic!("unknown step {step:?}"),
        }
        std::mem::take(&mut self.log).join(" | ")
    }

    fn signal(&mut self, text: &str, time: Time, history: bool) {
        let mut signal = signal(text, "id", time);
        signal.history = history;
        self.replay(time);
        let moment = Moment::for_signal(&signal, self.now);
        let planned = plan(self, Some(&self.customer), &key(), &signal, moment.clock());
        self.customer = planned.customer;
        for part in planned.parts {
            match part {
                PlanPart::Existing { run, .. } => {
                    self.decide(run, ExecutionInput::Signal(&signal), moment)
                }
                PlanPart::Enter { run, .. } => {
                    let events =
                        enter(&self.journey, 1, &self.customer, &signal, None, run, moment);
                    self.apply(run, &events);
                }
                PlanPart::Refused { .. } => self.log.push("no entry".to_owned()),
                PlanPart::Ended { .. } => {}
            }
        }
    }

    fn replay(&mut self, until: Time) {
        while let Some(timer) =
            self.runs.last().and_then(|e| next_replay_timer(e, until, |t| !t.waits))
        {
            let timer = timer.clone();
            self.fire(&timer, Moment::replay(until, self.now));
        }
    }

    /// Advances the clock, firing due timers as the scheduler would.
    fn wait(&mut self, until: Time) {
        while let Some(timer) = next_timer(self.last()).filter(|t| t.due <= until).cloned() {
            self.now = self.now.max(timer.due);
            self.fire(&timer, Moment::now(self.now));
        }
        self.now = until;
    }

    fn fire(&mut self, timer: &sojourn_journey::executions::execution::Timer, moment: Moment) {
        let input =
            ExecutionInput::Timer { visit: timer.visit, place: &timer.place, round: timer.round };
        self.decide(self.last().run, input, moment);
    }

    fn command(&mut self, what: CommandKind) {
        let command = Command {
            id: "c".to_owned(),
            actor: "ann".to_owned(),
            reason: String::new(),
            expected_visit: None,
            what,
        };
        let run = self.last().run;
        let now = Moment::now(self.now);
        self.decide(run, ExecutionInput::Command(&command), now);
        while needs_queue_release(self.last()) {
            self.decide(run, ExecutionInput::Release, now);
        }
    }

    fn decide(&mut self, run: u32, input: ExecutionInput<'_>, moment: Moment) {
        let state = &self.runs[run as usize - 1];
        let events = decide_events(&self.journey, state, &self.customer, input, moment);
        self.apply(run, &events.expect("it is not refused"));
    }

    fn apply(&mut self, run: u32, events: &[Event]) {
        // Storage keeps one `at` and `occurred` per decision and execution, so all these events
        // must share them.
        let times = |event: &Event| (event.at, event.occurred);
        assert!(events.windows(2).all(|pair| times(&pair[0]) == times(&pair[1])));
        let index = run as usize - 1;
        self.tally.count("", self.runs.get(index), events);
        for event in events {
            match self.runs.get_mut(index) {
                Some(state) => evolve(state, event),
                None => self.runs.extend(Execution::begin(event)),
            }
            Arc::make_mut(&mut self.customer).apply_event(&self.journey.name, None, run, event);
            self.log.extend(format_event(event));
        }
    }
}

/// Runs the steps with the clock at `now`, and checks each step's events. `*` matches anything.
fn check(journey: &str, now: &str, steps: &[(&str, &str)]) -> ImportDriver {
    let mut owner = ImportDriver::new(journey, now);
    for (step, expected) in steps {
        let found = owner.step(step);
        assert!(
            *expected == "*" || found == *expected,
            "{step}\n  expected {expected}\n  found    {found}"
        );
    }
    owner
}

const TRIAL_JOURNEY: &str = r#"
journey: j
entry: [{ on: a.signup }]
reentry: { mode: after_exit, wait: 30d }
stages:
  - stage: trial
    enter: [{ email: { to: "{{ customer.email }}", subject: Welcome, text: Hello } }]
    transitions:
      - { to: paid, on: a.paid }
      - { to: lapsed, after: 7d }
  - stage: lapsed
    enter: [{ log: { text: lapsed } }]
    transitions:
      - { to: paid, on: a.paid }
      - { to: lost, after: 20d }
  - { stage: paid, enter: [{ log: { text: thanks } }], end: converted }
  - { stage: lost, enter: [{ log: { text: goodbye } }], end: lost }
"#;

const SIGNUP: (&str, &str) = (
    "row 1d a.signup",
    "start trial 1 | arm trial/1 8d | do trial/enter/0 | skipped history import",
);
const TRIAL_LAPSE_EVENTS: &str = "fire trial/1 | trial>lapsed 2 (timer trial/1) | arm lapsed/1 28d | do lapsed/enter/0 | \
                      skipped history import";

#[test]
fn a_row_dated_before_a_timer_is_applied_first_however_late_it_is_imported() {
    let paid = "trial>paid 2 (signal trial/0) | do paid/enter/0 | completed paid converted | skipped history import";
    let steps = [SIGNUP, ("wait 500d", ""), ("row 7d a.paid", paid), ("end", "")];
    let owner = check(TRIAL_JOURNEY, "400d", &steps);
    assert_eq!(owner.last().ended.map(|ended| ended.at), Some(at("7d")));
    assert!(owner.last().owed.is_empty());
}

#[test]
fn timers_due_before_an_imported_row_fire_first() {
    let paid = format!(
        "{TRIAL_LAPSE_EVENTS} | lapsed>paid 3 (signal lapsed/0) | do paid/enter/0 | completed paid converted | skipped history import"
    );
    check(TRIAL_JOURNEY, "400d", &[SIGNUP, ("row 9d a.paid", &paid)]);
}

#[test]
fn after_an_import_overdue_timers_skip_their_actions_and_future_timers_run_them() {
    let lost =
        "fire lapsed/1 | lapsed>lost 3 (timer lapsed/1) | do lost/enter/0 | completed lost lost";
    let steps = [SIGNUP, ("end", TRIAL_LAPSE_EVENTS), ("wait 27d", ""), ("wait 28d", lost)];
    assert_eq!(check(TRIAL_JOURNEY, "10d", &steps).last().owed.len(), 1);
}

#[test]
fn a_live_signal_runs_its_own_actions_but_not_those_of_imported_history() {
    let paid = format!(
        "{TRIAL_LAPSE_EVENTS} | lapsed>paid 3 (signal lapsed/0) | do paid/enter/0 | completed paid converted"
    );
    let owner = check(TRIAL_JOURNEY, "10d", &[SIGNUP, ("live a.paid", &paid)]);
    assert_eq!(owner.last().owed.len(), 1);
}

#[test]
fn the_reentry_wait_uses_the_times_of_imported_rows() {
    let again = "start trial 2 | arm trial/1 39d | do trial/enter/0 | skipped history import";
    let steps = [
        SIGNUP,
        ("row 2d a.paid", "*"),
        ("row 31d a.signup", "no entry"),
        ("row 32d a.signup", again),
    ];
    check(TRIAL_JOURNEY, "400d", &steps);
}

#[test]
fn an_imported_row_older_than_a_live_run_does_not_change_its_timers() {
    let start = r#"live a.signup attributes={"email":"a@example.org"}"#;
    let mut owner = check(TRIAL_JOURNEY, "400d", &[(start, "*")]);
    let before = owner.last().clone();
    assert!(
        owner
            .step("row 5d a.paid")
            .starts_with("refused history import: the signal is older than this run")
    );
    assert_eq!(owner.step("end"), "");
    assert_eq!((&owner.last().timers, &owner.last().owed), (&before.timers, &before.owed));
    assert!(owner.step("wait 407d").ends_with("arm lapsed/1 427d | do lapsed/enter/0"));
}

#[test]
fn an_imported_row_dated_during_a_live_run_moves_it_without_actions() {
    let start = r#"live a.signup attributes={"email":"a@example.org"}"#;
    let paid = "trial>paid 2 (signal trial/0) | do paid/enter/0 | completed paid converted | skipped history import";
    let steps = [(start, "*"), ("wait 404d", ""), ("row 402d a.paid", paid)];
    // The welcome message from the live signal is still pending.
    assert_eq!(check(TRIAL_JOURNEY, "400d", &steps).last().owed.len(), 1);
}

#[test]
fn rows_imported_during_a_hold_are_queued_and_run_no_actions_on_resume() {
    let released = format!(
        "resumed ann | {TRIAL_LAPSE_EVENTS} | take | unmatched a.other | take | lapsed>paid 3 (signal lapsed/0) | do paid/enter/0 | \
         completed paid converted"
    );
    let steps = [
        SIGNUP,
        ("hold", "held ann"),
        ("row 9d a.other", "waits trial/1 | queue a.other"),
        ("end", ""),
        ("live a.paid", "queue a.paid"),
        ("resume", &released),
    ];
    assert_eq!(check(TRIAL_JOURNEY, "10d", &steps).last().owed.len(), 1);
}

const REMINDER_JOURNEY: &str = r#"
journey: j
entry: [{ on: a.start }]
stages:
  - stage: open
    repeat:
      - { every: 1h, do: [{ log: { text: hourly } }] }
      - { every: 100d, at_most: 12, do: [{ log: { text: rarely } }] }
    transitions: [{ to: done, on: a.done }]
  - { stage: done, end: done }
"#;

#[test]
fn an_import_skips_years_of_repeat_rounds_at_once_and_counts_them_towards_the_limit() {
    let end = "fire open/repeat/0 | do open/repeat/0/do/0 | arm open/repeat/0 24001h #2 | skipped history import | \
               fire open/repeat/1 | do open/repeat/1/do/0 | arm open/repeat/1 1100d #11 | skipped history import";
    check(REMINDER_JOURNEY, "1000d", &[("row 0s a.start", "*"), ("end", end)]);
}

#[test]
fn a_loop_of_timers_is_bounded_and_reported() {
    // With `after: 1h`, the loop keeps a timer and continues in the present. With a past date, it
    // never advances in time and must be stopped.
    for (trigger, timers) in [("after: 1h", 1), (r#"at: '"2020-01-01T00:00:00Z"'"#, 0)] {
        let journey = format!(
            "journey: j\nentry: [{{ on: a.start }}]\nstages:\n\
             - {{ stage: one, transitions: [{{ to: two, {trigger} }}] }}\n\
             - {{ stage: two, transitions: [{{ to: one, {trigger} }}, {{ to: done, on: a.done }}] }}\n\
             - {{ stage: done, end: done }}\n"
        );
        let owner = check(&journey, "1000d", &[("row 0s a.start", "*"), ("end", "*")]);
        let state = owner.last();
        assert!(state.visit.number <= limits::MAX_IMPORTED_VISITS + 1);
        assert_eq!(state.incident.as_ref().map(|i| i.place.as_str()), Some("history"));
        assert_eq!(state.timers.iter().filter(|t| t.due > owner.now).count(), timers);
        assert_eq!(state.timers.len(), timers);
    }
}

const SCORING_JOURNEY: &str = r#"
journey: j
entry: [{ on: a.start }]
stages:
  - stage: scoring
    enter: [{ webhook: { to: hook, await: score } }]
    transitions:
      - { to: done, when: 'action.score.status == "done"' }
      - { to: done, on: a.done }
  - { stage: done, end: done }
"#;

#[test]
fn awaiting_an_action_skipped_by_an_import_raises_an_incident_until_the_next_move() {
    let mut owner = check(SCORING_JOURNEY, "400d", &[("row 1d a.start", "*")]);
    let incident = owner.last().incident.clone().expect("an incident");
    assert!(incident.message.text().contains("`score`, which the history import skipped"));
    owner.step("row 2d a.done");
    assert_eq!((owner.last().is_ended(), &owner.last().incident), (true, &None));
}

#[test]
fn a_journey_can_branch_on_an_action_skipped_by_an_import() {
    let journey = SCORING_JOURNEY.replace(r#"== "done""#, r#"== "skipped""#);
    let owner = check(&journey, "400d", &[("row 1d a.start", "*")]);
    assert_eq!((owner.last().is_ended(), &owner.last().incident), (true, &None));
}

#[test]
fn an_import_stops_a_loop_that_endlessly_retries_a_skipped_action() {
    let journey = SCORING_JOURNEY.replace(
        "{ to: done, on: a.done }",
        r#"{ to: scoring, when: 'action.score.status == "skipped"' }"#,
    );
    let owner = check(&journey, "400d", &[("row 1d a.start", "*")]);
    assert!(owner.last().owed.is_empty() && owner.last().incident.is_some());
}

const ALL_FEATURES_JOURNEY: &str = r#"
journey: j
entry: [{ on: a.start }]
exit: [{ on: a.gone, outcome: gone }]
deadline: { after: 40d, escalate: [{ log: { text: late } }], move: idle }
goal: { stage: two, within: 10d }
reentry: { mode: after_exit, wait: 2d }
variables: { n: { type: number, from: signal.data.n } }
stages:
  - stage: one
    enter: [{ webhook: { to: hook } }]
    leave: [{ log: { text: out } }]
    repeat:
      - { every: 1d, at_most: 5, do: [{ log: { text: again } }] }
      - { every: 7h, do: [{ log: { text: often } }] }
    stalled_after: 2d
    deadline: [{ after: 3d, escalate: [{ log: { text: chase } }] }, { after: 6d, move: idle }]
    transitions:
      - { to: two, on: a.up, where: 'signal.data.n > 2', keep: { n: signal.data.n } }
      - { to: two, all: [a.p, a.q], within: 2d }
      - { to: idle, after: 30h, when: 'vars.n > 3' }
      - { to: idle, at: a.due }
  - stage: two
    transitions:
      - { to: one, absent: a.p, within: 12h }
      - { to: one, absent: a.up, after: a.q, within: 1d }
      - { to: idle, sequence: [a.p, a.q] }
      - { to: end, on: a.end }
  - stage: idle
    transitions:
      - { to: one, on: a.back }
      - { to: two, on: a.p, when: 'customer.tier > 3' }
      - { to: end, after: 5d }
  - stage: end
    end: done
"#;

/// Random history rows, each as the hours since the previous row and a signal.
fn rows() -> impl Strategy<Value = Vec<(u32, String)>> {
    let kinds = ["a.start", "a.up", "a.p", "a.q", "a.back", "a.end", "a.gone", "a.moved"];
    let row = (prop::sample::select(kinds.to_vec()), 0..6u32).prop_map(|(kind, n)| match kind {
        "a.moved" => format!(r#"a.moved {{"due":"{}"}}"#, at(&format!("{}d", 1 + n * 4))),
        _ => format!(r#"{kind} {{"n":{n}}}"#),
    });
    prop::collection::vec((0..90u32, row), 0..30)
}

/// An execution without the numbers that depend on how many rounds of a repeat were recorded, or
/// its note of unsent messages, which an import skips.
fn without_round_numbers(state: &Execution) -> Execution {
    let mut state = state.clone();
    state.next = 0;
    state.facts.retain(|path, _| NoteKey::from_path(path) != Some(NoteKey::Demands));
    state.facts.values_mut().for_each(|fact| fact.position = 0);
    state.timers.sort_by(|a, b| a.place.cmp(&b.place));
    for timer in state.timers.iter_mut().filter(|t| t.place.ends_with("repeat/1")) {
        timer.round = 0;
    }
    state
}

/// Imports the rows `later` hours after the last of them, and compares the result with a
/// simulation.
fn compare(journey: &str, rows: &[(u32, String)], later: u32, held: bool) {
    // A live run that catches up dates a timer's visit differently, and an import never catches up.
    let journey = &format!("{journey}\nreorder_within: off\n");
    let first = r#"a.start {"n":1} attributes={"tier":4}"#;
    let now = format!("{}h", 1 + rows.iter().map(|row| row.0).sum::<u32>() + later);
    let mut world = World::new(&[journey]);
    let mut owner = ImportDriver::new(journey, &now);

    world.step("1h", first);
    owner.step(&format!("row 1h {first}"));
    if held {
        owner.step("hold");
    }
    let mut hours = 1;
    for (pass, row) in rows {
        hours += pass;
        world.step(&format!("{hours}h"), row);
        owner.step(&format!("row {hours}h {row}"));
    }
    world.step(&now, "wait");
    owner.step("end");
    if held {
        owner.step("resume");
    }

    let expected: Vec<Execution> =
        world.simulation.executions().map(without_round_numbers).collect();
    assert_eq!(owner.runs.iter().map(without_round_numbers).collect::<Vec<_>>(), expected);
    // `ImportDriver` bypasses the `turn` module, which records the signal that ended a run, so
    // ignore that field. `late_entries` checks it for imports.
    let mut customer = world.simulation.customer(&key()).expect("a customer").clone();
    for run in &mut customer.runs {
        run.past.ended_by = None;
    }
    assert_eq!(*owner.customer, customer);

    let mut tally = Tally::default();
    for state in &expected {
        let events = world.events().into_iter().filter(|(key, _)| key.run == state.run);
        tally.count("", None, &events.map(|(_, event)| event).collect::<Vec<_>>());
    }
    assert_eq!(owner.tally, tally);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 192, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn an_import_reaches_the_same_state_as_a_live_simulation(rows in rows(), later in 0..400u32) {
        compare(ALL_FEATURES_JOURNEY, &rows, later, false);
    }

    /// A held execution queues all of the customer's rows, so none of them can start another run.
    /// Re-entry is disabled so that the simulation agrees.
    #[test]
    fn an_import_into_a_held_run_matches_a_simulation(rows in rows(), later in 0..400u32) {
        let once = ALL_FEATURES_JOURNEY.replace("mode: after_exit, wait: 2d", "mode: never");
        compare(&once, &rows, later, true);
    }
}
