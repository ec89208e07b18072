//! Adds up revenue by currency.

use sojourn_journey::customers::results::{CreditRule, from_millionths};
use sojourn_proto::v1::{CurrencyResults, OrderPart, OrderTotal};
use std::cmp::Reverse;

const MILLIONTHS: f64 = 1e6;

/// The part of the revenue that orders with this credit belong to.
pub(super) fn part_of(rule: Option<CreditRule>) -> OrderPart {
    match rule {
        None => OrderPart::Uncredited,
        Some(CreditRule::Goal) => OrderPart::Recovered,
        Some(CreditRule::Click | CreditRule::Open) => OrderPart::Engaged,
        Some(CreditRule::Sent) => OrderPart::SentOnly,
    }
}

/// The results of some orders that share their currency and their credit rule.
pub(super) fn currency_results(
    currency: &str,
    rule: Option<CreditRule>,
    orders: OrderTotal,
) -> CurrencyResults {
    let only_if = |applies: bool| Some(if applies { orders } else { OrderTotal::default() });
    let part = part_of(rule);
    CurrencyResults {
        currency: currency.to_owned(),
        total: Some(orders),
        credited: only_if(rule.is_some()),
        uncredited: only_if(part == OrderPart::Uncredited),
        engaged: only_if(part == OrderPart::Engaged),
        sent_only: only_if(part == OrderPart::SentOnly),
        recovered: only_if(part == OrderPart::Recovered),
    }
}

/// Adds one currency's results to a list.
pub(crate) fn add_revenue(all: &mut Vec<CurrencyResults>, added: &CurrencyResults) {
    let Some(sum) = all.iter_mut().find(|one| one.currency == added.currency) else {
        all.push(added.clone());
        return;
    };
    add_total(&mut sum.total, added.total);
    add_total(&mut sum.credited, added.credited);
    add_total(&mut sum.uncredited, added.uncredited);
    add_total(&mut sum.engaged, added.engaged);
    add_total(&mut sum.sent_only, added.sent_only);
    add_total(&mut sum.recovered, added.recovered);
}

fn add_total(sum: &mut Option<OrderTotal>, added: Option<OrderTotal>) {
    let sum = sum.get_or_insert_default();
    let added = added.unwrap_or_default();
    // Whole millionths add exactly, so the sum does not depend on how customers are sharded.
    let millionths = |amount: f64| (amount * MILLIONTHS).round() as i128;
    sum.amount = from_millionths(millionths(sum.amount).saturating_add(millionths(added.amount)));
    sum.orders += added.orders;
    sum.without_amount += added.without_amount;
}

/// Puts the main currency first, and then those with the most orders.
pub(super) fn sort_revenue(all: &mut [CurrencyResults], main_currency: &str) {
    all.sort_by_cached_key(|one| {
        let orders = one.total.unwrap_or_default().orders;
        (one.currency != main_currency, Reverse(orders), one.currency.clone())
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_add_exactly_within_their_currency_and_part() {
        let mut all = Vec::new();
        for (currency, rule, amount) in [
            ("HUF", None, 9_000.0),
            ("HUF", None, 1_000.0),
            ("HUF", None, 1.0),
            ("HUF", None, 1.0),
            ("GBP", Some(CreditRule::Click), 0.1),
            ("GBP", Some(CreditRule::Open), 0.2),
            ("GBP", Some(CreditRule::Sent), 5.0),
        ] {
            let orders = OrderTotal { orders: 1, amount, without_amount: 0 };
            add_revenue(&mut all, &currency_results(currency, rule, orders));
        }
        sort_revenue(&mut all, "GBP");

        let amounts = |one: &CurrencyResults| {
            let parts = [one.total, one.credited, one.engaged, one.sent_only, one.uncredited];
            parts.map(|part| part.unwrap_or_default().amount)
        };
        assert_eq!(amounts(&all[0]), [5.3, 5.3, 0.3, 5.0, 0.0]);
        assert_eq!(amounts(&all[1]), [10_002.0, 0.0, 0.0, 0.0, 10_002.0]);
    }
}
