//! Commits the changes that an input causes in a simulation, and gives the new actions their
//! simulated results.

use super::outbox::simulated_delivery;
use super::{Key, RecordedAction, SIMULATED_SKIP_REASON, Simulation, WatchedEvent};
use crate::customers::plan::Catalog;
use crate::customers::turn::{Changes, ExecutionKey, TurnInput};
use crate::data::signal::{Identifier, Signal};
use crate::executions::decide::{self, AttemptResult, Moment};
use crate::executions::event::EventKind;
use crate::executions::evolve::evolve;
use crate::executions::execution::Execution;
use crate::executions::owed::{needs_queue_release, next_wake_up_time};
use crate::language::action_kind::Destination;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The most actions of one execution that may fail after one input. This stops a journey that
/// reacts to each failure by running the same action again.
const MAX_FAILURES_PER_INPUT: usize = 100;

impl Simulation<'_> {
    /// Stores the changes that `input` has caused. `cause` is the signal that the executions
    /// themselves received, if any.
    pub(super) fn commit(
        &mut self,
        changes: Changes,
        input: &decide::ExecutionInput<'_>,
        cause: Option<&Signal>,
    ) {
        self.keep_decision(&changes, cause);
        let customer = changes.customer.key.clone();
        let record = self.record_mut(&customer);
        let had_quiet_changes = !record.customer.audiences.record().quiet_changes.is_empty();
        record.customer = changes.customer;
        Changes::update_unsettled_executions(&mut record.unsettled, &changes.executions);

        for part in changes.parts.into_iter().filter(|p| !p.events.is_empty()) {
            let Some(after) = changes
                .executions
                .iter()
                .find(|e| e.matches_run(&part.journey, &part.instance, part.run))
            else {
                continue;
            };
            let key = Key::from_execution(after);
            let mut before = self.store(after);
            for event in &part.events {
                if let Some(watcher) = &mut self.watcher {
                    watcher(WatchedEvent { key: &key, before: before.as_deref(), event, input });
                    match &mut before {
                        Some(state) => evolve(Arc::make_mut(state), event),
                        None => before = Execution::begin(event).map(Arc::new),
                    }
                }
                if let EventKind::Action(action) = &event.what {
                    self.actions.push(RecordedAction {
                        execution: key.clone(),
                        number: event.number,
                        at: event.at,
                        action: action.clone(),
                    });
                }
                self.record_if_unaddressed(after, event);
            }

            if let Some(timelines) = &mut self.timelines {
                let timeline = timelines.entry(Key::before_merges(after)).or_default();
                timeline.push((cause.cloned(), part.events));
            }
        }

        // `advance` drops the timers that wait for a quiet change, so queue them again.
        if had_quiet_changes {
            let runs = self.unsettled_executions(&customer).iter();
            let timers = Vec::from_iter(
                runs.filter_map(|run| Some((next_wake_up_time(run)?, Key::from_execution(run)))),
            );
            self.queue.extend(timers);
        }

        self.schedule_audience_wake(&customer);
        self.check_messages(&customer);
        self.check_messages_of_members(&customer);
    }

    /// Stores an execution and queues its next timer. Returns its previous state.
    pub(super) fn store(&mut self, state: &Arc<Execution>) -> Option<Arc<Execution>> {
        let executions = &mut self.customers.get_mut(&state.customer)?.executions;
        let before = executions.insert(ExecutionKey::from_execution(state), state.clone());
        if let Some(before) = &before {
            self.unqueue(before);
        }
        (self.queue).extend(next_wake_up_time(state).map(|due| (due, Key::from_execution(state))));
        before
    }

    pub(super) fn unqueue(&mut self, state: &Execution) {
        if let Some(due) = next_wake_up_time(state) {
            self.queue.remove(&(due, Key::from_execution(state)));
        }
    }

    /// Does the work that a server's scheduler would start at once: resolves new actions, and
    /// releases the inputs that waited for a hold to end.
    pub(super) fn run_immediate_work(&mut self, customer: &Identifier) {
        self.apply_immediate_action_results();
        let waiting = self.unsettled_executions(customer).iter().filter(|e| needs_queue_release(e));
        for key in Vec::from_iter(waiting.map(|e| Key::from_execution(e))) {
            let mut last = None;
            while let Some(state) = self.execution(&key)
                && needs_queue_release(state)
                && !self.journeys.pause(&key.journey).entries_wait
                && !self.awaits_quiet_change(&key)
                && last.replace(state.next) != Some(state.next)
            {
                let now = Moment::now(self.now());
                let _ = self.run_turn(customer, TurnInput::Release(&key.slot()), now);
                self.apply_immediate_action_results();
            }
        }
        self.run_ready_tag_actions(customer);
        self.run_ready_group_actions(customer);
    }

    /// Applies the immediate result of each new action, including actions created by those results.
    pub(super) fn apply_immediate_action_results(&mut self) {
        let mut failures: BTreeMap<Key, usize> = BTreeMap::new();
        let mut changes = 0;
        while let Some(recorded) = self.actions.get(self.examined) {
            let index = self.examined;
            self.examined += 1;
            if let Some(signal) = self.customer_change_signal(recorded) {
                changes += 1;
                self.deliver_customer_change(&signal, changes);
            }

            let Some(recorded) = self.actions.get(index) else { break };
            let Some(result) = self.result_of(recorded) else {
                continue;
            };

            if let AttemptResult::Failed { error } = &result {
                let failures = failures.entry(recorded.execution.clone()).or_default();
                *failures += 1;
                if *failures == MAX_FAILURES_PER_INPUT + 1 {
                    let place = &recorded.action.place;
                    self.problems.push(format!(
                        "{place} fails again each time the journey handles its failure: {error}"
                    ));
                }
                if *failures > MAX_FAILURES_PER_INPUT {
                    continue;
                }
            }

            let customer = recorded.execution.customer.clone();
            let input = TurnInput::ActionResult {
                execution: &recorded.execution.slot(),
                action: recorded.number,
                attempt: 1,
                result: &result,
            };
            // Ignore a refusal: an action from imported history is already settled, and its
            // execution may have ended.
            let _ = self.run_turn(&customer, input, Moment::now(self.now()));
        }
    }

    /// The immediate result of an action; `None` if it waits for [`Simulation::supply_result`].
    fn result_of(&self, recorded: &RecordedAction) -> Option<AttemptResult> {
        let key = &recorded.execution;
        if let Some(check) = &self.check
            && let Some(customer) = self.customer(&key.customer)
            && let Some(state) = self.execution(key)
            && let Err(error) = check(recorded, customer, state)
        {
            return Some(AttemptResult::Failed { error });
        }
        let skipped = || AttemptResult::Skipped { reason: SIMULATED_SKIP_REASON.into() };
        let waits = recorded.action.awaited.is_some()
            || recorded.action.kind.changes_tags()
            || recorded.action.recipient_group().is_some()
            || self.execution(key).is_some_and(|state| self.is_for_outbox(state, &recorded.action));
        if waits {
            return None;
        }

        let version =
            self.execution(key).and_then(|run| self.journeys.version(&key.journey, run.version));
        let is_email = recorded.action.kind.has_destination(Destination::Relay);
        let is_followed = is_email && version.is_some_and(|version| version.uses.reactions);
        Some(if is_followed { simulated_delivery(&recorded.action) } else { skipped() })
    }
}
