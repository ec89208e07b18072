//! Writes XES (IEEE 1849).

use super::plain::{canonical_value, sanitize_for_xml};
use crate::read::{Attribute, Case, Event, Kind, Value, key};
use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesEnd, BytesStart, Event as Xml};
use std::io::{self, Write};
use std::sync::Arc;

/// The extensions whose names attributes may have.
const EXTENSIONS: [(&str, &str); 5] = [
    ("Concept", "concept"),
    ("Time", "time"),
    ("Identity", "identity"),
    ("Lifecycle", "lifecycle"),
    ("Organizational", "org"),
];

pub(super) struct XesWriter<W: Write> {
    out: Writer<W>,
    /// The trace that is open.
    trace: Option<Arc<Case>>,
}

impl<W: Write> XesWriter<W> {
    pub fn new(out: W) -> io::Result<XesWriter<W>> {
        let mut out = Writer::new_with_indent(out, ' ', 1);
        out.write_event(Xml::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
        let log = [("xes.version", "1.0"), ("xmlns", "http://www.xes-standard.org/")];
        out.write_event(Xml::Start(BytesStart::new("log").with_attributes(log)))?;
        for (name, prefix) in EXTENSIONS {
            let uri = format!("http://www.xes-standard.org/{prefix}.xesext");
            let extension = [("name", name), ("prefix", prefix), ("uri", &uri)];
            let extension = BytesStart::new("extension").with_attributes(extension);
            out.write_event(Xml::Empty(extension))?;
        }
        Ok(XesWriter { out, trace: None })
    }

    pub fn write(&mut self, event: &Event) -> io::Result<()> {
        let same = match (&self.trace, &event.case) {
            (Some(open), Some(case)) => Arc::ptr_eq(open, case) || open == case,
            (None, None) => true,
            _ => false,
        };
        if !same {
            self.end_trace()?;
            if let Some(case) = &event.case {
                self.out.write_event(Xml::Start(BytesStart::new("trace")))?;
                self.write_attribute(key::ACTIVITY, &case.name)?;
                self.write_attributes(&case.attributes)?;
                self.trace = Some(case.clone());
            }
        }
        self.out.write_event(Xml::Start(BytesStart::new("event")))?;
        self.write_attributes(&event.attributes)?;
        self.out.write_event(Xml::End(BytesEnd::new("event")))
    }

    fn end_trace(&mut self) -> io::Result<()> {
        match self.trace.take() {
            Some(_) => self.out.write_event(Xml::End(BytesEnd::new("trace"))),
            None => Ok(()),
        }
    }

    fn write_attributes(&mut self, attributes: &[Attribute]) -> io::Result<()> {
        attributes.iter().try_for_each(|a| self.write_attribute(&a.key, &a.value))
    }

    fn write_attribute(&mut self, key: &str, value: &Value) -> io::Result<()> {
        let (kind, text) = canonical_value(value);
        let name = match kind {
            Kind::Text => "string",
            Kind::Time => "date",
            Kind::Int => "int",
            Kind::Float => "float",
            Kind::Bool => "boolean",
        };
        let key = sanitize_for_xml(key);
        let text = sanitize_for_xml(&text);
        let values = [("key", &*key), ("value", &*text)];
        let element = BytesStart::new(name).with_attributes(values);
        self.out.write_event(Xml::Empty(element))
    }

    pub fn finish(mut self) -> io::Result<W> {
        self.end_trace()?;
        self.out.write_event(Xml::End(BytesEnd::new("log")))?;
        let mut out = self.out.into_inner();
        out.write_all(b"\n")?;
        Ok(out)
    }
}
