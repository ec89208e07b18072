//! Collects the rows from which a journey's experiments are computed: its live executions, its
//! splits and the goal's signals. They are in the order of history, and a [`Row::Arrival`] precedes
//! those of each decision.

use super::columns::Columns;
use super::earlier::EarlierHistory;
use super::executions::{
    ASSIGNED_FIELD, ENDED_FIELD, STARTED_FIELD, execution_id, kind_of, to_ending,
};
use super::rows::{Row, Values};
use super::state::{Record, decode};
use crate::convert::Unreadable;
use crate::shard::decision::outline::{DecisionOutline, Part};
use crate::shard::queries::read::ReadError;
use crate::shard::queries::read_pages::{BatchReader, BucketSnapshot};
use crate::shard::queries::remembered::NameInterner;
use crate::wire::{field, fields};
use sojourn_journey::data::time::Time;
use sojourn_paths::Ending;
use sojourn_proto::v1;

// Protobuf field numbers of `v1::Signal` and `stored::Part`.
const SIGNAL_HISTORY_FIELD: u32 = 10;
const PART_IMPORTED_AT_FIELD: u32 = 7;

/// Reads the goal rows of one record.
pub(super) struct GoalRowReader<'r, 'a> {
    pub goal: &'r v1::TableGoal,
    pub repeatable_types: &'r [String],
    pub workspace: &'r str,
    pub columns: &'r mut Columns<'a>,
    pub names: &'r mut NameInterner,
}

/// The rows that are collected while reading a record's history.
struct GoalRows {
    rows: Vec<u8>,
    /// The earliest event time at which one of the executions started, or was counted by a split.
    earliest_start: i64,
}

impl GoalRows {
    fn new() -> GoalRows {
        GoalRows { rows: Vec::new(), earliest_start: i64::MAX }
    }
}

impl GoalRowReader<'_, '_> {
    /// Appends the record's rows. The history before `since` is read only if it has a goal signal
    /// that may matter, or a late signal has dated an entry or a split in it.
    pub fn read(
        &mut self,
        record: &Record<'_>,
        taken: &BucketSnapshot,
        pass: &mut BatchReader<'_>,
        since: Option<Time>,
        to: &mut Vec<u8>,
    ) -> Result<(), ReadError> {
        let workspace = self.workspace;
        let since = since.filter(|&since| {
            !self
                .may_need_earlier_signals(&EarlierHistory { workspace, record, taken, since }, pass)
        });

        let mut found = self.collect(record, taken, pass, since)?;
        if since.is_some_and(|since| found.earliest_start < since.0) {
            found = self.collect(record, taken, pass, None)?;
        }
        to.append(&mut found.rows);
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
            for part in parts(decision) {
                if self.add_part(taken.hash, &outline, part, &mut rows)? {
                    found.earliest_start = found.earliest_start.min(outline.occurred);
                }
            }

            if !rows.is_empty() {
                Row::Arrival(outline.at).write(&mut found.rows);
                found.rows.append(&mut rows);
            }
            Ok(())
        })?;
        Ok(found)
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

/// Whether a part of a decision replays imported history.
fn is_imported(outline: &DecisionOutline<'_>, part: &[u8]) -> Result<bool, Unreadable> {
    let signal = outline.signal.unwrap_or_default();
    let is_backdated = fields(part).flatten().any(|one| one.number == PART_IMPORTED_AT_FIELD);
    Ok(is_backdated || field(signal, SIGNAL_HISTORY_FIELD)?.value != 0)
}
