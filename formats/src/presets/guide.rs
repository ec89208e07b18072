//! The instructions for connecting an application, from a built-in preset's `connect.yaml`.
//!
//! Unlike a preset's other files, this one is not stored with an integration, so every integration
//! gets the instructions of the running release.

use super::screening::Screening;
use super::{Files, Manifest, parse};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// The name and `connect.yaml` of each preset that has one.
const BUILT_IN_GUIDES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/guides.rs"));

/// How to connect an application's webhooks. Its texts are sentences for the user.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Guide {
    /// The application's name. It defaults to the title in `preset.yaml`.
    pub title: String,
    /// What to do in the application.
    pub steps: Vec<String>,
    pub secret: SigningSecret,
    /// The events to subscribe to.
    pub events: Vec<Event>,
    /// Whether the application refuses a URL without HTTPS.
    pub needs_https: bool,
    /// The only ports that it calls; empty if it calls any.
    pub ports: Vec<u16>,
    pub screening: Screening,
    /// Whether its signature covers the URL, which must then start with `listen.public_url`.
    pub signs_url: bool,
    /// Whether it can give one person several IDs, which only their address joins.
    pub several_ids: bool,
    /// Why a workspace can receive the webhooks of only one account; empty if it can have several.
    pub only_one: String,
    /// Which of its exports to import.
    pub exports: String,
    /// The messages that it can send itself, by the meaning of the event that causes them.
    pub own_reminders: BTreeMap<String, String>,
    /// Whether it sends calendar invitations for its bookings.
    pub sends_invitations: bool,
    /// The hosts of the files that its events link to, including those that the links redirect to.
    pub attachment_hosts: Vec<String>,
}

/// The secret with which an application signs its webhooks.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SigningSecret {
    /// The application's name for it.
    pub label: String,
    /// Where to find it, or where to enter it.
    pub help: String,
    /// Whether the user chooses it, instead of the application.
    pub chosen: bool,
}

/// An event to subscribe to.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Event {
    /// Its name in the application.
    pub name: String,
    /// The signal type that it becomes.
    #[serde(rename = "type")]
    pub kind: String,
    /// Why it is needed.
    pub purpose: String,
    /// The webhook's body, if the user has to enter one.
    #[serde(default)]
    pub body: String,
    /// Whether a business can go for months without one, so that its absence says little.
    #[serde(default)]
    pub rare: bool,
}

impl Guide {
    /// The guide of a built-in preset, if it has one.
    pub fn built_in(preset: &str) -> Option<&'static Guide> {
        static ALL: LazyLock<BTreeMap<&str, Guide>> = LazyLock::new(|| {
            let parsed = BUILT_IN_GUIDES.iter().map(|(name, text)| (*name, read(name, text)));
            parsed.filter_map(|(name, guide)| Some((name, guide.ok()?))).collect()
        });
        ALL.get(preset)
    }

    /// The event that becomes this signal type.
    pub fn event(&self, kind: &str) -> Option<&Event> {
        self.events.iter().find(|event| event.kind == kind)
    }
}

fn read(preset: &str, text: &str) -> Result<Guide, String> {
    let found = Files::built_in().find(|(name, _)| *name == preset);
    let (_, files) = found.ok_or("there is no such preset")?;
    let manifest: Manifest = parse("preset.yaml", &files.preset)?;
    let guide: Guide = parse("connect.yaml", text)?;
    Ok(if guide.title.is_empty() { Guide { title: manifest.title, ..guide } } else { guide })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_guide_is_valid_and_lists_only_signals_of_its_preset() {
        for (name, text) in BUILT_IN_GUIDES {
            let guide = read(name, text).unwrap_or_else(|why| panic!("{name}: {why}"));

            assert!(!guide.steps.is_empty() && !guide.events.is_empty(), "{name}");
            for event in &guide.events {
                let prefix = if name.ends_with("_replies") { "email" } else { name };
                assert!(event.kind.starts_with(&format!("{prefix}.")), "{}", event.kind);
                let is_json = serde_json::from_str::<serde_json::Value>(&event.body).is_ok();
                assert!(event.body.is_empty() || is_json, "{}", event.kind);
            }
            for meaning in guide.own_reminders.keys() {
                assert!(crate::meanings::find_kind(meaning).is_some(), "{name}: {meaning}");
            }
        }
    }
}
