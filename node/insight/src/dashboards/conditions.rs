//! The key `where`, and the steps of funnels and cohorts, which may have one.

use super::definition::ActivityNames;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sojourn_journey::language::yaml;
use sojourn_paths::{PURCHASE_ACTIVITY, Property};
use std::collections::BTreeMap;

/// The values that an event's properties must have, as they were written.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Conditions(pub BTreeMap<String, Value>);

impl Conditions {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn properties(&self) -> impl Iterator<Item = Property> {
        self.0.keys().filter_map(|name| name.parse().ok())
    }

    pub fn validate(&self) -> Result<(), String> {
        if let Some((name, _)) = self.0.iter().find(|(_, wanted)| *wanted == "") {
            return Err(format!(
                "where: {name}: empty text never matches; use null for a missing value"
            ));
        }
        let read = serde_json::from_value::<sojourn_paths::Where>(serde_json::json!(self));
        read.map(drop).map_err(|error| error.to_string())
    }

    /// The conditions in words, such as `amount at least 100, currency EUR`.
    pub fn describe(&self) -> String {
        let each = self.0.iter().map(|(name, wanted)| match (name.parse(), wanted) {
            (Ok(Property::FirstTime), Value::Bool(true)) => "first time".to_owned(),
            (Ok(Property::FirstTime), Value::Bool(false)) => "repeat".to_owned(),
            (Ok(Property::Earlier(activity)), Value::Bool(had)) => {
                describe_earlier(&activity, *had).to_lowercase()
            }
            _ => format!("{} {}", strip_property_prefix(name), describe_accepted_values(wanted)),
        });
        Vec::from_iter(each).join(", ")
    }
}

/// Reads a dashboard's `exclude`.
pub(super) fn parse_exclusions(written: &[Value]) -> Result<Vec<Conditions>, String> {
    let read = |one: &Value| {
        let one = Conditions::deserialize(one)
            .ok()
            .filter(|one| !one.is_empty())
            .ok_or("expected properties with their values, such as { event.test: true }")?;
        one.validate()?;
        sojourn_paths::Where::parse_exclusion(serde_json::json!(one))?;
        if one.properties().any(|property| matches!(property, Property::Variable(_))) {
            return Err("variables belong to single cards; use event.FIELD or customer.ATTRIBUTE"
                .to_owned());
        }
        Ok(one)
    };
    written.iter().map(|one| read(one).map_err(|why: String| format!("exclude: {why}"))).collect()
}

fn describe_accepted_values(wanted: &Value) -> String {
    match wanted {
        Value::Null => "not set".to_owned(),
        Value::String(text) => text.clone(),
        Value::Array(all) => Vec::from_iter(all.iter().map(describe_accepted_values)).join(" or "),
        Value::Object(keys) if keys.keys().any(|key| key == "not" || key == "contains") => {
            let each = keys.iter().map(|(key, value)| match key.as_str() {
                "not" if value.is_null() => "set".to_owned(),
                "not" => format!("not {}", describe_accepted_values(value)),
                "contains" => format!("containing {}", describe_accepted_values(value)),
                _ => describe_accepted_values(&serde_json::json!({ key: value })),
            });
            Vec::from_iter(each).join(" and ")
        }
        Value::Object(_) => match (&wanted["min"], &wanted["max"]) {
            (Value::Null, Value::Null) => "any number".to_owned(),
            (min, Value::Null) => format!("at least {min}"),
            (Value::Null, max) => format!("at most {max}"),
            (min, max) => format!("{min} to {max}"),
        },
        Value::Bool(_) | Value::Number(_) => wanted.to_string(),
    }
}

/// A property's name without its prefix. Any other name is returned as it is.
pub(super) fn strip_property_prefix(name: &str) -> String {
    match name.parse() {
        Ok(Property::Event(name) | Property::Customer(name) | Property::Variable(name)) => name,
        Ok(Property::Group { split, .. }) => split,
        Ok(Property::Item(field)) => format!("item {field}"),
        Ok(Property::FirstTime | Property::Earlier(_)) | Err(_) => name.to_owned(),
    }
}

/// The words for a value of the property `earlier.ACTIVITY`.
pub(super) fn describe_earlier(activity: &str, had: bool) -> String {
    match (activity, had) {
        (PURCHASE_ACTIVITY, true) => "Had bought before".to_owned(),
        (PURCHASE_ACTIVITY, false) => "Had not bought before".to_owned(),
        (_, true) => format!("Had “{activity}” before"),
        (_, false) => format!("No “{activity}” before"),
    }
}

/// The property that the key `variable` names. A variable may be named without its prefix.
pub(super) fn measured_property(name: &str) -> Property {
    let prefixed = name.parse().ok().filter(|_| name.contains('.'));
    prefixed.unwrap_or_else(|| Property::Variable(name.to_owned()))
}

/// The events that count as a step of a funnel, or as the start or return of a cohort.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(
    untagged,
    expecting = "expected an activity, a list of activities, or the keys `is` and `where`; put quotes around a name that looks like a number"
)]
pub(crate) enum Step {
    Named(ActivityNames),
    Matching(StepMatcher),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StepMatcher {
    /// The default is any activity.
    #[serde(skip_serializing_if = "Option::is_none")]
    is: Option<ActivityNames>,
    #[serde(default, rename = "where")]
    conditions: Conditions,
}

impl Step {
    pub fn activities(&self) -> &[String] {
        match self {
            Step::Named(names) => names.all(),
            Step::Matching(step) => step.is.as_ref().map_or(&[], ActivityNames::all),
        }
    }

    pub fn conditions(&self) -> Option<&Conditions> {
        match self {
            Step::Named(_) => None,
            Step::Matching(step) => Some(&step.conditions).filter(|all| !all.is_empty()),
        }
    }

    /// Whether it names neither an activity nor a condition, or has an empty list of activities.
    pub fn is_empty(&self) -> bool {
        let is_any = matches!(self, Step::Matching(StepMatcher { is: None, .. }));
        self.activities().is_empty() && !(is_any && self.conditions().is_some())
    }
}

/// Replaces every `where` in `dashboard` with a reading of `text` in which `NO` and `007` are
/// texts, as they are in journeys. The rest of the file keeps YAML's older rules, so that
/// `wide: yes` stays valid.
pub(super) fn restore_literal_strings(dashboard: &mut Value, text: &str) {
    if let Ok(strict) = yaml::from_str_literally::<Value>(text) {
        copy_conditions(dashboard, &strict);
    }
}

fn copy_conditions(to: &mut Value, from: &Value) {
    match to {
        Value::Object(entries) => {
            for (key, value) in entries {
                match &from[key] {
                    strict @ Value::Object(_) if key == "where" => value.clone_from(strict),
                    strict if key == "exclude" && value.is_array() => value.clone_from(strict),
                    strict => copy_conditions(value, strict),
                }
            }
        }
        Value::Array(items) => {
            for (at, item) in items.iter_mut().enumerate() {
                // A single condition may be written without its list.
                copy_conditions(item, from.get(at).unwrap_or(from));
            }
        }
        _ => {}
    }
}
