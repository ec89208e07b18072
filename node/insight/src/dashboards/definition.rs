//! The dashboard file format, as described in docs/analytics.md.

use super::calendar::{self, Grain, Period};
use crate::limits;
use jiff::{Span, SpanRelativeTo};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use sojourn_journey::marks::Sources;
use sojourn_paths::{By, Query};
use std::collections::BTreeMap;

/// The attribution models that Path Finder computes, with their display names.
pub(super) const MODELS: [(&str, &str); 7] = [
    ("first_touch", "first touch"),
    ("last_touch", "last touch"),
    ("linear", "linear"),
    ("position_40_20_40", "position-based"),
    ("decay_half_per_step", "decay"),
    ("shapley", "Shapley"),
    ("markov_order1", "Markov chain"),
];

/// A dashboard file.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Dashboard {
    /// The dashboard's name.
    pub dashboard: String,
    #[serde(default)]
    title: String,
    /// Dashboards are listed in this order.
    #[serde(default)]
    pub position: i32,
    pub period: Option<String>,
    pub time_zone: Option<String>,
    #[serde(default)]
    pub cards: Vec<Card>,
}

/// One card. Which keys apply depends on its type.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Card {
    pub title: String,
    #[serde(rename = "type")]
    pub kind: Kind,
    #[serde(default)]
    pub wide: bool,

    pub paths: Option<String>,
    pub stages_of: Option<String>,
    pub signals_of: Option<String>,
    pub version: Option<u32>,
    #[serde(default)]
    pub details: bool,
    #[serde(default, deserialize_with = "names")]
    pub hide: Vec<String>,
    #[serde(default, deserialize_with = "conditions")]
    pub filter: Vec<Value>,
    #[serde(default, deserialize_with = "names")]
    pub goals: Vec<String>,
    #[serde(default)]
    pub variables: BTreeMap<String, String>,
    pub period: Option<String>,
    pub period_of: Option<PeriodOf>,

    pub metric: Option<Metric>,
    pub variable: Option<String>,
    #[serde(default, deserialize_with = "names")]
    pub activities: Vec<String>,
    pub by: Option<String>,
    pub split: Option<String>,

    #[serde(default)]
    pub steps: Vec<Names>,
    pub window: Option<String>,
    #[serde(default)]
    pub step_windows: Vec<Option<String>>,
    #[serde(default)]
    pub strict: bool,
    pub periods: Option<u32>,
    pub model: Option<String>,
    #[serde(default, deserialize_with = "names")]
    pub channels: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Kind {
    Number,
    Bar,
    Line,
    Pivot,
    Funnel,
    Cohort,
    Attribution,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Metric {
    #[default]
    Paths,
    Events,
    DropOffs,
    Conversion,
    Wait,
    Duration,
    Sum,
    Mean,
}

/// What must fall within the period.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum PeriodOf {
    Starts,
    Events,
}

/// One activity, or several.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(
    untagged,
    expecting = "expected an activity or a list of activities; put quotes around a name that looks like a number"
)]
pub(crate) enum Names {
    One(String),
    Many(Vec<String>),
}

impl Names {
    pub fn all(&self) -> &[String] {
        match self {
            Names::One(name) => std::slice::from_ref(name),
            Names::Many(names) => names,
        }
    }
}

fn names<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    Ok(Names::deserialize(from)?.all().to_vec())
}

fn conditions<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Value>, D::Error> {
    Ok(match Value::deserialize(from)? {
        Value::Null => Vec::new(),
        Value::Array(all) => all,
        one => vec![one],
    })
}

impl Dashboard {
    /// Parses YAML or JSON. [`Dashboard::validate`] checks the cards.
    pub fn read(text: &str) -> Result<Dashboard, String> {
        let (bytes, limit) = (text.len(), limits::DASHBOARD_BYTES);
        if bytes > limit {
            return Err(format!(
                "the dashboard has {bytes} bytes; the limit is {limit}"
            ));
        }
        let dashboard: Dashboard = serde_saphyr::from_str(text).map_err(|e| e.to_string())?;
        let (cards, limit) = (dashboard.cards.len(), limits::DASHBOARD_CARDS);
        if cards > limit {
            return Err(format!(
                "the dashboard has {cards} cards; the limit is {limit}"
            ));
        }
        Ok(dashboard)
    }

    /// Checks everything that does not depend on the workspace.
    pub fn validate(&self) -> Result<(), String> {
        check_title(self.title())?;
        check_period(self.period.as_deref())?;
        if let Some(name) = &self.time_zone {
            calendar::zone(name)?;
        }
        self.cards.iter().zip(1..).try_for_each(|(card, number)| {
            let named = |why| format!("card {number} ({}): {why}", card.short_title());
            card.validate().map_err(named)
        })
    }

    /// The display name.
    pub fn title(&self) -> &str {
        match self.title.trim() {
            "" => &self.dashboard,
            title => title,
        }
    }

    /// The dashboard as JSON, without the keys that are not set.
    pub fn to_json(&self) -> Value {
        let mut json = without_unset(serde_json::json!(self));
        let cards = self.cards.iter().map(Card::to_json);
        json["cards"] = cards.collect();
        json
    }
}

impl Kind {
    pub fn name(self) -> &'static str {
        match self {
            Kind::Number => "number",
            Kind::Bar => "bar",
            Kind::Line => "line",
            Kind::Pivot => "pivot",
            Kind::Funnel => "funnel",
            Kind::Cohort => "cohort",
            Kind::Attribution => "attribution",
        }
    }

    /// Whether a card of this type may have a key.
    fn accepts(self, key: &str) -> bool {
        let is_chart = matches!(self, Kind::Bar | Kind::Line | Kind::Pivot);
        let has_metric = is_chart || self == Kind::Number;
        match key {
            "activities" => has_metric,
            "metric" => has_metric || self == Kind::Cohort,
            "variable" => has_metric || self == Kind::Attribution,
            "by" => is_chart || matches!(self, Kind::Funnel | Kind::Cohort),
            "split" => is_chart || self == Kind::Funnel,
            "steps" | "step_windows" | "strict" => self == Kind::Funnel,
            "window" => matches!(self, Kind::Funnel | Kind::Attribution),
            "periods" => self == Kind::Cohort,
            "model" | "channels" => self == Kind::Attribution,
            _ => true,
        }
    }
}

impl Card {
    pub fn metric(&self) -> Metric {
        self.metric.unwrap_or_default()
    }

    /// The groupings in `by` and `split`.
    pub fn axes(&self) -> impl Iterator<Item = &str> {
        self.by.iter().chain(&self.split).map(String::as_str)
    }

    /// The variables that the card measures or groups by.
    pub fn used_variables(&self) -> impl Iterator<Item = &str> {
        let grouped = self.axes().filter_map(|axis| axis.strip_prefix("vars."));
        grouped.chain(self.variable.as_deref())
    }

    /// The title, cut to a length that suits an error message.
    pub fn short_title(&self) -> String {
        self.title.chars().take(60).collect()
    }

    fn to_json(&self) -> Value {
        without_unset(serde_json::json!(self))
    }

    /// Checks everything that does not depend on the workspace.
    pub fn validate(&self) -> Result<(), String> {
        check_title(&self.title)?;
        let json = self.to_json();
        let mut keys = json.as_object().into_iter().flat_map(|card| card.keys());
        if let Some(key) = keys.find(|key| !self.kind.accepts(key)) {
            let kind = self.kind.name();
            return Err(format!("`{key}` does not apply to {kind} cards; remove it"));
        }
        self.validate_source()?;
        check_period(self.period.as_deref())?;
        let windows = self.step_windows.iter().flatten();
        for window in windows.chain(&self.window) {
            seconds(window)?;
        }
        match self.kind {
            Kind::Number | Kind::Bar | Kind::Line | Kind::Pivot => self.validate_metric(),
            Kind::Funnel => self.validate_funnel(),
            Kind::Cohort => self.validate_cohort(),
            Kind::Attribution => {
                let names = MODELS.map(|(name, _)| name);
                require(
                    self.model.as_deref().is_none_or(|m| names.contains(&m)),
                    &format!("`model` must be one of {}", names.join(", ")),
                )
            }
        }
    }

    fn validate_source(&self) -> Result<(), String> {
        let sources = [&self.paths, &self.stages_of, &self.signals_of];
        require(
            sources.into_iter().flatten().count() <= 1,
            "a card has one data source; keep only one of `paths`, `stages_of` and `signals_of`",
        )?;
        let needs_stages =
            self.version.is_some() || self.details || self.axes().any(|axis| axis == "version");
        require(
            self.stages_of.is_some() || !needs_stages,
            "versions and `details` belong to a journey; name it in `stages_of`",
        )?;
        let filter = serde_json::json!({ "filter": self.filter });
        serde_json::from_value::<Query>(filter).map_err(|error| error.to_string())?;
        let variables = self.variables.iter();
        Sources::read(variables.map(|(name, from)| (name.as_str(), from.as_str())))?;
        Ok(())
    }

    fn validate_metric(&self) -> Result<(), String> {
        let axes = self.axes().map(|axis| By::try_from(axis.to_owned()));
        let axes = axes.collect::<Result<Vec<By>, String>>()?;
        require(
            self.kind == Kind::Number || self.by.is_some(),
            "`by` is missing; say what to group by, such as `week` or `activity`",
        )?;
        require(
            self.kind != Kind::Line || matches!(axes.first(), Some(By::Time(_) | By::Begun(_))),
            "a line needs a unit of time in `by`, such as `day` or `begun_week`; use a bar card for categories",
        )?;
        let is_measured = matches!(self.metric(), Metric::Sum | Metric::Mean);
        require(
            is_measured == self.variable.is_some(),
            "`variable` names what the metrics `sum` and `mean` measure; set both keys or neither",
        )
    }

    /// Whether the card's numbers depend on events outside its period, which `period_of: events` cuts off.
    pub fn needs_whole_paths(&self) -> bool {
        let of_paths =
            |axis: &str| axis.starts_with("begun_") || ["next", "first", "last"].contains(&axis);
        let per_event = [Metric::Paths, Metric::Events, Metric::Sum, Metric::Mean];
        let mut conditions = self.filter.iter().filter_map(Value::as_object);
        matches!(self.kind, Kind::Funnel | Kind::Cohort | Kind::Attribution)
            || !per_event.contains(&self.metric())
            || self.axes().any(of_paths)
            || conditions.any(|keys| keys.keys().any(|key| key != "vars" && key != "version"))
    }

    fn validate_funnel(&self) -> Result<(), String> {
        let (steps, limit) = (self.steps.len(), limits::FUNNEL_CARD_STEPS);
        require(
            (1..=limit).contains(&steps) && self.steps.iter().all(|s| !s.all().is_empty()),
            &format!("a funnel needs 1 to {limit} `steps`, each with at least one activity"),
        )?;
        require(
            self.step_windows.is_empty() || self.step_windows.len() + 1 == steps,
            "`step_windows` needs one entry for each step after the first; use null for no limit",
        )?;
        require(
            !(self.strict && self.has_window()),
            "a funnel with consecutive steps has no time limit; remove `strict` or the windows",
        )?;
        require(
            self.by.is_none() || self.split.is_none(),
            "a funnel can have `by` or `split`, but not both",
        )?;
        require(
            self.by.iter().all(|by| Grain::named(by).is_some()),
            "a funnel's `by` must be day, week, month, quarter or year",
        )?;
        let can_split = |split: &String| {
            split.starts_with("vars.") || ["version", "first", "last"].contains(&split.as_str())
        };
        require(
            self.split.iter().all(can_split),
            "a funnel's `split` must be vars.NAME, version, first or last",
        )
    }

    fn validate_cohort(&self) -> Result<(), String> {
        require(
            matches!(self.by.as_deref(), None | Some("week" | "month")),
            "a cohort card's `by` must be week or month",
        )?;
        require(
            matches!(self.metric(), Metric::Paths | Metric::Conversion),
            "a cohort card's `metric` must be paths or conversion",
        )?;
        let limit = limits::COHORT_CARD_PERIODS;
        require(
            self.periods
                .is_none_or(|count| (1..=limit).contains(&count)),
            &format!("`periods` must be between 1 and {limit}"),
        )
    }

    /// Whether a funnel's steps have a time limit.
    pub fn has_window(&self) -> bool {
        self.window.is_some() || self.step_windows.iter().any(Option::is_some)
    }
}

/// Parses a duration such as `30d`.
pub(super) fn seconds(text: &str) -> Result<f64, String> {
    let days = SpanRelativeTo::days_are_24_hours();
    let duration = text.parse::<Span>().and_then(|span| span.to_duration(days));
    let seconds = duration.ok().map(|duration| duration.as_secs_f64());
    seconds
        .filter(|seconds| *seconds > 0.0)
        .ok_or_else(|| format!("{text:?} is not a valid window; use a duration such as 2h or 30d"))
}

fn require(holds: bool, otherwise: &str) -> Result<(), String> {
    holds.then_some(()).ok_or_else(|| otherwise.to_owned())
}

fn check_title(title: &str) -> Result<(), String> {
    let limit = limits::TITLE_BYTES;
    require(
        !title.trim().is_empty() && title.len() <= limit && !title.contains(char::is_control),
        &format!("the title must be one line of 1 to {limit} bytes"),
    )
}

fn check_period(period: Option<&str>) -> Result<(), String> {
    let any_day = jiff::civil::date(2000, 1, 1);
    period.map_or(Ok(()), |period| Period::read(period, any_day).map(drop))
}

/// Whether a value is anything but null, false or an empty collection.
pub(super) fn is_set(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => false,
        Value::Array(items) => !items.is_empty(),
        Value::Object(entries) => !entries.is_empty(),
        _ => true,
    }
}

fn without_unset(mut object: Value) -> Value {
    if let Some(object) = object.as_object_mut() {
        object.retain(|_, value| is_set(value));
    }
    object
}
