//! The attributes and signal data in a list's rows.

use crate::limits::MAX_AUDIENCE_DATA_BYTES;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::list::{
    ListEdit, TAGS_ATTRIBUTE, check_item, item_comparison_key, items_of,
};
use sojourn_journey::data::signal::Signal;
use sojourn_journey::data::value::Value;
use sojourn_node_runtime::errors::invalid_field;
use sojourn_proto::v1::{self, ImportedListItems};
use std::collections::{BTreeMap, HashSet};
use tonic::Status;

/// Parses a JSON object, for which an empty text may stand.
///
/// # Errors
/// The text is not a JSON object.
pub fn parse_json_object(json: &[u8]) -> Result<BTreeMap<String, Value>, String> {
    if json.is_empty() {
        return Ok(BTreeMap::new());
    }
    match Value::from_json(json)? {
        Value::Map(object) => Ok(object),
        other => Err(format!("expected a JSON object, found {}", other.kind())),
    }
}

/// Parses a request's `data`, whose fields go into everyone's signal.
pub(crate) fn parse_shared_signal_data(json: &[u8]) -> Result<BTreeMap<String, Value>, Status> {
    if json.len() > MAX_AUDIENCE_DATA_BYTES {
        return Err(invalid_field(
            "data",
            format!("expected at most {MAX_AUDIENCE_DATA_BYTES} bytes"),
        ));
    }
    parse_json_object(json).map_err(|why| invalid_field("data", why))
}

/// Makes a row's signal add the row's list items.
///
/// # Errors
/// An item is invalid, the row gives an attribute twice, or one of its other attributes would be
/// mistaken for a list edit.
pub fn add_list_items_to_signal(
    signal: &mut v1::Signal,
    lists: &[ImportedListItems],
) -> Result<(), String> {
    if lists.iter().all(|list| list.items.is_empty()) {
        return Ok(());
    }

    let mut attributes = parse_json_object(&signal.attributes)?;
    let looks_like_edit =
        attributes.iter().find(|(_, value)| ListEdit::from_value(value).is_some());
    if let Some((name, _)) = looks_like_edit {
        return Err(format!(
            "the attribute {name:?} has `$add` or `$remove`, which a row with list items cannot store; import it as a \
             list, or on its own"
        ));
    }

    for list in lists.iter().filter(|list| !list.items.is_empty()) {
        list.items.iter().try_for_each(|item| check_item(item))?;
        let edit = ListEdit::adding(list.items.clone()).to_value();
        if attributes.insert(list.attribute.clone(), edit).is_some() {
            return Err(format!("the attribute {:?} is given twice", list.attribute));
        }
    }
    signal.attributes = Value::Map(attributes).to_json().into();
    signal.edit_lists = true;
    Ok(())
}

/// The items that a row takes out of a customer's lists by overwriting them. Tags count as a list
/// even if they are stored as text.
pub fn overwritten_list_items(
    before: Option<&Customer>,
    row: &Signal,
    after: &Customer,
) -> Vec<ImportedListItems> {
    let lost_from = |name: &String| {
        let old = &before?.attributes.get(name)?.value;
        let new = after.attributes.get(name).map(|attribute| &attribute.value);
        if name != TAGS_ATTRIBUTE
            && !matches!(old, Value::List(_))
            && !matches!(new, Some(Value::List(_)))
        {
            return None;
        }

        let kept: HashSet<String> =
            new.into_iter().flat_map(items_of).map(|item| item_comparison_key(&item)).collect();
        let mut items = items_of(old);
        items.retain(|item| !kept.contains(&item_comparison_key(item)));
        (!items.is_empty()).then(|| ImportedListItems { attribute: name.clone(), items })
    };
    row.attributes.keys().filter_map(lost_from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAP_LIKE_AN_EDIT: &str = r#"{"pets":{"$add":["cat"]}}"#;

    fn row_with_tags(attributes: &'static str, tags: &[&str]) -> Result<v1::Signal, String> {
        let mut signal = v1::Signal { attributes: attributes.into(), ..v1::Signal::default() };
        let items = tags.iter().map(ToString::to_string).collect();
        add_list_items_to_signal(
            &mut signal,
            &[ImportedListItems { attribute: "tags".to_owned(), items }],
        )?;
        Ok(signal)
    }

    #[test]
    fn a_row_edits_lists_only_if_it_has_list_items() -> Result<(), String> {
        let tagged = row_with_tags(r#"{"plan":"pro"}"#, &["vip"])?;
        assert!(tagged.edit_lists);
        assert_eq!(tagged.attributes, r#"{"plan":"pro","tags":{"$add":["vip"]}}"#);

        let untagged = row_with_tags(MAP_LIKE_AN_EDIT, &[])?;
        assert!(!untagged.edit_lists);
        assert_eq!(untagged.attributes, MAP_LIKE_AN_EDIT);
        Ok(())
    }

    #[test]
    fn a_row_with_list_items_is_rejected_if_another_attribute_looks_like_an_edit() {
        let why = row_with_tags(MAP_LIKE_AN_EDIT, &["vip"]).expect_err("a rejection");
        assert!(why.contains(r#"the attribute "pets" has `$add`"#), "{why}");
    }
}
