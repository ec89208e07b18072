//! Builds the log that has a case for each execution of a journey.

use super::customers::{CustomerRecord, Customers};
use super::early_signals::{is_repeated_signal, move_early_signals_to_point_of_use};
use super::records::Records;
use super::source::StageSource;
use super::writer::LogWriter;
use sojourn_engine::table::rows::{ENDING_COLUMN, ENDINGS, Row, Rows, Values};
use sojourn_journey::data::identifier::ExecutionId;
use sojourn_paths::{Ending, Step};
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

/// The new name of each renamed stage, as indexes among the table's names.
pub(super) type StageRenames = BTreeMap<usize, usize>;

/// Finds the stages that migrations have renamed: the old name is gone from the live version, and
/// the new one didn't exist next to it. Executions that were moved into an existing stage keep
/// their earlier visits as they were.
pub(super) fn find_renamed_stages(records: &Records, source: &StageSource) -> StageRenames {
    let has = |version: u32, name: usize| {
        let stages = source.names.get(&version);
        stages.is_some_and(|stages| stages.contains(&records.names[name]))
    };
    let mut targets: BTreeMap<usize, BTreeSet<usize>> = BTreeMap::new();
    for mapping in records.mappings.keys() {
        if records.names[mapping.journey] == source.journey
            && !has(source.live, mapping.from)
            && !has(mapping.version, mapping.to)
        {
            targets.entry(mapping.from).or_default().insert(mapping.to);
        }
    }

    // A stage may have been renamed several times, and different executions may have taken
    // different steps.
    let resolve = |from: usize| {
        let mut pending = vec![from];
        let mut seen = BTreeSet::new();
        let mut ends = Vec::new();
        while let Some(name) = pending.pop() {
            if seen.insert(name) {
                match targets.get(&name) {
                    Some(next) => pending.extend(next),
                    None => ends.push(name),
                }
            }
        }
        (ends.len() == 1).then(|| (from, ends[0]))
    };
    targets.keys().copied().filter_map(resolve).collect()
}

/// The part of an execution that ran on one record.
#[derive(Clone, Copy)]
struct ExecutionFragment<'a> {
    member: CustomerRecord<'a>,
    id: ExecutionId,
    /// 0 for a continuation.
    version: u32,
    time: i64,
    /// These continue with the record's next execution.
    rows: Rows<'a>,
}

impl<'a> ExecutionFragment<'a> {
    fn rows(&self) -> impl Iterator<Item = Row<'a>> + use<'a> {
        self.rows.take_while(|row| !matches!(row, Row::Execution { .. }))
    }

    fn first_visit(&self) -> Option<i64> {
        self.rows().find_map(|row| match row {
            Row::Visit { time, .. } => Some(time),
            _ => None,
        })
    }
}

fn execution_fragments(
    member: CustomerRecord<'_>,
    of: usize,
) -> impl Iterator<Item = ExecutionFragment<'_>> {
    let mut rows = member.rows();
    std::iter::from_fn(move || {
        loop {
            if let Row::Execution { journey, id, version, time } = rows.next()?
                && member.name_index(journey) == of
            {
                return Some(ExecutionFragment { member, id, version, time, rows });
            }
        }
    })
}

/// Adds a case for each execution.
pub(super) fn write_execution_cases(
    writer: &mut LogWriter<'_>,
    customers: &Customers<'_>,
    source: &StageSource,
    renames: &StageRenames,
) {
    let Some(journey) = writer.names.iter().position(|name| *name == source.journey) else {
        return;
    };
    for (from, to) in renames {
        writer.rename(*from, *to);
    }

    let members = || customers.iter().flat_map(|customer| customer.records());
    let all = || members().flat_map(|member| execution_fragments(member, journey));
    // The pieces of the executions that moved to another record in a merge, in order.
    let mut adopted: HashMap<ExecutionId, Vec<ExecutionFragment<'_>>> = HashMap::new();
    for piece in all().filter(|piece| piece.version == 0) {
        adopted.entry(piece.id).or_default().push(piece);
    }
    if !adopted.is_empty() {
        for piece in all().filter(|piece| piece.version != 0) {
            adopted.entry(piece.id).and_modify(|all| all.push(piece));
        }
        for pieces in adopted.values_mut() {
            pieces.sort_by_key(|piece| (piece.version == 0, piece.time));
        }
    }

    let mut executions: Vec<ExecutionFragment<'_>> = Vec::new();
    for customer in customers.iter() {
        executions.clear();
        for piece in customer.records().flat_map(|member| execution_fragments(member, journey)) {
            match adopted.get(&piece.id).map(Vec::as_slice) {
                None => executions.push(piece),
                // It belongs to the customer who has its last piece, even after an unlink. Its
                // start may have expired.
                Some([first, .., last])
                    if first.version != 0 && std::ptr::eq(last.rows.0, piece.rows.0) =>
                {
                    executions.push(*first);
                }
                Some(_) => {}
            }
        }
        if customer.records().len() > 1 {
            executions.sort_by_key(ExecutionFragment::first_visit);
        }

        for (path, first) in (1..).zip(&executions) {
            if [0, first.version].contains(&source.version) {
                let pieces =
                    adopted.get(&first.id).map_or(std::slice::from_ref(first), Vec::as_slice);
                write_visits(writer, pieces, source.details);
                writer.finish_case(customer, path, first.version);
            }
        }
    }
}

/// The ending that a `Variable` row states, if any.
pub(super) fn decode_ending(mut values: Values<'_>) -> Ending {
    let value = values.next();
    let found = ENDINGS.iter().find(|(text, _)| value == Some((ENDING_COLUMN, *text)));
    found.map_or(Ending::Unknown, |(_, ending)| *ending)
}

/// Writes the events of one execution.
fn write_visits(writer: &mut LogWriter<'_>, pieces: &[ExecutionFragment<'_>], with_details: bool) {
    let rows = || pieces.iter().flat_map(|piece| piece.rows().map(move |row| (piece, row)));

    // Few executions have caught up, so assume that this one has not, and start again if it has.
    let mut has_caught_up = false;
    let in_order = rows().take_while(|(_, row)| {
        has_caught_up = matches!(row, Row::Input { values, .. } if is_repeated_signal(*values));
        !has_caught_up
    });
    write_rows(writer, in_order, with_details);
    if has_caught_up {
        write_rows(writer, move_early_signals_to_point_of_use(rows()).into_iter(), with_details);
    }
}

/// Starts a case, and fills it from an execution's rows.
fn write_rows<'p, 'a: 'p>(
    writer: &mut LogWriter<'_>,
    rows: impl Iterator<Item = (&'p ExecutionFragment<'a>, Row<'a>)>,
    with_details: bool,
) {
    writer.start_case();
    let mut waiting: VecDeque<(i64, Values<'_>)> = VecDeque::new();
    // Details come after all visits of their time.
    let mut details: VecDeque<Step> = VecDeque::new();
    // The time of the last visit, and its index among the events.
    let mut latest = i64::MIN;
    let mut current = None;

    for (piece, row) in rows {
        let step = |writer: &mut LogWriter<'_>, name, time| {
            let activity = writer.activity(piece.member.name_index(name))?;
            Some(Step { activity, time, start: time })
        };
        match row {
            Row::Input { time, values } => writer.start_signal(time, values),
            Row::Waiting { time, values } => waiting.push_back((time, values)),
            Row::Taken { is_refused } => {
                let (time, values) =
                    waiting.pop_front().filter(|_| !is_refused).unwrap_or_default();
                writer.start_signal(time, values);
            }
            Row::Variable(values) => {
                writer.set_signal_values(values);
                writer.ending = writer.ending.max(decode_ending(values));
            }
            Row::Repeated(column) => writer
                .column(column as usize)
                .into_iter()
                .for_each(|c| writer.rows.repeat_previous_value(c)),
            Row::Cleared(column) => {
                writer.column(column as usize).into_iter().for_each(|c| writer.rows.clear(c))
            }
            Row::Visit { name, time, is_caused } => {
                // Stages keep the order in which they were entered, even if a late signal
                // caused a move.
                latest = latest.max(time);
                let Some(step) = step(writer, name, latest) else {
                    continue;
                };
                while let Some(detail) = details.pop_front_if(|detail| detail.time < latest) {
                    writer.rows.add_without_values(detail);
                }
                current = Some(writer.rows.steps_mut().len());
                if is_caused { writer.rows.add(step) } else { writer.rows.add_without_values(step) }
            }
            Row::Detail { name, time } if with_details => {
                let earliest = details.back().map_or(latest, |last| last.time);
                details.extend(step(writer, name, time.max(earliest)));
            }
            Row::Continued(name) => {
                if let Some(step) = step(writer, name, latest)
                    && let Some(at) = current
                {
                    writer.rows.steps_mut()[at].activity = step.activity;
                }
            }
            _ => {}
        }
    }

    writer.rows.end_signal();
    details.into_iter().for_each(|detail| writer.rows.add_without_values(detail));
}
