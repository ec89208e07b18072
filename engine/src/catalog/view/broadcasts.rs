//! Adds broadcasts and their generated journeys to a view.

use super::View;
use super::journeys::{JourneyView, compile, journey_view};
use crate::catalog::CatalogState;
use sojourn_journey::customers::broadcast::{broadcast_of_journey, journey_name};
use sojourn_journey::customers::plan::JourneyState;
use sojourn_journey::language::compiled::CompiledJourney;
use sojourn_proto::stored::{CatalogBroadcast, CatalogJourney, CatalogVersion};
use sojourn_proto::v1::{self, BroadcastState};
use std::sync::Arc;

/// Adds each broadcast's journey. Like a deleted journey, it is hidden from lists and is not
/// indexed by signal type.
pub(super) fn add_to_view(view: &mut View, state: &CatalogState, old: &View) {
    for broadcast in state.broadcasts.all() {
        let workspace = &broadcast.workspace;
        let name = journey_name(&broadcast.name);
        let to = view.workspaces.entry(workspace.clone()).or_default();
        let earlier =
            old.workspace(workspace).filter(|w| w.formats == to.formats && old.rules == view.rules);
        let before = earlier.and_then(|w| w.journeys.get(&name));
        let record = earlier.and_then(|w| w.broadcasts.get(&broadcast.name));
        // Reuse the compiled journey only if its text is unchanged, since rescheduling a broadcast
        // can rewrite it.
        let before =
            before.filter(|_| record.is_some_and(|old| old.journey_text == broadcast.journey_text));
        let journey = match before.zip(record) {
            Some((before, record)) if Arc::ptr_eq(record, broadcast) => before.clone(),
            _ => {
                let named = |_: &CatalogVersion| {
                    compile_journey(state, &old.console_url, &to.formats, broadcast)
                };
                Arc::new(journey_view(&name, &generated_journey(broadcast), before, named))
            }
        };
        to.insert(name, journey);
        to.broadcasts.insert(broadcast.name.clone(), broadcast.clone());
    }
}

fn compile_journey(
    state: &CatalogState,
    console_url: &str,
    formats: &(String, String),
    broadcast: &CatalogBroadcast,
) -> Result<Arc<CompiledJourney>, String> {
    let version = &generated_journey(broadcast).versions[0];
    let mut compiled = compile(state, &broadcast.workspace, console_url, formats, version)?;
    let own = Arc::get_mut(&mut compiled).ok_or("it cannot be renamed")?;
    own.name = journey_name(&broadcast.name);
    own.requires_consent = broadcast.strict_consent;
    Ok(compiled)
}

impl View {
    /// Compiles the journey of a broadcast, which need not have been saved.
    ///
    /// # Errors
    /// Its text is not a valid journey.
    pub fn compile_broadcast(
        &self,
        state: &CatalogState,
        broadcast: &CatalogBroadcast,
    ) -> Result<Arc<CompiledJourney>, String> {
        let formats = &self.workspace_or_empty(&broadcast.workspace).formats;
        compile_journey(state, &self.console_url, formats, broadcast)
    }
}

fn generated_journey(broadcast: &CatalogBroadcast) -> CatalogJourney {
    let state = match broadcast.state() {
        BroadcastState::Sending => v1::JourneyState::Active,
        BroadcastState::Paused => v1::JourneyState::Held,
        // The broadcast has ended. Executions that are still waiting for their local send time run
        // to completion, and the check before sending withdraws their email.
        _ => v1::JourneyState::Draining,
    };
    let version = CatalogVersion {
        version: 1,
        text: broadcast.journey_text.clone(),
        at: broadcast.created_at,
        actor: broadcast.actor.clone(),
        liquid: true,
        ..CatalogVersion::default()
    };
    CatalogJourney {
        state: state as u32,
        versions: vec![version],
        live: 1,
        deleted: true,
        ..CatalogJourney::default()
    }
}

impl JourneyView {
    /// Whether this is the journey of a broadcast that is scheduled, sending or paused.
    pub fn is_unfinished_broadcast(&self) -> bool {
        broadcast_of_journey(&self.name).is_some() && self.state != JourneyState::Draining
    }
}
