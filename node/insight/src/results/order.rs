//! Describes an order, and why it was credited.

use super::page::row_key;
use super::scope::Scope;
use sojourn_engine::catalog::WorkspaceView;
use sojourn_engine::convert::value::identifier_to_proto;
use sojourn_journey::customers::broadcast::broadcast_of_journey;
use sojourn_journey::customers::results::{Credit, CreditRule, Order, OrderState, from_millionths};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Span;
use sojourn_proto::v1;

/// The currency in which an order is reported.
pub(crate) fn currency_of<'a>(order: &'a Order, workspace: &'a WorkspaceView) -> &'a str {
    match order.currency() {
        "" => workspace.purchase_rules.main_currency().unwrap_or_default(),
        stated => stated,
    }
}

pub(super) fn order_key(space: &str, customer: &Identifier, order: &Order) -> u64 {
    row_key(space, customer, &[&order.id])
}

pub(super) fn order_to_proto(
    (space, workspace): (&str, &WorkspaceView),
    scope: &Scope,
    customer: &Identifier,
    order: &Order,
) -> v1::Order {
    let status = match order.state() {
        Some(OrderState::Paid) => v1::OrderStatus::Paid,
        Some(OrderState::Cancelled) => v1::OrderStatus::Cancelled,
        Some(OrderState::Unpaid) | None => v1::OrderStatus::Unpaid,
    };
    let credit = order.credit.as_ref().filter(|_| order.counts());
    v1::Order {
        customer: Some(identifier_to_proto(customer)),
        id: order.id.clone(),
        placed_at: order.placed_at.0,
        status: status.into(),
        currency: currency_of(order, workspace).to_owned(),
        total: order.total().map(|total| from_millionths(total.into())),
        refunded: from_millionths(order.refunded().into()),
        amount: from_millionths(order.net().into()),
        renewal: order.is_recurring,
        test: order.is_test,
        credit: credit.map(|credit| credit_to_proto(workspace, scope, credit)),
        why: explain(order),
        key: order_key(space, customer, order),
    }
}

fn credit_to_proto(workspace: &WorkspaceView, scope: &Scope, credit: &Credit) -> v1::OrderCredit {
    let reason = match credit.rule {
        CreditRule::Goal => v1::CreditReason::Goal,
        CreditRule::Click => v1::CreditReason::Click,
        CreditRule::Open => v1::CreditReason::Open,
        CreditRule::Sent => v1::CreditReason::Sent,
    };
    let mut shown = v1::OrderCredit {
        reason: reason.into(),
        at: credit.at.0,
        version: credit.email.version,
        execution: credit.execution.map(|id| id.to_string()).unwrap_or_default(),
        ..Default::default()
    };

    let journey = &credit.email.journey;
    if let Some(broadcast) = broadcast_of_journey(journey) {
        broadcast.clone_into(&mut shown.broadcast);
    } else {
        shown.journey.clone_from(journey);
        shown.email = Some(scope.reported_email(workspace.journeys.get(journey), &credit.email));
    }
    shown
}

/// Says why an order was credited to its email, or to none.
fn explain(order: &Order) -> String {
    let Some(credit) = order.credit.as_ref().filter(|_| order.counts()) else {
        return explain_no_credit(order).to_owned();
    };
    let delay = approximately(order.placed_at.since(credit.at));
    match credit.rule {
        CreditRule::Goal => "Paid for what the email was about".to_owned(),
        CreditRule::Click => format!("Ordered {delay} after clicking the email"),
        CreditRule::Open => format!("Ordered {delay} after opening the email"),
        CreditRule::Sent => format!("Ordered {delay} after the email was sent without tracking"),
    }
}

fn explain_no_credit(order: &Order) -> &'static str {
    match order.state() {
        _ if order.is_test => "A test order earns nothing",
        Some(OrderState::Cancelled) => "A cancelled order earns nothing",
        Some(OrderState::Unpaid) | None => "An order earns nothing until it is paid",
        Some(OrderState::Paid) if order.is_recurring => "An automatic renewal needs no email",
        Some(OrderState::Paid) => {
            "No click or untracked journey email in the 5 days before, and no open in the day before"
        }
    }
}

/// A duration in its largest whole unit.
fn approximately(span: Span) -> String {
    let seconds = span.0 / 1_000_000;
    let units = [("day", 86_400), ("hour", 3_600), ("minute", 60)];
    match units.into_iter().find(|(_, length)| seconds >= *length) {
        None => "less than a minute".to_owned(),
        Some((unit, length)) if seconds / length == 1 => format!("1 {unit}"),
        Some((unit, length)) => format!("{} {unit}s", seconds / length),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_journey::customers::results::{EmailStep, OrderReport};
    use sojourn_journey::data::time::Time;

    fn clicked_order(state: OrderState, seconds_later: i64) -> Order {
        let placed_at = Time(Span::from_seconds(seconds_later).0);
        let report = OrderReport {
            placed_at: Some(placed_at),
            state: Some(state),
            ..OrderReport::new("1001", placed_at)
        };
        let email = EmailStep::default();
        let credit = Credit { rule: CreditRule::Click, at: Time(0), email, execution: None };
        Order { credit: Some(credit), ..Order::from(report) }
    }

    #[test]
    fn an_order_names_its_click_only_while_it_earns_something() {
        for (state, seconds_later, expected) in [
            (OrderState::Paid, 59, "Ordered less than a minute after clicking the email"),
            (OrderState::Paid, 7_199, "Ordered 1 hour after clicking the email"),
            (OrderState::Paid, 200_000, "Ordered 2 days after clicking the email"),
            (OrderState::Unpaid, 60, "An order earns nothing until it is paid"),
            (OrderState::Cancelled, 60, "A cancelled order earns nothing"),
        ] {
            assert_eq!(explain(&clicked_order(state, seconds_later)), expected);
        }
    }
}
