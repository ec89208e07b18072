//! Attribution cards: the conversions, and optionally their value, that one model credits to each
//! channel.

use super::table::{AxisKey, Table};
use super::{cell, drill_down_records, heading, plain_heading, total_heading};
use crate::dashboards::conditions::strip_property_prefix;
use crate::dashboards::config::set_unless_empty;
use crate::dashboards::definition::ATTRIBUTION_MODELS;
use crate::dashboards::plan::CardPlan;
use serde_json::{Value, json};
use sojourn_paths::Credit;
use sojourn_paths::report::types::Attribution;
use sojourn_proto::v1::{CardCell, CardHeading, CardHeadingKind, CardResult, CardRow, CardUnit};

pub(super) fn build_table(plan: &CardPlan, report: &Attribution) -> Table {
    let model = plan.card.model.as_deref().unwrap_or("linear");
    let credited = |channel: Option<&str>| {
        let mut credited = plan.attribution_config();
        set_unless_empty(&mut credited, "by", json!(plan.card.channel));
        credited["channel"] = json!(channel);
        credited["model"] = json!(model);
        json!({ "credited": credited })
    };

    let row =
        |heading: CardHeading, conversions: CardCell, condition: &Value, value: Option<f64>| {
            let mut cells = vec![conversions];
            if plan.card.variable.is_some() {
                let mut condition = condition.clone();
                condition["converted_with_value"] = true.into();
                let value = value.unwrap_or_default();
                let records = drill_down_records(None, &condition).filter(|_| value != 0.0);
                cells.push(cell(Some(value), CardUnit::Number, records));
            }
            let heading = Some(heading);
            CardRow { heading, cells }
        };

    let mut credits: Vec<(&String, f64)> = report
        .models
        .get(model)
        .into_iter()
        .flatten()
        .map(|(channel, credit)| (channel, *credit))
        .filter(|(_, credit)| *credit > 0.0)
        .collect();
    credits.sort_by(|a, b| b.1.total_cmp(&a.1).then(a.0.cmp(b.0)));
    let values = report.value.as_ref();
    let cases =
        |model: &str, channel: &str| report.cases.as_ref()?.get(model)?.get(channel).copied();
    let count = |conversions: u64, key: &str, condition: &Value| {
        let paths = cases("total", key).unwrap_or_default();
        cell(Some(conversions as f64), CardUnit::Count, drill_down_records(Some(paths), condition))
    };

    let mut rows = Vec::new();
    let mut keys = Vec::new();
    for (channel, credit) in credits {
        keys.push(AxisKey::Value(channel.clone()));
        let mut condition = credited(Some(channel.as_str()));
        let paths = drill_down_records(cases(model, channel), &condition);
        let value = values.and_then(|values| values.models.get(model)?.get(channel).copied());
        if model == "markov_order1"
            && let Some((value, all)) = value.zip(values)
        {
            condition["credited"]["share"] = json!(value / all.total);
        }
        rows.push(row(
            plain_heading(match plan.card.channel {
                Some(_) => channel.as_str(),
                None => plan.title(channel),
            }),
            cell(Some(credit), CardUnit::Number, paths),
            &condition,
            value,
        ));
    }

    let unattributed = report.unattributed.unwrap_or_default();
    if unattributed > 0 {
        keys.push(AxisKey::Unattributed);
        let condition = credited(None);
        rows.push(row(
            heading("No channel", CardHeadingKind::Remainder),
            count(unattributed, "unattributed", &condition),
            &condition,
            values.and_then(|values| values.unattributed),
        ));
    }

    let converted = json!({ "credited": { "all": true } });
    // The report's totals cover only the conversions that have a channel.
    let attributed = report.conversions as u64;
    let conversions = count(attributed + unattributed, "all", &converted);
    let value = values.map(|values| values.total + values.unattributed.unwrap_or_default());
    rows.push(row(total_heading(), conversions, &converted, value));
    keys.push(AxisKey::Total);

    let value_column = plan.card.variable.iter().map(|variable| {
        if plan.card.measures_revenue() {
            plain_heading("Revenue")
        } else {
            plain_heading(format!("Sum of {}", strip_property_prefix(variable)))
        }
    });
    let name = ATTRIBUTION_MODELS.iter().find(|(key, _)| *key == model);
    let window = plan.card.window.as_ref().filter(|_| plan.card.credit == Some(Credit::Every));
    let credit_note = window.map(|window| {
        format!("a touch can get credit for every conversion within {window}, and each conversion counts once in the total")
    });
    let card = CardResult {
        notes: Vec::from_iter(credit_note),
        metric: format!("Conversions by channel, {} model", name.map_or(model, |(_, name)| *name)),
        row_heading: plan
            .card
            .channel
            .as_deref()
            .map_or_else(|| "Channel".to_owned(), strip_property_prefix),
        columns: std::iter::once(plain_heading("Conversions")).chain(value_column).collect(),
        rows,
        ..Default::default()
    };
    let columns = AxisKey::numbered_keys(card.columns.len());
    let empty = vec![cell(Some(0.0), CardUnit::Number, None)];
    Table::new(card, (keys, columns), empty)
}
