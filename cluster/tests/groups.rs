//! Many groups on the same nodes share one stream for each pair and direction, and their owners are
//! spread by rank.

use crate::common::{Ledger, default_deadline, machine, until};
use crate::harness::*;
use sojourn_cluster::transport::Transport;
use sojourn_cluster::{EntryKind, Group, GroupId, NodeId, Role};
use std::collections::BTreeMap;
use std::sync::Arc;

const GROUPS: u64 = 15;

struct Replica {
    node: NodeId,
    group: Group,
    ledger: Arc<Ledger>,
}

fn owns(replica: &Replica) -> bool {
    matches!(&*replica.group.role().borrow(), Role::Owner { .. })
}

#[test]
fn many_groups_share_the_connections_between_their_nodes() {
    run_with_cluster(async |world| {
        *world = TestCluster::with_three_voters().await;
        let mut groups: BTreeMap<u64, Vec<Replica>> = BTreeMap::new();
        for number in 0..GROUPS {
            let id = GroupId(100 + number);
            // Each node is the preferred owner of a third.
            let voters: Vec<NodeId> = (0..3).map(|n| (number + n) % 3 + 1).collect();
            for node in [1, 2, 3] {
                let ledger = Ledger::new();
                let host = world.node(node).host.as_ref().expect("open");
                let group = host
                    .open_group(id, machine(&ledger), voters.clone())
                    .await
                    .expect("the group opens");
                let replica = Replica { node, group, ledger };
                groups.entry(number).or_default().push(replica);
            }
        }

        until("every group is owned", || groups.values().all(|replicas| replicas.iter().any(owns)))
            .await;
        let mut owners: BTreeMap<NodeId, usize> = BTreeMap::new();
        for replicas in groups.values() {
            let owner = replicas.iter().find(|r| owns(r)).expect("owned");
            *owners.entry(owner.node).or_default() += 1;
        }
        assert_eq!(owners.values().sum::<usize>(), GROUPS as usize);
        assert_eq!(owners.len(), 3, "each node owns some: {owners:?}");

        let proposals = groups.iter().flat_map(|(number, replicas)| {
            let owner = replicas.iter().find(|r| owns(r)).expect("owned");
            (0..20).map(move |n| {
                let text = format!("group {number}, line {n}");
                owner.group.propose(EntryKind::Decisions, text.into(), default_deadline())
            })
        });
        for done in futures::future::join_all(proposals).await {
            done.expect("applied");
        }

        until("all have everything", || groups.values().flatten().all(|r| r.ledger.len() == 20))
            .await;
        for (number, replicas) in &groups {
            let lines = replicas[0].ledger.lines();
            assert!(lines.keys().all(|line| line.starts_with(&format!("group {number},"))));
            assert!(replicas.iter().all(|r| r.ledger.lines() == lines));
        }

        let peers: Vec<_> =
            world.nodes.values().flat_map(|n| n.transport.figures().peers).collect();
        assert!(
            peers.iter().all(|peer| peer.connects == 1),
            "one stream for all groups: {peers:?}"
        );
        let messages: u64 = peers.iter().map(|peer| peer.messages_sent).sum();
        let frames: u64 = peers.iter().map(|peer| peer.frames_sent).sum();
        assert!(messages < frames, "frames go together: {peers:?}");
    });
}
