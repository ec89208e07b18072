//! The invariants of simulations. Each checker compares the clients' responses with the final lists
//! or customer histories.

pub mod at_most_once;
pub mod audiences;
pub mod batches;
pub mod customers_seen;
pub mod decided_once;
pub mod effects;
pub mod holds;
pub mod linearizable;
pub mod merges;
pub mod never_lost;
pub mod one_catalog;
pub mod one_chain;
#[cfg(test)]
mod testing;
pub mod timers;
pub mod true_receipts;
pub mod unknown_is_not_refused;

use std::collections::BTreeMap;

/// The first index of each ID in a list, and its number of occurrences.
fn first_indexes_and_counts(list: &[u64]) -> BTreeMap<u64, (usize, usize)> {
    let mut places = BTreeMap::new();
    for (place, id) in list.iter().enumerate() {
        places.entry(*id).or_insert((place, 0)).1 += 1;
    }
    places
}
