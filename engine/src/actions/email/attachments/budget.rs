//! Bounds the bytes of attachments that a node holds at once.
//!
//! A file's size is unknown until it has arrived, so an email reserves the maximum, and then gives
//! back what it does not need. One workspace can take only half of the node's budget, so its slow
//! host or relay does not stop the others' attachments. A third of each budget is kept for required
//! and staff emails, so the same holds for a slow host or relay of marketing email.

use super::MAX_BYTES_PER_EMAIL;
use crate::actions::priority::Priority;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const MAX_BYTES_PER_WORKSPACE: usize = 6 * MAX_BYTES_PER_EMAIL;
const MAX_BYTES_PER_NODE: usize = 2 * MAX_BYTES_PER_WORKSPACE;

/// The budget of a node or a workspace. Each permit stands for one byte.
#[derive(Clone)]
struct Share {
    total: Arc<Semaphore>,
    /// The part of the total that emails may hold unless they are urgent.
    ordinary: Arc<Semaphore>,
}

impl Share {
    fn new(bytes: usize) -> Share {
        Share {
            total: Arc::new(Semaphore::new(bytes)),
            ordinary: Arc::new(Semaphore::new(bytes / 3 * 2)),
        }
    }
}

pub struct AttachmentBudget {
    node: Share,
    workspaces: Mutex<BTreeMap<String, Share>>,
}

impl Default for AttachmentBudget {
    fn default() -> AttachmentBudget {
        AttachmentBudget { node: Share::new(MAX_BYTES_PER_NODE), workspaces: Mutex::default() }
    }
}

/// One email's part of the budget, which is returned when this is dropped.
pub(in crate::actions::email) struct Reservation(Vec<OwnedSemaphorePermit>);

impl AttachmentBudget {
    /// Waits until there is room for the largest possible email.
    pub(super) async fn reserve_maximum(&self, workspace: &str, priority: Priority) -> Reservation {
        let own = self.for_workspace(workspace);
        let mut semaphores = Vec::new();
        if priority != Priority::Urgent {
            // These come first, so that a backlog queues here, and not ahead of urgent emails.
            semaphores.extend([own.ordinary, self.node.ordinary.clone()]);
        }
        semaphores.extend([own.total, self.node.total.clone()]);

        let bytes = u32::try_from(MAX_BYTES_PER_EMAIL).unwrap_or(u32::MAX);
        let mut permits = Vec::new();
        for semaphore in semaphores {
            // This fails only if the semaphore is closed, which never happens.
            permits.extend(semaphore.acquire_many_owned(bytes).await.ok());
        }
        Reservation(permits)
    }

    fn for_workspace(&self, workspace: &str) -> Share {
        let mut all = self.workspaces.lock();
        all.retain(|_, share| Arc::strong_count(&share.total) > 1);
        let create = || Share::new(MAX_BYTES_PER_WORKSPACE);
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
        std::iter::from_fn(|| budget.reserve_maximum(workspace, Priority::Urgent).now_or_never())
            .collect()
    }

    #[test]
    fn a_backlog_of_marketing_email_leaves_room_for_receipts() {
        let budget = AttachmentBudget::default();
        let mut fetching = Vec::new();
        let mut waiting = Vec::new();
        for workspace in ["shop", "bank", "clinic"] {
            for _ in 0..20 {
                let mut reserving = Box::pin(budget.reserve_maximum(workspace, Priority::Normal));
                fetching.extend(reserving.as_mut().now_or_never());
                waiting.push(reserving);
            }
        }

        let shop = reserve_all(&budget, "shop");
        let clinic = reserve_all(&budget, "clinic");
        assert_eq!((fetching.len(), shop.len(), clinic.len()), (8, 2, 2));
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
