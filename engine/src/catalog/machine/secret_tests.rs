//! Tests of how long the catalog keeps a workspace's secrets.

use super::CatalogState;
use crate::catalog::workspaces::with_defaults;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::stored::secret_change::Step;
use sojourn_proto::stored::workspace_change::Kind;
use sojourn_proto::stored::{CatalogChange, SealedSecret, SecretChange, WorkspaceChange};

fn apply(state: &mut CatalogState, change: Change) {
    let change = CatalogChange { change: Some(change), ..Default::default() };
    assert_eq!(state.change(1, change), None);
}

#[test]
fn a_deleted_workspace_keeps_its_secrets_until_it_is_erased() {
    let mut state = CatalogState::default();
    for workspace in ["*", "shop", "shop-2"] {
        let change = SecretChange {
            workspace: workspace.to_owned(),
            step: Some(Step::Set(SealedSecret::default())),
        };
        apply(&mut state, Change::Secret(change));
    }
    assert_eq!(state.workspace_names(), ["default", "shop", "shop-2"].into());
    for (kind, left) in [(Kind::Delete, 1), (Kind::Erased, 0)] {
        let change = WorkspaceChange { kind: kind.into(), workspace: Some(with_defaults("shop")) };
        apply(&mut state, Change::Workspace(change));
        assert_eq!(state.secrets.in_workspace("shop").count(), left);
        assert_eq!(state.secrets.all().count(), left + 2);
    }
}
