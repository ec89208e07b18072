//! The checks of a dashboard that do not depend on its workspace.

use super::calendar::{self, Grain, Period};
use super::conditions::{Conditions, Step, measured_property};
use super::definition::{
    ATTRIBUTION_MODELS, Card, CohortsOf, Dashboard, Kind, Metric, parse_seconds,
};
use super::unit::Unit;
use super::{filters, formula};
use crate::limits;
use sojourn_journey::reports::marks::VariableSources;
use sojourn_paths::{Credit, GroupBy, PURCHASE_ACTIVITY, Property, Query};
use sojourn_proto::v1::CardUnit;

/// Whether a period is valid, and whether it has a start, does not depend on the day.
const PLACEHOLDER_DATE: jiff::civil::Date = jiff::civil::date(2000, 1, 1);

impl Dashboard {
    /// Checks everything that does not depend on the workspace.
    pub fn validate(&self) -> Result<(), String> {
        check_title(self.title())?;
        check_period(self.period.as_deref())?;
        if let Some(name) = &self.time_zone {
            calendar::parse_time_zone(name)?;
        }
        filters::parse_filters(self)?;
        super::conditions::parse_exclusions(&self.exclude)?;
        self.cards.iter().zip(1..).try_for_each(|(card, number)| {
            let named = |why| format!("card {number} ({}): {why}", card.short_title());
            card.validate().map_err(named)
        })
    }
}

impl Kind {
    /// Whether a card of this type may have a key.
    fn accepts_key(self, key: &str) -> bool {
        let is_chart = matches!(self, Kind::Bar | Kind::Line | Kind::Pivot);
        let has_metric = is_chart || self == Kind::Number;
        let has_steps = matches!(self, Kind::Funnel | Kind::TimeToConvert);
        let has_value = matches!(self, Kind::Attribution | Kind::Emails);
        match key {
            "paths" | "stages_of" | "signals_of" | "filter" | "hide" | "goals" | "period_of" => {
                self != Kind::Emails
            }
            "formula" | "terms" => has_metric,
            "activities" => has_metric || self == Kind::Emails,
            "metric" => has_metric || self == Kind::Cohort,
            "variable" | "unit" => has_metric || has_value || self == Kind::Cohort,
            "by" => is_chart || matches!(self, Kind::Funnel | Kind::Cohort | Kind::Emails),
            "split" => is_chart || self == Kind::Funnel,
            "split_at" => self == Kind::Funnel,
            "steps" | "step_windows" | "strict" | "same" => has_steps,
            "window" => has_steps || has_value,
            "periods" | "of" | "start" | "return" => self == Kind::Cohort,
            "model" | "credit" | "channel" | "channels" => self == Kind::Attribution,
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
        if let Some(key) = keys.find(|key| !self.kind.accepts_key(key)) {
            let kind = self.kind.name();
            return Err(format!("`{key}` does not apply to {kind} cards; remove it"));
        }

        self.validate_source()?;
        self.validate_items()?;
        check_period(self.period.as_deref())?;
        self.validate_comparison()?;
        self.validate_unit()?;
        self.all_conditions().try_for_each(Conditions::validate)?;
        let windows = self.step_windows.iter().flatten();
        for window in windows.chain(&self.window) {
            parse_seconds(window)?;
        }

        match self.kind {
            Kind::Number | Kind::Bar | Kind::Line | Kind::Pivot => self.validate_metric(),
            Kind::Funnel | Kind::TimeToConvert => self.validate_funnel(),
            Kind::Emails => self.validate_emails(),
            Kind::Cohort => self.validate_cohort(),
            Kind::Attribution => self.validate_attribution(),
        }
    }

    fn validate_attribution(&self) -> Result<(), String> {
        if let Some(channel) = &self.channel {
            channel.parse::<Property>().map_err(|why| format!("`channel`: {why}"))?;
        }
        require(
            self.credit != Some(Credit::Every) || self.window.is_some(),
            "`credit: every` credits a touch with every conversion in its window; add a `window`, such as 7d",
        )?;
        let names = ATTRIBUTION_MODELS.map(|(name, _)| name);
        require(
            self.model.as_deref().is_none_or(|model| names.contains(&model)),
            &format!("`model` must be one of {}", names.join(", ")),
        )
    }

    fn validate_source(&self) -> Result<(), String> {
        let sources = [&self.paths, &self.stages_of, &self.signals_of];
        require(
            sources.into_iter().flatten().count() + usize::from(self.messages) <= 1,
            "a card has one data source; keep only one of `paths`, `stages_of`, `signals_of` and `messages`",
        )?;
        let needs_stages =
            self.version.is_some() || self.details || self.axes().any(|axis| axis == "version");
        require(
            self.stages_of.is_some() || !needs_stages,
            "versions and `details` belong to a journey; name it in `stages_of`",
        )?;
        if let Some(purchase) = &self.purchase {
            require(
                self.paths.is_none() && self.stages_of.is_none(),
                "`purchase` applies to signals; remove it, or remove `paths` and `stages_of`",
            )?;
            purchase.validate()?;
        }
        let filter = serde_json::json!({ "filter": self.filter });
        serde_json::from_value::<Query>(filter).map_err(|error| error.to_string())?;
        VariableSources::read(
            self.variables.iter().map(|(name, from)| (name.as_str(), from.as_str())),
        )?;
        Ok(())
    }

    fn validate_items(&self) -> Result<(), String> {
        if self.items.is_some() {
            Query { items: self.items.clone(), ..Query::default() }.validate_item_list()?;
        }

        let is_item = |name: &String| measured_property(name).is_item_property();
        let is_funnel = self.kind == Kind::Funnel;
        let mut single_valued = self.split.iter().filter(|_| is_funnel).chain(&self.channel);
        require(
            !single_valued.any(is_item),
            "an event can have several items, so only numbers, bars, lines and pivot tables can group by them; to select \
             the events that have an item, test it in `where`",
        )?;
        require(
            !(matches!(self.kind, Kind::Attribution | Kind::Emails)
                && self.variable.iter().any(is_item)),
            "only whole purchases can be credited; use the order's total as `variable`",
        )?;
        require(
            self.purchase.is_some()
                || self.earlier_activities().all(|name| name != PURCHASE_ACTIVITY),
            "`earlier.(purchase)` needs the card's `purchase`; add it, or name a signal type, as in earlier.shop.paid",
        )
    }

    /// A dashboard's `compare` is not checked, because it applies only to the cards and periods
    /// that allow it.
    fn validate_comparison(&self) -> Result<(), String> {
        if self.effective_comparison(None).is_none() {
            return Ok(());
        }
        require(
            self.kind != Kind::Cohort,
            "a cohort card cannot be compared, because its rows are already successive periods; remove `compare`",
        )?;
        let has_start = |period: &String| {
            Period::read(period, PLACEHOLDER_DATE).is_ok_and(|p| p.first.is_some())
        };
        require(
            self.period.iter().all(has_start),
            "the card's period has no start, so there is no earlier one; change `period` or remove `compare`",
        )
    }

    fn validate_unit(&self) -> Result<(), String> {
        if self.unit.is_none() {
            return Ok(());
        }
        let unit = Unit::parse(self.unit.as_ref())?;
        if matches!(self.kind, Kind::Attribution | Kind::Emails | Kind::Cohort) {
            return require(
                self.variable.is_some(),
                "this card's `unit` is that of its `variable`; add one, or remove `unit`",
            );
        }
        let (own, advice) = match self.metric() {
            _ if self.formula.is_some() => return Ok(()),
            Metric::Sum | Metric::Mean => return Ok(()),
            Metric::Conversion => (CardUnit::Share, "a rate, so its `unit` must be percent"),
            Metric::Wait | Metric::Duration => {
                (CardUnit::Seconds, "a time, so its `unit` must be duration")
            }
            Metric::Paths
            | Metric::Customers
            | Metric::Events
            | Metric::DropOffs
            | Metric::Distinct => {
                (CardUnit::Count, "a count, so its `unit` can only have `suffix` and `decimals`")
            }
        };
        require(!unit.contradicts(own), &format!("the metric is {advice}"))
    }

    /// Checks the metric, or else the formula and the metrics of its terms.
    fn validate_measure(&self) -> Result<(), String> {
        if formula::parse_card_formula(self)?.is_some() {
            return self.terms.iter().try_for_each(|(name, term)| {
                term.to_standalone_card(self)
                    .validate_measure()
                    .map_err(|why| format!("term {name}: {why}"))
            });
        }
        let is_measured = matches!(self.metric(), Metric::Sum | Metric::Mean | Metric::Distinct);
        require(
            is_measured == self.variable.is_some(),
            "`variable` names what the metrics `sum`, `mean` and `distinct` measure; set both keys or neither",
        )
    }

    fn validate_metric(&self) -> Result<(), String> {
        let axes = self
            .axes()
            .map(|axis| GroupBy::try_from(axis.to_owned()))
            .collect::<Result<Vec<GroupBy>, String>>()?;
        require(
            self.kind == Kind::Number || self.by.is_some(),
            "`by` is missing; say what to group by, such as `week` or `activity`",
        )?;
        require(
            self.kind != Kind::Line
                || matches!(axes.first(), Some(GroupBy::Time(_) | GroupBy::Begun(_))),
            "a line needs a unit of time in `by`, such as `day` or `begun_week`; use a bar card for categories",
        )?;
        self.validate_measure()
    }

    fn validate_funnel(&self) -> Result<(), String> {
        let steps = self.steps.len();
        let limit = limits::MAX_FUNNEL_CARD_STEPS;
        let least = 1 + usize::from(self.kind == Kind::TimeToConvert);
        require(
            (least..=limit).contains(&steps) && !self.steps.iter().any(Step::is_empty),
            &format!(
                "the card needs {least} to {limit} `steps`, each with an activity or a `where`"
            ),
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
            self.by.iter().all(|by| Grain::from_name(by).is_some()),
            "a funnel's `by` must be day, week, month, quarter or year",
        )?;

        let same = self.same.as_deref().map(str::parse::<Property>);
        require(
            matches!(same, None | Some(Ok(Property::Event(_) | Property::Variable(_)))),
            "`same` must be a field of the events or a variable, such as event.order_id",
        )?;

        let split = self.split.as_deref();
        let has_property = split.is_some_and(|split| split.parse::<Property>().is_ok());
        require(
            has_property || matches!(split, None | Some("version" | "first" | "last")),
            "a funnel's `split` must be version, first, last or a property, such as event.source or vars.plan",
        )?;

        let Some(at) = &self.split_at else {
            return Ok(());
        };
        require(
            has_property,
            "`split_at` chooses the step at which a property is read; name one in `split`, or remove `split_at`",
        )?;
        let is_step = at.as_u64().is_some_and(|at| (1..=steps as u64).contains(&at));
        require(
            is_step || at == "first" || at == "last",
            &format!("`split_at` must be first, last or the number of a step, from 1 to {steps}"),
        )
    }

    fn validate_emails(&self) -> Result<(), String> {
        let is_row =
            |by: &String| by == "message" || by == "journey" || Grain::from_name(by).is_some();
        require(
            self.by.iter().all(is_row),
            "an emails card's `by` must be message, journey, day, week, month, quarter or year",
        )?;
        require(
            self.variable.is_some() != self.activities.is_empty(),
            "revenue needs the purchase in `activities` and its amount in `variable`; set both keys or neither",
        )?;
        require(
            self.variable.is_some() || self.window.is_none(),
            "`window` limits the revenue that follows an email; add `activities` and `variable`, or remove it",
        )
    }

    fn validate_cohort(&self) -> Result<(), String> {
        require(
            matches!(self.by.as_deref(), None | Some("day" | "week" | "month")),
            "a cohort card's `by` must be day, week or month",
        )?;
        let metric = self.metric();
        require(
            matches!(metric, Metric::Paths | Metric::Customers | Metric::Conversion | Metric::Sum),
            "a cohort card's `metric` must be paths, conversion or sum",
        )?;
        self.validate_measure()?;
        require(
            metric != Metric::Sum || self.summed_step().is_some(),
            "a cohort card's sum needs the events to add up; name the purchase in `start` or `return`",
        )?;
        require(
            metric != Metric::Sum || self.stages_of.is_none(),
            "a cohort card's sum needs signals or a path definition; remove `stages_of`",
        )?;

        let follows_customers =
            metric == Metric::Customers || self.of == Some(CohortsOf::Customers);
        require(
            !follows_customers || (self.stages_of.is_none() && self.of != Some(CohortsOf::Paths)),
            "a cohort card with `stages_of` or `of: paths` follows paths, so it cannot count customers",
        )?;
        require(
            !self.all_steps().any(Step::is_empty),
            "`start` and `return` each need an activity or a `where`",
        )?;
        require(
            metric != Metric::Conversion || self.returning.is_none(),
            "`return` does not apply to the metric conversion; name the conversion in `goals`",
        )?;

        let limit = limits::MAX_COHORT_CARD_PERIODS;
        require(
            self.periods.is_none_or(|count| (1..=limit).contains(&count)),
            &format!("`periods` must be between 1 and {limit}"),
        )
    }
}

fn require(holds: bool, otherwise: &str) -> Result<(), String> {
    holds.then_some(()).ok_or_else(|| otherwise.to_owned())
}

pub(super) fn check_title(title: &str) -> Result<(), String> {
    let limit = limits::MAX_TITLE_BYTES;
    require(
        !title.trim().is_empty() && title.len() <= limit && !title.contains(char::is_control),
        &format!("the title must be one line of 1 to {limit} bytes"),
    )
}

fn check_period(period: Option<&str>) -> Result<(), String> {
    period.map_or(Ok(()), |period| Period::read(period, PLACEHOLDER_DATE).map(drop))
}
