//! The keys `formula` and `terms`. Each term is computed as a card of its own.

use super::conditions::{Conditions, measured_property};
use super::definition::{Card, Metric, deserialize_names};
use crate::limits;
use serde::{Deserialize, Serialize};
use sojourn_journey::language::expr::Formula;
use std::collections::BTreeMap;

/// What one name in a formula measures.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Term {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metric: Option<Metric>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variable: Option<String>,
    #[serde(
        default,
        deserialize_with = "deserialize_names",
        skip_serializing_if = "Vec::is_empty"
    )]
    pub activities: Vec<String>,
    #[serde(default, rename = "where", skip_serializing_if = "Conditions::is_empty")]
    pub conditions: Conditions,
}

impl Term {
    /// Whether it counts or sums single events, rather than paths.
    pub fn counts_events(&self) -> bool {
        let is_of_event = |name: &String| {
            !self.activities.is_empty() || measured_property(name).is_event_property()
        };
        matches!(self.metric, Some(Metric::Events | Metric::Distinct))
            || self.variable.iter().any(is_of_event)
    }

    /// A card that shows this term alone, with the source, filters and groupings of `card`.
    pub fn to_standalone_card(&self, card: &Card) -> Card {
        Card {
            metric: self.metric,
            variable: self.variable.clone(),
            activities: self.activities.clone(),
            term_conditions: self.conditions.clone(),
            formula: None,
            terms: BTreeMap::new(),
            unit: None,
            ..card.clone()
        }
    }
}

/// Parses a card's formula, and checks that it uses exactly the card's terms.
pub(super) fn parse_card_formula(card: &Card) -> Result<Option<Formula>, String> {
    if card.formula.is_some() == card.terms.is_empty() {
        return Err("`terms` defines the names in a `formula`; set both keys or neither".to_owned());
    }
    let Some(source) = &card.formula else {
        return Ok(None);
    };

    let terms = card.terms.len();
    let limit = limits::MAX_FORMULA_TERMS;
    if terms > limit {
        return Err(format!("the formula has {terms} terms; the limit is {limit}"));
    }
    if card.metric.is_some() || card.variable.is_some() || !card.activities.is_empty() {
        let why = "with a formula, `metric`, `variable` and `activities` belong to its terms; move them there";
        return Err(why.to_owned());
    }

    let formula = Formula::parse(source).map_err(|why| format!("the formula {}", why.message))?;
    let used = formula.names();
    if let Some(name) = used.iter().find(|name| !card.terms.contains_key(*name)) {
        return Err(format!(
            "the formula uses `{name}`, which is not one of its terms; add it to `terms`"
        ));
    }
    match card.terms.keys().find(|name| !used.contains(name)) {
        Some(name) => {
            Err(format!("the formula does not use the term `{name}`; use it or remove it"))
        }
        None => Ok(Some(formula)),
    }
}
