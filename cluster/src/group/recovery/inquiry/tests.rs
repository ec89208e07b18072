//! Node 1 has restarted. Its peers are nodes 2 and 3.

use super::*;
use crate::wire::Presence;

const SECOND: Duration = Duration::from_secs(1);

/// An entry that node 1 appended as the leader of term 4.
fn entry(index: u64) -> Option<LogId> {
    Some(LogId::new(LeaderId::new(4, 1), index))
}

fn own_vote() -> Vote {
    Vote::new(4, 1)
}

fn follower(last: Option<LogId>) -> Presence {
    Presence {
        vote: Vote::new_committed(4, 1),
        last,
        leads: false,
        wants_election: true,
        cannot_stand: false,
        acknowledged: None,
        vote_condition: VoteCondition::LogReaches(None),
    }
}

fn inquiry() -> RecoveryInquiry {
    RecoveryInquiry::new(1, &BTreeSet::from([2, 3]))
}

/// Records a round of one second. A peer without an answer is down.
fn run_round(inquiry: &mut RecoveryInquiry, second: Option<Presence>, third: Option<Presence>) {
    let reply =
        |answer: Option<Presence>| answer.map_or(RollCallReply::Absent, RollCallReply::Present);
    let replies = [(2, reply(second)), (3, reply(third))];
    inquiry.record_roll_call_round(&replies, SECOND, &[BTreeSet::from([1, 2, 3])]);
}

#[test]
fn a_replica_that_is_behind_one_peer_votes_only_for_that_peer() {
    let mut inquiry = inquiry();
    for _ in 0..100 {
        run_round(&mut inquiry, Some(follower(entry(10))), Some(follower(entry(9))));
    }

    assert!(inquiry.vote_condition(2).is_met_by(entry(10)));
    assert!(!inquiry.vote_condition(3).is_met_by(entry(9)));
    assert!(!inquiry.is_complete(own_vote(), entry(9)));
    assert!(inquiry.is_complete(own_vote(), entry(10)));
}

#[test]
fn recovery_waits_five_seconds_for_a_peer_that_is_down() {
    let mut inquiry = inquiry();
    for _ in 0..5 {
        assert!(!inquiry.vote_condition(3).is_met_by(entry(9)));
        assert!(!inquiry.is_complete(own_vote(), entry(9)));
        run_round(&mut inquiry, None, Some(follower(entry(9))));
    }

    assert!(inquiry.vote_condition(3).is_met_by(entry(9)));
    assert!(inquiry.is_complete(own_vote(), entry(9)));
    assert_eq!(inquiry.timed_out_peers(entry(9)), [2]);
}

#[test]
fn a_replica_with_a_truncated_log_follows_a_leader_elected_without_the_absent_node() {
    let mut inquiry = RecoveryInquiry::new(1, &BTreeSet::from([2, 3, 4]));
    inquiry.disable_peer_timeout();
    run_round(&mut inquiry, Some(follower(entry(9))), Some(follower(entry(9))));
    assert_eq!(inquiry.peers_to_ask(entry(9)), [2, 3, 4]);

    let vote = Vote::new_committed(5, 2);
    assert!(!inquiry.may_follow_leader(vote.leader_id));

    let supporter = || Some(Presence { vote, ..follower(entry(9)) });
    run_round(&mut inquiry, supporter(), supporter());
    assert!(inquiry.may_follow_leader(vote.leader_id));
}

#[test]
fn a_replica_with_a_truncated_log_waits_until_an_absent_peer_returns() {
    let mut inquiry = inquiry();
    inquiry.disable_peer_timeout();
    for _ in 0..100 {
        run_round(&mut inquiry, None, Some(follower(entry(9))));
    }
    assert!(!inquiry.vote_condition(3).is_met_by(entry(9)));
    assert!(!inquiry.is_complete(own_vote(), entry(9)));

    run_round(&mut inquiry, Some(follower(entry(10))), Some(follower(entry(9))));
    assert!(inquiry.vote_condition(2).is_met_by(entry(10)));
    assert!(inquiry.is_complete(own_vote(), entry(10)));
}

#[test]
fn time_without_a_majority_does_not_count_towards_the_peer_timeout() {
    let mut inquiry = inquiry();
    for _ in 0..100 {
        run_round(&mut inquiry, None, None);
    }
    run_round(&mut inquiry, None, Some(follower(entry(9))));

    assert!(!inquiry.vote_condition(3).is_met_by(entry(9)));
    assert!(!inquiry.is_complete(own_vote(), entry(9)));
}

#[test]
fn a_peer_that_is_ahead_but_cannot_lead_does_not_block_the_group() {
    let mut inquiry = inquiry();
    for _ in 0..5 {
        let unable = Presence { cannot_stand: true, ..follower(entry(10)) };
        run_round(&mut inquiry, Some(unable), Some(follower(entry(9))));
    }

    assert!(inquiry.is_complete(own_vote(), entry(9)));
}

#[test]
fn a_peer_that_is_still_opening_is_waited_for_however_long_it_takes() {
    let mut inquiry = inquiry();
    let replies = [(2, RollCallReply::Opening), (3, RollCallReply::Present(follower(entry(9))))];
    for _ in 0..100 {
        inquiry.record_roll_call_round(&replies, SECOND, &[BTreeSet::from([1, 2, 3])]);
    }

    assert!(!inquiry.vote_condition(3).is_met_by(entry(9)));
    assert!(!inquiry.is_complete(own_vote(), entry(9)));
}

#[test]
fn a_recovering_replica_delays_following_a_leader_while_another_voter_is_unreachable() {
    let mut inquiry = inquiry();
    let vote = Vote::new_committed(5, 3);
    for _ in 0..5 {
        assert!(!inquiry.may_follow_leader(vote.leader_id));
        run_round(&mut inquiry, None, Some(Presence { vote, leads: true, ..follower(entry(10)) }));
    }

    assert!(inquiry.may_follow_leader(vote.leader_id));
}

#[test]
fn recovery_skips_a_silent_node_if_the_leader_has_a_majority_without_this_replica() {
    let mut inquiry = RecoveryInquiry::new(1, &BTreeSet::from([2, 3, 4]));
    let vote = Vote::new_committed(5, 3);
    let supporter = || RollCallReply::Present(Presence { vote, ..follower(entry(10)) });
    let replies = [(2, supporter()), (3, supporter()), (4, RollCallReply::Late)];
    inquiry.record_roll_call_round(&replies, SECOND, &[BTreeSet::from([1, 2, 3])]);

    assert!(!inquiry.is_complete(vote, entry(9)));
    assert!(inquiry.is_complete(vote, entry(10)));
}

#[test]
fn a_leader_whose_term_is_older_than_a_peers_vote_is_not_followed() {
    let mut inquiry = inquiry();
    let deposed = Vote::new_committed(5, 2);
    assert!(!inquiry.may_follow_leader(deposed.leader_id), "nobody has been asked yet");

    let second = Presence { vote: deposed, ..follower(entry(9)) };
    let third = Presence { vote: Vote::new(6, 3), ..follower(entry(9)) };
    run_round(&mut inquiry, Some(second), Some(third));

    assert!(!inquiry.may_follow_leader(deposed.leader_id));
    assert!(!inquiry.is_complete(own_vote(), entry(9)));
    assert!(inquiry.is_complete(Vote::new(6, 3), entry(9)));
}
