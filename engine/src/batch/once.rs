//! Sends a broadcast once per address. Each address is assigned to one listed record, and a record
//! enters only with the address that it was assigned. Its email then goes only to an assigned
//! address, so no merge or address change can add a copy.

use super::mark::MarkSubject;
use crate::catalog::WorkspaceView;
use crate::catalog::address::normalize;
use crate::catalog::broadcasts::email::template_name;
use crate::messages::recipients::email_address;
use sojourn_journey::customers::audience::Audience;
use sojourn_journey::customers::broadcast::{
    CHANGED_RECIPIENT_REASON, SHARED_ADDRESS_REASON, broadcast_of_journey, journey_name,
};
use sojourn_journey::customers::contact::reader::strip_display_name;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::execution::Execution;
use sojourn_proto::stored::{BatchAnswer, CatalogBroadcast};
use sojourn_proto::v1::BatchOutcome;
use std::collections::BTreeSet;
use xxhash_rust::xxh3::xxh3_64;

/// Set in the two flag bits of an [`address_hash`] if nobody may get the email at that address.
pub const BARRED_ADDRESS_FLAGS: u64 = 0b11;

/// The two flag bits of an [`address_hash`] if the member would get the email, but was never asked
/// for consent.
pub const NEVER_ASKED_FLAGS: u64 = 0b10;

/// Whether a broadcast goes to each address once.
pub fn is_once_per_address(broadcast: &CatalogBroadcast) -> bool {
    let content = broadcast.content.as_ref();
    content.is_some_and(|content| content.once_per_address)
}

/// The hash of a customer's email address, if it is valid. The two lowest bits are left free for
/// flags: a broadcast's review sets the lowest for members who would get no email.
pub fn address_hash(customer: &Customer) -> Option<u64> {
    email_address(customer).map(|address| xxh3_64(address.as_bytes()) << 2)
}

/// The [`MarkSubject`] of the batch mark for a customer's current address, if the broadcast goes to
/// each address once. The member who gets the email has it marked as done.
pub(crate) fn address_mark_subject(
    broadcast: &CatalogBroadcast,
    customer: &Customer,
) -> Option<MarkSubject> {
    let address = is_once_per_address(broadcast).then(|| address_hash(customer))??;
    Some(MarkSubject::from_hash(broadcast.batch, address))
}

/// Whether a recipient now has an address that none of their records was assigned.
///
/// The execution knows its own address. Marks add those of merged members, so losing a mark can
/// never cause a second copy.
pub(crate) fn has_unassigned_address(
    broadcast: &CatalogBroadcast,
    customer: &Customer,
    execution: &Execution,
) -> bool {
    let is_marked = |subject: MarkSubject| subject.outcome(customer) == Some(BatchOutcome::Done);
    if address_mark_subject(broadcast, customer).is_none_or(is_marked) {
        return false;
    }
    let entered = execution.entry_address();
    entered.and_then(|address| normalize(strip_display_name(address)).ok())
        != email_address(customer)
}

pub(super) fn has_entered(broadcast: &CatalogBroadcast, customer: &Customer) -> bool {
    let journey = journey_name(&broadcast.name);
    customer.runs.iter().any(|run| run.journey == journey)
        || customer.archived_execution(broadcast.batch, &journey).is_some()
}

/// Whether an audience selects people who missed or ignored an earlier email, and this customer
/// fails that condition or entered the broadcast that it names. Other customers with the same
/// address would otherwise seem to have missed the email.
pub(super) fn fails_follow_up_condition(
    space: &WorkspaceView,
    audience: &str,
    customer: &Customer,
    now: Time,
) -> bool {
    let Some(saved) = space.audiences.get(audience) else {
        return false;
    };
    saved.audience.rules_out_by_email(customer, now)
        || followed_up_broadcasts(space, &saved.audience).any(|one| has_entered(one, customer))
}

/// Whether [`fails_follow_up_condition`] can be true for anyone.
pub(super) fn is_follow_up(space: &WorkspaceView, audience: &str) -> bool {
    space.audiences.get(audience).is_some_and(|saved| {
        saved.audience.when.selects_missed_emails()
            || followed_up_broadcasts(space, &saved.audience).next().is_some()
    })
}

/// The broadcasts that an audience names, by their journey or their template, when it selects the
/// absence of a signal.
fn followed_up_broadcasts<'a>(
    space: &'a WorkspaceView,
    audience: &'a Audience,
) -> impl Iterator<Item = &'a CatalogBroadcast> {
    audience.when.literals_in_negated_measures().into_iter().flat_map(move |name| {
        let all = space.broadcasts.values().map(|one| &**one);
        all.filter(move |one| match broadcast_of_journey(name) {
            Some(name) => one.name == name,
            None => template_name(one) == name,
        })
    })
}

/// Encodes the assignment of an address to a record. The result never equals the record's hash, and
/// keeps only 31 bits of the address's hash.
fn encode_address_claim(record: u64, address: u64) -> u64 {
    record ^ ((address >> 32) | 1)
}

/// Assigns each address to one member, preferring a member who may get the email, and then one who
/// has subscribed. For each shard, returns the `claim` of every chosen member and the plain record hash of every other member.
pub fn assign_addresses(reviews: Vec<BatchAnswer>) -> Vec<Vec<u64>> {
    let mut choices = vec![Vec::new(); reviews.len()];
    let mut members: Vec<(u64, u64, usize)> = Vec::new();
    for (shard, review) in reviews.into_iter().enumerate() {
        let own = review.addresses.into_iter().zip(review.records);
        members.extend(own.map(|(address, record)| (address, record, shard)));
    }
    members
        .sort_unstable_by_key(|&(address, record, _)| (address >> 2, address & 1, address, record));
    for sharing in members.chunk_by(|a, b| a.0 >> 2 == b.0 >> 2) {
        let mut is_taken =
            sharing.iter().any(|one| one.0 & BARRED_ADDRESS_FLAGS == BARRED_ADDRESS_FLAGS);
        for &(address, record, shard) in
            sharing.iter().filter(|one| one.0 & BARRED_ADDRESS_FLAGS != BARRED_ADDRESS_FLAGS)
        {
            choices[shard].push(if is_taken {
                record
            } else {
                encode_address_claim(record, address)
            });
            is_taken = true;
        }
    }
    choices
}

/// The number of eligible members who get no email because another customer shares their address.
pub fn count_duplicates(mut addresses: Vec<u64>) -> usize {
    addresses.sort_unstable();
    let of_address = |sharing: &[u64]| {
        let reached = sharing.iter().filter(|one| **one & 1 == 0).count();
        reached.saturating_sub(usize::from(
            sharing.iter().all(|one| one & BARRED_ADDRESS_FLAGS != BARRED_ADDRESS_FLAGS),
        ))
    };
    addresses.chunk_by(|a, b| a >> 2 == b >> 2).map(of_address).sum()
}

/// The part of [`count_duplicates`] who have subscribed.
pub fn count_subscribed_duplicates(mut addresses: Vec<u64>) -> usize {
    addresses.retain(|one| one & BARRED_ADDRESS_FLAGS != NEVER_ASKED_FLAGS);
    count_duplicates(addresses)
}

/// Why a record must not enter the broadcast: another record was chosen for its address, or its
/// address has changed since.
pub(crate) fn address_exclusion_reason(
    choices: &BTreeSet<u64>,
    record: u64,
    address: u64,
) -> Option<&'static str> {
    if choices.contains(&record) {
        Some(SHARED_ADDRESS_REASON)
    } else {
        (!choices.contains(&encode_address_claim(record, address)))
            .then_some(CHANGED_RECIPIENT_REASON)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shared_address_goes_to_a_member_who_has_subscribed() {
        let [x, y] = [2u64, 4].map(|n| n << 32);
        let addresses = vec![x | NEVER_ASKED_FLAGS, x, x, y | 1, y | NEVER_ASKED_FLAGS];
        assert_eq!(count_duplicates(addresses.clone()), 2);
        assert_eq!(count_subscribed_duplicates(addresses.clone()), 1);

        let records = Vec::from_iter((1..=5u64).map(|n| n << 40));
        let review = BatchAnswer { addresses, records: records.clone(), ..BatchAnswer::default() };
        let choices = BTreeSet::from_iter(assign_addresses(vec![review]).concat());
        let skipped = Vec::from_iter(records.iter().map(|record| choices.contains(record)));
        assert_eq!(skipped, [true, false, true, true, false]);
    }

    #[test]
    fn only_one_customer_per_email_address_enters_a_broadcast() {
        let [x, y, new] = [2u64, 4, 6].map(|n| n << 32);
        let [excluded, chosen, other, unlisted] = [1u64, 2, 3, 4].map(|n| n << 40);
        let review = |addresses: Vec<u64>, records: Vec<u64>| BatchAnswer {
            addresses,
            records,
            ..BatchAnswer::default()
        };
        let shards = assign_addresses(vec![
            review(vec![x | 1, y], vec![excluded, other]),
            review(vec![x], vec![chosen]),
        ]);
        for (shard, record, address, expected) in [
            (1usize, chosen, x, None),
            (0, other, y, None),
            (0, excluded, x, Some(SHARED_ADDRESS_REASON)),
            (0, other, x, Some(CHANGED_RECIPIENT_REASON)),
            (0, other, new, Some(CHANGED_RECIPIENT_REASON)),
            (1, unlisted, x, Some(CHANGED_RECIPIENT_REASON)),
        ] {
            let choices = BTreeSet::from_iter(shards[shard].iter().copied());
            assert_eq!(address_exclusion_reason(&choices, record, address), expected);
        }
    }
}
