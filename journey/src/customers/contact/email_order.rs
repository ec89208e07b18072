//! Keeps the emails that catching up has created in one step from racing each other, so that a
//! credit note never precedes its receipt.

use super::screen::SendScreen;
use crate::executions::execution::PendingAction;
use crate::executions::owed::predecessors;
use crate::language::action_kind::Destination;

impl SendScreen<'_> {
    /// Whether an email must wait for an earlier one of such a step. It does not wait for one that
    /// is postponed, is being retried, or is stuck behind another action.
    pub(super) fn is_behind_caught_up_email(&self, owed: &PendingAction) -> bool {
        let Some(ordered) = self.execution.ordered_emails() else { return false };
        if !is_email(owed) || owed.attempts > 0 {
            return false;
        }

        let is_delayed = |action: &PendingAction| {
            action.next.is_some() || (!is_email(action) && self.is_slow(action))
        };
        let mut earlier = self.execution.owed.iter().take_while(|o| o.number < owed.number);
        earlier.any(|other| {
            is_email(other)
                && ordered.contains(&other.number)
                && !is_delayed(other)
                && !predecessors(self.execution, other).any(is_delayed)
        })
    }
}

fn is_email(owed: &PendingAction) -> bool {
    owed.action.kind.has_destination(Destination::Relay)
}
