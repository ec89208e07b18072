//! Finds the signals that count as purchases in a report, by the rules of signal goals.

use super::signals::{Signal, step};
use super::source::Column;
use super::writer::LogWriter;
use sojourn_journey::data::time::Time;
use sojourn_journey::reports::goal::{GoalSignal, Occurrence, SignalGoal, distinct_signals};
use sojourn_paths::{PURCHASE_ACTIVITY, PURCHASE_AMOUNT_FIELD, PURCHASE_CURRENCY_FIELD};
use std::collections::HashMap;

pub(super) struct PurchaseFinder<'a> {
    goal: &'a SignalGoal,
    /// For each of the table's names, whether it is one of the goal's types.
    is_goal_type: Vec<bool>,
    /// The table's column for each of the goal's expressions.
    columns: HashMap<&'a str, usize>,
}

impl<'a> PurchaseFinder<'a> {
    pub fn new(goal: &'a SignalGoal, writer: &LogWriter<'_>) -> PurchaseFinder<'a> {
        let column_of = |text: &'a String| {
            Some((text.as_str(), writer.needs.index(&Column::for_expression(text))?))
        };
        PurchaseFinder {
            goal,
            is_goal_type: writer.names.iter().map(|name| goal.on.contains(name)).collect(),
            columns: goal.expressions().filter_map(column_of).collect(),
        }
    }

    /// The purchases among a customer's signals, which must be in time order. The
    /// [arrival](Occurrence::arrival) of each is its position among them.
    pub fn find(&self, signals: &[Signal<'_>]) -> Vec<GoalSignal> {
        let mut found = Vec::new();
        for (position, &(time, name, values)) in (0..).zip(signals) {
            if !self.is_goal_type[name] {
                continue;
            }
            let at = Occurrence { time: Time(time), arrival: position };
            found.extend(self.goal.read_signal("", at, |expression| {
                let wanted = self.columns.get(expression).copied();
                let mut values = values;
                values.find(|(column, _)| Some(*column) == wanted).map_or("", |(_, text)| text)
            }));
        }
        distinct_signals(found)
    }
}

/// Adds a purchase as the event of the signal that is being written.
pub(super) fn add_purchase(writer: &mut LogWriter<'_>, purchase: &GoalSignal) {
    let amount = purchase.amount.map(|amount| amount.to_string()).unwrap_or_default();
    writer.set_field(PURCHASE_AMOUNT_FIELD, &amount);
    writer.set_field(PURCHASE_CURRENCY_FIELD, &purchase.currency);
    if let Ok(activity) = writer.log.intern_activity(PURCHASE_ACTIVITY) {
        writer.rows.add(step(activity, purchase.at.time.0));
    }
}
