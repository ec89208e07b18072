//! Generates the journey JSON Schema for editors, from the same types as the reader. A test keeps
//! the committed copy up to date.

use schemars::Schema;
use schemars::transform::{RecursiveTransform, Transform};
use serde_json::Value;

/// The schema as JSON, with a line feed at its end.
pub fn text() -> String {
    let mut schema = schemars::schema_for!(crate::language::definition::Journey);

    let transition = schema.get_mut("$defs").and_then(|defs| defs.get_mut("Transition"));
    if let Some(transition) = transition {
        // A transition must move the customer or do something.
        let keys = ["to", "do", "keep"].map(|key| serde_json::json!({ "required": [key] }));
        transition["allOf"] = serde_json::json!([{ "anyOf": keys }]);
    }

    format_for_editors(schema, "A journey of Sojourn")
}

/// Gives a schema its title, and formats it as JSON with a line feed at its end.
pub(crate) fn format_for_editors(mut schema: Schema, title: &str) -> String {
    schema.insert("title".to_owned(), title.into());
    RecursiveTransform(unwrap_description).transform(&mut schema);

    // A schema has text keys only, so it is JSON.
    let mut text = serde_json::to_string_pretty(&schema).unwrap_or_default();
    text.push('\n');
    text
}

/// Descriptions come from doc comments, whose line breaks mean nothing in an editor's tooltip.
fn unwrap_description(schema: &mut Schema) {
    if let Some(Value::String(description)) = schema.get_mut("description") {
        *description = description.replace('\n', " ");
    }
}
