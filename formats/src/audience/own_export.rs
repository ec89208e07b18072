//! Reads Sojourn's own export of customers, whose headings state each column's use. In other files,
//! a heading such as `Price (list)` means something else.

use crate::consent::{EXPORTED_CONSENT_HEADING, suggests_consent};
use sojourn_journey::data::signal::Identifier;
use sojourn_proto::v1::{AudienceColumn, ColumnFormat, ColumnRole};

pub(super) fn is_sojourn_export(headings: &[String]) -> bool {
    headings.iter().any(|heading| heading == EXPORTED_CONSENT_HEADING)
}

/// Whether a column such as `email (current)` has the address that replaced a customer's key. It is
/// an attribute with the key's name.
pub(super) fn is_current_address_column(column: &AudienceColumn) -> bool {
    column.role() == ColumnRole::Attribute
        && column.heading.strip_suffix(" (current)") == Some(column.name.as_str())
}

/// An export starts with the customer key.
pub(super) fn key_column(headings: &[String]) -> Option<usize> {
    (is_sojourn_export(headings) && Identifier::new(&headings[0], "x").is_ok()).then_some(0)
}

/// The columns with stored attributes. One such as `accepts_marketing` may be older than the
/// customer's consent, so it is not read as consent. A heading such as `Do not email` has been added
/// to the file.
pub(super) fn attribute_indexes(headings: &[String]) -> Vec<usize> {
    if !is_sojourn_export(headings) {
        return Vec::new();
    }
    let is_attribute = |heading: &str| {
        heading.ends_with(" (list)")
            || heading.ends_with(" (json)")
            || (heading.starts_with(char::is_lowercase) && !heading.contains(' '))
    };
    (0..headings.len()).filter(|index| is_attribute(&headings[*index])).collect()
}

/// Points out the columns that have less effect than their headings suggest.
pub(super) fn notes(headings: &[String]) -> Vec<String> {
    if !is_sojourn_export(headings) {
        return Vec::new();
    }
    let attributes = attribute_indexes(headings);
    let notes = headings.iter().enumerate().filter_map(|(index, heading)| match heading.rsplit_once(' ') {
        Some((_, "(json)")) => Some(format!("column {heading:?} has nested values, which an import cannot store")),
        _ if attributes.contains(&index) && suggests_consent(heading) => Some(format!(
            "consent comes from column {EXPORTED_CONSENT_HEADING:?}; column {heading:?} counts only if you name it in --consent"
        )),
        _ => None,
    });
    notes.collect()
}

/// Gives proposed columns the names and uses that their headings state.
pub(super) fn map_columns_by_export_headings(headings: &[String], columns: &mut [AudienceColumn]) {
    if !is_sojourn_export(headings) {
        return;
    }
    for (heading, column) in headings.iter().zip(columns) {
        let (name, role, format) = match heading.rsplit_once(' ') {
            Some((name, "(list)")) => (name, ColumnRole::Attribute, ColumnFormat::List),
            Some((name, "(current)")) => (name, ColumnRole::Attribute, ColumnFormat::Unspecified),
            Some((name, "(topic)")) => (name, ColumnRole::Topic, ColumnFormat::Unspecified),
            Some((_, "(consent)" | "(json)") | ("Email" | "SMS", "suppression")) => {
                column.set_role(ColumnRole::Unspecified);
                continue;
            }
            None if column.role() == ColumnRole::Attribute => {
                (heading.as_str(), ColumnRole::Attribute, column.format())
            }
            _ => continue,
        };
        name.clone_into(&mut column.name);
        column.set_role(role);
        column.set_format(format);
    }
}
