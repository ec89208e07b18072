//! Reports on a log, as described in docs/reference/path-reports.md. Counts and sums stay integers
//! until the end, when shares and means are computed.
//!
//! [`compute`] returns reports as JSON, and the constants in [`key`] read them back as the structs
//! in [`types`].
//!
//! `axis` groups events, both for reports and for the filters that open their cells. Activities are
//! numbered in name order, so rows sort by number.

mod align;
pub(crate) mod amounts;
pub(crate) mod axis;
mod cases;
pub(crate) mod cohorts;
mod compare;
mod conformance;
pub(crate) mod counter;
mod counts;
mod currencies;
mod drift;
pub(crate) mod durations;
mod edges;
pub(crate) mod first_times;
pub(crate) mod flows;
pub(crate) mod fold;
pub(crate) mod funnel;
mod goal_progress;
mod goals;
mod intervals;
mod items;
pub mod key;
pub(crate) mod merge;
pub(crate) mod order;
mod p_values;
mod parts;
mod pivot;
mod samples;
pub(crate) mod scope;
mod sessions;
mod significance;
mod sliced;
mod stages;
pub(crate) mod statistics;
mod step_differences;
pub(crate) mod step_names;
pub(crate) mod step_words;
mod totals;
pub(crate) mod touches;
pub mod types;
#[cfg(test)]
mod typescript;
pub(crate) mod values;
pub(crate) mod variants;
mod volume;
mod warnings;

use crate::definition::{Definition, matches_pattern};
use crate::log::{Activity, Log};
use crate::query::Query;
pub(crate) use edges::directly_follows_graph;
use parts::FilteredLogs;
pub use parts::apply_exclusions;
pub(crate) use parts::copy_filtered_log;
use scope::Goals;
pub(crate) use scope::QueryScope;
use serde_json::{Map, Value};
pub use sliced::SlicedReports;
use std::borrow::Borrow;
use step_names::StepNamer;
pub(crate) use warnings::query_warnings;
pub use warnings::{Warning, warnings};

/// The names of all reports, in presentation order.
pub const REPORT_NAMES: [&str; 37] = [
    "summary",
    "totals",
    "activities",
    "start_activities",
    "end_activities",
    "dfg",
    "variants",
    "throughput",
    "sankey",
    "sankey_collapsed",
    "paths_from",
    "paths_to",
    "funnel",
    "dwell_until_next",
    "dropoff",
    "in_progress",
    "conversion",
    "goal_progress",
    "rework",
    "bottlenecks",
    "eventually_follows_cases",
    "cohorts",
    "retention",
    "incomplete",
    "stages",
    "sessionize",
    "journeys",
    "interval",
    "conformance",
    "compare",
    "drift",
    "pivot",
    "attribution",
    "volume",
    "cases",
    "warnings",
    "all",
];

/// The reports that name individual customers.
pub const CUSTOMER_LIST_REPORTS: [&str; 2] = [key::CASES.name(), key::JOURNEYS.name()];

/// Why a report could not be computed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReportError {
    /// No report has this name.
    #[error("there is no report {name:?}; the reports are: {}", REPORT_NAMES.join(", "))]
    Unknown { name: String },
    /// The query or the log lacks something that the report requires.
    #[error("the report {name} needs {}", required_query_keys(name))]
    Needs { name: String },
    /// A stage's regular expression is invalid.
    #[error("the stage {stage:?}: {why}")]
    Stage { stage: String, why: String },
    /// A filter is incomplete or invalid.
    #[error("filter: {0}")]
    Filter(&'static str),
    /// A value in the query is not valid.
    #[error("{0}")]
    Invalid(String),
    /// A report has not seen every slice yet. [`SlicedReports`] handles this, and never returns it.
    #[error("the report needs another pass over the log")]
    NeedsPass,
}

/// Checks that reports with these comma-separated names exist.
///
/// # Errors
/// Returns the first unknown name.
pub fn validate_names(names: &str) -> Result<(), ReportError> {
    match names.split(',').find(|name| !REPORT_NAMES.contains(name)) {
        None => Ok(()),
        Some(name) => Err(ReportError::Unknown { name: name.to_owned() }),
    }
}

/// Produces the named report, or an object of several if the names are comma-separated. `all` means
/// every report that the query supports.
///
/// # Errors
/// When there is no such report, or the query lacks what it needs or has a wrong expression.
pub fn compute(names: &str, log: &Log, query: &Query) -> Result<Value, ReportError> {
    let request = RequestedReports::new(names, query)?;
    let reports = request.compute(&request.names, log, query)?;
    Ok(request.to_response(reports))
}

/// Like [`compute`], for the paths of a definition. Reports may need different views of it, as
/// [`Definition::for_query`] describes, so `view` is called once for each.
///
/// # Errors
/// The same as for [`compute`].
pub fn compute_with_definition<L: Borrow<Log>>(
    names: &str,
    definition: &Definition,
    query: &Query,
    mut view: impl FnMut(&Definition) -> L,
) -> Result<Value, ReportError> {
    let request = RequestedReports::new(names, query)?;
    let mut reports = Map::new();
    for (definition, names) in request.group_by_view(definition, query) {
        let log = view(&definition);
        add_reports(&mut reports, request.compute(&names, log.borrow(), query)?);
    }
    Ok(request.to_response(reports))
}

const WARNINGS_REPORT: &str = key::WARNINGS.name();

/// Adds the reports of another view, and those of its warnings that are new.
fn add_reports(all: &mut Map<String, Value>, mut reports: Map<String, Value>) {
    if let Some(Value::Array(warnings)) = all.get_mut(WARNINGS_REPORT)
        && let Some(Value::Array(mut found)) = reports.remove(WARNINGS_REPORT)
    {
        found.retain(|warning| !warnings.contains(warning));
        warnings.extend(found);
    }
    all.extend(reports);
}

/// The reports that were requested.
struct RequestedReports {
    names: Vec<&'static str>,
    /// Whether `all` was among them, which skips the reports that the query doesn't support.
    all: bool,
    /// Whether the answer is one report rather than an object of several.
    is_single: bool,
}

impl RequestedReports {
    fn new(names: &str, query: &Query) -> Result<RequestedReports, ReportError> {
        validate_names(names)?;
        query.validate_properties().map_err(ReportError::Invalid)?;
        let named: Vec<&str> = names.split(',').collect();
        let all = named.contains(&"all");
        let is_wanted = |name: &&str| {
            *name != "all" && (named.contains(name) || all && is_included_in_all(name, query))
        };
        Ok(RequestedReports {
            names: REPORT_NAMES.into_iter().filter(is_wanted).collect(),
            all,
            is_single: named.len() == 1 && !all,
        })
    }

    /// Groups the reports by the variant of the definition that they need. Each group has its own
    /// warnings.
    fn group_by_view(
        &self,
        definition: &Definition,
        query: &Query,
    ) -> Vec<(Definition, Vec<&'static str>)> {
        let mut groups: Vec<(Definition, Vec<&str>)> = Vec::new();
        for name in self.names.iter().copied().filter(|name| *name != WARNINGS_REPORT) {
            let needed = definition.for_query(query, name);
            match groups.iter_mut().find(|(known, _)| *known == needed) {
                Some((_, names)) => names.push(name),
                None => groups.push((needed, vec![name])),
            }
        }
        if groups.is_empty() {
            groups.push((definition.for_query(query, WARNINGS_REPORT), Vec::new()));
        }

        if self.names.contains(&WARNINGS_REPORT) {
            groups.iter_mut().for_each(|(_, names)| names.push(WARNINGS_REPORT));
        }
        groups
    }

    /// Computes some of the reports on a whole log.
    fn compute(
        &self,
        names: &[&str],
        log: &Log,
        query: &Query,
    ) -> Result<Map<String, Value>, ReportError> {
        self.advance(QueryScope::new(log, query), names, &mut names.to_vec())
    }

    /// Runs the `unfinished` reports among `names`. Returns those that finish, and leaves those
    /// that need another pass in `unfinished`.
    fn advance(
        &self,
        scope: QueryScope<'_>,
        names: &[&str],
        unfinished: &mut Vec<&str>,
    ) -> Result<Map<String, Value>, ReportError> {
        let mut reports = Map::new();
        let marked = first_times::with_first_time_flags_if_needed(scope.log, scope.query);
        let scope = scope.with_whole_log(marked.as_ref().unwrap_or(scope.log));
        let named = match StepNamer::new(scope) {
            Err(ReportError::NeedsPass) => return Ok(reports),
            namer => name_steps(scope, namer?.as_ref()),
        };
        let parts = FilteredLogs::new(scope.with_whole_log(&named));

        for name in std::mem::take(unfinished) {
            let report = if name == WARNINGS_REPORT {
                let warnings = warnings::report(&parts, names, self.all);
                warnings.map(|warnings| Some(key::WARNINGS.to_json(&warnings)))
            } else {
                compute_report(name, parts.scope(name)?.with_namespace(("report", name)))
            };
            match report {
                Ok(Some(report)) => drop(reports.insert(name.to_owned(), report)),
                Ok(None) if self.all => {}
                Ok(None) => return Err(ReportError::Needs { name: name.to_owned() }),
                Err(ReportError::NeedsPass) => unfinished.push(name),
                Err(error) => return Err(error),
            }
        }
        Ok(reports)
    }

    fn to_response(&self, reports: Map<String, Value>) -> Value {
        if self.is_single {
            reports.into_values().next().unwrap_or_default()
        } else {
            Value::Object(reports)
        }
    }
}

fn is_included_in_all(name: &str, query: &Query) -> bool {
    match name {
        "cases" | "warnings" | "retention" | "goal_progress" => false,
        _ if CUSTOMER_LIST_REPORTS.contains(&name) => !query.omits_customer_lists,
        "attribution" => query.attribution.is_some(),
        "volume" => query.volume.is_some(),
        "in_progress" => query.ends.is_some(),
        _ => true,
    }
}

/// Returns the unfiltered log with the step names that reports and filters see.
pub(crate) fn name_steps(scope: QueryScope<'_>, namer: Option<&StepNamer<'_>>) -> Log {
    let named = namer.map_or_else(|| scope.log.clone(), |namer| namer.rename_log_steps(scope.log));
    scope.disambiguate_names("ambiguous steps", named)
}

/// Computes one report, or returns `None` if the query lacks what it needs.
fn compute_report(name: &str, scope: QueryScope<'_>) -> Result<Option<Value>, ReportError> {
    let QueryScope { log, query, .. } = scope;

    // Going through the key checks that each report has the type that its readers expect.
    macro_rules! by_key {
        ($($key:ident => $report:expr,)*) => {
            $(if name == key::$key.name() {
                return Ok($report.map(|report| key::$key.to_json(&report)));
            })*
        };
    }
    by_key! {
        SUMMARY => Some(counts::summary(scope)?),
        TOTALS => Some(totals::report(scope)?),
        ACTIVITIES => Some(scope.fold(name, || counts::activity_counts(log))?),
        START_ACTIVITIES => Some(scope.fold(name, || counts::cases_by_boundary_activity(log, <[Activity]>::first))?),
        END_ACTIVITIES => Some(scope.fold(name, || counts::cases_by_boundary_activity(log, <[Activity]>::last))?),
        DFG => Some(directly_follows_graph(scope)?),
        VARIANTS => Some(variants::report(scope)?),
        THROUGHPUT => Some(scope.fold(name, || counts::case_durations(log))?.timings()),
        SANKEY => Some(scope.fold(name, || flows::sankey(log))?.into_links()),
        SANKEY_COLLAPSED => Some(scope.fold(name, || flows::sankey_collapsed(log))?.into_links()),
        PATHS_FROM => flows::anchored_report(scope, query.anchor_from.as_deref(), flows::paths_from)?,
        PATHS_TO => flows::anchored_report(scope, query.anchor_to.as_deref(), flows::paths_to)?,
        FUNNEL => query.funnel.as_ref().map(|options| funnel::report(scope, options)).transpose()?,
        DWELL_UNTIL_NEXT => Some(edges::dwell_times(scope)?),
        DROPOFF => Some(goals::dropoff(scope)?),
        IN_PROGRESS => Some(flows::in_progress(scope)?),
        CONVERSION => scope.goals().map(|goals| goals::conversion(scope, &goals)).transpose()?,
        GOAL_PROGRESS => Some(goal_progress::report(scope)?),
        REWORK => Some(scope.fold(name, || counts::rework(log))?),
        BOTTLENECKS => Some(edges::bottlenecks(scope)?),
        EVENTUALLY_FOLLOWS_CASES => counts::eventually_follows(scope)?,
        COHORTS => Some(cohorts::CohortTable::new(scope)?.rows(cohorts::reports_unfinished_paths(scope))),
        RETENTION => Some(cohorts::CohortTable::new(scope)?.retention()),
        INCOMPLETE => Some(warnings::incomplete_report(scope)?),
        STAGES => query.stages.as_ref().map(|rules| stages::report(scope, rules)).transpose()?,
        SESSIONIZE => query.session_gap_s.map(|gap| sessions::report(scope, gap)).transpose()?,
        JOURNEYS => Some(samples::report(scope)?),
        INTERVAL => log.has_start_times().then(|| intervals::report(scope)).transpose()?,
        CONFORMANCE => Some(conformance::report(scope)?),
        COMPARE => query.compare.as_ref().map(|options| compare::report(scope, options)).transpose()?,
        DRIFT => query.drift.as_ref().map(|options| drift::report(scope, options)).transpose()?,
        PIVOT => query.pivot.as_ref().map(|options| pivot::report(scope, options)).transpose()?,
        ATTRIBUTION => touches::TouchFinder::new(scope, &query.attribution.clone().unwrap_or_default())?
            .map(|channels| touches::report(scope, &channels))
            .transpose()?,
        VOLUME => Some(volume::report(scope, &query.volume.clone().unwrap_or_default())?),
        CASES => Some(cases::report(scope)?),
    }
    Ok(None)
}

/// What the query must have for a report.
fn required_query_keys(report: &str) -> &'static str {
    match report {
        "paths_from" => "`anchor_from`, an activity",
        "paths_to" => "`anchor_to`, an activity",
        "funnel" => "`funnel`, with its steps",
        "conversion" | "attribution" => "`goals`, one or more activities",
        "stages" => "`stages`, each with a pattern for its activities",
        "sessionize" => "`session_gap_s`, the period of inactivity that ends a session",
        "compare" => "`compare`, with the conditions of a `group`",
        "drift" => "`drift`, with the periods to compare",
        "pivot" => "`pivot`, with its `rows`",
        "interval" => "`start_key` or `columns.start`, and a file that records when events started",
        _ => "at most 60 activities",
    }
}

/// For each activity, whether it has one of these names. A name that no activity has may be a
/// pattern, such as `shop.*`.
pub(crate) fn named_activity_mask(log: &Log, names: &[String]) -> Vec<bool> {
    let is_activity = |name: &str| log.find_activity(name).is_some() || log.is_literal_name(name);
    let patterns = names.iter().filter(|name| name.ends_with('*') && !is_activity(name));
    let mut chosen = matching_activity_mask(log, &Vec::from_iter(patterns.cloned()));
    for number in names.iter().filter_map(|name| log.find_activity(name)) {
        chosen[number as usize] = true;
    }
    chosen
}

/// For each activity, whether one of its names matches one of these patterns.
pub(crate) fn matching_activity_mask(log: &Log, patterns: &[String]) -> Vec<bool> {
    let mut matching = vec![false; log.names().len()];
    let names = log.names().iter().map(|name| &**name).zip(0..);
    for (name, number) in names.chain(log.aliases()) {
        matching[number as usize] |= patterns.iter().any(|pattern| matches_pattern(pattern, name));
    }
    matching
}

/// Like [`matching_activity_mask`], but an empty list matches every activity.
pub(crate) fn activity_mask_or_all(log: &Log, patterns: &[String]) -> Vec<bool> {
    match patterns {
        [] => vec![true; log.names().len()],
        patterns => matching_activity_mask(log, patterns),
    }
}
