//! Combines the memberships of two records that are merged.

use super::{Audiences, ChangeCause, Membership};
use crate::customers::customer::Customer;
use crate::data::time::Time;

impl Audiences {
    /// Adds `other`'s tallies to `merged` and re-evaluates every audience. `merged` must be up to
    /// date and have [absorbed](Customer::absorb) `other`. If `is_quiet`, journeys are not told of
    /// changes that the merge causes, but notices that were already pending are kept if they are
    /// still true.
    pub fn merge(&self, merged: &mut Customer, other: &Customer, is_quiet: bool, now: Time) {
        if self.is_empty() {
            return;
        }

        let other = self.copy_with_current_definitions(other, now);
        let before = merged.audiences.clone();
        let theirs = other.audiences.record();
        self.mark_current(merged);
        self.refresh_subscriptions(merged);

        let record = merged.audiences.edit();
        let known = record.known_since.into_iter().chain(theirs.known_since);
        record.known_since = Some(known.min().unwrap_or(now));
        record.quiet_changes.extend_from_slice(&theirs.quiet_changes);
        record.tracks_joins |= theirs.tracks_joins;

        for tally in &theirs.tallies {
            let Some(tracked) = self.tracked.get(&tally.key) else {
                continue;
            };
            let ours = record.tally_mut(tally.key);
            ours.gap = ours.gap.max(tally.gap);
            ours.failed = ours.failed.max(tally.failed);
            for (slot, amount) in &tally.slots {
                tracked.measure.add(ours, *slot, *amount);
            }
        }

        for saved in self.all() {
            let key = saved.audience.key();
            let (member, next) = saved.audience.membership_and_next_change(merged, now);

            let sides = [before.get(key), other.audiences.get(key)];
            let sides = || sides.into_iter().flatten();
            // The merged customer takes over both records' executions. If journeys were told that
            // either customer had joined, treat them as having been told about the merged customer.
            let announced = sides().any(|side| side.announced);
            let agreeing =
                sides().filter(|side| side.member == member && side.announced == announced);

            let mut entry = Membership::non_member(key, now);
            if let Some(unchanged) = agreeing.min_by_key(|side| side.since) {
                entry = *unchanged;
            } else if member || announced {
                entry.announced = announced;
                let cause = if is_quiet { ChangeCause::Merge } else { ChangeCause::Live };
                entry.change(member, saved.effective_cause(cause), now);
                if entry.announced != announced {
                    self.record_quiet_change(saved, merged, &entry);
                }
            }
            if member && sides().filter(|side| side.announced).count() == 1 {
                self.record_join_by_merge(saved, merged, &other, now);
            }
            merged.audiences.edit().store(Membership { next, ..entry });
        }

        let mut dates = before.dates().to_vec();
        self.dates.merge(merged, &mut dates, &theirs.dates, now);
        merged.audiences.edit().dates = dates;

        self.release_held_joins_after_merge(merged, is_quiet, now);
        self.finish_update(merged, &before, now);
    }

    /// Applies the current definitions to a copy of the record being absorbed, using only its
    /// activity summary. From feature level 10, the caller has already backfilled that record from
    /// history.
    fn copy_with_current_definitions(&self, other: &Customer, now: Time) -> Customer {
        let mut other = other.clone();
        let is_blank = other.audiences.is_empty()
            && other.attributes.is_empty()
            && other.activity.signals.is_empty();
        if !is_blank {
            let mut fill = self.start_backfill(&other);
            fill.mark_signals_missing(&other, now);
            self.catch_up(&mut other, fill, now);
        }
        other
    }
}
