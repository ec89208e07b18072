//! Explanations that people read and code acts on: a sentence, and a code beside it.
//!
//! Branch on the code, never on the sentence. Both are stored. Records written before level 12
//! have only the sentence, from which `released` recovers the code.

mod conflict;
mod incident;
mod note;
mod refusal;
mod released;
mod skip;

pub use conflict::{ConflictCode, ConflictReason};
pub use incident::{IncidentCode, IncidentMessage};
pub use note::{Note, NoteCode};
pub use refusal::{RefusalReason, Staleness};
pub use released::{awaiting_execution, changed_recipient, is_time_correction};
pub use skip::{SkipCode, SkipReason};

use std::fmt;

/// The facts that code can learn from one kind of reason.
pub trait ReasonCode: Sized {
    /// Recovers the code from a sentence that was stored or sent without one.
    fn from_released_text(text: &str) -> Option<Self>;
}

/// A sentence, with a code if anything branches on it.
///
/// Events and executions hold reasons, so the parts are boxed to keep it as small as a `String`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reason<C> {
    text: Box<str>,
    coded: Option<Box<Coded<C>>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Coded<C> {
    code: C,
    /// False if the code was recovered from the text. Such a reason is written back without it, so
    /// that an old record keeps the same bytes on every replica.
    is_stored: bool,
}

impl<C: ReasonCode> Reason<C> {
    /// A reason whose code does not depend on its wording.
    pub fn new(code: C, text: impl Into<Box<str>>) -> Self {
        Reason { text: text.into(), coded: Some(Box::new(Coded { code, is_stored: true })) }
    }

    /// Reads a reason that was stored or sent, with or without a code.
    pub fn decode(code: Option<C>, text: impl Into<Box<str>>) -> Self {
        let text = text.into();
        let is_stored = code.is_some();
        let code = code.or_else(|| C::from_released_text(&text));
        Reason { text, coded: code.map(|code| Box::new(Coded { code, is_stored })) }
    }
}

impl<C> Reason<C> {
    pub fn text(&self) -> &str {
        &self.text
    }

    pub fn code(&self) -> Option<&C> {
        self.coded.as_ref().map(|coded| &coded.code)
    }

    /// The code to write beside the text, in a record or in a message to another node.
    pub fn stored_code(&self) -> Option<&C> {
        self.coded.as_ref().filter(|coded| coded.is_stored).map(|coded| &coded.code)
    }
}

impl<C: ReasonCode> From<String> for Reason<C> {
    fn from(text: String) -> Self {
        Reason::decode(None, text)
    }
}

impl<C: ReasonCode> From<&str> for Reason<C> {
    fn from(text: &str) -> Self {
        Reason::decode(None, text)
    }
}

impl<C> fmt::Display for Reason<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
