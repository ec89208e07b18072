//! Offers journeys' goals as purchases, for signals that have no meaning.

use super::{ORDER_MEANING, PurchaseContext};
use sojourn_journey::reports::goal::SignalGoal;
use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet};

/// The start of the name of a source that is a goal. The journey's name follows.
const SOURCE_PREFIX: &str = "@goal:";

/// The goal of one journey, or of several that agree.
pub(super) struct GoalChoice {
    pub source: String,
    pub goal: SignalGoal,
}

pub(super) fn is_goal(choice: &v1::BusinessEvent) -> bool {
    choice.source.starts_with(SOURCE_PREFIX)
}

/// The distinct goals whose types do not belong to a source of purchases. Goals that agree have the
/// name that was `chosen` or that counts, if either is among them.
pub(super) fn choices(
    listed: &v1::ListMeaningsResponse,
    chosen: &str,
    context: &PurchaseContext,
) -> Vec<GoalChoice> {
    let sells = |source: &str| listed.purchase_choices.iter().any(|one| one.source == source);
    let covered = listed.meanings.iter().filter(|meaning| sells(&meaning.source));
    let mut covered = BTreeSet::from_iter(covered.map(|meaning| &meaning.r#type));
    // The rules of a shop that has been disconnected know more than any goal does.
    let saved = context.saved.iter().filter(|saved| saved.has_received);
    for saved in saved.filter(|saved| !saved.source.starts_with(SOURCE_PREFIX)) {
        covered.extend(saved.meanings.iter().map(|meaning| &meaning.signal_type));
    }

    let mut all = Vec::new();
    for (journey, goal) in &context.goals {
        if !goal.on.iter().any(|kind| covered.contains(kind)) {
            all.push(GoalChoice {
                source: format!("{SOURCE_PREFIX}{journey}"),
                goal: goal.clone(),
            });
        }
    }
    let counted = context.saved.as_ref().map_or("", |saved| saved.source.as_str());
    all.sort_by_key(|one| (one.source != chosen, one.source != counted));

    let mut distinct: Vec<GoalChoice> = Vec::new();
    for choice in all {
        if !distinct.iter_mut().any(|earlier| earlier.absorb(&choice.goal)) {
            distinct.push(choice);
        }
    }
    distinct.sort_by(|a, b| a.source.cmp(&b.source));
    distinct
}

impl GoalChoice {
    /// Joins a goal that reads the same amounts from the same signals, and returns whether it does.
    /// The result counts the orders of both: a goal without a condition includes one that has any.
    fn absorb(&mut self, other: &SignalGoal) -> bool {
        let own = &mut self.goal;
        let are_compatible = |a: &Option<String>, b: &Option<String>| {
            a.as_ref().zip(b.as_ref()).is_none_or(|(a, b)| a == b)
        };
        let defaults = [&own.default_currency, &other.default_currency];
        let agrees = BTreeSet::from_iter(&own.on) == BTreeSet::from_iter(&other.on)
            && own.amount == other.amount
            && own.currency == other.currency
            && (defaults[0] == defaults[1] || defaults.iter().any(|code| code.is_empty()))
            && are_compatible(&own.once_per, &other.once_per)
            && are_compatible(&own.condition, &other.condition);
        if !agrees {
            return false;
        }

        own.condition.take_if(|_| other.condition.is_none());
        if own.once_per.is_none() {
            own.once_per.clone_from(&other.once_per);
        }
        if own.default_currency.is_empty() {
            own.default_currency.clone_from(&other.default_currency);
        }
        true
    }

    pub fn to_event(&self, is_received: &dyn Fn(&str) -> bool) -> v1::BusinessEvent {
        let goal = &self.goal;
        let key = goal.once_per.clone().unwrap_or_else(|| "signal.id".to_owned());
        let mut fields = BTreeMap::from([("order".to_owned(), key)]);
        fields.extend(goal.amount.clone().map(|amount| ("total".to_owned(), amount)));
        if let [currency] = goal.currency.as_slice() {
            fields.insert("currency".to_owned(), currency.clone());
        }

        let journey = self.source.trim_start_matches(SOURCE_PREFIX);
        let condition = goal.condition.clone().unwrap_or_default();
        v1::BusinessEvent {
            meaning: ORDER_MEANING.to_owned(),
            source: self.source.clone(),
            sentence: format!("Reaches the goal of {journey} ({})", goal.on.join(", ")),
            on: goal.on.clone(),
            revenue_condition: condition.clone(),
            condition,
            fields,
            received: goal.on.iter().any(|kind| is_received(kind)),
        }
    }
}
