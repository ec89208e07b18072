//! Applies a signal that arrived early or is stale. [`crate::executions::catch_up`] finds the early
//! ones.

use super::DecisionBuilder;
use crate::customers::customer::Customer;
use crate::customers::plan::{Instance, instance_of};
use crate::data::reason::RefusalReason;
use crate::data::signal::Signal;
use crate::data::time::{Span, Time};
use crate::executions::catch_up::EarlySignal;
use crate::executions::catch_up::precision::{
    is_date_only, last_covered_instant, stated_time_unless_date_only,
};
use crate::executions::event::{Event, EventKind};
use crate::executions::execution::Execution;
use crate::executions::notes;
use crate::language::compiled::{CompiledJourney, Transition};
use std::collections::{BTreeMap, BTreeSet};

/// What the execution's history says about the signal that is being decided.
#[derive(Debug, Default)]
pub(crate) struct SignalOrderContext {
    /// The signal has already set its values.
    pub is_repeat: bool,
    /// The signal has an entry type, and another run has added it to its totals.
    pub is_counted_elsewhere: bool,
    /// The signal has already run a transition without `to`.
    pub has_acted: bool,
    /// The places of the triggers that must not count the signal.
    pub closed_places: BTreeSet<String>,
    /// For each `all` or `sequence` that has counted signals which occurred after this one, the
    /// latest of them.
    pub later_members: BTreeMap<String, EarlySignal>,
    /// The event times of the current values whose signals catching up has yet to offer.
    pub offered_times: BTreeSet<Time>,
    /// Set if the signal would undo a later signal's move.
    pub stale_reason: Option<RefusalReason>,
}

/// The context of a signal that arrives in order.
pub(super) static IN_ORDER_SIGNAL_CONTEXT: SignalOrderContext = SignalOrderContext {
    is_repeat: false,
    is_counted_elsewhere: false,
    has_acted: false,
    closed_places: BTreeSet::new(),
    later_members: BTreeMap::new(),
    offered_times: BTreeSet::new(),
    stale_reason: None,
};

/// Whether a signal is stale because it occurred well before the execution started.
pub(super) fn predates_run(
    compiled: &CompiledJourney,
    state: &Execution,
    customer: &Customer,
    signal: &Signal,
    at: Time,
) -> bool {
    let started = state.started.occurred;
    if compiled.reorder_within.is_none() || signal.time.is_none_or(|time| time >= started) {
        return false;
    }

    // An older order must not restart the run that a newer one has started.
    let would_restart = compiled.restarts && compiled.starts_on(&signal.kind);
    let tolerance = if would_restart { Span(0) } else { compiled.stale_after };
    let is_old = stated_time_unless_date_only(compiled, signal)
        .is_some_and(|time| started.since(last_covered_instant(compiled, time)) > tolerance);
    // An invoice's payment counts whenever it occurred, unless an earlier run could have had it.
    // A run from before the upgrade did not note whether it was the first.
    let is_for_this_case = || {
        (state.is_first_run() || Some(state.started.at) < compiled.catches_up_since)
            && matches!(instance_of(compiled, customer, signal, at), Instance::Known(Some(_)))
    };
    is_old && state.has_stated_start() && !is_date_only(compiled, started) && !is_for_this_case()
}

impl<'a> DecisionBuilder<'a> {
    pub(crate) fn with_order_context(self, order_context: &'a SignalOrderContext) -> Self {
        DecisionBuilder { order_context, ..self }
    }

    /// Decides a signal that arrived early. The first event is always [`EventKind::CaughtUp`].
    pub(crate) fn decide_early_signal(mut self, early: &EarlySignal) -> (Vec<Event>, Execution) {
        self.switch_to_early_signal(early);
        self.apply_signal(&early.signal, false);
        self.finalize_events();
        (self.events, self.state)
    }

    pub(crate) fn switch_to_early_signal(&mut self, early: &EarlySignal) {
        self.occurred = early.occurred_at();
        self.emit(EventKind::CaughtUp(Box::new(early.clone())));
    }

    /// Lets the signal that occurred last complete an `all` or `sequence`, if that is not the
    /// current one. The move then has that signal's time and data, as if they had arrived in order.
    pub(super) fn switch_to_latest_pattern_signal(
        &mut self,
        transition: &Transition,
    ) -> Option<&'a Signal> {
        let member = self.order_context.later_members.get(&transition.place)?;
        if self.replay.is_some() {
            return None;
        }
        self.switch_to_early_signal(member);
        Some(&member.signal)
    }

    /// Records what [`predates_run`] needs to know about the entry, where the state does not
    /// already imply it.
    pub(super) fn record_notes_for_staleness_check(&mut self, signal: &Signal) {
        if self.compiled.reorder_within.is_none() {
            return;
        }

        let is_stated = stated_time_unless_date_only(self.compiled, signal) == Some(self.occurred);
        if is_stated != self.state.has_stated_start() {
            self.emit(notes::stated_start_event(is_stated));
        }

        let state = &self.state;
        let mut runs = self.customer.runs.iter();
        if state.instance.is_some()
            && !state.is_first_run()
            && !runs.any(|run| run.belongs_to(&state.journey, state.instance.as_deref()))
        {
            self.emit(notes::first_run_event());
        }
    }

    /// Why the signal must not fire a transition or an exit rule, if it is stale.
    pub(super) fn stale_reason(&self, signal: &Signal) -> Option<RefusalReason> {
        if self.replay.is_some() {
            return None;
        }
        self.order_context.stale_reason.clone().or_else(|| {
            predates_run(self.compiled, &self.state, self.customer, signal, self.at)
                .then(|| RefusalReason::before_run(self.occurred, self.state.started.occurred))
        })
    }

    /// Takes a stale signal's values, if they are within `lookback`. Conditions still follow those
    /// and the customer's attributes, because the newest value wins in any order. A signal of an
    /// entry type always counts towards the totals, since no other run will be offered it.
    pub(super) fn apply_stale_signal(
        &mut self,
        signal: &Signal,
        reason: RefusalReason,
        reported: bool,
    ) {
        let kind = signal.kind.clone();
        let is_entry_type = self.compiled.starts_on(&kind);
        if reported && self.compiled.uses_signal_type(&kind) {
            self.emit(EventKind::Refused { kind, reason });
        } else if reported {
            self.emit(EventKind::Unmatched { kind });
        }

        let age = self.state.started.occurred.since(self.occurred);
        let is_new = !self.order_context.is_repeat;
        if is_new && age <= self.compiled.lookback {
            self.update_facts(signal);
        } else if is_new && is_entry_type {
            self.update_totals(signal);
        }
        if std::mem::take(&mut self.has_untested_values) || self.changed {
            self.try_conditions();
        }
        self.retry_unrendered();
    }

    /// Has the execution catch up on what it has missed, in a turn that precedes its next input.
    pub(super) fn request_catch_up(&mut self) {
        if !self.state.is_ended() && !self.state.may_have_missed_signals() {
            self.emit(notes::catch_up_event(true));
        }
    }
}
