//! Counts a shard's stalled executions, unfinished actions and unmatched opt-outs, for alerts.
//!
//! The census is derived from the state and is neither replicated nor stored. The first
//! [`count_findings`] scans the customers, and apply then keeps the counts current, so later calls
//! cost nothing per customer.

use crate::convert::Unreadable;
use crate::shard::replica::customer::{Bucket, Slot, bytes_after_header};
use crate::shard::replica::state::{ShardState, SharedState};
use parking_lot::MutexGuard;
use prost::Message;
use sojourn_journey::executions::event::Action;
use sojourn_journey::executions::execution::Status;
use sojourn_journey::language::action_kind::Destination as D;
use sojourn_proto::{stored, v1};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::Bound;
use std::time::Instant;

/// The number of failed attempts after which an action that is still being retried counts as
/// failing.
const FAILING_AFTER_ATTEMPTS: u32 = 3;
/// Buckets scanned under one lock.
const BUCKETS_PER_LOCK: usize = 128;

/// A condition that alerts count.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Finding {
    /// An active execution that is past its stage's `stalled_after`.
    Stalled { journey: String, stage: String },
    /// An action that has been given up, or has failed repeatedly.
    Failing(ActionTarget),
    /// Any other action that the server has yet to deliver.
    Waiting(ActionTarget),
    /// A customer who opted out through this hook, and for whom no address is known.
    UnmatchedOptOut { hook: String },
}

/// Where an action goes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ActionTarget {
    /// The endpoint with this name.
    Endpoint(String),
    /// The email relay.
    Relay,
    /// Any other destination, identified by the action's kind.
    Other(&'static str),
}

impl ActionTarget {
    fn for_action(action: &Action) -> ActionTarget {
        match action.kind.destination() {
            D::Endpoint => ActionTarget::Endpoint(action.to.clone()),
            D::Relay => ActionTarget::Relay,
            D::Person | D::Worker | D::Journeys | D::Log => ActionTarget::Other(action.kind.word()),
        }
    }
}

/// A workspace and a finding in it.
pub type WorkspaceFinding = (String, Finding);

/// One replica's count of each [`Finding`].
#[derive(Debug, Default)]
pub struct Census {
    /// The highest customer hash that has been scanned.
    scanned: Option<u64>,
    counts: BTreeMap<WorkspaceFinding, u64>,
}

impl Census {
    /// Whether the counts include the customers with this hash, so that changes to them must be
    /// reported.
    pub(crate) fn covers(&self, hash: u64) -> bool {
        Some(hash) <= self.scanned
    }

    /// Updates the counts after a change to a bucket that has already been scanned, given its
    /// [`findings`] before and after.
    pub(crate) fn replace(&mut self, before: Vec<WorkspaceFinding>, after: Vec<WorkspaceFinding>) {
        if before == after {
            return;
        }
        for key in after {
            *self.counts.entry(key).or_default() += 1;
        }
        for key in before {
            if let Entry::Occupied(mut count) = self.counts.entry(key) {
                *count.get_mut() -= 1;
                if *count.get() == 0 {
                    count.remove();
                }
            }
        }
    }
}

/// One key for each [`Finding`] in a bucket.
pub(crate) fn findings(bucket: &Bucket) -> Vec<WorkspaceFinding> {
    let mut found = Vec::new();
    for customer in bucket {
        let mut add = |finding| found.push((customer.workspace.clone(), finding));
        if let Some(hook) = customer.customer.hook_with_unmatched_opt_out() {
            add(Finding::UnmatchedOptOut { hook: hook.to_owned() });
        }

        for execution in &customer.executions {
            if execution.stalled && execution.status == Status::Active {
                add(Finding::Stalled {
                    journey: execution.journey.clone(),
                    stage: execution.visit.stage.clone(),
                });
            }

            for failed in execution.failures() {
                match ActionTarget::for_action(&failed.action) {
                    // Ignore emails that failed after few attempts. These are bounces, which occur
                    // in every mailing.
                    ActionTarget::Relay if failed.attempts < FAILING_AFTER_ATTEMPTS => {}
                    target => add(Finding::Failing(target)),
                }
            }

            for owed in &execution.owed {
                match ActionTarget::for_action(&owed.action) {
                    target if owed.attempts >= FAILING_AFTER_ATTEMPTS => {
                        add(Finding::Failing(target))
                    }
                    ActionTarget::Other(_) => {}
                    target => add(Finding::Waiting(target)),
                }
            }
        }
    }
    found
}

/// Returns the counts, or `None` if the scan has not finished by `until`. The next call continues
/// it.
///
/// # Errors
/// A customer cannot be read.
pub fn count_findings(
    state: &SharedState,
    until: Instant,
) -> Result<Option<BTreeMap<WorkspaceFinding, u64>>, Unreadable> {
    loop {
        let mut state = state.lock();
        if state.census.covers(u64::MAX) {
            return Ok(Some(state.census.counts.clone()));
        }
        if Instant::now() >= until {
            return Ok(None);
        }
        scan_next_buckets(&mut state)?;
        // Unlock fairly, so that this loop cannot retake the lock before apply gets it.
        MutexGuard::unlock_fair(state);
    }
}

fn scan_next_buckets(state: &mut ShardState) -> Result<(), Unreadable> {
    let scanned = state.census.scanned;
    let from = scanned.map_or(Bound::Unbounded, Bound::Excluded);
    let mut found = Vec::new();
    let mut last = None;
    for (hash, slot) in state.buckets.iter_from(from).take(BUCKETS_PER_LOCK) {
        if may_have_findings(slot)
            && let Some(bucket) = slot.open()?
        {
            found.extend(findings(&bucket));
        }
        last = Some(*hash);
    }
    state.census.replace(Vec::new(), found);
    state.census.scanned = Some(last.unwrap_or(u64::MAX));
    Ok(())
}

/// Rules out most packed customers at a fraction of the cost of unpacking them.
fn may_have_findings(slot: &Slot) -> bool {
    let Slot::Packed(packed) = slot else {
        return true;
    };
    let mut rest = bytes_after_header(packed);
    while !rest.is_empty() {
        let Ok(customer) = stored::CustomerFlags::decode_length_delimited(&mut rest) else {
            return true;
        };
        let consent = customer.consent.and_then(|consent| consent.overall);
        if consent.is_some_and(|evidence| evidence.state() == v1::ConsentState::OptedOut) {
            return true;
        }
        let mut executions = customer.executions.iter();
        if executions.any(|e| e.stalled || !e.owed.is_empty() || !e.failed.is_empty()) {
            return true;
        }
    }
    false
}
