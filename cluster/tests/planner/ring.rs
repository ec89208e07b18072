//! The planner follows the ring, and balances as well as release 0.3.0 did, with no more movement.

use super::{check_plan_invariants, expect_plan, loads, node, nodes, shards};
use sojourn_cluster::NodeId;
use sojourn_cluster::layout::Layout;
use sojourn_cluster::planner::{PlanNode, Standing};
use sojourn_cluster::ring::{Ring, RingNode, VIRTUAL_NODES};

/// The layouts that the planner of 0.3.0 produced for [`memberships`]. Each paragraph starts with
/// the number of shards and the pattern of zones. Each further line is a layout, with a word per
/// shard and one of [`DIGITS`] per voter.
const RELEASED_LAYOUTS: &str = include_str!("layouts-0.3.0.txt");
const DIGITS: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// The active nodes of a cluster that grows from 1 to 64, shrinks to 1 in a scattered order, and
/// then changes in leaps.
fn memberships() -> impl Iterator<Item = Vec<NodeId>> {
    let first = |count| (1..=count).collect::<Vec<NodeId>>();
    let shrinking = (2..=64).map(|from| (from..=64).map(|n| n * 27 % 64 + 1).collect());
    let leaps = [3, 6, 12, 24, 64, 32, 9, 5].map(first);
    (1..=64).map(first).chain(shrinking).chain(leaps)
}

/// Every recorded change: the layout before it, the nodes, and the layout that 0.3.0 planned.
fn released_changes() -> Vec<(Layout, Vec<PlanNode>, Layout)> {
    let mut changes = Vec::new();
    for cluster in RELEASED_LAYOUTS.split("\n\n") {
        let mut lines = cluster.lines();
        let (count, zones) = lines.next().unwrap().split_once(' ').unwrap();
        let mut before = Layout::single_node(count.parse().unwrap(), 1).unwrap();
        for active in memberships() {
            let id = |digit: char| DIGITS.find(digit).unwrap() as NodeId + 1;
            let words = lines.next().unwrap().split(' ');
            let after =
                Layout::new(1, words.map(|word| word.chars().map(id).collect()).collect()).unwrap();
            let all = (1..=64).map(|id| {
                let standing =
                    if active.contains(&id) { Standing::Active } else { Standing::Draining };
                node(id, &zones[id as usize % zones.len()..][..1], standing)
            });
            changes.push((before, all.collect(), after.clone()));
            before = after;
        }
    }
    changes
}

/// For replicas and for owners: how many moved, and the gap between the fullest node and the
/// emptiest.
fn costs(before: &Layout, nodes: &[PlanNode], after: &Layout) -> [[usize; 2]; 2] {
    let copied = |shard| {
        after.voters(shard).iter().filter(move |voter| !before.voters(shard).contains(voter))
    };
    let transferred = shards(after).filter(|shard| before.owner(*shard) != after.owner(*shard));
    let [held, owned] =
        loads(after, nodes).map(|load| load.values().max().unwrap() - load.values().min().unwrap());
    [[shards(after).flat_map(copied).count(), held], [transferred.count(), owned]]
}

#[test]
fn an_upgrade_moves_no_shard() {
    for (_, nodes, layout) in released_changes() {
        assert_eq!(expect_plan(&layout, &nodes).moves, []);
    }
}

#[test]
fn balance_and_movement_are_no_worse_than_in_0_3_0() {
    let mut owners = [0; 2];
    let mut released_owners = [0; 2];
    for (n, (before, nodes, released)) in released_changes().iter().enumerate() {
        let plan = expect_plan(before, nodes);
        check_plan_invariants(before, nodes, &plan, nodes.iter().all(|node| node.zone == "a"))
            .unwrap();
        let now = costs(before, nodes, &plan.target);
        let then = costs(before, nodes, released);
        for measure in 0..2 {
            assert!(
                now[0][measure] <= then[0][measure],
                "change {n}: {now:?}, previously {then:?}"
            );
            owners[measure] += now[1][measure];
            released_owners[measure] += then[1][measure];
        }
    }
    // An owner must be one of the replicas, so equally good choices of replicas can favour either
    // planner in one change. In total, no more owners move, and their balance is no worse.
    assert!(
        owners[0] <= released_owners[0] && owners[1] <= released_owners[1],
        "{owners:?}, previously {released_owners:?}"
    );
}

fn ring(nodes: &[PlanNode]) -> Ring {
    let on_ring = |node: &PlanNode| RingNode { id: node.id, zone: node.zone.clone() };
    Ring::new(&nodes.iter().map(on_ring).collect::<Vec<_>>(), VIRTUAL_NODES)
}

#[test]
fn a_shard_goes_to_the_first_node_of_each_zone_in_ring_order() {
    for count in 3..=64 {
        let mut all: Vec<_> =
            (1..=count).map(|id| node(id, &format!("z{}", id % 3), Standing::Active)).collect();
        let ring = ring(&all);
        let before = Layout::single_node(1, 99).unwrap();
        all.push(node(99, "z0", Standing::Draining));
        let shard = sojourn_cluster::ShardId(0);
        let mut expected = ring.order(shard);
        let mut zones = std::collections::BTreeSet::new();
        expected.retain(|id| zones.insert(id % 3));

        assert_eq!(expect_plan(&before, &all).target.voters(shard), expected);
        assert_eq!(ring.propose(1, 3), [expected]);
    }
}

#[test]
fn a_node_is_skipped_only_when_it_has_its_share() {
    for count in [4, 7, 16] {
        let mut all = nodes(count);
        let ring = ring(&all);
        all.push(node(99, "z1", Standing::Draining));
        let layout = expect_plan(&Layout::single_node(256, 99).unwrap(), &all).target;
        // Nodes fill up only near the end, so most shards should get their first three nodes on the
        // ring. A planner that ignored the ring would match at most one shard in four.
        let on_first_three = shards(&layout).filter(|shard| {
            ring.order(*shard)[..3].iter().all(|node| layout.voters(*shard).contains(node))
        });
        let matches = on_first_three.count();
        assert!(matches > 256 * 2 / 3, "{matches} with {count} nodes");
    }
}
