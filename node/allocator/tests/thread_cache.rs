//! The allocator's cache is tested with fake addresses, so the test needs a copy that the real
//! allocator does not use.

#[path = "../src/thread_cache.rs"]
mod cache;

use sojourn_cluster::sim::Dice;
use std::collections::BTreeMap;
use std::ptr::without_provenance_mut as block;

#[test]
fn a_cached_block_is_reused_once_and_only_for_a_size_that_fits() {
    assert!(!cache::try_keep_block(block(1), 8), "it is not open");
    cache::open();
    let mut dice = Dice::new(1);
    let mut kept = BTreeMap::new();
    let mut reused = 0;
    for address in 1..20_000 {
        let largest = if dice.once_in(4) { 9_000 } else { 1_200 };
        let size = 1 + dice.below(largest) as usize;
        if dice.once_in(3) {
            if let Some(block) = cache::take_block(size) {
                assert_eq!(kept.remove(&block.addr()), Some(cache::rounded_size(size)));
                reused += 1;
            }
        } else if cache::try_keep_block(block(address), size) {
            kept.insert(address, cache::rounded_size(size));
        }
    }
    assert!(reused > 5_000 && kept.values().sum::<usize>() <= 3 << 20);
    cache::close(|block| assert!(kept.remove(&block.addr()).is_some()));
    assert!(kept.is_empty() && !cache::try_keep_block(block(1), 8));
    cache::open();
    assert!(cache::take_block(8).is_none() && cache::try_keep_block(block(1), 8));
}
