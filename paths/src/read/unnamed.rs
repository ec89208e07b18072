//! Generates names for unnamed cases.

use super::event::{Attribute, Value};
use sha2::{Digest as _, Sha256};
use std::collections::HashMap;

/// Makes a name of what a case begins with: the same case has the same name in another export, and two that begin alike get
/// two names.
#[derive(Default)]
pub(super) struct Unnamed {
    /// How often each name was made, by its first digits.
    made: HashMap<u64, u32>,
}

impl Unnamed {
    /// `case`: its attributes; `first`: those of its first event.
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
        let begin = hash
            .iter()
            .take(8)
            .fold(0, |all, byte| all << 8 | u64::from(*byte));
        let count = self.made.entry(begin).or_default();
        *count += 1;
        let name = format!("unnamed-{}", hex::encode(&hash[..12]));
        match count {
            1 => name,
            _ => format!("{name}-{count}"),
        }
    }
}
