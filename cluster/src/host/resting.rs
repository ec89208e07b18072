//! Releases the memory of groups that have become idle after a load.

use super::HostShared;
use crate::group::Group;
use crate::id::GroupId;
use std::collections::BTreeMap;

/// A group is busy if its log grows by this much between two checks, which are a second apart.
const BUSY_BYTES_PER_CHECK: u64 = 16 << 10;
/// The number of idle checks after which a group is checkpointed, which frees its buffered history.
const IDLE_CHECKS_BEFORE_CHECKPOINT: u32 = 10;
/// The number of idle checks after which a group frees its caches. By then, the engine has
/// passivated its idle customers.
const IDLE_CHECKS_BEFORE_FREEING_CACHES: u32 = 36;

#[derive(Debug, PartialEq, Eq)]
enum IdleAction {
    Checkpoint,
    FreeCaches,
}

#[derive(Default)]
struct GroupActivity {
    written: u64,
    /// The number of checks since the group was last busy. `None` once it has released its memory.
    quiet: Option<u32>,
}

impl GroupActivity {
    fn next_idle_action(&mut self, written: u64, may_rest: bool) -> Option<IdleAction> {
        let busy = written.saturating_sub(std::mem::replace(&mut self.written, written))
            >= BUSY_BYTES_PER_CHECK;
        self.quiet = if busy { Some(0) } else { self.quiet.map(|looks| looks + 1) };
        match self.quiet? {
            IDLE_CHECKS_BEFORE_CHECKPOINT => Some(IdleAction::Checkpoint),
            IDLE_CHECKS_BEFORE_FREEING_CACHES.. if may_rest => {
                self.quiet = None;
                Some(IdleAction::FreeCaches)
            }
            _ => None,
        }
    }
}

#[derive(Default)]
pub(super) struct IdleTracker(BTreeMap<GroupId, GroupActivity>);

impl IdleTracker {
    pub(super) fn check_groups(&mut self, shared: &HostShared) {
        let groups: Vec<Group> = shared.groups.lock().values().cloned().collect();
        // Free the memory of at most two groups per check, because each takes a few milliseconds.
        let mut rested = 0;
        for group in &groups {
            match self
                .0
                .entry(group.id())
                .or_default()
                .next_idle_action(group.log().written_bytes(), rested < 2)
            {
                Some(IdleAction::Checkpoint) => shared.force_checkpoint(group),
                Some(IdleAction::FreeCaches) => {
                    rested += 1;
                    group.log().empty_cache();
                    group.replica().machine().rest();
                }
                None => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_a_burst_a_nearly_idle_group_checkpoints_once_and_frees_its_caches_once() {
        let mut activity = GroupActivity::default();
        let mut written = 0;
        let mut done = Vec::new();
        for look in 0..500 {
            written += if (90..=100).contains(&look) { 1 << 20 } else { 900 };
            done.extend(activity.next_idle_action(written, look >= 140).map(|due| (look, due)));
        }
        assert_eq!(done, [(110, IdleAction::Checkpoint), (140, IdleAction::FreeCaches)]);
    }
}
