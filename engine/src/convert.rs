//! Converts between protobuf types (API and stored) and the domain types in `sojourn_journey`.
//! These functions change only a value's representation.

pub mod accounts;
pub(crate) mod activity;
pub mod api;
mod archive;
pub mod consent;
mod entries;
pub mod event;
mod fate;
pub mod hourly;
mod inherited;
pub mod linking;
mod memberships;
pub mod migration;
pub mod reason;
pub mod replaced;
pub mod results;
pub mod signal;
pub mod split;
pub mod state;
pub mod tally;
pub mod trial;
mod unrendered;
pub mod value;

/// A stored or sent message that this version cannot read: damage, or a newer format.
#[derive(Debug, thiserror::Error)]
#[error("{what} cannot be read: {why}")]
pub struct Unreadable {
    /// What was being read.
    pub what: &'static str,
    pub why: String,
}

/// A required field of a message.
pub(crate) fn require_field<T>(field: Option<T>, what: &'static str) -> Result<T, Unreadable> {
    field.ok_or_else(|| Unreadable {
        what,
        why: "the field is missing or of a kind that this version does not know".into(),
    })
}
