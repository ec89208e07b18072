//! Sets customers aside while their workspace is deleted or out of quota, and wakes them when it
//! can continue.

use super::Scheduler;
use crate::catalog::View;
pub(super) use crate::quota::uses_action_quota;
use crate::quota::{Allowance, DailyQuota};
use crate::request::CustomerKey;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::execution::Execution;
use sojourn_journey::limits::{MAX_PENDING_ACTION_BYTES, MAX_PENDING_ACTIONS};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

/// By workspace and quota, the hashes of waiting customers and when each entered its stage. A new
/// owner finds them again, because their work is still due.
pub(super) type ParkedCustomers = BTreeMap<(Arc<str>, Option<DailyQuota>), HashMap<u64, Time>>;

pub(super) fn allowance<'a>(view: &'a View, workspace: &str) -> Option<&'a Allowance> {
    view.workspace(workspace)?.allowance.as_ref()
}

/// Whether an execution is so close to its limit of pending actions that delaying them could cause
/// its next action to be lost.
pub(super) fn is_near_action_limit(execution: &Execution) -> bool {
    let bytes = execution.owed.iter().map(|owed| owed.action.body.len());
    execution.owed.len() > MAX_PENDING_ACTIONS / 2
        || bytes.sum::<usize>() > MAX_PENDING_ACTION_BYTES / 2
}

impl Scheduler {
    /// Sets a customer aside until a quota has room again or, if `quota` is `None`, until the
    /// workspace is restored.
    pub(super) fn park(
        &mut self,
        quota: Option<DailyQuota>,
        who: &CustomerKey,
        execution: &Execution,
    ) {
        let parked = self.parked.entry((who.workspace.clone(), quota));
        let since = execution.visit.began.at;
        parked.or_default().insert(who.hash, since);
    }

    /// Wakes the customers that can continue. Customers who have been in their stage longest go
    /// first, so that a backlog of more than a day's quota starves no one.
    pub(super) fn unpark(&mut self, now: Time) {
        if self.parked.is_empty() {
            return;
        }
        let view = self.context.view();
        let due = &mut self.due;
        self.parked.retain(|(workspace, quota), customers| {
            let waits = allowance(&view, workspace).is_some_and(|allowance| {
                allowance.closed || quota.is_some_and(|quota| allowance.is_exhausted(quota, now))
            });
            if !waits {
                for (hash, since) in customers.drain() {
                    due.set_due(hash, Some(since.min(now)));
                }
            }
            waits
        });
    }
}
