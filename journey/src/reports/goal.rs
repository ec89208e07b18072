//! Goals that are signals, such as "places an order within 7 days".
//!
//! Executions know nothing of such a goal. A customer's [results](crate::customers::results) and
//! journey tests collect runs and signals, and this module decides which signal counts for which run.

use crate::customers::contact::message::is_staff_email;
use crate::customers::customer::Customer;
use crate::data::identifier::slot_hash;
use crate::data::reading::parse_finite_number;
use crate::data::signal::Identifier;
use crate::data::time::{Span, Time};
use crate::executions::split::measurement_start;
use crate::language::action_kind::Destination;
use crate::language::compiled::Action;
use std::collections::BTreeSet;

/// As in path reports, a larger amount is not a number, so that sums cannot overflow.
const MAX_AMOUNT: f64 = 1e20;

/// A journey's goal. Its expressions are kept as source, and read only the signal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SignalGoal {
    /// The signal types that count.
    pub on: Vec<String>,
    pub condition: Option<String>,
    /// How long after the entry or the split signals count, parsed and as written.
    pub within: Option<(Span, String)>,
    pub amount: Option<String>,
    /// The first of these that has a value gives a signal's currency.
    pub currency: Vec<String>,
    /// The journey's currency, which applies if the signal names none. It may be empty.
    pub default_currency: String,
    /// Identifies the order or other record that a signal is about, so that it counts once.
    pub once_per: Option<String>,
    /// The journey's instance key, if a signal counts only for a run of its own instance.
    pub instance_key: Option<String>,
}

/// When something occurred, and when Sojourn learned of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Occurrence {
    /// The event time.
    pub time: Time,
    /// Any number that grows in the order of processing. A signal shares it with its effects.
    pub arrival: i64,
}

impl Occurrence {
    /// Whether this comes after `start`. Many senders round their times down to the second, so the
    /// order of arrival decides within that second. A signal never follows its own effects.
    pub fn follows(self, start: Occurrence) -> bool {
        self.time > start.time
            || (self.arrival > start.arrival && self.time >= measurement_start(start.time))
    }
}

/// A signal that meets the goal's condition.
#[derive(Clone, Debug, PartialEq)]
pub struct GoalSignal {
    pub at: Occurrence,
    /// `None` if the goal has no amount, or the signal's is missing or not a number.
    pub amount: Option<f64>,
    pub currency: String,
    /// The value of [`SignalGoal::once_per`], or an empty string.
    pub record: String,
    /// The [`slot_hash`] of the only instance that it can count for.
    instance: Option<u64>,
}

impl GoalSignal {
    /// Whether it can count only for a run of one instance.
    pub(crate) fn names_instance(&self) -> bool {
        self.instance.is_some()
    }
}

/// A live execution, as far as its goal is concerned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GoalRun {
    /// The [`slot_hash`] of its instance, if it has one.
    pub instance: Option<u64>,
    pub entry: Occurrence,
    /// When it first sent the customer a message.
    pub first_message: Option<Occurrence>,
    /// The [arrival](Occurrence::arrival) of its ending, or `i64::MAX` while it is active.
    pub ended_at: i64,
    /// Whether a merge ended it.
    pub is_merged: bool,
}

impl GoalRun {
    /// An active run that has sent nothing.
    pub fn new(instance: Option<u64>, entry: Occurrence) -> GoalRun {
        GoalRun { instance, entry, first_message: None, ended_at: i64::MAX, is_merged: false }
    }
}

/// How an execution did.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GoalResult {
    /// No signal belongs to it.
    NotReached,
    /// Its first signal came before any of its messages.
    BeforeMessage,
    InTime,
    /// Its first signal came after the goal's period.
    Late,
}

/// The result of one execution, including any runs that were merged into it.
#[derive(Debug)]
pub struct RunResult<'s> {
    /// The index of the run.
    pub run: usize,
    /// The latest entry among these runs, whose period is the last to end.
    pub last_entry: Time,
    pub result: GoalResult,
    /// The signals that came in time and after the first message. They make up its revenue.
    pub earned: Vec<&'s GoalSignal>,
}

/// Reads an amount of a goal or a metric.
pub fn parse_amount(text: &str) -> Option<f64> {
    parse_finite_number(text).filter(|amount| amount.abs() < MAX_AMOUNT)
}

/// The last event time that counts for a goal or a metric whose period begins at `start`.
pub fn period_end(within: Option<&(Span, String)>, start: Time) -> Time {
    Time(within.map_or(i64::MAX, |(span, _)| start.0.saturating_add(span.0)))
}

/// Whether an action is a message to the customer. `is_channel` says so for an endpoint or worker.
/// An email to members is the account's message, once it has been handed to at least one of them.
pub fn is_customer_message(action: &Action, is_channel: &dyn Fn(&str) -> bool) -> bool {
    if action.kind.has_destination(Destination::Relay) {
        let anyone = Customer::new(Identifier { name: String::new(), value: String::new() });
        return action.is_email_to_members() || !is_staff_email(action, &anyone);
    }
    action.kind.can_be_message() && action.to.as_ref().is_some_and(|to| is_channel(&to.source))
}

impl SignalGoal {
    /// The expressions whose values [`SignalGoal::read_signal`] asks for.
    pub fn expressions(&self) -> impl Iterator<Item = &String> {
        let optional = [&self.condition, &self.amount, &self.once_per, &self.instance_key];
        optional.into_iter().flatten().chain(&self.currency)
    }

    /// Reads a signal of one of the goal's types, unless it fails the condition. `value_of` gives
    /// an expression's value as text, which is empty if it has none.
    pub fn read_signal<'v>(
        &self,
        journey: &str,
        at: Occurrence,
        value_of: impl Fn(&str) -> &'v str,
    ) -> Option<GoalSignal> {
        let text = |source: &Option<String>| source.as_deref().map_or("", &value_of).trim();
        if self.condition.is_some() && text(&self.condition) != "true" {
            return None;
        }

        let mut currencies = self.currency.iter().map(|source| value_of(source).trim());
        let currency = currencies.find(|code| !code.is_empty()).map(str::to_uppercase);
        let instance = text(&self.instance_key);
        Some(GoalSignal {
            at,
            amount: parse_amount(text(&self.amount)),
            currency: currency.unwrap_or_else(|| self.default_currency.clone()),
            record: text(&self.once_per).to_owned(),
            instance: (!instance.is_empty()).then(|| slot_hash(journey, Some(instance))),
        })
    }

    /// The signals that count for a customer who passed a split at `start`.
    pub fn signals_after_split<'s>(
        &self,
        start: Occurrence,
        signals: &'s [GoalSignal],
    ) -> impl Iterator<Item = &'s GoalSignal> + use<'s> {
        let end = period_end(self.within.as_ref(), start.time);
        signals.iter().filter(move |signal| signal.at.follows(start) && signal.at.time <= end)
    }

    /// Gives each of a customer's [`distinct_signals`] to at most one of their runs. Unless the
    /// journey `sends_messages`, nothing is too early to count.
    pub fn results<'s>(
        &self,
        runs: &[GoalRun],
        signals: &'s [GoalSignal],
        sends_messages: bool,
    ) -> Vec<RunResult<'s>> {
        let mut by_entry = Vec::from_iter(0..runs.len());
        by_entry.sort_by_key(|index| runs[*index].entry);
        let survivors = Vec::from_iter((0..runs.len()).map(|index| surviving_run(runs, index)));

        let mut results = Vec::from_iter(runs.iter().enumerate().map(|(index, run)| RunResult {
            run: index,
            last_entry: run.entry.time,
            result: GoalResult::NotReached,
            earned: Vec::new(),
        }));
        let mut first_messages: Vec<Option<Occurrence>> = vec![None; runs.len()];
        for (run, &survivor) in runs.iter().zip(&survivors) {
            let messages = first_messages[survivor].into_iter().chain(run.first_message);
            first_messages[survivor] = messages.min();
            results[survivor].last_entry = results[survivor].last_entry.max(run.entry.time);
        }

        for signal in signals {
            let Some(index) = latest_run_before(signal, runs, &by_entry) else { continue };
            let survivor = survivors[index];
            let follows_message =
                first_messages[survivor].is_some_and(|sent| signal.at.follows(sent));
            let timing =
                if signal.at.time > period_end(self.within.as_ref(), runs[index].entry.time) {
                    GoalResult::Late
                } else if sends_messages && !follows_message {
                    GoalResult::BeforeMessage
                } else {
                    GoalResult::InTime
                };

            let own = &mut results[survivor];
            // After a merge, a signal can be too late for one run, and the next in time for another.
            if matches!(own.result, GoalResult::NotReached | GoalResult::Late) {
                own.result = timing;
            }
            if timing == GoalResult::InTime {
                own.earned.push(signal);
            }
        }

        results.retain(|result| survivors[result.run] == result.run);
        results
    }
}

/// Puts a customer's signals in order, and keeps only the first about each record.
pub fn distinct_signals(mut signals: Vec<GoalSignal>) -> Vec<GoalSignal> {
    signals.sort_by_key(|signal| signal.at);
    let mut records = BTreeSet::new();
    signals.retain(|signal| signal.record.is_empty() || records.insert(signal.record.clone()));
    signals
}

/// The run that a signal belongs to. `by_entry` has the indexes of `runs` in order of entry.
fn latest_run_before(signal: &GoalSignal, runs: &[GoalRun], by_entry: &[usize]) -> Option<usize> {
    let started = by_entry
        .partition_point(|index| measurement_start(runs[*index].entry.time) <= signal.at.time);
    by_entry[..started].iter().copied().rfind(|index| {
        let run = &runs[*index];
        let instances = signal.instance.zip(run.instance);
        signal.at.follows(run.entry) && instances.is_none_or(|(named, own)| named == own)
    })
}

/// The run that a merge preferred to this one, or else this one. That is the last to end of those
/// that had started, because a merge prefers an active run or a recent ending.
pub(crate) fn surviving_run(runs: &[GoalRun], index: usize) -> usize {
    let merged = &runs[index];
    if !merged.is_merged {
        return index;
    }
    let others = runs.iter().enumerate().filter(|(_, run)| {
        run.instance == merged.instance
            && run.entry.arrival < merged.ended_at
            && (!run.is_merged || run.ended_at > merged.ended_at)
    });
    match others.max_by_key(|(_, run)| (run.ended_at, run.entry.arrival)) {
        // That run may itself have ended in a later merge.
        Some((next, _)) => surviving_run(runs, next),
        None => index,
    }
}
