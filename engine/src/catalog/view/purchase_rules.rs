//! Adds each workspace's compiled purchase rules to a view.

use super::View;
use crate::catalog::machine::CatalogState;
use sojourn_journey::customers::results::rules::{PurchaseRules, RulesDefinition};
use sojourn_proto::saved_text::SavedText;
use std::sync::Arc;

pub(super) fn add_to_view(view: &mut View, state: &CatalogState, old: &View) {
    for saved in state.purchase_rules.all() {
        let workspace = &saved.workspace;
        match compile(saved, old) {
            Ok(rules) => {
                view.workspaces.entry(workspace.clone()).or_default().purchase_rules = rules
            }
            Err(error) => tracing::error!(workspace, error, "the purchase rules cannot be read"),
        }
    }
}

/// Reuses the rules of `old` if they have not changed.
fn compile(saved: &SavedText, old: &View) -> Result<Arc<PurchaseRules>, String> {
    let definition = RulesDefinition::from_json(&saved.text)?;
    let before = &old.workspace_or_empty(&saved.workspace).purchase_rules;
    if *before.definition() == definition {
        return Ok(before.clone());
    }
    PurchaseRules::compile(definition).map(Arc::new)
}
