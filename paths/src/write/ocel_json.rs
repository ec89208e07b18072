//! Writes OCEL 2.0 as JSON.

use super::event_merger::{Shared, Together};
use super::outline::{Kinds, Outline, activity, kind_name, own};
use super::plain::plain;
use crate::read::{Attribute, Event, Kind, Value, key};
use serde_json::{Map, Value as Json, json};
use std::io::{self, Write};

/// The timestamp that OCEL uses for object attributes that never change.
pub(super) const ALWAYS: &str = "1970-01-01T00:00:00Z";

pub(super) struct OcelJson<W> {
    out: W,
    outline: Outline,
    together: Together,
    /// The separator to write before the next event.
    mark: &'static str,
}

impl<W: Write> OcelJson<W> {
    pub fn new(mut out: W, outline: Outline) -> io::Result<OcelJson<W>> {
        let declared = |name: &str, kinds: &Kinds| {
            let kinds =
                kinds.iter().map(|(name, kind)| json!({ "name": name, "type": kind_name(*kind) }));
            json!({ "name": name, "attributes": kinds.collect::<Vec<_>>() })
        };
        let objects = declared(&outline.object_type, &outline.of_cases);
        write!(out, "{{\"objectTypes\":[{objects}],\n\"eventTypes\":[")?;
        list(&mut out, outline.events.iter().map(|(name, kinds)| declared(name, kinds)))?;
        write!(out, "],\n\"objects\":[")?;
        let objects = outline.cases.iter().map(|case| {
            let attributes: Vec<Json> = case
                .attributes
                .iter()
                .filter_map(|attribute| {
                    let mut object = named(attribute)?;
                    object.insert("time".to_owned(), ALWAYS.into());
                    Some(Json::Object(object))
                })
                .collect();
            json!({ "id": case.name.text, "type": outline.object_type, "attributes": attributes })
        });
        list(&mut out, objects)?;
        write!(out, "],\n\"events\":[")?;
        Ok(OcelJson { out, outline, together: Together::default(), mark: "\n" })
    }

    pub fn write(&mut self, event: &Event) -> io::Result<()> {
        self.outline.check(event)?;
        match self.together.add(event) {
            Some(shared) => self.event(&shared),
            None => Ok(()),
        }
    }

    fn event(&mut self, shared: &Shared) -> io::Result<()> {
        let event = &shared.event;
        let time = event.get(key::TIME).map(|time| plain(time).1);
        let attributes = own(event).filter_map(named).map(Json::Object);
        let cases = shared.cases().map(|name| json!({ "objectId": name, "qualifier": "" }));
        let json = json!({
            "id": shared.id,
            "type": activity(event),
            "time": time,
            "attributes": attributes.collect::<Vec<_>>(),
            "relationships": cases.collect::<Vec<_>>(),
        });
        write!(self.out, "{}{json}", std::mem::replace(&mut self.mark, ",\n"))
    }

    pub fn finish(mut self) -> io::Result<W> {
        if let Some(shared) = self.together.end() {
            self.event(&shared)?;
        }
        self.out.write_all(b"]}\n")?;
        Ok(self.out)
    }
}

fn list(out: &mut impl Write, values: impl Iterator<Item = Json>) -> io::Result<()> {
    for (at, value) in values.enumerate() {
        write!(out, "{}{value}", if at == 0 { "\n" } else { ",\n" })?;
    }
    Ok(())
}

/// The name and value of an attribute; `None` where it has no value.
fn named(attribute: &Attribute) -> Option<Map<String, Json>> {
    let (kind, text) = plain(&attribute.value);
    let value = match kind {
        Kind::Text | Kind::Time => Json::from(text),
        _ => {
            let text = text.into_owned();
            let json = Value { kind, text }.json().ok()??;
            serde_json::from_str(&json).ok()?
        }
    };
    let name = Json::from(attribute.key.as_str());
    Some(Map::from_iter([("name".to_owned(), name), ("value".to_owned(), value)]))
}
