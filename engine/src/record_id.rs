//! Names a customer's record without revealing its key, as erasures and the consent log must.

use crate::hashing::digest;
use sojourn_journey::customers::accounts::member_list::RecordHash;
use sojourn_journey::data::identifier::customer_hash;
use sojourn_journey::data::signal::Identifier;
use sojourn_proto::v1;
use std::fmt;

/// Names a record without revealing its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RecordId {
    /// The customer hash, which determines the record's shard.
    pub hash: u64,
    /// A second hash, which tells apart records with the same customer hash.
    pub check: u64,
}

impl RecordId {
    /// The ID of the record with this key, which may be [anonymous](RecordId::anonymous_key).
    pub fn from_key(workspace: &str, key: &Identifier) -> RecordId {
        RecordId::from_anonymous_key(key).unwrap_or_else(|| {
            let digest = digest(&[workspace, &key.name, &key.value]);
            RecordId {
                hash: customer_hash(workspace, key),
                check: digest[..8].iter().fold(0, |n, b| n << 8 | u64::from(*b)),
            }
        })
    }

    /// Like [`RecordId::from_key`], for a key in its stored form.
    pub fn from_stored_key(workspace: &str, key: Option<&v1::Identifier>) -> RecordId {
        let key = crate::convert::value::identifier_from_proto(key.cloned().unwrap_or_default());
        RecordId::from_key(workspace, &key)
    }

    /// The inverse of [`RecordId::anonymous_key`]. Returns `None` for a real identifier.
    pub fn from_anonymous_key(key: &Identifier) -> Option<RecordId> {
        key.name.is_empty().then(|| RecordId::parse(&key.value))?
    }

    /// Parses the result of `to_string`.
    pub fn parse(text: &str) -> Option<RecordId> {
        let (hash, check) = text.split_at_checked(16)?;
        Some(RecordId {
            hash: u64::from_str_radix(hash, 16).ok()?,
            check: u64::from_str_radix(check, 16).ok()?,
        })
    }

    /// An *anonymous key*, which stands in for the record's real key after an erasure. Its name is
    /// empty, so it cannot clash with a real identifier.
    pub fn anonymous_key(self) -> Identifier {
        Identifier { name: String::new(), value: self.to_string() }
    }
}

impl From<RecordId> for RecordHash {
    fn from(id: RecordId) -> RecordHash {
        RecordHash((u128::from(id.hash) << 64) | u128::from(id.check))
    }
}

impl From<RecordHash> for RecordId {
    fn from(RecordHash(both): RecordHash) -> RecordId {
        RecordId { hash: (both >> 64) as u64, check: both as u64 }
    }
}

impl fmt::Display for RecordId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}{:016x}", self.hash, self.check)
    }
}

/// The customer hash of a key, which may be anonymous.
pub fn hash_of(workspace: &str, key: &Identifier) -> u64 {
    RecordId::from_anonymous_key(key).map_or_else(|| customer_hash(workspace, key), |id| id.hash)
}
