//! The buckets that the owner has unpacked to decide on, kept so that apply need not unpack them
//! again.
//!
//! Their slots stay packed or evicted, because packing them again could change the bytes of an
//! earlier release, and so this replica's hash. A bucket is reused only for the same bytes, so this
//! cache never affects the replicated state.

use crate::convert::Unreadable;
use crate::hashing::HashMap;
use crate::shard::replica::customer::{Bucket, unpack};
use std::sync::Arc;

/// The cache starts again when it has this many buckets.
const MAX_CACHED_BUCKETS: usize = 2_048;

/// Buckets by customer hash, with the bytes that they were unpacked from.
#[derive(Default)]
pub struct UnpackedCache(HashMap<u64, (Arc<[u8]>, Arc<Bucket>)>);

impl UnpackedCache {
    pub(crate) fn keep(&mut self, hash: u64, packed: Arc<[u8]>, bucket: Arc<Bucket>) {
        if self.0.len() >= MAX_CACHED_BUCKETS {
            self.0.clear();
        }
        self.0.insert(hash, (packed, bucket));
    }

    /// Unpacks a bucket, unless the cache has it.
    pub(crate) fn unpack(&self, hash: u64, packed: &[u8]) -> Result<Arc<Bucket>, Unreadable> {
        match self.0.get(&hash) {
            Some((known, bucket)) if std::ptr::eq(&**known, packed) || **known == *packed => {
                Ok(bucket.clone())
            }
            _ => unpack(packed).map(Arc::new),
        }
    }

    /// Like [`Self::unpack`], for a bucket that is about to change.
    pub(crate) fn take(&mut self, hash: u64, packed: &[u8]) -> Result<Arc<Bucket>, Unreadable> {
        let bucket = self.unpack(hash, packed);
        self.forget(hash);
        bucket
    }

    pub(crate) fn forget(&mut self, hash: u64) {
        self.0.remove(&hash);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shard::replica::customer::{CustomerState, pack};
    use sojourn_journey::customers::customer::Customer;
    use sojourn_journey::data::signal::Identifier;

    #[test]
    fn a_cached_bucket_is_reused_only_if_its_stored_bytes_are_unchanged() {
        let bucket = |first_index| {
            let customer = Customer::new(Identifier::new("id", "ann").unwrap());
            Arc::new(vec![CustomerState::new("shop".into(), customer, first_index)])
        };
        let kept = bucket(1);
        let other = bucket(2);
        let mut opened = UnpackedCache::default();
        opened.keep(7, pack(&kept).into(), kept.clone());
        assert_eq!(opened.unpack(7, &pack(&other)).unwrap(), other);
        assert!(Arc::ptr_eq(&opened.take(7, &pack(&kept)).unwrap(), &kept));
        assert_eq!(Arc::strong_count(&kept), 1);
    }
}
