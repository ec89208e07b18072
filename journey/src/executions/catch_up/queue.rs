//! The order in which signals are offered: oldest first, and by arrival if their times are equal.
//!
//! That order is only a guess for signals that tie. If one of them makes progress, the others of
//! its second therefore get another turn before any later signal.

use super::occurrence::SignalRef;
use super::precision::start_of_second;
use super::{EarlySignal, RecalledHistory};
use crate::data::signal::Identifier;
use crate::language::compiled::CompiledJourney;
use std::collections::BTreeSet;

/// A signal that may be offered.
#[derive(Clone)]
pub(super) struct Candidate<'a> {
    pub early: &'a EarlySignal,
    pub reference: SignalRef,
    /// The key of the record that the signal went to; `None` for the input's own signal.
    pub record: Option<&'a Identifier>,
}

pub(super) struct OfferQueue<'a> {
    candidates: Vec<Candidate<'a>>,
    /// The positions of the candidates that have a turn in this round, and in the next.
    this_round: BTreeSet<usize>,
    next_round: BTreeSet<usize>,
    /// The positions of the current second's candidates.
    second: std::ops::Range<usize>,
    /// Each further round needs a signal that has made progress, so a second never needs more
    /// rounds than it has signals.
    rounds_left: usize,
}

impl<'a> OfferQueue<'a> {
    /// `input` has just been decided, so it gets a turn only after another signal's progress.
    pub fn new(
        compiled: &CompiledJourney,
        history: &'a RecalledHistory,
        input: Option<&'a EarlySignal>,
    ) -> Self {
        let recalled = history.signals.iter().map(|(order, early)| (early, Some(&order.record)));
        let signals = recalled.chain(input.map(|early| (early, None)));
        let mut candidates = Vec::from_iter(signals.map(|(early, record)| Candidate {
            early,
            reference: SignalRef::new(compiled, &early.signal, early.arrived),
            record,
        }));
        candidates.sort_by_key(|candidate| candidate.reference.occurred);

        OfferQueue {
            candidates,
            this_round: BTreeSet::new(),
            next_round: BTreeSet::new(),
            second: 0..0,
            rounds_left: 0,
        }
    }

    pub fn next_candidate(&mut self) -> Option<Candidate<'a>> {
        loop {
            if let Some(position) = self.this_round.pop_first() {
                return Some(self.candidates[position].clone());
            }

            let repeats = std::mem::take(&mut self.next_round);
            if repeats.is_empty() || self.rounds_left == 0 {
                self.start_next_second()?;
            } else {
                self.this_round = repeats;
                self.rounds_left -= 1;
            }
        }
    }

    /// Gives another turn to the current second's signals that `is_tie` accepts.
    pub fn repeat_ties(&mut self, is_tie: impl Fn(&SignalRef) -> bool) {
        for position in self.second.clone() {
            if !self.this_round.contains(&position) && is_tie(&self.candidates[position].reference)
            {
                self.next_round.insert(position);
            }
        }
    }

    /// Returns `None` if no signal is left.
    fn start_next_second(&mut self) -> Option<()> {
        let start = self.second.end;
        let second_of = |candidate: &Candidate<'_>| start_of_second(candidate.reference.occurred);
        let second = second_of(self.candidates.get(start)?);
        let count = self.candidates[start..].partition_point(|other| second_of(other) == second);

        self.second = start..start + count;
        self.rounds_left = count;
        let is_recalled = |position: &usize| self.candidates[*position].record.is_some();
        self.this_round = self.second.clone().filter(is_recalled).collect();
        Some(())
    }
}
