//! Registers the RPCs for meanings.

use super::MeaningsService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    let service = MeaningsService::from(registry.api.clone());
    rpcs!(registry, service => meanings {
        List => MeaningsService::list, Receiver, SignalsRead;
        Put => MeaningsService::put, CatalogOwner, SignalsDefine;
    });
}
