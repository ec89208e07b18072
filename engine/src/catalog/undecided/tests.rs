use super::*;
use crate::catalog::CatalogState;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::stored::{self, CatalogHook, HookChange, sending_change::Step};
use sojourn_proto::v1::{ChangeSinceBackup, RestoreInfo};

fn save_hook(generation: u32) -> Change {
    Change::Hook(HookChange {
        name: "pay".into(),
        save: Some(CatalogHook { name: "pay".into(), generation, ..Default::default() }),
        ..Default::default()
    })
}

fn sending_hold_change(is_held: bool) -> Change {
    Change::Sending(stored::SendingChange { scope: "*".into(), step: Some(Step::Hold(is_held)) })
}

fn apply(state: &mut CatalogState, change: Change) {
    let change = stored::CatalogChange { change: Some(change), ..Default::default() };
    assert_eq!(state.change(state.position + 1, change), None);
}

/// The names that still wait after these changes to a restored catalog.
fn undecided_names_after(changes: Vec<Change>) -> Vec<String> {
    let entry = |kind: &str, name: &str, change: ChangeSinceBackup| ChangedDefinition {
        kind: kind.into(),
        name: name.into(),
        change: change.into(),
        waiting: true,
        ..Default::default()
    };
    let mut state = CatalogState::default();
    apply(&mut state, save_hook(0));
    state.cluster.restored = Some(RestoreInfo {
        changed: vec![
            entry("hook", "pay", ChangeSinceBackup::Changed),
            entry("endpoint", "crm", ChangeSinceBackup::Changed),
            entry("endpoint", "vendor", ChangeSinceBackup::Deleted),
        ],
        ..Default::default()
    });

    for change in changes {
        apply(&mut state, change);
    }
    Vec::from_iter(
        state.cluster.definitions_awaiting_restore_decision().map(|entry| entry.name.clone()),
    )
}

#[test]
fn restored_definitions_still_await_review_after_a_start_release_or_hook_url_renewal() {
    let changes = vec![
        sending_hold_change(true),
        Change::BeginRestored(true),
        sending_hold_change(false),
        save_hook(1),
    ];
    assert_eq!(undecided_names_after(changes), ["pay", "crm", "vendor"]);
}

#[test]
fn saving_or_deleting_a_restored_definition_marks_only_that_one_as_reviewed() {
    let put = Change::PutEndpoint(stored::PutEndpoint { name: "crm".into(), ..Default::default() });
    let delete = Change::DeleteEndpoint(stored::DeleteEndpoint {
        name: "vendor".into(),
        ..Default::default()
    });

    assert_eq!(undecided_names_after(vec![save_hook(0)]), ["crm", "vendor"]);
    assert_eq!(undecided_names_after(vec![put]), ["pay", "vendor"]);
    assert_eq!(undecided_names_after(vec![delete]), ["pay", "crm"]);
}
