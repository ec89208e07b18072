//! Accesses groups without Raft, for restores: reads the state in a data directory, or creates a group from a state.
//!
//! Both operations block, and the group must not be open.

use super::Host;
use crate::checkpoint::{self, Pins};
use crate::format;
use crate::id::{GroupId, Position};
use crate::log::group::GroupLog;
use crate::log::{MetaKey, Op};
use crate::machine::Machine;
use crate::replica::{Bounds, Replica};
use crate::types::{LogId, Membership, StoredMembership, Vote};
use std::collections::BTreeSet;
use std::sync::Arc;

impl Host {
    /// Gives a machine all that is stored of a group, and answers up to where. Entries that are not known here to be committed
    /// are applied too: the nodes that are lost may have acknowledged them.
    ///
    /// # Errors
    /// Log or checkpoint cannot be read.
    pub fn replay_all(
        &self,
        id: GroupId,
        machine: Arc<dyn Machine>,
    ) -> Result<Option<Position>, String> {
        let shared = &self.shared;
        let bounds = Bounds {
            log_bytes: u64::MAX,
            waiting_bytes: u64::MAX,
        };
        let (store, executor) = (shared.env.checkpoints.clone(), shared.env.executor.clone());
        let replica = Replica::new(
            id,
            machine,
            store,
            executor,
            bounds,
            Box::new(|| {}),
            Box::new(|_| {}),
        );
        let log = GroupLog::open(id, shared.writer.clone(), 0).map_err(|e| e.to_string())?;
        replica.load(&log).map_err(|e| e.to_string())?;
        let (loaded, last) = (replica.applied_log_id(), log.last());
        let after = |id: Option<LogId>| id.map_or(0, |id| id.index + 1);
        log.each_for_machine(after(loaded)..after(last), |entry| {
            replica
                .guard(|machine| Ok(machine.apply(entry.at, entry.kind, &entry.body)))
                .map(drop)
        })?;
        Ok(last.max(loaded).map(Position::from))
    }

    /// Stores a new group whose only voter is this node, with the state that a machine has at `after`. Its log begins behind that,
    /// so positions in history stay true, and nodes that join are given a snapshot.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn begin_with(
        &self,
        group: GroupId,
        machine: &dyn Machine,
        after: Position,
    ) -> Result<(), String> {
        let (env, node) = (&self.shared.env, self.shared.cfg.node);
        // as if an entry had changed the members
        let at = Position {
            term: after.term + 1,
            node,
            index: after.index + 1,
        };
        let id = LogId::from(at);
        let members =
            StoredMembership::new(Some(id), Membership::new(vec![BTreeSet::from([node])], ()));
        let cover = format::cover(group.0, Some(id), &members);
        let mut cut = machine.cut(at, true);
        let written = checkpoint::write(
            &*env.checkpoints,
            &Pins::default(),
            group,
            cover,
            None,
            &mut *cut,
        );
        cut.done(written.is_ok());
        written.map_err(|e| e.to_string())?;
        let marks = [
            (
                MetaKey::Vote,
                format::encode_vote(&Vote::new(at.term, node)),
            ),
            (MetaKey::Committed, format::encode_log_id(&id)),
            (MetaKey::Purged, format::encode_log_id(&id)),
        ];
        let written = self
            .shared
            .writer
            .write_and_wait(marks.map(|(key, value)| Op::Put { group, key, value }));
        futures::executor::block_on(written).map_err(|e| e.to_string())
    }
}
