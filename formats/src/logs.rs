//! Reads events from XES and OCEL logs. The mapping refers to attributes as it does to table
//! columns, and defaults to the format's standard names.

mod fields;
mod objects;

use super::ids::RowIdGenerator;
use super::names::{self, ActivityNameConverter};
use super::notes::Notes;
use super::open::OpenedFile;
use super::values::to_nfc;
use super::{OpenError, ReadSettings, Row, RowError};
use fields::FieldSelection;
use sojourn_paths::read::{Event, Kind, ObjectTypeError, Ocel, Xes, key};
use sojourn_types::{Identifier, Signal};
use std::borrow::Cow;
use std::collections::HashSet;
use std::io::{self, BufRead};

/// The source of events whose mapping names none.
const DEFAULT_SOURCE: &str = "import";
/// The name of the customer's identifier, where the mapping has none.
const DEFAULT_IDENTIFIER_NAME: &str = "case";

pub(super) struct LogRows {
    events: LogReader,
    /// The first event, which is read in advance to check that the file is an event log.
    first: Option<Event>,
    mapping: ReadSettings,
    data: FieldSelection,
    attributes: FieldSelection,
    pub(super) types: ActivityNameConverter,
    /// Generates event IDs if the mapping has no ID attribute.
    ids: Option<RowIdGenerator>,
    number: u64,
    notes: Notes,
    /// The attributes that held times so far, if case attributes are kept.
    pub(super) time_fields: HashSet<String>,
}

enum LogReader {
    Xes(Xes<Box<dyn BufRead + Send>>),
    Ocel(Ocel<Box<dyn BufRead + Send>>),
}

impl LogReader {
    fn next(&mut self) -> Result<Option<Event>, String> {
        match self {
            LogReader::Xes(log) => log.next_event(),
            LogReader::Ocel(log) => log.next_event(),
        }
        .map_err(|e| e.to_string())
    }

    /// Adds the warnings that are known only once the whole log has been read.
    fn add_final_notes(&self, notes: &Notes) {
        if let LogReader::Ocel(log) = self
            && log.unknown_objects() > 0
        {
            notes.add(&format!(
                "ignored references to objects that are not in the file: {}",
                log.unknown_objects()
            ));
        }
    }
}

impl LogRows {
    pub fn open_xes(
        reader: Box<dyn BufRead + Send>,
        mapping: &ReadSettings,
        notes: Notes,
    ) -> Result<LogRows, OpenError> {
        LogRows::new(LogReader::Xes(Xes::new(reader)), mapping, notes)
    }

    /// Reads the log's objects, and starts a second pass for its events, using `reopen` if
    /// available. The returned [`OpenedFile`] has the byte counter, size and notes of the second
    /// pass.
    pub fn open_ocel(
        opened: OpenedFile,
        reopen: Option<&dyn Fn() -> io::Result<OpenedFile>>,
        mapping: &ReadSettings,
    ) -> Result<(LogRows, OpenedFile), OpenError> {
        let (mut objects, mut opened) = objects::read_objects(opened, reopen)?;
        objects.select_case_type(mapping.object_type.as_deref()).map_err(|e| {
            OpenError::Mapping(match e {
                ObjectTypeError::None => e.to_string(),
                _ => format!("{e}; choose one with --object-type"),
            })
        })?;
        let reader = std::mem::replace(&mut opened.reader, Box::new(std::io::empty()));
        let events = LogReader::Ocel(Ocel::new(reader, objects));
        let rows = LogRows::new(events, mapping, opened.notes.clone())?;
        Ok((rows, opened))
    }

    fn new(
        mut events: LogReader,
        mapping: &ReadSettings,
        notes: Notes,
    ) -> Result<LogRows, OpenError> {
        for (key, set) in
            [("separator", mapping.separator.is_some()), ("escape", mapping.escape.is_some())]
        {
            if set {
                let text = format!("--{key} applies only to csv; an event log has no columns");
                return Err(OpenError::Mapping(text));
            }
        }

        let mut mapping = mapping.clone();
        if mapping.constant.is_none() {
            mapping.kind.get_or_insert_with(|| key::ACTIVITY.to_owned());
        }
        mapping.time.get_or_insert_with(|| key::TIME.to_owned());
        if mapping.customer.is_empty() {
            mapping.customer = vec![Identifier::new(DEFAULT_IDENTIFIER_NAME, key::CASE)];
        }

        let ids = mapping.id.is_none() && !mapping.without_ids;
        Ok(LogRows {
            first: events.next().map_err(OpenError::File)?,
            events,
            data: FieldSelection::data(&mapping),
            attributes: FieldSelection::attributes(&mapping),
            types: ActivityNameConverter::new(notes.clone(), &mapping),
            ids: ids.then(|| RowIdGenerator::new(&[])),
            mapping,
            number: 0,
            time_fields: HashSet::new(),
            notes,
        })
    }

    /// Returns the next event and the ID generated from its content, which is empty if IDs are not
    /// generated.
    fn advance(&mut self) -> Result<Option<(Event, String)>, String> {
        let event = match self.first.take() {
            Some(event) => event,
            None => match self.events.next()? {
                Some(event) => event,
                None => {
                    self.data.note_missing(&self.notes);
                    self.attributes.note_missing(&self.notes);
                    self.events.add_final_notes(&self.notes);
                    return Ok(None);
                }
            },
        };
        self.number += 1;
        let id = self.ids.as_mut().map_or_else(String::new, |ids| {
            let mut attributes: Vec<_> = event.attributes.iter().collect();
            attributes.sort_by(|one, other| one.key.cmp(&other.key));
            let case = event.get(key::CASE).map_or("", |name| &name.text);
            let of_event = attributes.iter().flat_map(|a| [&a.key, &a.value.text]);
            let texts = std::iter::once(case).chain(of_event.map(String::as_str));
            ids.next(texts.map(str::as_bytes))
        });
        Ok(Some((event, id)))
    }

    pub fn skip_row(&mut self) -> Result<bool, String> {
        self.advance().map(|event| event.is_some())
    }

    pub fn next_row(&mut self) -> Result<Option<Row>, String> {
        let Some((event, id)) = self.advance()? else {
            return Ok(None);
        };
        Ok(Some(Row {
            number: self.number,
            line: event.line,
            signal: self.event_to_signal(&event, id),
        }))
    }

    fn event_to_signal(&mut self, event: &Event, made: String) -> Result<Signal, RowError> {
        let mapping = &self.mapping;
        // Path reports set `keep_types` and compare names verbatim, so their names are not trimmed
        // or normalised.
        let exact = |key: &str| {
            if mapping.keep_types {
                required_text(event, key).map(Cow::Borrowed)
            } else {
                normalised_text(event, key)
            }
        };

        let id = match &mapping.id {
            Some(key) => match (normalised_text(event, key)?, event.get(key::CASE), &self.events) {
                // An OCEL event is repeated for each case that it relates to, so each copy needs
                // its own ID.
                (id, Some(case), LogReader::Ocel(_)) => format!("{id}-{}", names::hash(&case.text)),
                (id, _, _) => id.into_owned(),
            },
            None => made,
        };
        let kind = match (&mapping.constant, &mapping.kind) {
            (Some(constant), _) => constant.clone(),
            (None, key) => {
                let key = key.as_deref().unwrap_or(key::ACTIVITY);
                let kind = format!("{}{}", mapping.prefix, exact(key)?);
                self.types.signal_type(kind)
            }
        };
        if mapping.activities_only {
            return Ok(Signal::with_id(kind, id));
        }

        if mapping.case_attributes {
            let own = event.attributes.iter().map(|attribute| ("", attribute));
            let of_case = event.case.iter().flat_map(|case| &case.attributes);
            let times = own
                .chain(of_case.map(|attribute| (key::CASE_PREFIX, attribute)))
                .filter(|(_, attribute)| attribute.value.kind == Kind::Time);
            self.time_fields
                .extend(times.map(|(prefix, attribute)| format!("{prefix}{}", attribute.key)));
        }

        let source = mapping.source.as_deref().unwrap_or(DEFAULT_SOURCE);
        let mut signal = Signal::with_id(kind, id).source(source);
        signal.wire.identifiers = crate::identifiers::read_non_blank(
            mapping.customer.iter().map(|i| (i.name.as_str(), i)),
            |i| required_text(event, &i.value).is_err(),
            |i| exact(&i.value).map(Cow::into_owned),
        )?;

        let key = mapping.time.as_deref().unwrap_or(key::TIME);
        let mut time = normalised_text(event, key)?;
        if let Some(key) = &mapping.time_of_day {
            time = Cow::Owned(format!("{time} {}", normalised_text(event, key)?));
        }
        signal = signal.time(mapping.parse_time(key, &time)?);

        if let Some(data) = self.data.json_object(event, mapping)? {
            signal = signal.data_bytes(data);
        }
        if let Some(attributes) = self.attributes.json_object(event, mapping)? {
            signal.wire.attributes = attributes.into();
        }
        Ok(signal)
    }
}

/// The text of an attribute that an event must have.
fn required_text<'a>(event: &'a Event, key: &str) -> Result<&'a str, RowError> {
    let wrong = |message: &str| Err(RowError::new(key, message));
    match event.get(key) {
        None if key.starts_with(key::CASE_PREFIX) && event.case.is_none() => {
            wrong("it is missing, so the event belongs to no case")
        }
        None => wrong("it is missing"),
        Some(value) if value.text.trim().is_empty() => wrong("it is empty, expected a value"),
        Some(value) => Ok(&value.text),
    }
}

/// Like [`required_text`], but trims the text and normalises it to NFC.
fn normalised_text<'a>(event: &'a Event, key: &str) -> Result<Cow<'a, str>, RowError> {
    required_text(event, key).map(|text| to_nfc(text.trim()))
}
