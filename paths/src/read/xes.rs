//! Reads XES (IEEE 1849), in which a log contains traces and a trace contains events. A trace's
//! attributes precede its events, so traces do not need to be buffered.

use super::Error;
use super::attribute_list::Kept;
use super::event::{Attribute, Case, Event, Kind, Value, key};
use super::markup::{Markup, Piece};
use super::tag::Tag;
use super::unnamed::Unnamed;
use std::io::BufRead;
use std::sync::Arc;

/// Reads a log's events in file order.
///
/// Only the direct attributes of events and traces are read. Nested attributes and lists are
/// skipped, and the log's global attributes supply no defaults. An event outside a trace has no
/// case.
pub struct Xes<R> {
    markup: Markup<R>,
    trace: Trace,
    unnamed: Unnamed,
    /// Whether the `<log>` tag has been read.
    begun: bool,
}

/// The state of the trace being read.
enum Trace {
    None,
    /// Collecting the trace's attributes, before its first event.
    Begun(Kept),
    Known(Arc<Case>),
}

/// The nesting depths inside `<log>` and inside `<trace>`.
const LOG: usize = 1;
const TRACE: usize = 2;

impl<R: BufRead> Xes<R> {
    /// `reader` must supply uncompressed UTF-8.
    pub fn new(reader: R) -> Xes<R> {
        Xes {
            markup: Markup::new(reader),
            trace: Trace::None,
            unnamed: Unnamed::default(),
            begun: false,
        }
    }

    /// Returns the next event, or `None` at the end.
    ///
    /// # Errors
    /// The file is truncated or is not valid XES. Reading cannot continue afterwards.
    pub fn next_event(&mut self) -> Result<Option<Event>, Error> {
        loop {
            let depth = self.markup.depth();
            let line = self.markup.line();
            let (tag, empty) = match self.markup.next()? {
                Piece::Open(tag) => (tag, false),
                Piece::Empty(tag) => (tag, true),
                Piece::Close => {
                    if depth == TRACE {
                        self.trace = Trace::None;
                    }
                    continue;
                }
                Piece::Text(text) if depth == 0 && !text.trim().is_empty() => {
                    return Err(super::no_markup(&text, line, "not a valid XES file", "<log>"));
                }
                Piece::Text(_) | Piece::Other => continue,
                Piece::End if self.begun => return Ok(None),
                Piece::End => {
                    let text = "the file is empty, expected an event log in XES";
                    return Err(Error::new(line, text));
                }
            };

            let line = tag.line;
            match (depth, tag.name()) {
                (0, "log") => self.begun = true,
                (0, other) => {
                    let text = format!("not a valid XES file: found <{other}>, expected <log>");
                    return Err(Error::new(line, text));
                }
                (LOG, "trace") if empty => {}
                (LOG, "trace") => self.trace = Trace::Begun(Kept::default()),
                (LOG | TRACE, "event") => return self.event(line, empty).map(Some),
                (LOG, "events" | "objects" | "event-types" | "object-types") => {
                    return Err(Error::new(line, "expected an XES file but found OCEL"));
                }
                (TRACE, _) => {
                    let attribute = attribute(&tag)?;
                    self.of_trace(line, attribute)?;
                    self.markup.leave(TRACE)?;
                }
                _ => self.markup.leave(depth)?,
            }
        }
    }

    fn of_trace(&mut self, line: u64, attribute: Option<Attribute>) -> Result<(), Error> {
        let Some(attribute) = attribute else {
            return Ok(());
        };
        match &mut self.trace {
            Trace::Begun(attributes) => attributes.push(attribute, line),
            _ => Err(Error::new(
                line,
                format!(
                    "the trace attribute {:?} comes after the trace's events, but must come before them",
                    attribute.key
                ),
            )),
        }
    }

    /// Reads the rest of an event after its start tag.
    fn event(&mut self, line: u64, empty: bool) -> Result<Event, Error> {
        let depth = self.markup.depth();
        let mut attributes = Kept::default();
        while !empty && self.markup.depth() >= depth {
            if let Piece::Open(tag) | Piece::Empty(tag) = self.markup.next()? {
                if let Some(attribute) = attribute(&tag)? {
                    attributes.push(attribute, line)?;
                }
                self.markup.leave(depth)?;
            }
        }
        let attributes = attributes.list;
        let case = match std::mem::replace(&mut self.trace, Trace::None) {
            Trace::None => None,
            Trace::Known(case) => Some(case),
            Trace::Begun(of_trace) => Some(Arc::new(self.case(of_trace.list, &attributes))),
        };
        if let Some(case) = &case {
            self.trace = Trace::Known(case.clone());
        }
        Ok(Event { line, case, attributes })
    }

    fn case(&mut self, mut attributes: Vec<Attribute>, first: &[Attribute]) -> Case {
        let named = |a: &Attribute| a.key == key::ACTIVITY && !a.value.text.trim().is_empty();
        let name = match attributes.iter().position(named) {
            Some(at) => attributes.remove(at).value,
            None => Value { kind: Kind::Text, text: self.unnamed.name(&attributes, first) },
        };
        Case { name, attributes }
    }
}

/// Reads an element as an attribute. Returns `None` for lists and other elements.
fn attribute(tag: &Tag<'_>) -> Result<Option<Attribute>, Error> {
    let kind = match tag.name() {
        "string" | "id" => Kind::Text,
        "date" => Kind::Time,
        "int" => Kind::Int,
        "float" => Kind::Float,
        "boolean" => Kind::Bool,
        _ => return Ok(None),
    };
    let [key, text] = tag.values(["key", "value"])?;
    let Some(key) = key else {
        let text = format!("<{}> has no key", tag.name());
        return Err(Error::new(tag.line, text));
    };
    Ok(Some(Attribute::new(key, kind, text.unwrap_or_default())))
}
