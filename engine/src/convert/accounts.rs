//! Converts memberships of accounts, and accounts' lists of members.

use super::value::{identifier_from_proto, identifier_to_proto};
use sojourn_journey::customers::accounts::AccountChange;
use sojourn_journey::customers::accounts::member_list::{MemberEntry, MemberStatus, RecordHash};
use sojourn_journey::customers::accounts::membership::{AccountMembership, Listing};
use sojourn_journey::data::member_of::MemberOf;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::{account_membership, member_entry};
use sojourn_proto::{stored, v1};

pub fn member_of_to_proto(entry: &MemberOf) -> v1::MemberOf {
    v1::MemberOf {
        account_id: entry.account_id.clone(),
        role: entry.role.clone().unwrap_or_default(),
        left: entry.left,
    }
}

/// Reads an entry of a stored signal, which has already been validated.
pub(super) fn member_of_from_stored(entry: v1::MemberOf) -> MemberOf {
    let role = Some(entry.role).filter(|role| !role.is_empty());
    MemberOf { account_id: entry.account_id, role, left: entry.left }
}

pub(crate) fn listing_to_proto(listing: Listing) -> account_membership::Listing {
    match listing {
        Listing::Owed => account_membership::Listing::Owed,
        Listing::Confirmed => account_membership::Listing::Confirmed,
        Listing::AccountFull => account_membership::Listing::AccountFull,
        Listing::AccountErased => account_membership::Listing::AccountErased,
    }
}

pub(crate) fn listing_from_proto(listing: account_membership::Listing) -> Listing {
    match listing {
        account_membership::Listing::Owed => Listing::Owed,
        account_membership::Listing::Confirmed => Listing::Confirmed,
        account_membership::Listing::AccountFull => Listing::AccountFull,
        account_membership::Listing::AccountErased => Listing::AccountErased,
    }
}

pub(super) fn membership_to_proto(membership: &AccountMembership) -> stored::AccountMembership {
    let former = membership.former.iter().map(|(key, version)| account_membership::Former {
        key: Some(identifier_to_proto(key)),
        version: *version,
    });
    stored::AccountMembership {
        account_id: membership.account_id.clone(),
        left: membership.left,
        occurred: membership.occurred.0,
        reported: membership.reported.map(|time| time.0),
        role: membership.role.clone(),
        role_occurred: membership.role_occurred.map(|time| time.0),
        version: membership.version,
        listing: listing_to_proto(membership.listing).into(),
        former: former.collect(),
    }
}

pub(super) fn membership_from_proto(from: stored::AccountMembership) -> AccountMembership {
    let listing = listing_from_proto(from.listing());
    let former = from
        .former
        .into_iter()
        .map(|former| (identifier_from_proto(former.key.unwrap_or_default()), former.version));
    AccountMembership {
        account_id: from.account_id,
        left: from.left,
        occurred: Time(from.occurred),
        reported: from.reported.map(Time),
        role: from.role,
        role_occurred: from.role_occurred.map(Time),
        version: from.version,
        listing,
        former: former.collect(),
    }
}

fn hash_to_proto(RecordHash(both): RecordHash) -> stored::RecordHash {
    stored::RecordHash { hash: (both >> 64) as u64, check: both as u64 }
}

fn hash_from_proto(from: Option<stored::RecordHash>) -> RecordHash {
    let from = from.unwrap_or_default();
    RecordHash((u128::from(from.hash) << 64) | u128::from(from.check))
}

pub(crate) fn member_to_proto(entry: &MemberEntry) -> stored::MemberEntry {
    let status = match entry.status {
        MemberStatus::Listed => member_entry::Status::Listed,
        MemberStatus::Waiting => member_entry::Status::Waiting,
        MemberStatus::Left => member_entry::Status::Left,
    };
    stored::MemberEntry {
        member: Some(hash_to_proto(entry.member)),
        account: Some(hash_to_proto(entry.account)),
        role: entry.role.clone(),
        version: entry.version,
        status: status.into(),
    }
}

pub(crate) fn member_from_proto(from: stored::MemberEntry) -> MemberEntry {
    let status = match from.status() {
        member_entry::Status::Listed => MemberStatus::Listed,
        member_entry::Status::Waiting => MemberStatus::Waiting,
        member_entry::Status::Left => MemberStatus::Left,
    };
    MemberEntry {
        member: hash_from_proto(from.member),
        account: hash_from_proto(from.account),
        role: from.role,
        version: from.version,
        status,
    }
}

pub(super) fn account_change_to_proto(change: &AccountChange) -> Box<stored::AccountChange> {
    Box::new(stored::AccountChange {
        member_of: change.member_of.iter().map(membership_to_proto).collect(),
        members: change.members.iter().map(member_to_proto).collect(),
    })
}

pub(super) fn account_change_from_proto(change: stored::AccountChange) -> Box<AccountChange> {
    Box::new(AccountChange {
        member_of: change.member_of.into_iter().map(membership_from_proto).collect(),
        members: change.members.into_iter().map(member_from_proto).collect(),
    })
}
