//! Writes the Path Finder configuration of a card. The lists of records behind its cells use the
//! same one.

use super::conditions::measured_property;
use super::definition::{Kind, Metric, PeriodOf, is_set, parse_seconds};
use super::emails;
use super::plan::CardPlan;
use jiff::Timestamp;
use serde_json::{Value, json};
use sojourn_paths::Property;
use sojourn_paths::report::key;
use sojourn_proto::v1;

/// Reports that depend on the time get it rounded down to this many seconds, so that their results
/// can be cached.
const CLOCK_ROUNDING_SECONDS: i64 = 300;

impl CardPlan {
    pub fn request(&self) -> v1::PathReportRequest {
        let report = match self.card.kind {
            Kind::Number | Kind::Bar | Kind::Line | Kind::Pivot | Kind::Emails => key::PIVOT.name(),
            Kind::Funnel | Kind::TimeToConvert => key::FUNNEL.name(),
            Kind::Cohort => key::RETENTION.name(),
            Kind::Attribution => key::ATTRIBUTION.name(),
        };
        // Only the card's own report needs this key, unlike the lists behind its cells.
        let mut config = self.config();
        set_unless_empty(
            &mut config,
            "counted_as_orders",
            json!(self.card.activities_counted_as_orders()),
        );
        v1::PathReportRequest {
            report: format!("{report},{}", key::WARNINGS.name()),
            config: config.to_string(),
            ..super::plan::source_request(&self.card, &self.context.workspace)
        }
    }

    pub fn config(&self) -> Value {
        let card = &self.card;
        let setting = &self.context;
        let mut config = json!({ "time_zone": setting.zone_name });

        let mut filter = card.filter.clone();
        match (card.kind, card.period_of()) {
            // These reports apply the period themselves, to the email or to the start event.
            _ if self.credits_last_email => {}
            (Kind::Cohort, PeriodOf::Starts) => {}
            (_, PeriodOf::Starts) => {
                filter.extend(self.time_range().map(|r| json!({ "begun": r })))
            }
            (_, PeriodOf::Counted) => {
                set_unless_empty(&mut config, "when", json!(self.time_range()))
            }
            (_, PeriodOf::Events) => {
                set_unless_empty(&mut config, "during", json!(self.time_range()))
            }
        }
        set_unless_empty(&mut config, "filter", json!(filter));
        let mut conditions = self.conditions(false);
        if !self.credit_kinds.is_empty() {
            conditions.extend(self.conditions(true));
            conditions.push(json!({ emails::credited_property(): self.credit_kinds }));
        }
        set_unless_empty(&mut config, "where", json!(conditions));

        let mut exclude = Vec::from_iter(setting.exclude.iter().map(|one| json!(one)));
        // A receipt or a password reset earns no credit for a purchase.
        if self.credits_last_email || card.kind == Kind::Attribution && card.messages {
            let required = emails::required_email_property();
            exclude.push(json!({ required: "1" }));
        }
        set_unless_empty(&mut config, "exclude", json!(exclude));

        if card.variable.is_some() && !self.unit.currency.is_empty() {
            config["currency"] = json!(self.unit.currency);
        }
        set_unless_empty(&mut config, "hide", json!(card.hide));
        set_unless_empty(&mut config, "goals", json!(card.goals));
        set_unless_empty(&mut config, "variables", json!(card.variables));
        set_unless_empty(&mut config, "purchase", json!(card.purchase));
        set_unless_empty(&mut config, "items", json!(card.items));
        if card.summed_property().is_some() {
            config["measure"] = json!(card.variable);
        }
        set_unless_empty(&mut config, "details", json!(card.details));
        if self.counts_events() {
            config["counts"] = json!("events");
        }
        if card.kind == Kind::Funnel && card.has_window()
            || card.metric() == Metric::DropOffs && card.paths.is_some()
        {
            let second = setting.now.as_second();
            let as_of = Timestamp::from_second(second - second % CLOCK_ROUNDING_SECONDS);
            config["as_of"] = json!(as_of.unwrap_or(setting.now));
        }

        let (key, report) = match card.kind {
            Kind::Number | Kind::Bar | Kind::Line | Kind::Pivot | Kind::Emails => {
                ("pivot", self.pivot_config())
            }
            Kind::Funnel | Kind::TimeToConvert => ("funnel", self.funnel_report_config()),
            Kind::Cohort => ("cohorts", self.cohorts_config()),
            Kind::Attribution => {
                let mut attribution = self.attribution_config();
                set_unless_empty(&mut attribution, "channel", json!(card.channel));
                attribution["count_cases"] = json!(true);
                ("attribution", attribution)
            }
        };
        config[key] = report;
        config
    }

    /// The card's period, unless it is all time.
    fn time_range(&self) -> Option<Value> {
        let (from, to) = self.context.period.bounds(&self.context.zone);
        let mut range = json!({});
        set_unless_empty(&mut range, "from", json!(from));
        set_unless_empty(&mut range, "to", json!(self.context.until.or(to)));
        Some(range).filter(is_set)
    }

    /// The card's `where`, that of its term and the dashboard's filters, which must all hold. An
    /// emails card applies those that are not about emails or customers to its purchases.
    fn conditions(&self, of_purchases: bool) -> Vec<Value> {
        let own = [&self.card.conditions, &self.card.term_conditions]
            .into_iter()
            .filter(|one| !one.is_empty());
        let filters = self.context.filters.iter().map(|one| one.conditions());
        let each = own.map(|one| json!(one)).chain(filters).filter_map(|mut one| {
            one.as_object_mut()?.retain(|name, _| self.applies_to_purchases(name) == of_purchases);
            Some(one).filter(is_set)
        });
        each.collect()
    }

    /// Whether an emails card applies a condition on this property to its purchases.
    pub fn applies_to_purchases(&self, name: &str) -> bool {
        let is_of_event =
            name.parse::<Property>().is_ok_and(|property| property.is_event_property());
        self.has_purchases && is_of_event && !emails::is_email_property(name)
    }

    fn pivot_config(&self) -> Value {
        let card = &self.card;
        let mut pivot = self.counting_config();
        // A number is the grand total of any table, and this one has the fewest rows.
        pivot["rows"] = json!(card.by.as_deref().unwrap_or("version"));
        pivot["timings"] = json!(matches!(card.metric(), Metric::Wait | Metric::Duration));
        set_unless_empty(&mut pivot, "columns", json!(card.split));
        if card.metric() == Metric::Distinct {
            let property = card.variable.as_deref().map(measured_property);
            pivot["distinct"] = json!(property.map(|property| property.to_string()));
        }
        let metric = match self.rank.0 {
            _ if card.by.is_none() => return pivot,
            Metric::Paths => return pivot,
            Metric::Customers => "customers",
            Metric::Events => "times",
            Metric::DropOffs => "dropped",
            Metric::Conversion => "conversion",
            Metric::Wait => "wait",
            Metric::Duration => "duration",
            Metric::Sum => "value",
            Metric::Mean => "mean",
            Metric::Distinct => "distinct",
        };
        pivot["rank"] = json!({ "metric": metric, "measure": self.rank.1 });
        pivot
    }

    /// The keys that a pivot table shares with its conditions.
    pub fn counting_config(&self) -> Value {
        let mut counted = json!({});
        set_unless_empty(&mut counted, "activities", json!(self.card.activities));
        if self.credits_last_email {
            let mut after = json!({ "event": emails::SENT_ACTIVITY, "window_s": window_seconds(&self.card.window) });
            set_unless_empty(&mut after, "at", json!(self.time_range()));
            after["then"] = json!({ "where": self.conditions(true) });
            counted["after"] = after;
        }
        counted
    }

    fn funnel_report_config(&self) -> Value {
        let card = &self.card;
        let mut funnel = self.funnel_config();
        funnel["mode"] = json!(match (card.strict, card.has_window()) {
            (true, _) => "strict",
            (false, true) => "window",
            (false, false) => "loose",
        });
        set_unless_empty(&mut funnel, "by", json!(card.split));
        set_unless_empty(&mut funnel, "over", json!(card.by));
        let has_histogram = card.kind == Kind::TimeToConvert;
        set_unless_empty(&mut funnel, "histogram", json!(has_histogram));
        funnel
    }

    /// The keys that a funnel's report shares with its conditions.
    fn funnel_config(&self) -> Value {
        let mut funnel = json!({ "steps": self.card.steps });
        set_unless_empty(&mut funnel, "window_s", window_seconds(&self.card.window));
        let windows = self.card.step_windows.iter().map(window_seconds);
        if self.card.has_window() {
            set_unless_empty(&mut funnel, "step_windows_s", windows.collect());
        }
        set_unless_empty(&mut funnel, "split_at", json!(self.card.split_at));
        set_unless_empty(&mut funnel, "same", json!(self.card.same));
        funnel
    }

    /// The condition for paths in a `state` at a step of the funnel, counted from 0.
    pub fn step_condition(&self, state: &str, step: usize) -> Value {
        let mut funnel = self.funnel_config();
        funnel[state] = json!(step + 1);
        set_unless_empty(&mut funnel, "strict", json!(self.card.strict));
        json!({ "funnel": funnel })
    }

    pub fn cohort_unit(&self) -> &str {
        self.card.by.as_deref().unwrap_or("week")
    }

    /// The keys of a retention report, which its conditions repeat.
    pub fn cohorts_config(&self) -> Value {
        let card = &self.card;
        let periods = card.periods.unwrap_or(8);
        let mut cohorts = json!({ "period": self.cohort_unit(), "periods": periods });
        set_unless_empty(&mut cohorts, "of", json!(card.of));
        set_unless_empty(&mut cohorts, "start", json!(card.start));
        set_unless_empty(&mut cohorts, "return", json!(card.returning));
        set_unless_empty(&mut cohorts, "sum", json!(card.summed_step()));
        if card.period_of() == PeriodOf::Starts {
            set_unless_empty(&mut cohorts, "started", json!(self.time_range()));
        }
        cohorts
    }

    /// The keys that an attribution report shares with its conditions.
    pub fn attribution_config(&self) -> Value {
        let mut touches = json!({});
        set_unless_empty(&mut touches, "channels", json!(self.card.channels));
        // Every event of an email has these properties, even if it bounced.
        let channel = self.card.channel.as_deref().filter(|_| self.card.messages);
        if self.card.channels.is_empty()
            && channel.is_some_and(|name| emails::IDENTIFYING_PROPERTIES.contains(&name))
        {
            touches["channels"] = json!([emails::CLICKED_ACTIVITY]);
        }
        set_unless_empty(&mut touches, "window_s", window_seconds(&self.card.window));
        set_unless_empty(&mut touches, "credit", json!(self.card.credit));
        touches
    }
}

fn window_seconds(text: &Option<String>) -> Value {
    json!(text.as_deref().and_then(|text| parse_seconds(text).ok()))
}

/// Sets a key, unless the value is null, false or empty.
pub(super) fn set_unless_empty(object: &mut Value, key: &str, value: Value) {
    if is_set(&value) {
        object[key] = value;
    }
}
