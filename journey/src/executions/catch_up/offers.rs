//! Decides an input that arrived late, and then offers the execution the signals that overtook it.

use super::early_values::InputOutcome;
use super::precision::latest_possible_event_time;
use super::usage::{
    SignalMove, SignalRef, SignalUsageLedger, may_make_signals_usable, signal_hash,
};
use super::{EarlySignal, RecalledHistory};
use crate::customers::customer::Customer;
use crate::customers::plan::{is_about_other_run, matches_entry_rule};
use crate::data::identifier::Origin;
use crate::data::reason::RefusalReason;
use crate::data::signal::{Identifier, Signal};
use crate::data::time::Time;
use crate::executions::decide::{
    DecisionBuilder, ExecutionInput, Moment, Refusal, SignalOrderContext, may_change_customer,
};
use crate::executions::event::{Cause, Event, EventKind};
use crate::executions::execution::{EventTimes, Execution};
use crate::executions::migration::stage_named;
use crate::executions::withdrawal::MessageWithdrawalReason;
use crate::language::compiled::{CompiledJourney, Reentry, Transition, Trigger};
use crate::language::place::Part;
use crate::limits;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::ops::Range;

/// A decision's events, and the state that they lead to.
type EventsAndState = (Vec<Event>, Execution);

/// Adds to the first events of an execution those of the signals that overtook its entry.
pub(crate) fn catch_up_after_start(
    compiled: &CompiledJourney,
    customer: &Customer,
    entry: &Signal,
    (events, state): EventsAndState,
    history: &RecalledHistory,
    moment: Moment,
) -> EventsAndState {
    let mut catch_up = CatchUpDecision::new(compiled, &state, customer, history, moment);
    catch_up.accept_decision(Some(entry), (events, state));
    catch_up.offer_signals(InitialSignalsToOffer::After(history.window.occurred_after));
    catch_up.finish()
}

/// Like [`decide_and_evolve`](crate::executions::decide::decide_and_evolve), for an input that
/// other signals may have overtaken.
pub(crate) fn decide_and_catch_up(
    compiled: &CompiledJourney,
    state: &Execution,
    customer: &Customer,
    input: &ExecutionInput<'_>,
    history: &RecalledHistory,
    moment: Moment,
) -> Result<EventsAndState, Refusal> {
    let signal = match input {
        ExecutionInput::Signal(signal) => Some(*signal),
        ExecutionInput::Release if !state.awaits_catch_up() => state.waiting.first(),
        _ => None,
    };
    let cause = signal.map(|signal| SignalRef::new(compiled, signal, moment.at));

    let mut catch_up = CatchUpDecision::new(compiled, state, customer, history, moment);
    let decided =
        catch_up.decide_input(cause.as_ref(), SignalOrderContext::default(), |builder| {
            builder.decide(input.clone())
        })?;

    // Imported history never catches up, even if it was queued during a hold.
    let is_imported = signal.is_some_and(|signal| signal.history)
        || decided.0.iter().any(|event| event.at != moment.at);
    let scope = if state.awaits_catch_up() {
        Some(InitialSignalsToOffer::Missed)
    } else {
        catch_up
            .catch_up_start_time(signal, &decided.0)
            .filter(|_| !is_imported)
            .map(InitialSignalsToOffer::After)
    };
    catch_up.accept_decision(signal, decided);
    if let Some(scope) = scope {
        catch_up.offer_signals(scope);
    }
    Ok(catch_up.finish())
}

/// The events that would follow if an execution caught up on everything that it has missed, as it
/// does when a migration gives it `reorder_within`. Changes nothing.
pub fn predict_catch_up(
    compiled: &CompiledJourney,
    state: &Execution,
    customer: &Customer,
    history: &RecalledHistory,
    moment: Moment,
) -> Vec<Event> {
    let mut catch_up = CatchUpDecision::new(compiled, state, customer, history, moment);
    catch_up.offer_signals(InitialSignalsToOffer::Missed);
    catch_up.finish().0
}

/// The signals with which catching up starts. Once one of them makes progress, all those that
/// occurred after it are offered too.
#[derive(Clone, Copy, PartialEq, Eq)]
enum InitialSignalsToOffer {
    /// Those that occurred after this time.
    After(Time),
    /// Those that the execution has [missed](CatchUpDecision::is_missed).
    Missed,
}

/// One decision, which grows with each signal that the execution catches up on.
struct CatchUpDecision<'a> {
    compiled: &'a CompiledJourney,
    customer: Cow<'a, Customer>,
    history: &'a RecalledHistory,
    moment: Moment,
    ledger: SignalUsageLedger<'a>,
    state: Execution,
    events: Vec<Event>,
    /// The event numbers from the decision's first move to the start of its last one. Their actions
    /// belong to stages that were only passed.
    passed: Option<Range<u64>>,
    /// The event numbers of the steps that followed a value which has already been replaced.
    outdated: Vec<Range<u64>>,
    /// Whether a signal has ended the run in this decision.
    is_ended_by_signal: bool,
    /// The early signal whose values have ended the run before it could be offered.
    ending_signal: Option<EarlySignal>,
}

impl<'a> CatchUpDecision<'a> {
    fn new(
        compiled: &'a CompiledJourney,
        state: &Execution,
        customer: &'a Customer,
        history: &'a RecalledHistory,
        moment: Moment,
    ) -> Self {
        CatchUpDecision {
            compiled,
            customer: Cow::Borrowed(customer),
            history,
            moment,
            ledger: SignalUsageLedger::from_timeline_steps(compiled, state, &history.steps),
            state: state.clone(),
            events: Vec::new(),
            passed: None,
            outdated: Vec::new(),
            is_ended_by_signal: false,
            ending_signal: None,
        }
    }

    /// Starts a trial decision, which counts only if it is [accepted](Self::accept_decision).
    fn builder<'b>(&'b self, order_context: &'b SignalOrderContext) -> DecisionBuilder<'b> {
        DecisionBuilder::new(self.compiled, &self.customer, self.state.clone(), self.moment)
            .with_order_context(order_context)
    }

    /// Decides an input, given what history says about its signal, `cause`.
    fn decide_input<E>(
        &mut self,
        cause: Option<&SignalRef>,
        mut order_context: SignalOrderContext,
        decide: impl Fn(DecisionBuilder<'_>) -> Result<EventsAndState, E>,
    ) -> Result<EventsAndState, E> {
        let Some(cause) = cause else {
            return decide(self.builder(&order_context));
        };

        self.add_later_pattern_signals(&mut order_context, cause);
        let decided = decide(self.builder(&order_context))?;
        order_context.stale_reason = self.stale_reason_if_undoing_move(cause, &decided);
        if order_context.stale_reason.is_some() {
            return decide(self.builder(&order_context));
        }

        // Use the signal's own values only if the newest ones would take another route. A trigger
        // that a later signal completes has that signal's values.
        order_context.offered_times = self.value_times_of_signals_yet_to_offer(cause);
        if order_context.offered_times.is_empty() || !order_context.later_members.is_empty() {
            return Ok(decided);
        }
        let in_order = decide(self.builder(&order_context))?;
        if transitions_and_exits(&in_order.0).eq(transitions_and_exits(&decided.0)) {
            return Ok(decided);
        }
        self.outdated.push(self.state.next..in_order.1.next);
        Ok(in_order)
    }

    fn accept_decision(&mut self, signal: Option<&Signal>, (events, state): EventsAndState) {
        self.ledger.record_decision(None, &events);
        if events.iter().any(starts_or_ends_visit) {
            let first = events[0].number;
            let input = InputOutcome {
                compiled: self.compiled,
                customer: &self.customer,
                history: self.history,
                ledger: &self.ledger,
                signal,
                events: &events,
                after: &state,
            };
            let last_move = input.find_move_caused_by_early_value().unwrap_or(first);
            self.passed.get_or_insert(first..first).end = last_move;
            if state.is_ended() {
                self.is_ended_by_signal = signal.is_some();
                self.ending_signal = input.find_early_signal_behind_conditions();
            }
        }
        if let Some(assigned) = self.customer.with_assignments(&state.journey, &events) {
            self.customer = Cow::Owned(assigned);
        }
        if let Some(last) = events.last() {
            self.moment.occurred = last.occurred;
        }

        self.events.extend(events);
        self.state = state;
    }

    /// The time from which to catch up after an input's events; `None` if it made no progress.
    fn catch_up_start_time(&self, signal: Option<&Signal>, events: &[Event]) -> Option<Time> {
        let first = events.first()?;
        let changes_customer = signal.is_some_and(|s| may_change_customer(self.compiled, s));
        if !changes_customer && !events.iter().any(may_make_signals_usable) {
            return None;
        }

        let time = self.latest_possible_time(EventTimes { at: first.at, occurred: first.occurred });
        // A value that is older than the visit could not have had an effect before the visit began.
        let is_trigger = events.iter().any(is_move_by_signal);
        Some(if is_trigger {
            time
        } else {
            time.max(self.latest_possible_time(self.state.visit.began))
        })
    }

    fn offer_signals(&mut self, scope: InitialSignalsToOffer) {
        let mut after = match scope {
            InitialSignalsToOffer::After(time) => Some(time),
            InitialSignalsToOffer::Missed => None,
        };

        for (order, early) in &self.history.signals {
            if self.state.is_ended() {
                return;
            }
            let occurred = early.occurred_at();
            let is_next = after.is_some_and(|after| occurred > after)
                && occurred >= self.state.visit.began.occurred;
            let is_due = is_next
                || (scope == InitialSignalsToOffer::Missed && self.is_missed(early, &order.record));
            if is_due && self.can_offer_signal(&early.signal) {
                let progress = self.offer(early);
                after = after.into_iter().chain(progress).min();
            }
        }

        if self.history.is_truncated && !self.state.is_ended() {
            let message = format!(
                "caught up on only the oldest signals that arrived early, because the limit is {} signals or {} bytes; \
                 check the stage, and correct it with `sojourn execution override`",
                limits::MAX_OFFERED_SIGNALS,
                limits::MAX_OFFERED_SIGNAL_BYTES
            );
            self.append_events(|builder| {
                builder.raise_incident(Part::Whole.place_in(None), message)
            });
        }
    }

    /// Whether the execution never received a signal that occurred since it started, or received it
    /// before an older input that made progress. `record` is the record that the signal went to.
    fn is_missed(&self, early: &EarlySignal, record: &Identifier) -> bool {
        let state = &self.state;
        let occurred = early.occurred_at();
        let (own_record, _) =
            Origin::key_and_run(state.origin.as_deref(), &state.customer, state.run);

        match self.ledger.usage_of(&early.signal).last_event {
            Some(number) => {
                occurred >= state.visit.began.occurred
                    && self.ledger.has_older_progress_since(number, occurred)
            }
            None if record == own_record => occurred > self.latest_possible_time(state.started),
            None => {
                self.latest_possible_time(EventTimes { at: early.arrived, occurred })
                    >= state.started.occurred
            }
        }
    }

    /// Whether a signal is for this run, unused, and not waiting in a queue.
    fn can_offer_signal(&self, signal: &Signal) -> bool {
        let state = &self.state;
        let usage = self.ledger.usage_of(signal);
        let is_used = usage.is_spent
            || (usage.is_spent_elsewhere
                && matches_entry_rule(self.compiled, &self.customer, signal, self.moment.at));

        let paused =
            self.customer.signals_queued_for(&state.journey).filter(|w| w.is_undelivered_to(state));
        let mut queued = paused.map(|waiting| &waiting.signal).chain(&state.waiting);
        let is_queued = queued.any(|other| other.id == signal.id && other.source == signal.source);

        !is_used
            && !is_queued
            && !is_about_other_run(self.compiled, signal, state.public_run_number())
    }

    /// Offers one signal, and returns its [catch-up start time](Self::catch_up_start_time).
    fn offer(&mut self, early: &EarlySignal) -> Option<Time> {
        let usage = self.ledger.usage_of(&early.signal);
        let early = EarlySignal { is_repeat: usage.is_received, ..early.clone() };
        let cause = SignalRef::new(self.compiled, &early.signal, early.arrived);

        let closed = self
            .current_stage_transitions()
            .filter(|way| self.has_trigger_counted_signal(way, &cause));
        let order_context = SignalOrderContext {
            is_repeat: usage.is_received,
            has_acted: usage.has_acted,
            closed_places: closed.map(|way| way.place.clone()).collect(),

            ..SignalOrderContext::default()
        };
        let Ok(decided) = self.decide_input(Some(&cause), order_context, |builder| {
            Ok::<_, Infallible>(builder.decide_early_signal(&early))
        });

        // Leave no trace of a repeated offer that does nothing.
        if decided.0.len() == 1 && usage.last_event.is_some() {
            return None;
        }
        let progress = self.catch_up_start_time(None, &decided.0);
        self.accept_decision(Some(&early.signal), decided);
        progress
    }

    /// Whether a trigger has counted this signal or, if its order matters, a later one.
    fn has_trigger_counted_signal(&self, transition: &Transition, signal: &SignalRef) -> bool {
        let mut counted = self.ledger.counted.get(&transition.place).into_iter().flatten();
        match transition.trigger {
            Trigger::Any(_) => false,
            Trigger::All { .. } => counted.any(|member| member.hash == signal.hash),
            _ => counted
                .any(|member| member.hash == signal.hash || member.occurred > signal.occurred),
        }
    }

    /// Computes [`SignalOrderContext::offered_times`]. A signal that is older than the visit gets
    /// none, because the visit may depend on newer values.
    fn value_times_of_signals_yet_to_offer(&self, signal: &SignalRef) -> BTreeSet<Time> {
        if signal.occurred < self.state.visit.began.occurred {
            return BTreeSet::new();
        }

        // Notes hold the times of variables, so `facts` has the times of all values.
        let value_times = BTreeSet::from_iter(self.state.facts.values().map(|fact| fact.occurred));
        self.history
            .signals
            .values()
            .filter(|early| {
                early.occurred_at() >= signal.occurred && value_times.contains(&early.occurred_at())
            })
            .filter(|early| {
                signal_hash(&early.signal) != signal.hash && self.can_offer_signal(&early.signal)
            })
            .map(EarlySignal::occurred_at)
            .collect()
    }

    /// Fills [`SignalOrderContext::later_members`].
    fn add_later_pattern_signals(
        &self,
        order_context: &mut SignalOrderContext,
        signal: &SignalRef,
    ) {
        for way in self
            .current_stage_transitions()
            .filter(|way| way.to.is_some() && !way.trigger.members().is_empty())
        {
            let counted = self.ledger.counted.get(&way.place).map_or(&[][..], Vec::as_slice);
            let newest_first = self.history.signals.values().rev();
            let member =
                newest_first.take_while(|early| early.occurred_at() > signal.occurred).find(
                    |early| counted.iter().any(|member| member.hash == signal_hash(&early.signal)),
                );
            if let Some(member) = member {
                let member = EarlySignal { is_repeat: true, ..member.clone() };
                order_context.later_members.insert(way.place.clone(), member);
            }
        }
    }

    /// Why a signal is stale, if its trial decision would undo a move that a later signal made.
    fn stale_reason_if_undoing_move(
        &self,
        signal: &SignalRef,
        (events, _): &EventsAndState,
    ) -> Option<RefusalReason> {
        if self.compiled.reorder_within.is_none() || !signal.is_timed {
            return None;
        }

        // A stage counts even if a condition leaves it at once, because its messages would be sent.
        let entered = Vec::from_iter(events.iter().filter_map(|event| match &event.what {
            EventKind::Moved { to, .. } if *to != self.state.visit.stage => Some(to),
            _ => None,
        }));

        let moved = events.iter().find(|event| is_move_by_signal(event))?;
        let time = self.latest_possible_time(EventTimes { at: moved.at, occurred: moved.occurred });
        let later = self.ledger.moves.iter().rfind(|made| {
            let later = &made.signal;
            later.is_timed
                && later.occurred > time
                && self.history.needs_signal(&later.kind, later.occurred)
                && entered.iter().any(|stage| self.counts_as_leaving_stage(made, stage))
        })?;
        let cause = &later.signal;
        Some(RefusalReason::before_move(signal.occurred, &later.to, &cause.kind, cause.occurred))
    }

    /// Whether a move left this stage, or its signal leads from there to the same place. A payment
    /// that ends the second dunning stage thus also keeps an older failure out of the first.
    fn counts_as_leaving_stage(&self, made: &SignalMove, stage: &str) -> bool {
        let target = self.compiled.by_name.get(&made.to).copied();
        let mut ways = stage_named(self.compiled, stage).into_iter().flat_map(|s| &s.transitions);
        made.from == stage || ways.any(|way| {
            way.to == target
                && matches!(&way.trigger, Trigger::Any(kinds) if kinds.contains(&made.signal.kind))
        })
    }

    fn current_stage_transitions(&self) -> impl Iterator<Item = &Transition> {
        stage_named(self.compiled, &self.state.visit.stage).into_iter().flat_map(|s| &s.transitions)
    }

    fn latest_possible_time(&self, times: EventTimes) -> Time {
        latest_possible_event_time(self.compiled, times)
    }

    /// Adds events that no signal causes. The log stores one time for all of an execution's events
    /// in a decision, which is in the past if the input was imported.
    fn append_events(&mut self, emit: impl FnOnce(&mut DecisionBuilder<'_>)) {
        let at = self.events.first().map_or(self.moment.at, |event| event.at);
        let moment = Moment { at, ..self.moment };
        let mut builder =
            DecisionBuilder::new(self.compiled, &self.customer, self.state.clone(), moment);
        emit(&mut builder);
        self.events.append(&mut builder.events);
        self.state = builder.state;
    }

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

    /// Marks the actions of passed stages and outdated steps as overtaken, records the signals that
    /// overtook the run's end, and returns the decision.
    fn finish(mut self) -> EventsAndState {
        let overtaken = std::mem::take(&mut self.outdated).into_iter().chain(self.passed.take());
        for numbers in overtaken {
            self.append_events(|builder| {
                builder.mark_actions_for_withdrawal(MessageWithdrawalReason::Overtaken, numbers)
            });
        }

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

/// The transitions and exits that events take.
fn transitions_and_exits(events: &[Event]) -> impl Iterator<Item = &EventKind> {
    events.iter().map(|event| &event.what).filter(|what| {
        matches!(what, EventKind::Moved { .. } | EventKind::Acted { .. } | EventKind::Ended { .. })
    })
}

fn is_move_by_signal(event: &Event) -> bool {
    matches!(event.what, EventKind::Moved { cause: Cause::Signal { .. }, .. })
}

fn starts_or_ends_visit(event: &Event) -> bool {
    matches!(
        event.what,
        EventKind::Started { .. } | EventKind::Moved { .. } | EventKind::Ended { .. }
    )
}
