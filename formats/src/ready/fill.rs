//! Fills in the files of a ready journey.
//!
//! | Written | Result |
//! | --- | --- |
//! | `${name}` | The value. Its further lines are indented to where it starts. |
//! | `${name?}` | The same, but the whole line is left out if there is no value. |
//! | `#if name`, `#else`, `#end` | The lines in between, depending on whether there is a value. |
//!
//! A value is never searched for placeholders, so whoever sets one only has to escape it for its
//! file's format.

use std::collections::BTreeMap;

pub(super) type Values = BTreeMap<String, String>;

/// Resolves the conditions and placeholders of a file.
pub(super) fn fill(text: &str, values: &Values) -> Result<String, String> {
    substitute(&select_lines(text, values), &mut |name| values.get(name).cloned())
}

/// Resolves `#if`, `#else` and `#end`.
pub(super) fn select_lines(text: &str, values: &Values) -> String {
    let mut conditions = Vec::new();
    let mut selected = String::new();
    for line in text.lines() {
        if let Some(name) = line.strip_prefix("#if ") {
            conditions.push(values.contains_key(name));
        } else if line == "#else" {
            let inverted = conditions.pop().map(|holds| !holds);
            conditions.extend(inverted);
        } else if line == "#end" {
            conditions.pop();
        } else if conditions.iter().all(|holds| *holds) {
            selected.extend([line, "\n"]);
        }
    }
    selected
}

/// Resolves the placeholders. The error names one that has no value.
pub(super) fn substitute(
    text: &str,
    value_of: &mut dyn FnMut(&str) -> Option<String>,
) -> Result<String, String> {
    let mut filled = String::new();
    for line in text.lines() {
        if let Some(line) = substitute_line(line, value_of)? {
            filled.extend([line.as_str(), "\n"]);
        }
    }
    Ok(filled)
}

fn substitute_line(
    line: &str,
    value_of: &mut dyn FnMut(&str) -> Option<String>,
) -> Result<Option<String>, String> {
    let mut filled = String::new();
    let mut rest = line;
    while let Some((before, inner)) = rest.split_once("${") {
        let (name, after) = inner.split_once('}').ok_or("a placeholder is not closed")?;
        let optional_name = name.strip_suffix('?');
        let value = match value_of(optional_name.unwrap_or(name)) {
            Some(value) => value,
            None if optional_name.is_some() => return Ok(None),
            None => return Err(format!("`{name}` has no value")),
        };

        filled.push_str(before);
        let line_break = format!("\n{}", " ".repeat(filled.chars().count()));
        filled.push_str(&value.replace('\n', &line_break));
        rest = after;
    }
    Ok(Some(filled + rest))
}
