use super::*;

fn layout(shards: &[&[NodeId]]) -> stored::Layout {
    let voters = |nodes: &&[NodeId]| stored::ShardVoters { voters: nodes.to_vec() };
    stored::Layout { version: 2, shards: shards.iter().map(voters).collect() }
}

/// Five active nodes, with these voters for each shard.
fn five_nodes(shards: &[&[NodeId]]) -> ClusterState {
    let node = |id| stored::CatalogNode {
        id,
        name: format!("host-{id}"),
        state: v1::NodeState::Active as u32,
        ..Default::default()
    };
    ClusterState {
        nodes: (1..=5).map(|id| (id, node(id))).collect(),
        layout: Some(layout(shards)),
        ..ClusterState::default()
    }
}

/// Each shard is given as its holders and the time of its last change.
fn survivor_coverage(survivors: &[NodeId], shards: &[(&[NodeId], i64)]) -> SurvivingReplicas {
    let holder = |node: &NodeId| ReplicaHolder { node: *node, was_truncated: false };
    let shard = |(holders, last_at): &(&[NodeId], i64)| {
        (!holders.is_empty()).then(|| SurvivingShard {
            holders: holders.iter().map(holder).collect(),
            last_at: *last_at,
        })
    };
    SurvivingReplicas {
        survivors: survivors.iter().copied().collect(),
        catalog: survivors.iter().map(holder).collect(),
        shards: shards.iter().map(shard).collect(),
    }
}

#[test]
fn nothing_is_missing_if_a_majority_of_every_group_survived() {
    let cluster = five_nodes(&[&[1, 2, 4], &[2, 3, 5]]);
    let found = survivor_coverage(&[1, 2, 3], &[(&[1, 2], 7), (&[2, 3], 103)]);

    let gaps = find(&cluster, &found);
    assert_eq!(gaps.lacks, Vec::<String>::new());
    assert_eq!(gaps.complete_until, 103);
}

#[test]
fn a_shard_salvaged_from_a_minority_is_known_complete_only_up_to_its_last_change() {
    let cluster = five_nodes(&[&[1, 4, 5], &[2, 3, 5]]);
    let found = survivor_coverage(&[1, 2, 3], &[(&[1], 7), (&[2, 3], 103)]);

    let gaps = find(&cluster, &found);
    assert_eq!(gaps.lacks.len(), 1);
    assert!(gaps.lacks[0].starts_with("anything in shard 0 that"));
    assert_eq!(gaps.complete_until, 7);
}

#[test]
fn salvage_from_one_truncated_node_is_known_complete_only_up_to_its_stalest_shard() {
    let cluster = five_nodes(&[&[1, 2, 3], &[1, 2, 3]]);
    let mut found = survivor_coverage(&[1], &[(&[1], 7), (&[1], 57)]);
    for shard in found.shards.iter_mut().flatten() {
        shard.holders[0].was_truncated = true;
    }

    assert_eq!(find(&cluster, &found).complete_until, 7);
}

#[test]
fn a_replica_with_a_truncated_log_does_not_count_towards_a_majority() {
    let cluster = five_nodes(&[&[1, 2, 4]]);
    let mut found = survivor_coverage(&[1, 2, 3], &[(&[1, 2], 7)]);
    found.shards[0].as_mut().unwrap().holders[1].was_truncated = true;

    assert!(find(&cluster, &found).lacks[0].starts_with("anything in shard 0 that"));
}

#[test]
fn a_shard_salvaged_from_a_former_replica_is_known_complete_only_up_to_its_last_change() {
    let cluster = five_nodes(&[&[3, 4, 5], &[1, 2, 3]]);
    let found = survivor_coverage(&[1, 2], &[(&[1], 7), (&[1, 2], 102)]);

    let gaps = find(&cluster, &found);
    assert!(gaps.lacks[0].contains("shard 0, of which only a former replica survived"));
    assert!(gaps.lacks[1].contains("suppressions and erasures"));
    assert_eq!(gaps.complete_until, 7);
}

#[test]
fn a_moving_shard_needs_a_majority_of_its_old_voters_too() {
    let mut cluster = five_nodes(&[&[1, 2, 4]]);
    let found = survivor_coverage(&[1, 2, 3], &[(&[1, 2], 102)]);

    for (moved, doubts) in [(vec![], 1), (vec![0], 0)] {
        cluster.change = Some(stored::ClusterChange {
            state: v1::ChangeState::Running as u32,
            before: Some(layout(&[&[1, 4, 5]])),
            shards: vec![0],
            moved,
            ..Default::default()
        });
        assert_eq!(find(&cluster, &found).lacks.len(), doubts);
    }
}

#[test]
fn a_shard_without_a_replica_is_reported_with_the_nodes_that_had_it() {
    let cluster = five_nodes(&[&[1, 2, 3], &[3, 4, 5]]);
    let found = survivor_coverage(&[1, 2], &[(&[1, 2], 102), (&[], 0)]);

    let gaps = find(&cluster, &found);
    assert_eq!(gaps.lacks[0], "all customers of shard 1 of 2, for which nodes 1, 2 had no replica");
    assert_eq!(gaps.consent.len(), 1);
    let advice = gaps.advice.unwrap_or_default();
    assert!(advice.contains("nodes 3 (host-3), 4 (host-4), 5 (host-5)"));
}
