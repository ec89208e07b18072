//! Builds and reads the log of a journey's signal goal. Each case is a result rather than a path, so
//! a refresh applies the goal's rules only to the customers who have changed.

use super::customers::{Customer, Customers};
use super::signals::step;
use super::source::Column;
use super::writer::LogWriter;
use prost::Message;
use sojourn_engine::catalog::WorkspaceView;
use sojourn_engine::messages::{OTHER_RECIPIENT_CLASS, fill_in_class};
use sojourn_engine::table::rows::{Row, Values};
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::customers::contact::class::MessageClass;
use sojourn_journey::data::identifier::{ExecutionId, slot_hash};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::reports::goal::{
    GoalResult, GoalRun, GoalSignal, Occurrence, SignalGoal, distinct_signals, parse_amount,
};
use sojourn_paths::Log;
use sojourn_proto::v1::MessageEvent;
use std::collections::{BTreeMap, BTreeSet, HashMap};

// The activity of a case's first event says what the case is. A signal's event follows for each
// purchase.
const REACHED_ACTIVITY: &str = "(reached)";
const BEFORE_MESSAGE_ACTIVITY: &str = "(before message)";
const UNREACHED_ACTIVITY: &str = "(not reached)";
const CLOSED_ACTIVITY: &str = "(closed)";
const EMAIL_ACTIVITY: &str = "(email)";
const ASSIGNMENT_ACTIVITY: &str = "(assigned)";
const SIGNAL_ACTIVITY: &str = "(signal)";

/// An email's place, a split's name or a signal's amount.
const FIRST_COLUMN: Column = Column::GoalValue(0);
/// A split's group or a signal's currency.
const SECOND_COLUMN: Column = Column::GoalValue(1);
/// The ID of the execution that has purchases or sent the email. For a signal, it is the time, a
/// space and the record that it is about, because its event has the time of its case.
const THIRD_COLUMN: Column = Column::GoalValue(2);

/// Which goal a log is about.
#[derive(Clone, PartialEq)]
pub(crate) struct GoalSource {
    pub journey: String,
    pub goal: SignalGoal,
    /// Whether any version of the journey sends its customers messages.
    pub sends_messages: bool,
    /// Whether an entry rule starts executions only to end them, so that they cannot start later.
    /// Those are not entries.
    pub has_blocking_entries: bool,
    /// How long after an email a signal counts for it.
    pub email_window: Span,
}

impl GoalSource {
    /// The columns of its log.
    pub(in crate::paths) fn log_columns() -> BTreeSet<Column> {
        BTreeSet::from([FIRST_COLUMN, SECOND_COLUMN, THIRD_COLUMN])
    }
}

/// What a case of the log is about.
#[derive(Clone, Copy)]
pub(crate) enum GoalSubject<'a> {
    /// An execution, and the start of its period. A late goal counts as not reached. There is no
    /// period left if the goal's signal has ended the execution without counting, as a test
    /// payment does.
    Execution(GoalResult, Option<Time>),
    /// The email at this place.
    Email(&'a str),
    /// A customer whom an experiment counts.
    Assignment { split: &'a str, group: &'a str },
}

/// A goal signal that counts for a [`GoalSubject`].
#[derive(Clone, Copy)]
pub(crate) struct Purchase<'a> {
    pub amount: Option<f64>,
    pub currency: &'a str,
    /// The hash of its customer.
    pub customer: u64,
    /// The name and value of its customer's key.
    pub customer_key: (&'a str, &'a str),
    /// The execution that it counts for, or that sent the email; empty for an assignment.
    pub execution: &'a str,
    /// The event time, in microseconds.
    pub time: i64,
    /// The order or other record that it is about; empty if the goal has no `once_per`.
    pub record: &'a str,
}

/// Calls `visit` with the version, subject and purchases of each case.
pub(crate) fn for_each_goal_case(
    log: &Log,
    mut visit: impl FnMut(u32, GoalSubject<'_>, &[Purchase<'_>]),
) {
    let values: Vec<&str> = log.values().collect();
    let columns = [FIRST_COLUMN, SECOND_COLUMN, THIRD_COLUMN]
        .map(|column| log.property_column(&column.key()));
    log.for_each_case(|case| {
        let texts = |event: usize| {
            columns.map(|column| {
                column.map_or("", |at| values[case.value(event, at).uninherited_value() as usize])
            })
        };
        let [name, group, execution_id] = texts(0);
        let mut purchases = Vec::new();
        for event in 1..case.times.len() {
            let [amount, currency, details] = texts(event);
            let (time, record) = details.split_once(' ').unwrap_or_default();
            purchases.push(Purchase {
                amount: parse_amount(amount),
                currency,
                customer: case.id.key,
                customer_key: (case.id.identifier, case.id.name),
                execution: execution_id,
                time: time.parse().unwrap_or_default(),
                record,
            });
        }

        let execution = |result| GoalSubject::Execution(result, Some(Time(case.times[0])));
        let activity: &str = &log.names()[case.activities[0] as usize];
        let subject = match activity {
            REACHED_ACTIVITY => execution(GoalResult::InTime),
            BEFORE_MESSAGE_ACTIVITY => execution(GoalResult::BeforeMessage),
            CLOSED_ACTIVITY => GoalSubject::Execution(GoalResult::NotReached, None),
            EMAIL_ACTIVITY => GoalSubject::Email(name),
            ASSIGNMENT_ACTIVITY => GoalSubject::Assignment { split: name, group },
            _ => execution(GoalResult::NotReached),
        };
        visit(case.id.version, subject, &purchases);
    });
}

/// The rows of all of one customer's records.
#[derive(Default)]
struct CustomerFacts<'a> {
    runs: Vec<GoalRun>,
    /// The version in which each of `runs` started.
    versions: Vec<u32>,
    /// The ID of each of `runs`.
    ids: Vec<ExecutionId>,
    signals: Vec<GoalSignal>,
    /// The arrivals of the signals of the goal's types that do not meet its condition.
    uncounted: BTreeSet<i64>,
    /// The emails of any journey that can earn credit for a purchase, in order of sending.
    emails: Vec<MessageEvent>,
    /// The customer's first assignment in each split, with its version and group.
    assignments: BTreeMap<&'a str, (Occurrence, u32, &'a str)>,
}

/// Adds the cases of each customer.
pub(super) fn write_goal_cases(
    writer: &mut LogWriter<'_>,
    customers: &Customers<'_>,
    source: &GoalSource,
    workspace: &WorkspaceView,
) {
    let index_of = |text: &String| writer.needs.index(&Column::for_expression(text));
    let expressions = source.goal.expressions();
    let reader = FactReader {
        source,
        workspace,
        names: writer.names,
        columns: expressions.filter_map(|text| Some((text.as_str(), index_of(text)?))).collect(),
    };

    for customer in customers.iter() {
        let facts = reader.read(customer);
        let mut cases = CaseWriter { writer: &mut *writer, customer, count: 0 };
        for found in source.goal.results(&facts.runs, &facts.signals, source.sends_messages) {
            let run = &facts.runs[found.run];
            let ended_at_once = run.ended_at == run.entry.arrival && run.first_message.is_none();
            // In a journey without messages, such a run can still reach the goal and earn revenue.
            let cannot_convert = source.sends_messages && found.earned.is_empty();
            if source.has_blocking_entries && ended_at_once && cannot_convert {
                continue;
            }

            let is_closed = facts.uncounted.contains(&run.ended_at);
            let activity = match found.result {
                GoalResult::InTime => REACHED_ACTIVITY,
                GoalResult::BeforeMessage => BEFORE_MESSAGE_ACTIVITY,
                GoalResult::Late | GoalResult::NotReached if is_closed => CLOSED_ACTIVITY,
                GoalResult::Late | GoalResult::NotReached => UNREACHED_ACTIVITY,
            };
            let version = facts.versions[found.run];
            // Only purchases are listed, so the other executions' IDs would waste memory.
            let id = found.earned.first().map(|_| facts.ids[found.run].to_string());
            let id = id.unwrap_or_default();
            cases.add(version, (activity, ["", "", id.as_str()]), found.last_entry, found.earned);
        }

        for signal in &facts.signals {
            let email = last_email_before(signal, &facts.emails, source.email_window);
            if let Some(email) = email.filter(|email| email.journey == source.journey) {
                let subject = (EMAIL_ACTIVITY, [email.place.as_str(), "", sender_id(email)]);
                cases.add(email.version, subject, signal.at.time, [signal]);
            }
        }

        for (&split, &(at, version, group)) in &facts.assignments {
            let signals = source.goal.signals_after_split(at, &facts.signals);
            cases.add(version, (ASSIGNMENT_ACTIVITY, [split, group, ""]), at.time, signals);
        }
    }
}

/// The ID of the execution that sent a message, with which the message's own ID starts.
fn sender_id(message: &MessageEvent) -> &str {
    message.id.split('.').next().unwrap_or_default()
}

/// The email that earns the credit for a purchase, by the rule of emails cards.
fn last_email_before<'e>(
    signal: &GoalSignal,
    emails: &'e [MessageEvent],
    window: Span,
) -> Option<&'e MessageEvent> {
    let time = signal.at.time.0;
    let earlier = &emails[..emails.partition_point(|email| email.time < time)];
    earlier.last().filter(|email| time.saturating_sub(email.time) <= window.0)
}

struct FactReader<'a> {
    source: &'a GoalSource,
    workspace: &'a WorkspaceView,
    names: &'a [String],
    /// The table's column for each of the goal's expressions.
    columns: HashMap<&'a str, usize>,
}

impl<'a> FactReader<'a> {
    fn read(&self, customer: Customer<'_, '_>) -> CustomerFacts<'a> {
        let names = self.names;
        let without_instance = slot_hash(&self.source.journey, None);
        let mut facts = CustomerFacts::default();
        let mut indexes: HashMap<ExecutionId, usize> = HashMap::new();
        let mut endings = Vec::new();
        let mut messages = Vec::new();

        for record in customer.records() {
            let name = |number| names[record.name_index(number)].as_str();
            let mut arrival = 0;
            for row in record.rows() {
                let at = move |time| Occurrence { time: Time(time), arrival };
                match row {
                    Row::Arrival(time) => arrival = time,
                    Row::Signal { time, values, .. } => match self.read_signal(at(time), values) {
                        Some(signal) => facts.signals.push(signal),
                        None => _ = facts.uncounted.insert(arrival),
                    },
                    Row::Execution { id, version, time, .. } => {
                        indexes.insert(id, facts.runs.len());
                        facts.versions.push(version);
                        facts.ids.push(id);
                        let instance = Some(id.slot).filter(|slot| *slot != without_instance);
                        facts.runs.push(GoalRun::new(instance, at(time)));
                    }
                    Row::Counted { split, group, version, time } => {
                        let assigned = (at(time), version, name(group));
                        let first = facts.assignments.entry(name(split)).or_insert(assigned);
                        *first = assigned.min(*first);
                    }
                    Row::Ended { id, is_merged } => endings.push((id, arrival, is_merged)),
                    Row::Message(bytes) => messages.extend(MessageEvent::decode(bytes).ok()),
                    _ => {}
                }
            }
        }

        for (id, arrival, is_merged) in endings {
            if let Some(index) = indexes.get(&id) {
                facts.runs[*index].ended_at = arrival;
                facts.runs[*index].is_merged = is_merged;
            }
        }
        self.add_messages(messages, &indexes, &mut facts);
        facts.signals = distinct_signals(std::mem::take(&mut facts.signals));
        facts
    }

    fn read_signal(&self, at: Occurrence, values: Values<'_>) -> Option<GoalSignal> {
        self.source.goal.read_signal(&self.source.journey, at, |expression| {
            let wanted = self.columns.get(expression).copied();
            let mut values = values;
            values.find(|(column, _)| Some(*column) == wanted).map_or("", |(_, text)| text)
        })
    }

    /// Notes each run's first message, and the emails that can earn credit. `indexes` has each
    /// execution's position among the runs.
    fn add_messages(
        &self,
        mut messages: Vec<MessageEvent>,
        indexes: &HashMap<ExecutionId, usize>,
        facts: &mut CustomerFacts<'_>,
    ) {
        messages.sort_by_key(|message| message.time);
        for mut message in messages {
            fill_in_class(&mut message, self.workspace);
            if message.class == MessageClass::Staff.word() {
                continue;
            }

            let execution = sender_id(&message).parse().ok();
            if let Some(index) = execution.and_then(|id: ExecutionId| indexes.get(&id)) {
                let sent = Occurrence { time: Time(message.time), arrival: message.time };
                facts.runs[*index].first_message.get_or_insert(sent);
            }

            let uncredited = [MessageClass::Required.word(), OTHER_RECIPIENT_CLASS];
            if message.channel == EMAIL_CHANNEL && !uncredited.contains(&message.class.as_str()) {
                facts.emails.push(message);
            }
        }
    }
}

/// An event's activity, and the values of its three columns.
type Event<'a> = (&'a str, [&'a str; 3]);

/// Writes the cases of one customer.
struct CaseWriter<'w, 'l, 'a, 'b> {
    writer: &'w mut LogWriter<'l>,
    customer: Customer<'a, 'b>,
    count: u32,
}

impl CaseWriter<'_, '_, '_, '_> {
    fn add<'s>(
        &mut self,
        version: u32,
        subject: Event<'_>,
        time: Time,
        signals: impl IntoIterator<Item = &'s GoalSignal>,
    ) {
        self.writer.start_case();
        self.add_event(subject, time);
        for signal in signals {
            let amount = signal.amount.map(|amount| amount.to_string()).unwrap_or_default();
            let details = format!("{} {}", signal.at.time.0, signal.record);
            let texts = [amount.as_str(), signal.currency.as_str(), details.as_str()];
            self.add_event((SIGNAL_ACTIVITY, texts), time);
        }
        self.count += 1;
        self.writer.finish_case(self.customer, self.count, version);
    }

    fn add_event(&mut self, (activity, texts): Event<'_>, time: Time) {
        let writer = &mut *self.writer;
        let Ok(activity) = writer.log.intern_activity(activity) else { return };
        for (column, text) in texts.into_iter().enumerate().filter(|(_, text)| !text.is_empty()) {
            writer.rows.set(column, writer.log.intern_value(text));
        }
        writer.rows.add(step(activity, time.0));
        writer.rows.end_signal();
    }
}
