//! Warns of rows that seem to have been edited since an earlier import, and so count twice.

use crate::show;
use sojourn_journey::data::reason::{NoteCode, ReasonCode as _};
use sojourn_journey::data::signal::is_derived_id;
use sojourn_sdk::{Receipt, Signal};
use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};

const MAX_LINE_NUMBERS_IN_WARNING: usize = 10;
/// The rows of one event are close together, so older events can be forgotten.
const MAX_REMEMBERED_EVENTS: usize = 1_000_000;

#[derive(Default)]
pub(super) struct EditedRowDetector {
    /// The events that this import was the first to send. Further rows for one of them, such as an
    /// order's items, are not edits.
    new_events: HashSet<u64>,
    count: u64,
    first_lines: Vec<u64>,
}

/// A hash of a row's customer, type and time, unless the row has an ID of its own.
pub(super) fn event_hash_if_id_is_derived(signal: &Signal) -> Option<u64> {
    let time = signal.wire.time.filter(|_| is_derived_id(&signal.wire.id))?;
    let customer = signal.wire.identifiers.first()?;
    let mut hasher = DefaultHasher::new();
    (&customer.name, &customer.value, signal.kind(), time).hash(&mut hasher);
    Some(hasher.finish())
}

impl EditedRowDetector {
    pub fn observe(&mut self, event: u64, line: u64, receipt: &Receipt) {
        if receipt.duplicate {
            return;
        }
        let mut codes = receipt.notes.iter().filter_map(|note| NoteCode::from_released_text(note));
        if !codes.any(|code| code == NoteCode::SameTime) {
            if self.new_events.len() == MAX_REMEMBERED_EVENTS {
                self.new_events.clear();
            }
            self.new_events.insert(event);
        } else if !self.new_events.contains(&event) {
            self.count += 1;
            if self.first_lines.len() < MAX_LINE_NUMBERS_IN_WARNING {
                self.first_lines.push(line);
            }
        }
    }

    /// The warning about the rows since the previous call, if any.
    pub fn take_warning(&mut self) -> Option<String> {
        let lines = Vec::from_iter(self.first_lines.drain(..).map(|line| line.to_string()));
        let lines = lines.join(", ");
        let rows = match std::mem::take(&mut self.count) {
            0 => return None,
            1 => format!("line {lines} repeats"),
            count => format!("{} rows, including lines {lines}, repeat", show::count(count)),
        };
        Some(format!(
            "{rows} the customer, type and time of an earlier signal; a row that was edited after it was imported counts \
             twice. To prevent that, import new rows with --id, naming a column such as the order number"
        ))
    }
}
