//! Carries out the change in progress by moving each group's membership towards the layout. The
//! catalog's owner does this, one step per shard and a few shards at a time. Each step checks the
//! membership first and is recorded before and after it runs, so that a new catalog owner can
//! continue.

use super::step::{Around, Next, Truth, Waits, describe, next_step};
use super::{ClusterContext, own_groups};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use sojourn_cluster::{NodeId, ShardId};
use sojourn_engine::catalog::ClusterState;
use sojourn_engine::catalog::cluster::change_state;
use sojourn_engine::clock;
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_proto::cluster as wire;
use sojourn_proto::cluster::nodes_client::NodesClient;
use sojourn_proto::legacy::PeerError;
use sojourn_proto::{stored, v1};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use stored::catalog_change::Change;
use stored::change_progress::Progress;
use tokio::time::Instant;
use wire::step_request::Step;

/// The maximum number of concurrent shard moves, since snapshots compete with requests for disk and
/// network.
const AT_ONCE: usize = 4;
/// The timeout of one step, after which the shard is checked again.
const STEP_WITHIN: Duration = Duration::from_secs(20);
/// The extra time allowed for another node's response to arrive.
const LATE: Duration = Duration::from_secs(1);
/// The retry delay for a blocked shard.
pub(super) const AGAIN: Duration = Duration::from_millis(200);
/// The longer pause when the same obstacle persists.
const AGAIN_SAME: Duration = Duration::from_secs(1);
/// A learner that catches up may keep its shard's turn for this long.
const TURN_MAX: Duration = Duration::from_secs(120);
/// A node that has been away for this long is named in the note of the change that waits for it.
const AWAY_FOR: Duration = Duration::from_secs(5);
/// How long recording a step may take.
const RECORD_WITHIN: Duration = Duration::from_secs(10);

/// The reason for a step.
#[derive(Clone, Copy)]
pub enum For<'a> {
    /// A manual request.
    Hand,
    /// The change in progress.
    Change(&'a str),
    /// Cleaning up a paused change in order to cancel it.
    Cancelling(&'a str),
}

/// Carries out changes while this node owns the catalog, until it stops.
pub async fn run(membership: Arc<ClusterContext>) {
    let mut cluster = membership.catalog.cluster();
    let mut role = membership.catalog.group().role();
    loop {
        let now = cluster.borrow_and_update().clone();
        role.borrow_and_update();
        let running = now.changing().is_some_and(|c| change_state(c) == v1::ChangeState::Running);

        let work = async {
            if membership.owns_catalog() && running {
                carry_out(&membership, &now).await;
            } else {
                std::future::pending::<()>().await;
            }
        };

        // Recording a step changes the catalog too, so restart the work only if the change's ID or
        // state differs.
        let id = now.change.as_ref().map(|c| (c.id.clone(), c.state));
        let mut others = membership.catalog.cluster();
        let other =
            others.wait_for(|new| new.change.as_ref().map(|c| (c.id.clone(), c.state)) != id);

        tokio::select! {
            () = work => {}
            changed = other => if changed.is_err() { return },
            changed = role.changed() => if changed.is_err() { return },
            () = membership.stopping.cancelled() => return,
        }
    }
}

/// One shard that moves.
struct Moving {
    shard: u16,
    target: Vec<NodeId>,
    recorded: String,
    reported: String,
    caught_up: BTreeSet<NodeId>,
    /// The earliest time for the next attempt.
    after: Instant,
}

/// The change in progress.
struct Carrying<'a> {
    membership: &'a Arc<ClusterContext>,
    id: &'a str,
    /// Its note: every record of a step repeats it.
    note: Mutex<String>,
}

/// Moves the remaining shards, and then ends the change. A blocked shard does not hold up the
/// others.
async fn carry_out(membership: &Arc<ClusterContext>, cluster: &ClusterState) {
    let Some(change) = &cluster.change else { return };
    let Ok(layout) = cluster.layout() else { return };

    let carrying = Carrying { membership, id: &change.id, note: Mutex::new(change.note.clone()) };
    let mut left: VecDeque<Moving> = change
        .shards
        .iter()
        .filter(|s| !change.moved.contains(s))
        .filter_map(|s| u16::try_from(*s).ok())
        .map(|shard| Moving {
            shard,
            target: layout.voters(ShardId(shard)).to_vec(),
            recorded: String::new(),
            reported: String::new(),
            caught_up: BTreeSet::new(),
            after: Instant::now(),
        })
        .collect();

    let mut waiting: BTreeMap<u16, NodeId> = BTreeMap::new();
    let mut moving = FuturesUnordered::new();
    loop {
        while moving.len() < AT_ONCE
            && left.front().is_some_and(|m| m.after <= Instant::now())
            && let Some(next) = left.pop_front()
        {
            moving.push(carrying.move_on(next));
        }
        if moving.is_empty() && left.is_empty() {
            break;
        }

        let after = left.front().filter(|_| moving.len() < AT_ONCE).map(|m| m.after);
        tokio::select! {
            Some((mut moved, waits)) = moving.next() => {
                let Some(Waits { why, node }) = waits else {
                    waiting.remove(&moved.shard);
                    continue;
                };
                match node {
                    Some(node) => waiting.insert(moved.shard, node),
                    None => waiting.remove(&moved.shard),
                };
                let mut again = AGAIN;
                if why == moved.reported {
                    again = AGAIN_SAME;
                } else {
                    tracing::info!(shard = moved.shard, why, "a move has to wait");
                    moved.reported = why;
                }
                moved.after = Instant::now() + again;
                left.push_back(moved);
            }
            () = tokio::time::sleep_until(after.unwrap_or_else(Instant::now)), if after.is_some() => {}
        }
        carrying.note(&waiting).await;
    }

    end(membership, &change.id).await;
}

/// Describes the long-unreachable nodes that are blocking a change.
fn waits_for(membership: &ClusterContext, waiting: &BTreeMap<u16, NodeId>) -> String {
    let heard = membership.topology.heard();
    let nodes: BTreeSet<NodeId> = waiting.values().copied().collect();
    let lost = nodes.into_iter().filter(|node| {
        heard.get(node).is_some_and(|h| h.why.is_some() && h.since.elapsed() > AWAY_FOR)
    });
    let texts: Vec<String> = lost
        .map(|node| {
            let shards = waiting.values().filter(|n| **n == node).count();
            format!(
                "{shards} shards are waiting for {}, which cannot be reached; start it, or cancel the change \
                 and remove the node",
                membership.node_label(node)
            )
        })
        .collect();
    texts.join("; ")
}

impl Carrying<'_> {
    /// Records the blocking nodes in the change's note.
    async fn note(&self, waiting: &BTreeMap<u16, NodeId>) {
        let note = waits_for(self.membership, waiting);
        if *self.note.lock() == note {
            return;
        }
        let before = std::mem::replace(&mut *self.note.lock(), note);
        if self.record(None).await.is_err() {
            // Restore the old note, so that the next round retries.
            *self.note.lock() = before;
        }
    }

    async fn record(&self, progress: Option<Progress>) -> Result<(), String> {
        let id = self.id.to_owned();
        let note = self.note.lock().clone();
        let catalog = &self.membership.catalog;
        let recorded = catalog.change_cluster("", RECORD_WITHIN, |_| {
            Ok(Some(Change::ChangeProgress(stored::ChangeProgress {
                id,
                progress,
                note,
                ..Default::default()
            })))
        });
        recorded.await.map(drop).map_err(|e| e.to_string())
    }

    /// Advances a shard until it has moved or is blocked.
    async fn move_on(&self, mut moving: Moving) -> (Moving, Option<Waits>) {
        // A live learner that is receiving a snapshot keeps its turn, since more transfers would
        // only share the bandwidth.
        let turn = Instant::now() + TURN_MAX;
        loop {
            let awaited = match self.step(&mut moving).await {
                Ok(true) => return (moving, None),
                Ok(false) => continue,
                Err((waits, awaited)) => match awaited {
                    Some(node)
                        if Instant::now() < turn && !away(self.membership).contains(&node) =>
                    {
                        node
                    }
                    _ => return (moving, Some(waits)),
                },
            };
            tracing::debug!(
                shard = moving.shard,
                node = awaited,
                "the move is still waiting for this node"
            );
            tokio::time::sleep(AGAIN).await;
        }
    }

    /// Takes one step, and returns whether the move is complete. An error includes the node that
    /// was awaited.
    async fn step(&self, moving: &mut Moving) -> Result<bool, (Waits, Option<NodeId>)> {
        let membership = self.membership;
        let shard = moving.shard;
        let wait_for_retry = |why: String| (Waits::from(why), None);

        let truth = truth(membership, shard).await.map_err(wait_for_retry)?;
        let around = Around::of(membership, shard, &truth);
        // An unreachable node may have fallen behind again.
        moving.caught_up.retain(|node| !around.away.contains(node));
        let step = match next_step(&truth, &moving.target, &moving.caught_up, &around) {
            Next::Wait(waits) => return Err((waits, None)),
            Next::Moved => {
                let moved = self.record(Some(Progress::Moved(shard.into()))).await;
                return moved.map(|()| true).map_err(wait_for_retry);
            }
            Next::Take(step) => step,
        };

        let name = describe(&step);
        if moving.recorded != name {
            let begun = stored::ChangeStep {
                shard: shard.into(),
                step: name.clone(),
                since: clock::wall().0,
            };
            self.record(Some(Progress::Begun(begun))).await.map_err(wait_for_retry)?;
            moving.recorded = name;
        }

        let awaited = match step {
            Step::AwaitCaughtUp(node) => Some(node),
            _ => None,
        };
        let mut taken = tokio::select! {
            taken = take(membership, truth.owner, shard, step, For::Change(self.id)) => taken,
            // waiting for a learner changes nothing, so it may end early
            Some(node) = lost(membership, awaited) => Err(format!("node {node} cannot be reached")),
        };
        if taken.is_ok()
            && let Some(node) = awaited
        {
            taken = has_history(membership, node, shard).await;
            moving.caught_up.extend(taken.is_ok().then_some(node));
        }

        taken.map(|()| false).map_err(|why| {
            // The shard keeps its turn, because its owner holds new messages only briefly between
            // two tries.
            let is_sending = PeerError::of(&why) == Some(PeerError::StillSending);
            let sender = is_sending.then_some(truth.owner);
            (Waits::from(why), awaited.or(sender))
        })
    }
}

/// The unreachable nodes.
fn away(membership: &ClusterContext) -> BTreeSet<NodeId> {
    super::auto_rebalance::away(membership).into_keys().collect()
}

/// Waits until a node cannot be reached.
async fn lost(membership: &ClusterContext, node: Option<NodeId>) -> Option<NodeId> {
    while !away(membership).contains(&node?) {
        tokio::time::sleep(AGAIN).await;
    }
    node
}

/// Asks a node whether its replica has the full history.
async fn has_history(membership: &ClusterContext, node: NodeId, shard: u16) -> Result<(), String> {
    let groups = groups_of(membership, node).await?;
    let id = own_groups::group_of(shard).0;
    match groups.into_iter().find(|g| g.group == id) {
        Some(group) if group.history_whole => Ok(()),
        Some(_) => Err(format!("node {node} does not have the full history yet")),
        None => Err(format!("node {node} has not opened its replica yet")),
    }
}

/// Asks a node for the status of its groups.
pub async fn groups_of(
    membership: &ClusterContext,
    node: NodeId,
) -> Result<Vec<wire::GroupStatus>, String> {
    if node == membership.me {
        return Ok(own_groups::statuses(membership));
    }
    let channel = membership.transport.channel(node).map_err(|e| e.to_string())?;
    let request = wire::StatusRequest {
        cluster: membership.cluster.clone(),
        from: membership.me,
        seen: 0,
        within_ms: 0,
        level: NEWEST_LEVEL,
    };
    let mut client = NodesClient::new(channel);
    let status = tokio::time::timeout(LATE, client.status(request))
        .await
        .map_err(|_| format!("{} is not responding", membership.node_label(node)))?
        .map_err(|e| format!("{}: {}", membership.node_label(node), e.message()))?;
    Ok(status.into_inner().groups)
}

/// Asks a shard's owner for the group's actual membership.
///
/// # Errors
/// No owner is known, or its owner does not answer.
pub async fn truth(membership: &ClusterContext, shard: u16) -> Result<Truth, String> {
    let owner = match membership.topology.owner(shard) {
        super::topology::Owner::Here(_) => membership.me,
        super::topology::Owner::There(owner) => owner,
        super::topology::Owner::Unknown => return Err("it has no known owner at the moment".into()),
    };
    let groups = groups_of(membership, owner).await?;
    let id = own_groups::group_of(shard).0;
    let group = groups
        .into_iter()
        .find(|g| g.group == id)
        .filter(|g| g.role == "owner")
        .ok_or_else(|| format!("{} no longer owns it", membership.node_label(owner)))?;
    Ok(Truth {
        owner,
        voters: group.voters.into_iter().collect(),
        learners: group.learners.into_iter().collect(),
        changing: group.changing,
        target: group.target.into_iter().collect(),
        catalog: group.catalog,
    })
}

/// Has the owner of a shard take a step.
///
/// # Errors
/// It was not, or may not have been, taken: why.
pub async fn take(
    membership: &ClusterContext,
    owner: NodeId,
    shard: u16,
    step: Step,
    why: For<'_>,
) -> Result<(), String> {
    let name = describe(&step);
    let (change, cancelling) = match why {
        For::Hand => ("", false),
        For::Change(id) => (id, false),
        For::Cancelling(id) => (id, true),
    };
    let request = wire::StepRequest {
        shard: shard.into(),
        step: Some(step),
        within_ms: STEP_WITHIN.as_millis() as u32,
        change: change.to_owned(),
        cancelling,
    };

    let answer = if owner == membership.me {
        own_groups::take_step(membership, request).await
    } else {
        let channel = membership.transport.channel(owner).map_err(|e| e.to_string())?;
        let mut client = NodesClient::new(channel);
        tokio::time::timeout(STEP_WITHIN + LATE, client.step(request))
            .await
            .map_err(|_| format!("{name}: {} is not responding", membership.node_label(owner)))?
            .map_err(|e| format!("{name}: {}", e.message()))?
            .into_inner()
    };

    if answer.not_owner {
        return Err(format!("{name}: {} no longer owns it", membership.node_label(owner)));
    }
    match (answer.refused, answer.unknown) {
        (refused, _) if !refused.is_empty() => Err(format!("{name}: {refused}")),
        (_, unknown) if !unknown.is_empty() => Err(format!("{name}: {unknown}")),
        _ => Ok(()),
    }
}

/// The nodes to remove when a change ends.
fn removed(change: &stored::ClusterChange) -> Vec<NodeId> {
    change
        .wishes
        .iter()
        .filter_map(|w| match w.wish {
            Some(v1::wish::Wish::Remove(node)) => Some(node),
            _ => None,
        })
        .collect()
}

/// Ends a change whose shards have all moved, and marks the departing nodes as removed. They must
/// leave the catalog's group first: that may need their votes, and a removed node's address is
/// forgotten.
async fn end(membership: &ClusterContext, id: &str) {
    let members = membership.catalog.group().members();
    let leaving = membership.topology.cluster().changing().map_or_else(Vec::new, removed);
    let votes: Vec<NodeId> =
        leaving.into_iter().filter(|node| members.voters.contains(node)).collect();
    if members.changing || !votes.is_empty() {
        tracing::debug!(
            change = id,
            ?votes,
            "waiting for nodes to leave the catalog before the change ends"
        );
        tokio::time::sleep(AGAIN).await;
        return;
    }

    let ended = membership.catalog.change_cluster("", RECORD_WITHIN, |cluster| {
        let Some(change) = cluster.changing().filter(|c| c.id == id) else {
            return Ok(None);
        };
        let removed = removed(change)
            .into_iter()
            .map(|node| stored::NodeStateChange { node, state: v1::NodeState::Removed as u32 });
        Ok(Some(Change::ChangeProgress(stored::ChangeProgress {
            id: id.to_owned(),
            progress: Some(Progress::State(v1::ChangeState::Done as u32)),
            note: String::new(),
            nodes: removed.collect(),
            ..Default::default()
        })))
    });

    match ended.await {
        Ok(_) => tracing::info!(change = id, "the change has ended"),
        Err(error) => {
            tracing::warn!(change = id, %error, "could not record the end of a change; retrying");
            tokio::time::sleep(AGAIN).await;
        }
    }
}
