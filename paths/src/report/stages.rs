//! Groups activities into stages, using the query's regular expressions.

use super::ReportError;
use super::statistics::sort_and_summarise;
use super::types::{PairCount, Stages, Timings};
use crate::log::{END, Log};
use regex::RegexBuilder;
use std::collections::BTreeMap;

/// The stage of activities that no rule names.
const FALLBACK_STAGE: &str = "other";
/// The maximum size of a compiled regular expression, in bytes.
const MAX_REGEX_BYTES: usize = 1 << 20;

pub(super) fn report(log: &Log, rules: &[(String, String)]) -> Result<Stages, ReportError> {
    let (names, stage_of) = map_activities_to_stages(log, rules)?;

    // For each stage, the duration of every visit, and each case's total time there.
    let mut visits: Vec<Vec<i64>> = vec![Vec::new(); names.len()];
    let mut totals: Vec<Vec<i64>> = vec![Vec::new(); names.len()];
    let mut transitions: BTreeMap<(&str, &str), u64> = BTreeMap::new();
    let mut total: Vec<Option<i64>> = vec![None; names.len()];

    log.for_each_case(|case| {
        let stage = |at: usize| stage_of[case.activities[at] as usize];
        let mut begin = 0;
        while begin < case.activities.len() {
            let now = stage(begin);
            let next = (begin + 1..case.activities.len()).find(|at| stage(*at) != now);
            let last = case.activities.len() - 1;
            let duration = case.times[next.unwrap_or(last)] - case.times[begin];
            visits[now].push(duration);
            *total[now].get_or_insert(0) += duration;
            let to = next.map_or(END, |next| names[stage(next)]);
            *transitions.entry((names[now], to)).or_default() += 1;
            begin = next.unwrap_or(last + 1);
        }

        for (all, total) in totals.iter_mut().zip(&mut total) {
            all.extend(total.take());
        }
    });

    let named = |all: Vec<Vec<i64>>| -> BTreeMap<String, Timings> {
        names
            .iter()
            .zip(all)
            .filter(|(_, all)| !all.is_empty())
            .map(|(name, mut all)| ((*name).to_owned(), sort_and_summarise(&mut all)))
            .collect()
    };
    let transitions =
        transitions.into_iter().map(|((a, b), n)| PairCount(a.to_owned(), b.to_owned(), n));
    Ok(Stages {
        rules: rules.to_vec(),
        visits: named(visits),
        per_case_total: named(totals),
        transitions: transitions.collect(),
    })
}

/// Returns the distinct stage names, and for each activity the index of its stage.
fn map_activities_to_stages<'a>(
    log: &Log,
    rules: &'a [(String, String)],
) -> Result<(Vec<&'a str>, Vec<usize>), ReportError> {
    let mut names: Vec<&str> = Vec::new();
    let mut place = |name: &'a str| {
        names.iter().position(|n| *n == name).unwrap_or_else(|| {
            names.push(name);
            names.len() - 1
        })
    };
    let mut expressions = Vec::new();
    for (stage, expression) in rules {
        let to_error =
            |why: regex::Error| ReportError::Stage { stage: stage.clone(), why: why.to_string() };
        let built =
            RegexBuilder::new(expression).size_limit(MAX_REGEX_BYTES).build().map_err(to_error)?;
        expressions.push((built, place(stage)));
    }
    let other = place(FALLBACK_STAGE);
    let of = |name: &str| {
        let mut found = expressions.iter().filter(|(rule, _)| rule.is_match(name));
        found.next().map_or(other, |(_, stage)| *stage)
    };
    let of_activities = log.names().iter().map(|name| of(name)).collect();
    Ok((names, of_activities))
}
