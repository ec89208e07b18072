//! Differences between two groups, between two periods, and from a model.

use super::PairCount;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Two groups of cases, side by side. A `p` is null if there are too few cases for a test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Comparison {
    pub cases: [u64; 2],
    pub events: [u64; 2],
    /// The number of cases that each group needs for a test.
    pub least_cases: u64,
    pub duration: ComparedDuration,
    /// Omitted if the query has no goals.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub goal: Option<ComparedShare>,
    pub activities: Vec<ComparedActivity>,
    pub follows: Vec<ComparedStep>,
}

/// The median duration of the cases in two groups.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ComparedDuration {
    pub median: [Option<f64>; 2],
    /// Whether `median` and `p` come from durations that were rounded, by up to 0.2%. Omitted if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub approximate: bool,
    pub p: Option<f64>,
    pub differs: bool,
}

/// The cases in two groups that have something in common.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ComparedShare {
    pub cases: [u64; 2],
    pub share: [Option<f64>; 2],
    pub p: Option<f64>,
    pub differs: bool,
}

/// The cases in two groups that have an activity.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ComparedActivity {
    pub activity: String,
    #[serde(flatten)]
    pub having: ComparedShare,
}

/// A step in two groups, with the cases that took it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ComparedStep {
    pub cases: [u64; 2],
    #[serde(flatten)]
    pub step: StepDifference,
}

/// How often and how soon one activity follows another, in two groups or periods.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct StepDifference {
    pub from: String,
    /// `__END__` if the path ends after `from`.
    pub to: String,
    pub times: [u64; 2],
    /// The share of all steps after `from`.
    pub share: [Option<f64>; 2],
    pub share_p: Option<f64>,
    pub share_differs: bool,
    pub median: [Option<f64>; 2],
    pub wait_p: Option<f64>,
    pub wait_differs: bool,
    /// Whether `median` and `wait_p` come from waits that were rounded, by up to 0.2%. Omitted if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub approximate: bool,
}

/// The period from `since` to `until`, compared with the one from `before` to `since`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Drift {
    pub before: Option<String>,
    pub since: Option<String>,
    pub until: Option<String>,
    /// The number of `follows` and `stalls` that differ.
    pub changed: u64,
    pub follows: Vec<StepDifference>,
    #[serde(default)]
    pub stalls: Vec<Stall>,
    /// The number of steps in each period.
    pub steps: [u64; 2],
    /// The number of steps that an activity needs in each period for a test.
    pub least_steps: u64,
    /// The number of tests that had enough steps.
    pub tests: u64,
    /// The activities with too few steps for a test.
    pub too_few_steps: Vec<String>,
    /// The number of events that were ignored because they are dated long after all others.
    pub ignored_events: u64,
}

/// How often an activity had no next step within the usual time, in two periods.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Stall {
    pub activity: String,
    pub usual_s: f64,
    pub due: [u64; 2],
    pub stalled: [u64; 2],
    pub share: [Option<f64>; 2],
    pub p: Option<f64>,
    pub differs: bool,
}

/// How closely cases follow a model.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Conformance {
    pub model: ConformanceModel,
    pub edge_check: EdgeCheck,
    /// Omitted if the variants exceed the query's `align_limit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub alignment: Option<Alignment>,
}

/// The steps that the model allows.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ConformanceModel {
    /// `[from, to]`.
    pub edges: Vec<(String, String)>,
    pub starts: Vec<String>,
    pub ends: Vec<String>,
    /// The number of variants that the model was made from. Omitted if the query has a model.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from_top_variants: Option<u64>,
    /// The number of cases that took those variants.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub covers_cases: Option<u64>,
}

/// The starts, steps and ends that are outside the model.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EdgeCheck {
    pub checks: u64,
    pub violations: u64,
    pub fitness: Option<f64>,
    pub conforming_cases: u64,
    pub bad_edges: Vec<PairCount>,
    pub bad_starts: BTreeMap<String, u64>,
    pub bad_ends: BTreeMap<String, u64>,
}

/// The cost of fitting cases to the model: the number of steps to remove or insert.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Alignment {
    pub empty_trace_cost: u64,
    pub mean_fitness: Option<f64>,
    pub log_fitness: Option<f64>,
    pub cost_zero_cases: u64,
    /// The number of cases with each cost.
    pub cost_histogram_cases: BTreeMap<String, u64>,
    pub top_variant_costs: Vec<u64>,
}
