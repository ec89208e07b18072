//! Registers the RPCs for saved views.

use super::ViewsService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, ViewsService::from(registry.api.clone()) => views {
        Put => ViewsService::save, CatalogOwner, ReportsWrite;
        List => ViewsService::list, Receiver, ReportsRead;
        Delete => ViewsService::remove, CatalogOwner, ReportsWrite;
    });
}
