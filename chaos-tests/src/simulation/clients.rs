//! Clients that call random groups, and the calls that they make to lists.

use super::machine::Append;
use super::node::Node;
use super::record::{Answer, Request};
use super::{CALL_TIMEOUT, Simulation};
use sojourn_cluster::{EntryKind, GroupId, NodeId, ProposeError};
use tokio::time::Instant;

/// Lists in each group.
const LISTS_PER_GROUP: u64 = 3;

/// A client that makes one call at a time.
#[derive(Default)]
pub(super) struct Client {
    /// The call in flight, the node that it went to, and that node's incarnation
    /// ([`Node::incarnation`]) at the time.
    calling: Option<(PendingCall, NodeId, Option<u64>)>,
    /// The earliest time of its next call.
    rests_until: u64,
}

/// The index of a call in flight, among the recorded calls to lists or to shards.
#[derive(Clone, Copy)]
enum PendingCall {
    List(usize),
    Shard(usize),
}

impl Simulation {
    /// Starts a call for each idle client.
    pub(super) fn start_client_calls(&mut self) {
        for at in 0..self.clients.len() {
            if let Some((call, node, life)) = self.clients[at].calling {
                let now = self.nodes.get(&node).and_then(Node::incarnation);
                if now.is_some() && now == life && !self.has_returned(call) {
                    continue;
                }
                self.clients[at].calling = None;
                self.clients[at].rests_until = self.now + self.dice.below(60_000);
            }
            if self.clients[at].rests_until > self.now {
                continue;
            }

            let group = self.groups[self.dice.below(self.groups.len() as u64) as usize];
            // Usually call the owner, but sometimes a random node, which may be a stale owner.
            let node = match self.owner(group) {
                Some(owner) if !self.dice.once_in(4) => owner,
                _ => 1 + self.dice.below(self.plan.nodes),
            };

            let life = self.nodes.get(&node).and_then(Node::incarnation);
            let call = if self.common.is_some() && group != GroupId::CATALOG {
                self.call_shard(group, node).map(PendingCall::Shard)
            } else {
                self.call_node(group, node).map(PendingCall::List)
            };
            self.clients[at].calling = call.map(|call| (call, node, life));
            if self.clients[at].calling.is_none() {
                self.clients[at].rests_until = self.now + self.dice.below(60_000);
            }
        }
    }

    fn has_returned(&self, call: PendingCall) -> bool {
        match (call, &self.common) {
            (PendingCall::Shard(call), Some(common)) => common.books.has_returned(call),
            (PendingCall::List(call) | PendingCall::Shard(call), _) => {
                self.record.has_returned(call)
            }
        }
    }

    fn call_node(&mut self, group: GroupId, node: NodeId) -> Option<usize> {
        let list = self.dice.below(LISTS_PER_GROUP);
        let reads = self.dice.once_in(3);
        let node = self.nodes.get(&node)?;
        let replica = node.replica(group)?;
        let lists = replica.list()?.clone();
        let clock = node.clock();
        let record = self.record.clone();

        if reads {
            let call = record.begin(group, node.id, Request::Read { list }, self.now);
            node.spawn(async move {
                let until = Instant::now() + CALL_TIMEOUT;
                let answer = match replica.group.read_index(until).await {
                    Ok(_) => Answer::List(lists.read(list)),
                    // A read changes nothing, so any error counts as a refusal.
                    Err(_) => Answer::Refused,
                };
                record.end(call, clock(), answer);
            });
            return Some(call);
        }

        let id = self.next_id;
        self.next_id += 1;
        let append = Append { list, id };
        let call = record.begin(group, node.id, Request::Append { list, id }, self.now);
        node.spawn(async move {
            let until = Instant::now() + CALL_TIMEOUT;
            let proposed = replica.group.propose(EntryKind::Decisions, append.body(), until).await;
            let answer = match proposed {
                Ok(proposed) => Answer::Appended(proposed.at),
                Err(ProposeError::Unknown { .. }) => Answer::Unknown,
                Err(_) => Answer::Refused,
            };
            record.end(call, clock(), answer);
        });
        Some(call)
    }
}
