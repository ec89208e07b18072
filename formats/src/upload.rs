//! Event logs that are uploaded to a server: lists their columns, proposes a mapping, and reads
//! them with it.

mod activity;
mod columns;
mod earlier;
mod orders;
mod propose;

pub use earlier::UploadOutline;

use super::encoding::{FileError, check_encoding};
use super::mapping::{DateOrder, Format, Mapping, MappingFile, format_by_extension};
use super::unpack::{self, ExpansionLimit, SeekableSource, UnpackOptions};
use super::{
    FormatReader, GatherSettings, ImportConsentReader, ImportDefinition, NamedFile, ReadSettings,
    Reader, TypeNames, open,
};
use bytes::Bytes;
use columns::Layout;
use sojourn_proto::v1::{EventLogColumn, EventLogMapping, EventLogPreview, ImportSource};
use std::io::Cursor;
use std::sync::Arc;

/// Values shown for each column.
const SAMPLES_PER_COLUMN: usize = 3;

/// An uploaded event log in any format that [`Reader`] reads.
#[doc(hidden)]
pub struct LogUpload {
    name: String,
    source: SeekableSource,
    /// The most bytes that it may expand to.
    max_bytes: Option<u64>,
    /// The connected applications whose export the file may be.
    sources: Vec<ImportSource>,
    proposes_orders: bool,
    /// The definition of the log that the file goes into.
    definition: Option<ImportDefinition>,
}

impl LogUpload {
    /// A file whose name has no known extension is read as CSV.
    pub fn new(name: &str, bytes: Bytes) -> LogUpload {
        let size = bytes.len() as u64;
        LogUpload {
            name: name.to_owned(),
            source: SeekableSource::new(Cursor::new(bytes), size, Arc::default()),
            max_bytes: UnpackOptions::for_upload().max_bytes,
            sources: Vec::new(),
            proposes_orders: false,
            definition: None,
        }
    }

    /// Like [`LogUpload::new`], for a file of an import job.
    ///
    /// # Errors
    /// The file cannot be opened.
    pub fn from_stored(file: &NamedFile) -> std::io::Result<LogUpload> {
        Ok(LogUpload {
            source: file.open()?,
            max_bytes: UnpackOptions::for_stored_file().max_bytes,
            ..LogUpload::new(&file.name.to_string_lossy(), Bytes::new())
        })
    }

    /// Adds the file to a definition's log, unless it is a connected shop's export.
    pub fn with_definition(self, definition: ImportDefinition) -> LogUpload {
        LogUpload { definition: Some(definition), ..self }
    }

    /// Allows the file to be an export of orders from one of these applications. With `propose`, a
    /// proposed mapping can say so, or gather the rows of any table of orders.
    pub fn with_orders(self, sources: Vec<ImportSource>, propose: bool) -> LogUpload {
        LogUpload { sources, proposes_orders: propose, ..self }
    }

    /// Fills in a preview's format, sheets, columns and mapping, and opens the file with that
    /// mapping.
    ///
    /// # Errors
    /// The file cannot be read, or the mapping is incomplete or does not fit it.
    pub fn open(
        &self,
        mapping: EventLogMapping,
        propose: bool,
        type_names: TypeNames,
        preview: &mut EventLogPreview,
    ) -> Result<Reader, String> {
        self.open_with_settings(mapping, propose, type_names, preview).map(|(reader, _)| reader)
    }

    /// Like [`LogUpload::open`], and also returns settings that read the file in the same way.
    ///
    /// # Errors
    /// As for [`LogUpload::open`].
    pub fn open_with_settings(
        &self,
        mapping: EventLogMapping,
        propose: bool,
        type_names: TypeNames,
        preview: &mut EventLogPreview,
    ) -> Result<(Reader, ReadSettings), String> {
        let limit = ExpansionLimit {
            read: Arc::default(),
            size: Some(self.source.size()),
            max_bytes: self.max_bytes,
        };
        preview.sheets = unpack::sheet_or_entry_names(self.source.clone(), &limit);

        let mapping = preview.mapping.insert(mapping);
        let mut layout = self.detect_layout(mapping);
        if propose && mapping.sheet.is_empty() {
            // The first sheet is often a cover or a summary. A file that cannot be decoded may be
            // the log, so it is not skipped.
            let may_be_log = |layout: &Result<Layout, FileError>| match layout {
                Ok(layout) => layout.has_dates(),
                Err(error) => matches!(error, FileError::Encoding(_)),
            };
            for sheet in preview.sheets.iter().take(super::settings::MAX_SHEETS_TRIED) {
                if may_be_log(&layout) {
                    break;
                }
                let other = EventLogMapping { sheet: sheet.clone(), ..mapping.clone() };
                let found = self.detect_layout(&other);
                if may_be_log(&found) {
                    *mapping = other;
                    layout = found;
                }
            }
        }

        let layout = match layout {
            Ok(layout) => layout,
            Err(FileError::Encoding(error)) => {
                preview.needs_encoding = true;
                return Err(error.without_flags());
            }
            Err(FileError::Other(why)) => return Err(why),
        };
        layout.format_name().clone_into(&mut preview.format);
        let stages = propose::stage_column_entries(&layout);
        for (column, stage) in layout.columns.iter().zip(&stages) {
            let samples = column.values.iter().take(SAMPLES_PER_COLUMN);
            preview.columns.push(EventLogColumn {
                name: column.name.clone(),
                samples: samples.map(|value| super::audience::truncate_sample(value)).collect(),
                stage: stage.clone().unwrap_or_default(),
                is_number: false,
            });
        }

        preview.shops = orders::matching_shops(&layout, &self.sources);
        if propose {
            propose::fill_in_mapping(&self.name, &layout, &stages, mapping);
        }
        if propose && self.proposes_orders {
            orders::propose(&layout, &preview.shops, mapping);
        }
        let last_upload = self.definition.as_ref().and_then(|log| log.last_upload.as_ref());
        if propose && let Some(last) = last_upload {
            earlier::repeat_choices(last, &preview.columns, mapping);
        }
        if !mapping.orders_of.is_empty() {
            let shop = self.sources.iter().find(|source| source.name == mapping.orders_of);
            let shop = shop.ok_or("the shop is not connected, or its orders cannot be imported")?;
            preview.needs_currency = orders::needs_currency(&layout, shop);
            return self.open_export(shop, mapping);
        }

        let mapping = &propose::with_default_activity(&self.name, &layout, &stages, mapping);
        let mut settings = build_read_settings(mapping, &layout)?;
        settings.max_bytes = self.max_bytes;
        let constant = constant_activity(mapping, &layout);
        settings.mapping.constant = constant.map(|activity| type_names.type_of(activity));
        settings.type_names = type_names;
        let open = |settings: &ReadSettings| settings.open_source(&self.name, &self.source);
        let activities = settings.activities_in(open(&settings.for_survey()).into_iter());
        settings.type_names.assign_all(activities);

        let consent = ImportConsentReader::new(&mapping.consent)?;
        let surveyed = consent.survey_file(&settings, &self.name, &open);
        preview.consent_columns = consent.columns();
        surveyed.map_err(|error| error.to_string())?;
        consent.check_answers()?;

        settings.detect_numbers = true;
        settings.log = self.definition.as_ref().and_then(ImportDefinition::log).map(str::to_owned);
        settings.text_columns.clone_from(&mapping.text_columns);
        settings.consent = Some(consent);
        let mut reader = open(&settings).map_err(|error| error.to_string())?;
        if let Some(name) = constant {
            reader.declare_activity(name);
            if let Some(note) = activity::mixed_status_note(&layout.columns) {
                reader.notes.add(&note);
            }
        }

        if self.proposes_orders
            && let Some(note) = orders::unconnected_shop_note(&layout, &self.sources)
        {
            reader.notes.add(&note);
        }

        if let FormatReader::Csv(rows) = &reader.rows {
            for column in &mut preview.columns {
                column.is_number = rows.is_number_column(&column.name);
            }
        }
        Ok((reader, settings))
    }

    fn open_export(
        &self,
        shop: &ImportSource,
        mapping: &EventLogMapping,
    ) -> Result<(Reader, ReadSettings), String> {
        let mut settings = base_settings(mapping, MappingFile::default())?;
        settings.max_bytes = self.max_bytes;
        settings.read_orders_of(shop, non_empty(mapping.currency.trim()).as_deref())?;
        let reader = settings.open_source(&self.name, &self.source);
        Ok((reader.map_err(|error| error.to_string())?, settings))
    }

    fn detect_layout(&self, mapping: &EventLogMapping) -> Result<Layout, FileError> {
        let mut settings = base_settings(mapping, MappingFile::default())?;
        settings.max_bytes = self.max_bytes;
        let options = settings.unpack_options();
        let open_file = || {
            open::from_seekable(
                self.source.clone(),
                self.source.size(),
                settings.encoding,
                &options,
            )
            .map_err(|error| error.to_string())
        };
        let mut opened = open_file()?;
        if !opened.contents.is_table {
            check_encoding(opened.reader)?;
            opened = open_file()?;
        }

        let by_name = || format_by_extension(&unpack::name_without_compression(&self.name));
        let format = settings.detect_format(&self.name, &mut opened).or_else(by_name);
        Ok(Layout::read(opened.reader, format.unwrap_or(Format::Csv))?)
    }
}

fn non_empty(text: &str) -> Option<String> {
    Some(text.to_owned()).filter(|text| !text.is_empty())
}

/// The settings that do not depend on the columns.
fn base_settings(mapping: &EventLogMapping, mut file: MappingFile) -> Result<ReadSettings, String> {
    file.encoding = non_empty(&mapping.encoding);
    file.time_zone = non_empty(&mapping.time_zone);
    file.date_order = match mapping.date_order.as_str() {
        "" => None,
        "day" => Some(DateOrder::Day),
        "month" => Some(DateOrder::Month),
        _ => return Err("the date order must be day or month".to_owned()),
    };
    let mut settings = ReadSettings::from(Mapping::from_file(file)?);
    settings.sheet = non_empty(&mapping.sheet);
    settings.missing.clone_from(&mapping.missing);
    Ok(settings)
}

/// The activity of every row, unless the file itself names the activities.
fn constant_activity<'a>(mapping: &'a EventLogMapping, layout: &Layout) -> Option<&'a str> {
    let is_named_in_file =
        layout.is_cloud_events || !mapping.activity.is_empty() || !mapping.stage_columns.is_empty();
    Some(mapping.constant_activity.trim()).filter(|name| !is_named_in_file && !name.is_empty())
}

fn build_read_settings(mapping: &EventLogMapping, layout: &Layout) -> Result<ReadSettings, String> {
    let mut file = MappingFile { format: Some(layout.format), ..MappingFile::default() };
    let has_stages = !mapping.stage_columns.is_empty();
    let needs_columns = !has_stages && !layout.is_cloud_events;
    let has_activity = !mapping.activity.is_empty() || constant_activity(mapping, layout).is_some();
    for (chosen, what) in [
        (!mapping.customer.is_empty(), "identifies the customer"),
        (!needs_columns || has_activity, "names the activity, or name one activity for all rows"),
        (!needs_columns || !mapping.time.is_empty(), "holds the time"),
    ] {
        if !chosen {
            return Err(format!("choose the column that {what}"));
        }
    }

    sojourn_journey::data::signal::Identifier::new(&mapping.identifier, "x")?;
    file.customer = vec![format!("{}={}", mapping.identifier, mapping.customer)];
    if needs_columns {
        file.r#type = non_empty(&mapping.activity);
        file.time = non_empty(&mapping.time);
        file.time_of_day = non_empty(&mapping.time_of_day);
    }
    if !layout.is_cloud_events {
        file.id = non_empty(&mapping.id);
    }
    file.object_type = non_empty(&mapping.object_type);

    let mut settings = base_settings(mapping, file)?;
    settings.stage_columns.clone_from(&mapping.stage_columns);
    settings.backfills_orders = true;
    settings.gather = GatherSettings {
        order_number: non_empty(&mapping.gather),
        order_total: non_empty(&mapping.order_total),
        item_total: non_empty(&mapping.item_total),
        item_price: non_empty(&mapping.item_price),
        item_quantity: non_empty(&mapping.item_quantity),
    };
    Ok(settings)
}
