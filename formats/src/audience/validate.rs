//! Checks that the uses chosen for a file's columns fit together.

use super::AudienceFile;
use super::lists_and_topics::ListColumnMode;
use crate::problems::Problems;
use crate::unpack::format_names;
use sojourn_journey::data::list::{TAGS_ATTRIBUTE, check_item};
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::limits::{MAX_ATTRIBUTES_PER_CUSTOMER, MAX_SIGNAL_IDENTIFIERS};
use sojourn_proto::v1::{AudienceColumn, ColumnRole};
use std::collections::HashMap;

pub(super) const MAX_NAME_BYTES: usize = 64;
const MAX_TAGS_ADDED_TO_ALL_ROWS: usize = 20;

pub(super) fn validate_columns(
    file: &AudienceFile,
    columns: &[AudienceColumn],
    problems: &mut Problems,
) {
    let count = |role| columns.iter().filter(|c| c.role() == role).count();
    match count(ColumnRole::Key) {
        0 => problems.add("choose the column that identifies each person"),
        1 => {}
        _ => problems.add("only one column can be the primary identifier"),
    }
    if count(ColumnRole::Identifier) >= MAX_SIGNAL_IDENTIFIERS {
        problems.add(format!("at most {MAX_SIGNAL_IDENTIFIERS} columns can be identifiers"));
    }
    if count(ColumnRole::Attribute) > MAX_ATTRIBUTES_PER_CUSTOMER {
        problems.add(format!("at most {MAX_ATTRIBUTES_PER_CUSTOMER} columns can be attributes"));
    }
    if !file.has_read_topics(columns) {
        problems.add("the topic columns have changed; call `read_topics` first");
    }

    problems.check(super::application_ids::validate_links(file, columns));
    problems.check(super::accounts::validate_columns(file, columns));

    let mut uses_by_name = HashMap::new();
    for column in columns {
        let AudienceColumn { heading, name, .. } = column;
        match column.role() {
            ColumnRole::Unspecified | ColumnRole::Account | ColumnRole::AccountRole => {}
            ColumnRole::Topic => {
                problems.check(validate_topic(file, column));
            }
            _ if name.trim() != name || name.is_empty() || name.len() > MAX_NAME_BYTES => {
                problems.add(format!(
                    "column {heading:?} needs a name of 1 to {MAX_NAME_BYTES} characters, without spaces around it"
                ));
            }
            ColumnRole::Key | ColumnRole::Identifier if Identifier::new(name, "x").is_err() => {
                problems.add(format!(
                    "the identifier name {name:?} must start with a lowercase letter, followed by lowercase letters, \
                     digits or underscores"
                ));
            }
            _ if super::own_export::is_current_address_column(column) => {}
            role => {
                // Identifiers and attributes share the `customer` namespace, while signal data has
                // its own. Only a list can come from several columns.
                let usage = ListColumnMode::for_column(column);
                let earlier = uses_by_name.insert((role == ColumnRole::Data, name.as_str()), usage);
                if earlier.is_some_and(|earlier| earlier.is_none() || earlier != usage) {
                    problems.add(format!(
                        "two columns are both imported as {name:?}; only lists with the same format can share a name"
                    ));
                }
            }
        }
    }

    let tags = &file.options.tags;
    if tags.len() > MAX_TAGS_ADDED_TO_ALL_ROWS {
        problems.add(format!("at most {MAX_TAGS_ADDED_TO_ALL_ROWS} tags can be added to everyone"));
    }
    problems.check(tags.iter().try_for_each(|tag| check_item(tag)));
    if !tags.is_empty() && uses_by_name.get(&(false, TAGS_ATTRIBUTE)) == Some(&None) {
        problems.add(format!(
            "to tag everyone, the column that is imported as {TAGS_ATTRIBUTE:?} must be a list, or get another name"
        ));
    }
}

fn validate_topic(file: &AudienceFile, column: &AudienceColumn) -> Result<(), String> {
    let topics = &file.options.topics;
    if topics.contains_key(&column.name) {
        return Ok(());
    }
    let advice = if topics.is_empty() {
        "add it to the policy's `topics` first".to_owned()
    } else {
        format!("it has {}", format_names(&Vec::from_iter(topics.keys().cloned())))
    };
    Err(format!(
        "the contact policy has no topic {:?} for column {:?}; {advice}",
        column.name, column.heading
    ))
}
