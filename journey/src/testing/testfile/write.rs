//! Writes a test file in the format that `form` reads. Comments are not preserved.

use super::form::{Step, Test};
use crate::language::yaml;
use serde_json::Value as Json;
use std::collections::BTreeMap;
use std::fmt::Write;

/// Names and values in the order in which they are written.
pub(super) type Fields = Vec<(&'static str, Json)>;

/// Starts a new test file with the top-level settings of the file in `text`.
pub(super) fn file_header(text: &str) -> String {
    let mut out = String::new();
    let file = yaml::from_str::<BTreeMap<String, Json>>(text);
    for (key, value) in file.iter().flatten().filter(|(key, _)| *key != "tests") {
        let _ = writeln!(out, "{key}: {}", flow_style(value));
    }
    out + "tests:\n"
}

pub(super) fn write_test_header(out: &mut String, test: &Test) {
    if !out.ends_with("tests:\n") {
        out.push('\n');
    }
    // Writing to a String does not fail.
    let _ = writeln!(out, "  - test: {}", format_yaml_string(&test.test));
    if let Some(start) = &test.start {
        let _ = writeln!(out, "    start: {}", format_yaml_string(start));
    }
    if let Some(version) = &test.version {
        let _ = writeln!(out, "    version: {}", format_yaml_string(version));
    }
    let _ = writeln!(out, "    customer: {}", flow_style(&string_map(&test.customer)));
    if !test.groups.is_empty() {
        let _ = writeln!(out, "    groups: {}", flow_style(&string_map(&test.groups)));
    }
    out.push_str(if test.steps.is_empty() { "    steps: []\n" } else { "    steps:\n" });
}

/// A step's keys, except `expect`. `text` is the file that the step was read from.
fn step_fields(step: &Step, text: &str) -> Fields {
    let mut fields = Fields::new();
    let mut word = |name, value: &Option<String>| {
        fields.extend(value.clone().map(|v| (name, v.into())));
    };
    word("after", &step.after);
    word("at", &step.at);
    word("signal", &step.signal);
    word("id", &step.id);
    word("source", &step.source);
    word("time", &step.time);
    word("override", &step.moves);
    word("hold", &step.hold);
    word("resume", &step.resume);
    word("stop", &step.stop);

    if let Some(result) = &step.result {
        let mut end = serde_json::Map::new();
        end.insert("action".to_owned(), result.action.clone().into());
        end.insert("is".to_owned(), result.is.clone().into());
        let given = result
            .gives
            .as_ref()
            .and_then(|w| w.value(text).ok())
            .and_then(|v| serde_json::from_str(&v.to_json()).ok());
        if let Some(given) = given {
            end.insert("gives".to_owned(), given);
        }
        if let Some(notes) = &result.notes {
            end.insert("notes".to_owned(), notes.clone().into());
        }
        end.extend(result.nth.map(|nth| ("nth".to_owned(), nth.get().into())));
        fields.push(("result", end.into()));
    }

    fields.extend(step.migrate.as_ref().map(|m| ("migrate", serde_json::json!(m))));
    for (name, identifier) in
        [("link", &step.link), ("merge", &step.merge), ("unlink", &step.unlink)]
    {
        fields.extend(identifier.as_ref().map(|i| (name, string_map(i))));
    }
    fields.extend(step.topics.as_ref().map(|t| ("topics", serde_json::json!(t))));
    if let Some(rows) = &step.history {
        let rows = rows.iter().map(|row| Json::from_iter(step_fields(row, text)));
        fields.push(("history", rows.collect()));
    }
    for (name, is_set) in
        [("retry", step.retry), ("wake", step.wake), ("edit_lists", step.edit_lists)]
    {
        fields.extend(is_set.then_some((name, Json::Bool(true))));
    }

    fields.extend(step.customer.as_ref().map(|c| ("customer", string_map(c))));
    fields.extend(step.member_of.as_ref().map(|all| ("member_of", serde_json::json!(all))));
    for (name, written) in [("data", &step.data), ("attributes", &step.attributes)] {
        // The step has already run, so its value is valid.
        let json = written
            .as_ref()
            .and_then(|w| w.value(text).ok())
            .and_then(|v| serde_json::from_str(&v.to_json()).ok());
        fields.extend(json.map(|json| (name, json)));
    }
    fields
}

pub(super) fn write_step(out: &mut String, step: &Step, text: &str, expect: &Fields) {
    let fields = step_fields(step, text);
    for (number, (name, value)) in fields.iter().enumerate() {
        let lead = if number == 0 { "      - " } else { "        " };
        let _ = writeln!(out, "{lead}{name}: {}", flow_style(value));
    }
    let lead = if fields.is_empty() { "      - " } else { "        " };
    let found: Vec<String> =
        expect.iter().map(|(name, value)| format!("{name}: {}", flow_style(value))).collect();
    let _ = writeln!(out, "{lead}expect: {{ {} }}", found.join(", "));
}

fn string_map(map: &BTreeMap<String, String>) -> Json {
    let texts = map.iter().map(|(k, v)| (k.clone(), Json::from(v.clone())));
    Json::Object(texts.collect())
}

/// Formats a value on one line, in YAML flow style.
fn flow_style(value: &Json) -> String {
    match value {
        Json::String(text) => format_yaml_string(text),
        Json::Array(list) => {
            let list: Vec<String> = list.iter().map(flow_style).collect();
            format!("[{}]", list.join(", "))
        }
        Json::Object(map) if map.is_empty() => "{}".to_owned(),
        Json::Object(map) => {
            let map: Vec<String> = map
                .iter()
                .map(|(name, value)| format!("{}: {}", format_yaml_string(name), flow_style(value)))
                .collect();
            format!("{{ {} }}", map.join(", "))
        }
        Json::Null | Json::Bool(_) | Json::Number(_) => value.to_string(),
    }
}

/// Words that some YAML parsers do not read as strings.
const YAML_KEYWORDS: [&str; 11] =
    ["true", "false", "null", "yes", "no", "on", "off", "y", "n", "nan", "inf"];

/// Formats a string, quoting it only if necessary.
fn format_yaml_string(text: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "_-./@+ ".contains(c);
    let word = text.starts_with(|c: char| c.is_ascii_alphabetic())
        && !text.ends_with(' ')
        && text.chars().all(plain)
        && !YAML_KEYWORDS.contains(&text.to_ascii_lowercase().as_str());
    if word || crate::language::wait::parse_duration(text).is_ok_and(|span| span.0 >= 0) {
        return text.to_owned();
    }
    let mut quoted = String::new();
    for c in Json::from(text).to_string().chars() {
        if matches!(c, '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{feff}') {
            let _ = write!(quoted, "\\u{:04x}", u32::from(c));
        } else {
            quoted.push(c);
        }
    }
    quoted
}
