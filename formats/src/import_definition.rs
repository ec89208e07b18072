//! The path definition that an import publishes, so that Path Finder keeps its signals and shows
//! them as in the file.

use sojourn_paths::Definition;
use std::collections::BTreeSet;

/// The text to publish as the definition `name`, so that it covers `types`. Returns `None` if its
/// `published` text already does. A definition that an import generated is extended; one that
/// someone has edited is never changed.
///
/// # Errors
/// The name is not valid, or an edited definition lacks one of the types.
#[doc(hidden)]
pub fn import_definition(
    name: &str,
    published: Option<&str>,
    types: &BTreeSet<String>,
) -> Result<Option<String>, String> {
    let mut all: BTreeSet<&String> = types.iter().collect();
    let known = published.map(Definition::read).transpose()?;
    if let Some(text) = published
        && let Some(known) = &known
    {
        let generated = generate_definition_yaml(name, &known.touchpoints.iter().collect());
        // Earlier releases wrote the same text without its last line.
        if text != generated && Some(text) != generated.strip_suffix(KEEP_REPEATS_LINE) {
            return match types.iter().find(|kind| !known.uses_type(kind)) {
                Some(kind) => Err(format!(
                    "the path definition {name} does not include the signal type {kind}: add it, or choose another name"
                )),
                None => Ok(None),
            };
        }
        all.extend(&known.touchpoints);
    }
    let text = generate_definition_yaml(name, &all);
    Definition::read(&text)?;
    Ok(Some(text).filter(|text| Some(text.as_str()) != published))
}

const KEEP_REPEATS_LINE: &str = "repeats: keep\n";

fn generate_definition_yaml(name: &str, types: &BTreeSet<&String>) -> String {
    // The quotes keep a type such as `true` a string.
    let touchpoints: Vec<String> = types.iter().map(|kind| format!("{kind:?}")).collect();
    format!(
        "paths: {name}\ntouchpoints: [{}]\nends: {{ after: never }}\n{KEEP_REPEATS_LINE}",
        touchpoints.join(", ")
    )
}
