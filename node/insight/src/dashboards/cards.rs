//! Turns Path Finder reports into the tables of cards. Each cell carries the condition that selects the paths it counted.

mod attribution;
mod cohort;
mod formula;
mod funnel;
mod headings;
mod pivot;
mod previous;
mod table;
mod text;

pub(super) use formula::combined;
pub(super) use previous::compared;
pub(super) use table::{TOO_MANY_CELLS, Table};
pub(super) use text::format;

use super::calendar::Period;
use super::definition::{Kind, PeriodOf};
use super::plan::Plan;
use serde::de::DeserializeOwned;
use serde_json::Value;
use sojourn_paths::report::key::{self, Key};
use sojourn_proto::v1::{CardCell, CardHeading, CardHeadingKind, CardRecords, CardUnit};

/// The error for a card that needs a goal and has none.
const NO_GOAL: &str =
    "this card needs a goal; set `goals` to the activities that count as a conversion";

const CUT_OFF: &str = "events outside the period are ignored, so this card and its filters see only part of some paths";

/// Builds a card's table from the JSON that its request returned.
pub(super) fn table(plan: &Plan, json: &str) -> Result<Table, String> {
    let reports: Value = serde_json::from_str(json).map_err(|error| error.to_string())?;
    let mut table = match plan.card.kind {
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
    let card = &mut table.card;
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
    Ok(table)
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
        ..Default::default()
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
