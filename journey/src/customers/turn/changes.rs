//! The outcome of a turn.

use super::ExecutionKey;
use crate::customers::activity::Activity;
use crate::customers::customer::{Customer, CustomerChange};
use crate::customers::member_email::Sender;
use crate::customers::replaced::ReplacedValues;
use crate::customers::waiting::EntryChange;
use crate::data::identifier::Origin;
use crate::data::reason::Note;
use crate::executions::decide::Moment;
use crate::executions::event::{Event, EventKind};
use crate::executions::execution::Execution;
use crate::executions::receipt::{Fate, fate};
use crate::linking::Conflict;
use crate::reports::tally::Engagement;
use std::sync::Arc;

/// How a turn ends. Only `Changed` is recorded.
#[derive(Debug)]
pub enum TurnOutcome {
    /// The caller must commit these changes.
    Changed(Box<Changes>),
    /// There was nothing to do, as for a stale timer.
    Unchanged,
    /// The customer is unknown and nothing needs the signal, so no record is created. Holds the
    /// notes for the receipt.
    Unrecorded(Vec<Note>),
    /// The signal has a new ID, but is the open implied by a click on an email whose open has
    /// already been counted.
    Duplicate,
    /// The enrolment does not apply to this customer, for this reason.
    Skipped(&'static str),
    /// The command or enrolment is not possible, for this reason.
    Refused(String),
    /// The customer or execution does not exist.
    NotFound(String),
}

/// The changes of one turn, which are committed together.
#[derive(Debug)]
pub struct Changes {
    /// The input's event time and processing time.
    pub moment: Moment,
    /// The record after the turn.
    pub customer: Arc<Customer>,
    /// The changes to the customer record that cannot be derived from the executions' events, such
    /// as new attributes.
    pub change: CustomerChange,
    /// The values that the turn has replaced in the record.
    pub replaced: ReplacedValues,
    /// The effect on each execution concerned.
    pub parts: Vec<DecisionPart>,
    /// The new states of the executions in `parts`, except those that the caller has
    /// [skipped](crate::executions::decide::skip_if_unmatched).
    pub executions: Vec<Arc<Execution>>,
    /// Whether the signal's event time was in the future, and was replaced with the current time.
    pub time_ahead: bool,
    /// Notes for the receipt.
    pub notes: Vec<Note>,
    /// The email event, such as an open or click, that this signal adds to the message statistics,
    /// if any.
    pub engagement: Option<Box<Engagement>>,
}

impl Changes {
    /// Starts with no changes. The value is boxed because it is large, and passes through every
    /// step of a turn.
    pub fn new(customer: Arc<Customer>, moment: Moment) -> Box<Changes> {
        Box::new(Changes {
            moment,
            customer,
            change: CustomerChange::default(),
            replaced: ReplacedValues::default(),
            parts: Vec::new(),
            executions: Vec::new(),
            time_ahead: false,
            notes: Vec::new(),
            engagement: None,
        })
    }

    /// Keeps the values that this turn has replaced, given the record as it was before.
    pub fn keep_replaced_values(&mut self, before: &Customer) {
        self.replaced = ReplacedValues::between(before, &self.customer);
    }

    /// Keeps all of the record's values, because it is about to be merged into another. They stay
    /// in its own history, so that erasing it after an unlink removes them.
    pub fn keep_values_before_merge(&mut self) {
        let given_up = Customer::new(self.customer.key.clone());
        self.replaced = ReplacedValues::between(&self.customer, &given_up);
    }

    pub fn add_activity(&mut self, activity: &Activity) {
        self.change.activity.merge(activity);
        Arc::make_mut(&mut self.customer).activity.merge(activity);
    }

    /// Adds the emails from accounts that this turn has started or sent to the member's log.
    pub(super) fn log_member_emails(&mut self) {
        let mut activity = Activity::default();
        for execution in &self.executions {
            let Some(sender) = Sender::of_execution(execution) else { continue };
            let parts = self
                .parts
                .iter()
                .filter(|part| execution.matches_run(&part.journey, &part.instance, part.run));
            for event in parts.flat_map(|part| &part.events) {
                activity.member_emails.record_event(&sender, event);
            }
        }
        if !activity.is_empty() {
            self.add_activity(&activity);
        }
    }

    pub(super) fn add_entries(&mut self, more: EntryChange) {
        if more != EntryChange::default() {
            more.apply(Arc::make_mut(&mut self.customer));
            let all = self.change.entries.get_or_insert_default();
            all.added.extend(more.added);
            all.taken = all.taken.take().or(more.taken);
            all.refused.extend(more.refused);
            all.endings.extend(more.endings);
        }
    }

    /// Records the identity conflicts that the customer's record does not have yet.
    pub fn add_conflicts(&mut self, found: &[Conflict]) {
        let mut new = self.customer.links.new_conflicts(found);
        new.retain(|conflict| !self.customer.owns(&conflict.identifier));
        if !new.is_empty() {
            for conflict in &mut new {
                conflict.at = self.moment.at;
            }
            self.change.conflicts = new;
            Arc::make_mut(&mut self.customer).links.apply(&self.change);
        }
    }

    /// Adds the events that a merge or a repair causes in one execution, and the state that they
    /// lead to.
    pub fn add_events(&mut self, after: Execution, events: Vec<Event>) {
        let part = DecisionPart::new(ExecutionKey::from_execution(&after), events);
        part.update_runs(&mut self.customer, &self.change);
        self.parts.push(part);
        self.executions.push(Arc::new(after));
    }

    /// Updates a customer's list of [unsettled](Execution::is_unsettled) executions with their new
    /// states.
    pub fn update_unsettled_executions(
        unsettled: &mut Vec<Arc<Execution>>,
        changed: &[Arc<Execution>],
    ) {
        let mut search = ExecutionCursor::default();
        for after in changed {
            let same =
                |e: &Arc<Execution>| e.matches_run(&after.journey, &after.instance, after.run);
            match (search.position(unsettled, same), after.is_unsettled()) {
                (Some(index), true) => unsettled[index] = after.clone(),
                (Some(index), false) => drop(unsettled.remove(index)),
                (None, true) => unsettled.push(after.clone()),
                (None, false) => {}
            }
        }
    }

    pub(super) fn refuses_entry(&self) -> bool {
        self.parts.iter().any(|part| part.run == 0 && part.refusal().is_some())
    }
}

/// The effect of a turn on one execution.
#[derive(Clone, Debug)]
pub struct DecisionPart {
    pub journey: String,
    pub instance: Option<String>,
    /// The run; 0 if none was started.
    pub run: u32,
    /// Where the execution began, if it was adopted in a merge. The engine sets this when it stores
    /// the part.
    pub origin: Option<Box<Origin>>,
    pub events: Vec<Event>,
    /// The result to report in the receipt when there are no events to derive it from, as for a
    /// refused entry.
    pub fate: Option<EventlessFate>,
}

/// Why a part has no events.
#[derive(Clone, Debug)]
pub enum EventlessFate {
    Ended,
    Held,
    Refused(String),
}

impl DecisionPart {
    /// The version and stage in which the part starts its execution, if it does.
    pub fn start(&self) -> Option<(u32, &str)> {
        match &self.events.first()?.what {
            EventKind::Started { version, stage, .. } => Some((*version, stage)),
            _ => None,
        }
    }

    pub fn new(key: ExecutionKey, events: Vec<Event>) -> DecisionPart {
        DecisionPart {
            journey: key.journey,
            instance: key.instance,
            run: key.run,
            origin: None,
            events,
            fate: None,
        }
    }

    /// Creates a part with no events, which only reports `fate` in the receipt.
    pub fn without_events(
        journey: String,
        instance: Option<String>,
        run: u32,
        fate: EventlessFate,
    ) -> DecisionPart {
        DecisionPart { journey, instance, run, origin: None, events: Vec::new(), fate: Some(fate) }
    }

    /// The input's effect on this execution, as reported in the receipt.
    #[inline]
    pub fn fate(&self) -> Fate {
        match &self.fate {
            Some(EventlessFate::Ended) => Fate::Ended,
            Some(EventlessFate::Held) => Fate::Held,
            Some(EventlessFate::Refused(reason)) => Fate::Refused { reason: reason.clone() },
            None if self.unmatched_event().is_some() => Fate::Unmatched,
            None => fate(&self.events),
        }
    }

    /// The part's only event, if that is `Unmatched`. It changes nothing but the execution's next
    /// event number.
    pub fn unmatched_event(&self) -> Option<&Event> {
        match self.events.as_slice() {
            [only] if matches!(only.what, EventKind::Unmatched { .. }) => Some(only),
            _ => None,
        }
    }

    /// The reason why the input never reached the execution, if it was refused.
    pub fn refusal(&self) -> Option<&str> {
        match &self.fate {
            Some(EventlessFate::Refused(reason)) => Some(reason),
            _ => None,
        }
    }

    /// Brings the record's runs up to date with the events. A shared record is copied only if it
    /// changes. `change` is the same decision's, and has already been applied.
    pub fn update_runs(&self, customer: &mut Arc<Customer>, change: &CustomerChange) {
        for event in self.events.iter().filter(|event| Customer::is_affected_by(event)) {
            Arc::make_mut(customer).apply_event(
                &self.journey,
                self.instance.as_deref(),
                self.run,
                event,
            );
        }

        // Catching up can end a run that did not exist yet when the change was applied.
        if let Some(entries) = &change.entries
            && self.events.iter().any(|event| matches!(event.what, EventKind::CaughtUp(_)))
        {
            entries.apply_endings(Arc::make_mut(customer));
        }
    }
}

/// A cursor for looking up several executions in one list. Lookups usually follow the list's order,
/// so the index after the previous match is tried before a linear search.
#[derive(Default)]
pub struct ExecutionCursor {
    next: usize,
}

impl ExecutionCursor {
    /// The index of the one execution that matches.
    pub fn position(
        &mut self,
        all: &[Arc<Execution>],
        matches: impl Fn(&Arc<Execution>) -> bool,
    ) -> Option<usize> {
        let index = match all.get(self.next) {
            Some(next) if matches(next) => self.next,
            _ => all.iter().position(matches)?,
        };
        self.next = index + 1;
        Some(index)
    }
}
