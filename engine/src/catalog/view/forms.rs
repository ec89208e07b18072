//! Adds public forms and their generated journeys to a view.

use super::View;
use super::journeys::JourneyView;
use crate::catalog::CatalogState;
use sojourn_journey::customers::form::{form_of_journey, submission_source};
use sojourn_journey::customers::plan::JourneyState;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_proto::definition_kinds::DefinitionKind;
use std::sync::Arc;

/// Notes the forms that remove unconfirmed sign-ups. A setting that a restore has brought back
/// removes nobody until an operator has accepted it.
pub(super) fn add_sign_up_confirmation_periods(view: &mut View, state: &CatalogState) {
    for (hook, form) in state.hooks.public_forms() {
        let awaits_restore_decision = state.cluster.awaits_restore_decision(
            DefinitionKind::Hook,
            &hook.workspace,
            &hook.name,
        );
        if form.remove_after_days > 0 && !awaits_restore_decision {
            let to = view.workspaces.entry(hook.workspace.clone()).or_default();
            to.days_to_confirm.insert(submission_source(&hook.name), form.remove_after_days);
        }
    }
}

/// Gives a form's newly compiled journey its name, which cannot be written in a journey's text.
pub(super) fn rename_if_form_journey(
    name: &str,
    mut compiled: Arc<CompiledJourney>,
) -> Result<Arc<CompiledJourney>, String> {
    if form_of_journey(name).is_some() {
        let own = Arc::get_mut(&mut compiled).ok_or("it cannot be renamed")?;
        name.clone_into(&mut own.name);
    }
    Ok(compiled)
}

impl JourneyView {
    /// Whether this journey sends the confirmation email of a form that still has one.
    pub fn is_active_form_journey(&self) -> bool {
        form_of_journey(&self.name).is_some() && self.state == JourneyState::Active
    }
}
