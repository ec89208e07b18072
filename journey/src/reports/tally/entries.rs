//! Counts the entries that a deactivated journey queues or refuses. They belong to no version, so
//! they are stored under version 0.

use super::{Distribution, Tally};
use std::collections::BTreeSet;

/// A journey's waiting and refused entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EntryTally {
    /// The customers who are waiting to enter.
    pub waiting: u64,
    /// Identifies the last hold that refused an entry, by the catalog position at which it began.
    pub hold: u64,
    /// The number of entries refused during `hold`.
    pub refused: u64,
}

impl EntryTally {
    /// How many entries were refused during the hold that began at this catalog position.
    pub fn refused_by(&self, hold: u64) -> u64 {
        if self.hold == hold { self.refused } else { 0 }
    }

    pub(super) fn merge(&mut self, other: &EntryTally) {
        let hold = self.hold.max(other.hold);
        self.refused = self.refused_by(hold) + other.refused_by(hold);
        self.hold = hold;
        self.waiting += other.waiting;
    }
}

impl<D: Distribution> Tally<D> {
    /// Updates the counts when the set of journeys that a customer is waiting to enter changes.
    pub fn count_waiting(
        &mut self,
        workspace: &str,
        before: &BTreeSet<String>,
        after: &BTreeSet<String>,
    ) {
        for journey in before.symmetric_difference(after) {
            let waiting = &mut self.entries(workspace, journey).waiting;
            *waiting = waiting.saturating_add_signed(if after.contains(journey) { 1 } else { -1 });
        }
    }

    /// Counts an entry refused during the hold that began at this catalog position.
    pub fn count_refused(&mut self, workspace: &str, journey: &str, hold: u64) {
        self.entries(workspace, journey).merge(&EntryTally { waiting: 0, hold, refused: 1 });
    }

    fn entries(&mut self, workspace: &str, journey: &str) -> &mut EntryTally {
        let key = (workspace.to_owned(), journey.to_owned(), 0);
        &mut self.0.entry(key).or_default().entries
    }
}
