//! The path definition that an import publishes, so that Path Finder keeps its signals and shows
//! them as in the file.

use sojourn_paths::Definition;
use std::collections::BTreeSet;

/// The text to publish as the definition `name`, so that it covers `types`. Returns `None` if its
/// `published` text already does. A definition that an import generated is extended; one in
/// which someone has edited more than its goal and order is never changed.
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
    let lines = published.unwrap_or_default().split_inclusive('\n');
    let (goal_lines, other_lines): (Vec<&str>, Vec<&str>) =
        lines.partition(|line| line.starts_with("goal:") || line.starts_with("order:"));

    let known = published.map(Definition::read).transpose()?;
    if let Some(known) = &known {
        let text = other_lines.concat();
        let generated = generate_definition_yaml(name, &known.touchpoints.iter().collect());
        // Earlier releases wrote the same text without its last line.
        if text != generated && Some(text.as_str()) != generated.strip_suffix(KEEP_REPEATS_LINE) {
            return match types.iter().find(|kind| !known.uses_type(kind)) {
                Some(kind) => Err(format!(
                    "the path definition {name} does not include the signal type {kind}: add it, or choose another name"
                )),
                None => Ok(None),
            };
        }
        all.extend(&known.touchpoints);
    }
    let text = generate_definition_yaml(name, &all) + &goal_lines.concat();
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_import_adds_its_types_and_keeps_the_saved_goal_and_order() {
        let types = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        let first = import_definition("shop", None, &types(&["cart", "paid"]));
        let saved = first.expect("valid").expect("a new text") + "goal: paid\norder: [cart]\n";
        assert_eq!(import_definition("shop", Some(&saved), &types(&["cart"])), Ok(None));

        let second = import_definition("shop", Some(&saved), &types(&["visit"]));
        let read = Definition::read(&second.expect("valid").expect("a new text")).expect("valid");
        assert_eq!(read.touchpoints, ["cart", "paid", "visit"]);
        assert_eq!(read.goal.as_deref(), Some("paid"));
        assert_eq!(read.order, ["cart"]);
    }
}
