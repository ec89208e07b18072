//! The meanings that an integration gets from its preset.

use super::Source;
use crate::presets::{Files, Preset};
use serde::Deserialize;
use sojourn_journey::language::document;
use std::collections::BTreeMap;
use std::sync::OnceLock;

/// The keys of a hook document that decide a signal's type and data.
const SHAPING_KEYS: [&str; 6] = ["each", "type", "data", "omit", "add", "trim_to"];

/// The settings with the statuses of orders that a shop has been paid for, joined by `+`.
const PAID_STATUS_SETTINGS: [&str; 2] = ["paid_statuses", "fulfilled_statuses"];

/// The part of an integration's stored record that decides its meanings.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct InstalledPreset {
    /// The preset's name.
    pub preset: String,
    /// Whether the files are the user's own, rather than those of a built-in preset.
    pub custom: bool,
    pub files: Files,
    pub settings: BTreeMap<String, String>,
    pub url: String,
    /// Whether the integration has a hook.
    pub incoming: bool,
}

/// A built-in preset, which is parsed when it is first needed.
fn built_in_preset(wanted: &str) -> Option<&'static Preset> {
    type LazyPreset = OnceLock<Option<Preset>>;
    static PARSED: OnceLock<Vec<(&str, Files, LazyPreset)>> = OnceLock::new();
    let all = PARSED.get_or_init(|| {
        Files::built_in().map(|(name, files)| (name, files, OnceLock::new())).collect()
    });
    let (_, files, parsed) = all.iter().find(|(name, ..)| *name == wanted)?;
    parsed.get_or_init(|| Preset::parse(files.clone()).ok()).as_ref()
}

/// The rules with which a hook document shapes its signals.
fn shaping_rules(hook_document: &str) -> Option<Vec<serde_json::Value>> {
    let json: serde_json::Value = serde_json::from_str(&document::to_json(hook_document)?).ok()?;
    Some(SHAPING_KEYS.iter().map(|key| json.get(key).cloned().unwrap_or_default()).collect())
}

impl InstalledPreset {
    /// Reads an integration's record, which the catalog stores as JSON.
    pub fn from_record(json: &str) -> Option<InstalledPreset> {
        serde_json::from_str(json).ok()
    }

    /// The shop's own order statuses that mean paid or fulfilled.
    pub fn own_paid_statuses(&self) -> Vec<String> {
        let settings = PAID_STATUS_SETTINGS.iter().filter_map(|name| self.settings.get(*name));
        let statuses = settings.flat_map(|list| list.split('+')).filter(|one| !one.is_empty());
        statuses.map(|status| status.to_ascii_lowercase().replace("wc-", "")).collect()
    }

    /// The integration as a source of meanings, given the document that its hook has now.
    ///
    /// A built-in preset's meanings come from this release, whenever the integration was saved. They
    /// do not apply if an edit to the hook has changed its signals' types or data.
    pub fn to_source(&self, name: &str, hook_document: &str) -> Option<Source> {
        if !self.incoming {
            return None;
        }
        let installed = Preset::parse(self.files.clone()).ok()?;
        let values = installed.values(&self.settings, &self.url).ok()?;
        let generated = values.fill_placeholders(&installed.files.hook).ok()?;
        let is_unchanged =
            generated == hook_document || shaping_rules(&generated) == shaping_rules(hook_document);

        let current = if self.custom { &installed } else { built_in_preset(&self.preset)? };
        let mut settings = self.settings.clone();
        settings.retain(|name, _| current.manifest.settings.iter().any(|one| one.name == *name));
        let values = current.values(&settings, &self.url).ok()?;

        Some(Source {
            name: name.to_owned(),
            title: current.manifest.title.clone(),
            preset: if self.custom { String::new() } else { self.preset.clone() },
            types: current.signals.iter().map(|signal| signal.kind.clone()).collect(),
            meanings: if is_unchanged { current.meanings(&values).ok()? } else { Vec::new() },
        })
    }
}
