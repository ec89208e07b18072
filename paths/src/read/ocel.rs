//! Reads OCEL 2.0, in which events refer to objects. The objects of one type are the cases, and an
//! event counts once for each such object that it refers to.
//!
//! Objects can come after events, so the file is read twice: first for the objects' names, and then
//! for the events.

mod index;
mod json;
mod xml;

pub use index::{ObjectType, ObjectTypeError, Objects};

use super::attribute_list::AttributeList;
use super::event::{Attribute, Case, Event, Kind, key};
use super::{Error, markup::XmlTokenizer};
use json::JsonItemReader;
use std::collections::{HashSet, VecDeque};
use std::io::BufRead;
use std::sync::Arc;
use xml::XmlItemReader;

/// Reads a log's events in order, once for each case that they belong to. Events without a case are
/// skipped.
pub struct Ocel<R> {
    parts: ItemReader<R>,
    objects: Objects,
    /// The current event, which is returned once for each name left in `cases`.
    event: Event,
    cases: VecDeque<String>,
    unknown: u64,
}

impl<R: BufRead> Ocel<R> {
    /// `reader` supplies uncompressed JSON or XML in UTF-8. `objects` is the result of
    /// [`Objects::read`] on the same log.
    pub fn new(reader: R, objects: Objects) -> Ocel<R> {
        Ocel {
            parts: ItemReader::new(reader, ReadPass::Events),
            objects,
            event: Event::default(),
            cases: VecDeque::new(),
            unknown: 0,
        }
    }

    /// Returns the next event, or `None` at the end. Its type, time and ID become attributes with
    /// the XES names in [`key`].
    ///
    /// # Errors
    /// The file is truncated or is not valid OCEL 2.0. Reading cannot continue afterwards.
    pub fn next_event(&mut self) -> Result<Option<Event>, Error> {
        loop {
            if let Some(name) = self.cases.pop_front() {
                let mut event = if self.cases.is_empty() {
                    std::mem::take(&mut self.event)
                } else {
                    self.event.clone()
                };
                event.case = Some(Arc::new(Case::new(name)));
                return Ok(Some(event));
            }
            match self.parts.next()? {
                Some(OcelItem::Event(event)) => self.queue_event(event),
                Some(_) => {}
                None => return Ok(None),
            }
        }
    }

    /// How many times the events so far named an object that the file does not have.
    pub fn unknown_objects(&self) -> u64 {
        self.unknown
    }

    fn queue_event(&mut self, event: RawEvent) {
        let mut seen = HashSet::new();
        for object in &event.objects {
            match self.objects.is_case(object) {
                Some(true) if seen.insert(object) => self.cases.push_back(object.clone()),
                Some(_) => {}
                None => self.unknown += 1,
            }
        }
        if self.cases.is_empty() {
            return;
        }

        let mut attributes = event.attributes.list;
        for attribute in &mut attributes {
            self.objects.apply_declared_type(&event.kind, attribute);
        }

        let texts = [
            (key::ACTIVITY, Kind::Text, event.kind),
            (key::TIME, Kind::Time, event.time),
            (key::ID, Kind::Text, event.id),
        ];
        let own = texts
            .into_iter()
            .filter(|(_, _, text)| !text.is_empty())
            .map(|(key, kind, text)| Attribute::new(key, kind, text));
        attributes.splice(0..0, own);

        self.event = Event { line: event.line, case: None, attributes };
    }
}

/// Detects OCEL from a file's first bytes.
pub fn is_ocel(begin: &[u8]) -> bool {
    match begin.trim_ascii_start().first() {
        Some(b'{') => json::is_ocel(begin),
        Some(b'<') => xml::is_ocel(begin),
        _ => false,
    }
}

/// The parts of a file to read. The rest is skipped.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ReadPass {
    Objects,
    Events,
}

/// An item parsed from either JSON or XML.
enum OcelItem {
    Object {
        id: String,
        kind: String,
        line: u64,
    },
    Event(RawEvent),
    /// Declares the name and data type of an attribute of the event type `event`.
    Declared {
        event: String,
        name: String,
        kind: Kind,
    },
}

#[derive(Default)]
struct RawEvent {
    line: u64,
    /// `id`, `kind` and `time` are empty if the event lacks them.
    id: String,
    kind: String,
    time: String,
    attributes: AttributeList,
    objects: Vec<String>,
}

enum ItemReader<R> {
    /// Nothing has been read yet. The first character will decide between JSON and XML.
    Begin(Option<R>, ReadPass),
    Json(JsonItemReader<R>),
    Xml(XmlItemReader<R>),
}

impl<R: BufRead> ItemReader<R> {
    fn new(reader: R, wanted: ReadPass) -> ItemReader<R> {
        ItemReader::Begin(Some(reader), wanted)
    }

    fn next(&mut self) -> Result<Option<OcelItem>, Error> {
        match self {
            ItemReader::Json(parts) => parts.next(),
            ItemReader::Xml(parts) => parts.next(),
            ItemReader::Begin(reader, wanted) => {
                let Some(mut reader) = reader.take() else {
                    return Ok(None);
                };
                let begin = reader
                    .fill_buf()
                    .map_err(|e| Error::new(1, format!("cannot continue reading: {e}")))?;
                if begin.is_empty() {
                    let text = "the file is empty, expected an event log in OCEL";
                    return Err(Error::new(1, text));
                }
                *self = match begin.trim_ascii_start().first() {
                    Some(b'<') => {
                        ItemReader::Xml(XmlItemReader::new(XmlTokenizer::new(reader), *wanted))
                    }
                    _ => ItemReader::Json(JsonItemReader::new(reader, *wanted)),
                };
                self.next()
            }
        }
    }
}

/// The kind of an attribute, by the name that OCEL has for it.
fn attribute_kind(name: &str) -> Kind {
    match name {
        "time" | "date" => Kind::Time,
        "integer" | "int" => Kind::Int,
        "float" => Kind::Float,
        "boolean" => Kind::Bool,
        _ => Kind::Text,
    }
}
