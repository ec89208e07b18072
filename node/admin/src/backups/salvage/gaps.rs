//! Works out what a restore from data directories may lack.
//!
//! An entry is acknowledged once a majority of its group's voters has it. The newest surviving
//! replica therefore has every such entry, unless the voters that were lost form a majority.

use sojourn_cluster::NodeId;
use sojourn_engine::catalog::ClusterState;
use sojourn_engine::catalog::cluster::state_of;
use sojourn_node_runtime::health::format_numbered_list;
use sojourn_node_runtime::membership::changes::catalog_voter_count;
use sojourn_proto::{stored, v1};
use std::collections::BTreeSet;

/// A survivor whose replica of a group has nothing that the restored one lacks.
#[derive(Clone, Copy)]
pub(super) struct ReplicaHolder {
    pub node: NodeId,
    /// The node's log has been truncated, so it may lack entries that it once acknowledged.
    pub was_truncated: bool,
}

/// A shard that has a surviving replica.
pub(super) struct SurvivingShard {
    pub holders: Vec<ReplicaHolder>,
    /// The time of the restored replica's last change.
    pub last_at: i64,
}

/// Which survivors hold each group.
pub(super) struct SurvivingReplicas {
    pub survivors: BTreeSet<NodeId>,
    pub catalog: Vec<ReplicaHolder>,
    pub shards: Vec<Option<SurvivingShard>>,
}

#[derive(Default)]
pub(super) struct RestoreGaps {
    /// Every restored shard has the signals up to this time, so senders must resend the later ones.
    pub complete_until: i64,
    /// What is or may be missing.
    pub lacks: Vec<String>,
    /// The missing opt-outs.
    pub consent: Vec<String>,
    /// Names the other nodes that had the missing shards.
    pub advice: Option<String>,
}

/// Compares the survivors with the cluster's nodes and layout, as the newest catalog has them.
pub(super) fn find(cluster: &ClusterState, coverage: &SurvivingReplicas) -> RestoreGaps {
    let times = coverage.shards.iter().flatten().map(|shard| shard.last_at);
    let mut gaps =
        RestoreGaps { complete_until: times.max().unwrap_or(0), ..RestoreGaps::default() };

    let mut missing = Vec::new();
    let mut outdated = Vec::new();
    let mut doubtful = Vec::new();
    for (number, shard) in coverage.shards.iter().enumerate() {
        let voters = Voters::of_shard(cluster, number);
        let Some(shard) = shard else {
            missing.push(number);
            continue;
        };
        if voters.every_majority_has_intact_holder(&shard.holders) {
            continue;
        }

        let is_current = shard.holders.iter().any(|h| voters.all.contains(&h.node));
        if is_current {
            doubtful.push(number);
        } else {
            outdated.push(number);
        }
        // With a single survivor, every shard is in doubt, and an idle one would set the time far
        // back. Its replicas all ran until the node stopped, provided that they are current and
        // whole.
        let is_whole = shard.holders.iter().any(|holder| !holder.was_truncated);
        if !is_current || !is_whole || coverage.survivors.len() > 1 {
            gaps.complete_until = gaps.complete_until.min(shard.last_at);
        }
    }

    let survivors = format_numbered_list("node", &Vec::from_iter(&coverage.survivors));
    if !missing.is_empty() {
        let shards = format_numbered_list("shard", &missing);
        gaps.lacks.push(format!(
            "all customers of {shards} of {}, for which {survivors} had no replica",
            coverage.shards.len()
        ));
        gaps.consent.push(format!(
            "the customers of {shards} are missing, even with their earlier opt-outs"
        ));
        gaps.advice = describe_missing_shard_nodes(cluster, coverage, &missing);
    }
    if !outdated.is_empty() {
        gaps.lacks.push(format!(
            "the later changes in {}, of which only a former replica survived",
            format_numbered_list("shard", &outdated)
        ));
    }

    if coverage.survivors.len() == 1 {
        if cluster.members().count() > 1 {
            gaps.lacks.push(format!(
                "anything that the other nodes acknowledged but {survivors} had not received"
            ));
        }
        return gaps;
    }
    if !doubtful.is_empty() {
        gaps.lacks.push(format!(
            "anything in {} that the surviving replicas had not received, because a majority was \
             lost or damaged",
            format_numbered_list("shard", &doubtful)
        ));
    }
    if !Voters::of_catalog(cluster).every_majority_has_intact_holder(&coverage.catalog) {
        gaps.lacks.push(
            "any definitions, revocations, suppressions and erasures that the surviving nodes had \
             not received, because a majority may have been lost"
                .to_owned(),
        );
    }
    gaps
}

/// The nodes that may have voted in a group.
struct Voters {
    all: BTreeSet<NodeId>,
    /// The fewest of them that could have acknowledged an entry.
    majority: usize,
}

impl Voters {
    fn of_shard(cluster: &ClusterState, shard: usize) -> Voters {
        // Until a shard has finished moving, its voters may still be those of the previous layout.
        let moving = cluster.change_in_progress().filter(|change| {
            let shard = shard as u32;
            change.shards.contains(&shard) && !change.moved.contains(&shard)
        });
        let before = moving.and_then(|change| change.before.as_ref());
        let layouts = cluster.layout.iter().chain(before);
        let sets: Vec<&stored::ShardVoters> =
            layouts.filter_map(|one| one.shards.get(shard)).collect();

        // A cluster from before layouts existed has a single node.
        let fewest = sets.iter().map(|set| set.voters.len()).min();
        Voters {
            all: sets.iter().flat_map(|set| &set.voters).copied().collect(),
            majority: fewest.unwrap_or(1) / 2 + 1,
        }
    }

    /// The catalog does not record its own voters, so any node may have been one.
    fn of_catalog(cluster: &ClusterState) -> Voters {
        let is_active = |node: &&stored::CatalogNode| state_of(node) == v1::NodeState::Active;
        let active = cluster.members().filter(is_active).count();
        Voters {
            all: cluster.members().map(|node| node.id).collect(),
            majority: catalog_voter_count(active) / 2 + 1,
        }
    }

    /// Whether every majority includes a holder that still has all it acknowledged.
    fn every_majority_has_intact_holder(&self, holders: &[ReplicaHolder]) -> bool {
        let intact = || holders.iter().filter(|holder| !holder.was_truncated);
        let is_lost = |voter: &&NodeId| intact().all(|holder| holder.node != **voter);
        self.all.iter().filter(is_lost).count() < self.majority
    }
}

/// Names the nodes, other than the survivors, to which the layout gives one of these shards.
fn describe_missing_shard_nodes(
    cluster: &ClusterState,
    coverage: &SurvivingReplicas,
    shards: &[usize],
) -> Option<String> {
    let voters = |shard: &usize| Voters::of_shard(cluster, *shard).all;
    let all: BTreeSet<NodeId> = shards.iter().flat_map(voters).collect();
    let name = |id: &NodeId| match cluster.nodes.get(id) {
        Some(node) if !node.name.is_empty() => format!("{id} ({})", node.name),
        _ => id.to_string(),
    };

    let others = Vec::from_iter(all.difference(&coverage.survivors).map(name));
    (!others.is_empty()).then(|| {
        format!(
            "the missing shards were on {}; if any of their data directories survived, restore \
             again from all directories together",
            format_numbered_list("node", &others)
        )
    })
}

#[cfg(test)]
mod tests;
