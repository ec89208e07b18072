//! Lists of items, such as the products of an order.
//!
//! An event has one value for each property, so one field of all its items is stored as a single
//! text. [`ItemLists`] takes those texts apart again.

use std::collections::HashMap;

/// Precedes each item's text.
const ITEM_SEPARATOR: char = '\u{1f}';

/// The value of an `item.FIELD` property, given that field of each of an event's items. It is empty
/// if no item has the field.
pub fn encode_item_values<T: AsRef<str>>(texts: &[T]) -> String {
    let mut encoded = String::new();
    if texts.iter().any(|text| !text.as_ref().is_empty()) {
        for text in texts {
            encoded.push(ITEM_SEPARATOR);
            encoded.push_str(&text.as_ref().replace(ITEM_SEPARATOR, " "));
        }
    }
    encoded
}

/// The items' texts in an encoded value. Any other value has none.
pub(crate) fn decode_item_values(encoded: &str) -> impl Iterator<Item = &str> {
    encoded.strip_prefix(ITEM_SEPARATOR).into_iter().flat_map(|list| list.split(ITEM_SEPARATOR))
}

/// The decoded lists among a log's values. Items' texts have *codes* of their own, and code 0 means
/// that an item lacks the field.
pub(crate) struct ItemLists {
    /// Where the codes of each value start in `codes`, followed by their total number.
    starts: Vec<usize>,
    codes: Vec<u32>,
    texts: Vec<Box<str>>,
}

impl ItemLists {
    /// `values` are a log's values, in order of their numbers.
    pub(super) fn new<'a>(values: impl Iterator<Item = &'a str>) -> ItemLists {
        let mut lists = ItemLists { starts: vec![0], codes: Vec::new(), texts: vec!["".into()] };
        let mut known: HashMap<&str, u32> = HashMap::from([("", 0)]);
        for value in values {
            for text in decode_item_values(value) {
                let code = *known.entry(text).or_insert_with(|| {
                    lists.texts.push(text.into());
                    (lists.texts.len() - 1) as u32
                });
                lists.codes.push(code);
            }
            lists.starts.push(lists.codes.len());
        }
        lists
    }

    /// The code of each item in the value with this number.
    pub fn codes(&self, value: u32) -> &[u32] {
        let value = value as usize;
        &self.codes[self.starts[value]..self.starts[value + 1]]
    }

    /// The text of every code, in order.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.texts.iter().map(|text| &**text)
    }
}
