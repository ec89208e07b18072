//! Simulates the catalog's reservations, which enforce limits on journey entries such as `per_day`.

use parking_lot::Mutex;
use sojourn_cluster::runtime::Rng;
use sojourn_proto::stored::EntryReservation;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The IDs of the granted reservations, by journey and counter.
#[derive(Default)]
pub struct EntryReservations(Mutex<BTreeMap<(String, String), BTreeSet<u64>>>);

impl EntryReservations {
    /// Reserves an entry if the limit allows it, and returns whether the ticket holds a
    /// reservation. Until the faults end (`is_calm`), one call in ten fails as if its response were
    /// lost, even if the reservation was made.
    pub async fn reserve(&self, wanted: EntryReservation, is_calm: bool) -> Result<bool, String> {
        tokio::time::sleep(Duration::from_millis(Rng.draw() % 20)).await;
        let mut all = self.0.lock();
        let tickets = all.entry((wanted.journey, wanted.counter)).or_default();
        if tickets.len() < wanted.at_most as usize {
            tickets.insert(wanted.ticket);
        }
        if !is_calm && Rng.draw().is_multiple_of(10) {
            Err("the outcome is unknown".to_owned())
        } else {
            Ok(tickets.contains(&wanted.ticket))
        }
    }
}
