//! Writes a customer's orders as rows.

use super::rows::{OrderRow, Row};
use crate::shard::queries::remembered::NameInterner;
use sojourn_journey::customers::results::{CreditRule, CustomerResults};

/// Whether any order was placed at or after this time.
pub(super) fn has_order_since(results: &CustomerResults, since: Option<i64>) -> bool {
    results.orders.last().is_some_and(|newest| Some(newest.placed_at.0) >= since)
}

/// Appends a row for each order that has been placed, oldest first.
pub(super) fn write_orders(results: &CustomerResults, names: &mut NameInterner, to: &mut Vec<u8>) {
    for order in results.orders.iter().filter(|order| order.is_placed) {
        let email = order.credit.as_ref().map(|credit| &credit.email);
        let row = OrderRow {
            id: &order.id,
            placed_at: order.placed_at.0,
            counts: order.counts(),
            is_recurring: order.is_recurring,
            net: order.total().map(|_| order.net()),
            currency: order.currency(),
            journey: email.map_or(0, |email| names.intern(&email.journey)),
            version: email.map_or(0, |email| email.version),
            place: email.map_or(0, |email| names.intern(&email.place)),
            is_sent_only: order.credit.iter().any(|credit| credit.rule == CreditRule::Sent),
        };
        Row::Order(row).write(to);
    }
}
