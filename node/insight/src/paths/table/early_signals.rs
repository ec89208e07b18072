//! Moves the values of a signal that arrived early to the point at which its execution caught up on
//! it. The stages in between would otherwise inherit them, and sums would count them twice.

use sojourn_engine::table::rows::{REPEATED_SIGNAL_COLUMN, Row, SHARED_SIGNAL_COLUMN, Values};
use std::collections::VecDeque;

/// Whether an input's signal also appears earlier among the execution's rows.
pub(super) fn is_repeated_signal(mut values: Values<'_>) -> bool {
    values.next().is_some_and(|(column, _)| column == REPEATED_SIGNAL_COLUMN)
}

/// Rewrites an execution's rows so that each signal appears once, where it was used. Each row keeps
/// its tag.
pub(super) fn move_early_signals_to_point_of_use<'a, T>(
    rows: impl Iterator<Item = (T, Row<'a>)>,
) -> Vec<(T, Row<'a>)> {
    let mut ordered = Vec::new();
    let mut waiting = VecDeque::new();
    for (tag, row) in rows {
        match row {
            Row::Waiting { time, values } => waiting.push_back((time, values)),
            Row::Taken { is_refused } => {
                let (time, values) =
                    waiting.pop_front().filter(|_| !is_refused).unwrap_or_default();
                ordered.push((tag, Row::Input { time, values }));
            }
            Row::Input { time, mut values } if is_repeated_signal(values) => {
                // Drop the marker.
                values.next();
                let variables = take_variable_rows_of_earlier_input(&mut ordered, time, values);
                ordered.push((tag, Row::Input { time, values }));
                ordered.extend(variables);
            }
            row => ordered.push((tag, row)),
        }
    }
    ordered
}

/// Clears the values of a signal's earlier input, and takes the rows of the variables that it set.
/// A variable that has changed since stays in place, so that its last value remains the last.
fn take_variable_rows_of_earlier_input<'a, T>(
    rows: &mut Vec<(T, Row<'a>)>,
    time: i64,
    values: Values<'a>,
) -> Vec<(T, Row<'a>)> {
    let requested =
        |values: Values<'a>| values.filter(|(column, _)| *column < SHARED_SIGNAL_COLUMN);
    let effects = |input: usize| {
        let following = rows[input + 1..].iter().map(|(_, row)| *row);
        following.take_while(|row| !matches!(row, Row::Input { .. }))
    };
    let arrival = (0..rows.len()).rfind(|&index| {
        matches!(rows[index].1, Row::Input { time: then, values: old } if then == time && requested(old).eq(requested(values)))
            && !effects(index).any(|row| matches!(row, Row::Visit { .. }))
    });
    let Some(arrival) = arrival else { return Vec::new() };

    let end = arrival + 1 + effects(arrival).count();
    let changed_since =
        Vec::from_iter(rows[end..].iter().filter_map(|(_, row)| variable_column(*row)));
    rows[arrival].1 = Row::Input { time, values: Values::default() };
    rows.extract_if(arrival + 1..end, |(_, row)| {
        variable_column(*row).is_some_and(|column| !changed_since.contains(&column))
    })
    .collect()
}

/// The column of the variable that a row sets.
fn variable_column(row: Row<'_>) -> Option<usize> {
    match row {
        Row::Variable(mut values) => values.next().map(|(column, _)| column),
        Row::Repeated(column) | Row::Cleared(column) => Some(column as usize),
        _ => None,
    }
}
