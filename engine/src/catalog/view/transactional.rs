//! The journeys that are generated for transactional messages, as a view has them.

use super::journeys::JourneyView;
use super::workspace::WorkspaceView;
use sojourn_journey::customers::transactional::{replace_placeholders, template_of_journey};
use sojourn_journey::language::compiled::CompiledJourney;
use std::sync::Arc;

/// Gives a template's newly compiled journey what cannot be written in a journey's text.
pub(super) fn complete_if_message_journey(
    name: &str,
    mut compiled: Arc<CompiledJourney>,
) -> Result<Arc<CompiledJourney>, String> {
    if template_of_journey(name).is_some() {
        replace_placeholders(Arc::get_mut(&mut compiled).ok_or("it cannot be renamed")?, name);
    }
    Ok(compiled)
}

impl JourneyView {
    /// Whether this journey sends a template's transactional messages.
    pub fn is_message_journey(&self) -> bool {
        template_of_journey(&self.name).is_some()
    }
}

impl WorkspaceView {
    /// The names of the journeys that send transactional messages, in order.
    pub fn message_journeys(&self) -> Vec<String> {
        let generated = self.journeys.values().filter(|journey| journey.is_message_journey());
        generated.map(|journey| journey.name.clone()).collect()
    }
}
