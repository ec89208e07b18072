//! Stands in for the catalog's reservations under entry caps.

use parking_lot::Mutex;
use sojourn_cluster::runtime::Rng;
use sojourn_proto::stored::EntryReservation;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The tickets that have a place, by journey and counter.
#[derive(Default)]
pub struct Places(Mutex<BTreeMap<(String, String), BTreeSet<u64>>>);

impl Places {
    /// Returns whether a ticket has a place. Unless the simulation `is_calm`, the answer is sometimes lost.
    ///
    /// # Errors
    /// The answer was lost, although the place may have been taken.
    pub async fn reserve(&self, wanted: EntryReservation, is_calm: bool) -> Result<bool, String> {
        tokio::time::sleep(Duration::from_millis(Rng.draw() % 20)).await;
        let mut all = self.0.lock();
        let tickets = all.entry((wanted.journey, wanted.counter)).or_default();
        if tickets.len() < wanted.at_most as usize {
            tickets.insert(wanted.ticket);
        }
        match !is_calm && Rng.draw().is_multiple_of(10) {
            true => Err("the outcome is unknown".to_owned()),
            false => Ok(tickets.contains(&wanted.ticket)),
        }
    }
}
