//! The column with each person's choice about tracking, which says nothing about their consent to
//! messages.

use super::value::Meaning;
use crate::values::{excerpt_for_error, squash};
use sojourn_journey::customers::contact::tracking::TRACKING_ATTRIBUTE;
use sojourn_proto::v1::{AudienceColumn, ColumnRole};

/// Whether a heading is the name of the attribute that holds the choice.
pub(super) fn is_tracking_heading(heading: &str) -> bool {
    squash(heading) == squash(TRACKING_ATTRIBUTE)
}

pub(crate) fn is_tracking_column(column: &AudienceColumn) -> bool {
    column.role() == ColumnRole::Attribute && column.name == TRACKING_ATTRIBUTE
}

/// Whether a cell agrees to tracking; `None` if it has no answer.
///
/// # Errors
/// The cell says neither yes nor no.
pub(crate) fn parse_tracking_answer(cell: &str) -> Result<Option<bool>, String> {
    match Meaning::classify(cell) {
        Meaning::Yes | Meaning::Subscribed | Meaning::Active => Ok(Some(true)),
        Meaning::No
        | Meaning::Refused
        | Meaning::NeverSubscribed
        | Meaning::NotConsented
        | Meaning::Unsubscribed
        | Meaning::Unsubscribe => Ok(Some(false)),
        Meaning::Blank | Meaning::NotAsked | Meaning::Pending => Ok(None),
        _ => Err(format!("{} is not an answer: expected yes or no", excerpt_for_error(cell))),
    }
}
