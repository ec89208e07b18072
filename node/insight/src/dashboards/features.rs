//! The features that a dashboard needs before it can be saved, because older nodes could not read
//! it.

use super::conditions::{Step, measured_property};
use super::definition::{Card, Dashboard, Kind, Metric};
use serde_json::Value;
use sojourn_journey::feature::Feature;
use sojourn_journey::language::yaml;
use sojourn_paths::Property;

const CALCULATION_KEYS: [&str; 4] = ["compare", "formula", "terms", "unit"];
const PROPERTY_KEYS: [&str; 8] =
    ["filters", "where", "split_at", "channel", "of", "start", "return", "messages"];
const REPORT_OPTION_KEYS: [&str; 2] = ["same", "credit"];
/// The keys inside a card's `filter` that need [`Feature::ReportOptions`].
const REPORT_OPTION_FILTER_KEYS: [&str; 5] = ["same", "credit", "finished", "sum", "summed_until"];

/// Older nodes reject a key even if it is empty, which only the dashboard's `text` shows.
pub(super) fn required_features(dashboard: &Dashboard, text: &str) -> Vec<Feature> {
    let file = yaml::from_str::<Value>(text).ok();
    let has_any = |keys: &[&str]| {
        file.as_ref().is_none_or(|file| {
            file["cards"]
                .as_array()
                .into_iter()
                .flatten()
                .chain([file])
                .any(|map| keys.iter().any(|key| map.get(*key).is_some()))
        })
    };
    let cards = || dashboard.cards.iter();
    let mut needed = Vec::new();
    let mut filtered =
        dashboard.filters.iter().filter_map(|filter| filter.by.parse::<Property>().ok());
    if has_any(&["items"])
        || cards().any(uses_item_reports)
        || filtered.any(|property| needs_item_reports(&property))
    {
        needed.push(Feature::ItemReports);
    }
    if has_any(&["purchase"]) {
        needed.push(Feature::Meanings);
    }
    if has_any(&REPORT_OPTION_KEYS)
        || cards().any(uses_report_options)
        || dashboard.filters.iter().any(|filter| filter.by.parse() == Ok(Property::FirstTime))
    {
        needed.push(Feature::ReportOptions);
    }
    if has_any(&["exclude"]) || file.iter().any(|file| uses_not_or_contains(file, false)) {
        needed.push(Feature::ReportFilters);
    }
    if has_any(&PROPERTY_KEYS) || cards().any(uses_properties) {
        needed.push(Feature::EventProperties);
    }
    if has_any(&CALCULATION_KEYS) || cards().any(|card| card.metric() == Metric::Customers) {
        needed.push(Feature::CardCalculations);
    }
    needed
}

fn needs_item_reports(property: &Property) -> bool {
    matches!(property, Property::Item(_) | Property::Earlier(_))
}

fn uses_item_reports(card: &Card) -> bool {
    let mut metrics = card.terms.values().map(|term| term.metric).chain([card.metric]);
    metrics.any(|metric| metric == Some(Metric::Distinct))
        || card.properties_with_filter().iter().any(needs_item_reports)
}

fn uses_report_options(card: &Card) -> bool {
    card.uses_first_times()
        || card.shows_lifetime_value()
        || card.filter.iter().any(has_report_option_key)
}

fn has_report_option_key(condition: &Value) -> bool {
    match condition {
        // The keys of `vars` are the user's own names.
        Value::Object(entries) => {
            entries.iter().filter(|(key, _)| *key != "vars").any(|(key, value)| {
                REPORT_OPTION_FILTER_KEYS.contains(&key.as_str()) || has_report_option_key(value)
            })
        }
        Value::Array(items) => items.iter().any(has_report_option_key),
        _ => false,
    }
}

/// Whether a condition on a property uses `not` or `contains`.
fn uses_not_or_contains(value: &Value, is_condition: bool) -> bool {
    match value {
        Value::Object(entries) => entries.iter().any(|(key, value)| {
            is_condition && (key == "not" || key == "contains")
                || uses_not_or_contains(value, is_condition || key == "where" || key == "vars")
        }),
        Value::Array(items) => items.iter().any(|item| uses_not_or_contains(item, is_condition)),
        _ => false,
    }
}

/// Whether a card has a new value in one of the older keys.
fn uses_properties(card: &Card) -> bool {
    let is_prefixed = |name: &String| measured_property(name) != Property::Variable(name.clone());
    let is_new = |property: &Property| !matches!(property, Property::Variable(_));
    matches!(card.kind, Kind::TimeToConvert | Kind::Emails)
        || (card.kind == Kind::Cohort && card.by.as_deref() == Some("day"))
        || card.steps.iter().any(|s| matches!(s, Step::Matching(_)))
        || card.variable.iter().any(is_prefixed)
        || card.properties().iter().any(is_new)
        || card.filter.iter().any(condition_needs_properties_feature)
}

fn condition_needs_properties_feature(condition: &Value) -> bool {
    const PROPERTY_CONDITION_KEYS: [&str; 7] =
        ["where", "cohort", "split_at", "took", "after", "by", "all"];
    let is_new = |(key, value): (&String, &Value)| {
        let mut items = value.as_array().into_iter().flatten();
        match key.as_str() {
            "vars" => false,
            "metric" => value == "customers",
            "steps" => items.any(Value::is_object),
            "at" => items.any(|pair| pair[0].as_str().is_some_and(axis_needs_properties_feature)),
            key => {
                PROPERTY_CONDITION_KEYS.contains(&key) || condition_needs_properties_feature(value)
            }
        }
    };
    match condition {
        Value::Object(entries) => entries.iter().any(is_new),
        Value::Array(items) => items.iter().any(condition_needs_properties_feature),
        _ => false,
    }
}

fn axis_needs_properties_feature(axis: &str) -> bool {
    axis.contains('.') && !axis.starts_with("vars.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_earlier_events_and_distinct_counts_require_a_feature_level() {
        for (keys, is_needed) in [
            ("type: bar, by: item.name", true),
            ("type: number, items: null", true),
            ("type: number, filter: { where: { item.sku: 1 } }", true),
            ("type: funnel, steps: [cart, paid], split: earlier.paid", true),
            (
                "type: number, formula: n, terms: { n: { metric: distinct, variable: event.id } }",
                true,
            ),
            ("type: bar, by: event.items, metric: sum, variable: event.item.total", false),
        ] {
            let text = format!("{{ dashboard: sales, cards: [{{ title: Card, {keys} }}] }}");
            let needed = required_features(&Dashboard::read(&text).expect(keys), &text);
            assert_eq!(needed.contains(&Feature::ItemReports), is_needed, "{keys}");
        }
    }

    #[test]
    fn report_option_keys_require_a_feature_level_but_user_defined_names_do_not() {
        for (keys, is_needed) in [
            ("type: bar, by: first_time", true),
            ("type: funnel, steps: [{ is: paid, where: { first_time: true } }]", true),
            ("type: number, filter: { not: { where: { first_time: true } } }", true),
            ("type: cohort, start: paid, metric: sum, variable: event.amount", true),
            ("type: funnel, steps: [paid], same: null", true),
            ("type: attribution, credit: next", true),
            ("type: number, filter: { funnel: { steps: [paid], finished: 1 } }", true),
            ("type: bar, by: event.first_time, metric: sum, variable: first_time", false),
            ("type: number, filter: { vars: { credit: 1, first_time: true } }", false),
        ] {
            let text = format!("{{ dashboard: sales, cards: [{{ title: Card, {keys} }}] }}");
            let needed = required_features(&Dashboard::read(&text).expect(keys), &text);
            assert_eq!(needed.contains(&Feature::ReportOptions), is_needed, "{keys}");
        }
    }
}
