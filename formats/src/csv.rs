//! Reads rows of delimited text. The header names the columns, and the mapping assigns them to
//! signal fields.

mod gather;
mod survey;

use super::consent::{FileConsent, OptOutMark};
use super::currencies::{CURRENCY_FIELD, split_symbol};
use super::data_fields::with_text_field;
use super::header::{
    CellType, Field, Header, ResolvedColumns, find_column_index, strip_id_type_suffixes,
    unreadable_error,
};
use super::ids::RowIdGenerator;
use super::names::{self, ActivityNameConverter};
use super::notes::Notes;
use super::open::OpenedFile;
use super::order_items::RepeatedOrderDetector;
use super::rejected::TableRows;
use super::table::{Preamble, Rows};
use super::values::{self, excerpt_for_error};
use super::whole_numbers::float_to_integer_text;
use super::{OpenError, ReadSettings, Row, RowError, cells, numbers};
use jiff::Timestamp;
use sojourn_proto::v1;
use sojourn_types::Signal;
use std::borrow::Cow;
use std::collections::VecDeque;

/// The source of rows whose mapping names none.
const DEFAULT_SOURCE: &str = "import";

/// If rows have neither an ID nor a time, this many bytes after the header are hashed into their
/// IDs to distinguish files.
const ID_SEED_BYTES: u64 = 64 << 10;

pub(super) struct CsvRows {
    rows: Rows,
    mapping: ReadSettings,
    columns: ResolvedColumns,
    pub(super) types: ActivityNameConverter,
    /// Generates row IDs if the mapping has no ID column.
    ids: Option<RowIdGenerator>,
    /// The generated ID of the current row.
    id: String,
    number: u64,
    /// In a table with stage columns, the current row's remaining events, and the number of events
    /// before them.
    events: VecDeque<Result<Signal, RowError>>,
    event_number: u64,
    notes: Notes,
    consent: Option<FileConsent>,
    is_workbook: bool,
    /// The column of order numbers, if the mapping has no ID.
    orders: Option<(usize, RepeatedOrderDetector)>,
    /// The number columns whose symbols give a row's currency, because no column names it.
    symbol_columns: Vec<usize>,
    /// Set once the rows have been gathered into orders.
    gathered: Option<Box<gather::GatheredTable>>,
}

impl CsvRows {
    /// Finds the header and prepares to read the rows. `name` is the file's name.
    pub fn new(
        opened: OpenedFile,
        mapping: &ReadSettings,
        name: &str,
    ) -> Result<CsvRows, OpenError> {
        let OpenedFile { reader, notes, contents, .. } = opened;
        let mut mapping = mapping.clone();
        if contents.is_table {
            mapping.separator = Some(b',');
            mapping.escape = None;
        }

        let has_stages = !mapping.stage_columns.is_empty();
        if has_stages
            && (mapping.kind.is_some() || mapping.constant.is_some() || mapping.time.is_some())
        {
            let text = "--stage-column gives each event its type and time; omit --type, --type-const and --time";
            return Err(OpenError::Mapping(text.to_owned()));
        }

        let mut preamble = Preamble::new(reader, mapping.escape);
        let mut header = Header::find(&mut preamble, &mapping)?;
        strip_id_type_suffixes(&mut mapping, &header.columns.names);
        if let Some(forms) = contents.forms.get() {
            let fields = header.columns.data.iter_mut().chain(&mut header.columns.attributes);
            for field in fields.filter(|field| !field.is_typed) {
                field.form = forms.get(field.column).copied().unwrap_or(CellType::Text);
            }
        }

        let ids = match (&mapping.id, &mapping.time) {
            _ if mapping.without_ids => None,
            (Some(_), _) => None,
            // Timestamped rows get the same IDs in any file, so that overlapping exports are
            // deduplicated.
            (None, Some(_)) => Some(RowIdGenerator::new(&[])),
            (None, None) if has_stages => Some(RowIdGenerator::new(&[])),
            (None, None) => {
                let start = preamble
                    .peek(ID_SEED_BYTES)
                    .map_err(|e| OpenError::File(format!("it cannot be read: {e}")))?;
                Some(RowIdGenerator::new(&[name.as_bytes(), start]))
            }
        };

        if header.columns.respelled {
            let keys = header.columns.data.iter().map(|field| field.key.trim_matches([':', '"']));
            notes.add(&format!(
                "some column names differ from the mapping in spelling or case; the data uses the mapping's spelling: {}",
                keys.collect::<Vec<_>>().join(", ")
            ));
        }

        let mut rows = preamble.rows_from(header.index, header.separator);
        rows.advance().map_err(unreadable_error)?;
        Ok(CsvRows {
            rows,
            types: ActivityNameConverter::new(notes.clone(), &mapping),
            consent: FileConsent::for_file(&mapping, name),
            mapping,
            is_workbook: contents.is_workbook,
            orders: survey::track_order_column(&header.columns),
            columns: header.columns,
            ids,
            id: String::new(),
            number: 0,
            events: VecDeque::new(),
            event_number: 0,
            symbol_columns: Vec::new(),
            gathered: None,
            notes,
        })
    }

    pub fn into_table(self) -> TableRows {
        let headings = self.columns.names;
        let gathered_by = self.mapping.gather.order_number.as_deref();
        let order_column =
            gathered_by.and_then(|name| find_column_index(&headings, "gather", name).ok());
        TableRows { headings, rows: self.rows, order_column }
    }

    /// The orders that have been read, if the rows are gathered.
    pub fn order_summary(&self) -> Option<&v1::EventLogOrders> {
        self.gathered.as_ref().map(|table| &table.summary)
    }

    pub fn skip_row(&mut self) -> Result<bool, String> {
        if self.columns.stages.is_empty() && self.gathered.is_none() {
            self.advance()
        } else {
            self.next_row().map(|row| row.is_some())
        }
    }

    fn advance(&mut self) -> Result<bool, String> {
        let more = self
            .rows
            .advance()
            .map_err(|e| format!("after row {}: cannot continue reading: {e}", self.number))?;
        if more {
            self.number += 1;
            self.derive_row_id();
        }
        Ok(more)
    }

    /// Derives an ID from the current row's cells, if the mapping needs one.
    fn derive_row_id(&mut self) {
        // Hash a numeric customer key as `1001` even if it is written `1001.0`. Other cells are
        // hashed as written, so that `:number` changes a row's ID only if it also changes the
        // row's customer key.
        let key = self.columns.customer[0];
        let whole = match self.columns.ids[0].form {
            Some(CellType::Number) => {
                self.cell_value(key).ok().and_then(|text| float_to_integer_text(&text))
            }
            _ => None,
        };

        if let Some(ids) = self.ids.as_mut().filter(|_| self.columns.stages.is_empty()) {
            // Leave unnamed columns out of the ID. They usually hold row numbers, which differ
            // between exports.
            let names = self.columns.names.iter().map(Some).chain(std::iter::repeat(None));
            let is_error =
                |cell| self.is_workbook && str::from_utf8(cell).is_ok_and(cells::is_error);
            let cells = self.rows.record.iter().enumerate().map(|(column, cell)| match &whole {
                Some(whole) if column == key => whole.as_bytes(),
                _ if is_error(cell) => &[],
                _ => cell,
            });
            let named =
                cells.zip(names).filter(|(_, name)| name.is_none_or(|name| !name.is_empty()));
            self.id = ids.next(named.map(|(cell, _)| cell));
        }
    }

    /// Whether rows have neither an ID nor a time, so that a repeat in another file cannot be told
    /// from a new event.
    pub fn lacks_ids_and_times(&self) -> bool {
        self.mapping.id.is_none()
            && self.mapping.time.is_none()
            && self.columns.stages.is_empty()
            && self.gathered.is_none()
    }

    /// Whether a field of the data holds times.
    pub fn is_time_field(&self, name: &str) -> bool {
        self.columns
            .data
            .iter()
            .filter(|field| field.form == CellType::Time)
            .any(|field| field.key.strip_suffix(':') == Some(values::json_string(name).as_str()))
    }

    pub fn next_row(&mut self) -> Result<Option<Row>, String> {
        if let Some(mut table) = self.gathered.take() {
            let order = self.next_order(&mut table);
            self.gathered = Some(table);
            return order;
        }

        loop {
            if let Some(signal) = self.events.pop_front() {
                self.event_number += 1;
                return Ok(Some(Row { number: self.event_number, line: self.line(), signal }));
            }

            if !self.advance()? {
                return Ok(None);
            }
            // A row of empty cells is counted, but skipped.
            if self.rows.is_blank() {
                continue;
            }

            let mark = self.read_consent()?;
            if self.columns.stages.is_empty() {
                let signal = self.build_signal().map(|signal| mark.apply(signal));
                self.observe_order(signal.as_ref().ok());
                return Ok(Some(Row { number: self.number, line: self.line(), signal }));
            }

            let events = self.stage_events(mark).unwrap_or_else(|error| vec![Err(error)]);
            self.observe_order(events.iter().flatten().next());
            self.events = events.into();
            if self.events.is_empty() {
                let line = format!("line {}", self.line());
                self.notes
                    .add_example("rows without a date in any stage column were skipped", line);
            }
        }
    }

    fn read_consent(&self) -> Result<OptOutMark, String> {
        let Some(consent) = self.consent.as_ref().filter(|_| self.check_width().is_ok()) else {
            return Ok(OptOutMark::Unchanged);
        };
        let names = &self.columns.names;
        let lossy =
            |column| String::from_utf8_lossy(self.rows.record.get(column).unwrap_or_default());
        let cells = Vec::from_iter(
            (0..names.len())
                .map(|column| self.raw_cell_text(column).unwrap_or_else(|_| lossy(column))),
        );
        let named = names.iter().zip(&cells).map(|(name, text)| (name.as_str(), &**text));
        consent.read(&self.mapping, self.line(), named, || v1::Signal {
            id: match self.columns.id {
                Some(column) => self.id_text(column).unwrap_or_else(|_| cells[column].to_string()),
                None => self.id.clone(),
            },
            source: self.mapping.source.as_deref().unwrap_or(DEFAULT_SOURCE).to_owned(),
            identifiers: self.identifiers().unwrap_or_default(),
            time: self.parse_row_time().ok().flatten().map(|time| time.as_microsecond()),
            ..v1::Signal::default()
        })
    }

    fn identifiers(&self) -> Result<Vec<v1::Identifier>, RowError> {
        let names = self.mapping.customer.iter().map(|i| i.name.as_str());
        crate::identifiers::read_non_blank(
            names.zip(self.columns.customer.iter().copied()),
            |column| self.cell_value(column).is_ok_and(|text| text.is_empty()),
            |column| self.id_text(column),
        )
    }

    fn parse_row_time(&self) -> Result<Option<Timestamp>, RowError> {
        let Some(column) = self.columns.time else {
            return Ok(None);
        };
        let mut text = self.required_text(column)?;
        if let Some(column) = self.columns.time_of_day {
            text = Cow::Owned(format!("{text} {}", self.required_text(column)?));
        }
        self.mapping.parse_time(&self.columns.names[column], &text).map(Some)
    }

    fn line(&self) -> u64 {
        self.rows.line
    }

    fn check_width(&self) -> Result<(), RowError> {
        cells::check_row_width(&self.rows.record, self.columns.names.len(), self.rows.separator)
            .map_err(|why| RowError::new("", why))
    }

    /// An event for each stage column that has a date, in time order and then in the order of the
    /// stages.
    fn stage_events(
        &mut self,
        mark: OptOutMark,
    ) -> Result<Vec<Result<Signal, RowError>>, RowError> {
        self.check_width()?;
        let row_id = self.columns.id.map(|column| self.id_text(column)).transpose()?;
        let common = mark.apply(self.complete_signal(Signal::with_id("", ""))?);

        let mut events = Vec::new();
        for stage in &self.columns.stages {
            let heading = &self.columns.names[stage.column];
            let time = match self.cell_value(stage.column) {
                Ok(text) if text.is_empty() => continue,
                text => text.and_then(|text| self.mapping.parse_time(heading, &text)),
            };
            events.push(time.map(|time| {
                // A record's other cells change between exports as it moves through the stages, so
                // the ID must not depend on them.
                let event = format!("{}\n{time}", stage.activity);
                let id = match (&row_id, &mut self.ids) {
                    (Some(id), _) => {
                        names::shorten_signal_id(format!("{id}-{}", names::hash(&event)))
                    }
                    (None, Some(ids)) => {
                        let customer =
                            common.wire.identifiers.iter().take(1).map(|i| i.value.as_bytes());
                        ids.next(customer.chain([event.as_bytes()]))
                    }
                    (None, None) => String::new(),
                };
                let mut signal = common.clone().id(id).time(time);
                let activity = format!("{}{}", self.mapping.prefix, stage.activity);
                signal.wire.r#type = self.types.signal_type(activity.replace('\u{a0}', " "));
                signal
            }));
        }

        events.sort_by_key(|event| event.as_ref().ok().and_then(|signal| signal.wire.time));
        Ok(events)
    }

    fn build_signal(&mut self) -> Result<Signal, RowError> {
        self.check_width()?;
        let id = match self.columns.id {
            Some(column) => self.id_text(column)?,
            None => self.id.clone(),
        };
        let kind = match (&self.mapping.constant, self.columns.kind) {
            (Some(constant), _) => constant.clone(),
            (None, Some(column)) => {
                let kind = format!("{}{}", self.mapping.prefix, self.required_text(column)?);
                // Text copied from web pages and word processors often has non-breaking spaces.
                self.types.signal_type(kind.replace('\u{a0}', " "))
            }
            // Unreachable: `ResolvedColumns::new` requires a type column or a constant type.
            (None, None) => String::new(),
        };
        self.complete_signal(Signal::with_id(kind, id))
    }

    /// Adds everything but the type and the ID.
    fn complete_signal(&self, signal: Signal) -> Result<Signal, RowError> {
        if self.mapping.activities_only {
            return Ok(signal);
        }
        let mut signal = signal.source(self.mapping.source.as_deref().unwrap_or(DEFAULT_SOURCE));
        signal.wire.identifiers = self.identifiers()?;
        if let Some(time) = self.parse_row_time()? {
            signal = signal.time(time);
        }
        if let Some(data) = self.json_object(&self.columns.data)? {
            signal = signal.data_bytes(data);
        }
        if let Some(currency) = self.symbol_currency(self.symbol_columns.iter().copied()) {
            signal = with_text_field(signal, CURRENCY_FIELD, currency);
        }
        if let Some(attributes) = self.json_object(&self.columns.attributes)? {
            signal.wire.attributes = attributes.into();
        }

        let cell = |name: &str| self.cell_value(self.columns.membership[name]).map(Cow::into_owned);
        let matched = &self.mapping.matched_departures;
        signal.wire.member_of.extend(self.mapping.membership.read(cell, matched)?);
        Ok(signal)
    }

    /// The value of a cell.
    fn cell_value(&self, column: usize) -> Result<Cow<'_, str>, RowError> {
        let text = self.raw_cell_text(column)?;
        if !(self.is_workbook && cells::is_error_or_uncalculated(&text)) {
            return Ok(text);
        }
        match cells::workbook_value(&text) {
            Ok(value) => Ok(Cow::Owned(value.to_owned())),
            Err(why) => Err(RowError::new(&self.columns.names[column], why)),
        }
    }

    /// The text of a cell, even if that is a workbook's error.
    fn raw_cell_text(&self, column: usize) -> Result<Cow<'_, str>, RowError> {
        let text = cells::normalised_text(self.rows.record.get(column).unwrap_or_default())
            .map_err(|why| RowError::new(&self.columns.names[column], why))?;
        Ok(if self.mapping.is_missing(&text) { Cow::Borrowed("") } else { text })
    }

    /// The text of a cell that holds an ID or an identifier.
    fn id_text(&self, column: usize) -> Result<String, RowError> {
        let text = self.required_text(column)?;
        let heading = &self.columns.names[column];
        match self.columns.ids.iter().find(|id| id.index == column) {
            Some(id) => {
                id.read(&text, heading, &self.notes).map_err(|why| RowError::new(heading, why))
            }
            None => Ok(text.into_owned()),
        }
    }

    fn required_text(&self, column: usize) -> Result<Cow<'_, str>, RowError> {
        let text = self.cell_value(column)?;
        if text.is_empty() {
            let why = match &*self.raw_cell_text(column)? {
                "" => "it is empty, expected a value".to_owned(),
                error => format!("it has the error {error}, expected a value"),
            };
            return Err(RowError::new(&self.columns.names[column], why));
        }
        Ok(text)
    }

    /// Builds a JSON object from these columns, omitting empty cells. Returns `None` if no cell has
    /// a value.
    fn json_object(&self, fields: &[Field]) -> Result<Option<Vec<u8>>, RowError> {
        let mut json: Vec<u8> = Vec::new();
        for field in fields {
            let text = self.cell_value(field.column)?;
            if text.is_empty() {
                continue;
            }
            if self.columns.nameless > 1 && self.columns.names[field.column].is_empty() {
                // pandas writes its index to the left of the table, without a name.
                if self.columns.names[..field.column].iter().all(String::is_empty) {
                    self.notes.add("unnamed columns to the left of the table were skipped");
                    continue;
                }
                return Err(RowError::new(
                    "",
                    format!(
                        "column {} has the value {}, but no name in the header",
                        field.column + 1,
                        excerpt_for_error(&text)
                    ),
                ));
            }

            let name = &self.columns.names[field.column];
            let semicolons = self.rows.separator == b';';
            let value = match field.decimal_comma {
                // Detection has checked the column, so this fails only for placeholders such as
                // n/a.
                Some(comma) => {
                    numbers::to_json(&split_symbol(&text).0, Some(comma), semicolons).ok()
                }
                None => values::to_json(&self.mapping, name, &text, field.form, semicolons)?,
            };
            let Some(value) = value else {
                continue;
            };

            json.push(if json.is_empty() { b'{' } else { b',' });
            json.extend_from_slice(field.key.as_bytes());
            json.extend_from_slice(value.as_bytes());
        }

        if json.is_empty() {
            return Ok(None);
        }
        json.push(b'}');
        Ok(Some(json))
    }
}
