//! Computes a request's reports on sliced logs. Reports on the same log share each slice.

use super::passes::run_pass;
use super::snapshot::{ReportSpec, Snapshot};
use super::table::SlicedLog;
use super::{PathsService, report_error_status};
use serde_json::Value;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_paths::report::{ReportError, SlicedReports};
use sojourn_paths::{Log, SeenSignalTypes};
use std::collections::BTreeMap;
use tonic::Status;

/// The JSON or the error of each report, by its position in the request.
type ReportResults = BTreeMap<usize, Result<String, Status>>;

/// Computes the reports, and returns them in the same order.
pub(super) async fn compute_sliced_reports(
    api: &PathsService,
    call: &CallContext,
    requests: Vec<(SlicedLog, ReportSpec)>,
) -> Result<Vec<Result<String, Status>>, Status> {
    let mut answers = ReportResults::new();
    let mut groups: Vec<(SlicedLog, ReportsSharingLog)> = Vec::new();
    for (position, (log, question)) in requests.into_iter().enumerate() {
        if let Some(text) = log.report_cache_slot(&question).get() {
            answers.insert(position, Ok(text.clone()));
            continue;
        }
        let known = groups.iter().position(|(other, _)| other.has_same_cases_and_columns(&log));
        let index = known.unwrap_or_else(|| {
            groups.push((log, ReportsSharingLog::default()));
            groups.len() - 1
        });
        groups[index].1.unfinished.push(UnfinishedReport::new(position, question));
    }

    while !groups.is_empty() {
        let mut visited = run_pass(api, call, groups, ReportsSharingLog::add_slice).await?;
        let finish_pass = move || {
            for (log, group) in &mut visited {
                group.finish_pass(log, &mut answers);
            }
            visited.retain(|(_, group)| !group.unfinished.is_empty());
            Ok((visited, answers))
        };
        (groups, answers) = api.compute_with_permit(call, finish_pass).await?;
    }
    Ok(answers.into_values().collect())
}

/// The reports on one log.
#[derive(Default)]
struct ReportsSharingLog {
    unfinished: Vec<UnfinishedReport>,
    seen_types: SeenSignalTypes,
    has_seen_all_types: bool,
}

impl ReportsSharingLog {
    fn add_slice(&mut self, slice: Log) -> Result<(), Status> {
        let snapshot = Snapshot::new(self.seen_types.record_slice_and_add_seen_types(&slice));
        for report in &mut self.unfinished {
            let Ok(partial) = &mut report.partial else { continue };
            if let Err(error) = partial.add_slice(&snapshot, &report.question) {
                report.partial = Err(error);
            }
        }
        Ok(())
    }

    /// Moves the reports that need no further pass to `answers`.
    fn finish_pass(&mut self, log: &SlicedLog, answers: &mut ReportResults) {
        for mut report in std::mem::take(&mut self.unfinished) {
            if !self.has_seen_all_types
                && self.seen_types.has_ambiguous_names(report.question.view.titles_by_type())
            {
                self.unfinished.push(UnfinishedReport::new(report.position, report.question));
                continue;
            }
            let Some(answer) = report.finish_pass().transpose() else {
                self.unfinished.push(report);
                continue;
            };
            if let Ok(text) = &answer {
                log.report_cache_slot(&report.question).get_or_init(|| text.clone());
            }
            answers.insert(report.position, answer);
        }
        self.has_seen_all_types = true;
    }
}

struct UnfinishedReport {
    position: usize,
    question: ReportSpec,
    /// An error ends this report, but not the others.
    partial: Result<ReportAccumulator, ReportError>,
}

impl UnfinishedReport {
    fn new(position: usize, question: ReportSpec) -> UnfinishedReport {
        UnfinishedReport { position, partial: ReportAccumulator::new(&question), question }
    }

    /// Returns the report's JSON, or `None` if it needs another pass.
    fn finish_pass(&mut self) -> Result<Option<String>, Status> {
        let partial = self.partial.as_mut().map_err(|error| report_error_status(error))?;
        let finished = partial.finish_pass().map_err(|error| report_error_status(&error))?;
        finished.map(|(report, warnings)| self.question.to_json(report, || warnings)).transpose()
    }
}

/// What the slices so far have contributed to a report.
struct ReportAccumulator {
    report: SlicedReports,
    /// The warnings about each condition in the query's `exclude`.
    exclusions: Vec<SlicedReports>,
}

impl ReportAccumulator {
    fn new(question: &ReportSpec) -> Result<ReportAccumulator, ReportError> {
        let definition = question.view.definition.as_deref();
        let queries = question.view.exclusion_queries();
        let exclusions = queries.map(|query| SlicedReports::new("warnings", None, &query));
        Ok(ReportAccumulator {
            report: SlicedReports::new(&question.report, definition, &question.query)?,
            exclusions: exclusions.collect::<Result<_, _>>()?,
        })
    }

    fn add_slice(&mut self, slice: &Snapshot, question: &ReportSpec) -> Result<(), ReportError> {
        for exclusion in &mut self.exclusions {
            exclusion.add_slice(&mut |_| slice.with_exclusion_columns(&question.view))?;
        }
        self.report.add_slice(&mut |definition| slice.view_with_definition(question, definition))
    }

    /// Returns the report and the warnings about its exclusions, once all are finished.
    fn finish_pass(&mut self) -> Result<Option<(Value, Vec<Value>)>, ReportError> {
        let mut report = self.report.finish_pass()?;
        let mut warnings = Vec::new();
        for exclusion in &mut self.exclusions {
            match exclusion.finish_pass()? {
                Some(found) => warnings.extend(found.as_array().into_iter().flatten().cloned()),
                None => report = None,
            }
        }
        Ok(report.map(|report| (report, warnings)))
    }
}
