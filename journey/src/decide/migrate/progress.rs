//! Rebuilds the progress of triggers that a new version has changed.

use crate::compiled::{Compiled, Transition, Trigger};
use crate::customer::Customer;
use crate::decide::{Deciding, Moment};
use crate::event::EventKind;
use crate::execution::{Execution, RecentSignal};
use crate::signal::Signal;
use crate::time::Time;

/// Gives `state` the facts and variables of a signal that arrived at `at`, and counts the signal towards the triggers at
/// `places`. Nothing moves or acts, and no period of absence runs out.
pub(crate) fn replay_signal(
    compiled: &Compiled,
    customer: &Customer,
    state: Execution,
    places: &[String],
    signal: &Signal,
    at: Time,
) -> Execution {
    let mut deciding = Deciding::new(compiled, customer, state, Moment::of(signal, at));
    deciding.take_facts(signal);
    let ways = deciding.stage().into_iter().flat_map(|s| &s.transitions);
    for way in ways.filter(|way| places.contains(&way.place)) {
        let Trigger::Absent {
            kind, after: None, ..
        } = &way.trigger
        else {
            deciding.observe(way, signal);
            continue;
        };
        let tests = [way.where_.as_ref(), None];
        if *kind == signal.kind
            && !deciding.state.patterns.contains_key(&way.place)
            && matches!(deciding.holds(&way.place, Some(signal), tests), Ok(true))
        {
            let place = way.place.clone();
            deciding.emit(EventKind::Seen { place, step: 0 });
        }
    }
    deciding.state
}

/// Adds the entries of a changed `all` that the old one had satisfied but the timeline cannot show, because the signals
/// went to an execution that was merged into this one.
pub(super) fn with_inherited(
    replayed: &[RecentSignal],
    new: &Transition,
    (old, seen): (&Transition, &[RecentSignal]),
) -> Vec<RecentSignal> {
    let mut progress = replayed.to_vec();
    let (
        Trigger::All { kinds, within, .. },
        Trigger::All {
            kinds: before,
            within: was,
            ..
        },
    ) = (&new.trigger, &old.trigger)
    else {
        return progress;
    };
    let tests = |way: &Transition, step: usize| {
        [way.where_.as_ref(), way.trigger.filter(step)].map(|test| test.map(|t| t.source.clone()))
    };
    if within.as_ref().map(|w| &w.source) != was.as_ref().map(|w| &w.source) {
        return progress;
    }
    for signal in seen {
        let earlier = signal.step as usize;
        let Some(kind) = before.get(earlier) else {
            continue;
        };
        let is_counted = |p: &RecentSignal| kinds.get(p.step as usize) == Some(kind);
        let fits = |step: &usize| kinds[*step] == *kind && tests(new, *step) == tests(old, earlier);
        if !progress.iter().any(is_counted)
            && let Some(Ok(step)) = (0..kinds.len()).find(fits).map(u32::try_from)
        {
            progress.push(RecentSignal { step, ..*signal });
        }
    }
    progress
}
