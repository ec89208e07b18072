//! Reads OCEL's XML format.

use super::{OcelItem, RawEvent, ReadPass, attribute_kind};
use crate::read::markup::{XmlToken, XmlTokenizer};
use crate::read::tag::Tag;
use crate::read::{Attribute, Error, Kind, not_xml_error};
use std::io::BufRead;

/// The nesting depths inside `<log>`, and inside one of its lists such as `<events>`.
const LOG_DEPTH: usize = 1;
const SECTION_DEPTH: usize = 2;

pub(super) struct XmlItemReader<R> {
    markup: XmlTokenizer<R>,
    wanted: ReadPass,
    /// The child of `<log>` being read.
    list: Section,
    /// The event type whose attribute declarations are being read.
    event: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Section {
    Objects,
    Events,
    EventTypes,
    Other,
}

fn section_named(name: &str) -> Option<Section> {
    Some(match name {
        "objects" => Section::Objects,
        "events" => Section::Events,
        "event-types" => Section::EventTypes,
        "object-types" => Section::Other,
        _ => return None,
    })
}

/// Whether the root element's first child is one of OCEL's lists, such as `<object-types>`.
pub(super) fn is_ocel(begin: &[u8]) -> bool {
    let mut markup = XmlTokenizer::new(begin);
    loop {
        let depth = markup.depth();
        match markup.next() {
            Ok(XmlToken::Open(tag) | XmlToken::Empty(tag)) if depth == LOG_DEPTH => {
                return section_named(tag.name()).is_some();
            }
            Ok(XmlToken::End) | Err(_) => return false,
            Ok(_) => {}
        }
    }
}

impl<R: BufRead> XmlItemReader<R> {
    pub fn new(markup: XmlTokenizer<R>, wanted: ReadPass) -> XmlItemReader<R> {
        XmlItemReader { markup, wanted, list: Section::Other, event: String::new() }
    }

    pub fn next(&mut self) -> Result<Option<OcelItem>, Error> {
        loop {
            let depth = self.markup.depth();
            let line = self.markup.line();
            let (tag, empty) = match self.markup.next()? {
                XmlToken::Open(tag) => (tag, false),
                XmlToken::Empty(tag) => (tag, true),
                XmlToken::Text(text) if depth == 0 && !text.trim().is_empty() => {
                    return Err(not_xml_error(&text, line, "not a valid OCEL file", "<log>"));
                }
                XmlToken::Text(_) | XmlToken::Close | XmlToken::Other => continue,
                XmlToken::End => return Ok(None),
            };

            let to_error = |text: String| Err(Error::new(tag.line, text));
            match (depth, self.list, tag.name()) {
                (0, _, "log") => {}
                (0, _, other) => {
                    return to_error(format!(
                        "not a valid OCEL file: found <{other}>, expected <log>"
                    ));
                }
                (LOG_DEPTH, _, "trace" | "extension" | "classifier") => {
                    return to_error("expected an OCEL file but found XES".to_owned());
                }
                (LOG_DEPTH, _, "global") => {
                    return to_error("the file is OCEL 1.0 or XES, expected OCEL 2.0".to_owned());
                }
                (LOG_DEPTH, _, name) => match section_named(name) {
                    Some(list) if !empty => self.list = list,
                    _ => self.markup.skip_to_depth(LOG_DEPTH)?,
                },
                (SECTION_DEPTH, Section::Objects, "object") if self.wanted == ReadPass::Objects => {
                    let line = tag.line;
                    let [id, kind] =
                        tag.attribute_values(["id", "type"])?.map(Option::unwrap_or_default);
                    self.markup.skip_to_depth(SECTION_DEPTH)?;
                    return Ok(Some(OcelItem::Object { id, kind, line }));
                }
                (SECTION_DEPTH, Section::Events, "event") if self.wanted == ReadPass::Events => {
                    let event = event_from_start_tag(&tag)?;
                    let event = if empty { event } else { self.read_event_body(event)? };
                    return Ok(Some(OcelItem::Event(event)));
                }
                (SECTION_DEPTH, Section::EventTypes, "event-type")
                    if self.wanted == ReadPass::Objects =>
                {
                    let [name] = tag.attribute_values(["name"])?;
                    self.event = name.unwrap_or_default();
                }
                (_, Section::EventTypes, "attributes") => {}
                (_, Section::EventTypes, "attribute") => {
                    let [name, text] =
                        tag.attribute_values(["name", "type"])?.map(Option::unwrap_or_default);
                    self.markup.skip_to_depth(depth)?;
                    let event = self.event.clone();
                    let kind = attribute_kind(&text);
                    return Ok(Some(OcelItem::Declared { event, name, kind }));
                }
                _ => self.markup.skip_to_depth(depth)?,
            }
        }
    }

    /// Reads an event's attributes and object references, up to its end tag.
    fn read_event_body(&mut self, mut event: RawEvent) -> Result<RawEvent, Error> {
        let line = event.line;
        // The attribute whose text is being read.
        let mut open: Option<Attribute> = None;

        while self.markup.depth() > SECTION_DEPTH {
            match self.markup.next()? {
                XmlToken::Open(tag) | XmlToken::Empty(tag) => {
                    let [name, object] = tag.attribute_values(["name", "object-id"])?;
                    event.objects.extend(object);
                    if let Some(attribute) = open.take() {
                        event.attributes.push(attribute, line)?;
                    }
                    open = name.map(|name| Attribute::new(name, Kind::Text, ""));
                }
                XmlToken::Text(text) => {
                    if let Some(attribute) = &mut open {
                        attribute.value.text.push_str(&text);
                        // Entities split a text into pieces, each of which can be within the limit.
                        event.attributes.check_size(attribute, line)?;
                    }
                }
                XmlToken::Close => {
                    if let Some(attribute) = open.take() {
                        event.attributes.push(attribute, line)?;
                    }
                }
                XmlToken::Other | XmlToken::End => {}
            }
        }
        Ok(event)
    }
}

fn event_from_start_tag(tag: &Tag<'_>) -> Result<RawEvent, Error> {
    let texts = tag.attribute_values(["id", "type", "time"])?;
    let [id, kind, time] = texts.map(Option::unwrap_or_default);
    Ok(RawEvent { line: tag.line, id, kind, time, ..RawEvent::default() })
}
