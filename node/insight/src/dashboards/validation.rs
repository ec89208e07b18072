//! The checks of a dashboard that do not depend on its workspace.

use super::calendar::{self, Grain, Period};
use super::definition::{Card, Dashboard, Kind, MODELS, Metric, seconds};
use super::formula;
use super::unit::Unit;
use crate::limits;
use sojourn_journey::marks::Sources;
use sojourn_paths::{By, Query};
use sojourn_proto::v1::CardUnit;

/// Whether a period is valid, and whether it has a start, does not depend on the day.
const ANY_DAY: jiff::civil::Date = jiff::civil::date(2000, 1, 1);

impl Dashboard {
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
}

impl Kind {
    /// Whether a card of this type may have a key.
    fn accepts(self, key: &str) -> bool {
        let is_chart = matches!(self, Kind::Bar | Kind::Line | Kind::Pivot);
        let has_metric = is_chart || self == Kind::Number;
        match key {
            "activities" | "formula" | "terms" => has_metric,
            "metric" => has_metric || self == Kind::Cohort,
            "variable" | "unit" => has_metric || self == Kind::Attribution,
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
        self.validate_comparison()?;
        self.validate_unit()?;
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

    /// A dashboard's `compare` is not checked, because it applies only to the cards and periods that allow it.
    fn validate_comparison(&self) -> Result<(), String> {
        if self.compared(None).is_none() {
            return Ok(());
        }
        require(
            self.kind != Kind::Cohort,
            "a cohort card cannot be compared, because its rows are already successive periods; remove `compare`",
        )?;
        let has_start =
            |period: &String| Period::read(period, ANY_DAY).is_ok_and(|p| p.first.is_some());
        require(
            self.period.iter().all(has_start),
            "the card's period has no start, so there is no earlier one; change `period` or remove `compare`",
        )
    }

    fn validate_unit(&self) -> Result<(), String> {
        if self.unit.is_none() {
            return Ok(());
        }
        let unit = Unit::read(self.unit.as_ref())?;
        if self.kind == Kind::Attribution {
            return require(
                self.variable.is_some(),
                "an attribution card's `unit` is that of its `variable`; add one, or remove `unit`",
            );
        }
        let (own, advice) = match self.metric() {
            _ if self.formula.is_some() => return Ok(()),
            Metric::Sum | Metric::Mean => return Ok(()),
            Metric::Conversion => (CardUnit::Share, "a rate, so its `unit` must be percent"),
            Metric::Wait | Metric::Duration => {
                (CardUnit::Seconds, "a time, so its `unit` must be duration")
            }
            Metric::Paths | Metric::Customers | Metric::Events | Metric::DropOffs => (
                CardUnit::Count,
                "a count, so its `unit` can only have `suffix` and `decimals`",
            ),
        };
        require(!unit.contradicts(own), &format!("the metric is {advice}"))
    }

    /// Checks the metric, or else the formula and the metrics of its terms.
    fn validate_measure(&self) -> Result<(), String> {
        if formula::read(self)?.is_some() {
            return self.terms.iter().try_for_each(|(name, term)| {
                let valid = term.card(self).validate_measure();
                valid.map_err(|why| format!("term {name}: {why}"))
            });
        }
        self.validate_customers()?;
        let is_measured = matches!(self.metric(), Metric::Sum | Metric::Mean);
        require(
            is_measured == self.variable.is_some(),
            "`variable` names what the metrics `sum` and `mean` measure; set both keys or neither",
        )
    }

    fn validate_customers(&self) -> Result<(), String> {
        require(
            self.metric != Some(Metric::Customers)
                || (self.paths.is_none() && self.stages_of.is_none()),
            "a customer can have several paths in this data source, so the metric `customers` is not available; use `paths`",
        )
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
        self.validate_measure()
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
        self.validate_customers()?;
        let limit = limits::COHORT_CARD_PERIODS;
        require(
            self.periods
                .is_none_or(|count| (1..=limit).contains(&count)),
            &format!("`periods` must be between 1 and {limit}"),
        )
    }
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
    period.map_or(Ok(()), |period| Period::read(period, ANY_DAY).map(drop))
}
