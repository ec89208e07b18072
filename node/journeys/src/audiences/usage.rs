//! Finds the journeys that depend on an audience.

use crate::journeys::figures;
use sojourn_engine::catalog::{CatalogState, JourneyView, View};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tonic::Status;

fn journeys(view: &View, space: &str) -> Vec<Arc<JourneyView>> {
    let all = view.workspace(space).into_iter();
    let all = all.flat_map(|workspace| workspace.journeys.values());
    all.filter(|journey| !journey.deleted).cloned().collect()
}

/// For each audience, the journeys that name it in a version that customers can enter.
pub(super) fn by_audience(view: &View, space: &str) -> BTreeMap<String, Vec<String>> {
    let mut users: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for journey in journeys(view, space) {
        let open = journey.open_versions().flat_map(|v| &v.compiled);
        let names: BTreeSet<&str> = open.flat_map(|compiled| compiled.audiences()).collect();
        for name in names {
            let users = users.entry(name.to_owned()).or_default();
            users.push(journey.name.clone());
        }
    }
    users
}

/// The journeys with active executions on any version that names an audience.
pub(super) async fn journeys_with_executions(
    api: &ApiContext,
    call: &CallContext,
    space: &str,
    audience: &str,
) -> Result<Vec<String>, Status> {
    let mut found = Vec::new();
    for journey in journeys(&api.catalog.newest(), space) {
        let mut versions = Vec::new();
        for version in journey.versions.values() {
            let mut compiled = version.compiled.iter();
            if compiled.any(|compiled| compiled.audiences().contains(audience)) {
                versions.push(version.version);
            }
        }
        if versions.is_empty() {
            continue;
        }
        let (tally, _) = figures::exact(api, call, space, &journey.name).await?;
        let is_active = |version: u32| tally.total(space, &journey.name, version).active() > 0;
        if versions.into_iter().any(is_active) {
            found.push(journey.name.clone());
        }
    }
    Ok(found)
}

/// Whether the view has the live version of each of a workspace's journeys.
pub(super) fn is_up_to_date(state: &CatalogState, view: &View, space: &str) -> bool {
    let mut stored = state.journeys.iter().filter(|(key, _)| key.0 == space);
    stored.all(|((_, name), stored)| {
        let viewed = view.workspace(space).and_then(|w| w.journeys.get(name));
        viewed.is_some_and(|viewed| viewed.live == stored.live && viewed.deleted == stored.deleted)
    })
}
