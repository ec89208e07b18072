//! Bounds the bytes of attachments that a node holds at once.
//!
//! A file's size is unknown until it has arrived, so an email reserves the maximum, and then gives
//! back what it does not need. One workspace can take only half of the node's budget, so its slow
//! host or relay does not stop the others' attachments.

use super::MAX_BYTES_PER_EMAIL;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const MAX_BYTES_PER_WORKSPACE: usize = 6 * MAX_BYTES_PER_EMAIL;
const MAX_BYTES_PER_NODE: usize = 2 * MAX_BYTES_PER_WORKSPACE;

/// Each permit stands for one byte.
pub struct AttachmentBudget {
    node: Arc<Semaphore>,
    workspaces: Mutex<BTreeMap<String, Arc<Semaphore>>>,
}

impl Default for AttachmentBudget {
    fn default() -> AttachmentBudget {
        AttachmentBudget {
            node: Arc::new(Semaphore::new(MAX_BYTES_PER_NODE)),
            workspaces: Mutex::default(),
        }
    }
}

/// One email's share of the budget, which is returned when this is dropped.
pub(in crate::actions::email) struct Reservation(Vec<OwnedSemaphorePermit>);

impl AttachmentBudget {
    /// Waits until there is room for the largest possible email.
    pub(super) async fn reserve_maximum(&self, workspace: &str) -> Reservation {
        let bytes = u32::try_from(MAX_BYTES_PER_EMAIL).unwrap_or(u32::MAX);
        let mut permits = Vec::new();
        for semaphore in [self.for_workspace(workspace), self.node.clone()] {
            // This fails only if the semaphore is closed, which never happens.
            permits.extend(semaphore.acquire_many_owned(bytes).await.ok());
        }
        Reservation(permits)
    }

    fn for_workspace(&self, workspace: &str) -> Arc<Semaphore> {
        let mut all = self.workspaces.lock();
        all.retain(|_, semaphore| Arc::strong_count(semaphore) > 1);
        let create = || Arc::new(Semaphore::new(MAX_BYTES_PER_WORKSPACE));
        all.entry(workspace.to_owned()).or_insert_with(create).clone()
    }
}

impl Reservation {
    pub(super) fn shrink_to(&mut self, bytes: usize) {
        for permit in &mut self.0 {
            let unused = permit.num_permits().saturating_sub(bytes);
            drop(permit.split(unused));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt;

    fn reserve_all(budget: &AttachmentBudget, workspace: &str) -> Vec<Reservation> {
        std::iter::from_fn(|| budget.reserve_maximum(workspace).now_or_never()).collect()
    }

    #[test]
    fn a_workspace_gets_half_of_the_budget_and_small_files_make_room() {
        let budget = AttachmentBudget::default();
        let mut shop = reserve_all(&budget, "shop");
        let bank = reserve_all(&budget, "bank");
        assert_eq!((shop.len(), bank.len()), (6, 6));
        assert!(reserve_all(&budget, "clinic").is_empty());

        for reservation in &mut shop {
            reservation.shrink_to(100_000);
        }
        assert_eq!(reserve_all(&budget, "shop").len(), 5);
    }
}
