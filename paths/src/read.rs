//! Streaming readers for XES (IEEE 1849) and OCEL 2.0. Each yields one event at a time, without
//! holding the file or a whole trace in memory.
//!
//! ```
//! use sojourn_paths::read::{Xes, key};
//!
//! let log = r#"<log><trace><string key="concept:name" value="173"/><event>
//!     <string key="concept:name" value="A_SENT"/>
//!     <date key="time:timestamp" value="2011-10-01T00:38:44.546+02:00"/></event></trace></log>"#;
//! let mut log = Xes::new(log.as_bytes());
//! let event = log.next_event()?.expect("there is one");
//! assert_eq!(event.get(key::CASE).map(|case| case.text.as_str()), Some("173"));
//! assert_eq!(event.get(key::ACTIVITY).map(|name| name.text.as_str()), Some("A_SENT"));
//! assert!(log.next_event()?.is_none());
//! # Ok::<(), sojourn_paths::read::Error>(())
//! ```

mod attribute_list;
mod event;
mod markup;
mod ocel;
mod tag;
mod unnamed;
mod values;
mod xes;

pub use event::{Attribute, Case, Event, Kind, Value, key};
pub use ocel::{ObjectType, ObjectTypeError, Objects, Ocel, is_ocel};
pub use xes::Xes;

/// The error for plain text, starting on `line`, where the root XML element was expected.
fn not_xml_error(text: &str, line: u64, wrong: &str, expected: &str) -> Error {
    let trimmed = text.trim_start();
    let blank = &text[..text.len() - trimmed.len()];
    let begin = trimmed.lines().next().unwrap_or_default();
    let begin: String = begin.chars().take(20).collect();
    Error::new(
        line + markup::count_newlines(blank.as_bytes()),
        format!("{wrong}: it starts with {begin:?}, expected {expected}"),
    )
}

#[cfg(test)]
mod tests;

/// The maximum size in bytes of one element, and of all attributes of one event.
const MAX_ELEMENT_BYTES: usize = 16 << 20;

/// An error after which the rest of a log cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct Error {
    /// The line of the file, from 1.
    pub line: u64,
    /// What was found, and what is expected.
    pub message: String,
}

impl Error {
    fn new(line: u64, message: impl Into<String>) -> Error {
        Error { line, message: message.into() }
    }
}
