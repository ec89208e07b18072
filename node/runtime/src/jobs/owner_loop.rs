//! Paces a job that must run on only one node: the catalog's owner.

use crate::membership::ClusterContext;
use futures::future::BoxFuture;
use sojourn_engine::catalog::View;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};

/// Lets a loop take a turn at regular intervals, but only while this node
/// [coordinates](ClusterContext::is_coordinator).
///
/// Ownership can change during a turn, so the work must be safe to repeat on another node.
pub struct OwnerLoop {
    membership: Arc<ClusterContext>,
    /// The pause between two turns.
    interval: Duration,
    wake: WakeSource,
}

/// What else ends a pause.
enum WakeSource {
    Nothing,
    CatalogChange(watch::Receiver<Arc<View>>),
    Notice(Arc<Notify>),
}

impl OwnerLoop {
    /// Takes a turn after each `interval`.
    pub fn every(membership: &Arc<ClusterContext>, interval: Duration) -> OwnerLoop {
        OwnerLoop { membership: membership.clone(), interval, wake: WakeSource::Nothing }
    }

    /// Also takes a turn at once, and whenever the catalog's view changes.
    pub fn and_on_catalog_changes(mut self) -> OwnerLoop {
        let mut views = self.membership.catalog.watch();
        views.mark_changed();
        self.wake = WakeSource::CatalogChange(views);
        self
    }

    /// Also takes a turn whenever `notify` is notified.
    pub fn and_on_notify(mut self, notify: Arc<Notify>) -> OwnerLoop {
        self.wake = WakeSource::Notice(notify);
        self
    }

    /// Waits for the next turn.
    pub async fn next_turn(&mut self) {
        self.next_turn_or_else(|| ()).await;
    }

    /// Waits for the next turn, and calls `skipped` for each one that is not this node's. Use it to
    /// drop whatever a former owner must not rely on.
    pub async fn next_turn_or_else(&mut self, mut skipped: impl FnMut()) {
        while !self.pause().await {
            skipped();
        }
    }

    /// Pauses once, and returns whether this node coordinates.
    fn pause(&mut self) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            let woken = async {
                match &mut self.wake {
                    WakeSource::Nothing => false,
                    WakeSource::CatalogChange(views) => views.changed().await.is_ok(),
                    WakeSource::Notice(notify) => {
                        notify.notified().await;
                        true
                    }
                }
            };
            tokio::select! {
                () = tokio::time::sleep(self.interval) => {}
                true = woken => {}
            }
            self.membership.is_coordinator()
        })
    }
}
