//! Serialises catalog changes fairly. A *turn* is the exclusive right to propose, and lasts until
//! the proposed entries are applied.
//!
//! Each kind of change waits in its own queue, or *lane*, and only the head of each lane competes
//! for the turn. However many requests of one kind arrive, another kind waits for at most one of
//! them.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::OwnedMutexGuard;

type FairLock = Arc<tokio::sync::Mutex<()>>;

#[derive(Default)]
pub(super) struct ProposalLock {
    lanes: Mutex<BTreeMap<&'static str, FairLock>>,
    turn: FairLock,
}

/// The right to propose, until its last clone is dropped.
#[derive(Clone)]
pub(super) struct ProposalGuard {
    _guards: Arc<[OwnedMutexGuard<()>; 2]>,
}

impl ProposalLock {
    pub(super) async fn take(&self, lane: &'static str) -> ProposalGuard {
        let queue = self.lanes.lock().entry(lane).or_default().clone();
        let lane = queue.lock_owned().await;
        let turn = self.turn.clone().lock_owned().await;
        ProposalGuard { _guards: Arc::new([turn, lane]) }
    }
}
