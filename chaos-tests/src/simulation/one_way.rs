//! One-way partitions, as a firewall causes them: calls in one direction fail, while calls in the
//! other are answered.

use super::Simulation;
use anyhow::Result;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::Instant;

/// How often an impaired node tries to hand over its groups, in microseconds.
const HANDOVER_INTERVAL_MICROS: u64 = 1_000_000;
/// How long one transfer may take.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the other nodes have to take over, in microseconds.
const TAKEOVER_TIMEOUT_MICROS: u64 = 12_000_000;
/// How long the other nodes must own every group without interruption after taking over, in
/// microseconds.
const STABLE_PERIOD_MICROS: u64 = 3_000_000;

impl Simulation {
    /// Makes nodes that are unfit to be owners hand over their groups, as a real node's leader
    /// balancer does.
    pub(super) fn hand_over_if_impaired(&self) {
        if !self.now.is_multiple_of(HANDOVER_INTERVAL_MICROS) {
            return;
        }
        for node in self.nodes.values().filter(|node| node.is_impaired()) {
            let owned = self.groups.iter().filter(|id| node.owns(**id));
            for replica in owned.filter_map(|id| node.replica(*id)) {
                let group = replica.group;
                node.spawn(async move {
                    for heir in group.members().voters {
                        let until = Instant::now() + TRANSFER_TIMEOUT;
                        if group.can_take_over(heir) && group.transfer_to(heir, until).await.is_ok()
                        {
                            return;
                        }
                    }
                });
            }
        }
    }

    /// Blocks the calls to or from one node of a healthy cluster. Returns a violation unless the
    /// others take over and keep its groups.
    pub(super) fn partition_one_way(&mut self) -> Result<Option<String>> {
        let victim = 1 + self.dice.below(self.plan.nodes);
        let is_inbound = self.dice.once_in(2);
        let calls = self
            .nodes
            .keys()
            .map(|other| if is_inbound { (*other, victim) } else { (victim, *other) });
        self.net.set_blocked(calls.collect());
        self.count("one-way takeover");

        let deadline = self.now + TAKEOVER_TIMEOUT_MICROS;
        let mut unserved_at = self.now;
        while self.now < unserved_at + STABLE_PERIOD_MICROS {
            self.hand_over_if_impaired();
            self.step();
            self.restart_failed()?;
            let mut groups = self.groups.iter();
            if let Some(group) =
                groups.find(|id| self.owner(**id).is_none_or(|owner| owner == victim))
            {
                unserved_at = self.now;
                if self.now > deadline {
                    let direction = if is_inbound { "to" } else { "from" };
                    return Ok(Some(format!(
                        "no other node owns {group} while calls {direction} node {victim} are blocked"
                    )));
                }
            }
        }

        self.net.set_blocked(BTreeSet::new());
        Ok(None)
    }
}
