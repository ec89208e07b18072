//! Totals, pivot tables, funnels, cohorts, volume and attribution.

use super::Timings;
use crate::filter::Selector;
use crate::query::FunnelMode;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Typical durations in seconds, which are null if there are none.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Spread {
    pub median: Option<f64>,
    pub mean: Option<f64>,
    pub p95: Option<f64>,
    /// Whether `median` and `p95` are estimates, within 0.2%. Omitted if they are exact.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub approximate: bool,
}

/// The sum and mean of the query's measure.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Amounts {
    /// The number of cases that have an amount.
    pub n: u64,
    pub sum: f64,
    pub mean: Option<f64>,
}

/// Single numbers for a whole log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Totals {
    pub cases: u64,
    pub customers: u64,
    pub events: u64,
    pub duration: Spread,
    /// Omitted if the query has no goals.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub converted: Option<u64>,
    /// Omitted if the query has no goals, and null if there are no cases.
    #[cfg_attr(test, schemars(extend("nullable" = true)))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conversion: Option<Option<f64>>,
    /// Omitted if the query has no measure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<TotalAmounts>,
}

/// The query's measure over a whole log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TotalAmounts {
    #[serde(flatten)]
    pub amounts: Amounts,
    pub min: Option<f64>,
    pub max: Option<f64>,
    /// The number of cases whose value is not a number, or of events if amounts are summed per
    /// event.
    pub not_numeric: u64,
}

/// A row, column, group or period.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AxisEntry {
    /// Null for the remainder, which combines the keys that have no entry of their own.
    pub key: Option<String>,
    /// The number of keys in the remainder.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub others: Option<u64>,
    /// How a filter selects the remainder.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub select: Option<Selector>,
    /// The start of a period that doesn't recur, or null if the time is out of range.
    #[cfg_attr(test, schemars(extend("nullable" = true)))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Option<String>>,
    /// The end of that period.
    #[cfg_attr(test, schemars(extend("nullable" = true)))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<Option<String>>,
}

/// A pivot table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Pivot {
    pub rows: Vec<AxisEntry>,
    pub columns: Vec<AxisEntry>,
    /// The cells for each of `rows`.
    pub table: Vec<PivotRow>,
    /// The totals of the columns.
    pub all: PivotRow,
    /// Omitted if the query has no measure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub amount_rule: Option<AmountRule>,
}

/// Where the amounts in a sum came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum AmountRule {
    /// Each path added its newest value.
    Path,
    /// Each event added its own value.
    Own,
    /// Each event added its path's value at that moment, unless that had been counted.
    Carried,
    /// Some activities followed the rule `own`, and others `carried`.
    Mixed,
}

/// A row of a pivot table. A cell is null if it has no events.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PivotRow {
    pub cells: Vec<Option<PivotCell>>,
    /// The total of the row.
    pub all: Option<PivotCell>,
}

/// The metrics in one cell of a pivot table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PivotCell {
    /// The number of events.
    pub times: u64,
    pub cases: u64,
    /// The number of distinct customers.
    pub customers: u64,
    /// The number of cases whose last event is in this cell.
    pub ended: u64,
    /// How many of `ended` are still open. Omitted if the query doesn't say when paths end.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub in_progress: Option<u64>,
    /// How many of `ended` have dropped off. Omitted if the query has neither goals nor ends, when
    /// all have.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dropped: Option<u64>,
    /// How many of `cases` a merge ended, if any. `conversion` leaves them out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub merged: Option<u64>,
    /// Omitted, like `conversion`, if the query has no goals.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub converted: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub conversion: Option<f64>,
    /// Omitted if the query has no measure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<Amounts>,
    /// Omitted if the table has no `distinct`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub distinct: Option<DistinctCount>,
    /// The time until the next event. Omitted, like `duration`, if the query turns `timings` off.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wait: Option<Spread>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub duration: Option<Spread>,
}

/// The number of different values of a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DistinctCount {
    pub count: u64,
    /// Whether the log was too large for an exact count.
    pub estimated: bool,
}

/// A funnel in one mode.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Funnel {
    pub mode: FunnelMode,
    pub window_s: Option<f64>,
    pub cases: u64,
    pub steps: Vec<FunnelStep>,
    /// Present if the query has `by`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub groups: Option<Vec<FunnelGroup>>,
    /// Present if the query has `over`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub periods: Option<Vec<FunnelGroup>>,
    /// Present if the query has `histogram`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_to_convert: Option<TimeToConvert>,
}

/// The seconds from a funnel's first step to its last. The percentiles are null if no case got that
/// far.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TimeToConvert {
    pub n: u64,
    pub p25: Option<f64>,
    pub median: Option<f64>,
    pub p75: Option<f64>,
    pub p90: Option<f64>,
    pub p95: Option<f64>,
    /// Whether the percentiles are estimates, within 0.2%. Omitted if they are exact.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub approximate: bool,
    pub bins: Vec<DurationBin>,
}

/// The cases that took at least `from_s` seconds, but less than `to_s`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DurationBin {
    pub from_s: f64,
    /// Null for a bin without an upper bound.
    pub to_s: Option<f64>,
    pub cases: u64,
}

/// A step of a funnel.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FunnelStep {
    /// The activities that count as this step.
    pub step: Vec<String>,
    pub reached: u64,
    pub rate_from_first: Option<f64>,
    pub rate_from_prev: Option<f64>,
    /// The cases that got no further. Null for the last step.
    pub dropped: Option<u64>,
    /// How many of `dropped` can still take the next step. Null for the last step.
    #[cfg_attr(test, schemars(extend("nullable" = true)))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub in_progress: Option<Option<u64>>,
    /// How many of `dropped` reached a neutral end, and so have not dropped off. Omitted if none
    /// did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub finished: Option<u64>,
    pub from_prev: Option<Timings>,
    pub from_first: Option<Timings>,
}

/// The counts of one group or period, for each step of a funnel.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FunnelGroup {
    #[serde(flatten)]
    pub entry: AxisEntry,
    pub conversion: Option<f64>,
    pub reached: Vec<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub in_progress: Option<Vec<u64>>,
    /// The executions that stopped at each step by reaching a neutral end. Omitted if none did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub finished: Option<Vec<u64>>,
    /// A group's own periods, if the query has both `by` and `over`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub periods: Option<Vec<FunnelGroup>>,
}

/// The cases that started in one period. Only the `active_in_` and `converted_in_` keys for the
/// query's unit are present.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Cohort {
    pub cohort: String,
    pub size: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub active_in_day: Option<Vec<u64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub active_in_week: Option<Vec<u64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub active_in_month: Option<Vec<u64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub active_in_quarter: Option<Vec<u64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub active_in_year: Option<Vec<u64>>,
    /// Omitted, like the `converted_in_` keys, if the query has no goals.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub converted: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub converted_in_day: Option<Vec<u64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub converted_in_week: Option<Vec<u64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub converted_in_month: Option<Vec<u64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub converted_in_quarter: Option<Vec<u64>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub converted_in_year: Option<Vec<u64>>,
    /// The start of each period, and the end of the last. Present if the query has `cohorts` or
    /// `as_of`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bounds: Option<Vec<Option<String>>>,
    /// The number of periods that are over. Present with `bounds`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub complete: Option<usize>,
    /// The number of periods that are over or in progress. Present with `bounds`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub started: Option<usize>,
    /// Present if the query's `cohorts` has `sum`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<CohortValue>,
}

/// The sum of the query's measure over a cohort's cases, from their start events on.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CohortValue {
    /// Includes the amounts after the last period.
    pub sum: f64,
    /// The sum up to the end of each period.
    pub cumulative: Vec<f64>,
}

impl Cohort {
    /// The cases that were active in each period, whatever the unit.
    pub fn active_per_period(&self) -> Option<&[u64]> {
        let units = [
            &self.active_in_day,
            &self.active_in_week,
            &self.active_in_month,
            &self.active_in_quarter,
            &self.active_in_year,
        ];
        units.into_iter().find_map(Option::as_deref)
    }

    /// The cases that converted in each period, whatever the unit, or `None` if the query has no
    /// goals.
    pub fn conversions_per_period(&self) -> Option<&[u64]> {
        let units = [
            &self.converted_in_day,
            &self.converted_in_week,
            &self.converted_in_month,
            &self.converted_in_quarter,
            &self.converted_in_year,
        ];
        units.into_iter().find_map(Option::as_deref)
    }
}

/// Cohorts, with their average.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Retention {
    pub cohorts: Vec<Cohort>,
    /// One entry for each period that has started for any cohort.
    pub average: Vec<RetentionPeriod>,
}

/// One period of all the cohorts for which it is over.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RetentionPeriod {
    /// The number of cases in those cohorts.
    pub size: u64,
    pub active: u64,
    /// Omitted if the query has no goals.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub converted: Option<u64>,
    /// `active` as a share of `size`.
    pub rate: f64,
    /// False if the period is over for no cohort. The counts are then those of the cohort for which
    /// it is in progress.
    pub complete: bool,
    /// The counted cases started before this time.
    pub started_before: Option<String>,
}

/// The parts of the funnel and the cohorts that are too early to judge.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Incomplete {
    pub as_of: Option<String>,
    /// The number of complete periods of each unfinished cohort.
    pub cohorts: BTreeMap<String, u64>,
    /// For each step, the cases that are still within the window. Omitted unless the funnel has
    /// one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub funnel: Option<Vec<u64>>,
}

/// How many paths started, ended and converted over time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Volume {
    /// The number of paths that have not ended.
    pub open: u64,
    pub periods: Vec<VolumePeriod>,
}

/// A calendar period or one of the query's ranges.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct VolumePeriod {
    /// Omitted for a range.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Null for an open end, like `to`.
    pub from: Option<String>,
    pub to: Option<String>,
    pub entered: u64,
    pub exited: u64,
    /// Omitted if the query has no goals.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub converted: Option<u64>,
}

/// For each model, the credit that each channel gets.
pub type Credits = BTreeMap<String, BTreeMap<String, f64>>;

/// Conversions attributed to channels. Only `unattributed` counts paths without a channel.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Attribution {
    pub paths: u64,
    #[serde(serialize_with = "crate::attribution::serialize_count")]
    pub conversions: f64,
    /// The number of paths that did not convert.
    #[serde(serialize_with = "crate::attribution::serialize_count")]
    pub nulls: f64,
    pub channels: Vec<String>,
    pub models: Credits,
    pub markov: Markov,
    /// With `count_cases`, the cases by channel for `first_touch` and `last_touch`, and `all` and
    /// `unattributed` under `total`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cases: Option<BTreeMap<String, BTreeMap<String, u64>>>,
    /// The conversions without a channel. Omitted for a table of paths.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unattributed: Option<u64>,
    /// Omitted if conversions have no value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub value: Option<AttributedValue>,
}

/// The Markov chain behind the `markov_order1` model.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Markov {
    pub p_conversion: f64,
    /// For each channel, the share of conversions that would be lost without it.
    pub removal_effect: BTreeMap<String, f64>,
}

/// The value of conversions, attributed to channels.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AttributedValue {
    pub total: f64,
    pub models: Credits,
    /// The value of the conversions without a channel. Omitted for a table of paths.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unattributed: Option<f64>,
}
