//! A customer's turn: what one input does to one customer. The engine and the simulator both run
//! it, in three steps.
//!
//! 1. [`prepare`] updates the record and finds the executions to ask. If it reports a [`Need`], the
//!    caller fetches that data and calls it again.
//! 2. The caller gets an answer to each [`Question`] from [`decide`]. The engine does so in the
//!    execution's actor.
//! 3. [`Turn::finish`] combines the answers into an [`Outcome`].
//!
//! The caller commits the [`Changes`] with the signal's ID, and answers any repetition of that ID
//! without another turn. A [`Replay`] lists the turns that must come first after imported history.

mod changes;
mod context;
mod entries;
mod execution;
pub mod future_consent;
mod input;
mod replay;

pub use changes::{BareFate, Changes, DecisionPart, InOrder, Outcome};
pub use context::{Context, Fetched, Need, Record, Reservation};
pub use execution::{Decided, MigrationTarget, Question, decide};
pub use input::{Delivery, ExecutionKey, Input};
pub use replay::{Overdue, Replay};

use crate::customers::audience::{Audiences, Memberships};
use crate::customers::customer::Customer;
use crate::customers::plan::{Catalog, Enrolment, Obstacle, PlanPart, late, plan_capped};
use crate::customers::waiting::EntryChange;
use crate::data::signal::{AWAITS_WAKE, FEEDBACK, IMPORTED, Signal};
use crate::executions::decide::Moment;
use crate::executions::event::EventKind;
use crate::executions::execution::Execution;
use crate::feature::Feature;
use crate::reports::tally::Engagement;
use std::sync::Arc;
use std::vec::IntoIter;

/// The result of [`prepare`].
pub enum Prepared {
    /// The caller must ask the affected executions (see [`Turn::next_question`]), and then call
    /// [`Turn::finish`].
    Ask(Turn),
    /// The turn is complete, and no execution needs to be asked.
    Done(Outcome),
}

/// An input whose processing is in progress, while each affected execution decides its events.
pub struct Turn {
    /// The changes to the record and to the executions that have answered so far.
    pub changes: Box<Changes>,
    purpose: Purpose,
    planned: IntoIter<PlanPart>,
    touched: IntoIter<ExecutionKey>,
    /// Set once every execution in `planned` has been asked. The rest, in `touched`, only learn
    /// that the customer record has changed.
    is_touching: bool,
    /// The record that executions see, if it differs from the one in `changes`. It adds the split
    /// groups assigned earlier in this turn, or the times fetched for [`Need::Times`].
    assigned: Option<Arc<Customer>>,
    /// For [`Input::Release`], the execution's state before the turn, which still has the signal
    /// being released.
    released: Option<Arc<Execution>>,
    /// The record that the plan was made with, if its consent has been [redated](future_consent)
    /// since.
    before_redating: Option<Arc<Customer>>,
    /// The memberships to store instead of those that the executions see.
    memberships_to_restore: Option<Memberships>,
}

enum Purpose {
    Signal,
    /// An audience notice or date signal, and the outcome to return if no journey reacts to it.
    Notice(Box<(Signal, Outcome)>),
    /// A signal that was queued while its journey was paused, and is now being released.
    Waited(Box<Signal>),
    /// The exits of a customer who has left an audience without a notice.
    Departure,
    Enrolment,
    Command,
    /// A timer, an action's result, or the release of an input that was queued during a hold.
    Effect,
}

/// Starts a turn. Every input first brings the customer's memberships up to date.
///
/// # Errors
/// The context lacks data that the turn needs.
pub fn prepare(context: &Context<'_>, input: Input<'_>) -> Result<Prepared, Need> {
    match (input, context.caught_up(input)?) {
        (Input::Signal(delivery), customer) => signal(context, customer, delivery),
        (Input::Audiences, Some(customer)) => notice(context, customer),
        (Input::CatchUp { .. }, Some(customer)) => {
            Ok(Prepared::Done(context.store_memberships(customer)))
        }
        (Input::Enrol(enrolment, _), Some(customer)) => enrol(context, customer, enrolment),
        (Input::Release(key), Some(customer)) if key.run == 0 => {
            entries::release(context, customer, &key.journey)
        }
        (
            Input::Command(execution, _)
            | Input::Timer { execution, .. }
            | Input::ActionResult { execution, .. }
            | Input::Release(execution),
            Some(customer),
        ) => execution::prepare(context, customer, execution, input),
        (Input::EndHistory | Input::Wake | Input::Audiences | Input::CatchUp { .. }, _) => {
            Ok(Prepared::Done(Outcome::Unchanged))
        }
        (_, None) => Ok(Prepared::Done(Outcome::NotFound(format!(
            "no customer {} exists in workspace {}",
            context.key, context.workspace
        )))),
    }
}

fn signal(
    context: &Context<'_>,
    mut record: Option<Arc<Customer>>,
    delivery: Delivery<'_>,
) -> Result<Prepared, Need> {
    let Context { catalog, key, .. } = *context;
    let (signal, linking_notes) = delivery.cleaned(catalog);
    let signal = &*signal;
    let moment = Moment { level: context.moment.level, ..Moment::of(signal, context.moment.at) };
    if record.as_ref().is_some_and(|r| Engagement::is_redundant(catalog, &r.activity, signal)) {
        return Ok(Prepared::Done(Outcome::Duplicate));
    }

    // Apply the signal to the record, and find the executions that it reaches or starts.
    let recalled = record.as_mut().map(|r| context.recall(r)).transpose()?;
    let is_full = |journey: &str, cap: &_| context.fetched.is_full(journey, cap);
    let exists = context.living().is_some();
    let mut plan = plan_capped(catalog, record.as_ref(), exists, key, signal, moment, &is_full);
    if delivery.only.is_some() {
        plan.parts.retain(|part| delivery.reaches(part));
    }

    let mut changes = Changes::new(plan.customer, moment);
    changes.change = plan.change;
    if plan.meets_hold || !changes.customer.waiting.is_empty() {
        entries::set_aside(context, signal, &mut plan.parts, &mut changes);
    }
    context.reserve(&plan.parts, moment.clock())?;

    changes.time_ahead = signal.time.is_some_and(|time| time > moment.at);
    changes.add_conflicts(delivery.conflicts.unwrap_or_default());
    if record.is_some()
        && Feature::MessageCounts.is_available_at(moment.level)
        && (signal.kind != FEEDBACK || Feature::MessageRecords.is_available_at(moment.level))
        && let Some((engagement, seen)) =
            Engagement::of(catalog, &changes.customer.activity, signal)
    {
        changes.add_activity(&seen);
        changes.engagement = Some(Box::new(engagement));
    }

    // Don't create a record for an unknown customer unless the signal matches a journey or has data
    // worth keeping.
    if plan.parts.is_empty()
        && context.living().is_none()
        && !changes.change.is_remembered()
        && signal.kind != IMPORTED
        && !catalog.records(&signal.kind)
    {
        return Ok(Prepared::Done(Outcome::Unrecorded(linking_notes)));
    }

    let recalled = recalled.map_or_else(|| context.recall(&mut changes.customer), Ok)?;
    changes.change.activity.merge(&recalled);
    changes.notes = changes
        .change
        .left_out
        .iter()
        .map(|name| format!("`{name}` was left out: the customer record has no room for it"))
        .chain(crate::customers::contact::remarks(record.as_deref(), signal, moment.occurred))
        .chain(linking_notes)
        .collect();

    let mut turn = Turn::new(Purpose::Signal, changes, plan.parts);
    turn.touched = plan.touched.into_iter();
    if let Some(clock) = context.clock {
        turn.before_redating = future_consent::date_new_consent(&mut turn.changes, clock);
    }
    Ok(Prepared::Ask(turn))
}

/// Processes the customer's next audience notice or date entry that is due, as a signal.
fn notice(context: &Context<'_>, mut customer: Arc<Customer>) -> Result<Prepared, Need> {
    let audiences = context.catalog.audiences();
    let executions = context.record.map_or(&[][..], |record| record.executions);
    let leaving = audiences.settle_departures(
        context.catalog,
        Arc::make_mut(&mut customer),
        executions,
        context.moment.at,
    );
    if !leaving.is_empty() {
        let changes = Changes::new(customer, context.moment);
        let mut turn = Turn::new(Purpose::Departure, changes, Vec::new());
        turn.touched = leaving.into_iter();
        return Ok(Prepared::Ask(turn));
    }

    let notice = audiences.take_notice(Arc::make_mut(&mut customer), context.moment.at);
    let unused = context.store_memberships(customer.clone());
    if let Some(notice) = notice
        && let Prepared::Ask(mut turn) = signal(context, Some(customer), Delivery::of(&notice))?
    {
        turn.purpose = Purpose::Notice(Box::new((notice, unused)));
        return Ok(Prepared::Ask(turn));
    }
    Ok(Prepared::Done(unused))
}

fn enrol(
    context: &Context<'_>,
    customer: Arc<Customer>,
    enrolment: Enrolment<'_>,
) -> Result<Prepared, Need> {
    let mut changes = Changes::new(customer, context.moment);
    changes.change.activity = context.recall(&mut changes.customer)?;

    if let Some(record) = context.record
        && Feature::CompactBroadcasts.is_available_at(context.moment.level)
    {
        let runs =
            changes.customer.archivable(context.workspace, context.catalog, record.executions);
        if !runs.is_empty() {
            Arc::make_mut(&mut changes.customer).archive(&runs);
            changes.change.archived = Some(runs.into());
        }
    }

    let is_full = |journey: &str, cap: &_| context.fetched.is_full(journey, cap);
    let at = context.moment.at;
    Ok(match enrolment.plan(context.catalog, &changes.customer, at, &is_full) {
        Ok(entry) => {
            let planned = vec![entry];
            context.reserve(&planned, at)?;
            Prepared::Ask(Turn::new(Purpose::Enrolment, changes, planned))
        }
        Err(why @ (Obstacle::Closed | Obstacle::TooManyExecutions)) => {
            Prepared::Done(Outcome::Refused(why.reason().to_owned()))
        }
        Err(why) => Prepared::Done(Outcome::Skipped(why.reason())),
    })
}

impl Turn {
    fn new(purpose: Purpose, mut changes: Box<Changes>, planned: Vec<PlanPart>) -> Turn {
        changes.parts.reserve_exact(planned.len());
        Turn {
            changes,
            purpose,
            planned: planned.into_iter(),
            touched: IntoIter::default(),
            is_touching: false,
            assigned: None,
            released: None,
            before_redating: None,
            memberships_to_restore: None,
        }
    }

    /// The audience notice or date signal that came due, if this turn is for [`Input::Audiences`].
    /// The executions receive it as their input.
    pub fn notice(&self) -> Option<&Signal> {
        match &self.purpose {
            Purpose::Notice(notice) => Some(&notice.0),
            _ => None,
        }
    }

    /// The signal being released from a paused journey's queue, if any. The executions receive it
    /// as their input, but it was already recorded when it arrived.
    pub fn waited(&self) -> Option<&Signal> {
        match &self.purpose {
            Purpose::Waited(signal) => Some(signal),
            _ => None,
        }
    }

    /// The planned executions that [`Turn::next_question`] has not reached yet.
    pub fn planned(&self) -> &[PlanPart] {
        self.planned.as_slice()
    }

    /// The customer record that the plan was made with.
    pub fn planned_customer(&self) -> &Arc<Customer> {
        self.before_redating.as_ref().unwrap_or(&self.changes.customer)
    }

    /// The customer record to pass to [`decide`] for the current [`Question`].
    pub fn customer(&self) -> &Arc<Customer> {
        self.assigned.as_ref().unwrap_or(&self.changes.customer)
    }

    /// The next execution to ask. They are asked one at a time, so that each sees the split groups
    /// that earlier ones assigned.
    pub fn next_question(&mut self) -> Option<Question> {
        for part in &mut self.planned {
            if let Some(question) = Question::of(part, &mut self.changes.parts) {
                return Some(question);
            }
        }
        self.is_touching = true;
        Some(Question { execution: self.touched.next()?, start: None, touched: true })
    }

    /// Records an execution's answer to the last [`Question`]: its events in `part`, and its new
    /// state in `after`.
    pub fn answer(&mut self, part: DecisionPart, after: Option<Arc<Execution>>) {
        if self.is_touching {
            if part.events.is_empty() {
                return;
            }
            // A completed run may already have a part with `Fate::Ended` and no events. Replace it.
            let same = (&part.journey, &part.instance, part.run);
            let parts = &mut self.changes.parts;
            parts.retain(|bare| (&bare.journey, &bare.instance, bare.run) != same);
        }

        if let Some(after) = self.customer().with_assignments(&part.journey, &part.events) {
            self.assigned = Some(Arc::new(after));
        }
        self.changes.parts.push(part);
        self.changes.executions.extend(after);
    }

    /// For each run that a signal ended in this turn, records that signal's event time, so that an
    /// older entry signal arriving [late] cannot restart the journey.
    fn note_endings(&mut self, catalog: &dyn Catalog, input: Input<'_>) {
        let changes = &self.changes;
        let endings = changes
            .parts
            .iter()
            .filter_map(|part| {
                let events = || part.events.iter().map(|event| &event.what);
                events().find(|what| matches!(what, EventKind::Ended { .. }))?;
                let taken = self
                    .released
                    .as_ref()
                    .filter(|_| events().any(|what| matches!(what, EventKind::SignalTaken)));
                let signal = input.signal().or_else(|| {
                    taken.and_then(|run| run.waiting.first().filter(|s| !run.is_untimed(s)))
                })?;
                let (_, live) = catalog.entering(&part.journey, &changes.customer.key)?;
                let time = late::ending(&live, signal)?.min(changes.moment.at);
                Some((
                    ExecutionKey::new(part.journey.clone(), part.instance.clone(), part.run),
                    time,
                ))
            })
            .collect();
        self.changes.add_entries(EntryChange { endings, ..EntryChange::default() });
    }

    /// Ends the turn for `input`, once every question has been answered.
    pub fn finish(mut self, workspace: &str, catalog: &dyn Catalog, input: Input<'_>) -> Outcome {
        if self.changes.executions.iter().any(|e| e.is_ended())
            && Feature::LateEntries.is_available_at(self.changes.moment.level)
        {
            self.note_endings(catalog, input);
        }

        let mut changes = self.changes;
        let first_event = changes.parts.iter().find_map(|part| part.events.first());
        let refusal = changes.parts.first().and_then(DecisionPart::refusal);
        match (self.purpose, first_event, refusal) {
            (Purpose::Signal, ..) if changes.moment.history => {
                let notes = changes
                    .executions
                    .iter()
                    .filter(|e| e.awaits_wake())
                    .map(|e| format!("{AWAITS_WAKE}{}", e.id(workspace)));
                changes.notes.extend(notes);
            }
            (Purpose::Notice(notice), ..) if changes.refuses_entry() => {
                Audiences::note_refusal(Arc::make_mut(&mut changes.customer), &notice.0);
            }
            (Purpose::Notice(notice), None, _) if changes.change.entries.is_none() => {
                return notice.1;
            }
            (Purpose::Enrolment, None, _) => {
                return Outcome::Refused("the execution could not be started".to_owned());
            }
            (Purpose::Command, _, Some(why)) => return Outcome::Refused(why.to_owned()),
            (Purpose::Command | Purpose::Effect, None, _) => return Outcome::Unchanged,
            // Take the event time from the events: for a queued signal or a replayed timer, it is
            // earlier than now.
            (Purpose::Command | Purpose::Effect, Some(first), _) => {
                changes.moment.occurred = first.occurred
            }
            _ => {}
        }

        for part in &changes.parts {
            part.update_runs(&mut changes.customer);
        }
        if let Some(stored) = self.memberships_to_restore {
            Arc::make_mut(&mut changes.customer).audiences = stored;
        }
        Outcome::Changed(changes)
    }
}
