//! Builds the log from which an experiment's metrics are computed. It reads a goal's table or, until
//! the cluster has those, a general one.

use super::customers::{Customer, Customers};
use super::signals::step;
use super::source::Column;
use super::writer::LogWriter;
use sojourn_engine::table::rows::{AFTER_SPLIT_COLUMN, Row, Values};
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::split::measurement_start;

/// The first event of each case.
const ASSIGNMENT_ACTIVITY: &str = "(assigned)";

/// Which split a log is about.
#[derive(Clone, PartialEq)]
pub(crate) struct AssignmentSource {
    pub journey: String,
    pub split: String,
    /// The signal types that are measured. The log may have others too.
    pub types: Vec<String>,
}

struct MeasuredSignal<'a> {
    time: i64,
    /// The index of its type among the table's names.
    name: usize,
    values: Values<'a>,
    /// Whether its record had already been assigned when it arrived, in the same second or earlier.
    follows_split: bool,
}

/// Adds a case for each customer whom a split counts. Customers who were merged later count once,
/// where they were first.
pub(super) fn write_assignment_cases(
    writer: &mut LogWriter<'_>,
    customers: &Customers<'_>,
    source: &AssignmentSource,
) {
    let column = writer.event_columns.iter().position(|column| **column == Column::CountedGroup);
    let Ok(assigned) = writer.log.intern_activity(ASSIGNMENT_ACTIVITY) else { return };
    let Some(column) = column else { return };

    let reader = AssignmentReader {
        source,
        names: writer.names,
        is_goal_table: writer.needs.goal.is_some(),
        mark: format!("{} {}", source.journey, source.split),
    };
    let mut signals = Vec::new();
    for customer in customers.iter() {
        let Some((since, version, group)) = reader.read(customer, &mut signals) else {
            continue;
        };
        signals.retain(|signal| signal.time > since || signal.follows_split);
        signals.sort_by_key(|signal| signal.time);

        writer.start_case();
        writer.rows.set(column, writer.log.intern_value(group));
        writer.rows.add(step(assigned, since));
        writer.rows.end_signal();

        for signal in &signals {
            if let Some(activity) = writer.activity(signal.name) {
                writer.set_signal_values(signal.values);
                writer.rows.add(step(activity, signal.time.max(since)));
                writer.rows.end_signal();
            }
        }
        writer.finish_case(customer, 1, version);
    }
}

struct AssignmentReader<'a> {
    source: &'a AssignmentSource,
    names: &'a [String],
    /// A goal's table has only the journey's splits, and its rows are in order of arrival.
    is_goal_table: bool,
    /// The [`AFTER_SPLIT_COLUMN`] of the split. A general table sorts its signals by time, and has
    /// this instead of their order of arrival.
    mark: String,
}

impl<'a> AssignmentReader<'a> {
    /// Collects the signals of all of a customer's records, and returns the time, version and group
    /// of their first assignment.
    fn read<'r>(
        &self,
        customer: Customer<'r, '_>,
        signals: &mut Vec<MeasuredSignal<'r>>,
    ) -> Option<(i64, u32, &'a str)> {
        let names = self.names;
        let mark = (AFTER_SPLIT_COLUMN, self.mark.as_str());
        let mut assignments = Vec::new();
        signals.clear();

        for record in customer.records() {
            let name_of = |number| names[record.name_index(number)].as_str();
            let mut is_own_journey = self.is_goal_table;
            let mut measured_from = i64::MAX;
            for row in record.rows() {
                match row {
                    Row::Signal { name, time, values } => {
                        let name = record.name_index(name);
                        let is_marked = { values }.any(|value| value == mark);
                        let follows_split = is_marked || time >= measured_from;
                        signals.push(MeasuredSignal { time, name, values, follows_split });
                    }
                    Row::Execution { journey, .. } => {
                        is_own_journey = name_of(journey) == self.source.journey;
                    }
                    Row::Counted { split, group, version, time }
                        if is_own_journey && name_of(split) == self.source.split =>
                    {
                        assignments.push((time, version, name_of(group)));
                        measured_from = measured_from.min(measurement_start(Time(time)).0);
                    }
                    _ => {}
                }
            }
        }
        assignments.into_iter().min()
    }
}
