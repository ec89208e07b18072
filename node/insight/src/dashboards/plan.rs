//! Turns a card into a request for a Path Finder report.

use super::calendar::Period;
use super::comparison::Comparison;
use super::definition::{Card, Kind, Metric, PeriodOf, seconds};
use crate::paths;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Value, json};
use sojourn_engine::catalog::JourneyView;
use sojourn_node_journeys::journeys;
use sojourn_node_runtime::context::ApiContext;
use sojourn_paths::report::key;
use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

/// Reports that depend on the time get it rounded down to this many seconds, so that their results can be cached.
const CLOCK_STEP_SECONDS: i64 = 300;

/// What all cards of one run share.
#[derive(Clone, Debug)]
pub(super) struct Setting {
    pub workspace: String,
    pub zone: TimeZone,
    pub zone_name: String,
    pub period: Period,
    /// The instant at which an earlier period is cut, on its last day.
    pub until: Option<Timestamp>,
    pub now: Timestamp,
}

/// A valid card, with everything needed to request its report and present the result.
#[derive(Clone)]
pub(super) struct Plan {
    pub card: Card,
    /// The run's setting, with the card's own period if it has one.
    pub setting: Setting,
    /// The titles of a journey's stages.
    titles: BTreeMap<String, String>,
    /// The goals taken from the journey because the card names none.
    pub default_goals: BTreeSet<String>,
}

/// Checks that a card's data source and variables exist in a workspace.
///
/// # Errors
/// Names the first one that does not.
pub(crate) fn check_source(api: &ApiContext, workspace: &str, card: &Card) -> Result<(), String> {
    if let Some(journey) = card.stages_of.as_ref().or(card.signals_of.as_ref()) {
        journeys::published(api, workspace, journey).map_err(message)?;
    }
    let mut known: Vec<String> = card.variables.keys().cloned().collect();
    if let Some(name) = &card.paths {
        let definition = paths::definitions::get(api, workspace, name).map_err(message)?;
        known.extend(definition.variables);
    }
    let mut used = card.used_variables();
    match used.find(|name| !known.iter().any(|known| known == name)) {
        None => Ok(()),
        Some(name) => Err(format!(
            "the variable {name:?} is not defined; add it to the card's `variables` or to its path definition"
        )),
    }
}

fn message(status: Status) -> String {
    status.message().to_owned()
}

impl Plan {
    /// Validates a card and looks up its data source.
    pub fn new(api: &ApiContext, card: Card, setting: &Setting) -> Result<Plan, String> {
        card.validate()?;
        check_source(api, &setting.workspace, &card)?;
        let mut plan = Plan {
            card,
            setting: setting.clone(),
            titles: BTreeMap::new(),
            default_goals: BTreeSet::new(),
        };
        if let Some(period) = &plan.card.period {
            let today = setting.zone.to_datetime(setting.now).date();
            plan.setting.period = Period::read(period, today)?;
        }
        if let Some(name) = &plan.card.stages_of {
            let journey = journeys::published(api, &setting.workspace, name).map_err(message)?;
            plan.learn_stages(&journey);
        }
        Ok(plan)
    }

    /// The plan for another card with the same data source and period.
    pub fn with_card(&self, card: Card) -> Plan {
        Plan {
            card,
            ..self.clone()
        }
    }

    /// The plan for the same card in the earlier period.
    pub fn earlier(&self, comparison: &Comparison) -> Plan {
        let mut plan = self.clone();
        plan.setting.period = comparison.period();
        plan.setting.until = comparison.until(&self.setting.zone);
        plan
    }

    /// Whether the numbers may still change as the selected paths continue, which favours an earlier period.
    pub fn awaits_later_events(&self) -> bool {
        let card = &self.card;
        if card.period_of == Some(PeriodOf::Events) {
            return false;
        }
        let is_fixed =
            |axis: &str| axis.starts_with("begun_") || ["first", "version"].contains(&axis);
        let counts_starts = card.metric() == Metric::Paths
            && !matches!(card.kind, Kind::Funnel | Kind::Attribution)
            && card.activities.is_empty()
            && card.filter.is_empty()
            && card.axes().all(is_fixed);
        !counts_starts
    }

    /// Takes the stage titles and goals from all versions. As on a journey's page, exit rules can convert too.
    fn learn_stages(&mut self, journey: &JourneyView) {
        let converts = |outcome: &Option<String>| outcome.as_deref() == Some("converted");
        let versions = journey.versions.values();
        for compiled in versions.filter_map(|version| version.compiled.as_ref().ok()) {
            for stage in &compiled.stages {
                self.titles.insert(stage.name.clone(), stage.title.clone());
                if converts(&stage.end) {
                    self.default_goals.insert(stage.name.clone());
                }
            }
            if compiled.exit.iter().any(|exit| converts(&exit.outcome)) {
                self.default_goals.insert("exited: converted".to_owned());
            }
        }
        if !self.card.goals.is_empty() {
            self.default_goals.clear();
        }
    }

    /// An activity's display name.
    pub fn title<'a>(&'a self, activity: &'a str) -> &'a str {
        self.titles.get(activity).map_or(activity, String::as_str)
    }

    /// The name of the card's report, which is also the key of its configuration.
    fn report(&self) -> &'static str {
        match self.card.kind {
            Kind::Number | Kind::Bar | Kind::Line | Kind::Pivot => key::PIVOT.name(),
            Kind::Funnel => key::FUNNEL.name(),
            Kind::Cohort => key::COHORTS.name(),
            Kind::Attribution => key::ATTRIBUTION.name(),
        }
    }

    pub fn request(&self) -> v1::PathReportRequest {
        let card = &self.card;
        let mut config = self.selection();
        config[self.report()] = match card.kind {
            Kind::Number | Kind::Bar | Kind::Line | Kind::Pivot => self.pivot(),
            Kind::Funnel => {
                let mut funnel = self.funnel();
                funnel["mode"] = json!(match (card.strict, card.has_window()) {
                    (true, _) => "strict",
                    (false, true) => "window",
                    (false, false) => "loose",
                });
                set(&mut funnel, "by", json!(card.split));
                set(&mut funnel, "over", json!(card.by));
                funnel
            }
            Kind::Cohort => {
                json!({ "period": self.cohort_unit(), "periods": card.periods.unwrap_or(8) })
            }
            Kind::Attribution => self.attribution(),
        };
        v1::PathReportRequest {
            workspace: self.setting.workspace.clone(),
            report: format!("{},{}", self.report(), key::WARNINGS.name()),
            config: config.to_string(),
            definition: card.paths.clone().unwrap_or_default(),
            journey: card.stages_of.clone().unwrap_or_default(),
            version: card.version.unwrap_or_default(),
            model: card.signals_of.clone().unwrap_or_default(),
            ..Default::default()
        }
    }

    /// The part of the configuration that the card's report shares with the lists behind its cells.
    pub fn selection(&self) -> Value {
        let (card, setting) = (&self.card, &self.setting);
        let mut config = json!({ "time_zone": setting.zone_name });
        let mut filter = card.filter.clone();
        let (from, to) = setting.period.bounds(&setting.zone);
        let to = setting.until.or(to);
        let mut range = json!({});
        set(&mut range, "from", json!(from));
        set(&mut range, "to", json!(to));
        match card.period_of {
            _ if from.or(to).is_none() => {}
            Some(PeriodOf::Events) => config["during"] = range,
            Some(PeriodOf::Starts) | None => filter.push(json!({ "begun": range })),
        }
        set(&mut config, "filter", json!(filter));
        set(&mut config, "hide", json!(card.hide));
        set(&mut config, "goals", json!(card.goals));
        set(&mut config, "goals", json!(self.default_goals));
        set(&mut config, "variables", json!(card.variables));
        set(&mut config, "measure", json!(card.variable));
        set(&mut config, "details", json!(card.details));
        if card.kind == Kind::Funnel && card.has_window() {
            let second = setting.now.as_second();
            let as_of = Timestamp::from_second(second - second % CLOCK_STEP_SECONDS);
            config["as_of"] = json!(as_of.unwrap_or(setting.now));
        }
        config
    }

    fn pivot(&self) -> Value {
        let card = &self.card;
        let mut pivot = json!({
            // A number is the grand total of any table, and this one has the fewest rows.
            "rows": card.by.as_deref().unwrap_or("version"),
            "timings": matches!(card.metric(), Metric::Wait | Metric::Duration),
        });
        set(&mut pivot, "columns", json!(card.split));
        set(&mut pivot, "activities", json!(card.activities));
        pivot
    }

    /// The keys that a funnel's report shares with its conditions.
    pub fn funnel(&self) -> Value {
        let mut funnel = json!({ "steps": self.card.steps });
        set(&mut funnel, "window_s", window(&self.card.window));
        let windows = self.card.step_windows.iter().map(window);
        if self.card.has_window() {
            set(&mut funnel, "step_windows_s", windows.collect());
        }
        funnel
    }

    pub fn cohort_unit(&self) -> &str {
        self.card.by.as_deref().unwrap_or("week")
    }

    /// The keys that an attribution report shares with its conditions.
    pub fn attribution(&self) -> Value {
        let mut attribution = json!({});
        set(&mut attribution, "channels", json!(self.card.channels));
        set(&mut attribution, "window_s", window(&self.card.window));
        attribution
    }
}

fn window(text: &Option<String>) -> Value {
    json!(text.as_deref().and_then(|text| seconds(text).ok()))
}

/// Sets a key, unless the value is null, false or empty.
pub(super) fn set(object: &mut Value, key: &str, value: Value) {
    if super::definition::is_set(&value) {
        object[key] = value;
    }
}
