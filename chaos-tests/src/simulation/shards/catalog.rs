//! A simulated catalog without replication. Changes apply immediately, and `super::publishing`
//! delivers them to the nodes later.

use super::{audiences, journey};
use anyhow::Result;
use parking_lot::Mutex;
use sojourn_engine::catalog::{CatalogState, View};
use std::sync::Arc;

/// The current state, and the view at every position so far.
pub struct Catalog(Mutex<(Arc<CatalogState>, Vec<Arc<View>>)>);

impl Catalog {
    /// Creates a catalog at position 1, with version 1 of the journey and optionally the audience
    /// workspace. Fails if a definition does not compile.
    pub fn new(has_audiences: bool) -> Result<Catalog> {
        journey::check()?;
        let catalog = Catalog(Mutex::default());
        catalog.change(|state| {
            journey::publish(state, 1);
            if has_audiences {
                audiences::set_up(state);
            }
            true
        });
        audiences::check(&catalog.view(1).unwrap_or_default())?;
        Ok(catalog)
    }

    pub fn state(&self) -> Arc<CatalogState> {
        self.0.lock().0.clone()
    }

    pub fn view(&self, position: u64) -> Option<Arc<View>> {
        let index = usize::try_from(position).ok()?.checked_sub(1)?;
        self.0.lock().1.get(index).cloned()
    }

    /// The journey's live version at a catalog position.
    pub fn live_at(&self, position: u64) -> u64 {
        let live = |view: Arc<View>| {
            let journeys = &view.workspace(journey::WORKSPACE)?.journeys;
            Some(journeys.get(journey::JOURNEY)?.live)
        };
        self.view(position).and_then(live).map_or(0, u64::from)
    }

    /// Applies `edit`, which returns whether it changed anything. If it did, this advances the
    /// catalog's position and returns `true`.
    pub fn change(&self, edit: impl FnOnce(&mut CatalogState) -> bool) -> bool {
        let (state, views) = &mut *self.0.lock();
        let state = Arc::make_mut(state);
        let has_changed = edit(state);
        if has_changed {
            state.position += 1;
            let before = views.last().cloned().unwrap_or_default();
            views.push(Arc::new(View::build(state, &before)));
        }
        has_changed
    }
}
