//! The path definition that an import publishes, so that Path Finder keeps its signals and shows
//! them as in the file.

use sojourn_paths::Definition;
use sojourn_paths::definition::{LastUpload, LogSelection};
use std::collections::BTreeSet;

const KEEP_REPEATS_LINE: &str = "repeats: keep\n";
const LAST_UPLOAD_KEY: &str = "last_upload:";
/// The keys of a generated definition that may be changed without preventing later imports from
/// extending it.
const PRESERVED_KEYS: [&str; 4] = ["goal:", "order:", "logs:", LAST_UPLOAD_KEY];

/// Which signals of its types a new definition covers.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogScope {
    /// Those that were imported under its name.
    Own,
    /// Its own, and those that belong to no log, such as live signals.
    OwnAndLive,
    /// All of them. Clusters at feature level 12 know no logs.
    All,
}

/// The path definition that an import adds its signals to.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct ImportDefinition {
    name: String,
    published: Option<String>,
    logs: LogSelection,
    pub(crate) last_upload: Option<LastUpload>,
}

impl ImportDefinition {
    /// `published` is the text of the definition `name`, if it exists. It then keeps its scope.
    pub fn new(name: &str, published: Option<String>, scope: LogScope) -> ImportDefinition {
        let own = Some(name.to_owned());
        let known = published.as_deref().and_then(|text| Definition::read(text).ok());
        let logs = match (&known, scope) {
            (Some(known), _) => known.logs.clone(),
            (None, LogScope::Own) => LogSelection(vec![own]),
            (None, LogScope::OwnAndLive) => LogSelection(vec![own, None]),
            (None, LogScope::All) => LogSelection::default(),
        };
        let last_upload = known.and_then(|known| known.last_upload);
        ImportDefinition { name: name.to_owned(), published, logs, last_upload }
    }

    /// The definition's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The definition's current text, if it exists.
    pub fn published(&self) -> Option<&str> {
        self.published.as_deref()
    }

    /// The log that the imported signals must belong to, for the definition to cover them.
    pub fn log(&self) -> Option<&str> {
        let named = || self.logs.0.iter().flatten().map(String::as_str);
        named().find(|log| *log == self.name).or_else(|| named().next())
    }

    /// The text to publish, so that the definition covers `types`. Returns `None` if the published
    /// text will do. A definition that an import generated is extended; one in which someone has
    /// edited more than its goal, order and logs is never changed.
    ///
    /// # Errors
    /// The name is not valid, or an edited definition lacks one of the types.
    pub fn text_covering(
        &self,
        types: &BTreeSet<String>,
        upload: Option<LastUpload>,
    ) -> Result<Option<String>, String> {
        let name = &self.name;
        let known = self.published().map(Definition::read).transpose()?;
        if let Some(known) = &known
            && !is_generated(known, self.published().unwrap_or_default())
        {
            return match types.iter().find(|kind| !known.uses_type(kind)) {
                Some(kind) => Err(format!(
                    "the path definition {name} does not include the signal type {kind}: add it, or choose another name"
                )),
                None => Ok(None),
            };
        }

        let known_types = known.iter().flat_map(|known| &known.touchpoints);
        let mut text = generate_definition_yaml(name, &types.iter().chain(known_types).collect());
        if known.is_none() && !self.logs.is_all() {
            text += &format!("logs: {}\n", self.logs.to_yaml());
        }
        let lines = self.published().unwrap_or_default().lines();
        for line in lines.filter(|line| is_preserved(line) && !line.starts_with(LAST_UPLOAD_KEY)) {
            text += &format!("{line}\n");
        }

        let previous = self.last_upload.clone();
        let previous_end = previous.as_ref().map_or(i64::MIN, |previous| previous.until);
        let upload = upload.map(|new| LastUpload { until: new.until.max(previous_end), ..new });
        if let Some(upload) = upload.or(previous) {
            text += &format!("{LAST_UPLOAD_KEY} {}\n", upload.to_yaml());
        }

        // Saving a goal can reorder the lines.
        let new = Definition::read(&text)?;
        let is_unchanged = self.published().is_some_and(|old| Definition::read(old) == Ok(new));
        Ok((!is_unchanged).then_some(text))
    }
}

fn is_preserved(line: &str) -> bool {
    PRESERVED_KEYS.iter().any(|key| line.starts_with(key))
}

/// Whether an import wrote this text of a definition.
#[doc(hidden)]
pub fn is_generated(definition: &Definition, text: &str) -> bool {
    let written = String::from_iter(text.split_inclusive('\n').filter(|line| !is_preserved(line)));
    let types = definition.touchpoints.iter().collect();
    let generated = generate_definition_yaml(&definition.paths, &types);

    // The console's form changes the spacing, and earlier releases did not write the last line.
    let matches = |expected: &str| written.replace(' ', "") == expected.replace(' ', "");
    matches(&generated) || generated.strip_suffix(KEEP_REPEATS_LINE).is_some_and(matches)
}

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

    fn import(published: Option<&str>, scope: LogScope, types: &[&str]) -> Option<String> {
        let definition = ImportDefinition::new("shop", published.map(str::to_owned), scope);
        let types = types.iter().map(|name| (*name).to_owned()).collect();
        definition.text_covering(&types, None).expect("valid")
    }

    #[test]
    fn a_later_import_adds_its_types_and_keeps_the_saved_goal_and_order() {
        let first = import(None, LogScope::Own, &["cart", "paid"]);
        let saved = first.expect("a new text").replace("{ after: never }", "{after: never}")
            + "goal: paid\norder: [cart]\n";
        assert_eq!(import(Some(&saved), LogScope::Own, &["cart"]), None);

        let second = import(Some(&saved), LogScope::OwnAndLive, &["visit"]);
        let read = Definition::read(&second.expect("a new text")).expect("valid");
        assert_eq!(read.touchpoints, ["cart", "paid", "visit"]);
        assert_eq!(read.goal.as_deref(), Some("paid"));
        assert_eq!(read.order, ["cart"]);
        assert_eq!(read.logs.0, [Some("shop".to_owned())]);
    }

    #[test]
    fn a_definition_without_logs_keeps_the_signals_that_it_has() {
        let old = import(None, LogScope::All, &["cart"]).expect("a new text");
        assert_eq!(ImportDefinition::new("shop", Some(old.clone()), LogScope::Own).log(), None);

        let extended = import(Some(&old), LogScope::Own, &["paid"]).expect("a new text");
        assert!(Definition::read(&extended).expect("valid").logs.is_all());
    }
}
