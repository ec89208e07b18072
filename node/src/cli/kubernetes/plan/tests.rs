use super::*;
use sojourn_proto::v1::{self, NodeInfo, NodeStatus, ShardStatus};

fn addresses() -> PodAddresses {
    PodAddresses { stateful_set: "crm".to_owned(), domain: "crm-nodes.shop.svc:7412".to_owned() }
}

/// Pods 0 to 3 run nodes 10 to 13.
struct FourPods {
    set: StatefulSet,
    status: ClusterStatus,
}

impl FourPods {
    fn healthy() -> FourPods {
        let node = |pod: u32| NodeStatus {
            info: Some(NodeInfo {
                id: u64::from(pod) + 10,
                peer: addresses().address_of(pod),
                state: NodeState::Active.into(),
                ..Default::default()
            }),
            reachable: true,
            ..Default::default()
        };
        let voters = vec![10, 11, 13];
        let shard = ShardStatus { owner: 10, layout: voters.clone(), voters, ..Default::default() };
        let status = ClusterStatus {
            node: 10,
            catalog_owner: 10,
            catalog_voters: vec![10, 11, 12],
            nodes: (0..4).map(node).collect(),
            shards: vec![shard],
            ..Default::default()
        };
        FourPods { set: StatefulSet { replicas: 4, ..Default::default() }, status }
    }

    fn with_last_drained() -> FourPods {
        let mut pods = FourPods::healthy();
        pods.set.shrinking_from = Some(4);
        pods.last_node().set_state(NodeState::Draining);
        pods.status.shards[0].layout = vec![10, 11, 12];
        pods.status.shards[0].voters = vec![10, 11, 12];
        pods
    }

    fn last_node(&mut self) -> &mut NodeInfo {
        self.status.nodes[3].info.as_mut().expect("the node's details")
    }

    fn step_towards(&self, target: u32) -> ScaleDownStep {
        next_step(target, &self.set, &self.status, &addresses())
    }
}

fn wait_step(condition: &str) -> ScaleDownStep {
    ScaleDownStep::Wait(condition.to_owned())
}

#[test]
fn a_surplus_node_is_drained_stopped_and_removed_before_its_claim_is_deleted() {
    let mut pods = FourPods::healthy();
    assert_eq!(pods.step_towards(3), ScaleDownStep::BeginShrinking);
    pods.set.shrinking_from = Some(4);
    assert_eq!(pods.step_towards(3), ScaleDownStep::ChangeNodes(vec![Wish::Drain(13)]));

    let mut pods = FourPods::with_last_drained();
    assert_eq!(pods.step_towards(3), ScaleDownStep::SetReplicas(3));
    pods.set.replicas = 3;
    pods.status.nodes[3].reachable = false;
    assert_eq!(pods.step_towards(3), wait_step("the surplus pods have stopped"));
    pods.set.has_reached_replicas = true;
    assert_eq!(pods.step_towards(3), ScaleDownStep::ChangeNodes(vec![Wish::RemoveUnused(13)]));
    pods.status.nodes.pop();
    assert_eq!(pods.step_towards(3), ScaleDownStep::DeleteClaimsAndFinish(3..4));
}

#[test]
fn a_pod_is_not_stopped_while_its_node_votes_in_a_shard_or_the_catalog() {
    let mut pods = FourPods::with_last_drained();
    pods.status.shards[0].voters.push(13);
    assert_eq!(pods.step_towards(3), ScaleDownStep::ChangeNodes(vec![Wish::Drain(13)]));

    let mut pods = FourPods::with_last_drained();
    pods.status.catalog_voters.push(13);
    assert_eq!(pods.step_towards(3), ScaleDownStep::ChangeNodes(vec![Wish::Drain(13)]));
}

#[test]
fn a_pod_is_not_stopped_unless_the_rest_of_the_cluster_is_known_to_be_healthy() {
    let mut pods = FourPods::with_last_drained();
    pods.status.shards[0].owner = 0;
    assert_eq!(pods.step_towards(3), wait_step("shard 0 has an owner"));
    pods.status.nodes[1].reachable = false;
    assert_eq!(pods.step_towards(3), wait_step("pod 1 is an active and reachable node"));
    pods.status.catalog_owner = 11;
    assert_eq!(pods.step_towards(3), wait_step("the catalog has an owner"));
}

#[test]
fn a_pod_that_was_stopped_without_a_drain_is_started_again() {
    let mut pods = FourPods::healthy();
    pods.set.replicas = 3;
    pods.status.catalog_owner = 0;
    assert_eq!(pods.step_towards(3), ScaleDownStep::SetReplicas(4));
}

#[test]
fn scaling_back_up_during_a_scale_down_cancels_the_drain_and_reactivates_the_node() {
    let mut pods = FourPods::with_last_drained();
    let wishes = vec![v1::Wish { wish: Some(Wish::Drain(13)) }];
    pods.status.change =
        Some(Change { id: "c1".to_owned(), wishes, moves: 1, ..Default::default() });
    assert_eq!(pods.step_towards(3), wait_step("change c1 has ended (0 of 1 shards moved)"));
    assert_eq!(pods.step_towards(4), ScaleDownStep::CancelDrain("c1".to_owned()));
    pods.status.change = None;
    assert_eq!(pods.step_towards(4), ScaleDownStep::ChangeNodes(vec![Wish::Activate(13)]));
}

#[test]
fn a_node_that_an_operator_has_drained_is_not_activated() {
    let mut pods = FourPods::with_last_drained();
    pods.set.shrinking_from = None;
    assert_eq!(pods.step_towards(4), wait_step("pod 3 is an active and reachable node"));
}

#[test]
fn nodes_in_another_namespace_and_claims_from_before_the_scale_down_are_left_alone() {
    let mut pods = FourPods::healthy();
    pods.set = StatefulSet { replicas: 3, has_reached_replicas: true, ..Default::default() };
    pods.last_node().peer = "crm-3.crm-nodes.other.svc:7412".to_owned();
    assert!(
        matches!(pods.step_towards(3), ScaleDownStep::DeleteClaimsAndFinish(pods) if pods.is_empty())
    );
}
