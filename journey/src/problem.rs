//! An error or warning in a journey, with its location.

use std::fmt;

/// Whether a problem blocks publishing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// The journey can be published.
    Warning,
    /// The journey cannot be published.
    Error,
}

/// Identifies the problems that callers handle specially, so that they need not match on the
/// message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Code {
    /// An email names a template that does not exist.
    MissingTemplate,
    /// The journey has no stage.
    NoStages,
    /// Customers can get stuck in a stage, because no transition is certain to fire.
    DeadEnd,
    /// A converting exit cannot fire after the journey's last message.
    ExitMissesLastMessage,
    /// A key needs a trigger that names a signal type.
    NeedsSignal,
    /// A map needs one of these keys, which are separated by spaces.
    MissingKey(&'static str),
    /// The workspace has never received a signal of this type.
    UnseenSignalType(String),
    /// `happened` asks about a period in which signals of this type were discarded.
    DiscardedSignals(String),
}

/// An error or warning in a journey's source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// Where in the document: `stages[2].transitions[0].when`; empty for the whole.
    pub path: String,
    /// The line, from 1.
    pub line: u32,
    /// The column, from 1, in characters.
    pub column: u32,
    /// What was found and what is expected.
    pub message: String,
    /// How to fix the problem.
    pub help: Option<String>,
    pub severity: Severity,
    pub code: Option<Code>,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: ", self.line, self.column)?;
        if !self.path.is_empty() {
            write!(f, "{}: ", self.path)?;
        }
        f.write_str(&self.message)?;
        if let Some(help) = &self.help {
            write!(f, " ({help})")?;
        }
        Ok(())
    }
}

/// The closest of the `known` names, if `name` could be a typo for it.
#[cfg(feature = "rules")]
pub(crate) fn closest_name<'n>(
    name: &str,
    known: impl IntoIterator<Item = &'n str>,
) -> Option<&'n str> {
    // Edit distance takes quadratic time, and such a long name is not a typo for a short one.
    if name.len() > 64 {
        return None;
    }
    known
        .into_iter()
        .map(|candidate| {
            (
                strsim::damerau_levenshtein(&name.to_lowercase(), &candidate.to_lowercase()),
                candidate,
            )
        })
        .filter(|(distance, candidate)| *distance <= 1 + name.len().min(candidate.len()) / 3)
        .min()
        .map(|(_, candidate)| candidate)
}

/// Truncates text for use in an error message.
pub fn shorten(text: &str) -> String {
    const MAX_QUOTED_CHARS: usize = 80;
    match text.char_indices().nth(MAX_QUOTED_CHARS) {
        Some((at, _)) => format!("{}…", &text[..at]),
        None => text.to_owned(),
    }
}
