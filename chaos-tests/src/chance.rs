//! Reproducible randomness: the seed is printed, and `SOJOURN_SEED` sets it.

use anyhow::{Context, Result};
use rand::SeedableRng;
use rand::rngs::StdRng;

/// Returns a random number generator for a test, and prints its seed with the test's name.
pub fn rng_for_test(story: &str) -> Result<StdRng> {
    let seed = seed()?;
    eprintln!("{story}: SOJOURN_SEED={seed}");
    Ok(rng_from_seed(seed))
}

/// Returns `SOJOURN_SEED`, or a random seed if that is not set.
pub fn seed() -> Result<u64> {
    match std::env::var("SOJOURN_SEED") {
        Ok(text) => text.parse().context("SOJOURN_SEED is no whole number"),
        Err(_) => Ok(rand::random::<u64>()),
    }
}

pub fn rng_from_seed(seed: u64) -> StdRng {
    StdRng::seed_from_u64(seed)
}
