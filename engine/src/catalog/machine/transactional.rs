//! Adds the journey that sends a template's transactional messages.

use super::CatalogState;
use sojourn_journey::customers::transactional::journey_name;
use sojourn_proto::stored;
use sojourn_proto::v1::JourneyState;

impl CatalogState {
    /// The journey is marked as deleted, to hide it from lists. It outlives its template, so that
    /// its messages stay readable.
    pub(super) fn add_message_journey(&mut self, at: i64, new: stored::MessageJourney) {
        let name = journey_name(&new.template);
        let version = stored::CatalogVersion {
            version: 1,
            text: new.text,
            at,
            liquid: true,
            email_extras: true,
            ..stored::CatalogVersion::default()
        };
        let key = (new.workspace.clone(), name.clone());
        self.journeys.entry(key).or_insert_with(|| stored::CatalogJourney {
            workspace: new.workspace,
            journey: name,
            state: JourneyState::Active as u32,
            versions: vec![version],
            live: 1,
            deleted: true,
            ..stored::CatalogJourney::default()
        });
    }
}
