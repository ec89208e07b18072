//! Every kind that `sojourn apply` manages has a recorded editor and a permission.

use super::*;
use crate::access::Permission;
use sojourn_proto::v1;

/// A change that saves a definition called `one`, and the ID of its drift record.
fn sample_save(kind: AppliedKind) -> (Change, &'static str) {
    let name = "one".to_owned();
    let text = stored::DraftChange::new("", &name, 0, Some(SavedText::default()));

    match kind {
        AppliedKind::Workspace => {
            let workspace = Some(v1::Workspace { locale: "nl".into(), ..with_defaults("") });
            let change = stored::WorkspaceChange { workspace, ..Default::default() };
            (Change::Workspace(change), "workspace/locale")
        }
        AppliedKind::Identity => (Change::Identity(Default::default()), "identity/"),
        AppliedKind::Endpoint => {
            let change = stored::PutEndpoint { name, ..Default::default() };
            (Change::PutEndpoint(change), "endpoint/one")
        }
        AppliedKind::Integration => (Change::Integration(text), "integration/one"),
        AppliedKind::ContactPolicy => (Change::ContactPolicy(text), "contact/"),
        AppliedKind::Picture => (Change::Picture(text), "picture/one"),
        AppliedKind::Template => (Change::Template(text), "template/one"),
        AppliedKind::Audience => (Change::Audience(text), "audience/one"),
        AppliedKind::Paths => {
            let publish = Some(paths_change::Change::Publish(Default::default()));
            let change = stored::PathsChange { name, change: publish, ..Default::default() };
            (Change::Paths(change), "paths/one")
        }
        AppliedKind::Journey => {
            let change = stored::PublishVersion { journey: name, ..Default::default() };
            (Change::Publish(change), "journey/one")
        }
        AppliedKind::Hook => {
            let save = Some(Default::default());
            (Change::Hook(stored::HookChange { name, save, ..Default::default() }), "hook/one")
        }
        AppliedKind::EventStream => {
            let save = Some(Default::default());
            let change = stored::EventStreamChange { name, save, ..Default::default() };
            (Change::EventStream(change), "stream/one")
        }
        AppliedKind::Titles => {
            let title =
                stored::CatalogTitle { r#type: name, title: "One".into(), ..Default::default() };
            (Change::Titles(stored::TitlesChange { titles: vec![title] }), "titles/one")
        }
        AppliedKind::Meanings => (Change::Meanings(text), "meanings/"),
        AppliedKind::Dashboard => (Change::Dashboard(text), "dashboard/one"),
        AppliedKind::View => {
            let save = Some(Default::default());
            (Change::View(stored::ViewChange { name, save, ..Default::default() }), "views/one")
        }
        AppliedKind::Alerts => {
            let settings = Some(Default::default());
            (Change::Alerts(stored::AlertsChange { settings, ..Default::default() }), "alerts/")
        }
    }
}

#[test]
fn saving_any_applied_kind_records_its_editor_under_the_released_id() {
    let mut state = CatalogState::default();
    state.cluster.level = replay_levels::DEFINITION_EDITORS;

    for kind in AppliedKind::ALL {
        let (change, id) = sample_save(*kind);
        let entry = stored::CatalogChange {
            change: Some(change),
            actor: "ann".into(),
            ..Default::default()
        };
        state.record_definition_edits(state.definition_edits_in(&entry));

        let editor = state.applied.get("", id).map(|record| record.actor.as_str());
        assert_eq!(editor, Some("ann"), "{kind:?}");
    }
    assert_eq!(state.applied.all().count(), AppliedKind::ALL.len());
}

#[test]
fn every_applied_kind_names_an_existing_permission() {
    for kind in AppliedKind::ALL {
        assert_eq!(kind.permission().parse().map(Permission::name), Ok(kind.permission()));
    }
}
