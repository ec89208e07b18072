//! Keeps an impaired node from leading a group, as long as another voter is able to lead it.

use super::contact::RollCallReply;
use super::{Group, Role};
use crate::id::NodeId;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

/// After this many probe rounds without a leader, a replica reports that it cannot lead, so that
/// impaired voters stop deferring to it.
const MAX_LEADERLESS_ROUNDS: u32 = 8;
/// How long the target of a leadership transfer waits to reach a majority. This is a little shorter
/// than the leader's timeout for the target's response.
const ROLL_CALL_TIMEOUT: Duration = Duration::from_millis(400);

#[derive(Default)]
pub(super) struct YieldState {
    /// This replica does not stand for election.
    pub abstains: AtomicBool,
    /// This replica has given up ownership and stopped its heartbeats, because its disk has
    /// stalled.
    pub resigned: AtomicBool,
    leaderless_rounds: AtomicU32,
}

impl Group {
    /// Whether it is worth transferring the group to `node`. An impaired owner keeps a group that
    /// `node` could not lead.
    pub fn can_take_over(&self, node: NodeId) -> bool {
        let voters = self.members().voters;
        let assessment = self.inner.settings.assessment.lock();
        !assessment.fitness().is_impaired() || assessment.could_lead(node, self.id(), &voters)
    }

    /// Whether this replica could take over the group from an impaired voter. Call this exactly
    /// once per probe round, because it counts the rounds without a leader.
    pub(crate) fn check_ability_to_lead(&self) -> bool {
        let inner = &*self.inner;
        let leaderless = &inner.yielding.leaderless_rounds;
        let rounds = match inner.presence(inner.settings.node) {
            Some(own) if own.vote.committed && !own.wants_election => 0,
            _ => leaderless.load(Ordering::Relaxed).saturating_add(1),
        };
        leaderless.store(rounds, Ordering::Relaxed);
        let is_closed = matches!(*inner.role.borrow(), Role::Closed { .. });
        rounds < MAX_LEADERLESS_ROUNDS && !is_closed && self.may_campaign()
    }

    /// Keeps this replica out of elections while the node is cut off or its disk has stalled,
    /// provided that another voter could lead.
    pub(crate) fn yield_if_unfit(&self) {
        let inner = &*self.inner;
        let voters = self.members().voters;
        let (abstains, fitness) = {
            let assessment = inner.settings.assessment.lock();
            (assessment.should_abstain_from_elections(inner.id, &voters), assessment.fitness())
        };
        if inner.yielding.abstains.swap(abstains, Ordering::AcqRel) != abstains {
            inner.update_candidacy();
        }
        // A leadership transfer needs the disk, so a leader with a stalled disk stops its
        // heartbeats instead. This is repeated in every round because the end of a transfer turns
        // heartbeats back on.
        let resigns = abstains && fitness.disk_stalled;
        if inner.yielding.resigned.swap(resigns, Ordering::AcqRel) || resigns {
            inner.raft.runtime_config().heartbeat(!resigns);
        }
    }

    /// Whether this node can call a majority of the voters right now. If not, its candidacy would
    /// only unseat the leader.
    pub(super) async fn can_call_majority(&self) -> bool {
        let responds = |_, reply| matches!(reply, RollCallReply::Present(_));
        tokio::time::timeout(ROLL_CALL_TIMEOUT, self.inner.roll_call(responds))
            .await
            .unwrap_or(false)
    }
}
