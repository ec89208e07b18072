//! The same entries produce the same state, and a decision applies only to the state that it was
//! made on.

use crate::{Both, Owner, WAY, log, take};
use bytes::Bytes;
use sojourn_engine::shard::decision::Decision;
use sojourn_engine::shard::replica::awake::NEW_MAX;
use sojourn_engine::shard::replica::customer::{Slot, pack};
use sojourn_engine::shard::replica::state::{Lookup, ShardState, Verdict, idle_before};
use sojourn_journey::data::identifier::customer_hash;
use std::time::Duration;
use tokio::time::Instant;

#[test]
fn replicas_that_applied_the_same_entries_have_the_same_hash() {
    let mut owner = ShardState::default();
    let mut follower = ShardState::default();
    // An idle cutoff in the future packs every bucket.
    let always = Instant::now() + Duration::from_secs(3_600);
    for (index, decision) in (1..).zip(log(5)) {
        let bytes = decision.encode();
        let applied = Verdict::Applied { index, sub: 0 };
        assert_eq!(take(&mut owner, index, &decision, &bytes), applied);
        // The follower sees only the encoded decisions, and keeps every bucket packed.
        let read = Decision::decode(&bytes).expect("what was written can be read");
        assert_eq!(take(&mut follower, index, &read, &bytes), applied);
        follower.pack_idle(always, usize::MAX);
        follower.rest();
        assert_eq!(owner.hash(), follower.hash(), "after entry {index}");
        assert_eq!(owner.counters, follower.counters, "after entry {index}");
    }
    assert_eq!((owner.customers, owner.ignored), (5, 0));
    assert_ne!(owner.hash(), ShardState::default().hash());
}

#[test]
fn every_replica_ignores_a_decision_made_on_a_different_state() {
    let mut owner = Owner::new(1);
    let begun: Vec<Decision> = WAY[..2].iter().map(|kind| owner.decide(kind)).collect();
    let next = owner.decide("bank.A_PREACCEPTED");
    // A former owner, which has not seen `next`, decides on the same state.
    let mut before = Owner::new(1);
    before.epoch = 99;
    for kind in &WAY[..2] {
        before.decide(kind);
    }
    before.last = begun.last().map(|d| d.id);
    let rival = before.decide("bank.A_DECLINED");
    assert_eq!(next.previous, rival.previous);

    let mut state = ShardState::default();
    for (index, decision) in (1..).zip(&begun) {
        take(&mut state, index, decision, &decision.encode());
    }
    let applied = take(&mut state, 3, &next, &next.encode());
    assert_eq!(applied, Verdict::Applied { index: 3, sub: 0 });
    let counters = state.counters.clone();
    let waiting = state.waiting.bytes();
    for (index, late) in [(4, &rival), (5, &next), (6, &begun[0])] {
        let verdict = take(&mut state, index, late, &late.encode());
        assert_eq!(verdict, Verdict::Ignored, "entry {index}");
    }
    assert_eq!(state.ignored, 3);
    assert_eq!(state.counters, counters);
    assert_eq!(state.waiting.bytes(), waiting, "no history of what did not happen");
    let key = &owner.customer.key;
    let hash = customer_hash("default", key);
    let customer = state
        .customer(hash, "default", key)
        .expect("the state can be read")
        .expect("the customer is known");
    assert_eq!(customer.last, Some(next.id));

    // A decision with a nonexistent predecessor does not create a customer.
    let mut stranger = Owner::new(2);
    stranger.decide(WAY[0]);
    let orphan = stranger.decide(WAY[1]);
    assert_eq!(take(&mut state, 7, &orphan, &orphan.encode()), Verdict::Ignored);
    assert_eq!((state.customers, state.buckets.len()), (1, 1));
}

/// The packed customers of a hash that are in memory.
fn packed(state: &ShardState, hash: u64) -> Bytes {
    match state.look(hash).expect("the state can be read") {
        Lookup::Here(bucket) => pack(&bucket).into(),
        Lookup::Evicted { .. } | Lookup::Nobody => panic!("they are not in memory"),
    }
}

#[test]
fn an_evicted_customer_is_reloaded_only_with_the_same_state() {
    let mut both = Both::default();
    let mut owner = Owner::new(1);
    both.take(&owner.decide(WAY[0]));
    // A customer with an active execution is never evicted.
    assert_eq!(both.take(&owner.leave()), Verdict::Applied { index: 2, sub: 0 });
    assert_eq!(both.owner.evicted, 0);
    both.take(&owner.decide("bank.A_DECLINED"));
    let early = packed(&both.owner, owner.hash());
    both.take(&owner.decide(WAY[1]));
    assert_eq!(both.take(&owner.leave()), Verdict::Applied { index: 5, sub: 0 });
    assert_eq!(both.owner.evicted, 1);
    assert!(matches!(both.owner.buckets.get(&owner.hash()), Some(Slot::Evicted(..))));
    let left = both.owner.waiting.evicted_of(owner.hash()).expect("history has them");

    let last = owner.last;
    let back = owner.decide(WAY[3]);
    for returned in [None, Some(early)] {
        let wrong = Decision { returned, ..back.clone() };
        assert_eq!(both.take(&wrong), Verdict::Ignored);
    }
    assert_eq!(both.owner.evicted, 1);
    let right = Decision { returned: Some(Bytes::copy_from_slice(&left)), ..back };
    assert_eq!(right.previous, last);
    assert_eq!(both.take(&right), Verdict::Applied { index: 8, sub: 0 });
    assert_eq!((both.owner.evicted, both.owner.customers, both.owner.ignored), (0, 1, 2));
    assert!(both.owner.waiting.evicted_of(owner.hash()).is_none());
    let customer = both
        .owner
        .customer(owner.hash(), "default", &owner.customer.key)
        .expect("it can be read")
        .expect("they are back");
    assert_eq!((customer.last, customer.recent.len()), (Some(right.id), 4));
    assert_eq!(customer.customer.runs.len(), 1);
    // Applying the same decision again has no effect.
    assert_eq!(both.take(&right), Verdict::Ignored);
}

#[test]
fn replaying_the_log_does_not_duplicate_stored_history() {
    let mut owner = Owner::new(1);
    let mut state = ShardState { history_up_to: 2, ..ShardState::default() };
    for (index, waits) in [(1, false), (2, false), (3, true)] {
        let decision = owner.decide(WAY[index as usize - 1]);
        take(&mut state, index, &decision, &decision.encode());
        assert_eq!(state.waiting.bytes() > 0, waits, "entry {index}");
    }
}

#[test]
fn a_flood_of_new_customers_is_packed_sooner_than_customers_who_return() {
    let mut owners: Vec<Owner> = (0..NEW_MAX + 20).map(Owner::new).collect();
    let mut state = ShardState::default();
    let mut index = 0;
    let never = idle_before(Instant::now());
    for (kind, awake) in [(WAY[0], NEW_MAX), (WAY[1], NEW_MAX + 20)] {
        for owner in &mut owners {
            let decision = owner.decide(kind);
            index += 1;
            take(&mut state, index, &decision, &decision.encode());
            state.pack_idle(never, 2);
        }
        let slots = state.buckets.iter().map(|(_, slot)| slot);
        assert_eq!(slots.filter(|s| matches!(s, Slot::Awake(_))).count(), awake);
    }
    assert_eq!(state.ignored, 0);
    state.rest();
    let mut slots = state.buckets.iter();
    assert!(slots.all(|(_, slot)| matches!(slot, Slot::Packed(_))));
}
