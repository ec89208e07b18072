//! Builds and reads the log from which experiments count a journey's signal goal. Each case is an
//! assignment with its goal signals, so a refresh applies the goal's rules only to the customers who
//! have changed.

use super::customers::{Customer, Customers};
use super::purchases::{net_amount, orders_of};
use super::signals::step;
use super::source::Column;
use super::writer::LogWriter;
use sojourn_engine::table::rows::{Row, Values};
use sojourn_journey::customers::results::PurchaseRules;
use sojourn_journey::customers::results::rules::Role;
use sojourn_journey::data::time::Time;
use sojourn_journey::reports::goal::{
    GoalSignal, Occurrence, SignalGoal, distinct_signals, parse_amount,
};
use sojourn_paths::Log;
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// The first event of each case. An event of the other activity follows for each goal signal.
const ASSIGNMENT_ACTIVITY: &str = "(assigned)";
const SIGNAL_ACTIVITY: &str = "(signal)";

/// A split's name or a signal's amount.
const FIRST_COLUMN: Column = Column::GoalValue(0);
/// A split's group or a signal's currency.
const SECOND_COLUMN: Column = Column::GoalValue(1);

/// Which goal a log is about.
#[derive(Clone, PartialEq)]
pub(crate) struct GoalSource {
    pub journey: String,
    pub goal: SignalGoal,
    /// The goal's types whose signals are about orders, which the ledger knows better.
    purchase_types: Vec<String>,
    /// Gives the ID of the order that such a signal is about.
    order_id: Option<String>,
    main_currency: String,
}

impl GoalSource {
    pub fn new(journey: &str, goal: &SignalGoal, rules: &PurchaseRules) -> GoalSource {
        let purchase_types = goal.on.iter().filter(|kind| places_or_pays(rules, kind));
        let purchase_types = Vec::from_iter(purchase_types.cloned());
        let purchase = rules.to_goal().filter(|_| !purchase_types.is_empty());
        GoalSource {
            journey: journey.to_owned(),
            goal: goal.clone(),
            purchase_types,
            order_id: purchase.and_then(|purchase| purchase.once_per),
            main_currency: rules.main_currency().unwrap_or_default().to_owned(),
        }
    }

    pub fn reads_orders(&self) -> bool {
        !self.purchase_types.is_empty()
    }

    /// The expressions that it reads from signals.
    pub(super) fn expressions(&self) -> impl Iterator<Item = &String> {
        self.goal.expressions().chain(&self.order_id)
    }

    /// The columns of its log.
    pub(in crate::paths) fn log_columns() -> BTreeSet<Column> {
        BTreeSet::from([FIRST_COLUMN, SECOND_COLUMN])
    }
}

/// Whether signals of this type can place or pay an order. A cancellation or a refund is a goal of
/// its own, even if it also updates the order.
fn places_or_pays(rules: &PurchaseRules, kind: &str) -> bool {
    let meanings = &rules.definition().meanings;
    let has_role =
        |role: Role| meanings.iter().any(|one| one.signal_type == kind && one.role == role);
    let undoes_orders = has_role(Role::Cancellation) || has_role(Role::Refund);
    has_role(Role::Purchase) || (has_role(Role::Update) && !undoes_orders)
}

/// A customer's first assignment in a split.
#[derive(Clone, Copy)]
pub(crate) struct Assigned<'a> {
    pub version: u32,
    pub split: &'a str,
    pub group: &'a str,
}

/// A goal signal that counts for an assignment.
#[derive(Clone, Copy)]
pub(crate) struct Purchase<'a> {
    pub amount: Option<f64>,
    pub currency: &'a str,
}

/// Calls `visit` with each assignment and its purchases.
pub(crate) fn for_each_goal_case(log: &Log, mut visit: impl FnMut(Assigned<'_>, &[Purchase<'_>])) {
    let values: Vec<&str> = log.values().collect();
    let columns = [FIRST_COLUMN, SECOND_COLUMN].map(|column| log.property_column(&column.key()));
    log.for_each_case(|case| {
        let texts = |event: usize| {
            columns.map(|column| {
                column.map_or("", |at| values[case.value(event, at).uninherited_value() as usize])
            })
        };
        let purchases = (1..case.times.len()).map(|event| {
            let [amount, currency] = texts(event);
            Purchase { amount: parse_amount(amount), currency }
        });

        let [split, group] = texts(0);
        visit(Assigned { version: case.id.version, split, group }, &Vec::from_iter(purchases));
    });
}

/// The rows of all of one customer's records.
struct CustomerFacts<'a> {
    signals: Vec<GoalSignal>,
    /// The customer's first assignment in each split, with its version and group.
    assignments: BTreeMap<&'a str, (Occurrence, u32, &'a str)>,
}

/// Adds the cases of each customer.
pub(super) fn write_goal_cases(
    writer: &mut LogWriter<'_>,
    customers: &Customers<'_>,
    source: &GoalSource,
) {
    let index_of = |text: &String| writer.needs.index(&Column::for_expression(text));
    let expressions = source.expressions();
    let reader = FactReader {
        source,
        names: writer.names,
        columns: expressions.filter_map(|text| Some((text.as_str(), index_of(text)?))).collect(),
    };

    for customer in customers.iter() {
        let facts = reader.read(customer);
        for (number, (&split, &(at, version, group))) in (1..).zip(&facts.assignments) {
            writer.start_case();
            add_event(writer, ASSIGNMENT_ACTIVITY, [split, group], at.time);
            for signal in source.goal.signals_after_split(at, &facts.signals) {
                let amount = signal.amount.map(|amount| amount.to_string()).unwrap_or_default();
                add_event(writer, SIGNAL_ACTIVITY, [&amount, &signal.currency], at.time);
            }
            writer.finish_case(customer, number, version);
        }
    }
}

fn add_event(writer: &mut LogWriter<'_>, activity: &str, texts: [&str; 2], time: Time) {
    let Ok(activity) = writer.log.intern_activity(activity) else { return };
    for (column, text) in texts.into_iter().enumerate().filter(|(_, text)| !text.is_empty()) {
        writer.rows.set(column, writer.log.intern_value(text));
    }
    writer.rows.add(step(activity, time.0));
    writer.rows.end_signal();
}

struct FactReader<'a> {
    source: &'a GoalSource,
    names: &'a [String],
    /// The table's column for each of the source's expressions.
    columns: HashMap<&'a str, usize>,
}

impl<'a> FactReader<'a> {
    fn read(&self, customer: Customer<'_, '_>) -> CustomerFacts<'a> {
        let names = self.names;
        let source = self.source;
        let mut signals = Vec::new();
        let mut assignments: BTreeMap<&'a str, (Occurrence, u32, &'a str)> = BTreeMap::new();

        for record in customer.records() {
            let name_of = |number| names[record.name_index(number)].as_str();
            let mut arrival = 0;
            for row in record.rows() {
                let at = move |time| Occurrence { time: Time(time), arrival };
                match row {
                    Row::Arrival(time) => arrival = time,
                    Row::Signal { name, time, values } => {
                        let value_of = |expression: &str| self.value(values, expression);
                        let is_purchase =
                            source.purchase_types.iter().any(|one| one == name_of(name));
                        let order_id = source.order_id.as_deref().map_or("", value_of).trim();
                        let signal = source.goal.read_signal(&source.journey, at(time), value_of);
                        signals.extend(signal.map(|one| (one, is_purchase.then_some(order_id))));
                    }
                    Row::Counted { split, group, version, time } => {
                        let assigned = (at(time), version, name_of(group));
                        let first = assignments.entry(name_of(split)).or_insert(assigned);
                        *first = assigned.min(*first);
                    }
                    _ => {}
                }
            }
        }
        CustomerFacts {
            signals: distinct_signals(self.apply_ledger(customer, signals)),
            assignments,
        }
    }

    fn value<'v>(&self, mut values: Values<'v>, expression: &str) -> &'v str {
        let wanted = self.columns.get(expression).copied();
        values.find(|(column, _)| Some(*column) == wanted).map_or("", |(_, text)| text)
    }

    /// Keeps one signal for each order that can reach the goal, and gives it the order's revenue.
    /// A signal of a purchase type comes with the ID that it names, which may be empty.
    fn apply_ledger(
        &self,
        customer: Customer<'_, '_>,
        mut signals: Vec<(GoalSignal, Option<&str>)>,
    ) -> Vec<GoalSignal> {
        let goal = &self.source.goal;
        let orders = Vec::from_iter(orders_of(customer));
        signals.sort_by_key(|(signal, _)| signal.at);

        let mut seen = BTreeSet::new();
        let mut kept = Vec::new();
        for (mut signal, order_id) in signals {
            let order = order_id.and_then(|id| match id {
                "" => orders
                    .iter()
                    .find(|one| one.placed_at == signal.at.time.0 && !seen.contains(one.id)),
                id => orders.iter().find(|one| one.id == id),
            });
            if let Some(order) = order {
                // A renewal happens by itself, unless it is the payment that was asked for.
                let is_accepted =
                    order.counts && (!order.is_recurring || goal.instance_key.is_some());
                if !seen.insert(order.id) || !is_accepted {
                    continue;
                }
                signal.amount = net_amount(order).filter(|_| goal.amount.is_some());
                let main_currency = self.source.main_currency.as_str();
                let known =
                    [order.currency, main_currency].into_iter().find(|code| !code.is_empty());
                if let Some(currency) = known {
                    currency.clone_into(&mut signal.currency);
                }
            }
            kept.push(signal);
        }
        kept
    }
}
