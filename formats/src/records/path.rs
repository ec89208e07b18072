//! Finds values in a JSON record by a path such as `context.page.url`, or by a JSON pointer such as
//! `/context/page/url`.

use serde_json::{Map, Value};

/// The value at a path, unless it is missing or null.
pub(crate) fn get<'a>(record: &'a Value, path: &str) -> Option<&'a Value> {
    find_value_and_keys(record, path, &mut Vec::new()).filter(|value| !value.is_null())
}

/// Removes the value at a path, unless it is inside an array.
pub(super) fn remove(record: &mut Value, path: &str) {
    let mut keys = Vec::new();
    if find_value_and_keys(record, path, &mut keys).is_none() {
        return;
    }
    let keys: Vec<String> = keys.into_iter().map(str::to_owned).collect();
    let Some((last, parents)) = keys.split_last() else {
        return;
    };
    let parent = parents.iter().try_fold(record, |value, key| value.as_object_mut()?.get_mut(key));
    if let Some(Value::Object(parent)) = parent {
        parent.remove(last);
    }
}

/// The keys under which the value at `path` is stored in signal data.
pub(super) fn signal_data_keys(record: &Value, path: &str) -> Vec<String> {
    if child(record, path).is_some() {
        return vec![path.to_owned()];
    }
    match path.strip_prefix('/') {
        Some(pointer) => pointer.split('/').map(unescape).collect(),
        None => path.split('.').map(str::to_owned).collect(),
    }
}

/// Stores a value under nested keys. Returns `false` if another value is in the way.
pub(super) fn insert(object: &mut Map<String, Value>, keys: &[String], value: Value) -> bool {
    match keys {
        [] => false,
        [key] => object.insert(key.clone(), value).is_none(),
        [key, rest @ ..] => match object.entry(key.clone()).or_insert_with(|| Map::new().into()) {
            Value::Object(inner) => insert(inner, rest, value),
            _ => false,
        },
    }
}

/// Calls `take` with the path and value of each string, number and boolean that is not in an array.
pub(crate) fn for_each_leaf<'a>(
    value: &'a Value,
    path: &str,
    take: &mut dyn FnMut(&str, &'a Value),
) {
    match value {
        Value::Object(object) => {
            for (key, inner) in object {
                let dot = if path.is_empty() { "" } else { "." };
                for_each_leaf(inner, &format!("{path}{dot}{key}"), take);
            }
        }
        Value::Null | Value::Array(_) => {}
        _ => take(path, value),
    }
}

fn unescape(token: &str) -> String {
    token.replace("~1", "/").replace("~0", "~")
}

/// Finds a value, and adds the keys that lead to it, as the record spells them, to `keys`. A key
/// may contain dots.
fn find_value_and_keys<'a>(
    value: &'a Value,
    path: &str,
    keys: &mut Vec<&'a str>,
) -> Option<&'a Value> {
    if let Some((key, found)) = child(value, path) {
        keys.push(key);
        return Some(found);
    }
    if let Some(pointer) = path.strip_prefix('/') {
        return pointer.split('/').try_fold(value, |parent, token| {
            let (key, found) = child(parent, &unescape(token))?;
            keys.push(key);
            Some(found)
        });
    }
    path.match_indices('.').find_map(|(at, _)| {
        let (key, inner) = child(value, &path[..at])?;
        keys.push(key);
        let found = find_value_and_keys(inner, &path[at + 1..], keys);
        if found.is_none() {
            keys.pop();
        }
        found
    })
}

fn child<'a>(value: &'a Value, name: &str) -> Option<(&'a str, &'a Value)> {
    match value {
        Value::Object(object) => {
            let any_case = || object.iter().find(|(key, _)| key.eq_ignore_ascii_case(name));
            let (key, found) = object.get_key_value(name).or_else(any_case)?;
            Some((key.as_str(), found))
        }
        Value::Array(items) => {
            let found = match name.parse::<usize>() {
                Ok(index) => items.get(index),
                Err(_) => find_in_pairs(items, name),
            };
            Some(("", found?))
        }
        _ => None,
    }
}

/// Looks a name up in a list of pairs, such as Google Analytics'
/// `[{"key": "page", "value": {"string_value": "/"}}]`.
fn find_in_pairs<'a>(pairs: &'a [Value], name: &str) -> Option<&'a Value> {
    let pair = pairs.iter().find(|pair| pair["key"] == name || pair["name"] == name)?;
    let value = pair.get("value")?;
    let typed = value
        .as_object()
        .into_iter()
        .flatten()
        .find(|(key, typed)| key.ends_with("_value") && !typed.is_null());
    Some(typed.map_or(value, |(_, typed)| typed))
}
