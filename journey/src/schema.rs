//! Generates the journey JSON Schema for editors, from the same types as the reader. A test keeps the committed copy up
//! to date.

/// The schema as JSON, with a line feed at its end.
pub fn text() -> String {
    let mut schema = schemars::schema_for!(crate::definition::Journey);
    schema.insert("title".to_owned(), "A journey of Sojourn".into());
    let mut text = serde_json::to_string_pretty(&schema).unwrap_or_default(); // a schema has text keys only, so it is JSON
    text.push('\n');
    text
}
