//! Builds the event table's execution rows from the events in a customer's decisions.

use super::columns::Columns;
use super::rows::{
    AFTER_SPLIT_COLUMN, ENDING_COLUMN, ENDINGS, REPEATED_SIGNAL_COLUMN, Row, Rows,
    SHARED_SIGNAL_COLUMN, Values, put_value,
};
use super::state::{decode, put_named_value};
use crate::convert::Unreadable;
use crate::convert::value::identifier_from_proto;
use crate::shard::decision::outline::{DecisionOutline, Part};
use crate::shard::queries::read_stages::{detail_label, end_label};
use crate::shard::queries::remembered::NameInterner;
use crate::wire::{Field, field, fields};
use sojourn_journey::data::identifier::{ExecutionId, slot_hash};
use sojourn_journey::data::time::Time;
use sojourn_journey::executions::notes::NoteKey;
use sojourn_journey::executions::split::{CONVERTED_OUTCOME, NEUTRAL_OUTCOME, measurement_start};
use sojourn_journey::linking::MERGED_OUTCOME;
use sojourn_paths::Ending;
use sojourn_proto::stored::{self, event_moves::What};
use sojourn_proto::v1::{self, CauseKind};
use std::collections::HashMap;
use std::ops::Range;
use xxhash_rust::xxh3::xxh3_64_with_seed;

// Protobuf field numbers of the event kinds in `v1::Event`.
pub(super) const STARTED_FIELD: u32 = 10;
const FACT_FIELD: u32 = 11;
const VARIABLE_FIELD: u32 = 12;
const MOVED_FIELD: u32 = 16;
const SIGNAL_WAITS_FIELD: u32 = 29;
const SIGNAL_TAKEN_FIELD: u32 = 30;
pub(super) const ENDED_FIELD: u32 = 32;
const REFUSED_FIELD: u32 = 33;
const CAUGHT_UP_FIELD: u32 = 51;
pub(super) const ASSIGNED_FIELD: u32 = 130;
/// Field numbers of the remaining events that reports use. These are rare, so they are fully
/// decoded as `stored::EventMoves`.
const FULLY_DECODED_EVENTS: [u32; 7] = [21, 23, 24, 25, 26, ENDED_FIELD, 120];
/// Field numbers of `Kept`, `Seen`, `Unmatched` and `Acted`. Any of these events proves that the
/// decision's signal reached the execution.
const SIGNAL_CAUSED_EVENTS: [u32; 4] = [13, 14, 22, 38];

/// Collects the executions of one customer at a time, reusing its buffers.
#[derive(Default)]
pub(super) struct ExecutionRowCollector {
    /// The executions, in the order in which they started.
    all: Vec<Execution>,
    /// Each execution's index in `all`, keyed by its hash of journey and instance, and its run
    /// number.
    indexes: HashMap<(u64, u32), usize>,
    /// The rows for the current input's effects, which are written after the input's own row.
    variables: Vec<u8>,
    moves: Vec<u8>,
    /// For each experiment that the customer has joined, the time of joining and the text to put in
    /// the [`AFTER_SPLIT_COLUMN`] column.
    splits: Vec<(i64, String)>,
}

struct Execution {
    rows: Vec<u8>,
    /// The offset of the last input's row, if that input only supplied column values.
    idle_input: Option<usize>,
    /// The ranges of `rows` that are left out, because the next input overwrites all their values.
    overwritten: Vec<Range<usize>>,
    ending: Ending,
}

/// An encoded decision, with the column values of its signal.
pub(super) struct EncodedDecision<'a> {
    pub workspace: &'a str,
    pub hash: u64,
    pub bytes: &'a [u8],
    pub outline: &'a DecisionOutline<'a>,
    pub values: Values<'a>,
}

impl EncodedDecision<'_> {
    /// Whether `part` is the decision's first part for `journey`. The instance that a signal is
    /// addressed to comes before those that only see its change to the customer.
    fn is_first_journey_part(&self, part: &[u8], journey: &str) -> bool {
        let first = fields(self.bytes)
            .flatten()
            .filter(|one| one.number == 9)
            .find(|one| field(one.bytes, 1).is_ok_and(|name| name.bytes == journey.as_bytes()));
        first.is_some_and(|first| std::ptr::eq(first.bytes, part))
    }
}

impl Execution {
    /// Adds an input that only supplies column values. It replaces the previous such input if it
    /// overwrites all of its values, so that an execution that receives many signals stays small.
    fn add_values_only_input(&mut self, time: i64, values: Values<'_>) {
        let is_overwritten = |start: &usize| match Rows(&self.rows[*start..]).next() {
            Some(Row::Input { time: then, values: mut old }) => {
                then <= time && old.all(|(column, _)| { values }.any(|(other, _)| other == column))
            }
            _ => false,
        };
        let end = self.rows.len();
        if let Some(start) = self.idle_input.filter(is_overwritten) {
            match self.overwritten.last_mut() {
                Some(previous) if previous.end == start => previous.end = end,
                _ => self.overwritten.push(start..end),
            }
        }
        self.idle_input = Some(end);
        Row::Input { time, values }.write(&mut self.rows);
    }
}

impl ExecutionRowCollector {
    pub fn clear(&mut self) {
        self.all.clear();
        self.indexes.clear();
        self.splits.clear();
    }

    pub fn write(&self, to: &mut Vec<u8>) {
        let mut value = Vec::new();
        for one in &self.all {
            let mut start = 0;
            for skipped in &one.overwritten {
                to.extend_from_slice(&one.rows[start..skipped.start]);
                start = skipped.end;
            }
            to.extend_from_slice(&one.rows[start..]);
            value.clear();
            for (text, _) in ENDINGS.iter().filter(|(_, ending)| *ending == one.ending) {
                put_value(&mut value, ENDING_COLUMN, text);
            }
            Row::Variable(Values(&value)).write(to);
        }
    }

    /// Sets [`AFTER_SPLIT_COLUMN`] on a signal that arrived after the customer joined an
    /// experiment, but whose timestamp is no later, for example because it was truncated to whole
    /// seconds.
    pub fn mark_splits(&self, time: i64, values: &mut Vec<u8>) {
        for (split, name) in &self.splits {
            if (measurement_start(Time(*split)).0..=*split).contains(&time) {
                put_value(values, AFTER_SPLIT_COLUMN, name);
            }
        }
    }

    /// Whether an encoded decision affects an execution that has rows already, or may have some
    /// under the record that a merge moved it from.
    pub fn is_continued_by(&self, decision: &[u8]) -> Result<bool, Unreadable> {
        for encoded in fields(decision).flatten().filter(|field| field.number == 9) {
            let part = Part::read(encoded.bytes)?;
            let slot = slot_hash(part.journey, part.instance);
            if part.origin.is_some() || self.indexes.contains_key(&(slot, part.run)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Adds the rows for one execution's events in one decision. `bytes` is an encoded
    /// `stored::Part`.
    pub fn add(
        &mut self,
        decided: &EncodedDecision<'_>,
        bytes: &[u8],
        columns: &mut Columns<'_>,
        names: &mut NameInterner,
    ) -> Result<(), Unreadable> {
        let part = Part::read(bytes)?;
        let slot = slot_hash(part.journey, part.instance);
        let mut index = self.indexes.get(&(slot, part.run)).copied();
        if index.is_none() && part.origin.is_some() {
            index = Some(self.start(decided, &part, 0, names)?);
        }

        let mut time = decided.outline.occurred;
        let mut early_values;
        let mut current = Row::Input { time, values: decided.values };
        // Work out whether the signal was addressed to this execution. A signal that changes the
        // customer also re-evaluates their other instances, which must not get its column values.
        let mut has_reached = part.instance.is_none() || !decided.outline.changes_customer;
        // A variable change or an exit is inconclusive: the change to the customer alone can cause
        // one.
        let mut may_have_reached = false;
        let mut waiting = Vec::new();
        let mut ends = None;
        let is_addressed = |has_reached: bool, may_have_reached: bool| {
            has_reached || may_have_reached && decided.is_first_journey_part(bytes, part.journey)
        };

        for event in fields(bytes) {
            let event = event?;
            let Some(what) = kind_of(event)? else {
                continue;
            };
            match what.number {
                STARTED_FIELD => {
                    let version = field(what.bytes, 2)?.value as u32;
                    index = Some(self.start(decided, &part, version, names)?);
                    self.add_visit(names.intern(field(what.bytes, 6)?.text()?), time, true);
                    has_reached = true;
                }
                MOVED_FIELD => {
                    let has_signal =
                        decided.outline.signal.is_some() || is_released_signal(current);
                    has_reached |= self.add_move(what.bytes, time, has_signal, names)?;
                }
                FACT_FIELD => has_reached |= self.add_fact(what.bytes, columns)?,
                VARIABLE_FIELD => {
                    may_have_reached = true;
                    self.add_variable(what.bytes, columns)?;
                }
                REFUSED_FIELD if is_released_signal(current) => {
                    current = Row::Taken { is_refused: true }
                }
                REFUSED_FIELD => current = input_without_values(time),
                CAUGHT_UP_FIELD => {
                    if !is_addressed(has_reached, may_have_reached) && !is_released_signal(current)
                    {
                        current = input_without_values(time);
                    }
                    self.flush(index, current, &mut waiting);
                    // Reports move the early signal to this point, so it may no longer overwrite
                    // the inputs that arrived before it.
                    if let Some(index) = index {
                        self.all[index].overwritten.clear();
                    }

                    (time, early_values) = read_early_signal(what.bytes, &part, columns)?;
                    current = Row::Input { time, values: Values(&early_values) };
                    has_reached = true;
                }
                SIGNAL_WAITS_FIELD => {
                    current = input_without_values(time);
                    let mut values = Vec::new();
                    columns.evaluate_signal(what.bytes, &mut values)?;
                    for (column, text) in
                        decided.values.filter(|(column, _)| *column == SHARED_SIGNAL_COLUMN)
                    {
                        put_value(&mut values, column, text);
                    }
                    let values = Values(&values);
                    Row::Waiting { time, values }.write(&mut waiting);
                }
                SIGNAL_TAKEN_FIELD => {
                    self.flush(index, current, &mut waiting);
                    current = Row::Taken { is_refused: false };
                }
                ASSIGNED_FIELD => self.add_assignment(part.journey, what.bytes, time, names)?,
                number if FULLY_DECODED_EVENTS.contains(&number) => {
                    if number == ENDED_FIELD {
                        ends = Some(to_ending(&decode(what.bytes)?));
                    }
                    may_have_reached |= number == ENDED_FIELD
                        && field(what.bytes, 1)?.value == v1::Status::Exited as u64;
                    self.add_fully_decoded_event(event.bytes, time, names)?;
                }
                number => has_reached |= SIGNAL_CAUSED_EVENTS.contains(&number),
            }
        }

        let has_reached = is_addressed(has_reached, may_have_reached);
        let had_ended = index.is_some_and(|index| self.all[index].ending != Ending::InProgress);
        if (had_ended || !has_reached) && !is_released_signal(current) {
            current = input_without_values(time);
        }

        if part.has_events {
            self.flush(index, current, &mut waiting);
        }
        if let Some((index, ending)) = index.zip(ends) {
            self.all[index].ending = ending;
        }
        Ok(())
    }

    fn add_visit(&mut self, name: u32, time: i64, is_caused: bool) {
        Row::Visit { name, time, is_caused }.write(&mut self.moves);
    }

    /// Adds the rows for a move, and returns whether a signal triggered it.
    fn add_move(
        &mut self,
        event: &[u8],
        time: i64,
        has_signal: bool,
        names: &mut NameInterner,
    ) -> Result<bool, Unreadable> {
        let cause = field(field(event, 4)?.bytes, 1)?.value as i32;
        let cause = CauseKind::try_from(cause).unwrap_or_default();
        if cause == CauseKind::Override {
            let name = names.intern("(moved by hand)");
            Row::Detail { name, time }.write(&mut self.moves);
        }
        let is_timer = matches!(cause, CauseKind::Timer | CauseKind::Deadline);
        self.add_visit(names.intern(field(event, 2)?.text()?), time, !(has_signal && is_timer));
        Ok(cause == CauseKind::Signal)
    }

    /// Handles a `Fact` event, and returns whether it came from a signal rather than from a
    /// trigger's bookkeeping. A signal that sets a variable to its current value records only such
    /// a fact, which becomes a [`Row::Repeated`].
    fn add_fact(&mut self, event: &[u8], columns: &Columns<'_>) -> Result<bool, Unreadable> {
        let name = match NoteKey::from_path(field(event, 1)?.text()?) {
            Some(NoteKey::Since(name)) => name,
            other => return Ok(other.is_none()),
        };
        for (column, _) in columns.variables.iter().filter(|(_, other)| *other == name) {
            Row::Repeated(*column as u32).write(&mut self.variables);
        }
        Ok(true)
    }

    fn add_variable(&mut self, event: &[u8], columns: &Columns<'_>) -> Result<(), Unreadable> {
        for column in &columns.variables {
            if field(event, 1)?.bytes == column.1.as_bytes() {
                let mut value = Vec::new();
                put_named_value(event, &[*column], &mut value)?;
                let row = if value.is_empty() {
                    Row::Cleared(column.0 as u32)
                } else {
                    Row::Variable(Values(&value))
                };
                row.write(&mut self.variables);
            }
        }
        Ok(())
    }

    fn start(
        &mut self,
        decided: &EncodedDecision<'_>,
        part: &Part<'_>,
        version: u32,
        names: &mut NameInterner,
    ) -> Result<usize, Unreadable> {
        let id = execution_id(decided.workspace, decided.hash, part)?;
        let header = Row::Execution {
            journey: names.intern(part.journey),
            id,
            version,
            time: decided.outline.at,
        };
        let mut rows = Vec::with_capacity(128);
        header.write(&mut rows);

        self.indexes.insert((id.slot, part.run), self.all.len());
        self.all.push(Execution {
            rows,
            idle_input: None,
            overwritten: Vec::new(),
            ending: Ending::InProgress,
        });
        Ok(self.all.len() - 1)
    }

    /// Writes the rows of an input and its effects. They are dropped if the execution is unknown,
    /// as when its start has expired.
    fn flush(&mut self, index: Option<usize>, input: Row<'_>, waiting: &mut Vec<u8>) {
        if let Some(execution) = index.map(|index| &mut self.all[index]) {
            let is_idle = self.variables.is_empty() && self.moves.is_empty() && waiting.is_empty();
            match input {
                Row::Input { values, .. } if is_idle && values.0.is_empty() => {}
                Row::Input { time, values } if is_idle => {
                    execution.add_values_only_input(time, values)
                }
                _ => {
                    execution.idle_input = None;
                    execution.rows.append(waiting);
                    input.write(&mut execution.rows);
                    execution.rows.extend_from_slice(&self.variables);
                    execution.rows.extend_from_slice(&self.moves);
                }
            }
        }
        self.variables.clear();
        self.moves.clear();
    }

    /// Adds a row if a split counted the customer in its experiment. The group is read from
    /// history, because the customer's record keeps only the latest assignment.
    fn add_assignment(
        &mut self,
        journey: &str,
        event: &[u8],
        time: i64,
        names: &mut NameInterner,
    ) -> Result<(), Unreadable> {
        if field(event, 4)?.value != 0 {
            self.splits.push((time, format!("{journey} {}", field(event, 1)?.text()?)));
            let row = Row::Counted {
                split: names.intern(field(event, 1)?.text()?),
                group: names.intern(field(event, 2)?.text()?),
                version: field(event, 3)?.value as u32,
                time,
            };
            row.write(&mut self.moves);
        }
        Ok(())
    }

    fn add_fully_decoded_event(
        &mut self,
        event: &[u8],
        time: i64,
        names: &mut NameInterner,
    ) -> Result<(), Unreadable> {
        let Some(what) = decode::<stored::EventMoves>(event)?.what else {
            return Ok(());
        };
        if let Some(name) = detail_label(&what) {
            let name = names.intern(name);
            Row::Detail { name, time }.write(&mut self.moves);
        }
        match what {
            What::Ended(ended) => {
                if let Some(name) = end_label(&ended) {
                    self.add_visit(names.intern(&name), time, true);
                }
            }
            What::Migrated(migrated) => self.add_migration(&migrated, names),
            _ => {}
        }
        Ok(())
    }

    fn add_migration(&mut self, migrated: &v1::event::Migrated, names: &mut NameInterner) {
        let current = (&migrated.from_stage, &migrated.stage);
        if current.0 != current.1 {
            Row::Continued(names.intern(current.1)).write(&mut self.moves);
        }
        let mapped = migrated.stages.iter().chain([current]);
        for (from, to) in mapped.filter(|(from, to)| from != to) {
            let row = Row::Mapped {
                version: migrated.from_version,
                from: names.intern(from),
                to: names.intern(to),
            };
            row.write(&mut self.moves);
        }
    }
}

/// The ID of a part's execution, which a merge does not change. `hash` is that of its record.
pub(super) fn execution_id(
    workspace: &str,
    hash: u64,
    part: &Part<'_>,
) -> Result<ExecutionId, Unreadable> {
    let (customer, run) = match part.origin {
        None => (hash, part.run),
        Some(origin) => {
            let origin: stored::Origin = decode(origin)?;
            let key = identifier_from_proto(origin.key.unwrap_or_default());
            (crate::record_id::hash_of(workspace, &key), origin.run)
        }
    };
    Ok(ExecutionId { customer, slot: slot_hash(part.journey, part.instance), run })
}

/// Sets [`SHARED_SIGNAL_COLUMN`] for an encoded `v1::Signal`.
pub(super) fn mark_shared_signal(
    signal: &[u8],
    arrived: i64,
    values: &mut Vec<u8>,
) -> Result<(), Unreadable> {
    let source = xxh3_64_with_seed(field(signal, 2)?.bytes, arrived.cast_unsigned());
    let id = xxh3_64_with_seed(field(signal, 1)?.bytes, source);
    put_value(values, SHARED_SIGNAL_COLUMN, &format!("{id:x}"));
    Ok(())
}

/// Returns the event time and the column values of the signal in an encoded `CaughtUp` event.
fn read_early_signal(
    event: &[u8],
    part: &Part<'_>,
    columns: &mut Columns<'_>,
) -> Result<(i64, Vec<u8>), Unreadable> {
    let early: v1::event::CaughtUp = decode(event)?;
    let stated = early.signal.and_then(|signal| signal.time);
    let time = stated.map_or(early.arrived, |time| time.min(early.arrived));

    let signal = field(event, 1)?.bytes;
    let mut values = Vec::new();
    if early.repeated {
        put_value(&mut values, REPEATED_SIGNAL_COLUMN, "true");
    }
    columns.evaluate_signal(signal, &mut values)?;
    // Other instances may catch up on the same signal in other decisions.
    if part.instance.is_some() {
        mark_shared_signal(signal, early.arrived, &mut values)?;
    }
    Ok((time, values))
}

fn input_without_values(time: i64) -> Row<'static> {
    Row::Input { time, values: Values::default() }
}

pub(super) fn to_ending(ended: &v1::event::Ended) -> Ending {
    match ended.outcome.as_deref() {
        Some(CONVERTED_OUTCOME) => Ending::Converted,
        Some(NEUTRAL_OUTCOME) => Ending::Neutral,
        Some(MERGED_OUTCOME) if ended.status() == v1::Status::Stopped => Ending::Merged,
        _ => Ending::DroppedOff,
    }
}

fn is_released_signal(input: Row<'_>) -> bool {
    matches!(input, Row::Taken { .. })
}

/// If `event` is an event field of a `stored::Part`, returns the field that is set in its `what`
/// oneof.
pub(super) fn kind_of(event: Field<'_>) -> Result<Option<Field<'_>>, Unreadable> {
    if event.number != 5 {
        return Ok(None);
    }
    let mut all = fields(event.bytes);
    all.find(|field| !matches!(field, Ok(field) if field.number < STARTED_FIELD)).transpose()
}
