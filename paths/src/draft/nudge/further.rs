//! Finds the steps, other than the goal, that end a nudge.

use crate::draft::ObservedPaths;
use crate::report::step_words::sounds_like_refusal;
use crate::report::{ReportError, matching_activity_mask};
use std::collections::BTreeSet;

/// The steps that follow `step` in the order, and then those that close a customer's attempt.
pub(super) fn further_steps<'a>(
    paths: &'a ObservedPaths<'_>,
    step: &str,
) -> Result<Vec<&'a str>, ReportError> {
    let passed = match paths.order.rank(step) {
        Some(rank) => rank + 1,
        None => usual_number_of_passed_steps(paths, step)?,
    };
    let mut further = Vec::from_iter(paths.order.steps[passed..].iter().map(String::as_str));
    further.extend(closing_steps(paths));
    further
        .retain(|one| *one != step && !paths.is_goal(one) && paths.triggers.has_triggers_for(one));
    Ok(further)
}

/// For a step outside the order: how far customers have most often got when they first take it.
fn usual_number_of_passed_steps(
    paths: &ObservedPaths<'_>,
    step: &str,
) -> Result<usize, ReportError> {
    let log = &paths.all;
    let count = || {
        let mut cases = vec![0_u64; paths.order.steps.len() + 1];
        log.for_each_case(|case| {
            let names = case.activities.iter().map(|activity| log.name(*activity));
            if let Some(at) = names.clone().position(|name| name == step) {
                let furthest = names.take(at).filter_map(|name| paths.order.rank(name)).max();
                cases[furthest.map_or(0, |rank| rank + 1)] += 1;
            }
        });
        cases
    };
    let cases = paths.source.scope(log).fold("passed steps", count)?;
    Ok((0..cases.len()).rev().max_by_key(|passed| cases[*passed]).unwrap_or_default())
}

/// The steps outside the order after which an email would be unwelcome: those that end a path, the
/// definition's stages beyond the goal, and dead ends such as a cancellation.
fn closing_steps<'a>(paths: &'a ObservedPaths<'_>) -> BTreeSet<&'a str> {
    let dead_ends = paths.order.dead_ends.iter().map(String::as_str);
    let mut closing: BTreeSet<&str> = dead_ends.filter(|step| sounds_like_refusal(step)).collect();

    if let Some(ends) = &paths.source.query.ends {
        let steps = &paths.all_steps;
        let marked = steps.names().iter().zip(matching_activity_mask(steps, &ends.at));
        closing.extend(marked.filter(|(_, is_end)| *is_end).map(|(name, _)| &**name));
        closing.extend(ends.at.iter().map(String::as_str));
    }

    let stages = paths.source.definition.into_iter().flat_map(|definition| &definition.stages);
    let stages = stages.map(|stage| stage.stage.as_str());
    closing.extend(stages.skip_while(|stage| !paths.is_goal(stage)));

    closing.retain(|step| paths.order.rank(step).is_none());
    closing
}
