//! Selects and converts the attributes that become signal data.

use crate::header::{CellType, TYPE_SUFFIXES};
use crate::mapping::Mapping;
use crate::notes::Notes;
use crate::values::{self, excerpt_for_error, json_string, to_nfc};
use crate::{ReadSettings, RowError};
use sojourn_paths::read::{Event, Kind, Value, key};
use std::borrow::Cow;
use std::cell::Cell;

pub(super) enum FieldSelection {
    /// Only the listed attributes.
    Chosen(Vec<Field>),
    /// All attributes except the listed ones.
    Others(Vec<String>),
}

pub(super) struct Field {
    /// The name as written in the mapping, including any type suffix.
    name: String,
    /// The name split from its type suffix. It is tried second, because an attribute could
    /// literally be called `amount:number`.
    bare: Option<(String, CellType)>,
    /// The type to use if `name` matches exactly; `None` keeps the type that the file declares.
    form: Option<CellType>,
    /// Whether any event has had this attribute.
    seen: Cell<bool>,
}

impl Field {
    fn new(name: &str, form: Option<CellType>) -> Field {
        let bare = TYPE_SUFFIXES.iter().find_map(|(ending, form)| {
            let name = name.strip_suffix(ending)?;
            Some((name.to_owned(), *form))
        });
        Field {
            name: name.to_owned(),
            bare: bare.filter(|_| form.is_none()),
            form,
            seen: Cell::new(false),
        }
    }

    fn find<'a>(&'a self, event: &'a Event) -> Option<(&'a str, Option<CellType>, &'a Value)> {
        if let Some(value) = event.get(&self.name) {
            return Some((&self.name, self.form, value));
        }
        let (name, form) = self.bare.as_ref()?;
        Some((name, Some(*form), event.get(name)?))
    }
}

impl FieldSelection {
    pub fn attributes(mapping: &Mapping) -> FieldSelection {
        let fields = mapping.attributes.iter();
        FieldSelection::Chosen(fields.map(|name| Field::new(name, None)).collect())
    }

    pub fn data(mapping: &Mapping) -> FieldSelection {
        let json = mapping.data_json.iter().map(|name| Field::new(name, Some(CellType::Json)));
        if let Some(names) = &mapping.data {
            let fields = names
                .iter()
                .filter(|name| !mapping.data_json.contains(name))
                .map(|name| Field::new(name, None));
            return FieldSelection::Chosen(fields.chain(json).collect());
        }
        let attributes = mapping.attributes.iter().flat_map(|name| {
            let field = Field::new(name, None);
            [Some(field.name), field.bare.map(|(name, _)| name)]
        });
        let others = mapping.columns().map(str::to_owned);
        FieldSelection::Others(others.chain(attributes.flatten()).collect())
    }

    /// Builds a JSON object from the selected attributes, omitting empty and missing values.
    pub fn json_object(
        &self,
        event: &Event,
        mapping: &ReadSettings,
    ) -> Result<Option<Vec<u8>>, RowError> {
        let mut object = JsonObjectWriter::default();
        match self {
            FieldSelection::Chosen(fields) => {
                for field in fields {
                    if let Some((name, form, value)) = field.find(event) {
                        object.add(name, value_to_json(mapping, name, form, value)?);
                        field.seen.set(true);
                    }
                }
            }
            FieldSelection::Others(names) => {
                for attribute in &event.attributes {
                    let name = &attribute.key;
                    let value = &attribute.value;
                    if names.contains(name) {
                        continue;
                    }
                    let form = mapping.data_json.contains(name).then_some(CellType::Json);
                    object.add(name.as_str(), value_to_json(mapping, name, form, value)?);
                }

                let case = event.case.iter().filter(|_| mapping.case_attributes);
                for attribute in case.flat_map(|case| &case.attributes) {
                    let name = format!("{}{}", key::CASE_PREFIX, attribute.key);
                    if !names.contains(&name) && !object.keys.iter().any(|key| *key == name) {
                        let value = value_to_json(mapping, &name, None, &attribute.value)?;
                        object.add(name, value);
                    }
                }
            }
        }

        object.finish()
    }

    /// Warns about listed attributes that no event had, since their names may be misspelled.
    pub fn note_missing(&self, notes: &Notes) {
        let FieldSelection::Chosen(fields) = self else { return };
        for field in fields.iter().filter(|field| !field.seen.get()) {
            notes.add_example(
                "no event has these attributes; note that the names of case attributes start with case:",
                format!("{:?}", field.name),
            );
        }
    }
}

/// Converts a value to JSON as the type `form`, or else as the type that the file declares.
fn value_to_json(
    mapping: &ReadSettings,
    name: &str,
    form: Option<CellType>,
    value: &Value,
) -> Result<Option<String>, RowError> {
    let text = to_nfc(value.text.trim());
    if mapping.is_missing(&text) {
        return Ok(None);
    }
    let form = match (form, value.kind) {
        (Some(form), _) => form,
        (None, Kind::Text) => return Ok(Some(json_string(&text))),
        (None, Kind::Time) => CellType::Time,
        (None, Kind::Int | Kind::Float | Kind::Bool) => {
            return value
                .json()
                .map_err(|e| RowError::new(name, format!("{} {e}", excerpt_for_error(&text))));
        }
    };
    values::to_json(mapping, name, &text, form, false)
}

/// An object that is written key by key.
#[derive(Default)]
struct JsonObjectWriter<'a> {
    json: Vec<u8>,
    keys: Vec<Cow<'a, str>>,
}

impl<'a> JsonObjectWriter<'a> {
    fn add(&mut self, key: impl Into<Cow<'a, str>>, value: Option<String>) {
        let Some(value) = value else { return };
        let key = key.into();
        self.json.push(if self.json.is_empty() { b'{' } else { b',' });
        self.json.extend_from_slice(json_string(&key).as_bytes());
        self.keys.push(key);
        self.json.push(b':');
        self.json.extend_from_slice(value.as_bytes());
    }

    fn finish(mut self) -> Result<Option<Vec<u8>>, RowError> {
        if self.json.is_empty() {
            return Ok(None);
        }
        self.keys.sort_unstable();
        if let Some(two) = self.keys.windows(2).find(|two| two[0] == two[1]) {
            return Err(RowError::new(
                &*two[0],
                "two attributes have this name, and one of them would be lost; choose the attributes with --data",
            ));
        }
        self.json.push(b'}');
        Ok(Some(self.json))
    }
}
