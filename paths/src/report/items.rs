//! Reads and tests the items of events.
//!
//! An event stays one event however many items it has. It matches conditions on items if one item
//! meets all of them, and is in the row of each item that does. An event without items behaves as
//! if it had one without any fields.

use crate::log::{Case, ItemLists, Log};
use crate::property::Property;
use crate::query::Where;
use std::sync::Arc;

/// Reads one field of items.
#[derive(Clone)]
pub(crate) struct ItemReader {
    /// `None` if the log lacks the property.
    column: Option<usize>,
    lists: Arc<ItemLists>,
}

impl ItemReader {
    pub fn new(log: &Log, property: &Property) -> ItemReader {
        ItemReader { column: log.property_column(&property.key()), lists: log.item_lists() }
    }

    fn codes(&self, case: &Case<'_>, event: usize) -> &[u32] {
        let value = self.column.map(|column| case.value(event, column).uninherited_value());
        self.lists.codes(value.unwrap_or_default())
    }

    /// The position of an item's value in [`Self::texts`]. It is 0 if the item has none.
    pub fn read(&self, case: &Case<'_>, event: usize, item: usize) -> u32 {
        self.codes(case, event).get(item).copied().unwrap_or_default()
    }

    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.lists.texts()
    }
}

/// Selects items by the conditions of one `where`.
#[derive(Default)]
pub(crate) struct ItemSelector {
    /// All item properties in the log. One that no item of an event has does not show their number.
    readers: Vec<ItemReader>,
    /// For each of a reader's texts, whether it is accepted.
    tests: Vec<(ItemReader, Vec<bool>)>,
}

impl ItemSelector {
    /// Ignores the conditions that are not about items.
    pub fn new(log: &Log, conditions: &Where) -> ItemSelector {
        let properties = log.property_names().filter_map(|name| name.parse::<Property>().ok());
        let readers = properties.filter(Property::is_item_property);
        let tested = conditions.0.iter().filter(|(property, _)| property.is_item_property());
        let tests = tested.map(|(property, wanted)| {
            let reader = ItemReader::new(log, property);
            let accepted = Vec::from_iter(reader.texts().map(|text| wanted.accepts(text)));
            (reader, accepted)
        });
        ItemSelector {
            readers: readers.map(|property| ItemReader::new(log, &property)).collect(),
            tests: tests.collect(),
        }
    }

    /// Whether an event can have more than one item.
    pub fn reads_items(&self) -> bool {
        !self.readers.is_empty()
    }

    /// The positions of an event's selected items.
    #[inline]
    pub fn positions(&self, case: &Case<'_>, event: usize) -> impl Iterator<Item = usize> {
        let lengths = self.readers.iter().map(|reader| reader.codes(case, event).len());
        (0..lengths.fold(1, usize::max)).filter(move |item| {
            let passes = |(reader, accepted): &(ItemReader, Vec<bool>)| {
                accepted[reader.read(case, event, *item) as usize]
            };
            self.tests.iter().all(passes)
        })
    }
}
