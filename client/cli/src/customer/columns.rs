//! The `--column` flag of `customer enrol` and `customer import`, and how they show a file's
//! columns.

use crate::exit::CliError;
use crate::table::{Align, Table};
use serde_json::{Value, json};
use sojourn_proto::v1::{self, ColumnFormat, ColumnRole};

const COLUMN_ROLE_NAMES: [(&str, ColumnRole); 8] = [
    ("key", ColumnRole::Key),
    ("identifier", ColumnRole::Identifier),
    ("attribute", ColumnRole::Attribute),
    ("data", ColumnRole::Data),
    ("topic", ColumnRole::Topic),
    ("account", ColumnRole::Account),
    ("role", ColumnRole::AccountRole),
    ("ignore", ColumnRole::Unspecified),
];
/// The word in `--column HEADING=link:NAME`, which leaves the column's role as it is.
const LINK_USE: &str = "link";
/// The use that `--column HEADING=tracking` stands for.
const TRACKING_COLUMN_USE: &str = "attribute:email_tracking_consent:boolean";
const COLUMN_FORMAT_NAMES: [(&str, ColumnFormat); 9] = [
    ("text", ColumnFormat::Unspecified),
    ("number", ColumnFormat::Number),
    ("boolean", ColumnFormat::Boolean),
    ("date", ColumnFormat::Date),
    ("time", ColumnFormat::Time),
    ("day-first", ColumnFormat::TimeDayFirst),
    ("month-first", ColumnFormat::TimeMonthFirst),
    ("list", ColumnFormat::List),
    ("list-replace", ColumnFormat::ListReplace),
];

/// The headings that `--column` flags name.
pub(super) fn headings_in_flags(flags: &[String]) -> Vec<String> {
    flags.iter().filter_map(|text| Some(text.rsplit_once('=')?.0.to_owned())).collect()
}

/// A flag that refers to a heading, as it is typed in a shell.
pub(super) fn flag_for_heading(flag: &str, heading: &str, usage: &str) -> String {
    format!("--{flag} {}", shell_quote(&format!("{heading}={usage}")))
}

pub(crate) fn shell_quote(text: &str) -> String {
    format!("'{}'", text.replace(char::is_control, " ").replace('\'', r"'\''"))
}

pub(super) fn apply_column_flags(
    columns: &mut [v1::AudienceColumn],
    flags: &[String],
) -> Result<(), CliError> {
    flags.iter().try_for_each(|text| {
        apply_column_flag(columns, text)
            .map_err(|why| CliError::usage(format!("--column {text}: {why}")))
    })
}

pub(super) fn columns_table(
    columns: &[v1::AudienceColumn],
    consent: &[v1::ConsentColumn],
) -> Table {
    let mut table = Table::new(&["column", "use", "example"].map(|name| (name, Align::Left)));
    for column in columns {
        let example = column.samples.first().cloned().unwrap_or_default();
        let used = match (is_consent_column(column, consent), column.role()) {
            (true, ColumnRole::Unspecified) => "consent".to_owned(),
            (false, _) | (_, ColumnRole::Topic) => role_text(column),
            (true, _) => format!("{}, and consent", role_text(column)),
        };
        let used = match (column.linked_identifier.as_str(), used.as_str()) {
            ("", _) => used.clone(),
            (name, "ignore") => format!("identifier:{name}"),
            (name, _) => format!("{used}, and identifier:{name}"),
        };
        table.row([column.heading.clone(), used, example]);
    }
    table
}

pub(super) fn is_consent_column(
    column: &v1::AudienceColumn,
    consent: &[v1::ConsentColumn],
) -> bool {
    consent.iter().any(|c| c.applied && c.name == column.heading)
}

pub(super) fn to_json(columns: &[v1::AudienceColumn]) -> Value {
    let describe = |column: &v1::AudienceColumn| {
        let mut value = json!({ "heading": column.heading, "use": role_text(column) });
        if !column.linked_identifier.is_empty() {
            value["linked_identifier"] = column.linked_identifier.as_str().into();
        }
        value
    };
    columns.iter().map(describe).collect()
}

/// Applies one `--column`.
fn apply_column_flag(columns: &mut [v1::AudienceColumn], text: &str) -> Result<(), String> {
    let (heading, usage) = text.rsplit_once('=').ok_or("expected HEADING=ROLE")?;
    let is_named = |c: &v1::AudienceColumn| c.heading.to_lowercase() == heading.to_lowercase();
    let index =
        columns.iter().position(is_named).ok_or("the file has no column with this heading")?;
    let usage = if usage == "tracking" { TRACKING_COLUMN_USE } else { usage };
    let mut parts = usage.splitn(3, ':');
    let word = parts.next().unwrap_or_default();
    if word == LINK_USE {
        let name = parts.next().ok_or("expected link:IDENTIFIER, or link:none")?;
        link_column(columns, index, if name == "none" { "" } else { name });
        return Ok(());
    }

    let role = parse_choice(&COLUMN_ROLE_NAMES, word)?;
    if role == ColumnRole::Key {
        columns
            .iter_mut()
            .filter(|c| c.role() == ColumnRole::Key)
            .for_each(|column| column.set_role(ColumnRole::Identifier));
    }
    let column = &mut columns[index];
    column.set_role(role);
    if let Some(name) = parts.next().filter(|name| !name.is_empty()) {
        column.name = name.to_owned();
    }
    if let Some(format) = parts.next() {
        column.set_format(parse_choice(&COLUMN_FORMAT_NAMES, format)?);
    }

    let is_identifier = matches!(role, ColumnRole::Key | ColumnRole::Identifier);
    if role == ColumnRole::Unspecified || (is_identifier && column.name == column.linked_identifier)
    {
        column.linked_identifier.clear();
    }
    Ok(())
}

/// Makes a column the only one that supplies an application's identifier, or with an empty name,
/// makes it supply none.
pub(super) fn link_column(columns: &mut [v1::AudienceColumn], index: usize, identifier: &str) {
    for other in columns.iter_mut().filter(|other| other.linked_identifier == identifier) {
        other.linked_identifier.clear();
    }
    identifier.clone_into(&mut columns[index].linked_identifier);
}

fn parse_choice<T: Copy>(choices: &[(&str, T)], word: &str) -> Result<T, String> {
    let found = choices.iter().find(|(name, _)| *name == word);
    found.map(|(_, choice)| *choice).ok_or_else(|| {
        let names = Vec::from_iter(choices.iter().map(|(name, _)| *name));
        format!("{word:?} is not one of {}", names.join(", "))
    })
}

/// Formats a column's role in the syntax of `--column`.
fn role_text(column: &v1::AudienceColumn) -> String {
    let role = COLUMN_ROLE_NAMES.iter().find(|(_, role)| *role == column.role());
    let format = COLUMN_FORMAT_NAMES.iter().find(|(_, f)| *f == column.format());
    let role = role.map_or("", |r| r.0);
    let format = format.map_or("", |f| f.0);
    match column.role() {
        ColumnRole::Account if column.format() == ColumnFormat::List => format!("{role}::{format}"),
        ColumnRole::Unspecified | ColumnRole::Account | ColumnRole::AccountRole => role.to_owned(),
        ColumnRole::Topic => format!("{role}:{}", column.name),
        ColumnRole::Key | ColumnRole::Identifier if column.format() != ColumnFormat::Number => {
            format!("{role}:{}", column.name)
        }
        _ => format!("{role}:{}:{format}", column.name),
    }
}
