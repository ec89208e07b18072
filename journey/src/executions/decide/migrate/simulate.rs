//! Decides a migration together with the turns that would follow it at once.

use crate::customers::customer::Customer;
use crate::executions::catch_up::{
    RecalledHistory, decide_and_catch_up, may_make_signals_usable, predict_catch_up,
    timer_event_time,
};
use crate::executions::decide::{DecisionBuilder, ExecutionInput, Moment, Refusal};
use crate::executions::event::{Attribution, Event, EventKind};
use crate::executions::execution::{Execution, Timer};
use crate::executions::migration::{BackfilledValues, MigrationVersions, Preview};
use crate::executions::owed::next_timer;
use crate::limits;

/// Like [`migrate`](super::migrate), but also catches up on `history` and fires the timers that
/// would be due immediately.
pub(crate) fn simulate_migration(
    versions: MigrationVersions<'_>,
    state: &Execution,
    customer: &Customer,
    filled: &BackfilledValues,
    mut history: Option<RecalledHistory>,
    moment: Moment,
) -> Result<Preview, Refusal> {
    let mut deciding = DecisionBuilder::new(versions.new, customer, state.clone(), moment);
    let by = Attribution { actor: String::new(), reason: String::new() };
    let timers = deciding.change_version(versions, state, filled, by)?;
    deciding.reevaluate();

    let mut catches_up = false;
    if let Some(history) = &mut history {
        history.add_predicted_events(state, &deciding.events);
        let missed = predict_catch_up(versions.new, &deciding.state, customer, history, moment);
        catches_up = missed.iter().any(|event| {
            may_make_signals_usable(event) || matches!(event.what, EventKind::Ended { .. })
        });
        if !deciding.must_queue_input() {
            deciding.append_predicted_events(missed, history);
        }
    }

    for _ in 0..limits::MAX_CONSECUTIVE_MOVES {
        let due = next_timer(&deciding.state).filter(|timer| timer.due <= moment.at);
        let Some(timer) = due.filter(|_| !deciding.must_queue_input()).cloned() else { break };
        match &mut history {
            Some(history) => deciding.fire_timer_and_catch_up(&timer, history, moment)?,
            None => deciding.fire(&timer),
        }
    }

    deciding.finalize_events();
    Ok(Preview::new(versions.new, timers, catches_up, deciding.events, &deciding.state))
}

impl DecisionBuilder<'_> {
    fn fire_timer_and_catch_up(
        &mut self,
        timer: &Timer,
        history: &mut RecalledHistory,
        moment: Moment,
    ) -> Result<(), Refusal> {
        let fired = timer_event_time(self.compiled, &self.state, self.customer, timer);
        let moment = Moment { occurred: fired.unwrap_or(timer.due).min(moment.at), ..moment };
        let input =
            ExecutionInput::Timer { visit: timer.visit, place: &timer.place, round: timer.round };
        let (events, _) = decide_and_catch_up(
            self.compiled,
            &self.state,
            self.customer,
            &input,
            history,
            moment,
        )?;
        self.append_predicted_events(events, history);
        Ok(())
    }

    fn append_predicted_events(&mut self, events: Vec<Event>, history: &mut RecalledHistory) {
        history.add_predicted_events(&self.state, &events);
        for event in events {
            crate::executions::evolve::evolve(&mut self.state, &event);
            self.events.push(event);
        }
    }
}
