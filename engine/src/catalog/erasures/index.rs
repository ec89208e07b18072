//! A secondary index that finds erasure IDs without decoding the receipts. Terms are indexed by
//! hash, so callers must check each result for collisions.

use crate::catalog::packed::PackedMap;
use sojourn_proto::stored::Erasure;

/// The length of an index key's prefix: one byte for the kind of term and eight for its value. The
/// erasure's ID follows.
const PREFIX_BYTES: usize = 9;
/// Sorts after every ID, because UTF-8 never contains this byte.
pub(super) const AFTER_ALL_IDS: &[u8] = &[0xff];

/// A property by which erasures are indexed.
#[derive(Clone, Copy)]
pub(super) enum IndexTerm<'a> {
    Workspace(&'a str),
    Request(&'a str),
    Record(&'a str),
    Address(&'a str),
    /// A record that a retention batch is about to erase.
    Candidate(&'a str),
    /// Backups made at this time or later leave the erasure unchanged.
    BackedUpFrom(i64),
}

impl IndexTerm<'_> {
    fn key(self, id: &[u8]) -> Vec<u8> {
        let hash = |text: &str| xxhash_rust::xxh3::xxh3_64(text.as_bytes());
        let (kind, number) = match self {
            IndexTerm::Workspace(name) => (0, hash(name)),
            IndexTerm::Request(id) => (1, hash(id)),
            IndexTerm::Record(id) => (2, hash(id)),
            IndexTerm::Address(hashed) => (3, hash(hashed)),
            IndexTerm::Candidate(id) => (4, hash(id)),
            IndexTerm::BackedUpFrom(time) => (u8::MAX, time.max(0).cast_unsigned()),
        };
        [&[kind][..], &number.to_be_bytes(), id].concat()
    }
}

fn keys(erasure: &Erasure) -> impl Iterator<Item = Vec<u8>> {
    let awaits_backup =
        erasure.erased_at <= 0 || erasure.locations.iter().any(|l| l.recorded_at == 0);
    let backed_up_from = if awaits_backup { i64::MAX } else { erasure.erased_at };
    let terms = [
        IndexTerm::Workspace(&erasure.workspace),
        IndexTerm::Request(&erasure.request_id),
        IndexTerm::BackedUpFrom(backed_up_from),
    ];
    let records = erasure.records.iter().map(|id| IndexTerm::Record(id));
    let addresses = erasure.addresses.iter().map(|hashed| IndexTerm::Address(hashed));
    let terms = terms.into_iter().chain(records).chain(addresses);
    let candidates = erasure.candidates.iter().flat_map(|one| &one.records);
    terms
        .chain(candidates.map(|id| IndexTerm::Candidate(id)))
        .map(|term| term.key(erasure.id.as_bytes()))
}

#[derive(Clone, Debug, Default)]
pub(super) struct Index(PackedMap);

impl Index {
    pub fn insert(&mut self, erasure: &Erasure) {
        for key in keys(erasure) {
            self.0.insert(&key, &[]);
        }
    }

    pub fn remove(&mut self, erasure: &Erasure) {
        for key in keys(erasure) {
            self.0.remove(&key);
        }
    }

    /// The IDs under a term, from `newest` backwards.
    pub fn find<'a>(
        &'a self,
        term: IndexTerm<'_>,
        newest: &[u8],
    ) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        let last = term.key(newest);
        let keys = self.0.descending(&last);
        keys.map_while(move |(key, _)| key.strip_prefix(&last[..PREFIX_BYTES]))
    }

    /// The IDs of the erasures that a backup made at this time may change.
    pub fn affected_by_backup(&self, at: i64) -> impl Iterator<Item = &[u8]> {
        let keys = self.0.ascending(&IndexTerm::BackedUpFrom(at).key(&[]));
        keys.map(|(key, _)| &key[PREFIX_BYTES..])
    }
}
