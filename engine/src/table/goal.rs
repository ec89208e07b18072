//! Collects the rows from which one journey's signal goal is computed: its live executions, its
//! splits, the goal's signals, the messages that it sent and their [rivals](super::rivals). They
//! are in the order of history, and a [`Row::Arrival`] precedes those of each decision.

use super::columns::Columns;
use super::earlier::{EarlierHistory, MERGE_CLOCK_MARGIN_MICROS};
use super::executions::{
    ASSIGNED_FIELD, ENDED_FIELD, STARTED_FIELD, execution_id, kind_of, to_ending,
};
use super::messages::{EmailEventCollector, SETTLED_FIELD};
use super::rivals::RivalFinder;
use super::rows::{Row, Values};
use super::state::{Record, decode};
use crate::convert::Unreadable;
use crate::messages::ChannelDelivery;
use crate::shard::decision::outline::{DecisionOutline, Part};
use crate::shard::queries::read::ReadError;
use crate::shard::queries::read_pages::{BatchReader, BucketSnapshot};
use crate::shard::queries::remembered::NameInterner;
use crate::wire::{field, fields};
use prost::Message;
use sojourn_journey::customers::contact::EMAIL_CHANNEL;
use sojourn_journey::customers::member_email::reporting_journey;
use sojourn_journey::data::time::Time;
use sojourn_paths::Ending;
use sojourn_proto::v1::{self, MessageEvent, message_event::Kind};
use std::collections::BTreeSet;

// Protobuf field numbers of `v1::Signal`, `stored::Part` and `v1::event::ActionOutcome`.
const SIGNAL_HISTORY_FIELD: u32 = 10;
const PART_IMPORTED_AT_FIELD: u32 = 7;
const DONE_FIELD: u32 = 1;
/// The fields of `stored::Cause` for a command, an expiry and a step of a merge.
const CAUSES_WITH_EXECUTIONS: [u32; 3] = [3, 7, 8];

/// Reads the goal rows of one record.
pub(super) struct GoalRowReader<'r, 'a> {
    pub goal: &'r v1::TableGoal,
    pub repeatable_types: &'r [String],
    pub workspace: &'r str,
    pub columns: &'r mut Columns<'a>,
    pub names: &'r mut NameInterner,
}

/// The rows and email events that are collected while reading a record's history.
struct GoalRows {
    rows: Vec<u8>,
    /// The emails of the goal's journey.
    emails: EmailEventCollector,
    rivals: RivalFinder,
    /// The earliest event time at which one of the executions started, or was counted by a split.
    earliest_start: i64,
}

impl GoalRows {
    fn new() -> GoalRows {
        GoalRows {
            rows: Vec::new(),
            emails: EmailEventCollector::keeping_ids(),
            rivals: RivalFinder::default(),
            earliest_start: i64::MAX,
        }
    }
}

impl GoalRowReader<'_, '_> {
    /// Appends the record's rows. The history before `since` is read only if it has a goal signal
    /// that may matter, a late signal has dated an entry or a split in it, or an email began in it.
    pub fn read(
        &mut self,
        record: &Record<'_>,
        taken: &BucketSnapshot,
        pass: &mut BatchReader<'_>,
        since: Option<Time>,
        to: &mut Vec<u8>,
    ) -> Result<(), ReadError> {
        let workspace = self.workspace;
        let mut skipped = since
            .map(|since| EarlierHistory { workspace, record, taken, since })
            .filter(|earlier| !self.may_need_earlier_signals(earlier, pass));

        let mut since = skipped.as_ref().map(|earlier| earlier.since);
        let mut found = self.collect(record, taken, pass, since)?;
        if since.is_some_and(|since| found.earliest_start < since.0) {
            skipped = None;
            since = None;
            found = self.collect(record, taken, pass, None)?;
        }

        let GoalRows { mut rows, mut emails, mut rivals, .. } = found;
        rivals.finish(shared_history_end(record));
        let mut journeys: BTreeSet<&str> = rivals.rival_journeys().collect();
        if !journeys.is_empty() {
            journeys.insert(&self.goal.journey);
            emails = self.collect_emails(&journeys, record, taken, pass, since)?;
        }
        if let Some(earlier) = skipped.filter(|_| emails.needs_earlier_history()) {
            emails = earlier.replay_emails(pass, EmailEventCollector::keeping_ids)?;
        }

        to.append(&mut rows);
        let emails = emails.finish(None).into_iter();
        for mut email in emails.filter(|event| event.kind() == Kind::Sent) {
            if email.journey != self.goal.journey {
                if !rivals.may_be_rival(email.time) {
                    continue;
                }
                email.id.clear();
            }
            EMAIL_CHANNEL.clone_into(&mut email.channel);
            Row::Message(&email.encode_to_vec()).write(to);
        }
        Ok(())
    }

    /// Whether a goal signal from before the period may be repeated in it, or may follow an entry
    /// or a split that a late signal caused in another of the customer's records.
    fn may_need_earlier_signals(
        &self,
        earlier: &EarlierHistory<'_>,
        pass: &BatchReader<'_>,
    ) -> bool {
        earlier.may_have_signals(self.repeatable_types, pass)
            || (earlier.may_continue_in_other_record()
                && earlier.may_have_signals(&self.goal.types, pass))
    }

    fn collect(
        &mut self,
        record: &Record<'_>,
        taken: &BucketSnapshot,
        pass: &mut BatchReader<'_>,
        since: Option<Time>,
    ) -> Result<GoalRows, ReadError> {
        let goal = self.goal;
        let mut found = GoalRows::new();
        let mut rows = Vec::new();
        pass.visit_decisions(taken, since, |decision| {
            let outline = DecisionOutline::read(decision)?;
            if outline.is_expiry {
                found = GoalRows::new();
            }
            if !record.owns(self.workspace, &outline) {
                return Ok(());
            }

            self.add_signal(&outline, &mut rows)?;
            if !rows.is_empty() {
                found.rivals.add_signal(outline.occurred);
            }

            let mut has_own_part = false;
            for part in parts(decision) {
                let journey = reporting_journey_of(part)?;
                let is_own = journey == goal.journey;
                has_own_part |= is_own;
                match time_of_success(&outline, part)? {
                    Some(time) if is_own => found.rivals.add_own_action(time),
                    Some(time) => found.rivals.add_other_action(journey, time),
                    None => {}
                }
                if self.add_part(taken.hash, decision, &outline, part, &mut rows)? {
                    found.earliest_start = found.earliest_start.min(outline.occurred);
                }
            }
            if has_own_part || may_bring_executions(decision)? {
                found.emails.add(decision, outline.signal)?;
            }

            if !rows.is_empty() {
                Row::Arrival(outline.at).write(&mut found.rows);
                found.rows.append(&mut rows);
            }
            Ok(())
        })?;
        Ok(found)
    }

    /// Collects all emails that these journeys sent, and possibly some others.
    fn collect_emails(
        &self,
        journeys: &BTreeSet<&str>,
        record: &Record<'_>,
        taken: &BucketSnapshot,
        pass: &mut BatchReader<'_>,
        since: Option<Time>,
    ) -> Result<EmailEventCollector, ReadError> {
        let mut emails = EmailEventCollector::keeping_ids();
        pass.visit_decisions(taken, since, |decision| {
            let outline = DecisionOutline::read(decision)?;
            if outline.is_expiry {
                emails = EmailEventCollector::keeping_ids();
            }

            let mut is_needed = may_bring_executions(decision)?;
            for part in parts(decision) {
                is_needed |= journeys.contains(reporting_journey_of(part)?);
            }
            if is_needed && record.owns(self.workspace, &outline) {
                emails.add(decision, outline.signal)?;
            }
            Ok(())
        })?;
        Ok(emails)
    }

    fn add_signal(
        &mut self,
        outline: &DecisionOutline<'_>,
        to: &mut Vec<u8>,
    ) -> Result<(), Unreadable> {
        let Some(signal) = outline.signal.filter(|_| outline.is_traced) else {
            return Ok(());
        };
        let kind = field(signal, 3)?.text()?;
        if self.goal.types.iter().any(|wanted| wanted == kind) {
            let mut values = Vec::new();
            self.columns.evaluate_signal(signal, &mut values)?;
            let name = self.names.intern(kind);
            Row::Signal { name, time: outline.occurred, values: Values(&values) }.write(to);
        }
        Ok(())
    }

    /// Adds the rows for an encoded `stored::Part`. Returns whether it starts a live execution of
    /// the journey, or counts the customer in one of its splits.
    fn add_part(
        &mut self,
        hash: u64,
        decision: &[u8],
        outline: &DecisionOutline<'_>,
        bytes: &[u8],
        to: &mut Vec<u8>,
    ) -> Result<bool, Unreadable> {
        let part = Part::read(bytes)?;
        if part.journey != self.goal.journey {
            return Ok(false);
        }

        let id = execution_id(self.workspace, hash, &part)?;
        let time = outline.occurred;
        let mut starts_measuring = false;
        for event in fields(bytes) {
            let Some(what) = kind_of(event?)? else { continue };
            match what.number {
                STARTED_FIELD if !is_imported(outline, bytes)? => {
                    let journey = self.names.intern(part.journey);
                    let version = field(what.bytes, 2)?.value as u32;
                    Row::Execution { journey, id, version, time }.write(to);
                    starts_measuring = true;
                }
                ASSIGNED_FIELD if field(what.bytes, 4)?.value != 0 => {
                    let split = self.names.intern(field(what.bytes, 1)?.text()?);
                    let group = self.names.intern(field(what.bytes, 2)?.text()?);
                    let version = field(what.bytes, 3)?.value as u32;
                    Row::Counted { split, group, version, time }.write(to);
                    starts_measuring = true;
                }
                ENDED_FIELD => {
                    let is_merged = to_ending(&decode(what.bytes)?) == Ending::Merged;
                    Row::Ended { id, is_merged }.write(to);
                }
                SETTLED_FIELD if is_other_message_sent(decision, what.bytes)? => {
                    let sent = MessageEvent {
                        kind: Kind::Sent.into(),
                        time: outline.at,
                        id: id.to_string(),
                        ..MessageEvent::default()
                    };
                    Row::Message(&sent.encode_to_vec()).write(to);
                }
                _ => {}
            }
        }
        Ok(starts_measuring)
    }
}

/// The encoded parts of a decision.
fn parts(decision: &[u8]) -> impl Iterator<Item = &[u8]> {
    fields(decision).flatten().filter(|one| one.number == 9).map(|one| one.bytes)
}

/// The journey under which an encoded part's emails are reported.
fn reporting_journey_of(part: &[u8]) -> Result<&str, Unreadable> {
    Ok(reporting_journey(field(part, 1)?.text()?))
}

/// The time of an encoded part's events, if one of them is the success of an action.
fn time_of_success(outline: &DecisionOutline<'_>, part: &[u8]) -> Result<Option<i64>, Unreadable> {
    let mut time = outline.at;
    let mut has_success = false;
    for found in fields(part) {
        let found = found?;
        if found.number == PART_IMPORTED_AT_FIELD {
            time = found.value.cast_signed();
        } else if let Some(what) = kind_of(found)?.filter(|what| what.number == SETTLED_FIELD) {
            has_success |= is_success(what.bytes)?;
        }
    }
    Ok(has_success.then_some(time))
}

/// Whether an encoded `Settled` event is a success.
fn is_success(settled: &[u8]) -> Result<bool, Unreadable> {
    Ok(fields(field(settled, 3)?.bytes).flatten().any(|one| one.number == DONE_FIELD))
}

/// Whether a decision's cause may hold the state of executions, with their pending emails.
fn may_bring_executions(decision: &[u8]) -> Result<bool, Unreadable> {
    let mut cause = fields(field(decision, 7)?.bytes).flatten();
    Ok(cause.any(|one| CAUSES_WITH_EXECUTIONS.contains(&one.number)))
}

/// The latest time at which another of the customer's records may have an email or a signal. A
/// record's own history ends when it is merged into another.
fn shared_history_end(record: &Record<'_>) -> Option<i64> {
    if record.is_merged {
        return Some(i64::MAX);
    }
    record.last_merge_at.map(|at| at.saturating_add(MERGE_CLOCK_MARGIN_MICROS))
}

/// Whether a part of a decision replays imported history.
fn is_imported(outline: &DecisionOutline<'_>, part: &[u8]) -> Result<bool, Unreadable> {
    let signal = outline.signal.unwrap_or_default();
    let is_backdated = fields(part).flatten().any(|one| one.number == PART_IMPORTED_AT_FIELD);
    Ok(is_backdated || field(signal, SIGNAL_HISTORY_FIELD)?.value != 0)
}

/// Whether an encoded `Settled` event is the success of a message that is not among the record's
/// emails: a webhook or call that counted as one, or an account's email to its members.
fn is_other_message_sent(decision: &[u8], settled: &[u8]) -> Result<bool, Unreadable> {
    let action_cause = field(field(decision, 7)?.bytes, 4)?.bytes;
    Ok(is_success(settled)?
        && field(action_cause, 2)?.value == field(settled, 1)?.value
        && ChannelDelivery::read(field(action_cause, 4)?.bytes).is_some())
}
