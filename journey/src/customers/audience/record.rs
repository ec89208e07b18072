//! The part of a customer's record that belongs to audiences and date entries.

use super::{QuietChange, Tally};
use crate::data::time::Time;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The hash of an audience's name, which records store in its place. A workspace's audiences have
/// different keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AudienceKey(pub u32);

impl AudienceKey {
    pub fn from_name(name: &str) -> AudienceKey {
        AudienceKey(xxhash_rust::xxh3::xxh3_64(name.as_bytes()) as u32)
    }
}

/// A customer's state in an audience that they are in, have just left or will join.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Membership {
    pub key: AudienceKey,
    /// Whether the condition held when the record was last updated.
    pub member: bool,
    /// The value of `member` that was last announced to journeys. A notice is pending while the two
    /// differ.
    pub announced: bool,
    /// When `member` last changed or, if it never has, when this entry was made.
    pub since: Time,
    /// When `member` will next change through the passing of time alone.
    pub next: Option<Time>,
    /// Why journeys were or were not notified of the last change.
    pub cause: ChangeCause,
}

impl Membership {
    pub(super) fn non_member(key: AudienceKey, since: Time) -> Membership {
        Membership {
            key,
            member: false,
            announced: false,
            since,
            next: None,
            cause: ChangeCause::Live,
        }
    }

    /// Records a change. Journeys will be notified only if its cause is [`ChangeCause::Live`].
    pub(super) fn change(&mut self, member: bool, cause: ChangeCause, at: Time) {
        self.member = member;
        self.cause = cause;
        self.since = at;
        if cause != ChangeCause::Live {
            self.announced = member;
        }
    }

    /// Whether journeys have yet to be notified of the last change.
    pub fn has_pending_notice(&self) -> bool {
        self.member != self.announced
    }
}

/// Why journeys were or were not notified of a membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeCause {
    /// A live signal or the passing of time caused the change, so it is announced.
    Live,
    /// No journey was listening.
    Unheard,
    /// The membership was recomputed because the audience was saved, or after a restore, an upgrade
    /// or a clock repair.
    Definition,
    /// Imported history or a signal more than a day old caused the change.
    Past,
    /// A manual or backfilled merge, or an unlink, caused the change.
    Merge,
    /// The notice was dropped for being too late.
    Late,
    /// The change was announced, but a journey refused the entry.
    Refused,
}

/// The state of one date entry rule for one customer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ArmedDate {
    pub key: u32,
    /// When the rule fires next.
    pub next: Option<Time>,
    /// The day of the last occurrence that fired, without the rule's offset, as midnight in UTC.
    pub fired: Option<Time>,
    /// `next` on the customer's wall clock, encoded as UTC. It identifies the occurrence if their
    /// time zone changes. Set from feature level 10, if the rule reads the customer's zone.
    pub local: Option<Time>,
    /// A hash of the rule's schedule, which finds the rule again if an edit changes its key. Set
    /// from feature level 10.
    pub schedule: Option<u64>,
}

/// The contents of [`Memberships`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MembershipRecord {
    /// The [fingerprint](super::Audiences::fingerprint) of the audience and date definitions last
    /// applied to this record.
    pub definitions: u64,
    /// The catalog position of the newest definition that has been applied to this record.
    pub position: u64,
    /// When the record last changed.
    pub at: Time,
    /// When the customer was first seen; `None` until their first evaluation.
    pub known_since: Option<Time>,
    /// The memberships, in key order.
    pub entries: Vec<Membership>,
    /// The tallies for `happened`, `count` and `sum`, in key order. Empty tallies are omitted.
    pub tallies: Vec<Tally>,
    /// The result of `subscribed` for each topic that an audience names.
    pub subscriptions: BTreeMap<String, bool>,
    /// When each date entry rule last fired for this customer, and when it fires next.
    pub dates: Vec<ArmedDate>,
    /// The joins and leaves during a run of which journeys got no notice. Stored from feature level
    /// 10.
    pub quiet_changes: Vec<QuietChange>,
    /// Whether `quiet_changes` includes the joins, which are not recorded below feature level 11.
    /// Until this is set, every settled leave is from before that level.
    pub tracks_joins: bool,
    /// When the next membership change, notice, quiet change or date entry is due.
    pub due: Option<Time>,
    /// How many of the customer's notices and dates have been dropped for being too late.
    pub dropped: u32,
}

/// A customer's audience memberships, tallies and scheduled date entries. Cloning is cheap, and the
/// default does not allocate.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Memberships(Option<Arc<MembershipRecord>>);

static EMPTY: MembershipRecord = MembershipRecord {
    definitions: 0,
    position: 0,
    at: Time(0),
    known_since: None,
    entries: Vec::new(),
    tallies: Vec::new(),
    subscriptions: BTreeMap::new(),
    dates: Vec::new(),
    quiet_changes: Vec::new(),
    tracks_joins: false,
    due: None,
    dropped: 0,
};

impl From<MembershipRecord> for Memberships {
    fn from(record: MembershipRecord) -> Memberships {
        Memberships((record != EMPTY).then(|| Arc::new(record)))
    }
}

impl Memberships {
    pub fn record(&self) -> &MembershipRecord {
        self.0.as_deref().unwrap_or(&EMPTY)
    }

    pub(super) fn edit(&mut self) -> &mut MembershipRecord {
        Arc::make_mut(self.0.get_or_insert_default())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Whether the customer is in an audience at `now`, allowing for a change that is due but has
    /// not been recorded yet.
    pub fn is_member(&self, key: AudienceKey, now: Time) -> bool {
        self.get(key)
            .is_some_and(|entry| entry.member != entry.next.is_some_and(|next| next <= now))
    }

    pub fn get(&self, key: AudienceKey) -> Option<&Membership> {
        let entries = self.entries();
        let place = entries.binary_search_by_key(&key, |entry| entry.key);
        place.ok().map(|place| &entries[place])
    }

    /// All entries, in key order.
    pub fn entries(&self) -> &[Membership] {
        &self.record().entries
    }

    /// The audiences in which the customer is recorded as a member, ignoring changes that are due
    /// but not yet applied.
    pub fn recorded_audiences(&self) -> impl Iterator<Item = AudienceKey> {
        self.entries().iter().filter(|entry| entry.member).map(|entry| entry.key)
    }

    pub fn dates(&self) -> &[ArmedDate] {
        &self.record().dates
    }

    /// When the next membership change, notice, quiet change or date entry is due.
    pub fn due(&self) -> Option<Time> {
        self.record().due
    }

    pub(super) fn tally(&self, key: u64) -> Option<&Tally> {
        let tallies = &self.record().tallies;
        let place = tallies.binary_search_by_key(&key, |tally| tally.key);
        place.ok().map(|place| &tallies[place])
    }
}

impl MembershipRecord {
    /// Returns the tally for `key`, creating it if necessary.
    pub(super) fn tally_mut(&mut self, key: u64) -> &mut Tally {
        let found = self.tallies.binary_search_by_key(&key, |tally| tally.key);
        let place = found.unwrap_or_else(|place| {
            self.tallies.insert(place, Tally::new(key));
            place
        });
        &mut self.tallies[place]
    }

    /// Stores an entry. It is removed instead if the customer is not a member, has no notice
    /// pending and is not due to join.
    pub(super) fn store(&mut self, entry: Membership) {
        let is_needed = entry.member || entry.announced || entry.next.is_some();
        let place = self.entries.binary_search_by_key(&entry.key, |e| e.key);
        match (place, is_needed) {
            (Ok(place), true) => self.entries[place] = entry,
            (Ok(place), false) => {
                self.entries.remove(place);
            }
            (Err(place), true) => self.entries.insert(place, entry),
            (Err(_), false) => {}
        }
    }

    /// Whether two records are equal apart from `definitions`, `position`, `at` and `known_since`.
    pub(super) fn has_same_contents(&self, other: &MembershipRecord) -> bool {
        self.entries == other.entries
            && self.tallies == other.tallies
            && self.subscriptions == other.subscriptions
            && self.dates == other.dates
            && self.quiet_changes == other.quiet_changes
            && self.due == other.due
            && self.dropped == other.dropped
    }
}
