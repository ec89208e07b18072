//! Registers the RPCs for signal goals.

use super::GoalsService;
use crate::paths::PathsService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>, paths: PathsService) {
    let api = registry.api.clone();
    rpcs!(registry, GoalsService { api, paths } => goals {
        Get => GoalsService::get, Receiver, ReportsRead, limit MAX_SMALL_MESSAGE_BYTES;
        ListConversions => GoalsService::list_conversions, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        ListResults => GoalsService::list_results, Receiver, ReportsRead, limit MAX_SMALL_MESSAGE_BYTES;
    });
}
