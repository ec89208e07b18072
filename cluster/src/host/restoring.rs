//! Accesses groups without Raft, for restores: reads the state in a data directory, or creates a
//! group from a state.
//!
//! These operations block, and the group must not be open.

use super::Host;
use crate::checkpoint::{self, Pins};
use crate::format;
use crate::id::{GroupId, Position};
use crate::log::group::GroupLog;
use crate::log::{MetaKey, Op};
use crate::machine::Machine;
use crate::replica::{CheckpointLimits, Replica};
use crate::types::{LogId, Membership, StoredMembership, Vote};
use std::collections::BTreeSet;
use std::sync::Arc;

impl Host {
    /// Loads a group's checkpoint and entire log into `machine`, and returns the last position.
    /// This includes entries not known to be committed, because the lost nodes may have
    /// acknowledged them.
    pub fn replay_all(
        &self,
        id: GroupId,
        machine: Arc<dyn Machine>,
    ) -> Result<Option<Position>, String> {
        let shared = &self.shared;
        let bounds = CheckpointLimits { log_bytes: u64::MAX, waiting_bytes: u64::MAX };
        let store = shared.env.checkpoints.clone();
        let executor = shared.env.executor.clone();
        let replica =
            Replica::new(id, machine, store, executor, bounds, Box::new(|| {}), Box::new(|_| {}));
        let log = GroupLog::open(id, shared.writer.clone(), 0).map_err(|e| e.to_string())?;
        replica.load(&log).map_err(|e| e.to_string())?;
        let loaded = replica.applied_log_id();
        let last = log.last();
        let after = |id: Option<LogId>| id.map_or(0, |id| id.index + 1);
        log.for_each_machine_entry(after(loaded)..after(last), |entry| {
            replica
                .call_machine(|machine| Ok(machine.apply(entry.at, entry.kind, &entry.body)))
                .map(drop)
        })?;
        Ok(last.max(loaded).map(Position::from))
    }

    /// Whether the log of any group is known to be shorter than it once was, because the replica
    /// was still being rebuilt.
    pub fn has_lost_entries(&self) -> bool {
        self.stored_groups().into_iter().any(|id| {
            let log = GroupLog::open(id, self.shared.writer.clone(), 0);
            log.is_ok_and(|log| log.catch_up_target().is_some())
        })
    }

    /// Creates a group from the state of `machine` at `after`, with this node as its only voter.
    /// The log starts after that position, so positions in history stay valid and joining nodes
    /// receive a snapshot.
    pub fn create_group_from_state(
        &self,
        group: GroupId,
        machine: &dyn Machine,
        after: Position,
    ) -> Result<(), String> {
        let env = &self.shared.env;
        let node = self.shared.cfg.node;

        // Act as if the next entry had changed the membership.
        let at = Position { term: after.term + 1, node, index: after.index + 1 };
        let id = LogId::from(at);
        let members =
            StoredMembership::new(Some(id), Membership::new(vec![BTreeSet::from([node])], ()));
        let cover = format::cover(group.0, Some(id), &members);

        let mut cut = machine.cut(at, true);
        let written =
            checkpoint::write(&*env.checkpoints, &Pins::default(), group, cover, None, &mut *cut);
        cut.done(written.is_ok());
        written.map_err(|e| e.to_string())?;

        let marks = [
            (MetaKey::Vote, format::encode_vote(&Vote::new(at.term, node))),
            (MetaKey::Committed, format::encode_log_id(&id)),
            (MetaKey::Purged, format::encode_log_id(&id)),
        ];
        let puts = marks.map(|(key, value)| Op::Put { group, key, value });
        futures::executor::block_on(self.shared.writer.write_and_wait(puts))
            .map_err(|e| e.to_string())
    }
}
