//! Generates names for unnamed cases.

use super::event::{Attribute, Value};
use sha2::{Digest as _, Sha256};
use std::collections::HashMap;

/// Names a case by hashing its attributes and first event, so that it gets the same name in every
/// export. Further cases with the same hash get a numeric suffix.
#[derive(Default)]
pub(super) struct CaseNameGenerator {
    /// How often each hash has occurred, by its first eight bytes.
    hash_counts: HashMap<u64, u32>,
}

impl CaseNameGenerator {
    /// Generates a name from the attributes of the `case` and of its `first` event.
    pub fn name(&mut self, case: &[Attribute], first: &[Attribute]) -> String {
        let mut hash = Sha256::new();
        for attributes in [case, first] {
            hash.update((attributes.len() as u64).to_be_bytes());
            for Attribute { key, value } in attributes {
                let Value { text, .. } = value;
                for part in [key, text] {
                    hash.update((part.len() as u64).to_be_bytes());
                    hash.update(part);
                }
            }
        }
        let hash = hash.finalize();
        let begin = hash.iter().take(8).fold(0, |all, byte| all << 8 | u64::from(*byte));
        let count = self.hash_counts.entry(begin).or_default();
        *count += 1;
        let name = format!("unnamed-{}", hex::encode(&hash[..12]));
        match count {
            1 => name,
            _ => format!("{name}-{count}"),
        }
    }
}
