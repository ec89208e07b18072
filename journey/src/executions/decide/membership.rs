//! Makes an execution follow its customer's [quiet changes](QuietChange) of membership.
//!
//! A change that has settled acts like the notice that the execution missed, except that it
//! contacts nobody and starts no journey. Its true time is unknown, so it goes to the first stage
//! that waits for it. An edit to the audience can only end the execution, and runs no actions.

use super::out_of_order::IN_ORDER_SIGNAL_CONTEXT;
use super::{AttemptResult, DecisionBuilder, Moment};
use crate::customers::audience::{QuietChange, QuietChangeTiming};
use crate::customers::customer::Customer;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::executions::event::{Cause, EventKind};
use crate::executions::execution::{Execution, PendingAction, Status};
use crate::executions::migration::stage_named;
use crate::executions::notes;
use crate::executions::owed::first_overdue_timer;
use crate::executions::split::CONVERTED_OUTCOME;
use crate::executions::withdrawal::MessageWithdrawalReason;
use crate::language::action_kind::Destination;
use crate::language::compiled::CompiledJourney;
use crate::limits;

/// A snapshot of the decision at the point where a quiet change ends the execution. Evaluation
/// continues, but is rolled back to here at the end.
pub(super) struct QuietChangeEndSnapshot {
    pub state: Execution,
    events: usize,
    /// The decision's event time, which a discarded `CaughtUp` event may have changed since.
    occurred: Time,
    notice: Signal,
    /// The move to an end stage; `None` for an exit rule.
    last_move: Option<EventKind>,
    outcome: Option<String>,
    timing: QuietChangeTiming,
}

/// Whether an edit that causes `change` would end an execution in its current stage. `customer`
/// must have the memberships that result from the edit.
pub fn is_ended_by_audience_edit(
    change: &QuietChange,
    compiled: &CompiledJourney,
    state: &Execution,
    customer: &Customer,
    moment: Moment,
) -> bool {
    let deciding = DecisionBuilder::new(compiled, customer, state.clone(), moment);
    deciding.end_caused_by(change).is_some()
}

impl<'a> DecisionBuilder<'a> {
    fn quiet_changes(&self) -> &'a [QuietChange] {
        if self.replay.is_some() || self.ignores_quiet_changes {
            return &[];
        }
        &self.customer.audiences.record().quiet_changes
    }

    /// Takes a [`QuietChangeEndSnapshot`] if the execution is about to move or act, but a quiet
    /// change ends it.
    pub(super) fn snapshot_if_quiet_change_ends_run(&mut self, next: &EventKind) {
        let acts = matches!(
            next,
            EventKind::Moved { .. }
                | EventKind::Acted { .. }
                | EventKind::Action(_)
                | EventKind::Unrendered { .. }
        );
        if acts && self.quiet_end.is_none() {
            self.quiet_end = self.find_end_caused_by_quiet_change(|change| match change.timing {
                QuietChangeTiming::Settling => false,
                // A signal that was queued during a hold, before the change, still takes effect.
                QuietChangeTiming::Settled | QuietChangeTiming::SettledBeforeUpgrade => {
                    self.occurred > change.at
                        || !self.events.iter().any(|e| e.what == EventKind::SignalTaken)
                }
                QuietChangeTiming::Redefined => true,
            });
        }
    }

    /// Applies the quiet changes that are due at the end of a decision.
    pub(super) fn follow_quiet_changes(&mut self) {
        // An entry that waited for a paused journey has missed the changes since it arrived.
        self.ignores_quiet_changes &= !self.waited;
        self.take_transitions_for_quiet_changes();

        let marked = self.quiet_end.take();
        let is_quiet_change_due =
            |change: &QuietChange| self.is_quiet_change_due(change) && !self.must_queue_input();
        if let Some(end) =
            marked.or_else(|| self.find_end_caused_by_quiet_change(is_quiet_change_due))
        {
            self.roll_back_and_end_by_quiet_change(*end);
        }
    }

    /// Whether a change has settled, and no signal from before it is still queued for the
    /// execution. Behind an overdue timer, only a signal that can move it counts: the late signal
    /// that caused the change must not let that timer go first.
    fn is_quiet_change_due(&self, change: &QuietChange) -> bool {
        let state = &self.state;
        let ahead_of_timer =
            first_overdue_timer(state).map_or(usize::MAX, |timer| timer.behind as usize);
        let is_behind_hold = state.waiting.iter().enumerate().any(|(index, signal)| {
            signal.time <= Some(change.at)
                && (index < ahead_of_timer || self.compiled.can_move_on_signal_type(&signal.kind))
        });
        let is_behind_pause = self.customer.signals_queued_for(&state.journey).any(|queued| {
            queued.at <= change.at
                && queued.is_undelivered_to(state)
                && self.compiled.can_move_on_signal_type(&queued.signal.kind)
        });
        matches!(
            change.timing,
            QuietChangeTiming::Settled | QuietChangeTiming::SettledBeforeUpgrade
        ) && !is_behind_hold
            && !is_behind_pause
    }

    /// Offers the current stage each settled change that it waits for. An execution is offered a
    /// change only once, so that a loop or an act-and-stay does not repeat.
    pub(super) fn take_transitions_for_quiet_changes(&mut self) {
        for _ in self.quiet_changes() {
            let Some((change, notice)) = self.next_awaited_quiet_change() else {
                return;
            };
            let visit = self.state.visit.number;
            let first_event = self.state.next;
            let arrival = self.events.iter().rfind(|event| {
                matches!(event.what, EventKind::Started { .. } | EventKind::Moved { .. })
            });
            let arrival = arrival.map(|event| event.number);

            // The decision's own signal may be early or stale, but the notice is neither.
            let order_context =
                std::mem::replace(&mut self.order_context, &IN_ORDER_SIGNAL_CONTEXT);
            // The move keeps the decision's event time, because the log stores no other for it.
            self.emit(notes::quiet_change_applied_event(&notice.kind, self.at.max(change.at)));
            self.apply_signal(&notice, false);
            self.skip_journey_starting_actions(first_event);

            // A stage that is left in the decision that entered it sends no messages either, and
            // the move into it is out of date.
            let passed = arrival.filter(|_| self.state.visit.number != visit);
            let silenced = passed.unwrap_or(first_event)..self.state.next;
            self.mark_actions_for_withdrawal(MessageWithdrawalReason::QuietChange, silenced);
            if let Some(arrival) = passed {
                self.mark_actions_for_withdrawal(
                    MessageWithdrawalReason::Overtaken,
                    self.events[0].number..arrival,
                );
            }

            self.order_context = order_context;
        }
    }

    fn next_awaited_quiet_change(&self) -> Option<(&'a QuietChange, Signal)> {
        // Exit rules take precedence over transitions.
        if self.is_ended_or_held()
            || self.quiet_end.is_some()
            || self
                .find_end_caused_by_quiet_change(|change| self.is_quiet_change_due(change))
                .is_some()
        {
            return None;
        }

        let stage = self.stage()?;
        self.quiet_changes().iter().filter(|change| self.is_quiet_change_due(change)).find_map(
            |change| {
                let notice =
                    change.missed_notice(self.compiled, self.customer, &self.state, self.at)?;
                let is_awaited = change.timing == QuietChangeTiming::Settled
                    && stage.awaits_notice(&notice.kind)
                    && !self.state.has_applied_quiet_change(&notice.kind, change.at);
                is_awaited.then_some((change, notice))
            },
        )
    }

    fn find_end_caused_by_quiet_change(
        &self,
        is_due: impl Fn(&QuietChange) -> bool,
    ) -> Option<Box<QuietChangeEndSnapshot>> {
        let mut due = self.quiet_changes().iter().filter(|change| is_due(change));
        due.find_map(|change| self.end_caused_by(change))
    }

    /// How a change would end the execution: by an exit rule or, after an edit or an upgrade, by a
    /// transition to an end stage.
    fn end_caused_by(&self, change: &QuietChange) -> Option<Box<QuietChangeEndSnapshot>> {
        let only_ends_runs = matches!(
            change.timing,
            QuietChangeTiming::Redefined | QuietChangeTiming::SettledBeforeUpgrade
        );

        let notice = change.missed_notice(self.compiled, self.customer, &self.state, self.at)?;
        let (last_move, outcome) =
            match self.compiled.exit_rule_for_notice(&self.scope(Some(&notice))) {
                Some(exit) => (None, exit.outcome.clone()),
                None if only_ends_runs => {
                    let (last_move, outcome) = self.ending_move_for_notice(&notice)?;
                    (Some(last_move), Some(outcome))
                }
                None => return None,
            };
        Some(Box::new(QuietChangeEndSnapshot {
            state: self.state.clone(),
            events: self.events.len(),
            occurred: self.occurred,
            notice,
            last_move,
            outcome,
            timing: change.timing,
        }))
    }

    /// The move that a notice would cause and the outcome, if it leads straight to an end stage.
    fn ending_move_for_notice(&self, notice: &Signal) -> Option<(EventKind, String)> {
        if !self.stage()?.awaits_notice(&notice.kind) {
            return None;
        }
        let moment = Moment { level: self.level, ..Moment::now(self.at) };
        let mut trial =
            DecisionBuilder::new(self.compiled, self.customer, self.state.clone(), moment);
        trial.ignores_quiet_changes = true;
        trial.apply_signal(notice, false);

        let mut events = trial.events.into_iter().map(|event| event.what);
        let first_move = events.find(|what| matches!(what, EventKind::Moved { .. }))?;
        let EventKind::Moved { to, cause: Cause::Signal { .. }, .. } = &first_move else {
            return None;
        };
        let outcome = stage_named(self.compiled, to)?.end.clone()?;
        Some((first_move, outcome))
    }

    /// Rolls back to the snapshot and ends the execution.
    fn roll_back_and_end_by_quiet_change(&mut self, end: QuietChangeEndSnapshot) {
        self.events.truncate(end.events);
        self.state = end.state;
        self.occurred = end.occurred;
        self.state.set_round(None);
        self.ignores_quiet_changes = true;

        let first_event = self.state.next;
        if end.timing == QuietChangeTiming::Settled {
            self.leave_stage(Some(&end.notice));
            self.mark_actions_for_withdrawal(
                MessageWithdrawalReason::QuietChange,
                first_event..self.state.next,
            );
        } else {
            self.cancel_tasks();
        }

        // A run that only an edit or an upgrade ends counts as timed out, and never as a conversion.
        let has_lapsed = end.timing == QuietChangeTiming::Redefined || end.last_move.is_some();
        self.by_timer = has_lapsed;
        let outcome = end.outcome.filter(|outcome| !has_lapsed || outcome != CONVERTED_OUTCOME);
        let status = if end.last_move.is_some() { Status::Completed } else { Status::Exited };
        if let Some(last_move) = end.last_move {
            self.emit(last_move);
        }
        self.end(status, outcome, None);
        self.skip_journey_starting_actions(first_event);
    }

    /// Skips the actions since event `first` that could start another journey.
    fn skip_journey_starting_actions(&mut self, first: u64) {
        let is_hand_off = |owed: &&PendingAction| {
            owed.number >= first && owed.action.kind.has_destination(Destination::Journeys)
        };
        // The limit stops a journey that repeats such an action until it succeeds.
        for _ in 0..limits::MAX_PENDING_ACTIONS {
            let Some(number) = self.state.owed.iter().find(is_hand_off).map(|owed| owed.number)
            else {
                return;
            };
            let reason = "a quiet change of membership starts no journey".into();
            self.handle_action_result(number, 1, AttemptResult::Skipped { reason });
        }
    }
}
