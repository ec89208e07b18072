//! Adds to a view the definitions of each workspace's results: its purchase rules, and the signal
//! goals of its journeys.

use super::{JourneyView, View, WorkspaceView};
use crate::catalog::machine::CatalogState;
use sojourn_journey::customers::contact::addressed::is_written_to_customer;
use sojourn_journey::customers::results::{JourneyGoal, ResultDefinitions};
use sojourn_journey::feature::Feature;
use sojourn_journey::reports::goal::is_customer_message;
use std::sync::Arc;

/// The view must already have its journeys, purchase rules and endpoints.
pub(super) fn add_to_view(view: &mut View, state: &CatalogState) {
    if !Feature::PurchaseLedger.is_available_at(state.cluster.level) {
        return;
    }

    for (name, workspace) in &mut view.workspaces {
        let journeys = workspace.journeys.values().filter(|journey| !journey.deleted);
        let goals = journeys.filter_map(|journey| {
            let live = journey.live()?.compiled.as_deref().ok()?;
            live.signal_goal.as_ref()?;
            let versions = journey.versions.values().filter_map(|one| one.compiled.as_deref().ok());
            JourneyGoal::new(live, versions, journey.sends_messages(state, name, workspace))
        });
        let definitions = ResultDefinitions::new(workspace.purchase_rules.clone(), goals);
        workspace.results = Arc::new(definitions);
    }
}

impl JourneyView {
    /// Whether any version sends its customers messages. If none does, no goal signal is too early
    /// to count.
    pub fn sends_messages(
        &self,
        state: &CatalogState,
        workspace_name: &str,
        workspace: &WorkspaceView,
    ) -> bool {
        let is_channel = |name: &str| {
            state.is_contact_channel(workspace_name, name)
                || workspace.definitions.get(name).is_some_and(|endpoint| endpoint.has_messages())
        };
        // The requests that an older journey made before the upgrade were not recorded as messages,
        // so its earlier conversions would seem to have preceded them.
        let first_publication = self.versions.values().map(|version| version.at).min();
        let records_requests = Feature::WebhookMessages.is_available_at(state.cluster.level)
            && state.upgraded_at < first_publication;

        let versions = self.versions.values().filter_map(|one| one.compiled.as_deref().ok());
        versions.flat_map(|compiled| compiled.actions()).any(|action| {
            is_customer_message(action, &is_channel)
                || (records_requests && is_written_to_customer(action))
        })
    }
}
