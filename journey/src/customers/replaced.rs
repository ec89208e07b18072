//! The values that a decision replaces in a customer's record. History keeps them, so that catching
//! up can tell what the record held when a late signal occurred.

use crate::customers::customer::{Attribute, Customer};
use crate::data::time::Time;
use std::collections::BTreeMap;

/// What a record held before a decision, as far as conditions can read it. `None` stands for an
/// entry that the decision added.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ReplacedValues {
    pub attributes: BTreeMap<String, Option<Attribute>>,
    /// Entries of [`Customer::list_times`].
    pub list_times: BTreeMap<u64, Option<Time>>,
    /// When a signal of each type had last occurred, for `happened`.
    pub last_signal_times: BTreeMap<String, Time>,
}

impl ReplacedValues {
    /// The values of `before` that differ in `after`, if only in their times.
    pub(crate) fn between(before: &Customer, after: &Customer) -> ReplacedValues {
        let last_signal_times = before.activity.signals.iter().filter_map(|(kind, earlier)| {
            let last = after.activity.signals.get(kind).map(|times| times.last);
            (last != Some(earlier.last)).then(|| (kind.clone(), earlier.last))
        });
        ReplacedValues {
            attributes: replaced_entries(&before.attributes, &after.attributes),
            list_times: replaced_entries(&before.list_times.0, &after.list_times.0),
            last_signal_times: last_signal_times.collect(),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.attributes.is_empty()
            && self.list_times.is_empty()
            && self.last_signal_times.is_empty()
    }

    /// Undoes the decision's changes to attributes and list times.
    pub(crate) fn undo(&self, customer: &mut Customer) {
        restore_entries(&mut customer.attributes, &self.attributes);
        restore_entries(&mut customer.list_times.0, &self.list_times);
    }
}

fn replaced_entries<K: Ord + Clone, V: PartialEq + Clone>(
    before: &BTreeMap<K, V>,
    after: &BTreeMap<K, V>,
) -> BTreeMap<K, Option<V>> {
    let changed = before.iter().filter(|(key, value)| after.get(key) != Some(value));
    let added = after.keys().filter(|key| !before.contains_key(key));
    changed
        .map(|(key, value)| (key.clone(), Some(value.clone())))
        .chain(added.map(|key| (key.clone(), None)))
        .collect()
}

fn restore_entries<K: Ord + Clone, V: Clone>(
    entries: &mut BTreeMap<K, V>,
    replaced: &BTreeMap<K, Option<V>>,
) {
    for (key, earlier) in replaced {
        match earlier {
            Some(value) => entries.insert(key.clone(), value.clone()),
            None => entries.remove(key),
        };
    }
}
