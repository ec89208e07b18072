//! Saves the progress of scans for audience members. A scan can outlast the coordinator's request,
//! so the next request continues it.
//!
//! Progress is kept only in the owner's memory, so a new owner starts from the beginning.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// A scan that no attempt has used for this long is out of date, and starts again.
const STALE_AFTER: Duration = Duration::from_secs(300);

/// The scans of the batches that are being listed, by batch number.
#[derive(Default)]
pub struct Listings(Mutex<BTreeMap<u64, SharedListing>>);

/// One batch's scan. It has its own lock, which is held while scanning.
type SharedListing = Arc<Mutex<Option<Listing>>>;

struct Listing {
    /// The revision of the audience.
    revision: u64,
    /// The hashes of the members' records so far, in order.
    records: Vec<u64>,
    /// The hash at which to continue; `None` at the end of the shard.
    next: Option<u64>,
    used: Instant,
}

impl Listings {
    /// Continues a batch's scan, and returns the members' record hashes once it is complete. `scan`
    /// appends the members from a given hash onwards, and returns the hash at which to continue. A
    /// complete scan is kept, because the coordinator asks again if another shard has not finished.
    pub(crate) fn advance(
        &self,
        batch: u64,
        revision: u64,
        scan: impl FnOnce(u64, &mut Vec<u64>) -> Result<Option<u64>, String>,
    ) -> Result<Option<Vec<u64>>, String> {
        let shared = self.0.lock().entry(batch).or_default().clone();
        let mut slot = shared.lock();
        slot.take_if(|old| old.revision != revision || old.used.elapsed() > STALE_AFTER);
        let listing = slot.get_or_insert_with(|| Listing {
            revision,
            records: Vec::new(),
            next: Some(0),
            used: Instant::now(),
        });
        if let Some(from) = listing.next {
            let mut found = Vec::new();
            listing.next = scan(from, &mut found)?;
            listing.records.append(&mut found);
        }
        listing.used = Instant::now();
        Ok(listing.next.is_none().then(|| listing.records.clone()))
    }

    /// Drops the scans of the batches that are no longer being listed.
    pub(crate) fn retain(&self, is_listing: impl Fn(u64) -> bool) {
        self.0.lock().retain(|batch, _| is_listing(*batch));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Makes an attempt that has time for two of a shard's five records.
    fn attempt(listings: &Listings, revision: u64) -> Option<Vec<u64>> {
        let scan = |from: u64, found: &mut Vec<u64>| {
            found.extend((from..5).take(2));
            Ok(Some(from + 2).filter(|next| *next < 5))
        };
        listings.advance(1, revision, scan).unwrap()
    }

    #[test]
    fn a_batch_listing_scan_resumes_across_attempts_and_failures() {
        let listings = Listings::default();
        assert_eq!(attempt(&listings, 7), None);
        let failed = listings.advance(1, 7, |from, found| {
            found.push(from);
            Err("unreadable".to_owned())
        });
        assert_eq!(failed, Err("unreadable".to_owned()));
        assert_eq!(attempt(&listings, 7), None);
        for _ in 0..2 {
            assert_eq!(attempt(&listings, 7), Some(vec![0, 1, 2, 3, 4]));
        }
    }

    #[test]
    fn a_batch_listing_scan_restarts_after_an_edit_or_a_pause() {
        let listings = Listings::default();
        let attempts = |revision| (1..9).find(|_| attempt(&listings, revision).is_some());
        assert_eq!(attempts(7), Some(3));
        assert_eq!(attempts(8), Some(3));
        listings.retain(|batch| batch == 1);
        assert_eq!(attempts(8), Some(1));
        listings.retain(|_| false);
        assert_eq!(attempts(8), Some(3));
    }
}
