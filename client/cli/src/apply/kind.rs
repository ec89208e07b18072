//! How `apply` names, prunes and reports each kind of object.

use sojourn_proto::definition_kinds::AppliedKind;

/// What `--prune` deletes of a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pruning {
    /// The objects that have no file.
    Objects,
    /// The entries that the kind's only file omits, if the directory has that file.
    Entries,
    Nothing,
}

pub(super) fn pruning(kind: AppliedKind) -> Pruning {
    match kind {
        AppliedKind::Endpoint
        | AppliedKind::Integration
        | AppliedKind::Template
        | AppliedKind::Audience
        | AppliedKind::Paths
        | AppliedKind::Journey
        | AppliedKind::Hook
        | AppliedKind::EventStream
        | AppliedKind::Dashboard => Pruning::Objects,
        AppliedKind::Titles | AppliedKind::View => Pruning::Entries,
        // Emails that have been sent still show their pictures.
        AppliedKind::Picture => Pruning::Nothing,
        AppliedKind::Workspace
        | AppliedKind::Identity
        | AppliedKind::ContactPolicy
        | AppliedKind::Meanings
        | AppliedKind::Alerts => Pruning::Nothing,
    }
}

/// The kind's name in a list of changes and in `--json` output.
pub(super) fn output_name(kind: AppliedKind) -> &'static str {
    // Views share a file, but are listed one by one.
    if kind == AppliedKind::View { "view" } else { kind.key() }
}

/// The words before an object's name in a sentence about its drift.
pub(super) fn drift_subject(kind: AppliedKind) -> &'static str {
    match kind {
        AppliedKind::Titles => "the title of",
        AppliedKind::Workspace => "the workspace's",
        AppliedKind::ContactPolicy => "the contact policy",
        AppliedKind::Meanings => "the list of meanings",
        AppliedKind::Alerts => "the alert configuration",
        AppliedKind::Identity => "the identity configuration",
        AppliedKind::Paths => "path definition",
        AppliedKind::Endpoint
        | AppliedKind::Integration
        | AppliedKind::Picture
        | AppliedKind::Template
        | AppliedKind::Audience
        | AppliedKind::Journey
        | AppliedKind::Hook
        | AppliedKind::EventStream
        | AppliedKind::Dashboard
        | AppliedKind::View => output_name(kind),
    }
}

/// Whether an empty fingerprint means that the object has its default value, rather than that it
/// does not exist.
pub(super) fn has_default_value(kind: AppliedKind) -> bool {
    match kind {
        AppliedKind::Workspace | AppliedKind::Identity | AppliedKind::Alerts => true,
        AppliedKind::Endpoint
        | AppliedKind::Integration
        | AppliedKind::ContactPolicy
        | AppliedKind::Meanings
        | AppliedKind::Picture
        | AppliedKind::Template
        | AppliedKind::Audience
        | AppliedKind::Paths
        | AppliedKind::Journey
        | AppliedKind::Hook
        | AppliedKind::EventStream
        | AppliedKind::Titles
        | AppliedKind::Dashboard
        | AppliedKind::View => false,
    }
}

/// Whether saving the object saves an endpoint, whose URL may contain a secret.
pub(super) fn has_endpoint(kind: AppliedKind) -> bool {
    match kind {
        AppliedKind::Endpoint | AppliedKind::Integration => true,
        AppliedKind::Workspace
        | AppliedKind::Identity
        | AppliedKind::ContactPolicy
        | AppliedKind::Meanings
        | AppliedKind::Picture
        | AppliedKind::Template
        | AppliedKind::Audience
        | AppliedKind::Paths
        | AppliedKind::Journey
        | AppliedKind::Hook
        | AppliedKind::EventStream
        | AppliedKind::Titles
        | AppliedKind::Dashboard
        | AppliedKind::View
        | AppliedKind::Alerts => false,
    }
}

/// Whether a change to the object can leave an email without its template or its values.
pub(super) fn affects_emails(kind: AppliedKind) -> bool {
    match kind {
        AppliedKind::Journey | AppliedKind::Template => true,
        AppliedKind::Workspace
        | AppliedKind::Identity
        | AppliedKind::Endpoint
        | AppliedKind::Integration
        | AppliedKind::ContactPolicy
        | AppliedKind::Meanings
        | AppliedKind::Picture
        | AppliedKind::Audience
        | AppliedKind::Paths
        | AppliedKind::Hook
        | AppliedKind::EventStream
        | AppliedKind::Titles
        | AppliedKind::Dashboard
        | AppliedKind::View
        | AppliedKind::Alerts => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output_names_where(is_wanted: impl Fn(AppliedKind) -> bool) -> String {
        let kinds = AppliedKind::ALL.iter().copied().filter(|kind| is_wanted(*kind));
        Vec::from_iter(kinds.map(output_name)).join(" ")
    }

    #[test]
    fn every_kind_keeps_its_released_name_in_json_output() {
        assert_eq!(
            output_names_where(|_| true),
            "workspace identity endpoint integration contact picture template audience paths \
             journey hook stream titles meanings dashboard view alerts"
        );
    }

    #[test]
    fn pruning_spares_only_settings_and_pictures() {
        assert_eq!(
            output_names_where(|kind| pruning(kind) == Pruning::Nothing),
            "workspace identity contact picture meanings alerts"
        );
        assert_eq!(output_names_where(|kind| pruning(kind) == Pruning::Entries), "titles view");
    }
}
