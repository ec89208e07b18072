//! Suggests goals, and counts the cases that reach a goal from each step or are lost there.

use super::counts::{FirstOccurrences, key_by_activity_name};
use super::merge::merge_fields;
use super::order::{NUDGE_SIGNALS, StepOrder, first_visits, shown_name};
use super::step_words::outcome_score;
use super::types::{GoalProgress, StepProgress};
use super::{QueryScope, ReportError};
use crate::definition::matches_pattern;
use crate::log::Log;
use std::cmp::Reverse;
use std::collections::BTreeMap;

const MAX_GOAL_SUGGESTIONS: usize = 100;

#[derive(Clone, Default)]
struct ProgressCounts {
    cases: u64,
    converted: u64,
    steps: BTreeMap<String, StepProgress>,
}
merge_fields!(ProgressCounts { cases, converted, steps });
merge_fields!(StepProgress { cases, converted, lost, stopped });

/// What suggests that a step is a goal.
#[derive(Clone, Default)]
struct GoalEvidence {
    follows_another: bool,
    events_leading_to: usize,
}
merge_fields!(GoalEvidence { follows_another, events_leading_to });

pub(super) fn report(scope: QueryScope<'_>) -> Result<GoalProgress, ReportError> {
    let names = scope.fold_activity_names();
    let suggestions = scope.fold_and_finish("goals", || goal_evidence(scope.log), suggest_goals);
    let mut query = scope.query.clone();
    if query.goals.is_empty() && !query.goals_of_journey {
        query.goals.extend(suggestions.clone()?.first().cloned());
    }

    // These folds share a pass.
    let scope = scope.with_query(&query);
    let progress = scope.fold("progress", || count_progress(scope));
    let collect_visits = || first_visits(scope, &*scope.drop_off_condition());
    let visits = scope.fold_and_finish("first visits", collect_visits, |visits| visits);
    let order = StepOrder::new(scope)?;
    let visits = visits?;

    let ProgressCounts { cases, converted, mut steps } = progress?;
    for (step, stopped) in order.count_stops(&visits) {
        steps.entry(step).or_default().stopped = stopped;
    }

    let names = names?;
    Ok(GoalProgress {
        goals: query.goals.iter().map(|goal| shown_name(&names, goal)).collect(),
        suggestions: suggestions?.to_vec(),
        cases,
        converted,
        steps,
        route: order.main_route(&visits),
        order_source: order.source.to_owned(),
        order: order.steps,
    })
}

fn count_progress(scope: QueryScope<'_>) -> ProgressCounts {
    let log = scope.log;
    let goals = scope.goals();
    let has_dropped = scope.drop_off_condition();

    let mut cases = 0;
    let mut converted = 0;
    let mut steps = vec![StepProgress::default(); log.names().len()];
    let mut distinct = FirstOccurrences::new(log);
    log.for_each_case(|case| {
        if case.is_merged() {
            return;
        }
        let is_goal = |event: &usize| goals.iter().any(|goals| goals.is_reached_at(case, *event));
        let last_goal = (0..case.times.len()).rfind(is_goal);
        cases += 1;
        converted += u64::from(last_goal.is_some());

        distinct.next_case();
        for (event, activity) in case.activities.iter().enumerate() {
            if distinct.is_new(*activity) {
                let step = &mut steps[*activity as usize];
                step.cases += 1;
                step.converted += u64::from(last_goal.is_some_and(|goal| goal >= event));
            }
        }
        if let Some(last) = case.activities.last() {
            steps[*last as usize].lost += u64::from(has_dropped(case));
        }
    });

    let steps = key_by_activity_name(log, steps, |step| (step.cases > 0).then_some(step));
    ProgressCounts { cases, converted, steps }
}

fn goal_evidence(log: &Log) -> BTreeMap<String, GoalEvidence> {
    let mut steps = vec![GoalEvidence::default(); log.names().len()];
    log.for_each_case(|case| {
        for pair in case.activities.windows(2) {
            steps[pair[1] as usize].follows_another |= pair[0] != pair[1];
        }
        if let Some((last, earlier)) = case.activities.split_last() {
            let leading = earlier.iter().filter(|one| *one != last).count();
            steps[*last as usize].events_leading_to += leading;
        }
    });
    key_by_activity_name(log, steps, Some)
}

/// Ranks the steps that follow another: by how much their names sound like success, and then by
/// the total length of the paths that end with them.
fn suggest_goals(steps: BTreeMap<String, GoalEvidence>) -> Vec<String> {
    let mut ranked = Vec::from_iter(steps.into_iter().filter(|(_, step)| step.follows_another));
    ranked.retain(|(name, _)| !matches_pattern(NUDGE_SIGNALS, name));
    ranked
        .sort_by_cached_key(|(name, step)| Reverse((outcome_score(name), step.events_leading_to)));
    ranked.into_iter().take(MAX_GOAL_SUGGESTIONS).map(|(name, _)| name).collect()
}
