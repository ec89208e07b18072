//! Decides which of a customer's earlier signals could matter to an input.

use super::precision::{LONGEST_DAY, latest_possible_event_time};
use crate::customers::plan::Catalog;
use crate::customers::turn::TurnInput;

use crate::data::signal::Signal;
use crate::data::time::{Span, Time};
use crate::executions::decide::{JourneyGate, Moment, may_change_customer};
use crate::executions::execution::{EventTimes, Execution, Status};
use crate::feature::Feature;
use crate::language::compiled::CompiledJourney;
use crate::limits;

/// The time from a restored backup to the end of the restore's hold. Applications resend their
/// signals in any order, so every journey catches up on those that arrive in this period.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResendPeriod {
    pub from: Time,
    /// `None` while the hold lasts.
    pub until: Option<Time>,
}

impl ResendPeriod {
    fn contains(self, time: Time) -> bool {
        self.from <= time && self.until.is_none_or(|until| time <= until)
    }

    /// Whether resent signals are still offered at `now`, and can have occurred after `time`.
    fn may_offer_signals_after(self, time: Time, now: Time) -> bool {
        self.until
            .is_none_or(|until| time < until && now.since(until) <= limits::MAX_REORDER_PERIOD)
    }
}

/// Whether a signal can move a running execution, or change a value that it reads.
fn may_affect_execution(compiled: &CompiledJourney, signal: &Signal) -> bool {
    compiled.uses_signal_type(&signal.kind)
        || may_change_customer(compiled, signal)
        || compiled.variables.iter().any(|variable| variable.accepts(Some(signal)))
        || compiled.exit.iter().any(|exit| exit.tests_every_signal())
}

/// The event times and arrival times of the signals that an execution may be offered.
#[derive(Clone, Copy, Debug)]
pub struct CatchUpWindow {
    /// Only signals with a later event time matter.
    pub occurred_after: Time,
    /// Only decisions with a later processing time matter.
    pub decided_after: Time,
    /// The start of the journey's `reorder_within`, if it has the key.
    arrived_since: Option<Time>,
    resends: Option<ResendPeriod>,
}

impl CatchUpWindow {
    /// The window for one execution's part of a turn, or `None` if it cannot catch up. `state` and
    /// `input` are those of [`answer_question`](crate::customers::turn::answer_question).
    pub fn for_input(
        catalog: &dyn Catalog,
        compiled: &CompiledJourney,
        state: Option<&Execution>,
        input: Option<TurnInput<'_>>,
        moment: Moment,
    ) -> Option<CatchUpWindow> {
        let may_catch_up = compiled.reorder_within.is_some() || catalog.resend_period().is_some();
        let is_running =
            moment.gate == JourneyGate::Open && state.is_none_or(|e| e.status == Status::Active);
        if !may_catch_up || !is_running {
            return None;
        }

        let occurred = match (state, input) {
            (Some(state), Some(TurnInput::Release(_))) if state.awaits_catch_up() => {
                return CatchUpWindow::for_whole_run(catalog, compiled, state, moment);
            }
            (Some(state), Some(TurnInput::Release(_))) => {
                let released = state.waiting.first().and_then(|signal| signal.time);
                released.map_or(moment.occurred, |time| time.min(moment.occurred))
            }
            (Some(state), _) if moment.waited || state.has_queued_inputs() => return None,
            (Some(_), Some(TurnInput::Signal(sent)))
                if !may_affect_execution(compiled, sent.signal) =>
            {
                return None;
            }
            _ => moment.occurred,
        };

        let latest = latest_possible_event_time(compiled, EventTimes { at: moment.at, occurred });
        // A hold or a pause must not use up the period. Queues keep an input's event time but not
        // its arrival, so the period counts back from there.
        let was_queued = moment.waited || matches!(input, Some(TurnInput::Release(_)));
        let arrival = Moment { at: if was_queued { latest } else { moment.at }, ..moment };
        CatchUpWindow::for_signals_after(catalog, compiled, latest, arrival)
            .filter(|_| latest < moment.at)
    }

    /// The window for the signals that occurred after `time`; `None` if the journey takes signals
    /// only as they arrive.
    pub(crate) fn for_signals_after(
        catalog: &dyn Catalog,
        compiled: &CompiledJourney,
        time: Time,
        moment: Moment,
    ) -> Option<CatchUpWindow> {
        let arrived_since = compiled.reorder_within.map(|period| moment.at.plus(Span(-period.0)));
        let resends = catalog
            .resend_period()
            .filter(|period| period.may_offer_signals_after(time, moment.at));
        let catches_up = (arrived_since.is_some() || resends.is_some())
            && !moment.history
            && Feature::EventOrder.is_available_at(moment.level);
        catches_up.then_some(CatchUpWindow {
            occurred_after: time,
            decided_after: time,
            arrived_since,
            resends,
        })
    }

    /// The window for everything that an execution has missed since it started, as after a merge.
    pub(crate) fn for_whole_run(
        catalog: &dyn Catalog,
        compiled: &CompiledJourney,
        state: &Execution,
        moment: Moment,
    ) -> Option<CatchUpWindow> {
        let started = state.started.occurred;
        let request = Moment { at: state.catch_up_requested_at().unwrap_or(moment.at), ..moment };
        let CatchUpWindow { arrived_since, resends, .. } =
            CatchUpWindow::for_signals_after(catalog, compiled, started, request)?;

        // Read all of the run's decisions, because a move from before the period can make a signal
        // stale.
        Some(CatchUpWindow {
            arrived_since,
            resends,
            ..CatchUpWindow::for_prediction(state, started)
        })
    }

    /// The window for [predicting](super::predict_catch_up) what an execution would do with the
    /// signals that have arrived since a time, whether or not its journey catches up.
    pub fn for_prediction(state: &Execution, arrived_since: Time) -> CatchUpWindow {
        let started = state.started.occurred;
        CatchUpWindow {
            // A signal with only a date may have occurred since the start.
            occurred_after: started.plus(Span(-LONGEST_DAY.0)),
            decided_after: started.max(arrived_since).plus(Span(-1)),
            arrived_since: Some(arrived_since),
            resends: None,
        }
    }

    /// Whether a signal that arrived at this time may be offered.
    pub(super) fn admits_arrival(&self, arrived: Time) -> bool {
        self.arrived_since.is_some_and(|since| since <= arrived)
            || self.resends.is_some_and(|period| period.contains(arrived))
    }
}
