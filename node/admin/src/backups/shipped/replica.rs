//! Reads the entries to ship from one of this node's replicas, and keeps its shipped position.

use super::chain::Lookup;
use super::{GroupKey, is_misdated};
use prost::Message;
use sojourn_cluster::{EntryKind, Group, MachineEntry, Role, ShippedMark};
use sojourn_engine::backup::shipped::{encode_entries, is_shipped, link_to};
use sojourn_node_runtime::membership::ClusterContext;
use sojourn_proto::stored::{BackupMark, LogLink, ShippedPosition};

#[derive(Clone)]
pub(super) struct Replica {
    pub key: GroupKey,
    pub group: Group,
}

/// Consecutive entries that go into one object.
pub(super) struct Chunk {
    /// The position after them. Its `object` is still that of the position before.
    pub end: ShippedPosition,
    /// Empty if that stretch of the log has nothing to ship.
    pub pages: Vec<u8>,
}

/// The time of the backup that an entry marks, if it is such a mark.
fn marked_backup_time(entry: &MachineEntry) -> Option<i64> {
    if entry.kind != EntryKind::Verify || entry.body.is_empty() {
        return None;
    }
    BackupMark::decode(entry.body.clone()).ok().map(|mark| mark.backup_at)
}

impl Replica {
    pub(super) fn all(node: &ClusterContext) -> Vec<Replica> {
        let catalog = Replica { key: None, group: node.catalog.group().clone() };
        let shards = node.shards.all().into_iter();
        let shards = shards
            .map(|shard| Replica { key: Some(shard.number.into()), group: shard.group.clone() });
        [catalog].into_iter().chain(shards).collect()
    }

    pub(super) fn is_owner(&self) -> bool {
        matches!(&*self.group.role().borrow(), Role::Owner { .. })
    }

    pub(super) fn applied_index(&self) -> u64 {
        self.group.applied().borrow().map_or(0, |at| at.index)
    }

    pub(super) fn first_index(&self) -> u64 {
        self.group.figures().first_index.unwrap_or(0)
    }

    pub(super) fn position(&self) -> Option<ShippedPosition> {
        ShippedPosition::decode(self.group.shipped()?.note.as_slice()).ok()
    }

    /// Lets the log be purged up to a position. Its last entry stays, so that it can be compared
    /// after a restart.
    pub(super) fn set_position(&self, position: &ShippedPosition) {
        self.group.set_shipped(ShippedMark {
            keep_from: position.last.map_or(0, |last| last.index),
            through: position.through,
            note: position.encode_to_vec(),
        });
    }

    /// Compares a link with the log. Blocks.
    pub(super) fn look_up(&self, link: LogLink) -> Lookup {
        if link.index > self.applied_index() {
            return Lookup::Different;
        }
        match self.group.read_applied(link.index, link.index) {
            Ok(read) if read.entries.first().map(link_to) == Some(link) => Lookup::Same,
            Ok(_) => Lookup::Different,
            Err(_) => Lookup::Purged,
        }
    }

    /// Reads about `max_bytes` of the entries after `start`, up to the index `up_to`. A chunk ends
    /// at a later backup's mark, because the entries after it belong in another folder. Blocks.
    pub(super) fn read_chunk(
        &self,
        start: &ShippedPosition,
        up_to: u64,
        max_bytes: usize,
    ) -> Result<Chunk, String> {
        let starts_folder = |at: &i64| *at > start.backup_at || is_misdated(start.backup_at);
        let mut end = start.clone();
        let mut entries = Vec::new();
        let mut bytes = 0;
        'read: while end.through < up_to && bytes < max_bytes {
            let read = self.group.read_applied(end.through + 1, up_to)?;
            for entry in read.entries.into_iter().filter(is_shipped) {
                let next_backup = marked_backup_time(&entry).filter(starts_folder);
                end.through = entry.at.index;
                bytes += entry.body.len();
                entries.push(entry);
                if let Some(backup_at) = next_backup {
                    end.backup_at = backup_at;
                    end.since = end.since.min(backup_at);
                    break 'read;
                }
            }
            end.through = read.through;
        }

        let Some(last) = entries.last() else {
            return Ok(Chunk { end, pages: Vec::new() });
        };
        end.last = Some(link_to(last));
        Ok(Chunk { end, pages: encode_entries(&entries)? })
    }

    /// Searches these indexes for the mark of a backup later than `backup_at`, and returns the
    /// start of a new chain there. Blocks.
    pub(super) fn find_later_mark(
        &self,
        indexes: std::ops::RangeInclusive<u64>,
        backup_at: i64,
    ) -> Option<ShippedPosition> {
        let mut next = self.first_index().max(*indexes.start());
        while next <= *indexes.end() {
            let read = self.group.read_applied(next, *indexes.end()).ok()?;
            for entry in &read.entries {
                let time = marked_backup_time(entry);
                if let Some(at) = time.filter(|at| *at > backup_at && !is_misdated(*at)) {
                    return Some(ShippedPosition {
                        last: Some(link_to(entry)),
                        through: entry.at.index,
                        backup_at: at,
                        object: String::new(),
                        since: at,
                    });
                }
            }
            next = read.through + 1;
        }
        None
    }
}
