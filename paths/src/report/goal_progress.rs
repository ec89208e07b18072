//! Suggests goals, and counts the cases that reach a goal from each step or are lost there.

use super::QueryScope;
use super::counts::{FirstOccurrences, by_name};
use super::types::{GoalProgress, StepProgress};
use crate::log::Log;
use std::cmp::Reverse;

const MAX_GOAL_SUGGESTIONS: usize = 100;

/// Words in a step's name that suggest how it went, the most decisive first, each with its score.
/// A trailing `*` matches any ending.
const OUTCOME_WORDS: [(i8, &str); 4] = [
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

pub(super) fn report(scope: QueryScope<'_>) -> GoalProgress {
    let log = scope.log;
    let suggestions = suggest_goals(log);
    let mut query = scope.query.clone();
    if query.goals.is_empty() && !query.goals_of_journey {
        query.goals.extend(suggestions.first().cloned());
    }
    let scope = scope.with_query(&query);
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

    let shown_name = |goal: &String| match log.find_activity(goal) {
        Some(activity) => log.name(activity).to_owned(),
        None => goal.clone(),
    };
    GoalProgress {
        goals: query.goals.iter().map(shown_name).collect(),
        suggestions,
        cases,
        converted,
        steps: by_name(log, steps, |step| (step.cases > 0).then_some(step)),
    }
}

/// Ranks the steps that follow another: by how much their names sound like success, and then by
/// the total length of the paths that end with them.
fn suggest_goals(log: &Log) -> Vec<String> {
    let mut follows_another = vec![false; log.names().len()];
    let mut events_leading_to = vec![0_usize; log.names().len()];
    log.for_each_case(|case| {
        for pair in case.activities.windows(2) {
            follows_another[pair[1] as usize] |= pair[0] != pair[1];
        }
        if let Some((last, earlier)) = case.activities.split_last() {
            events_leading_to[*last as usize] += earlier.iter().filter(|one| *one != last).count();
        }
    });

    let names = log.names();
    let mut ranked = Vec::from_iter((0..names.len()).filter(|step| follows_another[*step]));
    ranked.sort_by_cached_key(|step| {
        Reverse((success_score(&names[*step]), events_leading_to[*step]))
    });
    ranked.into_iter().take(MAX_GOAL_SUGGESTIONS).map(|step| names[step].to_string()).collect()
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

fn success_score(step: &str) -> i8 {
    let name = split_camel_case(step).to_lowercase();
    let is_in_name = |pattern: &str| {
        name.split(|c: char| !c.is_alphanumeric()).any(|word| super::matches_pattern(pattern, word))
    };
    let found = OUTCOME_WORDS.iter().find(|(_, patterns)| patterns.split(' ').any(is_in_name));
    found.map_or(0, |(score, _)| *score)
}
