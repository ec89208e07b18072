//! The part of a node's start that waits for shards with no other voter.

use crate::membership::shards::Shards;
use crate::node_error::NodeError;
use sojourn_cluster::layout::Layout;
use sojourn_cluster::{Host, NodeId, Role, ShardId};
use sojourn_engine::history::Store;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// How long the start waits for the peers to confirm that they have no part in these shards.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(15);

/// Waits until this node owns the shards for which it is the only voter, and checks that their
/// history matches their log.
pub(super) async fn wait_for_sole_voter_shards(
    host: &Host,
    shards: &Shards,
    history: &Store,
    (me, layout): (NodeId, &Layout),
) -> Result<(), NodeError> {
    let mut failed = host.failed();
    let deadline = Instant::now() + CONFIRM_TIMEOUT;
    for shard in shards.all() {
        let named = layout.voters(ShardId(shard.number));
        // A newly created group has no members yet.
        let is_only_here = |voters: BTreeSet<NodeId>| {
            voters.iter().eq([&me]) || (voters.is_empty() && *named == [me])
        };
        if !is_only_here(shard.group.members().voters) {
            continue;
        }
        // A log that has lost its end may no longer list the other voters.
        if !timeout_at(deadline, shard.group.confirmed_voters()).await.is_ok_and(is_only_here) {
            continue;
        }

        let mut open = shard.watch_open();
        let mut role = shard.group.role();
        tokio::select! {
            _ = open.wait_for(|open| *open) => {}
            closed = role.wait_for(|r| matches!(r, Role::Closed { .. })) => {
                let why = closed.map_or_else(|e| e.to_string(), |r| format!("{:?}", *r));
                return Err(NodeError::Other(format!("shard {} cannot open: {why}", shard.number)));
            }
            failure = failed.wait_for(Option::is_some) => {
                let failure = failure.ok().and_then(|f| f.clone());
                return Err(failure.map_or_else(|| NodeError::Other("stopped".into()), NodeError::Failed));
            }
        }
        // the group's own index: entries without decisions never reach the shard's state
        let applied = shard.group.applied().borrow().map_or(0, |p| p.index);
        if let Some(why) = shard.machine.history_ahead_of_log(applied)? {
            // New decisions would not be written to this history.
            history.mark_corrupt(why);
            history.ensure_not_corrupt()?;
        }
    }
    Ok(())
}
