//! Reads the address of a saved Path Finder view, which `console/src/routing/route.ts` defines.

use serde_json::{Map, Value, json};

/// The parameters of a saved view of Path Finder, Explore or Records.
pub(super) struct SavedPathView {
    is_records_page: bool,
    parameters: Vec<(String, String)>,
}

impl SavedPathView {
    /// Returns `None` for the address of any other page.
    pub fn parse(address: &str) -> Option<SavedPathView> {
        let (page, fragment) = address.split_once('#').unwrap_or((address, ""));
        matches!(page, "/paths" | "/records").then(|| SavedPathView {
            is_records_page: page == "/records",
            parameters: form_urlencoded::parse(fragment.as_bytes()).into_owned().collect(),
        })
    }

    fn parameter(&self, name: &str) -> Option<&str> {
        self.parameters.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// The values of these parameters. Those that hold JSON are parsed.
    fn parameter_values(&self, names: &[&str]) -> Vec<Value> {
        self.parameters
            .iter()
            .filter(|(key, _)| names.contains(&key.as_str()))
            .map(|(_, text)| serde_json::from_str(text).unwrap_or_else(|_| json!(text)))
            .collect()
    }

    /// Whether *Merge repeats* can differ from the rule of the view's data source. Without a path
    /// definition, that rule is to keep repeats.
    pub fn can_merge_repeats_differently_from_source(&self) -> bool {
        let counts_like_a_card = self.is_records_page
            || self.parameter("config").is_some()
            || matches!(self.parameter("view"), Some("funnel" | "figures"));
        let merges_repeats = self.parameter("repeats") != Some("yes");
        !counts_like_a_card && (merges_repeats || self.parameter("of").is_some())
    }

    /// The view as a dashboard card, with just enough detail for the corrections' rules.
    pub fn to_card(&self) -> Value {
        let mut card = json!({});
        match self.parameter("view") {
            Some("funnel") => {
                let funnel = self.parameter("funnel").unwrap_or_default();
                let keys: Map<String, Value> = serde_json::from_str(funnel).unwrap_or_default();
                card = Value::Object(keys);
                card["type"] = json!("funnel");
            }
            Some("figures") if self.parameter("figure") == Some("ends") => {
                card["metric"] = json!("drop_offs");
            }
            // The map shows where customers drop off.
            None | Some("map") if !self.is_records_page => card["metric"] = json!("drop_offs"),
            _ => {}
        }

        card["stages_of"] = json!(self.parameter("stages"));
        card["messages"] = json!(self.parameter("messages") == Some("yes"));
        card["filter"] = self.parameter_values(&["only", "group", "with", "config"]).into();
        card["where"] = self.parameter_values(&["where", "rows", "columns", "variable"]).into();
        card
    }
}
