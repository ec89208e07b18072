//! One execution's share of a turn: finds the run that an input is for, and decides its events.

use super::{
    Changes, DecisionPart, EventlessFate, ExecutionKey, MissingData, PreparedTurn, Turn,
    TurnContext, TurnInput, TurnOutcome, TurnPurpose, entries,
};
use crate::customers::activity::ActiveTimesCollector;
use crate::customers::customer::{Customer, Run};
use crate::customers::plan::{Plan, PlanPart};
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::executions::catch_up::{self, CatchUpWindow, RecalledHistory};
use crate::executions::decide::{self as rules, CommandKind, Moment, Refusal};
use crate::executions::enter::{self, ExecutionStart};
use crate::executions::event::Event;
use crate::executions::evolve::evolve;
use crate::executions::execution::Execution;
use crate::executions::migration::{BackfilledValues, MigrationVersions};
use crate::executions::owed::first_overdue_timer;
use crate::language::compiled::CompiledJourney;
use std::sync::Arc;

/// A request for one execution to decide its events for the current input. [`answer_question`]
/// answers it.
#[derive(Debug)]
pub struct ExecutionQuestion {
    pub execution: ExecutionKey,
    /// Set if the input starts the execution.
    pub start: Option<ExecutionStart>,
    /// Whether the signal is for other executions, so that this execution only learns that the
    /// record has changed.
    pub touched: bool,
}

impl ExecutionQuestion {
    /// Converts a [`PlanPart`] to a question. A refusal or an ended run needs no decision, so its
    /// result is added to `known` instead.
    pub(super) fn from_plan_part(
        part: PlanPart,
        known: &mut Vec<DecisionPart>,
    ) -> Option<ExecutionQuestion> {
        let (execution, start) = match part {
            PlanPart::Existing { journey, instance, run, .. } => {
                (ExecutionKey::new(journey, instance, run), None)
            }
            PlanPart::Enter { journey, version, instance, run, stage, .. } => (
                ExecutionKey::new(journey, instance.clone(), run),
                Some(ExecutionStart { version, instance, run, stage }),
            ),
            PlanPart::Refused { journey, instance, reason, .. } => {
                let fate = EventlessFate::Refused(reason);
                known.push(DecisionPart::without_events(journey, instance, 0, fate));
                return None;
            }
            PlanPart::Ended { journey, instance, run } => {
                known.push(DecisionPart::without_events(
                    journey,
                    instance,
                    run,
                    EventlessFate::Ended,
                ));
                return None;
            }
        };
        Some(ExecutionQuestion { execution, start, touched: false })
    }
}

/// Prepares an input that is for a single execution.
pub(super) fn prepare_for_execution(
    context: &TurnContext<'_>,
    customer: Arc<Customer>,
    key: &ExecutionKey,
    input: TurnInput<'_>,
) -> Result<PreparedTurn, MissingData> {
    let ExecutionKey { journey, instance, .. } = key.clone();
    let unsettled =
        |run| context.record?.executions.iter().find(|e| e.matches_run(&journey, &instance, run));
    let refused = |why| Ok(PreparedTurn::Done(TurnOutcome::Refused(why)));

    // Search the executions first. One that has ended with actions pending may no longer be in
    // `customer.runs`, for example when a later run has started.
    let mut found = unsettled(key.run).map(|e| (e.run, e.version));
    let mut purpose = TurnPurpose::Effect;
    if let TurnInput::Command(_, command) = input {
        purpose = TurnPurpose::Command;
        let runs = customer.runs.iter().filter(|r| r.journey == journey && r.instance == instance);
        let shows_end = |r: &Run| key.run < r.run || (key.run == r.run && !r.is_active());
        let is_settled = found.is_none() && key.run > 0 && runs.clone().any(shows_end);
        if is_settled && command.what == CommandKind::ClearIncident {
            let ended =
                context.fetched.ended.as_ref().ok_or_else(|| MissingData::Ended(key.clone()))?;
            found = ended.as_ref().map(|e| (e.run, e.version));
        }

        if found.is_none() || !command.what.is_allowed_after_end() {
            let named = runs.filter(|r| key.run == 0 || r.run == key.run).max_by_key(|r| r.run);
            if let Some(Run { run, .. }) = named.filter(|r| !r.is_active()) {
                let why = if command.what.is_allowed_after_end() {
                    " and has no failed actions left"
                } else {
                    ": commands apply only to active or held executions"
                };
                return refused(format!("run {run} of journey {journey} has ended{why}"));
            }
            found = named.map(|r| (r.run, r.version));
        }
    }

    let Some((run, version)) = found else {
        let key = context.key;
        let why = format!("customer {key} has no such execution of journey {journey}");
        return Ok(PreparedTurn::Done(TurnOutcome::NotFound(why)));
    };

    let mut changes = Changes::new(customer, context.moment);
    if let Some(migration) = input.migration()
        && unsettled(run).is_some_and(|e| !migration.selects(context.workspace, e))
    {
        let from = migration.from;
        let share = migration.share;
        return refused(if version == from {
            format!("the customer is not in the {share}% share")
        } else {
            format!("the execution is on version {version}, not on version {from}")
        });
    }

    // Backfill the activity summary for a migration, whose target may watch other signals, and for
    // a record from before feature level 10, which lacks the filtered times that `idle` timers
    // need. Never do so for an action's result: if it were delayed by reading history, the action
    // would be sent again.
    let is_unfilled =
        changes.customer.activity.watchers == 0 && !matches!(input, TurnInput::ActionResult { .. });
    if is_unfilled || input.migration().is_some() {
        changes.change.activity = context.backfill_activity(&mut changes.customer)?;
    }

    if let Some(state) = unsettled(run)
        && let Some(time) = entries::unpaused_timer_time(&changes, state, input)
            .or_else(|| reordered_timer_time(context, &changes.customer, state, input))
    {
        changes.moment.occurred = time;
    }
    let released = unsettled(run).filter(|_| matches!(input, TurnInput::Release(_))).cloned();

    let mut with_times = None;
    if (context.moment.history || matches!(input, TurnInput::Release(_)))
        && let Some((state, compiled)) =
            unsettled(run).zip(context.catalog.version(&journey, version))
        && let Some(wanted) =
            ActiveTimesCollector::new_if_idle_timer_overdue(compiled, state, &changes.customer)
    {
        let mut customer = Customer::clone(&changes.customer);
        customer.activity.times =
            context.fetched.times.clone().ok_or(MissingData::Times(wanted))?;
        with_times = Some(Arc::new(customer));
    }

    let part = PlanPart::Existing { journey, instance, run, version };
    let mut turn = Turn::new(purpose, changes, vec![part]);
    turn.customer_override = with_times;
    turn.before_release = released;
    turn.memberships_to_restore = context.memberships_to_restore(input);
    Ok(PreparedTurn::Ask(turn))
}

/// Adds to a plan the ended runs whose unsent demands the signal may answer.
pub(super) fn touch_ended_runs_with_demands(
    context: &TurnContext<'_>,
    signal: &Signal,
    plan: &mut Plan,
) {
    let executions = context.record.map_or(&[][..], |record| record.executions);
    for run in executions.iter().filter(|run| run.is_ended() && run.may_have_open_demands()) {
        let version = context.catalog.version(&run.journey, run.version);
        let key = ExecutionKey::from_execution(run);
        let now = context.moment.at;
        if version.is_some_and(|version| version.may_be_answered_by(signal, &plan.customer, now))
            && !plan.touched.contains(&key)
        {
            plan.touched.push(key);
        }
    }
}

/// The event time of the timer that an input fires, if the execution catches up from there.
fn reordered_timer_time(
    context: &TurnContext<'_>,
    customer: &Customer,
    state: &Execution,
    input: TurnInput<'_>,
) -> Option<Time> {
    let timer = match input {
        TurnInput::Timer { place, .. } => state.timers.iter().find(|timer| timer.place == place)?,
        TurnInput::Release(_) if !state.awaits_catch_up() => first_overdue_timer(state)?,
        _ => return None,
    };
    let compiled = context.catalog.version(&state.journey, state.version)?;
    let catches_up_from = |time| {
        CatchUpWindow::for_signals_after(context.catalog, &compiled, time, context.moment).is_some()
    };
    if !catches_up_from(state.visit.began.occurred) {
        return None;
    }

    let time = catch_up::timer_event_time(&compiled, state, customer, timer)?;
    (time <= context.moment.at && catches_up_from(time)).then_some(time)
}

/// The data that only some [`ExecutionQuestion`]s need.
#[derive(Default)]
pub struct QuestionData<'a> {
    /// The question's [`ExecutionQuestion::start`].
    pub start: Option<ExecutionStart>,
    /// Set for a migration.
    pub target: Option<&'a MigrationTarget>,
    /// Set if the input has a [`CatchUpWindow`] and the customer may have signals in it.
    pub history: Option<&'a RecalledHistory>,
    /// The turn's signal. It can answer the [demands](crate::executions::demand) even of an execution
    /// that is only [touched](ExecutionQuestion::touched).
    pub signal: Option<&'a Signal>,
}

/// The version that an execution is migrated to.
pub struct MigrationTarget {
    pub compiled: Arc<CompiledJourney>,
    /// The values that the new version takes from earlier signals.
    pub filled: BackfilledValues,
}

/// An execution's answer to an [`ExecutionQuestion`].
pub struct ExecutionAnswer {
    pub events: Vec<Event>,
    /// The execution's state after the events; `None` if it has not started.
    pub after: Option<Arc<Execution>>,
}

/// Answers an [`ExecutionQuestion`]. `input` is `None` if [`ExecutionQuestion::touched`] is set.
///
/// # Errors
/// The execution refuses a command.
pub fn answer_question(
    compiled: &CompiledJourney,
    state: Option<&Arc<Execution>>,
    customer: &Customer,
    input: Option<TurnInput<'_>>,
    QuestionData { start, target, history, signal }: QuestionData<'_>,
    moment: Moment,
) -> Result<ExecutionAnswer, Refusal> {
    let mut after = state.cloned();
    let mut events = Vec::new();

    if let Some(start) = start
        && let Some(signal) = input.and_then(TurnInput::signal)
    {
        // Imported history can start a run while the journey is paused. Ignore the pause, so that
        // the run makes its first automatic moves at their historical time.
        let moment = Moment { gate: rules::JourneyGate::Open, ..moment };
        events = enter::start(compiled, start, customer, signal, moment);
        if let Some(mut state) = Execution::replay(&events) {
            if let Some(history) = history {
                (events, state) = catch_up::catch_up_after_start(
                    compiled,
                    customer,
                    signal,
                    (events, state),
                    history,
                    moment,
                );
            }
            after = Some(Arc::new(state));
        }
    } else if let Some(state) = &mut after {
        if let Some(target) = target
            && let Some(TurnInput::Command(_, command)) = input
            && let CommandKind::Migrate(migration) = &command.what
        {
            let versions = MigrationVersions { migration, old: compiled, new: &target.compiled };
            events = rules::migrate(versions, state, customer, command, &target.filled, moment)?;
            events.iter().for_each(|e| evolve(Arc::make_mut(state), e));
        } else {
            if let Some(signal) =
                signal.filter(|_| input.is_none() && state.may_have_open_demands())
            {
                events = rules::answer_demands_only(compiled, state, customer, signal, moment);
                events.iter().for_each(|e| evolve(Arc::make_mut(state), e));
            }

            let input = input.map_or(rules::ExecutionInput::Customer, TurnInput::for_execution);
            let (new_events, evolved) = match history {
                None => rules::decide_and_evolve(compiled, state, customer, input, moment)?,
                Some(history) => catch_up::decide_and_catch_up(
                    compiled, state, customer, &input, history, moment,
                )?,
            };
            if !new_events.is_empty() {
                events = if events.is_empty() { new_events } else { [events, new_events].concat() };
                *state = Arc::new(evolved);
            }
        }
    }

    Ok(ExecutionAnswer { events, after })
}
