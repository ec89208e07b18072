//! The mapping from columns to signal fields.

use super::{RowError, dates};
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use sojourn_journey::data::reading;
use sojourn_types::Identifier;

/// The format of an input file.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, clap::ValueEnum,
)]
#[serde(rename_all = "lowercase")]
pub enum Format {
    /// A table with a header row: delimited text, an Excel workbook (also `xlsx`) or a Parquet file
    /// (also `parquet`).
    #[value(aliases = ["xlsx", "parquet"])]
    #[serde(alias = "xlsx", alias = "parquet")]
    Csv,
    /// JSON Lines or a JSON array (also `json`): CloudEvents 1.0, or any records if the mapping
    /// names their type.
    #[value(aliases = ["json", "jsonl", "ndjson"])]
    #[serde(alias = "json", alias = "jsonl", alias = "ndjson")]
    Cloudevents,
    /// An XES event log (IEEE 1849), in which each trace is a customer.
    Xes,
    /// An OCEL 2.0 event log in JSON or XML, in which the objects of one type are the customers.
    Ocel,
}

/// The order of day and month in a date such as 05/03/2026.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, clap::ValueEnum,
)]
#[serde(rename_all = "lowercase")]
pub enum DateOrder {
    /// Day first: 05/03 is 5 March.
    Day,
    /// Month first: 05/03 is May 3.
    Month,
}

/// A mapping as written in a TOML file; every key is optional.
///
/// ```
/// let file: sojourn_formats::MappingFile = toml::from_str(r#"
///     id = "event_id"
///     time = "time"
///     source = "bank"
///     type = "activity"
///     type_prefix = "bank."
///     customer = ["application_id=application_id"]
/// "#)?;
/// let mapping = sojourn_formats::Mapping::from_file(file)?;
/// assert_eq!(mapping.prefix, "bank.");
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MappingFile {
    /// `csv`, `cloudevents`, `xes` or `ocel`. By default, it is inferred from the file name.
    pub format: Option<Format>,
    /// The column that holds the signal ID.
    pub id: Option<String>,
    /// The column that holds the signal's time.
    pub time: Option<String>,
    /// The column that holds the time of day, if `time` has only the date.
    pub time_of_day: Option<String>,
    /// The time zone of times without an offset: `Europe/Amsterdam`.
    pub time_zone: Option<String>,
    /// The source of all signals.
    pub source: Option<String>,
    /// The column that holds the signal type.
    pub r#type: Option<String>,
    /// A prefix for the values of the type column.
    pub type_prefix: Option<String>,
    /// The type of all signals.
    pub type_const: Option<String>,
    /// The OCEL object type to treat as customers.
    pub object_type: Option<String>,
    /// `NAME=COLUMN`, the customer key first.
    #[serde(default)]
    pub customer: Vec<String>,
    /// The columns that become signal data; by default, all unmapped columns. Values are text
    /// unless the name has a type suffix, as in `amount:number` or `due:time`.
    pub data: Option<Vec<String>>,
    /// The columns that become data and hold JSON.
    #[serde(default)]
    pub data_json: Vec<String>,
    /// The columns that become customer attributes. They take the same type suffixes as `data`.
    #[serde(default)]
    pub attributes: Vec<String>,
    /// The column separator: one character, or `tab`. By default, it is detected from the header.
    pub separator: Option<String>,
    /// The character that escapes a quote inside a quoted value, usually a backslash. Doubling the
    /// quote always works.
    pub escape: Option<String>,
    /// The text encoding, such as `windows-1250`. The default is UTF-8.
    pub encoding: Option<String>,
    /// The order of day and month in dates that do not start with the year.
    pub date_order: Option<DateOrder>,
    /// Whether numeric columns use a decimal comma. If unset, ambiguous numbers such as `1,250` are
    /// rejected.
    pub decimal_comma: Option<bool>,
}

/// A validated mapping from columns to signal fields.
#[derive(Clone, Debug, Default)]
pub struct Mapping {
    /// The file's format; `None` to infer it from the file name.
    pub format: Option<Format>,
    /// The column that holds the signal ID; `None` to derive IDs from each row's content.
    pub id: Option<String>,
    /// The column that holds the signal's time; `None` to use the time of arrival.
    pub time: Option<String>,
    /// The column that holds the time of day, if `time` has only the date. The two values are
    /// joined with a space.
    pub time_of_day: Option<String>,
    /// The zone of times without an offset.
    pub zone: Option<TimeZone>,
    /// The source of all signals; `None`: `import` for CSV, the event's own for CloudEvents.
    pub source: Option<String>,
    /// The column that holds the signal type.
    pub kind: Option<String>,
    /// A prefix for the values of the type column.
    pub prefix: String,
    /// The type of all signals.
    pub constant: Option<String>,
    /// The OCEL object type to treat as customers. It can be `None` if the log has only one.
    pub object_type: Option<String>,
    /// Identifier name and column (or JSON path), the customer key first.
    pub customer: Vec<Identifier>,
    /// The columns that become signal data; `None` for all unmapped columns.
    pub data: Option<Vec<String>>,
    /// The columns that hold JSON.
    pub data_json: Vec<String>,
    /// The columns that become attributes.
    pub attributes: Vec<String>,
    /// The column separator; `None` to detect it from the header.
    pub separator: Option<u8>,
    /// The character that escapes a quote inside a quoted value, usually a backslash. Doubling the
    /// quote always works.
    pub escape: Option<u8>,
    /// The text encoding; `None` for UTF-8.
    pub encoding: Option<&'static encoding_rs::Encoding>,
    /// The order of day and month in dates that do not start with the year.
    pub date_order: Option<DateOrder>,
    /// Whether numeric columns use a decimal comma. If unset, ambiguous numbers such as `1,250` are
    /// rejected.
    pub decimal_comma: Option<bool>,
    /// Whether to keep activity names verbatim, as path reports do, instead of converting them to
    /// valid signal types.
    #[doc(hidden)]
    pub keep_types: bool,
    /// Whether to leave IDs empty when there is no ID column, instead of deriving them from each
    /// row's content.
    #[doc(hidden)]
    pub without_ids: bool,
}

impl Mapping {
    /// Validates a mapping from a file or from command-line flags.
    ///
    /// # Errors
    /// A value is invalid, or two keys conflict. The message names the key.
    pub fn from_file(file: MappingFile) -> Result<Mapping, String> {
        if file.r#type.is_some() && file.type_const.is_some() {
            return Err("type and type-const cannot be used together: either read the type from a column, or give all rows the same type".to_owned());
        }
        if file.type_prefix.is_some() && file.type_const.is_some() {
            return Err("type-prefix can be used with type, but not with type-const".to_owned());
        }
        if file.time_of_day.is_some() && file.time.is_none() {
            return Err("time-of-day needs time, the column with the date".to_owned());
        }

        let zone = file
            .time_zone
            .map(|name| {
                reading::parse_zone_name(&name).map_err(|_| {
                    format!("unknown time-zone {name:?}; use a name such as Europe/Paris")
                })
            })
            .transpose()?;
        let customer = file
            .customer
            .iter()
            .map(|text| {
                text.parse::<Identifier>().map_err(|_| {
                    format!("customer {text:?} is not NAME=COLUMN, for example application_id=application_id")
                })
            })
            .collect::<Result<Vec<_>, _>>()?;
        let separator = file.separator.as_deref().map(separator).transpose()?;
        let escape = match file.escape.as_deref().map(str::as_bytes) {
            None => None,
            Some([one]) if one.is_ascii_punctuation() && *one != b'"' => Some(*one),
            Some(_) => return Err("escape must be a single character, such as \\".to_owned()),
        };
        let encoding = file.encoding.as_deref().map(parse_encoding).transpose()?;

        Ok(Mapping {
            format: file.format,
            id: file.id,
            time: file.time,
            time_of_day: file.time_of_day,
            zone,
            source: file.source,
            kind: file.r#type,
            prefix: file.type_prefix.unwrap_or_default(),
            constant: file.type_const,
            object_type: file.object_type,
            customer,
            data: file.data,
            data_json: file.data_json,
            attributes: file.attributes,
            separator,
            escape,
            encoding,
            date_order: file.date_order,
            decimal_comma: file.decimal_comma,
            keep_types: false,
            without_ids: false,
        })
    }

    /// The columns that are mapped to the ID, time, type and customer.
    pub(super) fn columns(&self) -> impl Iterator<Item = &str> {
        let names = [&self.id, &self.time, &self.time_of_day, &self.kind];
        names
            .into_iter()
            .flatten()
            .chain(self.customer.iter().map(|identifier| &identifier.value))
            .map(String::as_str)
    }

    /// Parses a time, using the mapping's zone and date order if necessary.
    pub(super) fn parse_time(&self, column: &str, text: &str) -> Result<Timestamp, RowError> {
        if let Ok(time) = text.parse::<Timestamp>() {
            return Ok(time);
        }
        self.parse_local_time(text).map_err(|why| RowError::new(column, format!("{text:?} {why}")))
    }

    /// Parses a time in any supported format other than ISO 8601 with an offset.
    fn parse_local_time(&self, text: &str) -> Result<Timestamp, String> {
        if let Some(time) = reading::parse_zoned_time(text) {
            return Ok(time);
        }
        let wrong = match text.parse::<DateTime>() {
            Ok(local) => return self.resolve_in_zone(local, None),
            Err(wrong) => wrong,
        };
        let none = || {
            format!(
                "is not a valid time, expected one such as 2011-10-01T00:38:44.546+02:00 ({wrong})"
            )
        };
        let usual = dates::to_iso_time(text, self.date_order)?.ok_or_else(none)?;
        match usual.text.parse::<Timestamp>() {
            Ok(time) => Ok(time),
            Err(_) => {
                let local = usual.text.parse().map_err(|_| none())?;
                self.resolve_in_zone(local, usual.zone.as_deref())
            }
        }
    }

    /// Resolves a local time in the mapping's zone. `letters` is an abbreviation such as `PST` that
    /// followed the time. It must match the zone, and disambiguates the hour that repeats when
    /// clocks go back.
    fn resolve_in_zone(&self, local: DateTime, letters: Option<&str>) -> Result<Timestamp, String> {
        let Some(zone) = &self.zone else {
            return Err(match letters {
                Some(letters) => format!(
                    "has no offset, and several zones are called {letters}; specify one, for example --time-zone \
                     America/Los_Angeles"
                ),
                None => "has no offset; add one (…+02:00), or specify a zone such as --time-zone Europe/Amsterdam"
                    .to_owned(),
            });
        };
        let time =
            reading::precise_instant(local, zone).map_err(|e| format!("is out of range: {e}"))?;
        let Some(letters) = letters else {
            return Ok(time);
        };
        let later = zone.to_ambiguous_timestamp(local).later().unwrap_or(time);
        let named = |time: &Timestamp| zone.to_offset_info(*time).abbreviation() == letters;
        [time, later].into_iter().find(named).ok_or_else(|| {
            format!(
                "names the zone {letters}, but at that time --time-zone {} is {}",
                zone.iana_name().unwrap_or_default(),
                zone.to_offset_info(time).abbreviation()
            )
        })
    }

    /// A short hash of the mapping, for detecting whether it has changed.
    pub fn fingerprint(&self) -> String {
        use sha2::Digest as _;
        let mut text = format!(
            "{:?}|{:?}|{:?}|{:?}|{:?}|{:?}|{:?}|{:?}|{:?}|{:?}|{:?}|{:?}",
            self.format,
            self.id,
            self.time,
            self.zone.as_ref().and_then(|z| z.iana_name()),
            self.source,
            self.kind,
            self.prefix,
            self.constant,
            self.customer,
            self.data,
            self.data_json,
            self.attributes
        );

        // Newer options are appended only when set, so that existing mappings keep their
        // fingerprints.
        if (self.separator, self.encoding, self.date_order) != (None, None, None) {
            text.push_str(&format!(
                "|{:?}|{:?}|{:?}",
                self.separator,
                self.encoding.map(encoding_rs::Encoding::name),
                self.date_order
            ));
        }
        if let Some(escape) = self.escape {
            text.push_str(&format!("|escape {escape}"));
        }
        if let Some(comma) = self.decimal_comma {
            text.push_str(&format!("|decimal comma {comma}"));
        }
        if let Some(column) = &self.time_of_day {
            text.push_str(&format!("|time of day {column:?}"));
        }
        if let Some(name) = &self.object_type {
            text.push_str(&format!("|object type {name:?}"));
        }

        hex::encode(&sha2::Sha256::digest(text.as_bytes())[..8])
    }
}

/// The format that a lower-case file name suggests.
pub(super) fn format_by_extension(name: &str) -> Option<Format> {
    match name.rsplit_once('.')?.1 {
        "csv" | "tsv" | "xlsx" | "xlsm" | "parquet" => Some(Format::Csv),
        "json" | "xml" if name.contains(".ocel.") => Some(Format::Ocel),
        "jsonl" | "ndjson" | "json" => Some(Format::Cloudevents),
        "xes" | "xml" => Some(Format::Xes),
        "jsonocel" | "xmlocel" => Some(Format::Ocel),
        _ => None,
    }
}

#[doc(hidden)]
pub fn separator(text: &str) -> Result<u8, String> {
    match (text, text.as_bytes()) {
        ("tab" | "\\t", _) => Ok(b'\t'),
        ("comma", _) => Ok(b','),
        ("semicolon", _) => Ok(b';'),
        (_, [one]) if one.is_ascii() && !matches!(one, b'"' | b'\r' | b'\n') => Ok(*one),
        _ => Err(format!(
            "separator {text:?} must be a single character, such as ; or |, or the word tab"
        )),
    }
}

pub(super) fn parse_encoding(name: &str) -> Result<&'static encoding_rs::Encoding, String> {
    encoding_rs::Encoding::for_label_no_replacement(name.as_bytes()).ok_or_else(|| {
        format!(
            "unknown encoding {name:?}, expected one such as utf-8, utf-16le, windows-1252, windows-1250 or shift_jis"
        )
    })
}
