//! Completes a decision that has caught up: says which of its messages are out of date, in which
//! order the others go, and what has overtaken the run's end.

use super::{CatchUpDecision, EventsAndState};
use crate::executions::catch_up::EarlySignal;
use crate::executions::event::EventKind;
use crate::executions::notes;
use crate::executions::withdrawal::MessageWithdrawalReason;
use crate::feature::Feature;
use crate::language::action_kind::Destination;
use crate::language::compiled::Reentry;

impl CatchUpDecision<'_> {
    /// The refusal of an entry that would have started the next run, had it not overtaken the end
    /// of this one.
    fn refusal_for_entry_that_overtook_end(&self) -> Option<EventKind> {
        let (kind, occurred) = self.history.absorbed_entry.as_ref()?;
        let Reentry::AfterExit { wait } = self.compiled.reentry else { return None };
        let ended = self.state.ended.filter(|_| self.is_ended_by_signal)?;
        let end = self
            .ending_signal
            .as_ref()
            .map_or(self.latest_possible_time(ended), EarlySignal::occurred_at);

        (*occurred > end.plus(wait)).then(|| EventKind::Refused {
            kind: kind.clone(),
            reason: format!(
                "`{kind}` occurred at {occurred}, after this run's end, but arrived before it and so started no run; \
                 send it again with a new ID, or give each case its own run with `instance_key`"
            ).into(),
        })
    }

    /// Has the decision's emails sent in order, if it has combined several steps that created some.
    fn keep_emails_in_order(&mut self) {
        let has_several_steps = self.passed.as_ref().is_some_and(|passed| !passed.is_empty())
            || self.events.iter().any(|event| matches!(event.what, EventKind::CaughtUp(_)));
        let mut emails = self.state.owed.iter().filter_map(|owed| {
            owed.action.kind.has_destination(Destination::Relay).then_some(owed.number)
        });
        let Some(first_event) = self.events.first().map(|event| event.number) else { return };
        if !has_several_steps || emails.clone().filter(|number| *number >= first_event).count() < 2
        {
            return;
        }

        // The emails of an earlier such decision may still be waiting.
        let earlier = self.state.ordered_emails().unwrap_or_default();
        let first = emails.find(|number| earlier.contains(number)).unwrap_or(first_event);
        self.append_events(|builder| builder.emit(notes::ordered_emails_event(first)));
    }

    /// Marks the actions of passed stages and outdated steps. The signals that were offered have
    /// answered demands as they would on arrival, which leaves the demands that their values answer.
    fn mark_overtaken_actions(&mut self) {
        let outdated = std::mem::take(&mut self.outdated);
        let left_at_once = std::mem::take(&mut self.left_by_early_value);
        for numbers in outdated.iter().chain(&left_at_once) {
            self.append_events(|builder| builder.answer_demands_by_early_value(numbers));
        }

        let mark = if Feature::AnsweredMessages.is_available_at(self.moment.level) {
            MessageWithdrawalReason::Passed
        } else {
            MessageWithdrawalReason::Overtaken
        };
        for numbers in outdated.into_iter().chain(self.passed.take()) {
            self.append_events(|builder| builder.mark_actions_for_withdrawal(mark, numbers));
        }
    }

    /// Adds the decision's notes, records the signals that overtook the run's end, and returns the
    /// decision.
    pub(super) fn finish(mut self) -> EventsAndState {
        self.keep_emails_in_order();
        self.mark_overtaken_actions();

        if let Some(refusal) = self.refusal_for_entry_that_overtook_end() {
            self.append_events(|builder| builder.emit(refusal));
        }
        // Late entries are compared with the last signal that the run has caught up on.
        if let Some(early) = self.ending_signal.take() {
            let early = EarlySignal { is_repeat: true, ..early };
            self.append_events(|builder| builder.switch_to_early_signal(&early));
        }
        (self.events, self.state)
    }
}
