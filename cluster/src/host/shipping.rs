//! Makes purges wait, within limits, for entries to be shipped. See [`Group::set_shipped`].

use super::Host;
use crate::group::Group;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// How long the removal of entries from the disk waits for them to be shipped.
const SHIPPING_TIMEOUT: Duration = Duration::from_secs(10);

impl Host {
    /// Sets whether groups keep their entries until they have been shipped. Together they keep at
    /// most half of [`crate::LogFiles::purge_bytes`] for that.
    pub fn keep_unshipped_log(&self, keep: bool) {
        self.shared.keeps_unshipped_log.store(keep, Ordering::Relaxed);
    }

    /// Whether [`Host::release_applied`] is waiting for entries to be shipped.
    pub fn is_waiting_for_shipping(&self) -> bool {
        self.shared.awaits_shipping_until.lock().is_some_and(|until| Instant::now() < until)
    }

    /// Waits briefly until each group has been shipped up to its index.
    pub(super) async fn wait_for_shipping(&self, groups: &[(Group, u64)]) {
        if !self.shared.keeps_unshipped_log.load(Ordering::Relaxed) {
            return;
        }
        let until = Instant::now() + SHIPPING_TIMEOUT;
        *self.shared.awaits_shipping_until.lock() = Some(until);
        for (group, index) in groups {
            group.wait_until_shipped(*index, until).await;
        }
        *self.shared.awaits_shipping_until.lock() = None;
    }
}
