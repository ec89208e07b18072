//! Lets a task change a private copy of the catalog. Within a rehearsal,
//! [`Catalog`](super::Catalog) reads from the copy and applies changes to it instead of proposing
//! them, so a dry run is checked by the same code as the real request.
//!
//! A handler that can be rehearsed must check [`is_active`] before it changes anything outside the
//! catalog.
//!
//! `node/admin/src/workspaces/rehearse.rs` lists those handlers.

use super::ChangeError;
use crate::catalog::{CatalogState, View};
use crate::clock;
use parking_lot::Mutex;
use sojourn_proto::stored::{CatalogChange, catalog_change::Change};
use std::sync::Arc;

/// Rehearsed changes get log indexes after this one, so their revisions differ from all real ones.
const BASE_LOG_INDEX: u64 = 1 << 62;

tokio::task_local! {
    static CURRENT: Option<Arc<Rehearsal>>;
}

/// A private copy of the catalog.
pub(super) struct Rehearsal(Mutex<CatalogCopy>);

struct CatalogCopy {
    state: Arc<CatalogState>,
    view: Arc<View>,
    index: u64,
}

impl Rehearsal {
    /// Runs a future against a private copy of `state`. `view` is rebuilt first if it is out of
    /// date.
    pub(super) async fn run<F: Future>(
        state: Arc<CatalogState>,
        view: Arc<View>,
        future: F,
    ) -> Result<F::Output, ChangeError> {
        let index = BASE_LOG_INDEX;
        let rehearsal = Arc::new(Rehearsal(Mutex::new(CatalogCopy { state, view, index })));
        rehearsal.update_view().await?;
        Ok(CURRENT.scope(Some(rehearsal), future).await)
    }

    pub(super) fn state(&self) -> Arc<CatalogState> {
        self.0.lock().state.clone()
    }

    pub(super) fn view(&self) -> Arc<View> {
        self.0.lock().view.clone()
    }

    /// Applies a change to the copy, and returns its index.
    pub(super) async fn apply(&self, change: Change, actor: &str) -> Result<u64, ChangeError> {
        let change = CatalogChange {
            change: Some(change),
            at: clock::wall().0,
            actor: actor.to_owned(),
            audit: Vec::new(),
        };
        let (index, conflict) = {
            let mut copy = self.0.lock();
            copy.index += 1;
            let index = copy.index;
            (index, Arc::make_mut(&mut copy.state).change(index, change))
        };
        if let Some(why) = conflict {
            return Err(ChangeError::Refused(why));
        }
        self.update_view().await?;
        Ok(index)
    }

    async fn update_view(&self) -> Result<(), ChangeError> {
        let state = self.state();
        let old = self.view();
        if state.position != old.position {
            let view = tokio::task::spawn_blocking(move || View::build(&state, &old))
                .await
                .map_err(|error| ChangeError::Refused(error.to_string()))?;
            self.0.lock().view = Arc::new(view);
        }
        Ok(())
    }
}

/// The rehearsal that this task is part of.
pub(super) fn current() -> Option<Arc<Rehearsal>> {
    CURRENT.try_with(Clone::clone).ok().flatten()
}

/// Whether this task's changes to the catalog are only rehearsed.
pub fn is_active() -> bool {
    current().is_some()
}

/// Keeps the current rehearsal, if there is one, for work that will run on another thread.
pub fn with_current_rehearsal<T>(work: impl FnOnce() -> T) -> impl FnOnce() -> T {
    let rehearsal = current();
    move || CURRENT.sync_scope(rehearsal, work)
}
