//! An account's list of members. It holds hashes instead of identifiers, so erasing a member
//! rewrites none of the account's history.

use crate::limits;
use std::sync::Arc;

/// How many departures a list remembers, so that a delayed notice cannot bring a member back.
const MAX_REMEMBERED_DEPARTURES: usize = 200;

/// Names a record without revealing its key. The engine computes it, as a `RecordId`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RecordHash(pub u128);

/// What an account knows about one person's membership under one of its IDs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberEntry {
    /// The member's customer key, as of their last notice.
    pub member: RecordHash,
    /// The `account_id` under which they joined. A merged account has several.
    pub account: RecordHash,
    /// Empty if they have no role.
    pub role: String,
    /// Orders the notices about this membership.
    pub version: i64,
    pub status: MemberStatus,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberStatus {
    Listed,
    /// The person has joined, and is listed as soon as the account has room.
    Waiting,
    Left,
}

impl MemberEntry {
    /// The entry that removes this one. A departure wins over other entries of its version.
    pub fn departure(&self) -> MemberEntry {
        MemberEntry { role: String::new(), status: MemberStatus::Left, ..*self }
    }

    fn key(&self) -> (RecordHash, RecordHash) {
        (self.member, self.account)
    }

    fn replaces(&self, known: &MemberEntry) -> bool {
        let rank = |entry: &MemberEntry| (entry.version, entry.status == MemberStatus::Left);
        rank(self) > rank(known)
    }
}

/// An account's entries, sorted by member and then by account ID.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberList(Option<Arc<Vec<MemberEntry>>>);

impl MemberList {
    pub fn from_entries(mut entries: Vec<MemberEntry>) -> MemberList {
        entries.sort_by_key(MemberEntry::key);
        MemberList((!entries.is_empty()).then(|| Arc::new(entries)))
    }

    /// All entries, including departures.
    pub fn entries(&self) -> &[MemberEntry] {
        self.0.as_deref().map(Vec::as_slice).unwrap_or_default()
    }

    /// The members. Someone who joined under two IDs of a merged account has two adjacent entries.
    pub fn listed(&self) -> impl Iterator<Item = &MemberEntry> {
        self.entries().iter().filter(|entry| entry.status == MemberStatus::Listed)
    }

    /// How many people have joined but are not listed, because the account is full. The count stops
    /// at [`limits::MAX_MEMBERS_PER_ACCOUNT`].
    pub fn waiting_count(&self) -> usize {
        self.entries().iter().filter(|entry| entry.status == MemberStatus::Waiting).count()
    }

    pub fn get(&self, member: RecordHash, account: RecordHash) -> Option<&MemberEntry> {
        let entries = self.entries();
        entries.get(entries.binary_search_by_key(&(member, account), MemberEntry::key).ok()?)
    }

    pub fn is_listed(&self, member: RecordHash, account: RecordHash) -> bool {
        self.get(member, account).is_some_and(|entry| entry.status == MemberStatus::Listed)
    }

    /// The entries to store for a notice, which are none if it is repeated or out of date. `former`
    /// has the departures of records that were merged into the member's, who takes their place.
    pub fn entries_for_notice(
        &self,
        mut entry: MemberEntry,
        mut former: Vec<MemberEntry>,
    ) -> Vec<MemberEntry> {
        let has_place = former
            .iter()
            .chain([&entry])
            .any(|stated| self.is_listed(stated.member, stated.account));
        if has_place && entry.status == MemberStatus::Waiting {
            entry.status = MemberStatus::Listed;
        }

        former.push(entry);
        former.retain(|stated| {
            self.get(stated.member, stated.account).is_none_or(|known| stated.replaces(known))
        });
        former
    }

    /// Stores entries, gives any free places to those who have waited longest, and drops the
    /// entries that exceed the limits.
    pub fn update(&mut self, changed: &[MemberEntry]) {
        let entries = Arc::make_mut(self.0.get_or_insert_default());
        for entry in changed {
            match entries.binary_search_by_key(&entry.key(), MemberEntry::key) {
                Ok(index) => entries[index] = entry.clone(),
                Err(index) => entries.insert(index, entry.clone()),
            }
        }

        let mut waiting = indexes_with_status(entries, MemberStatus::Waiting);
        let mut departures = indexes_with_status(entries, MemberStatus::Left);
        let listed_count = entries.len() - waiting.len() - departures.len();
        let free_places = limits::MAX_MEMBERS_PER_ACCOUNT.saturating_sub(listed_count);
        for index in take_oldest(entries, &mut waiting, free_places) {
            entries[index].status = MemberStatus::Listed;
        }

        take_oldest(entries, &mut waiting, limits::MAX_MEMBERS_PER_ACCOUNT);
        let excess = departures.len().saturating_sub(MAX_REMEMBERED_DEPARTURES);
        let forgotten = take_oldest(entries, &mut departures, excess);
        let mut dropped = [waiting, forgotten].concat();
        dropped.sort_unstable();
        for index in dropped.into_iter().rev() {
            entries.remove(index);
        }
        self.0.take_if(|entries| entries.is_empty());
    }

    /// Adds the list of an account that is merged into this one.
    pub(crate) fn absorb(&mut self, other: &MemberList) {
        if !other.entries().is_empty() {
            self.update(other.entries());
        }
    }

    /// Removes and returns the entries of those who joined under one of `accounts`.
    pub fn split_off(&mut self, accounts: &[RecordHash]) -> MemberList {
        let entries = self.entries().iter().cloned();
        let (removed, kept): (Vec<_>, Vec<_>) =
            entries.partition(|entry| accounts.contains(&entry.account));
        *self = MemberList::from_entries(kept);
        self.update(&[]);

        let mut removed = MemberList::from_entries(removed);
        removed.update(&[]);
        removed
    }
}

fn indexes_with_status(entries: &[MemberEntry], status: MemberStatus) -> Vec<usize> {
    (0..entries.len()).filter(|index| entries[*index].status == status).collect()
}

/// Removes and returns the `count` indexes whose entries have the lowest versions.
fn take_oldest(entries: &[MemberEntry], indexes: &mut Vec<usize>, count: usize) -> Vec<usize> {
    if (1..indexes.len()).contains(&count) {
        indexes.select_nth_unstable_by_key(count, |index| (entries[*index].version, *index));
    }
    let count = count.min(indexes.len());
    indexes.drain(..count).collect()
}
