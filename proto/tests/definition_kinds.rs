//! The kinds of definition keep the names that releases have stored and printed.

use sojourn_proto::definition_kinds::{AppliedKind, DefinitionKind};

/// Each kind's name in audit rows and in restores.
const RELEASED_NAMES: [(DefinitionKind, &str, &str); 28] = [
    (DefinitionKind::Workspace, "workspace", "workspace settings"),
    (DefinitionKind::Identity, "identity settings", "identity settings"),
    (DefinitionKind::Endpoint, "endpoint", "endpoint"),
    (DefinitionKind::Integration, "integration", "integration"),
    (DefinitionKind::ContactPolicy, "contact policy", "contact policy"),
    (DefinitionKind::Picture, "picture", "picture"),
    (DefinitionKind::Template, "template", "template"),
    (DefinitionKind::Audience, "audience", "audience"),
    (DefinitionKind::Paths, "path definition", "path definition"),
    (DefinitionKind::Journey, "journey", "journey"),
    (DefinitionKind::Hook, "hook", "hook"),
    (DefinitionKind::EventStream, "event stream", "event stream"),
    (DefinitionKind::Titles, "signal type", "signal title"),
    (DefinitionKind::Meanings, "meanings", "meanings"),
    (DefinitionKind::Dashboard, "dashboard", "dashboard"),
    (DefinitionKind::View, "view", "view"),
    (DefinitionKind::Alerts, "alert settings", "alert settings"),
    (DefinitionKind::JourneyDraft, "journey draft", "journey draft"),
    (DefinitionKind::PathsDraft, "path draft", "path draft"),
    (DefinitionKind::BroadcastDraft, "broadcast draft", "broadcast draft"),
    (DefinitionKind::DashboardSchedule, "dashboard schedule", "dashboard schedule"),
    (DefinitionKind::PrivacySetting, "privacy setting", "privacy setting"),
    (DefinitionKind::Secret, "secret", "secret"),
    (DefinitionKind::EmailSettings, "email settings", "email settings"),
    (DefinitionKind::NamedRelay, "email relay", "email relay"),
    (DefinitionKind::LoginPolicy, "login policy", "login policy"),
    (DefinitionKind::LoginProvider, "login provider", "login provider"),
    (DefinitionKind::Profile, "profile", "profile"),
];

/// Each applied kind's key, folder and permission, in the order in which `apply` saves them.
const RELEASED_FILES: [(AppliedKind, &str, Option<&str>, &str); 17] = [
    (AppliedKind::Workspace, "workspace", None, "workspace.write"),
    (AppliedKind::Identity, "identity", None, "workspace.write"),
    (AppliedKind::Endpoint, "endpoint", Some("endpoints"), "endpoints.write"),
    (AppliedKind::Integration, "integration", Some("integrations"), "endpoints.write"),
    (AppliedKind::ContactPolicy, "contact", None, "workspace.write"),
    (AppliedKind::Picture, "picture", Some("uploaded-pictures"), "journeys.publish"),
    (AppliedKind::Template, "template", Some("templates"), "journeys.publish"),
    (AppliedKind::Audience, "audience", Some("audiences"), "journeys.publish"),
    (AppliedKind::Paths, "paths", Some("paths"), "paths.publish"),
    (AppliedKind::Journey, "journey", Some("journeys"), "journeys.publish"),
    (AppliedKind::Hook, "hook", Some("hooks"), "signals.define"),
    (AppliedKind::EventStream, "stream", Some("streams"), "endpoints.write"),
    (AppliedKind::Titles, "titles", None, "signals.define"),
    (AppliedKind::Meanings, "meanings", None, "signals.define"),
    (AppliedKind::Dashboard, "dashboard", Some("dashboards"), "reports.write"),
    (AppliedKind::View, "views", None, "reports.write"),
    (AppliedKind::Alerts, "alerts", None, "journeys.publish"),
];

#[test]
fn every_kind_keeps_its_released_audit_and_restore_names() {
    let names =
        DefinitionKind::ALL.iter().map(|kind| (*kind, kind.audit_name(), kind.restore_name()));
    assert_eq!(Vec::from_iter(names), RELEASED_NAMES);
}

#[test]
fn every_applied_kind_keeps_its_released_key_folder_permission_and_order() {
    let files =
        AppliedKind::ALL.iter().map(|kind| (*kind, kind.key(), kind.folder(), kind.permission()));
    assert_eq!(Vec::from_iter(files), RELEASED_FILES);
    assert!(AppliedKind::ALL.is_sorted());
}

#[test]
fn a_restore_name_identifies_one_kind() {
    for kind in DefinitionKind::ALL {
        assert_eq!(DefinitionKind::from_restore_name(kind.restore_name()), Some(*kind));
    }
    assert_eq!(DefinitionKind::from_restore_name("stream"), None);
}

#[test]
fn a_drift_record_id_gives_back_its_kind_and_name() {
    for kind in AppliedKind::ALL {
        for name in ["", "welcome", "sales/weekly"] {
            assert_eq!(AppliedKind::parse_record_id(&kind.record_id(name)), Some((*kind, name)));
        }
    }
    assert_eq!(AppliedKind::EventStream.record_id("crm"), "stream/crm");
}

#[test]
fn the_drift_record_of_tests_belongs_to_their_journey() {
    assert_eq!(AppliedKind::parse_record_id("tests/loan"), Some((AppliedKind::Journey, "loan")));
}

#[test]
fn a_drift_record_id_without_a_known_kind_is_not_parsed() {
    for id in ["", "journey", "/loan", "view/mine", "secret/key"] {
        assert_eq!(AppliedKind::parse_record_id(id), None, "{id}");
    }
}
