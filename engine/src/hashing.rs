//! Fast hash tables for the hot path of signal processing, where the standard hasher would cost
//! more than the lookup.

use foldhash::fast::RandomState;

pub type HashMap<K, V> = std::collections::HashMap<K, V, RandomState>;
pub(crate) type HashSet<K> = std::collections::HashSet<K, RandomState>;
