//! The report configuration that users write.

mod conditions;
mod currency;
mod funnel;
mod items;
mod lower_bound;
mod needs;
mod pivot;
mod purchase;

pub use conditions::{EventFilter, Where};
pub(crate) use conditions::{ValueMatcher, is_event_property};
pub use currency::{is_currency_property, is_money_property};
pub use funnel::{Funnel, FunnelMode, Histogram, SplitAt};
pub use items::DEFAULT_ITEM_LIST;
pub use lower_bound::is_unknown_name_warning;
pub(crate) use needs::CountingRules;
pub use pivot::{After, Pivot, Rank};
pub use purchase::{
    PURCHASE_ACTIVITY, PURCHASE_AMOUNT_FIELD, PURCHASE_CURRENCY_FIELD, PurchaseRule, is_revenue,
};

use crate::definition::Repeats;
use crate::filter::Filter;
use crate::property::Property;
use crate::span::{Moment, Span};
use jiff::tz::TimeZone;
use serde::{Deserialize, Deserializer, Serialize, de::Error as _};
use sojourn_journey::data::reading::parse_zone_name;
use std::collections::{BTreeMap, BTreeSet};

/// A query. Every key is optional; a report that needs one is left out without it.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Query {
    /// The log file that the query was written for. Informational only.
    pub file: Option<String>,
    /// The columns that hold each event field, for a log that is a table.
    pub columns: Columns,
    /// The column separator: one character, or `tab`.
    pub sep: Option<String>,
    /// The XES attribute that holds an event's activity.
    pub activity_key: Option<String>,
    /// The attribute that says when an event began.
    pub start_key: Option<String>,
    /// Keeps only events with this lifecycle transition, ignoring case.
    pub lifecycle: Option<String>,
    /// Keeps only activities that start with one of these prefixes.
    #[serde(deserialize_with = "one_or_many")]
    pub act_prefix: Vec<String>,
    /// Whether to append the lifecycle transition to activity names, as in `ACTIVITY+TRANSITION`.
    pub suffix_lifecycle: bool,
    /// Activities to leave out; `bank.*` matches a prefix.
    #[serde(deserialize_with = "one_or_many")]
    pub hide: Vec<String>,
    /// Names each event that has this property by its value, instead of by its activity.
    pub step_name: Option<Property>,
    /// How to treat consecutive events of the same step. The default is the definition's setting,
    /// or else to keep them.
    pub repeats: Option<Repeats>,
    /// The expression of each variable, such as `signal.data.amount`. A value lasts until a signal
    /// changes it.
    pub variables: BTreeMap<String, String>,
    /// The signals that become the activity [`PURCHASE_ACTIVITY`]. Whoever builds the log from
    /// signals applies it.
    pub purchase: Option<PurchaseRule>,
    /// The list whose entries have the properties `item.FIELD`: a field, or an expression. The
    /// default is [`DEFAULT_ITEM_LIST`].
    pub items: Option<String>,
    /// The activities whose events the reader takes for orders. The warnings say if they seem to be
    /// the items of orders instead.
    #[serde(deserialize_with = "one_or_many")]
    pub counted_as_orders: Vec<String>,
    /// For a journey's paths, whether events within a stage, such as `(action failed)`, also appear
    /// as activities.
    pub details: bool,
    /// Keeps only cases that match all of these filters.
    #[serde(deserialize_with = "deserialize_filters")]
    pub filter: Vec<Filter>,
    /// Selects the events that are counted, a funnel's first step, a cohort's start and attributed
    /// conversions. Other reports cover the cases that have a matching event.
    #[serde(rename = "where")]
    pub where_: Where,
    /// Selects the same events as `where`, by their time. Unlike `during`, it does not cut paths.
    pub when: Span,
    /// Events that match any of these are left out. Whoever builds the log applies it, with
    /// [`crate::report::apply_exclusions`].
    #[serde(deserialize_with = "conditions::deserialize_alternatives")]
    pub exclude: Vec<Where>,
    /// What the pivot table and the totals count. By default, they count events only to sum their
    /// amounts.
    pub counts: Option<Counts>,
    /// Only events in this time range count.
    pub during: Span,
    /// The time zone of calendar periods and of times without an offset. The default is UTC.
    #[serde(deserialize_with = "deserialize_time_zone")]
    pub time_zone: Option<TimeZone>,
    /// The time up to which events are known. The default is the time of the log's last event.
    pub as_of: Option<Moment>,
    /// The property to sum and average, or the name of a variable.
    pub measure: Option<String>,
    /// The currency of the sums. Amounts of events that state another are left out.
    pub currency: Option<String>,
    /// When paths end. Without it, they stay open.
    pub ends: Option<PathEnds>,
    /// The periods and events of the `cohorts` and `retention` reports.
    pub cohorts: Option<Cohorts>,
    /// The channels of the `attribution` report.
    pub attribution: Option<Attribution>,
    /// The periods of the `volume` report.
    pub volume: Option<Volume>,
    /// The two groups of cases for the `compare` report.
    pub compare: Option<Compare>,
    /// The recent and baseline periods for the `drift` report.
    pub drift: Option<Drift>,
    /// The configuration of the `pivot` report.
    pub pivot: Option<Pivot>,
    /// The reference model for `conformance`. By default, it is built from the most frequent
    /// variants.
    pub model: Option<Model>,
    /// The activities that are a goal.
    #[serde(deserialize_with = "one_or_many")]
    pub goals: Vec<String>,
    /// The steps that lead to the goal, from the earliest to the furthest. By default, they come
    /// from the definition, or else from the paths.
    #[serde(deserialize_with = "one_or_many")]
    pub order: Vec<String>,
    /// The steps of a funnel.
    pub funnel: Option<Funnel>,
    /// Where `paths_from` begins.
    pub anchor_from: Option<String>,
    /// Where `paths_to` ends.
    pub anchor_to: Option<String>,
    /// Each stage's name and a regular expression for its activities. The first match wins.
    pub stages: Option<Vec<(String, String)>>,
    /// The period of inactivity that ends a session, in seconds.
    pub session_gap_s: Option<f64>,
    /// How many variants are listed.
    pub variants_top: Option<usize>,
    /// How many cases are listed.
    pub cases_top: Option<usize>,
    /// `[k, n]` lists only the cases in part `k` of `n`, counting from 0. A customer is always in
    /// the same part.
    pub cases_part: Option<(u32, std::num::NonZeroU32)>,
    /// How many steps outside the model `conformance` lists.
    pub deviations_top: Option<usize>,
    /// `conformance` skips alignment if the total length of all variants exceeds this.
    pub align_limit: Option<u64>,
    /// Set by [`crate::Definition::apply_defaults`].
    #[serde(skip)]
    pub repeats_of_definition: Option<Repeats>,
    /// Set by [`crate::Definition::apply_defaults`]. It includes the definition's goal.
    #[serde(skip)]
    pub order_of_definition: Vec<String>,
    /// Whether `goals` are the ends of a journey, which count only for executions that converted
    /// there.
    #[serde(skip)]
    pub goals_of_journey: bool,
    /// Whether `ends` are those of a journey, which count only for executions that have ended.
    #[serde(skip)]
    pub ends_of_journey: bool,
    /// Whether `all` leaves out the reports that name customers.
    #[serde(skip)]
    pub omits_customer_lists: bool,
    /// Accepted for compatibility with other tools, and ignored.
    pub inductive: serde::de::IgnoredAny,
    /// Accepted for compatibility with other tools, and ignored.
    pub replay: serde::de::IgnoredAny,
    /// Accepted for compatibility with other tools, and ignored.
    pub pm4py_alignment: serde::de::IgnoredAny,
}

impl Query {
    /// Whether the shape of a path ignores consecutive repeats, even in a log that keeps them.
    pub(crate) fn merges_repeats(&self) -> bool {
        self.repeats.or(self.repeats_of_definition) == Some(Repeats::Merge)
    }

    /// The time zone of the report.
    pub fn zone(&self) -> TimeZone {
        self.time_zone.clone().unwrap_or(TimeZone::UTC)
    }
}

/// What a pivot table counts, which decides when variables are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Counts {
    /// Each event is grouped and filtered by the values that variables had at that moment.
    Events,
    /// Each path is grouped and filtered by its newest values.
    Paths,
}

/// When a path counts as ended.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PathEnds {
    /// Its last event is one of these activities; `bank.*` matches a prefix.
    #[serde(deserialize_with = "one_or_many")]
    pub at: Vec<String>,
    /// It has been inactive for more than this many seconds.
    pub after_s: Option<f64>,
}

/// How cohorts are formed and followed.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Cohorts {
    /// The length of a period.
    pub period: Unit,
    /// The number of periods after the first.
    pub periods: usize,
    /// What a path definition's cohorts consist of.
    pub of: CohortsOf,
    /// A case joins the cohort of its first event that matches this. The default is any event.
    pub start: Option<EventFilter>,
    /// Later events that match this make a case active. By default, any event does, including the
    /// start.
    #[serde(rename = "return")]
    pub return_: Option<EventFilter>,
    /// Only cases whose start event is in this time range count.
    pub started: Span,
    /// The events whose `measure` each cohort adds up, from the start event on.
    pub sum: Option<EventFilter>,
}

impl Default for Cohorts {
    fn default() -> Cohorts {
        Cohorts {
            period: Unit::Month,
            periods: 12,
            of: CohortsOf::default(),
            start: None,
            return_: None,
            started: Span::default(),
            sum: None,
        }
    }
}

/// The members of a path definition's cohorts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CohortsOf {
    /// Customers, who stay in their cohort when a path ends.
    #[default]
    Customers,
    /// Paths, so a returning customer joins another cohort.
    Paths,
}

/// Which events can get credit for a conversion.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Attribution {
    /// The activities that are channels; `mail.*` matches a prefix. The default is all of them.
    #[serde(deserialize_with = "one_or_many")]
    pub channels: Vec<String>,
    /// Takes the channel from this property rather than the activity. Events without it are not
    /// touches.
    pub channel: Option<Property>,
    /// The most seconds between a touch and the conversion.
    pub window_s: Option<f64>,
    /// Which conversions a touch can get credit for.
    pub credit: Credit,
    /// Also counts the cases behind whole conversions, since a case can have several.
    pub count_cases: bool,
}

/// Which of the conversions that follow a touch it can get credit for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Credit {
    /// Only the next one.
    #[default]
    Next,
    /// Every one within the window.
    Every,
}

/// The periods in which to count paths that started and ended.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Volume {
    /// The length of a period.
    pub period: Unit,
    /// The number of periods, up to and including the present one.
    pub periods: usize,
    /// Time ranges to use instead.
    pub ranges: Vec<Span>,
}

impl Default for Volume {
    fn default() -> Volume {
        Volume { period: Unit::Week, periods: 12, ranges: Vec::new() }
    }
}

/// The columns that hold each event field, for a log that is a table.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Columns {
    pub case: Option<String>,
    pub activity: Option<String>,
    /// One column, or separate columns for the date and the time of day.
    #[serde(deserialize_with = "one_or_many")]
    pub timestamp: Vec<String>,
    /// The column of start times.
    pub start: Option<String>,
    /// The column of lifecycle transitions.
    pub lifecycle: Option<String>,
}

/// Two groups of cases.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Compare {
    /// The filters that select the first group.
    #[serde(deserialize_with = "deserialize_filters")]
    pub group: Vec<Filter>,
    /// The filters that select the second group. If empty, it has every case outside the first.
    #[serde(default, deserialize_with = "deserialize_filters")]
    pub with: Vec<Filter>,
}

/// The two periods that the `drift` report compares: the log's most recent days, and a baseline
/// just before them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Drift {
    /// The length of the recent period, in days.
    pub days: u32,
    /// The length of the baseline period, in days.
    pub before: u32,
}

impl Default for Drift {
    fn default() -> Drift {
        Drift { days: 7, before: 28 }
    }
}

/// A dimension by which events are grouped into rows or columns.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum GroupBy {
    /// The event's activity.
    Activity,
    /// The next event's activity.
    Next,
    /// The first activity of the case.
    First,
    /// The last activity of the case.
    Last,
    /// The version of the journey in which the case began.
    Version,
    /// The value of a property.
    Property(Property),
    /// The period in which the event occurred.
    Time(Unit),
    /// The period in which the case started.
    Begun(Unit),
}

/// A calendar unit for grouping by time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Unit {
    Hour,
    Weekday,
    Day,
    Week,
    Month,
    Quarter,
    Year,
}

impl Unit {
    const ALL: [Unit; 7] =
        [Unit::Hour, Unit::Weekday, Unit::Day, Unit::Week, Unit::Month, Unit::Quarter, Unit::Year];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Unit::Hour => "hour",
            Unit::Weekday => "weekday",
            Unit::Day => "day",
            Unit::Week => "week",
            Unit::Month => "month",
            Unit::Quarter => "quarter",
            Unit::Year => "year",
        }
    }

    /// Whether its periods come round again, as the hours of a day do.
    pub(crate) fn is_cyclic(self) -> bool {
        matches!(self, Unit::Hour | Unit::Weekday)
    }
}

impl GroupBy {
    pub(crate) fn property(&self) -> Option<&Property> {
        match self {
            GroupBy::Property(property) => Some(property),
            _ => None,
        }
    }
}

impl TryFrom<String> for GroupBy {
    type Error = String;

    fn try_from(text: String) -> Result<GroupBy, String> {
        let unit = |text: &str| Unit::ALL.into_iter().find(|unit| unit.name() == text);
        let found = match text.as_str() {
            "activity" => Some(GroupBy::Activity),
            "next" => Some(GroupBy::Next),
            "first" => Some(GroupBy::First),
            "last" => Some(GroupBy::Last),
            "version" => Some(GroupBy::Version),
            "first_time" => Some(GroupBy::Property(Property::FirstTime)),
            text if text.contains('.') => return text.parse().map(GroupBy::Property),
            text => match text.strip_prefix("begun_") {
                Some(text) => unit(text).map(GroupBy::Begun),
                None => unit(text).map(GroupBy::Time),
            },
        };
        found.ok_or_else(|| {
            format!(
                "{text:?}: expected activity, next, first, last, version, a property such as event.FIELD or vars.NAME, \
                 or one of hour, weekday, day, week, month, quarter and year, optionally prefixed with begun_"
            )
        })
    }
}

pub(crate) fn deserialize_time_zone<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<TimeZone>, D::Error> {
    let zone = |name: String| {
        parse_zone_name(&name).map_err(|_| {
            D::Error::custom(format!("{name:?}: expected a time zone such as Europe/Amsterdam"))
        })
    };
    Option::<String>::deserialize(from)?.map(zone).transpose()
}

/// A process model: the allowed first activities, transitions and last activities. Events of other
/// activities are ignored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Model {
    pub starts: Vec<String>,
    /// `[from, to]`: the second may come directly after the first.
    pub edges: Vec<(String, String)>,
    pub ends: Vec<String>,
}

impl Model {
    /// A model for cases that may still be in progress, and so may end at any activity in `all`.
    pub fn open_ended(
        starts: Vec<String>,
        edges: Vec<(String, String)>,
        all: Vec<String>,
    ) -> Model {
        Model { starts, edges, ends: all }
    }

    pub(crate) fn names(&self) -> BTreeSet<&str> {
        let pairs = self.edges.iter().flat_map(|(from, to)| [from, to]);
        self.starts.iter().chain(&self.ends).chain(pairs).map(String::as_str).collect()
    }
}

#[derive(Deserialize)]
#[serde(untagged)]
enum OneOrMany {
    One(String),
    Many(Vec<String>),
}

impl From<OneOrMany> for Vec<String> {
    fn from(value: OneOrMany) -> Vec<String> {
        match value {
            OneOrMany::One(text) => vec![text],
            OneOrMany::Many(texts) => texts,
        }
    }
}

pub(crate) fn one_or_many<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    Ok(Option::<OneOrMany>::deserialize(from)?.map_or_else(Vec::new, Into::into))
}

fn deserialize_filters<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Filter>, D::Error> {
    // Dispatch manually, because an untagged enum's error would not say which key is wrong.
    let value = serde_json::Value::deserialize(from)?;
    let read = match value {
        serde_json::Value::Null => Ok(Vec::new()),
        serde_json::Value::Array(_) => serde_json::from_value(value),
        one => serde_json::from_value(one).map(|one| vec![one]),
    };
    read.map_err(|e| D::Error::custom(format!("filter: {e}")))
}
