//! Makes purges wait, within limits, for entries to be shipped. See [`Group::set_shipped`].

use super::{Host, HostShared};
use crate::group::Group;
use crate::id::GroupId;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// How long the removal of entries from the disk waits for them to be shipped.
const SHIPPING_TIMEOUT: Duration = Duration::from_secs(10);

impl Host {
    /// Sets whether groups keep their entries until they have been shipped. Together they keep about
    /// half of [`crate::LogFiles::purge_bytes`] for that.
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

impl HostShared {
    /// How many bytes of unshipped entries a group may keep: its `share`, or whatever the other
    /// groups leave unused.
    pub(super) fn unshipped_limit(&self, id: GroupId, share: u64) -> u64 {
        let purge_bytes = self.cfg.log_files.purge_bytes;
        // Entries from before a restart have no known size, so the files have a limit too.
        let is_overfull = self.env.log.used_bytes() > purge_bytes.saturating_mul(2);
        if is_overfull || !self.keeps_unshipped_log.load(Ordering::Relaxed) {
            return 0;
        }

        let groups: Vec<Group> = self.groups.lock().values().cloned().collect();
        let others = groups.iter().filter(|group| group.id() != id);
        let used: u64 = others.map(|group| group.log().unshipped_bytes()).sum();
        share.max((purge_bytes / 2).saturating_sub(used))
    }
}
