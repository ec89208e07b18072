//! Matches signals to the entries of an `all` trigger. Each signal satisfies one entry, whatever
//! the order of arrival.
//!
//! A signal can fit several entries of one type, and a later signal may fit only the entry that it
//! was given. The execution therefore notes which entries each counted signal fits, and reassigns
//! them as needed (bipartite matching).

use super::{DecisionBuilder, EvaluationFailed};
use crate::data::signal::Signal;
use crate::executions::event::EventKind;
use crate::executions::notes::Progress;
use crate::language::compiled::Transition;

/// A bit set of the entries in an `all` list, which has at most
/// [`crate::language::compile::MAX_LIST_ITEMS`].
type EntrySet = u64;

fn entry_bit(entry: usize) -> EntrySet {
    u32::try_from(entry).map_or(0, |entry| 1_u64.checked_shl(entry).unwrap_or(0))
}

impl DecisionBuilder<'_> {
    /// The entries of an `all` trigger whose signal type and `where` match this signal.
    pub(super) fn matching_entries(
        &mut self,
        transition: &Transition,
        kinds: &[String],
        signal: &Signal,
    ) -> Result<EntrySet, EvaluationFailed> {
        let mut fitting = 0;
        for (entry, kind) in kinds.iter().enumerate() {
            let tests = [transition.where_.as_ref(), transition.trigger.filter(entry)];
            if *kind == signal.kind
                && self.conditions_hold(&transition.place, Some(signal), tests)?
            {
                fitting |= entry_bit(entry);
            }
        }
        Ok(fitting)
    }

    /// Returns the entry that a signal newly satisfies, given the entries that it fits. If the
    /// trigger lists a type twice, also returns an event that records what each signal fits, so
    /// that they can be reassigned later.
    pub(super) fn satisfy_entry(
        &self,
        transition: &Transition,
        kinds: &[String],
        fitting: EntrySet,
    ) -> (Option<usize>, Option<EventKind>) {
        let mut signals: Vec<EntrySet> = self
            .state
            .patterns
            .get(&transition.place)
            .into_iter()
            .flatten()
            .map(|s| entry_bit(s.step as usize))
            .collect();
        let satisfied = signals.iter().fold(0, |all, one| all | one);
        if let Some(Progress::Matched(noted)) = self.state.progress(&transition.place) {
            // `noted` may be left over from an earlier visit. That is harmless: `signals` is empty
            // until this visit's first match, which overwrites the stored value.
            for (signal, noted) in signals.iter_mut().zip(noted) {
                *signal = noted;
            }
        }

        signals.push(fitting);

        // Fill the entries that have a condition first, so that `why` lists the least restrictive
        // ones as still missing.
        let mut order: Vec<usize> = (0..kinds.len()).collect();
        order.sort_by_key(|entry| transition.trigger.filter(*entry).is_none());
        let entry = newly_satisfied(&signals, satisfied, &order);

        let repeats_a_type = (1..kinds.len()).any(|n| kinds[..n].contains(&kinds[n]));
        let note = (entry.is_some() && repeats_a_type)
            .then(|| Progress::Matched(signals).to_event(&transition.place));
        (entry, note)
    }
}

/// The entry that the last of `signals` satisfies, in addition to those already `satisfied`.
fn newly_satisfied(signals: &[EntrySet], satisfied: EntrySet, order: &[usize]) -> Option<usize> {
    let mut matching = EntryMatching { signals, order, owners: vec![None; order.len()] };
    let last = signals.len().checked_sub(1)?;
    for signal in 0..last {
        matching.assign(signal, &mut !satisfied);
    }
    matching.assign(last, &mut 0);
    let is_new =
        |entry: &usize| matching.owners[*entry].is_some() && satisfied & entry_bit(*entry) == 0;
    order.iter().copied().find(is_new)
}

struct EntryMatching<'a> {
    signals: &'a [EntrySet],
    order: &'a [usize],
    /// The signal that satisfies each entry.
    owners: Vec<Option<usize>>,
}

impl EntryMatching<'_> {
    /// Gives a signal an entry that is not `excluded`, moving other signals if necessary.
    fn assign(&mut self, signal: usize, excluded: &mut EntrySet) -> bool {
        let open = self.signals[signal] & !*excluded;
        *excluded |= open;
        let order = self.order;
        let entries = || order.iter().copied().filter(|e| open & entry_bit(*e) != 0);
        let free = entries().find(|entry| self.owners[*entry].is_none());
        let found = free.or_else(|| {
            entries().find(|entry| {
                let owner = self.owners[*entry];
                owner.is_some_and(|owner| self.assign(owner, excluded))
            })
        });
        if let Some(entry) = found {
            self.owners[entry] = Some(signal);
        }
        found.is_some()
    }
}
