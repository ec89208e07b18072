//! Checks the exact text that the cluster commands print.

use super::*;

fn node(id: u64, reachable: bool) -> v1::NodeStatus {
    v1::NodeStatus {
        info: Some(v1::NodeInfo {
            id,
            name: format!("host{id}"),
            state: v1::NodeState::Active.into(),
            ..Default::default()
        }),
        reachable,
        why: if reachable { "" } else { "no route" }.into(),
        owns: 1,
        replicas: 2,
        clock_offset_us: -1_500,
        ..Default::default()
    }
}

fn shard(number: u32, owner: u64, layout: &[u64], voters: &[u64]) -> v1::ShardStatus {
    let replicas = voters.iter().map(|node| v1::ReplicaStatus {
        node: *node,
        role: "follower".into(),
        history_whole: true,
        ..Default::default()
    });
    v1::ShardStatus {
        shard: number,
        owner,
        term: 7,
        layout: layout.to_vec(),
        voters: voters.to_vec(),
        replicas: replicas.collect(),
        ..Default::default()
    }
}

fn healthy_status() -> v1::ClusterStatus {
    v1::ClusterStatus {
        problems: Vec::new(),
        last_backup: None,
        continuous_backup: None,
        restored: None,
        feature_level: 99,
        upgrade_pending: false,
        cluster: "c1".into(),
        node: 2,
        at: 1_795_348_803_000_000,
        catalog_owner: 1,
        catalog_voters: vec![1, 2],
        catalog_position: 1_234,
        layout: 3,
        nodes: vec![node(1, true), node(2, true)],
        shards: vec![shard(0, 1, &[1, 2], &[2, 1]), shard(1, 2, &[1, 2], &[1, 2])],
        change: None,
    }
}

#[test]
fn the_status_of_a_healthy_cluster_lists_its_nodes_and_no_problems() {
    let expected = [
        "cluster c1 as node 2 (host2) sees it, 2026-11-22T12:00:03Z",
        "layout 3; the catalog is owned by node 1 (host1), at 1,234, voters 1, 2",
        "",
        "node  name   zone  state   owns  replicas  clock ms  reachable",
        "   1  host1  -     active     1         2      -1.5  yes",
        "   2  host2  -     active     1         2      -1.5  yes",
        "",
        "2 shards, all well",
        "feature level 99",
    ];
    assert_eq!(format_status(&healthy_status()), expected.join("\n"));
}

#[test]
fn the_status_shows_every_problem_of_a_shard() {
    let mut status = healthy_status();
    let mut closed = shard(0, 1, &[1, 2], &[1, 2]);
    closed.replicas[1].role = "closed".into();
    closed.replicas[1].why = "damaged".into();
    let mut lost = shard(0, 1, &[1, 2], &[1, 2]);
    lost.replicas.pop();
    let cases = [
        (shard(0, 1, &[1, 2], &[1, 2]), true, None),
        (shard(0, 0, &[1, 2], &[1, 2]), true, Some("without owner")),
        (shard(0, 1, &[1, 2], &[1]), true, Some("voters are 1, the layout says 1, 2")),
        (closed, true, Some("under-replicated, 1 of 2 (closed on node 2 (host2): damaged)")),
        (lost.clone(), false, Some("under-replicated, 1 of 2 (node 2 (host2) is not reachable)")),
        (lost, true, Some("under-replicated, 1 of 2 (node 2 (host2) does not report a replica)")),
    ];
    for (shard, reachable, expected) in cases {
        status.nodes[1].reachable = reachable;
        let expected: Vec<&str> = expected.into_iter().collect();
        assert_eq!(shard_problems(&status, &shard), expected, "{shard:?}");
    }
}

#[test]
fn a_plan_shows_its_moves_in_order_and_node_loads_before_and_after() {
    let load = |node, owns, replicas| v1::NodeLoad { node, owns, replicas };
    let with_moves = v1::PlanResponse {
        layout: 4,
        moves: vec![v1::Move { shard: 9, add: vec![3], remove: vec![1], voters: vec![3, 2] }],
        before: vec![load(1, 1, 2), load(2, 1, 2)],
        after: vec![load(2, 1, 2), load(3, 1, 2)],
        node: 2,
        notes: vec!["fewer".into()],
    };
    let expected = [
        "moves to layout 4, in this order, as node 2 (host2) sees it: 1",
        "shard  gets  gives up  voters afterwards",
        "    9  3     1         3, 2",
        "",
        "node  name   owns  afterwards  replicas  afterwards",
        "   1  host1     1           0         2           0",
        "   2  host2     1           1         2           2",
        "   3  -         0           1         0           2",
        "",
        "Note: fewer",
    ];
    assert_eq!(
        describe_plan(&with_moves, &NodeNames::from_status(&healthy_status())),
        expected.join("\n")
    );
    let empty = v1::PlanResponse { node: 2, ..Default::default() };
    assert_eq!(
        describe_plan(&empty, &NodeNames::from_status(&healthy_status())),
        "nothing to do, as node 2 (host2) sees it"
    );
}

#[test]
fn verification_distinguishes_differing_replicas_from_unresponsive_ones() {
    let hash = |node, hash: &str| v1::ReplicaHash {
        node,
        hash: hash.into(),
        why: if hash.is_empty() { "no answer" } else { "" }.into(),
    };
    let shard = |number, equal, replicas| v1::ShardVerdict {
        shard: number,
        at: Some(v1::Position { shard: number, index: 5 }),
        replicas,
        equal,
        sums_problem: String::new(),
    };

    let answer = v1::VerifyResponse {
        shards: vec![
            shard(0, true, vec![hash(1, "aa"), hash(2, "aa")]),
            shard(1, false, vec![hash(1, "aa"), hash(2, "bb")]),
            shard(2, false, vec![hash(1, "aa"), hash(2, "")]),
        ],
        equal: false,
    };

    let expected = [
        "shard  position  verdict    node  name   hash",
        "    0         5  equal         1  host1  aa",
        "                               2  host2  aa",
        "    1         5  DIFFERENT     1  host1  aa",
        "                               2  host2  bb",
        "    2         5  NOT KNOWN     1  host1  aa",
        "                               2  host2  none: no answer",
    ];
    assert_eq!(
        replica_hash_table(&answer, &NodeNames::from_status(&healthy_status())).to_string(),
        expected.join("\n")
    );
    assert_eq!(
        verification_summary(&answer),
        "NOT equal: of 3 shards, 1 differ and 1 have replicas that did not respond"
    );

    let sums_problem = "the sums differ".to_owned();
    let wrong = v1::ShardVerdict { sums_problem, ..shard(4, false, vec![hash(1, "aa")]) };
    let answer = v1::VerifyResponse { shards: vec![wrong], equal: false };
    let table = replica_hash_table(&answer, &NodeNames::from_status(&healthy_status()));
    assert!(table.to_string().contains("WRONG SUMS"));
    assert!(verification_summary(&answer).ends_with("did not respond\nshard 4: the sums differ"));
}

#[test]
fn a_status_diff_lists_only_the_changes() {
    let old = healthy_status();
    assert_eq!(describe_status_changes(&old, &old), Vec::<String>::new());

    let mut new = healthy_status();
    new.nodes[0].reachable = false;
    new.nodes[0].why = "no route".into();
    new.catalog_owner = 2;
    new.shards[0].owner = 0;
    new.shards[0].replicas.retain(|r| r.node == 2);
    new.nodes.push(node(3, true));
    new.change = Some(v1::Change {
        id: "x".into(),
        state: v1::ChangeState::Running.into(),
        moves: 4,
        moved: 1,
        steps: vec![v1::StepStatus { shard: 1, step: "catch up".into(), ..Default::default() }],
        ..Default::default()
    });

    let expected = [
        "the catalog is owned by node 2 (host2)",
        "node 1 (host1) reachable: no: no route",
        "node 3 (host3) is active",
        "shard 0 is now owned by no node, previously by node 1 (host1) (term 7)",
        "shard 0: under-replicated, 1 of 2 (node 1 (host1) is not reachable)",
        "change x running: 1 of 4 moves done; shard 1: catch up",
    ];
    assert_eq!(describe_status_changes(&old, &new), expected);

    let expected = [
        "the catalog is owned by node 1 (host1)",
        "node 1 (host1) reachable: yes",
        "node 3 (host3) is no longer in the catalog",
        "shard 0 is now owned by node 1 (host1), previously by no node (term 7)",
        "shard 0 is healthy",
    ];
    assert_eq!(describe_status_changes(&new, &healthy_status()), expected);
}
