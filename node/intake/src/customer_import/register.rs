//! Registers the RPC that imports customers.

use super::ImportService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, ImportService::from(registry.api.clone()) => customers {
        Import => ImportService::import, Receiver, ExecutionsAct;
    });
}
