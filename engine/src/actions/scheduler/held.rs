//! Sets aside the customers whose broadcast email is paused. A large list can wait for days, so the
//! scheduler rechecks the cause once for all of them instead of examining each.

use super::Scheduler;
use super::examine::PAUSED_RECHECK_INTERVAL;
use crate::actions::email::broadcast::DAILY_LIMIT_REASON;
use crate::actions::gate::UNREADABLE_POLICY_REASON;
use crate::request::CustomerKey;
use sojourn_journey::data::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The customers whose emails are paused, by cause. A new owner finds them again, because their
/// emails are still due.
#[derive(Default)]
pub(super) struct HeldEmails(BTreeMap<HoldCause, HeldCustomers>);

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct HoldCause {
    workspace: Arc<str>,
    journey: String,
    reason: &'static str,
}

struct HeldCustomers {
    hashes: BTreeSet<u64>,
    /// The catalog position at which the first of them was examined.
    position: u64,
    recheck_at: Time,
}

impl HeldEmails {
    pub(super) fn hold(
        &mut self,
        who: &CustomerKey,
        (journey, reason): (&str, &'static str),
        position: u64,
        now: Time,
    ) {
        let workspace = who.workspace.clone();
        let cause = HoldCause { workspace, journey: journey.to_owned(), reason };
        let held = self.0.entry(cause).or_insert_with(|| HeldCustomers {
            hashes: BTreeSet::new(),
            position,
            recheck_at: now.plus(PAUSED_RECHECK_INTERVAL),
        });
        held.hashes.insert(who.hash);
    }

    pub(super) fn next_recheck(&self) -> Option<Time> {
        self.0.values().map(|held| held.recheck_at).min()
    }

    /// Removes and returns the customers whose pause may have ended. Most pauses end with a change
    /// to the customer or to the catalog's position, and `has_ended` recognises the others.
    fn release(
        &mut self,
        position: u64,
        has_ended: impl Fn(&HoldCause) -> bool,
        now: Time,
    ) -> Vec<u64> {
        let mut released = Vec::new();
        self.0.retain(|cause, held| {
            if now < held.recheck_at {
                return true;
            }
            held.recheck_at = now.plus(PAUSED_RECHECK_INTERVAL);

            let may_have_ended = held.position != position || has_ended(cause);
            if may_have_ended {
                released.extend(&held.hashes);
            }
            !may_have_ended
        });
        released
    }
}

impl Scheduler {
    /// Examines the held customers again if their pause may have ended. They are due now rather than
    /// immediately, so that a new receipt goes ahead of them.
    pub(super) fn release_held_emails(&mut self, now: Time) {
        if self.held.next_recheck().is_none_or(|at| now < at) {
            return;
        }
        let runner = &self.runner;
        let services = &self.context.remote;
        let has_ended = |cause: &HoldCause| match cause.reason {
            DAILY_LIMIT_REASON => !runner.is_at_limit(&cause.workspace, &cause.journey),
            UNREADABLE_POLICY_REASON => !services.is_policy_unreadable(&cause.workspace),
            _ => false,
        };
        for hash in self.held.release(self.context.view().position, has_ended, now) {
            self.due.set_due(hash, Some(now));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minute(minutes: i64) -> Time {
        Time(minutes * 60_000_000)
    }

    #[test]
    fn held_customers_are_examined_again_only_once_their_pause_may_have_ended() {
        let mut held = HeldEmails::default();
        for (hash, reason) in [(1, DAILY_LIMIT_REASON), (2, "paused: no subject yet")] {
            let cause = HoldCause { workspace: "shop".into(), journey: "news".into(), reason };
            let hashes = BTreeSet::from([hash]);
            held.0.insert(cause, HeldCustomers { hashes, position: 7, recheck_at: minute(1) });
        }

        for at in 1..=1_440 {
            assert!(held.release(7, |_| false, minute(at)).is_empty());
        }
        assert_eq!(held.next_recheck(), Some(minute(1_441)));
        let has_room = |cause: &HoldCause| cause.reason == DAILY_LIMIT_REASON;
        assert_eq!(held.release(7, has_room, minute(1_441)), [1]);
        assert_eq!(held.release(8, |_| false, minute(1_442)), [2]);
        assert_eq!(held.next_recheck(), None);
    }
}
