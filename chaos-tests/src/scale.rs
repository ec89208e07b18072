//! Scales tests by `SOJOURN_LOAD`. Crates that cannot depend on this one include the file with
//! `#[path]`.

/// Multiplies a number of signals, faults or seeds by `SOJOURN_LOAD`, which defaults to 1.
///
/// # Panics
/// If the variable is not a positive whole number, so that a typo cannot shrink a long run.
pub fn scaled(count: usize) -> usize {
    let Ok(text) = std::env::var("SOJOURN_LOAD") else {
        return count;
    };
    match text.parse::<std::num::NonZeroUsize>() {
        Ok(factor) => count * factor.get(),
        Err(_) => panic!("SOJOURN_LOAD must be a positive whole number, not {text:?}"),
    }
}
