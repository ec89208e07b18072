//! Tests whether a signal answers a demand. A copy of the execution goes back to the stage where it
//! was waiting, takes the signal, and then times out if it still can. The journey's own rules thus
//! decide, with all their conditions.

use crate::data::signal::Signal;
use crate::data::time::{Span, Time};
use crate::executions::decide::{DecisionBuilder, Moment, SignalOrderContext};
use crate::executions::demand::{Demand, DemandMessage, reports_setback};
use crate::executions::event::{Action, Event, EventKind};
use crate::executions::execution::{EventTimes, Execution, RecentSignal, Status, TimerKind, Visit};
use crate::executions::notes::NoteKey;
use crate::language::compiled::CompiledJourney;
use crate::language::lint::flow::always_reaches;
use crate::language::place::{Part, Place};
use std::cell::LazyCell;
use std::collections::BTreeMap;

/// What a signal does to a demand.
pub(super) struct Verdict {
    /// The event numbers of the messages that would not have been due.
    pub answered: Vec<u64>,
    /// The new progress of the stage's triggers, if the signal has only advanced them.
    pub progress: Option<BTreeMap<String, Vec<RecentSignal>>>,
}

/// What happens in a rehearsal.
struct Outcome {
    events: Vec<Event>,
    /// The position in `events` at which the timer fires, or their length if it does not.
    timeout: usize,
    state: Execution,
}

impl DecisionBuilder<'_> {
    pub(super) fn rehearse_signal(
        &self,
        demand: &Demand,
        signal: &Signal,
        occurred: Time,
        order_context: &SignalOrderContext,
    ) -> Verdict {
        let mut trial = self.go_back_to(demand, occurred).with_order_context(order_context);
        trial.apply_signal(signal, false);
        let is_still_waiting = !trial.state.is_ended() && trial.state.visit.number == demand.visit;
        let has_progressed = is_still_waiting && trial.state.patterns != demand.patterns;
        let progress = has_progressed.then(|| trial.state.patterns.clone());

        let messages = demand.messages.iter();
        if demand.timeout.is_none() {
            let is_over = !is_still_waiting || has_cancelled_absence(demand, &trial.state);
            let answered = messages.filter(|_| is_over && !reports_setback(signal));
            return Verdict { answered: answered.map(|m| m.number).collect(), progress };
        }

        // The signal must make the difference, and not the time of day or a tag that the journey has
        // set since. Its changes to the customer cannot be taken back, so those are trusted.
        let with_signal = trial.time_out(demand);
        let without_signal = LazyCell::new(|| self.go_back_to(demand, occurred).time_out(demand));
        let answered = messages.filter(|message| {
            !with_signal.leads_to(self.compiled, demand, message)
                && (self.compiled.tests_customer_value_set_by(signal, self.customer, self.at)
                    || without_signal.leads_to(self.compiled, demand, message))
        });
        Verdict { answered: answered.map(|message| message.number).collect(), progress }
    }

    /// A trial decision at the end of the demand's wait, as if that were now. It has today's values.
    fn go_back_to(&self, demand: &Demand, occurred: Time) -> DecisionBuilder<'_> {
        let began = self.at.plus(Span(-demand.waited.0));
        let mut state = Execution {
            status: Status::Active,
            outcome: None,
            ended: None,
            visit: Visit {
                number: demand.visit,
                stage: demand.stage.clone(),
                began: EventTimes { at: began, occurred: began },
            },
            patterns: demand.patterns.clone(),
            timers: demand.timers.clone(),
            owed: Vec::new(),
            failed: Vec::new(),
            waiting: Vec::new(),
            ..self.state.clone()
        };
        for note in [NoteKey::Demands, NoteKey::AnswerDeadline] {
            state.facts.remove(&note.path());
        }
        // A reminder would otherwise remember that it has sent the round.
        if let Some(place) = &demand.timeout
            && matches!(Place::parse(place).part, Part::Remind(_))
        {
            state.copy_progress(None, place);
        }

        let moment = Moment { occurred, level: self.level, ..Moment::now(self.at) };
        let mut trial = DecisionBuilder::new(self.compiled, self.customer, state, moment);
        trial.ignores_quiet_changes = true;
        trial
    }

    /// Fires the demand's timer, unless it has been cancelled or a period of absence has restarted.
    /// Moving the date of a delay prevents nothing, because the message would still have been due.
    fn time_out(mut self, demand: &Demand) -> Outcome {
        let timeout = self.events.len();
        let timer = self.state.timers.iter().find(|timer| {
            demand.timeout.as_ref() == Some(&timer.place)
                && (timer.visit == 0 || timer.visit == demand.visit)
                && (timer.kind != TimerKind::Absent || timer.due <= self.at)
        });
        if let Some(timer) = timer.cloned() {
            self.fire(&timer);
        }
        Outcome { events: self.events, timeout, state: self.state }
    }
}

impl Outcome {
    /// Whether the customer gets the message anyway, now or later. It also stands if the timer would
    /// have sent another in its place, as in another language, because that one will never be sent.
    fn leads_to(
        &self,
        compiled: &CompiledJourney,
        demand: &Demand,
        message: &DemandMessage,
    ) -> bool {
        let is_alternative = |action: &Action| {
            action.written_kind() == message.kind
                && demand.messages.iter().all(|own| own.place != action.place)
        };
        actions_in(&self.events).any(|action| action.place == message.place)
            || actions_in(&self.events[self.timeout..]).any(is_alternative)
            || self.is_bound_for_stage_of(compiled, demand, message)
    }

    /// Whether the execution has taken another route, which rejoins the one to the message.
    fn is_bound_for_stage_of(
        &self,
        compiled: &CompiledJourney,
        demand: &Demand,
        message: &DemandMessage,
    ) -> bool {
        let index = |stage: &str| compiled.by_name.get(stage).copied();
        let stages = (
            index(&demand.stage),
            index(&self.state.visit.stage),
            Place::parse(&message.place).stage.and_then(index),
        );
        let (Some(waiting), Some(here), Some(target)) = stages else { return false };
        !self.state.is_ended()
            && target != waiting
            && always_reaches(compiled, target, waiting)[here]
    }
}

/// Whether an `absent` trigger that was running has seen its signal.
fn has_cancelled_absence(demand: &Demand, after: &Execution) -> bool {
    let mut absences = demand.timers.iter().filter(|timer| timer.kind == TimerKind::Absent);
    absences.any(|absence| after.timers.iter().all(|timer| timer.place != absence.place))
}

fn actions_in(events: &[Event]) -> impl Iterator<Item = &Action> {
    events.iter().filter_map(|event| match &event.what {
        EventKind::Action(action) | EventKind::Unrendered { action, .. } => Some(action),
        _ => None,
    })
}
