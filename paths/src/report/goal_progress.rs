//! Suggests goals, and counts the cases that reach a goal from each step or are lost there.

use super::counts::{FirstOccurrences, key_by_activity_name};
use super::merge::merge_fields;
use super::types::{GoalProgress, StepProgress};
use super::{QueryScope, ReportError};
use crate::log::Log;
use std::cmp::Reverse;
use std::collections::BTreeMap;

const MAX_GOAL_SUGGESTIONS: usize = 100;

/// Words in a step's name that suggest how it went, the most decisive first, each with its score.
/// A trailing `*` matches any ending.
const OUTCOME_WORDS_BY_SCORE: [(i8, &str); 4] = [
    (
        -2,
        "abandon* bounce* cancel* churn* declin* delet* error expir* fail* lost not refund* refus* reject* return* unsubscrib* withdr*",
    ),
    (-1, "added clicked opened reminder requested sent started viewed visited"),
    (2, "activated bought converted paid pay placed purchase* redeemed sold won"),
    (
        1,
        "accepted approved booked complete* confirmed order* payment renewed signed subscri* succe* upgrade*",
    ),
];

#[derive(Clone, Default)]
struct ProgressCounts {
    cases: u64,
    converted: u64,
    steps: BTreeMap<String, StepProgress>,
}
merge_fields!(ProgressCounts { cases, converted, steps });
merge_fields!(StepProgress { cases, converted, lost });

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
    let ProgressCounts { cases, converted, steps } =
        scope.fold("progress", || count_progress(scope.with_query(&query)))?;

    let names = names?;
    let shown_name = |goal: &String| match names.find_activity(goal) {
        Some(activity) => names.name(activity).to_owned(),
        None => goal.clone(),
    };
    let goals = query.goals.iter().map(shown_name).collect();
    Ok(GoalProgress { goals, suggestions: suggestions?.to_vec(), cases, converted, steps })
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
    ranked.sort_by_cached_key(|(name, step)| {
        Reverse((outcome_score_from_step_name(name), step.events_leading_to))
    });
    ranked.into_iter().take(MAX_GOAL_SUGGESTIONS).map(|(name, _)| name).collect()
}

/// Turns `OrderPaid` into `Order Paid`.
fn split_camel_case(name: &str) -> String {
    let mut words = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && words.ends_with(char::is_lowercase) {
            words.push(' ');
        }
        words.push(letter);
    }
    words
}

fn outcome_score_from_step_name(step: &str) -> i8 {
    let name = split_camel_case(step).to_lowercase();
    let is_in_name = |pattern: &str| {
        name.split(|c: char| !c.is_alphanumeric()).any(|word| super::matches_pattern(pattern, word))
    };
    let found =
        OUTCOME_WORDS_BY_SCORE.iter().find(|(_, patterns)| patterns.split(' ').any(is_in_name));
    found.map_or(0, |(score, _)| *score)
}
