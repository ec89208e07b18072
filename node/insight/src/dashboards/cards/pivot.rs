//! Number, bar, line and pivot cards, which show one metric of a pivot table.

use super::headings::{self, AxisGroup};
use super::table::Table;
use super::{
    NO_GOAL_ERROR, cell, count_cell, drill_down_records, path_noun, plain_heading, share_cell,
    total_heading,
};
use crate::dashboards::conditions::{Conditions, strip_property_prefix};
use crate::dashboards::definition::{Card, Metric};
use crate::dashboards::plan::CardPlan;
use serde_json::{Value, json};
use sojourn_paths::report::types::{AmountRule, AxisEntry, Pivot, PivotCell};
use sojourn_paths::{PURCHASE_ACTIVITY, Property, is_currency_property, is_money_property};
use sojourn_proto::v1::{CardCell, CardResult, CardRow, CardUnit};

pub(super) fn build_table(plan: &CardPlan, report: &Pivot) -> Result<Table, String> {
    let card = &plan.card;
    let overall = report.all.all.as_ref();
    if card.metric() == Metric::Conversion && overall.is_some_and(|cell| cell.converted.is_none()) {
        return Err(NO_GOAL_ERROR.to_owned());
    }

    let groups = |axis: &Option<String>, keys: &[AxisEntry]| match axis {
        Some(axis) => headings::axis_groups(plan, axis, keys),
        None => Vec::new(),
    };
    let rows = groups(&card.by, &report.rows);
    let columns = groups(&card.split, &report.columns);
    let row = |group: Option<&AxisGroup>| {
        let found = match group {
            Some(group) => group.index.and_then(|at| report.table.get(at)),
            None => Some(&report.all),
        };
        let split = columns.iter().map(|column| {
            let found = column.index.and_then(|at| found?.cells.get(at)?.as_ref());
            metric_cell(plan, found, [group, Some(column)])
        });
        let all = metric_cell(plan, found.and_then(|row| row.all.as_ref()), [group, None]);
        CardRow {
            heading: Some(group.map_or_else(total_heading, |group| group.heading.clone())),
            cells: split.chain([all]).collect(),
        }
    };

    let metric = metric_label(plan);
    let last = match card.split {
        Some(_) => total_heading(),
        None => plain_heading(&metric),
    };
    let headings = columns.iter().map(|column| column.heading.clone());
    let mut result = CardResult {
        row_heading: card.by.as_deref().map(headings::axis_title).unwrap_or_default(),
        columns: headings.chain([last]).collect(),
        rows: rows.iter().map(Some).chain([None]).map(row).collect(),
        warnings: missing_amounts_warning(plan, report)
            .into_iter()
            .chain(dropped_paths_warning(plan))
            .chain(estimate_warning(overall))
            .collect(),
        notes: notes(plan, report),
        metric,
        ..Default::default()
    };
    clear_totals_across_currencies(plan, report, &mut result);
    let keys = (headings::keys_with_total(&rows), headings::keys_with_total(&columns));
    Ok(Table::new(result, keys, vec![metric_cell(plan, None, [None, None])]))
}

/// Empties the totals of money along an axis that lists several currencies.
fn clear_totals_across_currencies(plan: &CardPlan, report: &Pivot, result: &mut CardResult) {
    let card = &plan.card;
    let may_mix_money = matches!(card.metric(), Metric::Sum | Metric::Mean)
        && card.variable.as_deref().is_some_and(is_money_property)
        && plan.unit.may_be_money()
        && plan.unit.currency.is_empty();
    if !may_mix_money {
        return;
    }
    let is_currency = |axis: Option<&str>| axis.is_some_and(is_currency_property);

    if is_currency(card.by.as_deref())
        && report.rows.len() > 1
        && let Some(totals) = result.rows.last_mut()
    {
        for total in &mut totals.cells {
            total.value = None;
        }
    }
    if is_currency(card.split.as_deref()) && report.columns.len() > 1 {
        for total in result.rows.iter_mut().filter_map(|row| row.cells.last_mut()) {
            total.value = None;
        }
    }
}

/// The usual name of the metric, if the card counts only purchases.
fn purchase_metric_label(plan: &CardPlan) -> Option<&'static str> {
    let card = &plan.card;
    if card.activities != [PURCHASE_ACTIVITY] || !card.term_conditions.is_empty() {
        return None;
    }
    match card.metric() {
        Metric::Paths | Metric::Customers => Some("Buyers"),
        Metric::Events => Some("Purchases"),
        Metric::Sum if plan.reads_ledger && !sums_items(card) => {
            card.measures_revenue().then_some("Revenue")
        }
        Metric::Sum => card.measures_revenue().then_some("Revenue before refunds"),
        Metric::Mean if sums_items(card) => None,
        Metric::Mean => card.measures_revenue().then_some("Average order value"),
        Metric::DropOffs
        | Metric::Conversion
        | Metric::Wait
        | Metric::Duration
        | Metric::Distinct => None,
    }
}

fn sums_items(card: &Card) -> bool {
    card.summed_property().is_some_and(|property| property.is_item_property())
}

fn metric_label(plan: &CardPlan) -> String {
    if let Some(label) = purchase_metric_label(plan) {
        return label.to_owned();
    }

    let variable = strip_property_prefix(plan.card.variable.as_deref().unwrap_or_default());
    let (mut label, link) = match plan.card.metric() {
        Metric::Paths => (path_noun(plan).to_owned(), "reaching"),
        Metric::Customers => ("Customers".to_owned(), "reaching"),
        Metric::Events => ("Events".to_owned(), "of type"),
        Metric::DropOffs => ("Drop-offs".to_owned(), "at"),
        Metric::Conversion => ("Conversion rate".to_owned(), "of those with"),
        Metric::Wait => ("Median time to next activity".to_owned(), "after"),
        Metric::Duration => ("Median duration".to_owned(), "of those with"),
        Metric::Sum => (format!("Sum of {variable}"), "for"),
        Metric::Mean => (format!("Mean of {variable}"), "for"),
        Metric::Distinct => (format!("Different values of {variable}"), "for"),
    };
    let titles =
        Vec::from_iter(plan.card.activities.iter().map(|name| format!("“{}”", plan.title(name))));
    if !titles.is_empty() {
        label = format!("{label} {link} {}", titles.join(" or "));
    }
    match plan.card.term_conditions.describe() {
        conditions if conditions.is_empty() => label,
        conditions => format!("{label} ({conditions})"),
    }
}

/// The card's metric in one cell of the report, which is `None` if nothing was counted there.
fn metric_cell(
    plan: &CardPlan,
    found: Option<&PivotCell>,
    groups: [Option<&AxisGroup>; 2],
) -> CardCell {
    let condition = |metric: &str| {
        if found.is_none() {
            return Value::Null;
        }
        let at: Vec<&Value> = groups.iter().flatten().map(|group| &group.at).collect();
        let mut cell = plan.counting_config();
        cell["at"] = json!(at);
        cell["metric"] = json!(metric);
        json!({ "cell": cell })
    };

    let paths = found.map_or(0, |found| found.cases);
    let amounts = found.and_then(|found| found.value.as_ref());
    let valued =
        || drill_down_records(Some(amounts.map_or(0, |amounts| amounts.n)), &condition("value"));

    match plan.card.metric() {
        Metric::Paths => count_cell(paths, &condition("cases")),
        Metric::Customers => {
            let records = drill_down_records(Some(paths), &condition("cases"));
            let customers = found.map_or(0, |found| found.customers) as f64;
            cell(Some(customers), CardUnit::Count, records)
        }
        Metric::Events => {
            let records = drill_down_records(Some(paths), &condition("times"));
            let events = found.map_or(0, |found| found.times) as f64;
            cell(Some(events), CardUnit::Count, records)
        }
        Metric::Distinct => {
            let records = drill_down_records(Some(paths), &condition("distinct"));
            let values = found.and_then(|found| found.distinct).map_or(0, |values| values.count);
            cell(Some(values as f64), CardUnit::Count, records)
        }
        Metric::DropOffs => count_cell(
            found.map_or(0, |found| found.dropped.unwrap_or(found.ended)),
            &condition("dropped"),
        ),
        Metric::Conversion => {
            let converted = found.and_then(|found| found.converted).unwrap_or_default();
            let merged = found.and_then(|found| found.merged).unwrap_or_default();
            let mut rated = condition("cases");
            if merged > 0 {
                rated["merged"] = json!(false);
            }
            share_cell((converted, &condition("converted")), (paths - merged, &rated))
        }
        Metric::Wait => {
            let median = found.and_then(|found| found.wait.as_ref()?.median);
            let records = median.and_then(|_| drill_down_records(None, &condition("wait")));
            cell(median, CardUnit::Seconds, records)
        }
        Metric::Duration => {
            let records = drill_down_records(Some(paths), &condition("duration"));
            let median = found.and_then(|found| found.duration.as_ref()?.median);
            cell(median, CardUnit::Seconds, records)
        }
        Metric::Sum => {
            let sum = amounts.map_or(0.0, |amounts| amounts.sum);
            cell(Some(sum), CardUnit::Number, valued())
        }
        Metric::Mean => cell(amounts.and_then(|amounts| amounts.mean), CardUnit::Number, valued()),
    }
}

/// Warns about the paths that a sum or mean leaves out. If it adds up events, the report counts
/// those itself.
fn missing_amounts_warning(plan: &CardPlan, report: &Pivot) -> Option<String> {
    let variable = plan.card.variable.as_ref()?;
    let overall = report.all.all.as_ref()?;
    let paths = overall.cases;
    let valued = overall.value.as_ref().map_or(0, |amounts| amounts.n);
    (valued < paths && report.amount_rule == Some(AmountRule::Path)).then(|| {
        format!(
            "{variable} is missing or not a number for {} of {paths} {}, which are left out",
            paths - valued,
            path_noun(plan).to_lowercase()
        )
    })
}

fn estimate_warning(overall: Option<&PivotCell>) -> Option<String> {
    let why = "there are too many events to count exactly, so counts above 16,384 are estimates, usually within 2%";
    overall?.distinct?.estimated.then(|| why.to_owned())
}

/// Says how a card that groups or selects by items counts them, unless it measures them too.
fn whole_events_note(plan: &CardPlan) -> Option<String> {
    let card = &plan.card;
    let mut properties = card.grouping_and_filter_properties();
    properties.extend(plan.context.filters.iter().map(|filter| filter.property.clone()));
    if sums_items(card) || !properties.iter().any(Property::is_item_property) {
        return None;
    }
    Some(match card.summed_property() {
        Some(amount) => format!(
            "{amount} covers all of an event's items, and counts once in each row that one of them is in; for an item's own amount, use item.total"
        ),
        None => {
            "an event counts once in each row that one of its items is in, and once in the total"
                .to_owned()
        }
    })
}

/// Warns that a condition on events drops whole paths. If only purchases have a currency, selecting
/// one leaves only buyers, all of whom have converted.
fn dropped_paths_warning(plan: &CardPlan) -> Option<String> {
    let card = &plan.card;
    let metric = plan.card.metric();
    if matches!(metric, Metric::Events | Metric::Sum | Metric::Mean | Metric::Distinct)
        || !card.activities.is_empty()
    {
        return None;
    }
    let filters = plan.context.filters.iter().map(|one| one.property.clone());
    // A card that counts paths with its own `where` is meant to do this.
    let own = card
        .all_conditions()
        .flat_map(Conditions::properties)
        .filter(|_| matches!(metric, Metric::Conversion | Metric::DropOffs));
    let property = filters.chain(own).find(Property::is_event_property)?;
    let event =
        if metric == Metric::DropOffs { "whose last event has" } else { "with an event that has" };
    Some(format!(
        "only {} {event} the selected {property} are counted",
        path_noun(plan).to_lowercase()
    ))
}

/// Says where amounts come from, when variables are read, and how many executions are not drop-offs
/// yet.
fn notes(plan: &CardPlan, report: &Pivot) -> Vec<String> {
    let card = &plan.card;
    let mut notes = Vec::new();
    if let Some(name) = card.variable.as_deref().filter(|_| !plan.is_email_revenue()) {
        notes.extend(match report.amount_rule {
            Some(AmountRule::Path) => Some(format!("each path adds its newest {name} once")),
            Some(AmountRule::Own) if sums_items(card) => {
                Some(format!("each item adds its own {name}"))
            }
            Some(AmountRule::Own) => Some(format!("each event adds its own {name}")),
            Some(AmountRule::Mixed) => Some(format!("events that carry {name} add their own")),
            // The report explains this rule, with the number of events.
            Some(AmountRule::Carried) | None => None,
        });
    }

    notes.extend(whole_events_note(plan));

    let counts_events =
        plan.counts_events() || report.amount_rule.is_some_and(|rule| rule != AmountRule::Path);
    let mut properties = card.grouping_and_filter_properties();
    properties.extend(plan.context.filters.iter().map(|filter| filter.property.clone()));
    properties.retain(|property| matches!(property, Property::Variable(_)));
    notes.extend(properties.iter().map(|variable| {
        if counts_events {
            format!("{variable} is its value at the time of each event")
        } else {
            format!("{variable} is the newest value of each path")
        }
    }));

    let Some(all) = &report.all.all else {
        return notes;
    };
    if card.metric() == Metric::DropOffs {
        let noun = path_noun(plan).to_lowercase();
        notes.extend(match all.in_progress {
            Some(0) => None,
            Some(running) => {
                Some(format!("{noun} that are still in progress ({running}) are not drop-offs"))
            }
            None => Some(
                "paths in this data source have no end, so those that have not converted drop off \
                 at their latest event"
                    .to_owned(),
            ),
        });
    }
    if let Some(merged) = all.merged
        && matches!(card.metric(), Metric::DropOffs | Metric::Conversion)
    {
        notes.push(format!("entries that a merge ended ({merged}) are left out"));
    }
    notes
}
