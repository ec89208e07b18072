//! The object names and attribute types that are kept in memory while events are read.

use super::{ItemReader, OcelItem, ReadPass};
use crate::read::{Attribute, Error, Kind, Value};
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::io::BufRead;

/// The objects of a log.
#[derive(Debug, Default)]
pub struct Objects {
    types: Vec<ObjectType>,
    /// Maps each object's ID to the index of its type in `types`.
    all: HashMap<Box<str>, u32>,
    /// The type whose objects are the cases.
    cases: Option<u32>,
    /// The declared data types of non-text attributes, by event type and attribute name.
    declared: HashMap<String, HashMap<String, Kind>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectType {
    pub name: String,
    /// The number of objects of this type.
    pub objects: u64,
}

/// Why [`Objects::select_case_type`] failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ObjectTypeError {
    /// There are no objects.
    #[error("the file has no objects, so no event belongs to a case")]
    None,
    /// There are several types, and none was named.
    #[error("the objects have several types, and only one type can represent the cases: {}", format_types(.0))]
    Several(Vec<ObjectType>),
    /// No object has the type that was named.
    #[error("no object has the type {name:?}; the types are {}", format_types(.types))]
    Unknown { name: String, types: Vec<ObjectType> },
}

fn format_types(types: &[ObjectType]) -> String {
    let one = |t: &ObjectType| format!("{:?} ({})", t.name, t.objects);
    types.iter().map(one).collect::<Vec<_>>().join(", ")
}

impl Objects {
    /// Reads a whole log, and collects its objects and attribute types.
    ///
    /// # Errors
    /// The file is truncated or is not valid OCEL 2.0.
    pub fn read(reader: impl BufRead) -> Result<Objects, Error> {
        let mut objects = Objects::default();
        let mut parts = ItemReader::new(reader, ReadPass::Objects);
        while let Some(part) = parts.next()? {
            match part {
                OcelItem::Object { id, kind, line } => objects.add(&id, kind, line)?,
                OcelItem::Declared { event, name, kind } if kind != Kind::Text => {
                    objects.declared.entry(event).or_default().insert(name, kind);
                }
                OcelItem::Declared { .. } | OcelItem::Event(_) => {}
            }
        }
        Ok(objects)
    }

    /// Selects the object type to use as cases. `name` is optional if the log has only one type.
    ///
    /// # Errors
    /// No type matches, or the choice is ambiguous.
    pub fn select_case_type(&mut self, name: Option<&str>) -> Result<(), ObjectTypeError> {
        let position = |same: &dyn Fn(&str) -> bool| {
            let mut found = (0..).zip(&self.types).filter(|(_, t)| same(&t.name));
            found.next().map(|(at, _)| at).filter(|_| found.next().is_none())
        };
        let chosen = match name {
            None if self.types.is_empty() => return Err(ObjectTypeError::None),
            None => position(&|_| true)
                .ok_or_else(|| ObjectTypeError::Several(self.types_by_frequency()))?,
            Some(name) => {
                let small = name.trim().to_lowercase();
                position(&|other| other == name)
                    .or_else(|| position(&|other| other.trim().to_lowercase() == small))
                    .ok_or_else(|| ObjectTypeError::Unknown {
                        name: name.to_owned(),
                        types: self.types_by_frequency(),
                    })?
            }
        };
        self.cases = Some(chosen);
        Ok(())
    }

    /// The object types, most common first.
    fn types_by_frequency(&self) -> Vec<ObjectType> {
        let mut types = self.types.clone();
        types.sort_by(|a, b| b.objects.cmp(&a.objects).then_with(|| a.name.cmp(&b.name)));
        types
    }

    fn add(&mut self, id: &str, kind: String, line: u64) -> Result<(), Error> {
        let known = self.types.iter().position(|t| t.name == kind);
        let place = known.unwrap_or(self.types.len());
        // The cast cannot overflow: memory would run out long before 2^32 types.
        let number = place as u32;
        match self.all.entry(id.into()) {
            Entry::Occupied(entry) if *entry.get() == number => return Ok(()),
            Entry::Occupied(entry) => {
                let first = &self.types[*entry.get() as usize].name;
                let text = format!("the object {id:?} has two types, {first:?} and {kind:?}");
                return Err(Error::new(line, text));
            }
            Entry::Vacant(entry) => *entry.insert(number),
        };
        if known.is_none() {
            self.types.push(ObjectType { name: kind, objects: 0 });
        }
        self.types[place].objects += 1;
        Ok(())
    }

    /// Whether the object of this name is a case; `None` where there is no such object.
    pub(super) fn is_case(&self, id: &str) -> Option<bool> {
        let kind = self.all.get(id)?;
        Some(self.cases == Some(*kind))
    }

    /// Gives a text the type that the file declares for it, if it can be read as such.
    pub(super) fn apply_declared_type(&self, event: &str, attribute: &mut Attribute) {
        let Attribute { key, value } = attribute;
        let declared = self.declared.get(event).and_then(|types| types.get(key));
        if value.kind == Kind::Text
            && let Some(kind) = declared
        {
            let text = std::mem::take(&mut value.text);
            *value = Value { kind: *kind, text };
            if value.json().is_err() {
                value.kind = Kind::Text;
            }
        }
    }
}
