//! Converts the values that a decision has replaced.

use super::Unreadable;
use super::state::{attribute_from_proto, attribute_to_proto};
use sojourn_journey::customers::replaced::ReplacedValues;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored;

/// Returns `None` if nothing was replaced.
pub fn replaced_to_proto(replaced: &ReplacedValues) -> Option<stored::ReplacedValues> {
    if replaced.is_empty() {
        return None;
    }

    let mut into = stored::ReplacedValues::default();
    for (name, earlier) in &replaced.attributes {
        match earlier {
            Some(attribute) => into.attributes.push(attribute_to_proto(name, attribute)),
            None => into.added_attributes.push(name.clone()),
        }
    }
    for (key, earlier) in &replaced.list_times {
        match earlier {
            Some(time) => _ = into.list_times.insert(*key, time.0),
            None => into.added_list_times.push(*key),
        }
    }
    for (kind, time) in &replaced.last_signal_times {
        into.last_signal_times.insert(kind.clone(), time.0);
    }
    Some(into)
}

pub fn replaced_from_proto(from: stored::ReplacedValues) -> Result<ReplacedValues, Unreadable> {
    let mut replaced = ReplacedValues::default();
    for attribute in from.attributes {
        let (name, earlier) = attribute_from_proto(attribute)?;
        replaced.attributes.insert(name, Some(earlier));
    }
    replaced.attributes.extend(from.added_attributes.into_iter().map(|name| (name, None)));

    for (key, time) in from.list_times {
        replaced.list_times.insert(key, Some(Time(time)));
    }
    replaced.list_times.extend(from.added_list_times.into_iter().map(|key| (key, None)));

    for (kind, time) in from.last_signal_times {
        replaced.last_signal_times.insert(kind, Time(time));
    }
    Ok(replaced)
}
