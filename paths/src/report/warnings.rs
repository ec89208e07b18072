//! Points out where a report may not mean what its reader expects, such as a misspelt activity or
//! an unfinished period.

mod amounts;
mod currencies;
mod item_rows;
mod properties;

use super::parts::FilteredLogs;
use super::statistics::format_timestamp;
use super::types::{Incomplete, WarningRow};
use super::{
    QueryScope, ReportError, cohorts, first_times, funnel, matching_activity_mask,
    named_activity_mask,
};
use crate::filter::{self, Filter};
use crate::log::Log;
use crate::property::Property;
use crate::query::{EventFilter, Funnel, Query};
use serde::Serialize;
use std::collections::BTreeMap;

/// The most unknown activities to warn about.
const MAX_ACTIVITY_WARNINGS: usize = 100;

/// A row of the `warnings` report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Warning {
    /// A stable name for programs, such as `unknown_activity`.
    pub kind: &'static str,
    /// The activity or property concerned.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The explanation for users.
    pub message: String,
    /// Whether the filter may select other cases than intended.
    pub affects_filter: bool,
}

impl Warning {
    fn new(kind: &'static str, message: String) -> Warning {
        Warning { kind, name: None, message, affects_filter: false }
    }

    fn with_subject(self, name: &str, affects_filter: bool) -> Warning {
        Warning { name: Some(name.to_owned()), affects_filter, ..self }
    }
}

impl From<Warning> for WarningRow {
    fn from(warning: Warning) -> WarningRow {
        let Warning { kind, name, message, affects_filter } = warning;
        WarningRow { kind: kind.to_owned(), name, message, affects_filter }
    }
}

/// `names` are the reports that are computed with the warnings, and `all` says that they were
/// requested as `all`.
pub(super) fn report(
    parts: &FilteredLogs<'_>,
    names: &[&str],
    all: bool,
) -> Result<Vec<WarningRow>, ReportError> {
    let whole = parts.unfiltered();
    let is_alone = names.len() == 1;
    if is_alone {
        // Validate the filter here, since no other report was requested that would do so.
        parts.scope("totals")?;
    }

    let mut checks =
        vec![query_warnings(whole), amounts::warnings(parts, names), item_rows::warnings(whole)];

    // `all` needs no warnings about unfinished paths, because it has the `incomplete` report.
    if let Some(options) = whole.query.funnel.as_ref().filter(|_| names.contains(&"funnel")) {
        let scope = parts.scope("funnel")?;
        checks.push(late_group_warnings(scope, options));
        checks.push(missing_same_value_warnings(scope, options));
        if !all && options.has_window() && !funnel::reports_unfinished_paths(whole, options) {
            checks.push(in_progress_warnings(scope, options));
        }
    }
    if !all && names.contains(&"cohorts") && !cohorts::reports_unfinished_paths(whole) {
        checks.push(incomplete_period_warnings(parts.scope("cohorts")?));
    }

    Ok(combine_checks(checks)?.into_iter().map(WarningRow::from).collect())
}

/// The warnings that one check has found.
type CheckResult = Result<Vec<Warning>, ReportError>;

/// Lists each warning once. Since all checks have run before an error is returned, their folds
/// share a pass.
fn combine_checks(checks: Vec<CheckResult>) -> CheckResult {
    let mut found = Vec::new();
    for check in checks {
        let mut warnings = check?;
        warnings.retain(|warning| !found.contains(warning));
        found.extend(warnings);
    }
    Ok(found)
}

fn warn_if_any(count: u64, kind: &'static str, message: String) -> Vec<Warning> {
    Vec::from_iter((count > 0).then(|| Warning::new(kind, message)))
}

fn late_group_warnings(scope: QueryScope<'_>, options: &Funnel) -> CheckResult {
    let count = funnel::count_cases_grouped_after_entry(scope, options)?;
    let message = format!(
        "{} no group until after the first step; paths that dropped off sooner are in no group, so the groups' \
         rates may be too high",
        format_count_with_verb(count, "path")
    );
    Ok(warn_if_any(count, "late_groups", message))
}

fn missing_same_value_warnings(scope: QueryScope<'_>, options: &Funnel) -> CheckResult {
    let Some(same) = &options.same else {
        return Ok(Vec::new());
    };
    let count = funnel::count_cases_without_same_value(scope, options)?;
    let message = format!(
        "{} no {same} at the first step, and so cannot take the next",
        format_count_with_verb(count, "path")
    );
    Ok(warn_if_any(count, "missing_same_value", message))
}

fn in_progress_warnings(scope: QueryScope<'_>, options: &Funnel) -> CheckResult {
    let count: u64 = funnel::in_progress_per_step(scope, options)?.iter().sum();
    let message = format!(
        "`dropped` includes paths that are still within the funnel's window ({count}); the `incomplete` report \
         counts them by step"
    );
    Ok(warn_if_any(count, "in_progress", message))
}

fn incomplete_period_warnings(scope: QueryScope<'_>) -> CheckResult {
    let incomplete = cohorts::CohortTable::new(scope)?.incomplete_cohorts();
    let Some(first) = incomplete.keys().next() else {
        return Ok(Vec::new());
    };
    let message = format!(
        "the cohorts from {first} onwards include months that were not over at the last event; the `incomplete` \
         report says how many are complete"
    );
    Ok(vec![Warning::new("incomplete_periods", message)])
}

/// The `incomplete` report: what is too early to judge in the funnel and the cohorts.
pub(super) fn incomplete_report(scope: QueryScope<'_>) -> Result<Incomplete, ReportError> {
    let timed = scope.query.funnel.as_ref().filter(|options| options.has_window());
    let has_cases = scope.fold("has cases", || scope.case_count() > 0);
    let cohorts = cohorts::CohortTable::new(scope);
    let funnel = timed.map(|options| funnel::in_progress_per_step(scope, options));
    Ok(Incomplete {
        cohorts: cohorts?.incomplete_cohorts(),
        funnel: funnel.transpose()?,
        as_of: has_cases?.then(|| format_timestamp(scope.as_of())).flatten(),
    })
}

/// Warns about the activities and properties in a query that match nothing in a log.
pub fn warnings(log: &Log, query: &Query) -> Vec<Warning> {
    // Folds over a whole log cannot fail.
    query_warnings(QueryScope::new(log, query)).unwrap_or_default()
}

/// Like [`warnings`], for an unfiltered log that may be sliced.
pub(crate) fn query_warnings(scope: QueryScope<'_>) -> Result<Vec<Warning>, ReportError> {
    let scope = scope.with_namespace("query warnings");
    let QueryScope { log, query, .. } = scope;
    let activities = scope.fold_activity_names();
    let coverage = scope.fold("properties", || properties::PropertyCoverage::new(log, query));
    let expired = scope.fold("expired", || first_times::count_customers_with_expired_history(log));

    let activities = activities?;
    let mut found = activity_warnings(&activities, query);
    found.extend(coverage?.warnings(&activities, query));

    let expired = expired?;
    let message = format!(
        "{} history that has expired, so what counts as their first time may be a repeat",
        format_count_with_verb(expired, "customer")
    );
    found.extend(warn_if_any(expired, "uncertain_first_times", message));
    Ok(found)
}

fn activity_warnings(log: &Log, query: &Query) -> Vec<Warning> {
    let steps = query.event_filters().flat_map(EventFilter::names);
    let anchors = query.anchor_from.iter().chain(&query.anchor_to);
    let groups = query.compare.iter().flat_map(|two| two.group.iter().chain(&two.with));
    // The user did not write a journey's goals, so they cannot be misspelt.
    let goals = || query.goals.iter().filter(|_| !query.goals_of_journey);
    let others = goals().chain(&query.order).chain(anchors).chain(steps);
    let others = others.chain(groups.flat_map(Filter::activity_names));

    // Each name, and whether the filter depends on it.
    let mut names: BTreeMap<&String, bool> = others.map(|name| (name, false)).collect();
    names.extend(query.filter.iter().flat_map(Filter::activity_names).map(|name| (name, true)));
    if query.filter.iter().flat_map(Filter::self_and_descendants).any(Filter::uses_goals) {
        names.extend(goals().map(|name| (name, true)));
    }

    let visible = filter::visible_activities(log, query);
    let literal: Vec<&String> = query
        .filter
        .iter()
        .flat_map(Filter::self_and_descendants)
        .flat_map(|filter| &filter.path)
        .chain(&query.anchor_from)
        .chain(&query.anchor_to)
        .collect();
    let named = names.into_iter().filter_map(|(name, in_filter)| {
        let best = (0..)
            .zip(named_activity_mask(log, std::slice::from_ref(name)))
            .filter(|(_, is_chosen)| *is_chosen && !literal.contains(&name))
            .map(|(number, _)| number)
            .max_by_key(|number: &u32| visible[*number as usize]);
        let warning = match log.find_activity(name).or(best) {
            None => unknown_activity_warning(log, name),
            Some(number) if visible[number as usize] => return None,
            Some(_) => Warning::new(
                "hidden_activity",
                format!("the activity {name:?} is hidden, so no path contains it"),
            ),
        };
        Some(warning.with_subject(name, in_filter))
    });

    let channels = query.attribution.iter().flat_map(|options| &options.channels);
    let counted = query.pivot.iter().flat_map(|options| &options.activities);
    let earlier = Vec::from_iter(query.properties().into_iter().filter_map(|one| match one {
        Property::Earlier(activity) => Some(activity),
        _ => None,
    }));
    let unmatched = query
        .hide
        .iter()
        .map(|pattern| (pattern, true))
        .chain(channels.chain(counted).chain(&earlier).map(|pattern| (pattern, false)))
        .filter(|(pattern, _)| {
            !matching_activity_mask(log, std::slice::from_ref(*pattern)).contains(&true)
        })
        .map(|(pattern, in_filter)| {
            let message = format!("the log has no activity that matches {pattern:?}");
            Warning::new("unknown_activity", message).with_subject(pattern, in_filter)
        });

    named.chain(unmatched).take(MAX_ACTIVITY_WARNINGS).collect()
}

fn unknown_activity_warning(log: &Log, name: &str) -> Warning {
    let folded = name.trim().to_lowercase();
    let mut known =
        log.names().iter().map(|name| &**name).chain(log.aliases().map(|(name, _)| name));
    let hint = match known.find(|other| other.to_lowercase() == folded) {
        Some(other) => format!("; did you mean {other:?}?"),
        None if matching_activity_mask(log, &[name.to_owned()]).contains(&true) => {
            "; patterns are not supported here, so list the activities".to_owned()
        }
        None => String::new(),
    };
    Warning::new("unknown_activity", format!("the log has no activity called {name:?}{hint}"))
}

/// The start of a sentence, such as "2 paths have".
fn format_count_with_verb(count: u64, noun: &str) -> String {
    match count {
        1 => format!("1 {noun} has"),
        count => format!("{count} {noun}s have"),
    }
}
