//! Converts a workspace's identity settings to and from their protobuf form.

use crate::convert::value::{identifier_from_proto, identifier_to_proto};
use sojourn_journey::linking::Settings;
use sojourn_proto::v1;

/// Converts settings that were validated before they were stored.
pub fn settings_from_proto(stored: v1::IdentitySettings) -> Settings {
    Settings {
        names: stored.names,
        shared: stored.shared.into_iter().collect(),
        ignored: stored.ignored.into_iter().map(identifier_from_proto).collect(),
    }
}

/// Converts settings to the form in which they are stored and returned.
pub fn settings_to_proto(settings: &Settings) -> v1::IdentitySettings {
    v1::IdentitySettings {
        names: settings.names.clone(),
        shared: settings.shared.iter().cloned().collect(),
        ignored: settings.ignored.iter().map(identifier_to_proto).collect(),
    }
}
