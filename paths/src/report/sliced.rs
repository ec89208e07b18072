//! Computes reports on a log that is too large for memory, one slice of customers at a time.

use super::fold::SliceFoldState;
use super::{ReportError, RequestedReports, Warning, key};
use crate::definition::Definition;
use crate::log::Log;
use crate::query::Query;
use serde_json::{Map, Value, json};

/// Reports that are computed in passes over slices. Each pass must cover every customer once, with
/// all of a customer's cases in the same slice. The size and order of the slices don't matter.
///
/// ```
/// use sojourn_paths::report::SlicedReports;
/// use sojourn_paths::{Event, LogBuilder, Query};
///
/// let mut reports = SlicedReports::new("start_activities", None, &Query::default())?;
/// let starts = loop {
///     for customer in ["ann", "bob"] {
///         let mut slice = LogBuilder::default();
///         slice.add(&Event { case: customer, activity: "asked", time: 0, start: None })?;
///         let slice = slice.build();
///         reports.add_slice(&mut |_| slice.clone())?;
///     }
///     if let Some(answer) = reports.finish_pass()? {
///         break answer;
///     }
/// };
/// assert_eq!(starts, serde_json::json!({ "asked": 2 }));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct SlicedReports {
    request: RequestedReports,
    query: Query,
    views: Vec<ReportsSharingLogView>,
}

/// The reports that share one view of the log.
struct ReportsSharingLogView {
    definition: Option<Definition>,
    names: Vec<&'static str>,
    unfinished: Vec<&'static str>,
    finished: Map<String, Value>,
    folds: SliceFoldState,
}

impl SlicedReports {
    /// Prepares the reports that [`super::compute`] or [`super::compute_with_definition`] would
    /// return.
    ///
    /// # Errors
    /// There is no such report.
    pub fn new(
        names: &str,
        definition: Option<&Definition>,
        query: &Query,
    ) -> Result<SlicedReports, ReportError> {
        let request = RequestedReports::new(names, query)?;
        let to_view = |definition, names: Vec<&'static str>| ReportsSharingLogView {
            definition,
            unfinished: names.clone(),
            names,
            finished: Map::new(),
            folds: SliceFoldState::default(),
        };
        let views = match definition {
            None => vec![to_view(None, request.names.clone())],
            Some(definition) => request
                .group_by_view(definition, query)
                .into_iter()
                .map(|(definition, names)| to_view(Some(definition), names))
                .collect(),
        };
        Ok(SlicedReports { request, query: query.clone(), views })
    }

    /// Estimates percentiles once a log has more than this many events, instead of 30 million.
    pub fn with_max_exact_events(mut self, events: u64) -> SlicedReports {
        for reports in &mut self.views {
            reports.folds.max_exact_events = Some(events);
        }
        self
    }

    /// Counts a slice. `view` returns its paths for each variant of the definition that is needed.
    ///
    /// # Errors
    /// The query lacks what a report needs, or is invalid.
    pub fn add_slice(
        &mut self,
        view: &mut dyn FnMut(Option<&Definition>) -> Log,
    ) -> Result<(), ReportError> {
        for reports in self.views.iter_mut().filter(|reports| !reports.unfinished.is_empty()) {
            let slice = view(reports.definition.as_ref());
            reports.folds.start_slice(&slice);
            let scope = super::QueryScope::for_slice(&slice, &self.query, Some(&reports.folds));
            self.request.advance(scope, &reports.names, &mut reports.unfinished.clone())?;
        }
        Ok(())
    }

    /// Ends a pass, which must have had at least one slice, even if empty. Returns the answer, or
    /// `None` if it needs another pass.
    ///
    /// # Errors
    /// The same as for [`Self::add_slice`].
    pub fn finish_pass(&mut self) -> Result<Option<Value>, ReportError> {
        for reports in self.views.iter_mut().filter(|reports| !reports.unfinished.is_empty()) {
            let empty = reports.folds.finish_pass();
            let scope = super::QueryScope::for_slice(&empty, &self.query, Some(&reports.folds));
            let mut unfinished = reports.unfinished.clone();
            let finished = self.request.advance(scope, &reports.names, &mut unfinished)?;
            if !reports.folds.has_unconfirmed_assumptions() {
                reports.finished.extend(finished);
                reports.unfinished = unfinished;
            }
        }
        if self.views.iter().any(|reports| !reports.unfinished.is_empty()) {
            return Ok(None);
        }

        let mut all = Map::new();
        for reports in &self.views {
            super::add_reports(&mut all, reports.finished.clone());
        }
        if all.values().any(has_approximate_metric)
            && let Some(Value::Array(warnings)) = all.get_mut(key::WARNINGS.name())
        {
            warnings.push(json!(approximation_warning()));
        }
        Ok(Some(self.request.to_response(all)))
    }
}

fn has_approximate_metric(report: &Value) -> bool {
    match report {
        Value::Array(items) => items.iter().any(has_approximate_metric),
        Value::Object(fields) => {
            report["approximate"] == true || fields.values().any(has_approximate_metric)
        }
        _ => false,
    }
}

fn approximation_warning() -> Warning {
    let message = "some medians and percentiles are estimates, within 0.2%, because the events did \
                   not fit in memory; counts, sums and means are exact";
    Warning {
        kind: "approximate_percentiles",
        name: None,
        message: message.to_owned(),
        affects_filter: false,
    }
}
