//! The orders and goal results in a customer's record, as an export shows them.

use serde_json::{Value as Json, json};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::results::{
    Credit, CreditRule, Order, OrderState, RunOutcome, from_millionths,
};

pub(super) fn orders_to_json(customer: &Customer) -> Json {
    let orders = customer.results.iter().flat_map(|results| &results.orders);
    orders.map(|order| order_to_json(order)).collect()
}

fn order_to_json(order: &Order) -> Json {
    let status = order.state().map(|state| match state {
        OrderState::Unpaid => "unpaid",
        OrderState::Paid => "paid",
        OrderState::Cancelled => "cancelled",
    });
    json!({
        "id": order.id,
        "placed_at": order.is_placed.then(|| order.placed_at.to_string()),
        "status": status,
        "total": order.total().map(|total| from_millionths(total.into())),
        "refunded": from_millionths(order.refunded().into()),
        "currency": order.currency(),
        "renewal": order.is_recurring,
        "test": order.is_test,
        "credit": order.credit.as_ref().map(credit_to_json),
    })
}

fn credit_to_json(credit: &Credit) -> Json {
    let reason = match credit.rule {
        CreditRule::Goal => "goal",
        CreditRule::Click => "click",
        CreditRule::Open => "open",
        CreditRule::Sent => "sent",
    };
    json!({
        "reason": reason,
        "at": credit.at.to_string(),
        "journey": credit.email.journey,
        "version": credit.email.version,
        "place": credit.email.place,
    })
}

/// The totals of the orders that the record no longer lists.
pub(super) fn folded_orders_to_json(customer: &Customer) -> Json {
    let totals = customer.results.iter().flat_map(|results| &results.folded.revenue);
    let rows = totals.map(|((credit, currency), sum)| {
        json!({
            "orders": sum.orders,
            "amount": from_millionths(sum.amount),
            "currency": currency,
            "journey": credit.as_ref().map(|(email, _)| &email.journey),
        })
    });
    rows.collect()
}

pub(super) fn goal_runs_to_json(customer: &Customer) -> Json {
    let runs = customer.results.iter().flat_map(|results| &results.runs);
    let rows = runs.map(|record| {
        let (result, reached_at) = match record.outcome {
            RunOutcome::Reached { at } => ("reached", Some(at.to_string())),
            RunOutcome::BeforeMessage => ("reached_before_message", None),
            RunOutcome::Open { .. } | RunOutcome::Closed => ("not_reached", None),
            RunOutcome::Uncounted => ("not_counted", None),
        };
        json!({
            "execution": record.execution.to_string(),
            "journey": record.journey,
            "entered_at": record.run.entry.time.to_string(),
            "result": result,
            "reached_at": reached_at,
        })
    });
    rows.collect()
}
