//! Points out where a report may not mean what its reader expects, such as a misspelt activity or an unfinished period.

use super::statistics::instant;
use super::types::{Incomplete, WarningRow};
use super::{ReportError, Scope, cohorts, funnel, matching};
use crate::filter::{self, Filter};
use crate::log::Log;
use crate::query::{By, Query};
use serde::Serialize;
use std::collections::BTreeMap;

/// The most unknown activities to warn about.
const MAX_UNKNOWN: usize = 100;

/// A row of the `warnings` report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Warning {
    /// A stable name for programs, such as `unknown_activity`.
    pub kind: &'static str,
    /// The activity or variable concerned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The explanation for users.
    pub message: String,
    /// Whether the filter may select other cases than intended.
    pub affects_filter: bool,
}

impl Warning {
    fn new(kind: &'static str, message: String) -> Warning {
        Warning {
            kind,
            name: None,
            message,
            affects_filter: false,
        }
    }

    fn about(self, name: &str, affects_filter: bool) -> Warning {
        Warning {
            name: Some(name.to_owned()),
            affects_filter,
            ..self
        }
    }
}

impl From<Warning> for WarningRow {
    fn from(warning: Warning) -> WarningRow {
        let Warning {
            kind,
            name,
            message,
            affects_filter,
        } = warning;
        WarningRow {
            kind: kind.to_owned(),
            name,
            message,
            affects_filter,
        }
    }
}

/// `whole` is the log before any filter, and `names` are the reports that were requested.
pub(super) fn report(
    whole: &Log,
    scope: Scope<'_>,
    names: &[&str],
) -> Result<Vec<WarningRow>, ReportError> {
    let query = scope.query;
    let mut found = warnings(whole, query);
    let sums_events = query
        .pivot
        .as_ref()
        .is_some_and(|pivot| !pivot.activities.is_empty())
        && !names
            .iter()
            .any(|name| matches!(*name, "all" | "totals" | "attribution"));
    found.extend(amounts(scope, names.contains(&"attribution"), sums_events)?);
    // A pivot table of certain activities covers only the paths that have them, as attribution does for conversions.
    let has_pivot = query
        .pivot
        .as_ref()
        .is_some_and(|pivot| pivot.activities.is_empty());
    if names
        .iter()
        .any(|name| matches!(*name, "all" | "totals") || *name == "pivot" && has_pivot)
    {
        found.extend(inherited(scope)?);
    }
    let timed = query.funnel.as_ref().filter(|asked| asked.has_window());
    if let Some(asked) =
        timed.filter(|asked| names.contains(&"funnel") && !funnel::shows_progress(scope, asked))
    {
        let count: u64 = funnel::in_progress(scope, asked)?.iter().sum();
        if count > 0 {
            let message = format!(
                "`dropped` includes paths that are still within the funnel's window ({count}); the `incomplete` report \
                 counts them by step"
            );
            found.push(Warning::new("in_progress", message));
        }
    }
    if names.contains(&"cohorts") && !cohorts::shows_progress(scope) {
        let incomplete = cohorts::Table::new(scope)?.incomplete();
        if let Some(first) = incomplete.keys().next() {
            let message = format!(
                "the cohorts from {first} onwards include months that were not over at the last event; the `incomplete` \
                 report says how many are complete"
            );
            found.push(Warning::new("incomplete_periods", message));
        }
    }
    Ok(found.into_iter().map(WarningRow::from).collect())
}

/// The `incomplete` report: what is too early to judge in the funnel and the cohorts.
pub(super) fn incomplete(scope: Scope<'_>) -> Result<Incomplete, ReportError> {
    let timed = scope
        .query
        .funnel
        .as_ref()
        .filter(|asked| asked.has_window());
    Ok(Incomplete {
        as_of: instant(scope.as_of).filter(|_| scope.log.cases() > 0),
        cohorts: cohorts::Table::new(scope)?.incomplete(),
        funnel: timed
            .map(|asked| funnel::in_progress(scope, asked))
            .transpose()?,
    })
}

/// Warns about the activities and variables in a query that match nothing in a log.
pub fn warnings(log: &Log, query: &Query) -> Vec<Warning> {
    let mut found = activities(log, query);
    found.extend(variables(log, query));
    found
}

fn activities(log: &Log, query: &Query) -> Vec<Warning> {
    let steps = query
        .funnel
        .iter()
        .flat_map(|funnel| funnel.steps.iter().flatten());
    let anchors = query.anchor_from.iter().chain(&query.anchor_to);
    let groups = query
        .compare
        .iter()
        .flat_map(|two| two.group.iter().chain(&two.with));
    let others = query
        .goals
        .iter()
        .chain(anchors)
        .chain(steps)
        .chain(groups.flat_map(Filter::names));
    // Each name, and whether the filter depends on it.
    let mut names: BTreeMap<&String, bool> = others.map(|name| (name, false)).collect();
    names.extend(
        query
            .filter
            .iter()
            .flat_map(Filter::names)
            .map(|name| (name, true)),
    );
    if query
        .filter
        .iter()
        .flat_map(Filter::parts)
        .any(Filter::uses_goals)
    {
        names.extend(query.goals.iter().map(|name| (name, true)));
    }
    let visible = filter::visible(log, query);
    let named = names.into_iter().filter_map(|(name, in_filter)| {
        let warning = match log.number(name) {
            None => unknown(log, name),
            Some(number) if visible[number as usize] => return None,
            Some(_) => Warning::new(
                "hidden_activity",
                format!("the activity {name:?} is hidden, so no path contains it"),
            ),
        };
        Some(warning.about(name, in_filter))
    });
    let channels = query.attribution.iter().flat_map(|asked| &asked.channels);
    let counted = query.pivot.iter().flat_map(|asked| &asked.activities);
    let patterns = query.hide.iter().map(|pattern| (pattern, true));
    let patterns = patterns.chain(channels.chain(counted).map(|pattern| (pattern, false)));
    let unmatched = patterns
        .filter(|(pattern, _)| !matching(log, std::slice::from_ref(*pattern)).contains(&true));
    let unmatched = unmatched.map(|(pattern, in_filter)| {
        let message = format!("the log has no activity that matches {pattern:?}");
        Warning::new("unknown_activity", message).about(pattern, in_filter)
    });
    named.chain(unmatched).take(MAX_UNKNOWN).collect()
}

fn unknown(log: &Log, name: &str) -> Warning {
    let folded = name.trim().to_lowercase();
    let known = log.names().iter().map(|name| &**name);
    let mut known = known.chain(log.others().map(|(name, _)| name));
    let hint = match known.find(|other| other.to_lowercase() == folded) {
        Some(other) => format!("; did you mean {other:?}?"),
        None if name.ends_with('*') => {
            "; patterns are not supported here, so list the activities".to_owned()
        }
        None => String::new(),
    };
    Warning::new(
        "unknown_activity",
        format!("the log has no activity called {name:?}{hint}"),
    )
}

/// Considers only the variables that the query uses, because a definition may have many more.
fn variables(log: &Log, query: &Query) -> Vec<Warning> {
    let axes = query
        .pivot
        .iter()
        .flat_map(|pivot| std::iter::once(&pivot.rows).chain(&pivot.columns));
    let axes = axes.chain(query.funnel.iter().flat_map(|funnel| &funnel.by));
    let others = axes.filter_map(By::variable).chain(&query.measure);
    let mut names: BTreeMap<&String, bool> = others.map(|name| (name, false)).collect();
    let filters = query.filter.iter().flat_map(Filter::parts);
    names.extend(filters.flat_map(Filter::variables).map(|name| (name, true)));
    if names.is_empty() {
        return Vec::new();
    }
    let mut has_value: Vec<bool> = Vec::new();
    log.each(|case| {
        has_value.resize(has_value.len().max(case.whose.values.len()), false);
        for (has_value, value) in has_value.iter_mut().zip(case.whose.values) {
            *has_value |= *value != 0;
        }
    });
    let found = names.into_iter().filter_map(|(name, in_filter)| {
        let message = match log.variable(name) {
            None => format!("there is no variable called {name:?}; define it in `variables`"),
            Some(at) if has_value.get(at) == Some(&true) => return None,
            Some(_) => {
                format!("no path has a value for the variable {name:?}; check its expression")
            }
        };
        Some(Warning::new("unknown_variable", message).about(name, in_filter))
    });
    found.collect()
}

/// Warns about what sums and attribution leave out.
fn amounts(
    scope: Scope<'_>,
    has_attribution: bool,
    sums_events: bool,
) -> Result<Vec<Warning>, ReportError> {
    let (goals, measure) = (scope.goals(), scope.measure()?);
    if measure.is_none() && !has_attribution {
        return Ok(Vec::new());
    }
    let (mut texts, mut repeats) = (0_u64, 0_u64);
    scope.log.each(|case| {
        texts += u64::from(
            measure
                .as_ref()
                .is_some_and(|measure| measure.is_text(case)),
        );
        if let Some(goals) = &goals {
            let mut reached = case.activities.iter().filter(|a| goals.contains(**a));
            repeats += u64::from(reached.nth(1).is_some());
        }
    });
    let mut found = Vec::new();
    if let Some(name) = scope.query.measure.as_ref().filter(|_| texts > 0) {
        let message = format!(
            "{} a value of {name:?} that is not a number and is left out of sums",
            paths_have(texts)
        );
        found.push(Warning::new("not_numeric", message).about(name, false));
    }
    if repeats > 0 && !sums_events {
        let message = format!(
            "{} several conversions, but each path counts once; to count every conversion, limit a sum to the goal's \
             `activities`, or use a path definition that ends paths at the goal",
            paths_have(repeats)
        );
        found.push(Warning::new("repeat_conversions", message));
    }
    Ok(found)
}

/// A variable keeps its value from one of a customer's paths to the next, so a sum can count one order twice.
fn inherited(scope: Scope<'_>) -> Result<Option<Warning>, ReportError> {
    let (Some(name), Some(measure)) = (&scope.query.measure, scope.measure()?) else {
        return Ok(None);
    };
    let goals = scope.goals();
    let (mut count, mut previous) = (0_u64, (0, None));
    scope.log.each(|case| {
        let amount = measure.amount(case);
        let (path, earlier) = std::mem::replace(&mut previous, (case.path, amount));
        // If a filter has removed the previous path, its value is unknown.
        let is_new = case.path == 1 || path + 1 == case.path && earlier != amount;
        let converted = || {
            goals
                .as_ref()
                .is_some_and(|goals| goals.first(case.activities).is_some())
        };
        count += u64::from(amount.is_some() && !is_new && !converted());
    });
    let message = format!(
        "sums may be too high, because {} a value of {name:?} that may be left over from the customer's previous path; \
         to avoid this, include only converted paths, or those with the activity that sets it",
        paths_have(count)
    );
    Ok((count > 0).then(|| Warning::new("inherited_values", message).about(name, false)))
}

fn paths_have(count: u64) -> String {
    match count {
        1 => "1 path has".to_owned(),
        count => format!("{count} paths have"),
    }
}
