//! The notes in a receipt.
//!
//! The SDK's receipt has no room for codes, so programs recognise [`Note::same_time`],
//! [`Note::awaits_wake`] and [`Note::woken`] by their text. Those three must not be reworded.

use super::{ConflictReason, Reason};
use crate::data::signal::Identifier;
use std::fmt::Display;

/// A warning for the sender of a signal.
pub type Note = Reason<NoteCode>;

/// The notes that programs act on. Other notes have no code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NoteCode {
    /// One of the signal's identifiers could not be linked.
    NotLinked,
    /// The signal was accepted but left no record, because its customer has been erased.
    NotRecorded,
    /// An imported row may be an edited copy of an earlier one.
    SameTime,
    /// The live execution with this ID has yet to react to an imported signal.
    AwaitsWake(String),
    /// This many executions re-evaluated their conditions at the end of an import.
    Woken(u64),
}

impl Note {
    pub fn not_linked(identifier: &Identifier, reason: &ConflictReason) -> Self {
        Reason::new(NoteCode::NotLinked, format!("{identifier} was not linked: {reason}"))
    }

    pub fn not_recorded() -> Self {
        let text = "the signal was not recorded, because its customer has been erased";
        Reason::new(NoteCode::NotRecorded, text)
    }

    pub fn same_time() -> Self {
        Reason::new(NoteCode::SameTime, "the customer already has a signal of this type and time")
    }

    pub fn awaits_wake(execution: impl Display) -> Self {
        let text = format!(
            "the imported values take effect at the next live input of execution {execution}"
        );
        Reason::new(NoteCode::AwaitsWake(execution.to_string()), text)
    }

    pub fn woken(count: u64) -> Self {
        Reason::new(NoteCode::Woken(count), format!("executions woken: {count}"))
    }

    pub fn is(&self, code: &NoteCode) -> bool {
        self.code() == Some(code)
    }
}
