//! Finds positions in a definition's text, for the problems that only the server can detect.

use sojourn_journey::language::document::{self, NodeKind};

/// The line and column of a top-level key's value or, if that is a list, of its item at `index`.
/// Falls back to the start.
pub(crate) fn line_and_column(text: &str, key: &str, index: usize) -> (u32, u32) {
    let find = || {
        let NodeKind::Map(entries) = document::read(text).ok()?.kind else {
            return None;
        };
        let (_, value) = entries.iter().find(|(found, _)| found.name == key)?;
        let node = match &value.kind {
            NodeKind::List(items) => items.get(index)?,
            _ => value,
        };
        Some((node.line, node.column))
    };
    find().unwrap_or((1, 1))
}
