//! Finds the signals that count as purchases in a report. If the report's rule is the workspace's
//! own, these are the orders in the ledger. Any other rule counts as a signal goal does.

use super::customers::Customer;
use super::messages::{
    self, CREDITED_FIELD, CREDITED_FOR_RESPONSE, CREDITED_FOR_SENDING, EMAIL_FIELDS,
};
use super::signals::{Signal, step};
use super::source::{Column, LedgerSource};
use super::writer::LogWriter;
use sojourn_engine::catalog::WorkspaceView;
use sojourn_engine::table::rows::{OrderRow, Row, Values};
use sojourn_journey::customers::results::{EmailStep, from_millionths};
use sojourn_journey::data::time::Time;
use sojourn_journey::reports::goal::{Occurrence, SignalGoal, distinct_signals};
use sojourn_paths::{PURCHASE_ACTIVITY, PURCHASE_AMOUNT_FIELD, PURCHASE_CURRENCY_FIELD};
use std::collections::HashMap;

/// A signal that becomes a purchase.
pub(super) struct FoundPurchase {
    /// The signal's position among its customer's.
    pub position: usize,
    amount: Option<f64>,
    currency: String,
    /// The email that earned it and the value of [`CREDITED_FIELD`], if the report asks for that.
    email: Option<(EmailStep, &'static str)>,
}

/// The orders in a customer's ledger, oldest first.
pub(super) fn orders_of<'a>(customer: Customer<'a, '_>) -> impl Iterator<Item = OrderRow<'a>> {
    customer.primary_record().rows().filter_map(|row| match row {
        Row::Order(order) => Some(order),
        _ => None,
    })
}

pub(super) fn net_amount(order: &OrderRow<'_>) -> Option<f64> {
    order.net.map(|net| from_millionths(net.into()))
}

pub(super) struct PurchaseFinder<'a> {
    goal: &'a SignalGoal,
    ledger: Option<&'a LedgerSource>,
    names: &'a [String],
    /// For each of the table's names, whether it is one of the goal's types.
    is_goal_type: Vec<bool>,
    /// The table's column for each of the goal's expressions.
    columns: HashMap<&'a str, usize>,
}

impl<'a> PurchaseFinder<'a> {
    pub fn new<'w: 'a>(
        goal: &'a SignalGoal,
        ledger: Option<&'a LedgerSource>,
        writer: &LogWriter<'w>,
    ) -> PurchaseFinder<'a> {
        let column_of = |text: &'a String| {
            Some((text.as_str(), writer.needs.index(&Column::for_expression(text))?))
        };
        PurchaseFinder {
            goal,
            ledger,
            names: writer.names,
            is_goal_type: writer.names.iter().map(|name| goal.on.contains(name)).collect(),
            columns: goal.expressions().filter_map(column_of).collect(),
        }
    }

    /// The purchases among a customer's signals, which must be in time order, as are the results.
    /// An order's signal moves to the time at which the order was placed, and an order without a
    /// signal gets an empty one.
    pub fn find(
        &self,
        customer: Customer<'_, '_>,
        signals: &mut Vec<Signal<'_>>,
    ) -> Vec<FoundPurchase> {
        match self.ledger {
            Some(ledger) => self.find_orders(ledger, customer, signals),
            None => self.find_goal_signals(signals),
        }
    }

    fn value<'v>(&self, mut values: Values<'v>, expression: &str) -> &'v str {
        let wanted = self.columns.get(expression).copied();
        values.find(|(column, _)| Some(*column) == wanted).map_or("", |(_, text)| text)
    }

    fn find_goal_signals(&self, signals: &[Signal<'_>]) -> Vec<FoundPurchase> {
        let mut found = Vec::new();
        for (position, &(time, name, values)) in (0..).zip(signals) {
            if self.is_goal_type[name] {
                let at = Occurrence { time: Time(time), arrival: position };
                found.extend(self.goal.read_signal("", at, |text| self.value(values, text)));
            }
        }
        let purchases = distinct_signals(found).into_iter().map(|signal| FoundPurchase {
            position: signal.at.arrival as usize,
            amount: signal.amount,
            currency: signal.currency,
            email: None,
        });
        purchases.collect()
    }

    fn find_orders(
        &self,
        ledger: &LedgerSource,
        customer: Customer<'_, '_>,
        signals: &mut Vec<Signal<'_>>,
    ) -> Vec<FoundPurchase> {
        let mut first_by_id: HashMap<&str, usize> = HashMap::new();
        let mut without_id = Vec::new();
        for (position, &(_, name, values)) in signals.iter().enumerate() {
            let id = self.goal.once_per.as_ref().map_or("", |text| self.value(values, text));
            match id.trim() {
                _ if !self.is_goal_type[name] => {}
                "" => without_id.push(position),
                id => _ = first_by_id.entry(id).or_insert(position),
            }
        }

        let mut marked = Vec::from_iter(signals.iter().map(|signal| (*signal, None)));
        for order in orders_of(customer).filter(|order| order.counts) {
            let position = first_by_id.get(order.id).copied().or_else(|| {
                let index = without_id.iter().position(|at| signals[*at].0 == order.placed_at)?;
                Some(without_id.remove(index))
            });
            let position = position.unwrap_or_else(|| {
                marked.push(((order.placed_at, 0, Values::default()), None));
                marked.len() - 1
            });
            marked[position].0.0 = order.placed_at;
            marked[position].1 = Some(order);
        }
        marked.sort_by_key(|((time, ..), _)| *time);

        signals.clear();
        signals.extend(marked.iter().map(|(signal, _)| *signal));
        let purchases = marked.iter().enumerate().filter_map(|(position, (_, order))| {
            Some(self.describe_order(ledger, customer, position, order.as_ref()?))
        });
        purchases.collect()
    }

    fn describe_order(
        &self,
        ledger: &LedgerSource,
        customer: Customer<'_, '_>,
        position: usize,
        order: &OrderRow<'_>,
    ) -> FoundPurchase {
        let name_of = |number| self.names[customer.primary_record().name_index(number)].clone();
        let email = (ledger.names_emails && order.journey != 0).then(|| EmailStep {
            journey: name_of(order.journey),
            version: order.version,
            place: name_of(order.place),
        });
        let reason = if order.is_sent_only { CREDITED_FOR_SENDING } else { CREDITED_FOR_RESPONSE };
        let email = email.map(|email| (email, reason));
        let currency =
            if order.currency.is_empty() { &ledger.main_currency } else { order.currency };
        FoundPurchase { position, amount: net_amount(order), currency: currency.to_owned(), email }
    }

    /// Adds a purchase as the event of the signal that is being written.
    pub fn add_purchase(
        &self,
        writer: &mut LogWriter<'_>,
        workspace: &WorkspaceView,
        purchase: &FoundPurchase,
        time: i64,
    ) {
        let amount = purchase.amount.map(|amount| amount.to_string()).unwrap_or_default();
        writer.set_field(PURCHASE_AMOUNT_FIELD, &amount);
        writer.set_field(PURCHASE_CURRENCY_FIELD, &purchase.currency);

        if self.ledger.is_some_and(|ledger| ledger.names_emails) {
            // The signal may have fields of its own with these names.
            EMAIL_FIELDS.into_iter().for_each(|name| writer.clear_field(name));
        }
        if let Some((email, reason)) = &purchase.email {
            writer.set_field(CREDITED_FIELD, reason);
            for (name, text) in messages::credited_email_fields(email, workspace) {
                writer.set_field(name, &text);
            }
        }

        if let Ok(activity) = writer.log.intern_activity(PURCHASE_ACTIVITY) {
            writer.rows.add(step(activity, time));
        }
    }
}
