//! Decides whether a card reads the customers' ledgers, and whether an emails card shows the credit
//! that they store.

use super::definition::{Card, Kind};
use super::emails::is_outcome_property;
use super::filters::FilterSelection;
use sojourn_journey::customers::results::PurchaseRules;
use sojourn_paths::{PURCHASE_ACTIVITY, PURCHASE_AMOUNT_FIELD, Property, PurchaseRule};

/// Whether a card's purchases are the workspace's orders.
pub(super) fn reads_ledger(card: &Card, rules: &PurchaseRules) -> bool {
    card.purchase.as_ref().is_some_and(|purchase| rules.describes(&purchase.to_goal()))
}

/// If a card shows the revenue of emails by the workspace's rule, returns it as a card about the
/// workspace's orders. An order does not know what became of its email, so a card that selects by
/// that must work out the credit itself, as must one with a `window` or other purchases.
pub(super) fn with_stored_credit(
    card: &Card,
    filters: &[FilterSelection],
    rules: &PurchaseRules,
) -> Option<Card> {
    let filtered = filters.iter().map(|filter| filter.property.clone());
    let mut tested = card.conditions.properties().chain(filtered);
    if card.kind != Kind::Emails
        || card.variable.is_none()
        || card.window.is_some()
        || tested.any(|property| is_outcome_property(&property.to_string()))
    {
        return None;
    }
    if card.purchase.is_some() {
        let counts_orders = reads_ledger(card, rules) && card.activities == [PURCHASE_ACTIVITY];
        return counts_orders.then(|| card.clone());
    }

    let names_purchases = card.activities.iter().all(|kind| rules.is_purchase_type(kind))
        && card.earlier_activities().next().is_none();
    let goal = rules.to_goal().filter(|_| names_purchases)?;
    let variable = match &goal.amount {
        Some(total) if sums_part_of(card, total) => Some(format!("event.{PURCHASE_AMOUNT_FIELD}")),
        _ => card.variable.clone(),
    };
    let purchase = PurchaseRule {
        on: goal.on,
        condition: goal.condition,
        once_per: goal.once_per,
        amount: goal.amount,
        currency: None,
    };
    let activities = vec![PURCHASE_ACTIVITY.to_owned()];
    Some(Card { purchase: Some(purchase), activities, variable, ..card.clone() })
}

/// Whether a card sums a value from which an expression is computed.
fn sums_part_of(card: &Card, expression: &str) -> bool {
    let summed = match card.summed_property() {
        Some(Property::Event(field)) => Some(format!("signal.data.{field}")),
        Some(Property::Variable(name)) => card.variables.get(&name).cloned(),
        _ => None,
    };
    let continues_name = |next: char| next.is_alphanumeric() || next == '_';
    summed.is_some_and(|summed| {
        expression.split(summed.as_str()).skip(1).any(|rest| !rest.starts_with(continues_name))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dashboards::definition::Dashboard;

    #[test]
    fn an_emails_card_shows_the_stored_credit_unless_it_asks_for_another_rule() {
        let rule = PurchaseRule {
            on: vec!["shop.paid".to_owned()],
            condition: None,
            once_per: Some("signal.data.id".to_owned()),
            amount: Some("double(signal.data.total_price)".to_owned()),
            currency: None,
        };
        let rules = PurchaseRules::from_goal(&rule.to_goal()).expect("valid rules");
        let total = "activities: shop.paid, variable: event.total_price";
        for (keys, expected) in [
            (total.to_owned(), Some("event.purchase.amount")),
            ("activities: shop.paid, variable: event.total".to_owned(), Some("event.total")),
            (format!("{total}, where: {{ event.broadcast: may }}"), Some("event.purchase.amount")),
            (format!("{total}, window: 7d"), None),
            (format!("{total}, where: {{ event.opened: 1 }}"), None),
            ("activities: gift.made, variable: event.total_price".to_owned(), None),
        ] {
            let text = format!("{{ dashboard: d, cards: [{{ title: T, type: emails, {keys} }}] }}");
            let card = Dashboard::read(&text).expect(&keys).cards.remove(0);
            let stored = with_stored_credit(&card, &[], &rules);
            assert!(stored.iter().all(|card| reads_ledger(card, &rules)), "{keys}");
            assert_eq!(stored.and_then(|card| card.variable).as_deref(), expected, "{keys}");
        }
    }
}
