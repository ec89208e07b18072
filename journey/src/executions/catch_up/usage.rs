//! Reads from timelines what an execution has already done with each signal.

use super::RecalledHistory;
use super::occurrence::{Occurrence, SignalRef, signal_hash};
use super::precision::start_of_second;
use crate::customers::waiting::run_hash;
use crate::data::signal::Signal;
use crate::data::time::Time;
use crate::executions::event::{Cause, Event, EventKind};
use crate::executions::execution::{EventTimes, Execution, RecentSignal};
use crate::executions::notes::CatchUpOrigin;
use crate::language::compiled::CompiledJourney;
use std::collections::{BTreeMap, BTreeSet};

/// Whether an event may let the execution use a signal that it could not use before.
pub(crate) fn may_make_signals_usable(event: &Event) -> bool {
    matches!(
        event.what,
        EventKind::Started { .. }
            | EventKind::Moved { .. }
            | EventKind::Seen { .. }
            | EventKind::Acted { .. }
            | EventKind::Fact { changed: true, .. }
            | EventKind::Variable { changed: true, .. }
    )
}

/// One run's events in one decision.
#[derive(Debug)]
pub(super) struct TimelineStep {
    run: u64,
    cause: Option<SignalRef>,
    events: Vec<Event>,
}

impl TimelineStep {
    /// Keeps the events that say something about a signal; `None` if there are none.
    pub fn new(run: u64, cause: Option<SignalRef>, events: &[Event]) -> Option<TimelineStep> {
        let is_telling = |event: &Event| {
            may_make_signals_usable(event)
                || matches!(
                    event.what,
                    EventKind::SignalWaits(_)
                        | EventKind::SignalTaken
                        | EventKind::CaughtUp(_)
                        | EventKind::Forgotten { .. }
                        | EventKind::Refused { .. }
                        | EventKind::Migrated(_)
                        | EventKind::Inherited(_)
                        | EventKind::Ended { .. }
                )
        };
        // Any first event shows that the run received the cause.
        let receipt = cause.as_ref().and(events.first()).map(|event| event.number);
        let kept = events.iter().filter(|event| is_telling(event) || Some(event.number) == receipt);
        let events = Vec::from_iter(kept.cloned());
        (!events.is_empty()).then_some(TimelineStep { run, cause, events })
    }
}

/// What has been done with one signal.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SignalUsage {
    /// The numbers of the first and last events that the signal caused in this execution itself.
    first_event: Option<u64>,
    pub last_event: Option<u64>,
    /// The signal has set its values, in this execution or one that was merged into it.
    pub is_received: bool,
    /// The signal has run a transition without `to`.
    pub has_acted: bool,
    /// The signal has started, moved or ended the run, or the run has refused it.
    pub is_spent: bool,
    /// Like `is_received`, but for another run of the journey.
    pub is_received_elsewhere: bool,
    /// Like `is_spent`, but for another run of the journey.
    pub is_spent_elsewhere: bool,
}

/// The first move that a signal caused.
#[derive(Debug)]
pub(super) struct SignalMove {
    pub signal: SignalRef,
    pub from: String,
    pub to: String,
}

/// The use that one execution has made of signals.
pub(super) struct SignalUsageLedger<'a> {
    compiled: &'a CompiledJourney,
    /// See [`CatchUpWindow::offers_ties`](super::CatchUpWindow::offers_ties).
    offers_ties: bool,
    usage: BTreeMap<u64, SignalUsage>,
    /// The signals that have counted towards each trigger of the current visit, by its place.
    pub counted: BTreeMap<String, Vec<SignalRef>>,
    pub moves: Vec<SignalMove>,
    /// The event time of each fact's last change, by its path.
    pub fact_changes: BTreeMap<String, Time>,
    /// The event time of the newest signal that changed each variable, by its name.
    pub variable_changes: BTreeMap<String, Time>,
    /// Each event that made progress, with its number.
    progress: Vec<(u64, Occurrence)>,
    /// The signal behind each start, move and action in a stage, by its event time and number.
    step_causes: BTreeMap<(Time, u64), Option<SignalRef>>,
    /// The last move that a signal or a person made.
    last_deliberate_move: Option<Occurrence>,
    /// The seconds in which this run, or any other, has ended.
    end_seconds: BTreeSet<Time>,
    /// The signals that were processed, by processing time.
    processed: BTreeMap<Time, Vec<SignalRef>>,
    queued: Vec<SignalRef>,
}

impl<'a> SignalUsageLedger<'a> {
    fn empty(compiled: &'a CompiledJourney) -> Self {
        SignalUsageLedger {
            compiled,
            offers_ties: false,
            usage: BTreeMap::new(),
            counted: BTreeMap::new(),
            moves: Vec::new(),
            fact_changes: BTreeMap::new(),
            variable_changes: BTreeMap::new(),
            progress: Vec::new(),
            step_causes: BTreeMap::new(),
            last_deliberate_move: None,
            end_seconds: BTreeSet::new(),
            processed: BTreeMap::new(),
            queued: Vec::new(),
        }
    }

    /// Builds an execution's ledger from the steps of all the journey's runs.
    pub fn from_history(
        compiled: &'a CompiledJourney,
        state: &Execution,
        history: &RecalledHistory,
    ) -> Self {
        let mut timelines: BTreeMap<u64, Vec<&TimelineStep>> = BTreeMap::new();
        for step in &history.steps {
            timelines.entry(step.run).or_default().push(step);
        }

        let instance = state.instance.as_deref();
        let mut ledger = SignalUsageLedger::take_from_run_timelines(
            compiled,
            instance,
            state.run_hash(),
            &mut timelines,
        );
        while let Some(&run) = timelines.keys().next() {
            let other =
                SignalUsageLedger::take_from_run_timelines(compiled, instance, run, &mut timelines);
            ledger.end_seconds.extend(other.end_seconds);
            for (hash, usage) in other.usage {
                let ours = ledger.usage.entry(hash).or_default();
                ours.is_received_elsewhere |= usage.is_received;
                ours.is_spent_elsewhere |= usage.is_spent;
            }
        }
        ledger.offers_ties = history.window.offers_ties();
        ledger
    }

    /// Reads and removes the timelines of one run and of those that were merged into it.
    fn take_from_run_timelines(
        compiled: &'a CompiledJourney,
        instance: Option<&str>,
        run: u64,
        timelines: &mut BTreeMap<u64, Vec<&TimelineStep>>,
    ) -> Self {
        // A merge spreads a timeline over several records, which are read in any order.
        let mut steps = timelines.remove(&run).unwrap_or_default();
        steps.sort_by_key(|step| step.events[0].number);

        let mut ledger = SignalUsageLedger::empty(compiled);
        for step in steps {
            for event in &step.events {
                if let EventKind::Inherited(inherited) = &event.what {
                    let merged = run_hash(&inherited.from.key, instance, inherited.from.run);
                    ledger.inherit_from_merged_run(SignalUsageLedger::take_from_run_timelines(
                        compiled, instance, merged, timelines,
                    ));
                }
            }
            ledger.record_decision(step.cause.as_ref(), &step.events);
        }
        ledger
    }

    fn inherit_from_merged_run(&mut self, merged: SignalUsageLedger<'_>) {
        for (hash, theirs) in merged.usage {
            let ours = self.usage.entry(hash).or_default();
            ours.is_received |= theirs.is_received;
            ours.has_acted |= theirs.has_acted;
            ours.is_spent |= theirs.is_spent;
        }
        for (at, signals) in merged.processed {
            self.processed.entry(at).or_default().extend(signals);
        }
    }

    pub fn usage_of(&self, signal: &Signal) -> SignalUsage {
        self.usage.get(&signal_hash(signal)).copied().unwrap_or_default()
    }

    /// When the step at an origin occurred, given the signal that caused it. It had been processed
    /// by `at`.
    pub fn occurrence_of_step(&self, origin: CatchUpOrigin, at: Time) -> Occurrence {
        let CatchUpOrigin { occurred, last_event } = origin;
        let step = self.step_causes.range((occurred, 0)..=(occurred, last_event)).next_back();
        let cause = step.and_then(|(_, cause)| cause.as_ref());

        let mut occurrence = Occurrence::new(self.compiled, EventTimes { at, occurred }, cause);
        occurrence.event = step.map(|((_, number), _)| *number);
        occurrence
    }

    /// The point from which to catch up, given an origin. A result never looks back past a move that
    /// a signal or a person has made while it was awaited.
    pub fn catch_up_point(&self, origin: CatchUpOrigin, at: Time) -> Occurrence {
        let step = self.occurrence_of_step(origin, at);
        let is_later = |made: &Occurrence| made.event > step.event && made.time >= step.time;
        self.last_deliberate_move.filter(is_later).unwrap_or(step)
    }

    /// The point from which an execution's current visit catches up.
    pub fn visit_start(&self, state: &Execution) -> Occurrence {
        let began = state.visit.began;
        match state.visit_origin() {
            Some(origin) => self.catch_up_point(origin, began.at),
            None => self.occurrence_of_step(CatchUpOrigin::at(began.occurred), began.at),
        }
    }

    /// Whether a signal may have occurred after a step. If their times do not tell, it does so if it
    /// ties with the step, or if the execution received it afterwards.
    pub fn may_follow(&self, step: &Occurrence, signal: &SignalRef) -> bool {
        let received = self.usage.get(&signal.hash).and_then(|usage| usage.first_event);
        let is_received_later = step.event.zip(received).is_some_and(|(step, first)| step < first);

        step.precedes(signal)
            || self.is_usable_tie(step, signal)
            || (self.offers_ties && is_received_later && signal.occurred >= step.time)
    }

    /// Whether a signal ties with a step, and was not meant for another run: it has not moved one,
    /// and is no exit in the second in which one ended. A cancellation and its refund thus leave the
    /// rebooking of the same second alone.
    pub fn is_usable_tie(&self, step: &Occurrence, signal: &SignalRef) -> bool {
        let is_spent =
            || self.usage.get(&signal.hash).is_some_and(|usage| usage.is_spent_elsewhere);
        let is_repeated_exit = || {
            self.end_seconds.contains(&start_of_second(signal.occurred))
                && self.compiled.exit.iter().any(|exit| exit.on.contains(&signal.kind))
        };
        self.offers_ties && step.ties_with(signal) && !is_spent() && !is_repeated_exit()
    }

    /// Whether anything that a signal may follow has made progress since event `number`.
    pub fn has_older_progress_since(&self, number: u64, signal: &SignalRef) -> bool {
        let mut since = self.progress.iter().rev().take_while(|(event, _)| *event > number);
        since.any(|(_, step)| self.may_follow(step, signal))
    }

    /// Adds the execution's events in one decision, and the signal that caused it.
    pub fn record_decision(&mut self, cause: Option<&SignalRef>, events: &[Event]) {
        let mut current = cause.cloned();
        let mut is_entry = false;

        for event in events {
            match &event.what {
                EventKind::Started { .. } => is_entry = true,
                EventKind::Fact { path, changed: true, occurred, .. } => {
                    self.fact_changes.insert(path.clone(), occurred.unwrap_or(event.occurred));
                }
                EventKind::SignalWaits(signal) => {
                    self.queued.push(SignalRef::new(self.compiled, signal, event.occurred));
                    current = None;
                }
                // The timeline may start after the head of the queue was added, so find the signal
                // by its time.
                EventKind::SignalTaken => {
                    let index = self.queued.iter().position(|s| s.occurred == event.occurred);
                    current = index.map(|index| self.queued.remove(index));
                }
                EventKind::CaughtUp(early) => {
                    current = Some(SignalRef::new(self.compiled, &early.signal, early.arrived));
                    is_entry = false;
                }
                _ => {}
            }

            if let Some(signal) = &current {
                self.record_use(signal, event, is_entry);
            }
            self.record_progress(current.as_ref(), event);
            self.record_trigger_progress(event);
        }
    }

    /// Records an event that a signal has caused.
    fn record_use(&mut self, signal: &SignalRef, event: &Event, is_entry: bool) {
        let processed = self.processed.entry(event.at).or_default();
        if processed.last().is_none_or(|last| last.hash != signal.hash) {
            processed.push(signal.clone());
        }

        let usage = self.usage.entry(signal.hash).or_default();
        usage.first_event.get_or_insert(event.number);
        usage.last_event = Some(event.number);
        usage.is_received = true;
        usage.is_spent |= is_entry;
        match &event.what {
            EventKind::Seen { place, .. } => {
                self.counted.entry(place.clone()).or_default().push(signal.clone());
            }
            EventKind::Variable { name, changed: true, .. }
                if self.compiled.catches_up_on(&signal.kind) =>
            {
                let newest = self.variable_changes.entry(name.clone()).or_insert(signal.occurred);
                *newest = signal.occurred.max(*newest);
            }
            EventKind::Acted { .. } => usage.has_acted = true,
            EventKind::Ended { .. } | EventKind::Refused { .. } => usage.is_spent = true,
            // Any further moves leave stages that the signal itself has entered.
            EventKind::Moved { from, to, .. } if !usage.is_spent => {
                usage.is_spent = true;
                self.moves.push(SignalMove {
                    signal: signal.clone(),
                    from: from.clone(),
                    to: to.clone(),
                });
            }
            _ => {}
        }
    }

    fn record_progress(&mut self, cause: Option<&SignalRef>, event: &Event) {
        if matches!(event.what, EventKind::Ended { .. }) {
            self.end_seconds.insert(start_of_second(event.occurred));
        }
        if !may_make_signals_usable(event) {
            return;
        }

        let times = EventTimes { at: event.at, occurred: event.occurred };
        let mut step = Occurrence::new(self.compiled, times, cause);
        self.progress.push((event.number, step));

        step.event = Some(event.number);
        match event.what {
            EventKind::Moved { cause: Cause::Override(_), .. } => {
                self.last_deliberate_move = Some(step.without_ties());
            }
            EventKind::Moved { .. } if cause.is_some() => self.last_deliberate_move = Some(step),
            _ => {}
        }

        // A move that follows a result keeps the origin of an earlier step, so it is left out.
        let is_step = match event.what {
            EventKind::Moved { cause: Cause::Condition { .. }, .. } => cause.is_some(),
            EventKind::Started { .. } | EventKind::Moved { .. } | EventKind::Acted { .. } => true,
            _ => false,
        };
        if is_step {
            self.step_causes.insert((event.occurred, event.number), cause.cloned());
        }
    }

    /// Records what an event does to the signals that triggers have counted.
    fn record_trigger_progress(&mut self, event: &Event) {
        match &event.what {
            EventKind::Moved { cause, .. } => {
                for member in self.counted.remove(cause.place()).unwrap_or_default() {
                    self.usage.entry(member.hash).or_default().is_spent = true;
                }
                self.counted.clear();
            }
            EventKind::Acted { place } => {
                for member in self.counted.remove(place).unwrap_or_default() {
                    self.usage.entry(member.hash).or_default().has_acted = true;
                }
            }
            EventKind::Forgotten { place } => drop(self.counted.remove(place)),
            EventKind::Inherited(inherited) => self.rebuild_counted_signals(&inherited.patterns),
            EventKind::Migrated(migrated) => {
                self.counted.clear();
                self.rebuild_counted_signals(&migrated.patterns);
                for stage in self.moves.iter_mut().flat_map(|m| [&mut m.from, &mut m.to]) {
                    if let Some(renamed) = migrated.stages.get(stage) {
                        stage.clone_from(renamed);
                    }
                }
            }
            _ => {}
        }
    }

    /// Finds the signals behind the trigger progress that a merge or a migration has replaced. It
    /// names only their steps and processing times.
    fn rebuild_counted_signals(&mut self, patterns: &BTreeMap<String, Vec<RecentSignal>>) {
        for (place, steps) in patterns {
            let mut transitions = self.compiled.stages.iter().flat_map(|stage| &stage.transitions);
            let kinds =
                transitions.find(|way| way.place == *place).map(|way| way.trigger.members());

            let mut found = BTreeSet::new();
            let members = steps.iter().filter_map(|seen| {
                let kind = kinds.and_then(|kinds| kinds.get(seen.step as usize));
                self.processed.get(&seen.at)?.iter().find(|signal| {
                    kind.is_none_or(|kind| *kind == signal.kind) && found.insert(signal.hash)
                })
            });
            self.counted.insert(place.clone(), members.cloned().collect());
        }
    }
}
