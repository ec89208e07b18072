use super::replacement::{GracePeriod, nodes_to_remove};
use crate::membership::auto_rebalance::ExemptNodes;
use sojourn_engine::catalog::ClusterState;
use sojourn_proto::{stored, v1};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

#[test]
fn a_cancelled_replacement_is_not_retried_until_the_node_has_been_reachable_again() {
    let change = |id: &str| stored::ClusterChange {
        id: id.to_owned(),
        state: v1::ChangeState::Cancelled as u32,
        wishes: vec![v1::Wish { wish: Some(v1::wish::Wish::Remove(3)) }],
        ..Default::default()
    };
    let mut cluster = ClusterState { change: Some(change("a")), ..Default::default() };
    let away = BTreeSet::from([3]);
    let none = BTreeSet::new();
    let mut spared = ExemptNodes::default();
    for (away, expected) in [(&away, true), (&away, true), (&none, false), (&away, false)] {
        spared.update(&cluster, away);
        assert_eq!(spared.nodes.contains(&3), expected);
    }
    // and once more
    cluster.change = Some(change("b"));
    spared.update(&cluster, &away);
    assert!(spared.nodes.contains(&3));
}

/// Active nodes at different addresses, with a shard on nodes 1 to 3 and another on nodes 3 to 5.
fn cluster_of(nodes: u64) -> ClusterState {
    let node = |id| stored::CatalogNode {
        id,
        name: format!("pod-{id}"),
        peer: format!("pod-{id}:7412"),
        state: v1::NodeState::Active as u32,
        ..Default::default()
    };
    let shards = [vec![1, 2, 3], vec![3, 4, 5]].map(|voters| stored::ShardVoters { voters });
    ClusterState {
        nodes: (1..=nodes).map(|id| (id, node(id))).collect(),
        layout: Some(stored::Layout { version: 1, shards: shards.into() }),
        ..Default::default()
    }
}

#[test]
fn the_grace_period_after_an_outage_equals_its_length_up_to_the_replacement_delay() {
    let cluster = cluster_of(5);
    let start = Instant::now();
    let mut grace = GracePeriod::default();
    for (second, away, waits) in [
        (0, vec![1, 5], false),
        (10, vec![4, 5], true),
        (1_000, vec![5], true),
        (1_299, vec![5], true),
        (1_300, vec![5], false),
        (2_000, vec![4, 5], true),
        (2_005, vec![5], true),
        (2_010, vec![5], false),
    ] {
        let away = BTreeSet::from_iter(away);
        let now = start + Duration::from_secs(second);
        assert_eq!(
            grace.applies(&cluster, &away, Duration::from_secs(300), now),
            waits,
            "after {second} s"
        );
    }
}

#[test]
fn a_node_is_not_replaced_when_another_member_on_its_machine_takes_its_port() {
    let mut cluster = cluster_of(5);
    for id in 1..=5 {
        cluster.nodes.get_mut(&id).expect("a node").name = "machine".into();
    }
    cluster.nodes.get_mut(&4).expect("a node").peer = "pod-1:7412".into();
    let reachable = (2..=5).collect();
    let away = BTreeMap::from([(1, false)]);
    assert!(nodes_to_remove(&cluster, &reachable, &away).is_empty());
}

#[test]
fn only_a_new_node_at_the_same_address_shortens_the_replacement_delay() {
    // The node at node 1's address, whether each unreachable node is overdue, and the nodes to
    // remove.
    for (at_address, away, expected) in [
        (1, vec![(1, false)], vec![]),
        (1, vec![(1, true), (5, true)], vec![1, 5]),
        (6, vec![(1, false)], vec![1]),
        (6, vec![(1, false), (6, false)], vec![]),
        (6, vec![], vec![]),
        (4, vec![(1, false)], vec![]),
    ] {
        let mut cluster = cluster_of(6);
        cluster.nodes.get_mut(&at_address).expect("a node").peer = "pod-1:7412".into();
        let away = BTreeMap::from_iter(away);
        let reachable = (1..=6).filter(|node| !away.contains_key(node)).collect();
        let removed: Vec<u64> = nodes_to_remove(&cluster, &reachable, &away)
            .into_iter()
            .map(|(node, _)| node)
            .collect();
        assert_eq!(removed, expected, "{at_address}, {away:?}");
    }
}
