//! Tracks the writes that would be lost if sled failed, so that a group never mistakes an
//! incomplete checkpoint for a durable one.

use std::collections::HashMap;

use crate::id::GroupId;

#[derive(Default)]
pub(super) struct UnflushedWrites {
    writes: u64,
    groups: HashMap<GroupId, GroupWrites>,
}

struct GroupWrites {
    /// The sled instance that received the group's first unflushed write.
    instance: u64,
    /// The number of the group's latest write, counted across all groups.
    latest: u64,
}

impl UnflushedWrites {
    /// Records a completed write.
    pub(super) fn record_write(&mut self, group: GroupId, instance: u64) {
        self.writes += 1;
        let latest = self.writes;
        self.groups.entry(group).or_insert(GroupWrites { instance, latest }).latest = latest;
    }

    /// How many writes have completed. A flush that starts now covers only those.
    pub(super) fn writes(&self) -> u64 {
        self.writes
    }

    /// Forgets the groups whose writes all went to `instance` and are among the first `writes`.
    pub(super) fn record_flush(&mut self, instance: u64, writes: u64) {
        self.groups.retain(|_, group| group.instance != instance || group.latest > writes);
    }

    /// Forgets a group, and returns the instance that received its first unflushed write.
    pub(super) fn take(&mut self, group: GroupId) -> Option<u64> {
        self.groups.remove(&group).map(|group| group.instance)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_during_a_flush_stays_unflushed() {
        let busy = GroupId(1);
        let quiet = GroupId(2);
        let mut unflushed = UnflushedWrites::default();
        unflushed.record_write(busy, 7);
        unflushed.record_write(quiet, 7);
        let covered = unflushed.writes();
        unflushed.record_write(busy, 7);
        unflushed.record_flush(7, covered);
        assert_eq!(unflushed.take(busy), Some(7));
        assert_eq!(unflushed.take(quiet), None);
    }
}
