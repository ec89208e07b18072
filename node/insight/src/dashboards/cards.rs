//! Turns Path Finder reports into the tables of cards. Each cell carries the condition that selects the paths it counted.

mod attribution;
mod cohort;
mod funnel;
mod headings;
mod pivot;

use super::calendar::Period;
use super::definition::{Kind, PeriodOf};
use super::plan::Plan;
use serde::de::DeserializeOwned;
use serde_json::Value;
use sojourn_paths::report::key::{self, Key};
use sojourn_proto::v1::{
    CardCell, CardHeading, CardHeadingKind, CardRecords, CardResult, CardUnit,
};

/// The error for a card that needs a goal and has none.
const NO_GOAL: &str =
    "this card needs a goal; set `goals` to the activities that count as a conversion";

const CUT_OFF: &str = "events outside the period are ignored, so this card and its filters see only part of some paths";

/// Builds a card's table from the JSON that its request returned.
pub(super) fn table(plan: &Plan, json: &str) -> Result<CardResult, String> {
    let reports: Value = serde_json::from_str(json).map_err(|error| error.to_string())?;
    let mut card = match plan.card.kind {
        Kind::Number | Kind::Bar | Kind::Line | Kind::Pivot => {
            pivot::table(plan, &read(&key::PIVOT, &reports)?)?
        }
        Kind::Funnel => {
            let modes = read(&key::FUNNEL, &reports)?;
            funnel::table(plan, modes.first().ok_or("the funnel report is empty")?)
        }
        Kind::Cohort => cohort::table(plan, &read(&key::COHORTS, &reports)?)?,
        Kind::Attribution => attribution::table(plan, &read(&key::ATTRIBUTION, &reports)?),
    };
    // A journey's own goal is not a typo, even if nobody has reached it yet.
    let is_goal = |name: &String| plan.default_goals.contains(name);
    let warnings = read(&key::WARNINGS, &reports)?.into_iter();
    let warnings = warnings.filter(|warning| !warning.name.as_ref().is_some_and(is_goal));
    card.warnings
        .extend(warnings.map(|warning| warning.message));
    let is_cut =
        plan.card.period_of == Some(PeriodOf::Events) && plan.setting.period != Period::default();
    if is_cut && plan.card.needs_whole_paths() {
        card.warnings.push(CUT_OFF.to_owned());
    }
    card.scope = scope(plan);
    card.config = plan.selection().to_string();
    Ok(card)
}

/// Says what the card's period selects, and whether a filter narrows that further.
fn scope(plan: &Plan) -> String {
    let period = plan.setting.period;
    let selected = match (plan.card.period_of, &plan.card.stages_of) {
        _ if period == Period::default() => period.to_string(),
        (Some(PeriodOf::Events), _) => format!("events {period}"),
        (_, Some(_)) => format!("entered {period}"),
        (_, None) => format!("started {period}"),
    };
    match plan.card.filter.is_empty() {
        true => selected,
        false => format!("{selected}, filtered"),
    }
}

fn read<T: DeserializeOwned>(key: &Key<T>, reports: &Value) -> Result<T, String> {
    key.read(reports).map_err(|error| error.to_string())
}

/// What one path is called in a card's data source, in the plural.
fn noun(plan: &Plan) -> &'static str {
    match (&plan.card.stages_of, &plan.card.paths) {
        (Some(_), _) => "Entries",
        (None, Some(_)) => "Paths",
        (None, None) => "Customers",
    }
}

fn heading(label: impl Into<String>, kind: CardHeadingKind) -> CardHeading {
    CardHeading {
        label: label.into(),
        kind: kind.into(),
        incomplete: false,
    }
}

fn named(label: impl Into<String>) -> CardHeading {
    heading(label, CardHeadingKind::Value)
}

fn total() -> CardHeading {
    heading("All", CardHeadingKind::Total)
}

/// The paths that meet a condition, or `None` if it is known that there are none.
fn records(count: Option<u64>, condition: &Value) -> Option<CardRecords> {
    (count != Some(0)).then(|| CardRecords {
        count,
        condition: condition.to_string(),
    })
}

fn cell(value: Option<f64>, unit: CardUnit, records: Option<CardRecords>) -> CardCell {
    CardCell {
        value,
        unit: unit.into(),
        text: value.map(|value| format(value, unit)).unwrap_or_default(),
        records,
        ..Default::default()
    }
}

/// A number of paths.
fn count(paths: u64, condition: &Value) -> CardCell {
    let records = records(Some(paths), condition);
    cell(Some(paths as f64), CardUnit::Count, records)
}

/// One number of paths as a share of another.
fn share((part, of_part): (u64, &Value), (base, of_base): (u64, &Value)) -> CardCell {
    let value = (base > 0).then(|| part as f64 / base as f64);
    CardCell {
        base: records(Some(base), of_base),
        ..cell(value, CardUnit::Share, records(Some(part), of_part))
    }
}

fn format(value: f64, unit: CardUnit) -> String {
    match unit {
        CardUnit::Share => format!("{}%", decimal(value * 100.0, 1)),
        CardUnit::Seconds => {
            let units = [("d", 86_400.0), ("h", 3_600.0), ("min", 60.0)];
            let fitting = units.into_iter().find(|(_, size)| value >= *size);
            let (name, size) = fitting.unwrap_or(("s", 1.0));
            format!("{} {name}", decimal(value / size, 1))
        }
        CardUnit::Count | CardUnit::Number | CardUnit::Unspecified => decimal(value, 2),
    }
}

/// Formats a number with thousands separators. A whole number has no decimals.
fn decimal(value: f64, decimals: usize) -> String {
    let plain = format!("{:.decimals$}", value.abs());
    let (integer, fraction) = plain.split_once('.').unwrap_or((&plain, ""));
    let mut text = String::from(if value < 0.0 { "-" } else { "" });
    for (at, digit) in integer.chars().enumerate() {
        if at > 0 && (integer.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    if fraction.bytes().any(|digit| digit != b'0') {
        text.push('.');
        text.push_str(fraction);
    }
    text
}
