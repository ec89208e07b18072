//! The mapping flags that `signal import` and `simulate` share.

use super::exit::{CliError, Exit};
use sojourn_formats::{
    ConsentAnswers, DateOrder, Format, ImportConsentReader, Mapping, ReadSettings,
};
use std::path::PathBuf;

const HELP_HEADING: &str = "Mapping options";

/// The flag that answers questions about a file's consent columns.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct ConsentArgs {
    /// How to read a consent column, as COLUMN=MEANING or COLUMN:VALUE=MEANING [default: detected]
    ///
    /// A column is opt-in (yes or a date means subscribed), opt-out (yes or a date means
    /// unsubscribed), sms-opt-in, sms-opt-out, labels (only values such as "unsubscribed" count) or
    /// ignore. A value is subscribed, unsubscribed, bounced or complained.
    #[arg(long, value_name = "ANSWER")]
    pub(crate) consent: Vec<String>,
}

impl ConsentArgs {
    pub(crate) fn answers(&self) -> Result<ConsentAnswers, CliError> {
        ConsentAnswers::parse(&self.consent).map_err(CliError::usage)
    }

    /// Checks the consent columns of signal files, with these answers added to those of the mapping
    /// file.
    pub(crate) fn check_consent_columns(
        &self,
        settings: &mut ReadSettings,
        files: &[PathBuf],
    ) -> Result<ImportConsentReader, CliError> {
        settings.consent_answers.extend_from_slice(&self.consent);
        Ok(settings.read_consent(files)?)
    }
}

// Each flag is serialised under its key in a mapping file.
/// Flags that map columns to the fields of a signal.
#[derive(Clone, Debug, Default, clap::Args, serde::Serialize)]
pub struct MappingArgs {
    /// Read the mapping from a TOML file; flags override it
    #[arg(long, value_name = "FILE", help_heading = HELP_HEADING)]
    #[serde(skip)]
    map: Option<PathBuf>,
    /// File format [default: detected from the name and content]
    #[arg(long, help_heading = HELP_HEADING)]
    format: Option<Format>,
    /// Sheet of a workbook, or file in a ZIP archive [default: the first sheet with the mapped
    /// columns]
    #[arg(long, visible_alias = "entry", value_name = "NAME", help_heading = HELP_HEADING)]
    sheet: Option<String>,
    /// Column with the signal ID [default: an ID derived from the row's content]
    #[arg(long, value_name = "COLUMN", help_heading = HELP_HEADING)]
    id: Option<String>,
    /// Column with the event time [default: the time of arrival]
    #[arg(long, value_name = "COLUMN", help_heading = HELP_HEADING)]
    time: Option<String>,
    /// Column with the time of day, if --time has only the date
    #[arg(long, value_name = "COLUMN", help_heading = HELP_HEADING)]
    time_of_day: Option<String>,
    /// Time zone for times without an offset, such as Europe/Amsterdam
    #[arg(long, value_name = "ZONE", help_heading = HELP_HEADING)]
    time_zone: Option<String>,
    /// Customer identifier and its column or JSON path; the first is the customer key; in a table,
    /// COLUMN:number reads 1001.0 as 1001 [default for event logs: case=case:concept:name]
    #[arg(long, value_name = "NAME=COLUMN", help_heading = HELP_HEADING)]
    customer: Vec<String>,
    /// OCEL object type that represents customers [default: the only type]
    #[arg(long, value_name = "TYPE", help_heading = HELP_HEADING)]
    object_type: Option<String>,
    /// Source to set on all signals
    #[arg(long, value_name = "TEXT", help_heading = HELP_HEADING)]
    source: Option<String>,
    /// Column or JSON field with the signal type
    #[arg(long = "type", value_name = "COLUMN", help_heading = HELP_HEADING)]
    #[serde(rename = "type")]
    kind: Option<String>,
    /// Prefix to add to each signal type
    #[arg(long, value_name = "TEXT", help_heading = HELP_HEADING)]
    type_prefix: Option<String>,
    /// Type to set on all signals, instead of reading a column
    #[arg(long, value_name = "TYPE", conflicts_with_all = ["kind", "type_prefix"], help_heading = HELP_HEADING)]
    type_const: Option<String>,
    /// Column with the date on which a stage was reached, instead of --type and --time; repeat it
    /// for each stage, or use a pattern such as 'Date entered *'
    #[arg(long, value_name = "[ACTIVITY=]COLUMN", conflicts_with_all = ["kind", "type_const", "time"], help_heading = HELP_HEADING)]
    #[serde(rename = "stage_columns")]
    stage_column: Vec<String>,
    /// Values that count as empty, such as 'NULL,(not set)'
    #[arg(long, value_name = "VALUE,…", value_delimiter = ',', help_heading = HELP_HEADING)]
    missing: Vec<String>,
    /// Columns to use as signal data; they are strings unless typed, as in
    /// amount:number,due:time,birthday:date [default: all unmapped columns]
    #[arg(long, value_name = "COLUMN,…", value_delimiter = ',', help_heading = HELP_HEADING)]
    data: Option<Vec<String>>,
    /// Columns of JSON to use as signal data
    #[arg(long, value_name = "COLUMN,…", value_delimiter = ',', help_heading = HELP_HEADING)]
    data_json: Vec<String>,
    /// Columns to use as customer attributes
    #[arg(long, value_name = "COLUMN,…", value_delimiter = ',', help_heading = HELP_HEADING)]
    attributes: Vec<String>,
    /// Column with the ID of an account that the row's customer belongs to
    #[arg(long, value_name = "COLUMN", help_heading = HELP_HEADING)]
    account: Option<String>,
    /// With --account: column with the customer's role in the account
    #[arg(long, value_name = "COLUMN", help_heading = HELP_HEADING)]
    role: Option<String>,
    /// With --account: in the rows with this value, the customer leaves the account; can be repeated
    #[arg(long, value_name = "COLUMN=VALUE", help_heading = HELP_HEADING)]
    left: Vec<String>,
    /// Column separator: one character, or `tab` [default: detected from the header]
    #[arg(long, value_name = "CHARACTER", help_heading = HELP_HEADING)]
    separator: Option<String>,
    /// Character that escapes a quote, such as \ [default: quotes are escaped by doubling them]
    #[arg(long, value_name = "CHARACTER", help_heading = HELP_HEADING)]
    escape: Option<String>,
    /// Text encoding, such as windows-1252 [default: UTF-8]
    #[arg(long, value_name = "NAME", help_heading = HELP_HEADING)]
    encoding: Option<String>,
    /// Whether the day or the month comes first in dates such as 05/03/2026 [default for
    /// `signal import` and `simulate`: detected]
    #[arg(long, value_name = "ORDER", help_heading = HELP_HEADING)]
    date_order: Option<DateOrder>,
    /// Whether the number columns of --data and --attributes use a decimal comma
    #[arg(
        long,
        value_name = "true|false",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "true",
        help_heading = HELP_HEADING
    )]
    decimal_comma: Option<bool>,
    /// Read a table's data columns as numbers if they hold unambiguous amounts, as `signal import`
    /// and `simulate` do by default
    #[arg(long, help_heading = HELP_HEADING)]
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    detect_numbers: bool,
    /// A column that stays text, even if it holds amounts (repeatable)
    #[arg(long, value_name = "COLUMN", help_heading = HELP_HEADING)]
    #[serde(rename = "text_columns")]
    text_column: Vec<String>,
    /// Column with the order number; the rows of each order become one signal with a `total` and a
    /// list of `items`, even if they are not adjacent
    #[arg(long, value_name = "COLUMN", conflicts_with = "stage_column", help_heading = HELP_HEADING)]
    gather: Option<String>,
    /// With --gather: column with the whole order's total, repeated or on one row [default:
    /// detected]
    #[arg(long, value_name = "COLUMN", help_heading = HELP_HEADING)]
    order_total: Option<String>,
    /// With --gather: column with each row's amount [default: detected]
    #[arg(long, value_name = "COLUMN", help_heading = HELP_HEADING)]
    item_total: Option<String>,
    /// With --gather: column with the price of one unit [default: detected]
    #[arg(long, value_name = "COLUMN", help_heading = HELP_HEADING)]
    item_price: Option<String>,
    /// With --gather: column with the number of units [default: detected]
    #[arg(long, value_name = "COLUMN", help_heading = HELP_HEADING)]
    item_quantity: Option<String>,
}

impl MappingArgs {
    /// Returns only the column mapping from [`MappingArgs::settings`].
    pub(super) fn mapping(&self) -> Result<Mapping, CliError> {
        self.settings().map(|settings| settings.mapping)
    }

    /// Returns the mapping file's settings, overridden by the flags.
    pub(super) fn settings(&self) -> Result<ReadSettings, CliError> {
        let invalid = |why| CliError::usage(format!("the mapping is not valid: {why}"));
        let (file, mut settings) =
            ReadSettings::parse_toml(&self.to_toml(&[])?).map_err(invalid)?;
        settings.mapping = Mapping::from_file(file).map_err(invalid)?;
        Ok(settings)
    }

    /// Returns the text of a mapping file with the flags and these answers about consent.
    pub(super) fn to_toml(&self, consent: &[String]) -> Result<String, CliError> {
        let mut mapping = self.read_mapping_file()?;
        if self.kind.is_some() {
            mapping.remove("type_const");
        }
        if self.type_const.is_some() {
            mapping.remove("type");
            mapping.remove("type_prefix");
        }

        let mut flags = toml::Table::try_from(self)
            .map_err(|error| CliError::new(Exit::Bug, error.to_string()))?;
        flags.insert("consent".to_owned(), consent.to_vec().into());
        for (key, flag) in flags {
            let is_additive = matches!(key.as_str(), "text_columns" | "consent");
            match (mapping.get_mut(&key), flag) {
                (_, toml::Value::Array(items)) if items.is_empty() => {}
                (Some(toml::Value::Array(known)), toml::Value::Array(items)) if is_additive => {
                    known.extend(items);
                }
                (_, flag) => drop(mapping.insert(key, flag)),
            }
        }
        Ok(mapping.to_string())
    }

    fn read_mapping_file(&self) -> Result<toml::Table, CliError> {
        let Some(path) = &self.map else {
            return Ok(toml::Table::new());
        };
        let name = path.display();
        let text = sojourn_formats::read_text(path)
            .map_err(|why| CliError::usage(format!("the mapping {name} cannot be read: {why}")))?;

        // Only the original text gives errors their line numbers.
        let invalid = |why| CliError::usage(format!("the mapping {name} is not valid: {why}"));
        ReadSettings::parse_toml(&text).map_err(invalid)?;
        text.parse().map_err(|error: toml::de::Error| invalid(error.to_string()))
    }
}
