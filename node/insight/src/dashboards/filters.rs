//! Dashboard-wide filters: the values that a run selects, and the values that their menus offer.

use super::definition::{Card, Dashboard};
use super::plan::source_request;
use crate::limits;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sojourn_paths::report::key;
use sojourn_paths::report::types::Pivot;
use sojourn_paths::{PURCHASE_ACTIVITY, PURCHASE_AMOUNT_FIELD, PURCHASE_CURRENCY_FIELD, Property};
use sojourn_proto::v1;
use std::collections::BTreeSet;

/// An entry of the key `filters`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Filter {
    pub title: String,
    /// A property.
    pub by: String,
}

/// A filter in one run.
#[derive(Clone, Debug)]
pub(super) struct FilterSelection {
    pub title: String,
    pub property: Property,
    /// Empty if the filter selects everything. The empty string stands for a missing value.
    pub values: BTreeSet<String>,
}

impl FilterSelection {
    /// The filter as a `where`.
    pub fn conditions(&self) -> Value {
        let values = self.values.iter().map(|value| Some(value).filter(|value| !value.is_empty()));
        json!({ self.property.to_string(): Vec::from_iter(values) })
    }
}

/// Checks a dashboard's filters, and returns them with nothing selected.
pub(super) fn parse_filters(dashboard: &Dashboard) -> Result<Vec<FilterSelection>, String> {
    let count = dashboard.filters.len();
    let limit = limits::MAX_DASHBOARD_FILTERS;
    if count > limit {
        return Err(format!("the dashboard has {count} filters; the limit is {limit}"));
    }
    let mut all: Vec<FilterSelection> = Vec::new();
    for (filter, number) in dashboard.filters.iter().zip(1..) {
        let to_error = |why: String| format!("filter {number}: {why}");
        super::validation::check_title(&filter.title).map_err(to_error)?;
        if filter.title.contains('=') || all.iter().any(|other| other.title == filter.title) {
            let why = "the title must differ from those of the other filters, and cannot contain =";
            return Err(to_error(why.to_owned()));
        }
        all.push(FilterSelection {
            title: filter.title.clone(),
            property: filter.by.parse().map_err(to_error)?,
            values: BTreeSet::new(),
        });
    }
    Ok(all)
}

/// Adds a request's values to the filters that it names.
pub(super) fn apply_chosen_values(
    filters: &mut [FilterSelection],
    chosen: &[v1::DashboardSelection],
) -> Result<(), String> {
    for one in chosen {
        let Some(at) = filters.iter().position(|filter| filter.title == one.title) else {
            let title: String = one.title.chars().take(60).collect();
            let titles = Vec::from_iter(filters.iter().map(|filter| filter.title.as_str()));
            let advice = if titles.is_empty() {
                "add it to `filters` in the dashboard's file".to_owned()
            } else {
                format!("use one of {}", titles.join(", "))
            };
            return Err(format!("the dashboard has no filter {title:?}; {advice}"));
        };

        let values = &mut filters[at].values;
        values.extend(one.values.iter().cloned());
        let count = limits::MAX_FILTER_VALUES;
        let bytes = limits::MAX_FILTER_VALUE_BYTES;
        if values.len() > count || values.iter().map(String::len).sum::<usize>() > bytes {
            return Err(format!(
                "too many values are selected in {}; the limit is {count}, with {bytes} bytes in all",
                one.title
            ));
        }
    }
    Ok(())
}

/// The reports that list a filter's values: one for each data source, whatever the period and the
/// other filters.
pub(super) struct FilterMenu {
    filter: FilterSelection,
    pub requests: Vec<v1::PathReportRequest>,
    has_more_sources: bool,
}

impl FilterMenu {
    pub fn new<'a>(
        filter: &FilterSelection,
        workspace: &str,
        cards: impl Iterator<Item = &'a Card>,
    ) -> FilterMenu {
        let is_of_purchase = match &filter.property {
            Property::Event(field) => {
                field == PURCHASE_CURRENCY_FIELD || field == PURCHASE_AMOUNT_FIELD
            }
            Property::Earlier(activity) => activity == PURCHASE_ACTIVITY,
            _ => false,
        };

        let mut requests = Vec::new();
        for card in cards {
            let variables =
                card.variables.iter().filter(|(name, _)| **name == filter.property.key());
            let mut config = json!({
                "variables": Value::from_iter(variables.map(|(name, from)| (name.clone(), from.clone()))),
                "counts": "events",
                "pivot": { "rows": filter.property.to_string(), "timings": false },
            });
            if let Some(purchase) = card.purchase.as_ref().filter(|_| is_of_purchase) {
                config["purchase"] = json!(purchase);
            }
            if let Some(items) = card.items.as_ref().filter(|_| filter.property.is_item_property())
            {
                config["items"] = json!(items);
            }
            let request = v1::PathReportRequest {
                report: key::PIVOT.name().to_owned(),
                config: config.to_string(),
                ..source_request(card, workspace)
            };
            if !requests.contains(&request) {
                requests.push(request);
            }
        }
        let has_more_sources = requests.len() > limits::MAX_FILTER_SOURCES;
        requests.truncate(limits::MAX_FILTER_SOURCES);
        FilterMenu { filter: filter.clone(), requests, has_more_sources }
    }

    /// `results` has an entry for each request. A source that cannot be read fails its cards, which
    /// say why.
    pub fn result(
        self,
        results: impl Iterator<Item = v1::PathReportResult>,
    ) -> v1::DashboardFilter {
        let mut values = BTreeSet::new();
        let mut has_more = self.has_more_sources;
        for result in results {
            let read =
                |response: v1::PathReportResponse| serde_json::from_str(&response.report).ok();
            let Some(Pivot { rows, .. }) = result.response.and_then(read) else {
                has_more = true;
                continue;
            };
            has_more |= rows.iter().any(|row| row.key.is_none());
            values.extend(rows.into_iter().filter_map(|row| row.key));
        }
        v1::DashboardFilter {
            title: self.filter.title,
            by: self.filter.property.to_string(),
            values: values.into_iter().collect(),
            has_more,
            selected: self.filter.values.into_iter().collect(),
        }
    }
}

/// Warns about the selected values that no data source has, which are probably misspelt.
pub(super) fn unknown_value_warnings(menus: &[v1::DashboardFilter]) -> Vec<String> {
    let mut warnings = Vec::new();
    for menu in menus.iter().filter(|menu| !menu.has_more) {
        let is_unknown = |value: &&String| !value.is_empty() && !menu.values.contains(value);
        warnings.extend(menu.selected.iter().filter(is_unknown).map(|value| {
            format!(
                "the filter {} selects {value:?}, which does not occur; check its spelling and case",
                menu.title
            )
        }));
    }
    warnings
}
