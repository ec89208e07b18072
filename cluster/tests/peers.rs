//! Replication and leadership, tested with real sockets and files.

use crate::common::{default_deadline, until};
use crate::harness::*;
use sojourn_cluster::transport::Transport;
use sojourn_cluster::{ProposeError, Role, TransferError};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

#[test]
fn proposals_reach_every_replica() {
    run_with_cluster(async |world| {
        *world = TestCluster::with_three_voters().await;
        let owner = world.owner().await;

        let lines: Vec<String> = (0..200).map(|n| format!("line {n}")).collect();
        let proposals =
            lines.iter().map(|line| world.node(owner).try_propose_text(line, default_deadline()));
        for proposed in futures::future::join_all(proposals).await {
            proposed.expect("applied");
        }

        // Larger than the size limit of a batch.
        let large = "x".repeat(3 << 20);
        world.propose_text(&large).await;

        world.wait_for_agreement().await;
        assert_eq!(world.node(1).ledger.len(), 201);
        for id in 1..=3 {
            let members = world.node(id).group.members();
            assert_eq!(members.voters, BTreeSet::from([1, 2, 3]));
            assert!(members.learners.is_empty() && !members.changing);
        }

        let owner = world.owner().await;
        let at = world.node(owner).group.read_index(default_deadline()).await;
        assert!(at.is_ok(), "{at:?}");
        for other in (1..=3).filter(|id| *id != owner) {
            let refused = world.node(other).try_propose_text("not here", default_deadline()).await;
            assert_eq!(refused, Err(ProposeError::NotOwner { leader: Some(owner) }));
        }

        let figures = world.node(owner).transport.figures();
        assert_eq!(figures.strangers, 0);
        for peer in figures.peers {
            assert!(peer.up && peer.connects == 1, "{peer:?}");
            assert!(peer.frames_sent >= peer.messages_sent, "{peer:?}");
        }
    });
}

#[test]
fn a_killed_owner_is_replaced_without_losing_acknowledged_entries() {
    run_with_cluster(async |world| {
        *world = TestCluster::with_three_voters().await;
        let mut acknowledged = BTreeMap::new();
        let mut unknown = Vec::new();
        let mut refused = Vec::new();
        let mut last_term = 0;

        for round in 0..3 {
            let owner = world.owner().await;
            let term_now = term(world.node(owner)).expect("it owns");
            assert!(term_now > last_term, "each ownership has a term of its own");
            last_term = term_now;

            // Each writer keeps proposing until a proposal fails.
            let mut writers = tokio::task::JoinSet::new();
            let (tell, mut acknowledgements) = tokio::sync::mpsc::unbounded_channel();
            for writer in 0..16 {
                let group = world.node(owner).group.clone();
                let tell = tell.clone();
                writers.spawn(async move {
                    for n in 0.. {
                        let text = format!("{round}/{writer}/{n}");
                        let kind = sojourn_cluster::EntryKind::Decisions;
                        match group.propose(kind, text.clone().into(), default_deadline()).await {
                            Ok(done) => tell.send((text, done.at)).expect("the test listens"),
                            Err(error) => return (text, error),
                        }
                    }
                    unreachable!("it ends with an error")
                });
            }

            for _ in 0..100 {
                let (text, at) = acknowledgements.recv().await.expect("writers live");
                acknowledged.insert(text, at);
            }

            world.kill(owner).await;
            drop(tell);
            for (text, error) in writers.join_all().await {
                match error {
                    // Submitted to Raft before the kill.
                    ProposeError::Unknown { .. } => unknown.push(text),
                    // These errors guarantee that the entry is in no log.
                    ProposeError::NotOwner { .. } | ProposeError::Closed { .. } => {
                        refused.push(text);
                    }
                    error => panic!("{text}: {error}"),
                }
            }
            while let Some((text, at)) = acknowledgements.recv().await {
                acknowledged.insert(text, at);
            }

            let after = format!("after {round}");
            let done = world.propose_text(&after).await;
            acknowledged.insert(after, done.at);

            world.restart(owner).await;
            world.wait_for_agreement().await;
            for node in world.nodes.values() {
                for (text, at) in &acknowledged {
                    let line = node.ledger.get(text);
                    assert_eq!(line.map(|l| (l.times, l.first)), Some((1, *at)), "{text}");
                }
            }
        }

        assert!(unknown.len() >= 16, "each writer had one in flight");
        for text in &refused {
            assert_eq!(world.node(1).ledger.get(text), None);
        }
        for text in &unknown {
            let line = world.node(1).ledger.get(text);
            assert!(line.is_none_or(|l| l.times == 1), "{text}");
        }
    });
}

#[test]
fn leadership_transfers_only_to_an_eligible_voter_that_has_caught_up() {
    run_with_cluster(async |world| {
        *world = TestCluster::with_three_voters().await;
        let mut owner = world.owner().await;
        world.propose_text("before").await;

        for round in 0..4 {
            let target = owner % 3 + 1;
            let group = &world.node(owner).group;
            group.transfer_to(target, default_deadline()).await.expect("transferred");
            assert!(!world.node(owner).owns());
            assert_eq!(world.owner_among(|id| id == target).await, target);
            owner = target;
            world.propose_text(&format!("round {round}")).await;
        }

        // A transfer to the current owner does nothing.
        let group = &world.node(owner).group;
        group.transfer_to(owner, default_deadline()).await.expect("it has it");

        let stranger = group.transfer_to(9, default_deadline()).await.expect_err("no voter");
        assert!(stranger.to_string().contains("node 9 is not a voter"), "{stranger}");

        let other = owner % 3 + 1;
        let not_mine = world
            .node(other)
            .group
            .transfer_to(other, default_deadline())
            .await
            .expect_err("not the owner");
        assert!(not_mine.to_string().contains(&format!("node {owner} leads")), "{not_mine}");

        // A replica with gaps in its history declines to lead, so the owner stays.
        world.node(other).keeper.whole.store(false, std::sync::atomic::Ordering::Relaxed);
        let refused = group.transfer_to(other, default_deadline()).await.expect_err("cannot lead");
        assert!(refused.to_string().contains("its history is incomplete"), "{refused}");
        world.propose_text("still").await;

        // Proposals are still accepted while the transfer waits for a lagging target.
        world.wires.set_partitioned(owner, other, true);
        for n in 0..70 {
            world.propose_text(&format!("without it {n}")).await;
        }
        let until = Instant::now() + Duration::from_secs(2);
        let (late, beside) = tokio::join!(group.transfer_to(other, until), async {
            tokio::time::sleep(Duration::from_millis(200)).await;
            world.node(owner).try_propose_text("beside", until).await
        });
        let late = late.expect_err("it is not there");
        assert!(late.to_string().contains("entries behind"), "{late}");
        beside.expect("the group is not closed meanwhile");

        world.wires.set_partitioned(owner, other, false);
        assert_eq!(world.owner().await, owner);
        world.wait_for_agreement().await;
    });
}

#[test]
fn an_owner_in_a_minority_acknowledges_nothing_and_reads_nothing() {
    run_with_cluster(async |world| {
        *world = TestCluster::with_three_voters().await;
        let old = world.owner().await;
        world.propose_text("before").await;

        let others: Vec<u64> = (1..=3).filter(|id| *id != old).collect();
        for other in &others {
            world.wires.set_partitioned(old, *other, true);
        }
        let cut_off = &world.node(old).group;
        let soon_over = Instant::now() + Duration::from_secs(3);
        let (wrote, read) = tokio::join!(
            world.node(old).try_propose_text("in the minority", soon_over),
            cut_off.read_index(soon_over)
        );
        assert!(matches!(wrote, Err(ProposeError::Unknown { .. })), "{wrote:?}");
        assert!(
            matches!(
                read,
                Err(ProposeError::Unknown { .. } | ProposeError::NotOwner { leader: None })
            ),
            "{read:?}"
        );

        let new = world.owner_among(|id| id != old).await;
        let done = world
            .node(new)
            .try_propose_text("in the majority", default_deadline())
            .await
            .expect("applied");
        assert_eq!(world.node(old).ledger.get("in the majority"), None);

        for other in &others {
            world.wires.set_partitioned(old, *other, false);
        }
        world.wait_for_agreement().await;
        let line = world.node(old).ledger.get("in the majority");
        assert_eq!(line.map(|l| l.first), Some(done.at));

        // The outcome was unknown, so the entry may have been applied, but at most once.
        let ghost = world.node(old).ledger.get("in the minority");
        assert!(ghost.is_none_or(|l| l.times == 1));
    });
}

#[test]
fn a_follower_that_restarts_unseats_no_owner() {
    run_with_cluster(async |world| {
        *world = TestCluster::with_three_voters().await;
        let owner = world.owner().await;
        let led = term(world.node(owner));
        for round in 0..4 {
            let follower = (owner + round % 2) % 3 + 1;
            world.kill(follower).await;
            world.propose_text(&format!("without {follower}, round {round}")).await;
            world.restart(follower).await;
            world.wait_for_agreement().await;
            world.wait_until_settled().await;
            assert_eq!((world.owner().await, term(world.node(owner))), (owner, led));
        }
    });
}

#[test]
fn a_large_entry_on_a_slow_wire_is_sent_once() {
    run_with_cluster(async |world| {
        *world = TestCluster::with_three_voters().await;
        let owner = world.owner().await;
        let led = term(world.node(owner));
        let sent = || {
            let figures = world.node(owner).transport.figures();
            figures.peers.iter().map(|p| p.bytes_sent).sum::<u64>()
        };
        let before = sent();
        // One follower takes 200 ms, and the other takes longer than openraft waits for an append.
        let delayed = owner % 3 + 1;
        world.wires.set_blocked(owner, delayed, true);
        world.wires.rate.store(20 << 20, std::sync::atomic::Ordering::Relaxed);
        let large = "x".repeat(4 << 20);
        world.node(owner).try_propose_text(&large, default_deadline()).await.expect("applied");
        tokio::time::sleep(Duration::from_millis(900)).await;
        world.wires.set_blocked(owner, delayed, false);
        world.wait_for_agreement().await;
        let once = sent() - before;
        assert!(once < 2 * (5 << 20), "{once} bytes for two followers");
        let leads = world.owner().await;
        assert_eq!((leads, term(world.node(leads))), (owner, led));
    });
}

#[test]
fn an_owner_without_a_majority_steps_down_until_the_majority_returns() {
    run_with_cluster(async |world| {
        *world = TestCluster::with_three_voters().await;
        let owner = world.owner().await;
        world.propose_text("before").await;
        let mut role = world.node(owner).group.role();
        let Role::Owner { epoch, .. } = *role.borrow() else {
            panic!("it owns");
        };

        for other in (1..=3).filter(|id| *id != owner) {
            world.kill(other).await;
        }
        let lost = role.wait_for(|r| matches!(r, Role::Follower { leader: None }));
        let lost = tokio::time::timeout_at(default_deadline(), lost).await.expect("in time");
        drop(lost.expect("it lives"));

        let refused =
            world.node(owner).try_propose_text("nobody hears it", default_deadline()).await;
        assert_eq!(refused, Err(ProposeError::NotOwner { leader: None }));
        let read = world.node(owner).group.read_index(default_deadline()).await;
        assert_eq!(read, Err(ProposeError::NotOwner { leader: None }));

        for other in (1..=3).filter(|id| *id != owner) {
            world.restart(other).await;
        }
        world.propose_text("after").await;
        if let Role::Owner { epoch: later, .. } = *world.node(owner).group.role().borrow() {
            assert!(later > epoch, "each time of owning has an epoch of its own");
        }
        world.wait_for_agreement().await;
        assert!(world.node(owner).ledger.get("nobody hears it").is_none());
    });
}

#[test]
#[ignore = "slow"]
fn a_replica_whose_history_has_gaps_votes_and_does_not_lead() {
    run_with_cluster(async |world| {
        *world = TestCluster::with_three_voters().await;
        let owner = world.owner().await;
        world.propose_text("before").await;
        world.wait_for_agreement().await;
        let gaps = owner % 3 + 1;
        let heir = gaps % 3 + 1;
        let node = world.node(gaps);
        node.keeper.whole.store(false, std::sync::atomic::Ordering::Relaxed);
        // The history's completeness is checked once a second.
        until("it is known", || !node.group.may_campaign()).await;
        world.kill(owner).await;
        // With the owner gone, `heir` can win only if the replica with incomplete history votes for
        // it.
        assert_eq!(world.owner().await, heir);
        world.propose_text("after").await;
        let node = world.node(gaps);
        node.keeper.whole.store(true, std::sync::atomic::Ordering::Relaxed);
        until("it is whole again", || node.group.may_campaign()).await;
        world.restart(owner).await;
        world.wait_for_agreement().await;
    });
}

#[test]
fn a_restarted_node_listens_before_it_stands_for_election() {
    run_with_cluster(async |world| {
        *world = TestCluster::with_three_voters().await;
        let owner = world.owner().await;
        let others: Vec<_> = (1..=3).filter(|id| *id != owner).collect();
        let back = others[0];
        world.kill(back).await;
        for other in (1..=3).filter(|id| *id != back) {
            world.wires.set_partitioned(back, other, true);
        }
        world.restart(back).await;
        let group = world.node(back).group.clone();
        let before = world.node(owner).group.term();
        assert!(!group.may_campaign(), "it has heard of no leader");
        // Give the node time to stop listening, and to conclude that the owner is gone.
        tokio::time::sleep(Duration::from_secs(3)).await;
        assert!(!group.may_campaign(), "it has compared its log with nobody's");
        drop(group);
        for other in (1..=3).filter(|id| *id != back) {
            world.wires.set_partitioned(back, other, false);
        }
        world.propose_text("the owner stays").await;
        world.wait_for_agreement().await;
        assert_eq!(world.node(back).group.term(), before, "it stood alone");

        let owner = world.owner().await;
        let back = (1..=3).find(|id| *id != owner).expect("three nodes");
        let before = term(world.node(owner)).expect("it owns");
        world.kill(back).await;
        world.restart(back).await;
        until("it has heard of the owner", || world.node(back).group.may_campaign()).await;
        world.propose_text("nothing happened").await;
        world.wait_for_agreement().await;
        assert_eq!(term(world.node(owner)), Some(before), "it was unseated");
    });
}

#[test]
#[ignore = "slow"]
fn leadership_transfers_among_five_voters() {
    run_with_cluster(async |world| {
        for id in 1..=5 {
            world.start(id, Participation::Voter(vec![1, 2, 3, 4, 5])).await;
        }
        world.wait_until_settled().await;
        transfer_leadership_three_times(world).await;
    });
}

/// Voters can end up with the same election rank in the catalog's group, after nodes have been
/// added and removed.
#[test]
#[ignore = "slow"]
fn leadership_transfers_among_five_voters_that_share_the_last_rank() {
    run_with_cluster(async |world| {
        world.start(1, Participation::Voter(vec![1])).await;
        world.wait_until_settled().await;
        let group = world.node(1).group.clone();
        for id in 2..=5 {
            world.start(id, Participation::Joins(4)).await;
            group.add_learner(id, default_deadline()).await.expect("added");
            group.wait_until_caught_up(id, default_deadline()).await.expect("it catches up");
        }
        let all = (1..=5).collect();
        group.change_voters(all, default_deadline()).await.expect("changed");
        transfer_leadership_three_times(world).await;
    });
}

async fn transfer_leadership_three_times(world: &mut TestCluster) {
    let mut owner = world.owner().await;
    world.propose_text("before").await;
    for round in 0..3 {
        let target = owner % 5 + 1;
        // A transfer pauses heartbeats, so on a slow machine another voter may time out and win
        // instead. Retry if so.
        while owner != target {
            let group = &world.node(owner).group;
            match group.transfer_to(target, default_deadline()).await {
                Ok(()) => {
                    assert_eq!(world.owner_among(|id| id == target).await, target);
                    owner = target;
                }
                Err(TransferError::Elsewhere { leader }) => {
                    owner = world.owner_among(|id| id == leader).await;
                }
                Err(error) => panic!("{error}"),
            }
        }
        world.propose_text(&format!("round {round}")).await;
    }
    world.wait_for_agreement().await;
}

#[test]
fn all_three_nodes_recover_from_their_logs_after_a_restart() {
    run_with_cluster(async |world| {
        *world = TestCluster::with_three_voters().await;
        for n in 0..20 {
            world.propose_text(&format!("line {n}")).await;
        }
        for id in 1..=3 {
            world.kill(id).await;
        }
        for id in 1..=3 {
            world.restart(id).await;
        }
        world.propose_text("after").await;
        world.wait_for_agreement().await;
        assert_eq!(world.node(1).ledger.len(), 21);
        // Restart one node gracefully.
        let owner = world.owner().await;
        world.node(owner).host.as_ref().expect("open").close().await;
        world.kill(owner).await;
        world.propose_text("without it").await;
        world.restart(owner).await;
        world.wait_for_agreement().await;
    });
}

#[test]
#[ignore = "slow"]
fn one_way_partitions_lose_no_acknowledged_entries() {
    run_with_cluster(async |world| {
        *world = TestCluster::with_three_voters().await;
        let owner = world.owner().await;
        world.propose_text("before").await;
        let deaf = owner % 3 + 1;
        let epoch = world.node(owner).group.role().borrow().clone();

        // A node that can send but not receive must not unseat an owner that has a majority.
        for other in (1..=3).filter(|id| *id != deaf) {
            world.wires.set_blocked(other, deaf, true);
        }
        for n in 0..20 {
            world
                .node(owner)
                .try_propose_text(&format!("deaf {n}"), default_deadline())
                .await
                .expect("applied by the other two");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        assert_eq!(*world.node(owner).group.role().borrow(), epoch);

        for other in (1..=3).filter(|id| *id != deaf) {
            world.wires.set_blocked(other, deaf, false);
        }
        world.wait_for_agreement().await;

        // Now no other node hears the owner, but it hears them.
        let owner = world.owner().await;
        for other in (1..=3).filter(|id| *id != owner) {
            world.wires.set_blocked(owner, other, true);
        }
        let deadline = Instant::now() + Duration::from_secs(3);
        let mute = world.node(owner).try_propose_text("mute", deadline).await;
        assert!(mute.is_err(), "{mute:?}");

        let new = world.owner_among(|id| id != owner).await;
        world.node(new).try_propose_text("heard", default_deadline()).await.expect("applied");

        for other in (1..=3).filter(|id| *id != owner) {
            world.wires.set_blocked(owner, other, false);
        }
        world.wait_for_agreement().await;
        let role = world.node(owner).group.role();
        let is_owner = matches!(&*role.borrow(), Role::Owner { .. });
        assert!(!is_owner || world.owner().await == owner);
        until("heard everywhere", || world.nodes.values().all(|n| n.ledger.get("heard").is_some()))
            .await;
    });
}
