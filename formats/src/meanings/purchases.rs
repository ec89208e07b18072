//! Decides whose purchases count as revenue, and in which main currency.

mod goals;
mod rules;
#[cfg(test)]
mod tests;

use super::{OWN_SOURCE, OwnMeanings, SEGMENT_SOURCE};
use goals::GoalChoice;
use sojourn_journey::customers::results::rules::RulesDefinition;
use sojourn_journey::reports::goal::SignalGoal;
use sojourn_proto::v1;
use std::collections::BTreeMap;

const ORDER_MEANING: &str = "order.placed";
/// The lead in orders, in percent, at which another currency becomes the main one. Without a margin,
/// two currencies that sell equally well would keep taking turns.
const CURRENCY_LEAD_PERCENT: u64 = 20;

/// What else than meanings decides whose purchases count.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PurchaseContext {
    /// The goals that have an amount, by journey.
    pub goals: BTreeMap<String, SignalGoal>,
    /// The type prefixes of the write keys.
    pub segment_prefixes: Vec<String>,
    /// The rules that have applied until now.
    pub saved: Option<RulesDefinition>,
}

/// Completes the fields of `listed` that concern purchases, and returns the rules that count them.
pub(super) fn decide(
    listed: &mut v1::ListMeaningsResponse,
    own: &OwnMeanings,
    context: &PurchaseContext,
    is_received: &dyn Fn(&str) -> bool,
) -> Option<RulesDefinition> {
    let saved = context.saved.as_ref();
    let goals = goals::choices(listed, &own.purchases, context);
    listed.purchase_choices.extend(goals.iter().map(|goal| goal.to_event(is_received)));

    // A site may report its checkouts through Segment, and leave the orders to its shop.
    if listed.purchase_choices.len() > 1 {
        listed.purchase_choices.retain(|one| {
            one.source != SEGMENT_SOURCE || has_received(one, saved) || one.source == own.purchases
        });
    }
    listed.purchase = choose(&listed.purchase_choices, &own.purchases, saved).cloned();
    listed.purchase_undecided = listed.purchase.is_none() && !listed.purchase_choices.is_empty();

    let mut rules = match &listed.purchase {
        Some(purchase) => Some(rules_for(purchase, listed, &goals, own, context)),
        None if listed.purchase_undecided => None,
        None => rules_without_a_source(listed, own, context),
    };

    listed.main_currency_chosen = !own.currency.is_empty();
    listed.main_currency = match saved {
        Some(saved) if own.currency.is_empty() => saved.main_currency.clone(),
        _ => own.currency.clone(),
    };
    if let Some(rules) = &mut rules {
        rules.main_currency.clone_from(&listed.main_currency);
    }
    rules
}

/// Whether a choice is what `saved` counts, even if its integration or journey has another name now.
fn is_counted(choice: &v1::BusinessEvent, saved: &RulesDefinition) -> bool {
    choice.source == saved.source || choice.on.iter().any(|kind| saved.is_purchase_type(kind))
}

/// The signal catalogue forgets types, so the saved rules remember that a purchase has arrived.
fn has_received(choice: &v1::BusinessEvent, saved: Option<&RulesDefinition>) -> bool {
    choice.received || saved.is_some_and(|saved| saved.has_received && is_counted(choice, saved))
}

fn reports_orders(choice: &v1::BusinessEvent) -> bool {
    choice.meaning == ORDER_MEANING && !goals::is_goal(choice)
}

fn choose<'a>(
    choices: &'a [v1::BusinessEvent],
    chosen: &str,
    saved: Option<&RulesDefinition>,
) -> Option<&'a v1::BusinessEvent> {
    let named = |name: &str| choices.iter().find(|one| one.source == name);
    if let Some(choice) = named(chosen) {
        return Some(choice);
    }

    let obvious = obvious_choice(choices);
    let counted = saved.and_then(|saved| {
        named(&saved.source).or_else(|| choices.iter().find(|one| is_counted(one, saved)))
    });
    let Some(counted) = counted else { return obvious };

    // A payment provider may be connected just before its shop. It gives way only while it has
    // reported nothing, so connecting a second source never changes a figure.
    let gives_way = !reports_orders(counted) && !has_received(counted, saved);
    obvious.filter(|other| gives_way && reports_orders(other)).or(Some(counted))
}

/// The choice that needs no question when nothing has counted before. Meanings come before goals,
/// a source that has reported purchases before the others, and among the others a shop.
fn obvious_choice(choices: &[v1::BusinessEvent]) -> Option<&v1::BusinessEvent> {
    let rank = |choice: &v1::BusinessEvent| match choice {
        _ if goals::is_goal(choice) => 0,
        _ if choice.received => 3,
        _ if reports_orders(choice) => 2,
        _ => 1,
    };
    let best = choices.iter().map(rank).max()?;
    let mut leaders = choices.iter().filter(|choice| rank(choice) == best);
    leaders.next().filter(|_| leaders.next().is_none())
}

fn rules_for(
    purchase: &v1::BusinessEvent,
    listed: &v1::ListMeaningsResponse,
    goals: &[GoalChoice],
    own: &OwnMeanings,
    context: &PurchaseContext,
) -> RulesDefinition {
    let mut rules = match goals.iter().find(|goal| goal.source == purchase.source) {
        Some(goal) => RulesDefinition::from_goal(&goal.goal),
        None if purchase.source == SEGMENT_SOURCE => rules::of_segment(own, context),
        None => rules::of_source(purchase, listed),
    };
    rules.source.clone_from(&purchase.source);
    rules.has_received = has_received(purchase, context.saved.as_ref());
    rules.is_provisional = purchase.source == SEGMENT_SOURCE && !rules.has_received;
    rules
}

/// Disconnecting a shop or deleting a journey does not undo what was earned, but removing a meaning
/// does. A write key gets rules before any event has arrived, so that its first order counts.
fn rules_without_a_source(
    listed: &v1::ListMeaningsResponse,
    own: &OwnMeanings,
    context: &PurchaseContext,
) -> Option<RulesDefinition> {
    let has_lost_its_meaning = |saved: &RulesDefinition| {
        saved.source == OWN_SOURCE
            || listed.sources.iter().any(|source| source.name == saved.source)
            || own.by_type.keys().any(|kind| saved.is_purchase_type(kind))
    };
    let earlier = context.saved.clone();
    earlier.filter(|saved| saved.has_received && !has_lost_its_meaning(saved)).or_else(|| {
        let segment = rules::of_segment(own, context);
        let source = SEGMENT_SOURCE.to_owned();
        let can_count =
            segment.meanings.iter().any(|one| segment.is_purchase_type(&one.signal_type));
        can_count.then_some(RulesDefinition { source, is_provisional: true, ..segment })
    })
}

/// The main currency of a workspace that has chosen none, given its current one and the number of
/// its orders in each currency.
pub fn main_currency_for<'a>(current: &'a str, orders: &'a BTreeMap<String, u64>) -> &'a str {
    let named = orders.iter().filter(|(code, _)| !code.is_empty());
    let Some((leader, most)) = named.max_by_key(|(_, count)| **count) else { return current };
    let own = orders.get(current).filter(|_| !current.is_empty()).copied().unwrap_or_default();
    if most * 100 > own * (100 + CURRENCY_LEAD_PERCENT) { leader } else { current }
}
