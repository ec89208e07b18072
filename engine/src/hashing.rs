//! Fast hash tables, and cryptographic hashes of lists of texts.

use foldhash::fast::RandomState;
use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest, Sha256};

/// For the hot path of signal processing, where the standard hasher would cost more than the
/// lookup.
pub type HashMap<K, V> = std::collections::HashMap<K, V, RandomState>;
pub(crate) type HashSet<K> = std::collections::HashSet<K, RandomState>;

/// The SHA-256 of a list of texts. Each is preceded by its length, so no two lists hash alike.
pub(crate) fn digest(parts: &[&str]) -> [u8; 32] {
    let mut hasher = Sha256::new();
    for part in parts {
        hasher.update((part.len() as u64).to_le_bytes());
        hasher.update(part.as_bytes());
    }
    hasher.finalize().into()
}

/// The HMAC-SHA256 of `words` under the cluster's key.
pub fn keyed_hash(key: &[u8], words: &[&str]) -> [u8; 32] {
    // HMAC accepts keys of any length.
    let Ok(mut mac) = Hmac::<Sha256>::new_from_slice(key) else {
        return [0; 32];
    };
    for word in words {
        mac.update(&(word.len() as u64).to_le_bytes());
        mac.update(word.as_bytes());
    }
    mac.finalize().into_bytes().into()
}
