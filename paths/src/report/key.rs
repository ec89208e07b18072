//! Ties each report's name to its type, both for the code that computes it and for the code that
//! reads it.
//!
//! ```
//! use sojourn_paths::{LogBuilder, Query, report};
//!
//! let log = LogBuilder::default().build();
//! let reports = report::compute("summary,dfg", &log, &Query::default())?;
//! assert_eq!(report::key::SUMMARY.read(&reports)?.cases, 0);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

use super::types::*;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;
use std::marker::PhantomData;

/// The name of a report of type `T`.
#[derive(Debug)]
pub struct Key<T> {
    name: &'static str,
    report: PhantomData<fn() -> T>,
}

/// Why a report could not be read from JSON.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The JSON has no report with this name.
    #[error("the report {0} is missing")]
    Missing(&'static str),
    /// The report lacks a key, or has a value of the wrong type.
    #[error("the report {0} has an unexpected format: {1}")]
    Format(&'static str, serde_json::Error),
}

impl<T> Key<T> {
    /// The name to request the report by.
    pub const fn name(&self) -> &'static str {
        self.name
    }
}

impl<T: DeserializeOwned> Key<T> {
    /// Reads the report from an object of several. Unknown keys are ignored, since a newer server
    /// may have added them.
    ///
    /// # Errors
    /// The report is missing or doesn't match its type.
    pub fn read(&self, reports: &Value) -> Result<T, ReadError> {
        let report = reports.get(self.name).ok_or(ReadError::Missing(self.name))?;
        T::deserialize(report).map_err(|error| ReadError::Format(self.name, error))
    }
}

impl<T: Serialize> Key<T> {
    /// Converts the report to its public form. A `Value` sorts its keys, so the order of a struct's
    /// fields doesn't matter.
    pub(crate) fn to_json(&self, report: &T) -> Value {
        serde_json::to_value(report).expect("the maps in reports have string keys")
    }
}

macro_rules! keys {
    ($($key:ident = $name:ident: $report:ty;)*) => {
        $(
            #[doc = concat!("The `", stringify!($name), "` report.")]
            pub const $key: Key<$report> = Key { name: stringify!($name), report: PhantomData };
        )*

        /// Every report, by name.
        #[cfg(test)]
        #[derive(schemars::JsonSchema)]
        #[expect(dead_code, reason = "only its schema is used")]
        pub(super) struct Reports {
            $($name: $report,)*
        }
    };
}

keys! {
    SUMMARY = summary: Summary;
    TOTALS = totals: Totals;
    ACTIVITIES = activities: BTreeMap<String, ActivityCounts>;
    START_ACTIVITIES = start_activities: BTreeMap<String, u64>;
    END_ACTIVITIES = end_activities: BTreeMap<String, u64>;
    DFG = dfg: Vec<Edge>;
    VARIANTS = variants: Variants;
    THROUGHPUT = throughput: Timings;
    SANKEY = sankey: Vec<Link>;
    SANKEY_COLLAPSED = sankey_collapsed: Vec<Link>;
    PATHS_FROM = paths_from: AnchoredFlows;
    PATHS_TO = paths_to: AnchoredFlows;
    FUNNEL = funnel: Vec<Funnel>;
    DWELL_UNTIL_NEXT = dwell_until_next: BTreeMap<String, Timings>;
    DROPOFF = dropoff: BTreeMap<String, Dropoff>;
    IN_PROGRESS = in_progress: InProgress;
    CONVERSION = conversion: Conversion;
    GOAL_PROGRESS = goal_progress: GoalProgress;
    REWORK = rework: BTreeMap<String, Rework>;
    BOTTLENECKS = bottlenecks: Bottlenecks;
    EVENTUALLY_FOLLOWS_CASES = eventually_follows_cases: Vec<PairCount>;
    COHORTS = cohorts: Vec<Cohort>;
    RETENTION = retention: Retention;
    INCOMPLETE = incomplete: Incomplete;
    STAGES = stages: Stages;
    SESSIONIZE = sessionize: Sessions;
    JOURNEYS = journeys: BTreeMap<String, Vec<TimedActivity>>;
    INTERVAL = interval: Intervals;
    CONFORMANCE = conformance: Conformance;
    COMPARE = compare: Comparison;
    DRIFT = drift: Drift;
    PIVOT = pivot: Pivot;
    ATTRIBUTION = attribution: Attribution;
    VOLUME = volume: Volume;
    CASES = cases: Cases;
    WARNINGS = warnings: Vec<WarningRow>;
}
