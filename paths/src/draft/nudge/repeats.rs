//! Decides whether customers reach a nudge's goal again.
//!
//! A buyer who fills another cart has begun a new attempt. A subscriber who opens the pricing page
//! again has not, and must not be asked to pick up where they left off.

use crate::draft::ObservedPaths;
use crate::report::ReportError;
use crate::report::step_words::sounds_like_purchase;
use std::collections::BTreeMap;

/// A goal can be repeated if this share of those who get to it from the step do so more than once.
const MIN_REPEATING_PERCENT: u64 = 5;

/// Whether neither the goal's name nor the paths suggest that a customer can reach it again.
pub(super) fn is_goal_final(paths: &ObservedPaths<'_>, step: &str) -> Result<bool, ReportError> {
    if paths.goals.iter().any(|goal| sounds_like_purchase(goal)) {
        return Ok(false);
    }
    let scope = paths.source.scope(&paths.all);
    let [converted, repeated] = scope.fold("repeated goals", || count_repeats(paths, step))?;
    Ok(repeated == 0 || repeated * 100 < converted * MIN_REPEATING_PERCENT)
}

/// The customers who have gone from the step to the goal, and those who have done so again.
fn count_repeats(paths: &ObservedPaths<'_>, step: &str) -> [u64; 2] {
    let log = &paths.all;
    let mut conversions: BTreeMap<(String, u64), u64> = BTreeMap::new();
    log.for_each_case(|case| {
        let mut names = case.activities.iter().map(|activity| log.name(*activity));
        while names.any(|name| name == step) && names.any(|name| paths.is_goal(name)) {
            *conversions.entry((case.id.name.to_owned(), case.id.key)).or_default() += 1;
        }
    });

    let repeated = conversions.values().filter(|times| **times > 1).count();
    [conversions.len() as u64, repeated as u64]
}
