//! Reads OCEL's XML format.

use super::{EventPart, Part, Wanted, kind};
use crate::read::markup::{Markup, Piece};
use crate::read::tag::Tag;
use crate::read::{Attribute, Error, Kind, no_markup};
use std::io::BufRead;

/// The nesting depths inside `<log>`, and inside one of its lists such as `<events>`.
const LOG: usize = 1;
const LIST: usize = 2;

pub(super) struct XmlParts<R> {
    markup: Markup<R>,
    wanted: Wanted,
    /// The child of `<log>` being read.
    list: List,
    /// The event type whose attribute declarations are being read.
    event: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum List {
    Objects,
    Events,
    EventTypes,
    Other,
}

fn list(name: &str) -> Option<List> {
    Some(match name {
        "objects" => List::Objects,
        "events" => List::Events,
        "event-types" => List::EventTypes,
        "object-types" => List::Other,
        _ => return None,
    })
}

/// Whether the root element's first child is one of OCEL's lists, such as `<object-types>`.
pub(super) fn is_ocel(begin: &[u8]) -> bool {
    let mut markup = Markup::new(begin);
    loop {
        let depth = markup.depth();
        match markup.next() {
            Ok(Piece::Open(tag) | Piece::Empty(tag)) if depth == LOG => {
                return list(tag.name()).is_some();
            }
            Ok(Piece::End) | Err(_) => return false,
            Ok(_) => {}
        }
    }
}

impl<R: BufRead> XmlParts<R> {
    pub fn new(markup: Markup<R>, wanted: Wanted) -> XmlParts<R> {
        XmlParts { markup, wanted, list: List::Other, event: String::new() }
    }

    pub fn next(&mut self) -> Result<Option<Part>, Error> {
        loop {
            let depth = self.markup.depth();
            let line = self.markup.line();
            let (tag, empty) = match self.markup.next()? {
                Piece::Open(tag) => (tag, false),
                Piece::Empty(tag) => (tag, true),
                Piece::Text(text) if depth == 0 && !text.trim().is_empty() => {
                    return Err(no_markup(&text, line, "not a valid OCEL file", "<log>"));
                }
                Piece::Text(_) | Piece::Close | Piece::Other => continue,
                Piece::End => return Ok(None),
            };

            let to_error = |text: String| Err(Error::new(tag.line, text));
            match (depth, self.list, tag.name()) {
                (0, _, "log") => {}
                (0, _, other) => {
                    return to_error(format!(
                        "not a valid OCEL file: found <{other}>, expected <log>"
                    ));
                }
                (LOG, _, "trace" | "extension" | "classifier") => {
                    return to_error("expected an OCEL file but found XES".to_owned());
                }
                (LOG, _, "global") => {
                    return to_error("the file is OCEL 1.0 or XES, expected OCEL 2.0".to_owned());
                }
                (LOG, _, name) => match list(name) {
                    Some(list) if !empty => self.list = list,
                    _ => self.markup.leave(LOG)?,
                },
                (LIST, List::Objects, "object") if self.wanted == Wanted::Objects => {
                    let line = tag.line;
                    let [id, kind] = tag.values(["id", "type"])?.map(Option::unwrap_or_default);
                    self.markup.leave(LIST)?;
                    return Ok(Some(Part::Object { id, kind, line }));
                }
                (LIST, List::Events, "event") if self.wanted == Wanted::Events => {
                    let event = begun(&tag)?;
                    let event = if empty { event } else { self.event(event)? };
                    return Ok(Some(Part::Event(event)));
                }
                (LIST, List::EventTypes, "event-type") if self.wanted == Wanted::Objects => {
                    let [name] = tag.values(["name"])?;
                    self.event = name.unwrap_or_default();
                }
                (_, List::EventTypes, "attributes") => {}
                (_, List::EventTypes, "attribute") => {
                    let [name, text] = tag.values(["name", "type"])?.map(Option::unwrap_or_default);
                    self.markup.leave(depth)?;
                    let event = self.event.clone();
                    let kind = kind(&text);
                    return Ok(Some(Part::Declared { event, name, kind }));
                }
                _ => self.markup.leave(depth)?,
            }
        }
    }

    /// Reads an event's attributes and object references, up to its end tag.
    fn event(&mut self, mut event: EventPart) -> Result<EventPart, Error> {
        let line = event.line;
        // The attribute whose text is being read.
        let mut open: Option<Attribute> = None;

        while self.markup.depth() > LIST {
            match self.markup.next()? {
                Piece::Open(tag) | Piece::Empty(tag) => {
                    let [name, object] = tag.values(["name", "object-id"])?;
                    event.objects.extend(object);
                    if let Some(attribute) = open.take() {
                        event.attributes.push(attribute, line)?;
                    }
                    open = name.map(|name| Attribute::new(name, Kind::Text, ""));
                }
                Piece::Text(text) => {
                    if let Some(attribute) = &mut open {
                        attribute.value.text.push_str(&text);
                        // Entities split a text into pieces, each of which can be within the limit.
                        event.attributes.check_size(attribute, line)?;
                    }
                }
                Piece::Close => {
                    if let Some(attribute) = open.take() {
                        event.attributes.push(attribute, line)?;
                    }
                }
                Piece::Other | Piece::End => {}
            }
        }
        Ok(event)
    }
}

fn begun(tag: &Tag<'_>) -> Result<EventPart, Error> {
    let texts = tag.values(["id", "type", "time"])?;
    let [id, kind, time] = texts.map(Option::unwrap_or_default);
    Ok(EventPart { line: tag.line, id, kind, time, ..EventPart::default() })
}
