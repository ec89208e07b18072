//! Filters for lists.

use super::{Arguments, Filter, FilterResult, check_size, filter, math, string_result};
use crate::data::value::Value;
use crate::language::template::liquid::values::{self, to_flat_items};
use std::collections::BTreeSet;

const PREDICATE_PARAMETERS: &[&str] = &["PROPERTY", "[VALUE]"];
const KEY_PARAMETERS: &[&str] = &["[PROPERTY]"];

pub(super) static FILTERS: &[Filter] = &[
    filter("size", &[], |a| match &a.input.value {
        Value::Int(_) => Err("needs a list or text, found a whole number".to_owned()),
        other => Ok(Value::Int(values::size(other).unwrap_or(0) as i64)),
    }),
    filter("first", &[], |a| match &a.input.value {
        Value::List(list) => Ok(list.first().cloned().unwrap_or(Value::Null)),
        Value::Map(map) => Ok(map.iter().next().map_or(Value::Null, values::entry_to_pair)),
        Value::String(text) => string_result(String::from_iter(text.chars().next())),
        _ => Ok(Value::Null),
    }),
    filter("last", &[], |a| match &a.input.value {
        Value::List(list) => Ok(list.last().cloned().unwrap_or(Value::Null)),
        Value::String(text) => string_result(String::from_iter(text.chars().next_back())),
        _ => Ok(Value::Null),
    }),
    filter("join", &["[SEPARATOR]"], join),
    filter("slice", &["START", "[LENGTH]"], slice),
    filter("reverse", &[], |a| collect_list(to_flat_items(&a.input.value).into_iter().rev())),
    filter("concat", &["LIST"], |a| {
        collect_list(to_flat_items(&a.input.value).into_iter().chain(require_list(a.value(0))?))
    }),
    filter("map", &["PROPERTY"], |a| map(&a.input.value, a.value(0))),
    filter("sum", KEY_PARAMETERS, sum),
    filter("compact", KEY_PARAMETERS, |a| {
        with_keys(a, |all| {
            collect_list(all.iter().filter(|(key, _)| **key != Value::Null).map(|(_, item)| *item))
        })
    }),
    filter("uniq", KEY_PARAMETERS, |a| with_keys(a, unique)),
    filter("sort", KEY_PARAMETERS, |a| with_keys(a, sort)),
    filter("sort_natural", KEY_PARAMETERS, |a| with_keys(a, sort_natural)),
    filter("where", PREDICATE_PARAMETERS, |a| select(a, true)),
    filter("reject", PREDICATE_PARAMETERS, |a| select(a, false)),
    filter("find", PREDICATE_PARAMETERS, |a| search(a, Value::Null, |_, item| item.clone())),
    filter("find_index", PREDICATE_PARAMETERS, |a| search(a, Value::Null, |at, _| Value::Int(at))),
    filter("has", PREDICATE_PARAMETERS, |a| {
        search(a, Value::Bool(false), |_, _| Value::Bool(true))
    }),
];

/// Pairs of a comparison key and its item.
type KeyedItems<'v> = Vec<(&'v Value, &'v Value)>;

pub(super) fn require_list(value: &Value) -> Result<&[Value], String> {
    match value {
        Value::List(list) => Ok(list),
        other => Err(format!("needs a list, found {}", other.kind())),
    }
}

fn collect_list<'v>(items: impl IntoIterator<Item = &'v Value>) -> FilterResult {
    Ok(Value::List(items.into_iter().cloned().collect()))
}

/// A property as Liquid reads it: a key of a map, a part of a text, or a bit of a whole number.
/// `None` if the item can have no properties, which makes most filters return `nil`.
fn property<'v>(item: &'v Value, name: &'v Value) -> Result<Option<&'v Value>, String> {
    Ok(Some(match (item, name) {
        (Value::Map(map), Value::String(key)) => map.get(key).unwrap_or(&Value::Null),
        (Value::String(text), Value::String(part)) if text.contains(part) => name,
        (Value::Map(_), _) | (Value::String(_), Value::String(_)) => &Value::Null,
        (Value::Int(number), &Value::Int(bit)) if bit >= 0 && (number >> bit.min(63)) & 1 == 1 => {
            &Value::Int(1)
        }
        (Value::Int(_), Value::Int(_)) => &Value::Int(0),
        (Value::Int(_) | Value::String(_), _) => {
            return Err(format!("cannot read a property of {}", item.kind()));
        }
        _ => return Ok(None),
    }))
}

fn join(a: &Arguments<'_>) -> FilterResult {
    let parts: Vec<_> =
        to_flat_items(&a.input.value).into_iter().map(values::to_liquid_text).collect();
    let separator = a.text_or(0, " ");
    check_size(parts.len().saturating_mul(separator.len()))?;
    string_result(parts.join(&separator))
}

fn slice(a: &Arguments<'_>) -> FilterResult {
    let start = values::require_integer(a.value(0))?;
    let length = Some(a.value(1)).filter(|length| values::is_truthy(length));
    let length = usize::try_from(length.map_or(Ok(1), values::require_integer)?).unwrap_or(0);
    let skipped = |size: usize| {
        usize::try_from(if start < 0 { start + size as i64 } else { start }).unwrap_or(size)
    };
    if let Value::List(list) = &a.input.value
        && a.input.fragments.is_none()
    {
        return collect_list(list.iter().skip(skipped(list.len())).take(length));
    }
    let text = a.input.text();
    string_result(text.chars().skip(skipped(text.chars().count())).take(length).collect::<String>())
}

fn map(input: &Value, name: &Value) -> FilterResult {
    let read = |item| Ok(property(item, name)?.cloned().unwrap_or(Value::Null));
    to_flat_items(input).into_iter().map(read).collect::<Result<_, _>>().map(Value::List)
}

fn sum(a: &Arguments<'_>) -> FilterResult {
    let mapped = a.non_nil(0).map(|name| map(&a.input.value, name)).transpose()?;
    let terms = to_flat_items(mapped.as_ref().unwrap_or(&a.input.value));
    terms.into_iter().try_fold(Value::Int(0), |sum, term| math::add(&sum, term))
}

fn with_keys(a: &Arguments<'_>, apply: fn(KeyedItems<'_>) -> FilterResult) -> FilterResult {
    let mut keyed = Vec::new();
    for item in to_flat_items(&a.input.value) {
        match a.non_nil(0).map_or(Ok(Some(item)), |name| property(item, name))? {
            Some(key) => keyed.push((key, item)),
            None => return Ok(Value::Null),
        }
    }
    apply(keyed)
}

fn unique(mut all: KeyedItems<'_>) -> FilterResult {
    let mut seen = BTreeSet::new();
    all.retain(|(key, _)| seen.insert((key.kind(), key.to_json())));
    collect_list(all.into_iter().map(|(_, item)| item))
}

fn sort(all: KeyedItems<'_>) -> FilterResult {
    let (unset, mut set): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|(key, _)| **key == Value::Null);
    for ((a, _), (b, _)) in set.iter().zip(set.iter().skip(1)) {
        if a != b && values::order(a, b).is_none() {
            return Err(format!("cannot compare {} with {}", a.kind(), b.kind()));
        }
    }
    set.sort_by(|(a, _), (b, _)| values::order(a, b).unwrap_or(std::cmp::Ordering::Equal));
    collect_list(set.into_iter().chain(unset).map(|(_, item)| item))
}

fn sort_natural(mut all: KeyedItems<'_>) -> FilterResult {
    all.sort_by_cached_key(|(key, _)| {
        (**key == Value::Null, values::to_liquid_text(key).to_ascii_lowercase())
    });
    collect_list(all.into_iter().map(|(_, item)| item))
}

/// Whether an item's property has the given value or, without one, is true.
fn matches_predicate(item: &Value, a: &Arguments<'_>) -> Result<Option<bool>, String> {
    let test = |found| a.non_nil(1).map_or(values::is_truthy(found), |wanted| wanted.same(found));
    Ok(property(item, a.value(0))?.map(test))
}

fn select(a: &Arguments<'_>, wanted: bool) -> FilterResult {
    let mut selected = Vec::new();
    for item in to_flat_items(&a.input.value) {
        match matches_predicate(item, a)? {
            None => return Ok(Value::Null),
            Some(passed) => selected.extend((passed == wanted).then_some(item)),
        }
    }
    collect_list(selected)
}

fn search(a: &Arguments<'_>, otherwise: Value, found: fn(i64, &Value) -> Value) -> FilterResult {
    for (at, item) in (0..).zip(to_flat_items(&a.input.value)) {
        match matches_predicate(item, a)? {
            None => return Ok(Value::Null),
            Some(true) => return Ok(found(at, item)),
            Some(false) => {}
        }
    }
    Ok(otherwise)
}
