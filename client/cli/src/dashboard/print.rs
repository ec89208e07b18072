//! Prints dashboards, their results and their schedules, as text or JSON.

use crate::table::{Align, Table};
use crate::{Output, email, json, show};
use serde_json::{Value, json};
use sojourn_sdk::wire::{
    CardCell, CardComparison, CardFormat, CardHeading, CardRecords, CardResult, CardTerm,
    Dashboard, DashboardDelivery, DashboardFilter, DashboardSchedule, RunDashboardResponse,
};

pub(super) fn list(dashboards: &[Dashboard], output: &mut Output) {
    if output.json() {
        output.value(&dashboards.iter().map(dashboard_json).collect());
        return;
    }
    if dashboards.is_empty() {
        output.talk("no dashboards; create one with `sojourn dashboard put FILE`");
        return;
    }

    let columns = ["name", "title", "saved", "by", "next email"];
    let mut table = Table::new(&columns.map(|name| (name, Align::Left)));
    let mut failures = Vec::new();
    for dashboard in dashboards {
        let schedule = dashboard.schedule.as_ref();
        let next = schedule.map(|schedule| show::time(Some(schedule.next_at)));
        table.row([
            dashboard.name.clone(),
            dashboard.title.clone(),
            show::time(Some(dashboard.saved_at)),
            dashboard.actor.clone(),
            next.unwrap_or_default(),
        ]);

        let failed = schedule
            .into_iter()
            .flat_map(|one| &one.deliveries)
            .filter(|delivery| !delivery.error.is_empty());
        failures.extend(failed.map(|one| format!("{}: {}", dashboard.name, delivery_text(one))));
    }

    output.data(table);
    email::print_warnings(&failures, output);
}

pub(super) fn dashboard_json(dashboard: &Dashboard) -> Value {
    json!({
        "name": dashboard.name,
        "title": dashboard.title,
        "text": dashboard.text,
        "definition": parse_embedded_json(&dashboard.definition),
        "revision": dashboard.revision,
        "actor": dashboard.actor,
        "saved_at": json::time_to_json(Some(dashboard.saved_at)),
        "schedule": dashboard.schedule.as_ref().map(schedule_json),
    })
}

pub(super) fn schedule(schedule: &DashboardSchedule, output: &mut Output) {
    if output.json() {
        output.value(&schedule_json(schedule))
    } else {
        output.talk(format_args!(
            "the next report goes to {} at {}",
            schedule.to.join(", "),
            show::time(Some(schedule.next_at))
        ))
    }
}

fn schedule_json(schedule: &DashboardSchedule) -> Value {
    json!({
        "to": schedule.to,
        "every": schedule.every,
        "day": schedule.day,
        "at": schedule.at,
        "time_zone": schedule.time_zone,
        "next_at": json::time_to_json(Some(schedule.next_at)),
        "last_at": json::time_to_json(schedule.last_at),
        "deliveries": deliveries_json(&schedule.deliveries),
    })
}

pub(super) fn deliveries(deliveries: &[DashboardDelivery], output: &mut Output) {
    if output.json() {
        output.value(&deliveries_json(deliveries));
        return;
    }
    for delivery in deliveries {
        output.talk(delivery_text(delivery));
    }
}

fn delivery_text(delivery: &DashboardDelivery) -> String {
    if delivery.sent {
        format!("sent to {}", delivery.to)
    } else {
        format!("not sent to {}: {}", delivery.to, delivery.error)
    }
}

fn deliveries_json(deliveries: &[DashboardDelivery]) -> Value {
    deliveries
        .iter()
        .map(|one| json!({ "to": one.to, "sent": one.sent, "error": non_empty(&one.error) }))
        .collect()
}

pub(super) fn run_result(result: &RunDashboardResponse, output: &mut Output) {
    output.warn_missing_shards(&result.missing_shards);

    if output.json() {
        output.value(&json!({
            "title": result.title,
            "period": result.period,
            "time_zone": result.time_zone,
            "filters": Vec::from_iter(result.filters.iter().map(filter_json)),
            "cards": Vec::from_iter(result.cards.iter().map(card_json)),
            "missing_shards": result.missing_shards,
            "dropped": result.dropped,
        }));
        return;
    }

    let title = email::replace_control_characters(&result.title);
    let period = &result.period;
    output.data(format_args!("{title}: {period} ({})", result.time_zone));
    for filter in result.filters.iter().filter(|one| !one.selected.is_empty()) {
        let values: Vec<_> =
            filter.selected.iter().map(|value| non_empty(value).unwrap_or("not set")).collect();
        let line = format!("{}: {}", filter.title, values.join(", "));
        output.data(email::replace_control_characters(&line));
    }

    for card in &result.cards {
        print_card(card, output);
    }
}

fn print_card(card: &CardResult, output: &mut Output) {
    output.data(format_args!("\n{}", email::replace_control_characters(&card.title)));
    if !card.error.is_empty() {
        output.talk(format_args!("error: {}", email::replace_control_characters(&card.error)));
        return;
    }

    output.data(email::replace_control_characters(&format!("{}; {}", card.metric, card.scope)));
    if let Some(comparison) = &card.comparison {
        output.data(email::replace_control_characters(&comparison.text));
    }
    output.data(card_text(card));

    let last_cell = card.rows.last().and_then(|row| row.cells.last());
    for (term, total) in card.terms.iter().zip(last_cell.iter().flat_map(|cell| &cell.terms)) {
        let total = non_empty(&total.text).unwrap_or("none");
        let line = format!("{}: {}, {total} in total", term.name, term.metric);
        output.data(email::replace_control_characters(&line));
    }

    for note in &card.notes {
        output.talk(format_args!("note: {}", email::replace_control_characters(note)));
    }
    email::print_warnings(&card.warnings, output);
}

fn filter_json(filter: &DashboardFilter) -> Value {
    json!({
        "title": filter.title,
        "by": filter.by,
        "values": filter.values,
        "has_more": filter.has_more,
        "selected": filter.selected,
    })
}

fn card_text(card: &CardResult) -> String {
    let marked = |text: &str, is_incomplete: bool| {
        if is_incomplete { format!("{text} (incomplete)") } else { text.to_owned() }
    };
    let label = |heading: &CardHeading| marked(&heading.label, heading.incomplete);
    let value = |cell: &CardCell| {
        let text = marked(&cell.text, cell.incomplete);
        let Some(previous) = cell.previous.as_ref().filter(|one| one.value.is_some()) else {
            return text;
        };
        let previous = marked(&previous.text, previous.incomplete);
        match cell.change_text.as_str() {
            "" => format!("(was {previous})"),
            change => format!("{text} ({change} from {previous})"),
        }
    };

    if card.r#type == "number" {
        let text: String = card.rows.iter().flat_map(|r| &r.cells).map(value).collect();
        return non_empty(&text).unwrap_or("none").to_owned();
    }

    let labels: Vec<String> = card.columns.iter().map(label).collect();
    let mut columns = vec![(card.row_heading.as_str(), Align::Left)];
    columns.extend(labels.iter().map(|label| (label.as_str(), Align::Right)));
    let mut table = Table::new(&columns);
    for row in &card.rows {
        let heading = row.heading.iter().map(label);
        table.row(heading.chain(row.cells.iter().map(value)));
    }
    email::replace_control_characters(&table.to_string())
}

/// The last word of an enum value's name.
fn enum_suffix(name: &str) -> String {
    name.rsplit('_').next().unwrap_or(name).to_lowercase()
}

fn cell_json(cell: &CardCell) -> Value {
    let records = |records: &CardRecords| {
        json!({
            "count": records.count,
            "condition": parse_embedded_json(&records.condition),
            "config": parse_embedded_json(&records.config),
        })
    };
    json!({
        "value": cell.value,
        "unit": cell.value.map(|_| enum_suffix(cell.unit().as_str_name())),
        "text": cell.text,
        "records": cell.records.as_ref().map(records),
        "base": cell.base.as_ref().map(records),
        "incomplete": cell.incomplete,
        "previous": cell.previous.as_deref().map(cell_json),
        "untracked": cell.untracked,
        "change": cell.change,
        "change_text": non_empty(&cell.change_text),
        "terms": Vec::from_iter(cell.terms.iter().map(cell_json)),
    })
}

fn card_format_to_json(format: &CardFormat) -> Value {
    json!({
        "decimals": format.decimals,
        "currency": non_empty(&format.currency),
        "suffix": non_empty(&format.suffix),
    })
}

fn card_json(card: &CardResult) -> Value {
    let heading = |heading: &CardHeading| {
        json!({
            "label": heading.label,
            "kind": enum_suffix(heading.kind().as_str_name()),
            "incomplete": heading.incomplete,
            "format": heading.format.as_ref().map(card_format_to_json),
            "previous_label": non_empty(&heading.previous_label),
        })
    };
    let comparison = |comparison: &CardComparison| {
        json!({
            "period": non_empty(&comparison.period),
            "text": comparison.text,
            "config": parse_embedded_json(&comparison.config),
        })
    };
    let term = |term: &CardTerm| {
        json!({
            "name": term.name,
            "metric": term.metric,
            "config": parse_embedded_json(&term.config),
            "previous_config": parse_embedded_json(&term.previous_config),
            "format": term.format.as_ref().map(card_format_to_json),
        })
    };
    let rows = card.rows.iter().map(|row| {
        let cells = Vec::from_iter(row.cells.iter().map(cell_json));
        json!({ "heading": row.heading.as_ref().map(heading), "cells": cells })
    });

    json!({
        "title": card.title,
        "type": card.r#type,
        "error": non_empty(&card.error),
        "warnings": card.warnings,
        "notes": card.notes,
        "metric": card.metric,
        "scope": card.scope,
        "row_heading": card.row_heading,
        "columns": Vec::from_iter(card.columns.iter().map(heading)),
        "rows": Vec::from_iter(rows),
        "config": parse_embedded_json(&card.config),
        "comparison": card.comparison.as_ref().map(comparison),
        "terms": Vec::from_iter(card.terms.iter().map(term)),
    })
}

fn parse_embedded_json(json: &str) -> Value {
    serde_json::from_str(json).unwrap_or_default()
}

fn non_empty(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.is_empty())
}
