//! Writes OCEL 2.0 as XML, in the order that other programs require: types, objects and then
//! events.

use super::event_merger::{EventMerger, MultiCaseEvent};
use super::ocel_json::STATIC_ATTRIBUTE_TIME;
use super::plain::{canonical_value, sanitize_for_xml};
use super::schema::{AttributeKinds, LogSchema, activity, custom_attributes, kind_name};
use crate::read::{Attribute, Event, Kind, key};
use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesEnd, BytesStart, BytesText, Event as Xml};
use std::io::{self, Write};

pub(super) struct OcelXmlWriter<W: Write> {
    out: ElementWriter<W>,
    schema: LogSchema,
    merger: EventMerger,
}

struct ElementWriter<W: Write>(Writer<W>);

impl<W: Write> ElementWriter<W> {
    fn open(&mut self, name: &str, values: &[(&str, &str)]) -> io::Result<()> {
        self.0.write_event(Xml::Start(element(name, values)))
    }

    fn write_empty_element(&mut self, name: &str, values: &[(&str, &str)]) -> io::Result<()> {
        self.0.write_event(Xml::Empty(element(name, values)))
    }

    fn close(&mut self, name: &str) -> io::Result<()> {
        self.0.write_event(Xml::End(BytesEnd::new(name)))
    }

    fn declare_type(
        &mut self,
        element: &str,
        name: &str,
        kinds: &AttributeKinds,
    ) -> io::Result<()> {
        self.open(element, &[("name", name)])?;
        self.open("attributes", &[])?;
        for (name, kind) in kinds {
            self.write_empty_element("attribute", &[("name", name), ("type", kind_name(*kind))])?;
        }
        self.close("attributes")?;
        self.close(element)
    }

    /// Writes an attribute. `always` adds the timestamp [`STATIC_ATTRIBUTE_TIME`], because an
    /// object's attributes need a time.
    fn write_attribute(&mut self, attribute: &Attribute, always: bool) -> io::Result<()> {
        let (kind, text) = canonical_value(&attribute.value);
        let text = match (kind, &*text) {
            (Kind::Bool, "true") => "1",
            (Kind::Bool, "false") => "0",
            (_, text) => text,
        };
        let values = [("name", attribute.key.as_str()), ("time", STATIC_ATTRIBUTE_TIME)];
        self.open("attribute", &values[..if always { 2 } else { 1 }])?;
        self.0.write_event(Xml::Text(BytesText::new(&sanitize_for_xml(text))))?;
        self.close("attribute")
    }
}

fn element<'a>(name: &'a str, values: &[(&str, &str)]) -> BytesStart<'a> {
    let mut element = BytesStart::new(name);
    for (name, value) in values {
        element.push_attribute((*name, &*sanitize_for_xml(value)));
    }
    element
}

impl<W: Write> OcelXmlWriter<W> {
    pub fn new(out: W, schema: LogSchema) -> io::Result<OcelXmlWriter<W>> {
        let mut out = ElementWriter(Writer::new_with_indent(out, ' ', 1));
        out.0.write_event(Xml::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
        out.open("log", &[])?;
        out.open("object-types", &[])?;
        out.declare_type("object-type", &schema.object_type, &schema.case_attributes)?;
        out.close("object-types")?;
        out.open("event-types", &[])?;
        for (name, kinds) in &schema.attributes_by_event_type {
            out.declare_type("event-type", name, kinds)?;
        }
        out.close("event-types")?;
        out.open("objects", &[])?;
        for case in &schema.cases {
            out.open("object", &[("id", &case.name.text), ("type", &schema.object_type)])?;
            out.open("attributes", &[])?;
            for attribute in &case.attributes {
                out.write_attribute(attribute, true)?;
            }
            out.close("attributes")?;
            out.close("object")?;
        }
        out.close("objects")?;
        out.open("events", &[])?;
        Ok(OcelXmlWriter { out, schema, merger: EventMerger::default() })
    }

    pub fn write(&mut self, event: &Event) -> io::Result<()> {
        self.schema.check_declared(event)?;
        match self.merger.add(event) {
            Some(shared) => self.write_event(&shared),
            None => Ok(()),
        }
    }

    fn write_event(&mut self, shared: &MultiCaseEvent) -> io::Result<()> {
        let event = &shared.event;
        let time =
            event.get(key::TIME).map_or_else(Default::default, |time| canonical_value(time).1);
        let values = [("id", &*shared.id), ("type", activity(event)), ("time", &time)];
        self.out.open("event", &values)?;
        self.out.open("attributes", &[])?;
        for attribute in custom_attributes(event) {
            self.out.write_attribute(attribute, false)?;
        }
        self.out.close("attributes")?;
        self.out.open("objects", &[])?;
        for case in shared.cases() {
            self.out
                .write_empty_element("relationship", &[("object-id", case), ("qualifier", "")])?;
        }
        self.out.close("objects")?;
        self.out.close("event")
    }

    pub fn finish(mut self) -> io::Result<W> {
        if let Some(shared) = self.merger.finish() {
            self.write_event(&shared)?;
        }
        self.out.close("events")?;
        self.out.close("log")?;
        let mut out = self.out.0.into_inner();
        out.write_all(b"\n")?;
        Ok(out)
    }
}
