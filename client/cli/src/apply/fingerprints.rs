//! Splits objects into the parts that can drift separately, and fingerprints them. Most objects are
//! one part.

use super::object::{Content, Object, ObjectKey};
use sha2::{Digest as _, Sha256};
use sojourn_proto::definition_kinds::{AppliedKind, JOURNEY_TESTS_KEY};
use sojourn_proto::v1::WorkspaceSettings;
use sojourn_proto::workspace_settings::Setting;
use std::collections::BTreeMap;

/// Fingerprints by `KIND/NAME`. A missing or default value has an empty fingerprint.
pub(super) type Fingerprints = BTreeMap<String, String>;

pub(super) fn compute(object: &Object) -> Fingerprints {
    let (kind, name) = object.key();
    let part = |kind: &str, name: &str, text: &str, default: &str| {
        let hash = (text != default).then(|| hex::encode(Sha256::digest(text.as_bytes())));
        (format!("{kind}/{name}"), hash.unwrap_or_default())
    };

    match &object.content {
        Content::Map(map) => {
            map.iter().map(|(name, text)| part(kind.key(), name, text, "")).collect()
        }
        Content::Workspace(settings) => {
            let mut defaults = super::settings::workspace_settings(Default::default());
            defaults.time_zone = Some("UTC".to_owned());
            let parts = Setting::all_in_workspace_file().map(|setting| {
                let only = |from: &WorkspaceSettings| {
                    let mut only = WorkspaceSettings::default();
                    setting.copy(from, &mut only);
                    Content::Workspace(only.into()).render()
                };
                part(kind.key(), setting.key(), &only(settings), &only(&defaults))
            });
            parts.collect()
        }
        content => object
            .stored_tests()
            .map(|tests| part(JOURNEY_TESTS_KEY, &name, tests, ""))
            .into_iter()
            .chain([part(kind.key(), &name, &content.render(), "{}\n")])
            .collect(),
    }
}

/// The object that a part belongs to, and the part's name. `None` for a kind from a later release.
pub(super) fn parse_part_id(id: &str) -> Option<(ObjectKey, &str)> {
    let (kind, name) = AppliedKind::parse_record_id(id)?;
    Some(((kind, kind.folder().map_or("", |_| name).to_owned()), name))
}

/// Copies the part called `name` from the server's object (`live`) into the local one (`own`).
pub(super) fn copy_part_from_server(name: &str, live: &Object, own: &mut Object) {
    match (&mut own.content, &live.content) {
        (Content::Map(own), Content::Map(live)) => {
            own.remove(name);
            own.extend(live.get(name).map(|text| (name.to_owned(), text.clone())));
        }
        (Content::Workspace(own), Content::Workspace(live)) => {
            if let Some(setting) =
                Setting::all_in_workspace_file().find(|setting| setting.key() == name)
            {
                setting.copy(live, own);
            }
        }
        (own, live) => *own = live.clone(),
    }
    // The local tests were written for the definition that has just been replaced.
    own.tests.clear();
}
