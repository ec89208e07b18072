//! The configuration of a pivot table.

use super::{EventFilter, GroupBy, deserialize_time_zone, one_or_many};
use crate::filter::Metric;
use crate::property::Property;
use crate::span::Span;
use jiff::tz::TimeZone;
use serde::Deserialize;

/// A pivot table.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pivot {
    /// The grouping of its rows.
    pub rows: GroupBy,
    /// The grouping of its columns, if it has several.
    #[serde(default)]
    pub columns: Option<GroupBy>,
    /// Overrides the query's time zone.
    #[serde(default, deserialize_with = "deserialize_time_zone")]
    pub time_zone: Option<TimeZone>,
    /// Only events of these activities are counted, though goals and waits still come from whole
    /// paths.
    #[serde(default, deserialize_with = "one_or_many")]
    pub activities: Vec<String>,
    /// `false` omits waits and durations, which take most of the time to compute.
    #[serde(default)]
    pub timings: Option<bool>,
    /// Groups and filters each counted event by an earlier one.
    #[serde(default)]
    pub after: Option<After>,
    /// By default, the rows and columns with the most cases come first.
    #[serde(default)]
    pub rank: Option<Rank>,
    /// The property whose different values each cell counts.
    #[serde(default)]
    pub distinct: Option<Property>,
}

/// The earlier event, such as an email, that a counted event, such as a purchase, is credited to.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct After {
    /// The last earlier event that matches this gets the credit.
    pub event: EventFilter,
    /// The most seconds between the two events.
    #[serde(default)]
    pub window_s: Option<f64>,
    /// The time range in which the earlier event must be.
    #[serde(default)]
    pub at: Span,
    /// Selects the counted events, since the query's `where` tests the earlier one.
    #[serde(default)]
    pub then: EventFilter,
}

/// The number by which rows and columns are ordered, and so which of them are listed.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rank {
    /// One of a cell's numbers. The largest come first.
    pub metric: Metric,
    /// The property that `value`, `mean` or `distinct` measures. The default is the query's
    /// `measure`, or the table's `distinct`.
    #[serde(default)]
    pub measure: Option<String>,
}
