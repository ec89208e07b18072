//! Converts a customer's goal runs to and from columns.

use super::columns::{Tables, TimeCursor, add_distinct, read_if, sum_flags};
use sojourn_journey::customers::results::{RunOutcome, RunRecord};
use sojourn_journey::data::identifier::{ExecutionId, slot_hash};
use sojourn_journey::data::time::Time;
use sojourn_journey::reports::goal::{GoalRun, Occurrence};
use sojourn_proto::stored::{GoalRunColumns, goal_run_columns::Kind};

// The flags of a row, which fit in one byte.
/// The three lowest bits are the outcome.
const OUTCOME_BITS: u32 = 0b111;
const OPEN: u32 = 0;
const CLOSED: u32 = 1;
const BEFORE_MESSAGE: u32 = 2;
const REACHED: u32 = 3;
const UNCOUNTED: u32 = 4;
const HAS_INSTANCE: u32 = 1 << 3;
const HAS_MESSAGE: u32 = 1 << 4;
const HAS_ENDED: u32 = 1 << 5;
const IS_MERGED: u32 = 1 << 6;

/// The end of a period that has none, and of a run that is active.
const NEVER: i64 = i64::MAX;

pub(super) fn to_columns(records: &[RunRecord], tables: &mut Tables) -> GoalRunColumns {
    let mut columns = GoalRunColumns::default();
    let mut entered = TimeCursor::default();
    for record in records {
        let run = &record.run;
        let (outcome, until, reached_at) = match record.outcome {
            RunOutcome::Open { until } => (OPEN, Some(until).filter(|end| end.0 != NEVER), None),
            RunOutcome::Closed => (CLOSED, None, None),
            RunOutcome::BeforeMessage => (BEFORE_MESSAGE, None, None),
            RunOutcome::Reached { at } => (REACHED, None, Some(at)),
            RunOutcome::Uncounted => (UNCOUNTED, None, None),
        };
        let ended_at = Some(Time(run.ended_at)).filter(|time| time.0 != NEVER);
        let flags = sum_flags(&[
            (HAS_INSTANCE, run.instance.is_some()),
            (HAS_MESSAGE, run.first_message.is_some()),
            (HAS_ENDED, ended_at.is_some()),
            (IS_MERGED, run.is_merged),
        ]);
        let kind = Kind {
            journey: tables.add_name(&record.journey),
            version: record.version,
            customer: tables.add_hash(record.execution.customer),
            period: until.map(|until| until.0.wrapping_sub(run.entry.time.0)),
        };

        columns.kind_indexes.push(add_distinct(&mut columns.kinds, kind));
        columns.flags.push(outcome | flags);
        columns.numbers.push(record.execution.run);
        columns.instances.extend(run.instance);
        columns.entered_at.push(entered.write(run.entry.time));

        let first_message = run.first_message.map(|sent| sent.time);
        let times = [Some(Time(run.entry.arrival)), first_message, ended_at, reached_at];
        let mut cursor = TimeCursor(run.entry.time.0);
        columns.times.extend(times.into_iter().flatten().map(|time| cursor.write(time)));
    }
    columns
}

/// Returns `None` if a column is too short.
pub(super) fn from_columns(columns: GoalRunColumns, tables: &Tables) -> Option<Vec<RunRecord>> {
    let mut instances = columns.instances.into_iter();
    let mut times = columns.times.into_iter();
    let mut entered = TimeCursor::default();
    let mut records = Vec::with_capacity(columns.flags.len());
    for (row, flags) in columns.flags.into_iter().enumerate() {
        let has = |flag: u32| flags & flag != 0;
        let kind = columns.kinds.get(*columns.kind_indexes.get(row)? as usize)?;
        let journey = tables.name(kind.journey)?;
        let instance = read_if(has(HAS_INSTANCE), || instances.next())?;
        let execution = ExecutionId {
            customer: tables.hash(kind.customer)?,
            slot: instance.unwrap_or_else(|| slot_hash(&journey, None)),
            run: *columns.numbers.get(row)?,
        };

        let time = entered.read(*columns.entered_at.get(row)?);
        let mut cursor = TimeCursor(time.0);
        let mut next_time = || Some(cursor.read(times.next()?));
        let entry = Occurrence { time, arrival: next_time()?.0 };
        let first_message = read_if(has(HAS_MESSAGE), &mut next_time)?;
        let ended_at = read_if(has(HAS_ENDED), &mut next_time)?;
        let run = GoalRun {
            instance,
            entry,
            first_message: first_message.map(|time| Occurrence { time, arrival: time.0 }),
            ended_at: ended_at.map_or(NEVER, |time| time.0),
            is_merged: has(IS_MERGED),
        };

        let until = Time(kind.period.map_or(NEVER, |period| time.0.wrapping_add(period)));
        let outcome = match flags & OUTCOME_BITS {
            OPEN => RunOutcome::Open { until },
            CLOSED => RunOutcome::Closed,
            BEFORE_MESSAGE => RunOutcome::BeforeMessage,
            REACHED => RunOutcome::Reached { at: next_time()? },
            UNCOUNTED => RunOutcome::Uncounted,
            _ => return None,
        };
        records.push(RunRecord { execution, journey, version: kind.version, run, outcome });
    }
    Some(records)
}
