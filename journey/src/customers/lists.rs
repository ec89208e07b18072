//! Applies [list edits](ListEdit) to a customer's attributes.
//!
//! Each item follows the newest signal that names it or replaces the whole list, so the order in
//! which signals arrive does not matter. A list that has never been edited is an ordinary attribute.

use crate::customers::address::ADDRESS_NAMES;
use crate::customers::contact::consent::is_consent_attribute;
use crate::customers::customer::{Attribute, Customer, CustomerChange};
use crate::data::list::{
    ListEdit, TAGS_ATTRIBUTE, has_item, item_comparison_key, items_of, split_items,
};
use crate::data::signal::{IMPORT_SOURCE, Signal};
use crate::data::time::Time;
use crate::data::value::Value;
use crate::executions::event::Action;
use crate::limits::MAX_LIST_ITEM_TIMES_PER_CUSTOMER;
use crate::problem::shorten;
use std::collections::{BTreeMap, BTreeSet};
use xxhash_rust::xxh3::xxh3_64;

const ITEM_HASH_MASK: u64 = 0xffff_ffff;
const EARLIEST_TIME: Time = Time(i64::MIN);

/// When the items of a customer's edited lists were last added or removed. A key's high half is a
/// hash of the attribute's name. Its low half is a hash of the item, or 0 for the time at which the
/// whole list was last replaced.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListItemEditTimes(pub BTreeMap<u64, Time>);

fn list_hash(name: &str) -> u64 {
    xxh3_64(name.as_bytes()) & !ITEM_HASH_MASK
}

fn item_hash(name: &str, item: &str) -> u64 {
    list_hash(name) | (xxh3_64(item_comparison_key(item).as_bytes()) & ITEM_HASH_MASK).max(1)
}

impl ListItemEditTimes {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Keeps the later of each pair of times, and forgets the oldest beyond the limit.
    pub(crate) fn merge(&mut self, other: &ListItemEditTimes) {
        for (key, time) in &other.0 {
            self.record(*key, *time);
        }
        if self.0.len() > MAX_LIST_ITEM_TIMES_PER_CUSTOMER {
            let mut all = Vec::from_iter(std::mem::take(&mut self.0));
            all.sort_by_key(|(_, time)| *time);
            self.0.extend(all.into_iter().rev().take(MAX_LIST_ITEM_TIMES_PER_CUSTOMER));
        }
    }

    fn record(&mut self, key: u64, time: Time) {
        let known = self.0.entry(key).or_insert(time);
        *known = time.max(*known);
    }

    fn item_times(&self, name: &str) -> impl Iterator<Item = Time> {
        let first = list_hash(name);
        self.0.range(first..=(first | ITEM_HASH_MASK)).map(|(_, time)| *time)
    }

    fn has_times_for_list(&self, name: &str) -> bool {
        !self.is_empty() && self.item_times(name).next().is_some()
    }

    fn is_edited_after(&self, name: &str, item: &str, time: Time) -> bool {
        self.0.get(&item_hash(name, item)).is_some_and(|edited| *edited > time)
    }
}

/// What a signal or a merge does to an edited list.
#[derive(Default)]
pub(crate) struct ListUpdate {
    /// `None` if the attribute stays as it is.
    pub attribute: Option<Attribute>,
    pub times: ListItemEditTimes,
}

impl Customer {
    /// The customer's tags, even if they are stored as text.
    pub fn tags(&self) -> Vec<String> {
        self.attributes.get(TAGS_ATTRIBUTE).map(|tags| items_of(&tags.value)).unwrap_or_default()
    }

    pub fn has_tag(&self, tag: &str) -> bool {
        self.attributes.get(TAGS_ATTRIBUTE).is_some_and(|tags| has_item(&tags.value, tag))
    }

    /// The effect of a signal's `value` for an attribute; `None` if no list edit is involved.
    pub(crate) fn list_update_for_signal(
        &self,
        signal: &Signal,
        name: &str,
        value: &Value,
        occurred: Time,
    ) -> Option<ListUpdate> {
        let edit = signal.list_edit_for_attribute(name, value);
        if edit.is_none() && !self.has_edited_list(name) {
            return None;
        }
        if occurred < self.list_replaced_at(name) {
            return Some(ListUpdate::default());
        }

        let mut times = ListItemEditTimes::default();
        let value = if let Some(edit) = edit {
            times.record(list_hash(name), self.list_replaced_at(name));
            for item in edit.add.iter().chain(&edit.remove) {
                times.record(item_hash(name, item), occurred);
            }
            self.edited_list(name, edit, occurred)
        } else {
            times.record(list_hash(name), occurred);
            Some(self.replaced_list(name, value, occurred))
        };

        let occurred = occurred.max(self.attribute_time(name));
        Some(ListUpdate { attribute: value.map(|value| Attribute { value, occurred }), times })
    }

    /// Whether a list edit has been applied to an attribute, whether or not it changed an item.
    pub(crate) fn has_edited_list(&self, name: &str) -> bool {
        self.list_times.has_times_for_list(name)
    }

    /// Marks the lists that a signal edits as edited, but leaves their items as they are.
    pub(crate) fn mark_lists_as_edited(&mut self, signal: &Signal) {
        for (name, value) in &signal.attributes {
            if signal.list_edit_for_attribute(name, value).is_some() {
                self.list_times.record(list_hash(name), self.list_replaced_at(name));
            }
        }
    }

    /// Removes an attribute. An item that has a time but is not in the list counts as removed, so
    /// only the times of known removals stay.
    pub(crate) fn forget_attribute(&mut self, name: &str) {
        let replaced_at = self.list_replaced_at(name);
        let present = BTreeSet::from_iter(
            self.list_elements(name).iter().map(|element| item_hash(name, &element.to_text())),
        );

        let items = (list_hash(name) + 1)..=(list_hash(name) | ITEM_HASH_MASK);
        self.list_times.0.retain(|key, edited| {
            let is_removal = *edited >= replaced_at && !present.contains(key);
            is_removal || !items.contains(key)
        });
        self.attributes.remove(name);
    }

    /// The items of both customers in a merge; `None` if neither has edited this attribute.
    pub(crate) fn merged_list(&self, other: &Customer, name: &str) -> Option<ListUpdate> {
        if !self.has_edited_list(name) && !other.has_edited_list(name) {
            return None;
        }
        let mut times = ListItemEditTimes::default();
        times
            .record(list_hash(name), self.list_replaced_at(name).max(other.list_replaced_at(name)));

        let ours = self.elements_not_removed_by(other, name);
        let theirs = other.elements_not_removed_by(self, name);
        let value = match (self.attributes.get(name), other.attributes.get(name)) {
            // A value that gains and loses nothing keeps its type.
            (Some(only), None) | (None, Some(only))
                if elements_of(&only.value).len() == ours.len() + theirs.len() =>
            {
                only.value.clone()
            }
            _ => concat_distinct(ours, theirs),
        };
        let occurred = self.attribute_time(name).max(other.attribute_time(name));
        Some(ListUpdate { attribute: Some(Attribute { value, occurred }), times })
    }

    /// A list without the items that were removed from `other` after this customer got them.
    fn elements_not_removed_by(&self, other: &Customer, name: &str) -> Vec<Value> {
        let theirs = BTreeSet::from_iter(
            other.list_elements(name).iter().map(|one| item_comparison_key(&one.to_text())),
        );
        let replaced_at = self.list_replaced_at(name);

        let mut elements = self.list_elements(name);
        elements.retain(|element| {
            let item = element.to_text();
            let added_at =
                self.list_times.0.get(&item_hash(name, &item)).copied().unwrap_or(EARLIEST_TIME);
            theirs.contains(&item_comparison_key(&item))
                || !other.list_times.is_edited_after(name, &item, added_at.max(replaced_at))
        });
        elements
    }

    /// A receipt's remarks on the items that were added one by one, and that a whole value from an
    /// application replaces. People who replace a list have seen what it holds.
    pub(crate) fn lost_list_item_remarks(
        &self,
        signal: &Signal,
        change: &CustomerChange,
    ) -> Vec<String> {
        if change.list_times.is_empty()
            || [IMPORT_SOURCE, "console"].contains(&signal.source.as_str())
        {
            return Vec::new();
        }
        let replaced =
            signal.attributes.iter().filter(|(_, value)| signal.list_edit(value).is_none());
        let remarks = replaced.filter_map(|(name, _)| {
            let kept = items_of(&change.attributes.get(name)?.value);
            let kept = BTreeSet::from_iter(kept.iter().map(|item| item_comparison_key(item)));
            let mut lost = items_of(&self.attributes.get(name)?.value);
            lost.retain(|item| self.list_times.is_edited_after(name, item, EARLIEST_TIME) && !kept.contains(&item_comparison_key(item)));

            let lost = shorten(&lost.join(", "));
            (!lost.is_empty()).then(|| format!("`{name}` was replaced and lost {lost}; to keep other items, send `$add` and `$remove` with `edit_lists`"))
        });
        remarks.collect()
    }

    /// The list after an edit; `None` if there is no list and nothing to add.
    fn edited_list(&self, name: &str, mut edit: ListEdit, occurred: Time) -> Option<Value> {
        let is_current = |item: &String| !self.list_times.is_edited_after(name, item, occurred);
        edit.remove.retain(is_current);
        edit.add.retain(is_current);

        match self.attributes.get(name) {
            Some(known) => Some(edit.apply_to(&known.value)),
            None if edit.added_items().is_empty() => None,
            None => Some(edit.apply_to(&Value::Null)),
        }
    }

    /// A whole new value, with the edits that occurred after it but arrived before it.
    fn replaced_list(&self, name: &str, value: &Value, occurred: Time) -> Value {
        if self.list_times.item_times(name).all(|edited| edited <= occurred) {
            return value.clone();
        }
        let is_edited_later =
            |element: &Value| self.list_times.is_edited_after(name, &element.to_text(), occurred);

        let mut given = elements_of(value);
        given.retain(|element| !is_edited_later(element));
        concat_distinct(given, self.list_elements(name).into_iter().filter(is_edited_later))
    }

    /// When the whole list was last set. If that is forgotten, the oldest known edit stands in.
    fn list_replaced_at(&self, name: &str) -> Time {
        let recorded = self.list_times.0.get(&list_hash(name)).copied();
        recorded
            .or_else(|| self.list_times.item_times(name).min())
            .unwrap_or_else(|| self.attribute_time(name))
    }

    fn attribute_time(&self, name: &str) -> Time {
        self.attributes.get(name).map_or(EARLIEST_TIME, |known| known.occurred)
    }

    fn list_elements(&self, name: &str) -> Vec<Value> {
        self.attributes.get(name).map(|known| elements_of(&known.value)).unwrap_or_default()
    }
}

impl ListEdit {
    /// The list that results from this edit, regardless of when its items last changed.
    fn apply_to(&self, list: &Value) -> Value {
        let removed = self.removed_keys();
        let mut kept = elements_of(list);
        kept.retain(|element| !removed.contains(&item_comparison_key(&element.to_text())));
        concat_distinct(kept, self.added_items().into_iter().map(Value::String))
    }

    /// The items to add. If an edit both adds and removes an item, the removal wins.
    fn added_items(&self) -> Vec<String> {
        let removed = self.removed_keys();
        self.add
            .iter()
            .filter(|item| !removed.contains(&item_comparison_key(item)))
            .cloned()
            .collect()
    }

    fn removed_keys(&self) -> BTreeSet<String> {
        self.remove.iter().map(|item| item_comparison_key(item)).collect()
    }
}

impl Signal {
    /// Reads one of this signal's attribute values as a list edit; `None` if it is a whole value.
    pub(crate) fn list_edit(&self, value: &Value) -> Option<ListEdit> {
        if self.edit_lists { ListEdit::from_value(value) } else { None }
    }

    /// Like [`Signal::list_edit`], but `None` for an address or consent, which is never a list.
    fn list_edit_for_attribute(&self, name: &str, value: &Value) -> Option<ListEdit> {
        self.list_edit(value)
            .filter(|_| !ADDRESS_NAMES.contains(&name) && !is_consent_attribute(name))
    }

    /// What a customer without the attribute gets from one of this signal's attribute values.
    pub fn initial_attribute_value(&self, value: &Value) -> Value {
        match self.list_edit(value) {
            Some(edit) => edit.apply_to(&Value::Null),
            None => value.clone(),
        }
    }
}

/// A receipt's remarks on the values that look like list edits, but were stored as maps.
pub(crate) fn unapplied_list_edit_remarks(signal: &Signal) -> Vec<String> {
    if signal.edit_lists {
        return Vec::new();
    }
    let edits = signal.attributes.iter().filter(|(_, value)| ListEdit::from_value(value).is_some());
    let remarks = edits.map(|(name, _)| {
        format!("`{name}` was read as a whole value: `$add` and `$remove` need `edit_lists`")
    });
    remarks.collect()
}

/// Like [`items_of`], but elements that are not text keep their types.
fn elements_of(value: &Value) -> Vec<Value> {
    match value {
        Value::Null => Vec::new(),
        Value::List(elements) => elements.clone(),
        Value::String(text) => split_items(text).into_iter().map(Value::String).collect(),
        // An edit that was stored as a map stands for the items that it adds.
        other => match ListEdit::from_value(other) {
            Some(stored) => stored.add.into_iter().map(Value::String).collect(),
            None => vec![other.clone()],
        },
    }
}

/// Joins two lists, keeping the first spelling of each item.
fn concat_distinct(mut elements: Vec<Value>, more: impl IntoIterator<Item = Value>) -> Value {
    let mut seen = BTreeSet::new();
    elements.extend(more);
    elements.retain(|element| seen.insert(item_comparison_key(&element.to_text())));
    Value::List(elements)
}

/// Checks the name of an attribute in which a user wants to keep tags.
///
/// # Errors
/// The name is blank, or the attribute holds an address or consent.
pub fn check_tag_attribute_name(name: &str) -> Result<(), String> {
    if name.trim().is_empty() || ADDRESS_NAMES.contains(&name) || is_consent_attribute(name) {
        return Err(format!("the attribute {:?} cannot hold tags; choose another", shorten(name)));
    }
    Ok(())
}

impl Action {
    /// The signal attributes that carry out `add_tags` or `remove_tags`; `None` for other kinds.
    pub fn tag_edit_signal_attributes(&self) -> Option<BTreeMap<String, Value>> {
        let to_edit = self.kind.list_edit()?;
        let name = self
            .fields()
            .get("attribute")
            .map_or_else(|| TAGS_ATTRIBUTE.to_owned(), Value::to_text);
        Some(BTreeMap::from([(name, to_edit(self.tags()).to_value())]))
    }

    /// The tags that `add_tags` or `remove_tags` names.
    pub fn tags(&self) -> Vec<String> {
        self.fields().get("tags").map(items_of).unwrap_or_default()
    }

    /// Whether one action adds a tag that the other removes, so that they must not race.
    pub(crate) fn undoes_tags_of(&self, earlier: &Action) -> bool {
        let keys = |action: &Action| {
            BTreeSet::from_iter(action.tags().iter().map(|tag| item_comparison_key(tag)))
        };
        self.kind.changes_tags()
            && earlier.kind.changes_tags()
            && self.kind.word() != earlier.kind.word()
            && !keys(self).is_disjoint(&keys(earlier))
    }
}
