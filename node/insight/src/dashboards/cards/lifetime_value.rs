//! Cohort cards with a sum: what each cohort has brought in, in total and per customer as it ages.

use super::cohort::{CohortProgress, membership_condition, table_from_rows};
use super::table::Table;
use super::{cell, count_cell, drill_down_records, path_noun, step_title, total_heading};
use crate::dashboards::conditions::strip_property_prefix;
use crate::dashboards::definition::{CohortsOf, Metric};
use crate::dashboards::plan::CardPlan;
use serde_json::{Value, json};
use sojourn_paths::Property;
use sojourn_paths::report::types::{CohortValue, Retention};
use sojourn_proto::v1::{CardCell, CardRow, CardUnit};

type CohortWithValue<'a> = (CohortProgress<'a>, &'a CohortValue);

pub(super) fn build_table(plan: &CardPlan, report: &Retention) -> Result<Table, String> {
    let mut cohorts: Vec<CohortWithValue<'_>> = Vec::new();
    for cohort in &report.cohorts {
        let value = cohort.value.as_ref().ok_or("the cohorts report has no sums")?;
        cohorts.push((CohortProgress::new(cohort, Metric::Sum)?, value));
    }

    let periods = report.average.len();
    let mut rows = Vec::from_iter(cohorts.iter().map(|cohort| cohort_row(plan, cohort, periods)));
    if !rows.is_empty() {
        rows.push(all_cohorts_row(plan, report, &cohorts));
    }

    let member = if plan.card.paths.is_some() && plan.card.of == Some(CohortsOf::Paths) {
        "path"
    } else {
        "customer"
    };
    let variable = if plan.card.measures_revenue() {
        "revenue".to_owned()
    } else {
        strip_property_prefix(plan.card.variable.as_deref().unwrap_or_default())
    };
    let unit = plan.cohort_unit();
    let metric = format!("Cumulative {variable} per {member} by the end of each {unit}");
    let per_member = format!("Per {member}");
    let mut table = table_from_rows(plan, metric, &[path_noun(plan), "Total", &per_member], rows);
    table.card.notes.extend(plan.card.summed_step().map(|step| {
        format!("the sums cover “{}” from each {member}'s start on", step_title(plan, &step))
    }));

    let filters = plan.context.filters.iter().map(|one| one.property.clone());
    for property in plan.card.conditions.properties().chain(filters) {
        if matches!(property, Property::Event(_) | Property::Variable(_)) {
            table.card.notes.push(format!(
                "only amounts with the selected {property} are added; to add all, put the condition in `start`"
            ));
        }
    }
    Ok(table)
}

fn cohort_row(plan: &CardPlan, (cohort, value): &CohortWithValue<'_>, periods: usize) -> CardRow {
    let members = cohort.membership_condition(plan);
    let mut cells = lifetime_cells(value.sum, cohort.size, &members);
    for period in 0..periods {
        let sum = value.cumulative.get(period).filter(|_| period < cohort.counts.len());
        cells.push(sum.map_or_else(CardCell::default, |sum| CardCell {
            incomplete: period >= cohort.complete,
            ..cumulative_cell(*sum, cohort.size, &members, period)
        }));
    }
    CardRow { heading: Some(cohort.heading(plan)), cells }
}

/// The last row: everyone, and for each period the cohorts that the report pools for it.
fn all_cohorts_row(
    plan: &CardPlan,
    report: &Retention,
    cohorts: &[CohortWithValue<'_>],
) -> CardRow {
    let total = cohorts.iter().map(|(_, value)| value.sum).sum();
    let everyone = cohorts.iter().map(|(cohort, _)| cohort.size).sum();
    let mut cells = lifetime_cells(total, everyone, &membership_condition(plan, Value::Null));

    for (period, pool) in report.average.iter().enumerate() {
        let pooled = cohorts.iter().filter(|(cohort, _)| {
            period < if pool.complete { cohort.complete } else { cohort.counts.len() }
        });
        let sum = pooled.filter_map(|(_, value)| value.cumulative.get(period)).sum();
        let members = membership_condition(plan, json!({ "to": pool.started_before }));
        cells.push(CardCell {
            incomplete: !pool.complete,
            ..cumulative_cell(sum, pool.size, &members, period)
        });
    }
    CardRow { heading: Some(total_heading()), cells }
}

/// The number of members, their sum so far, and that sum per member.
fn lifetime_cells(sum: f64, size: u64, members: &Value) -> Vec<CardCell> {
    vec![
        count_cell(size, members),
        amount_cell(sum, size, members),
        amount_cell(sum / size as f64, size, members),
    ]
}

/// The sum per member up to the end of a period.
fn cumulative_cell(sum: f64, size: u64, members: &Value, period: usize) -> CardCell {
    let mut condition = members.clone();
    condition["cohort"]["summed_until"] = json!(period);
    amount_cell(sum / size as f64, size, &condition)
}

fn amount_cell(amount: f64, size: u64, members: &Value) -> CardCell {
    cell(Some(amount), CardUnit::Number, drill_down_records(Some(size), members))
}
