//! Registers the RPCs for pictures. Their route is among those of `links`.

use super::PicturesService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, PicturesService::from(registry.api.clone()) => pictures {
        Put => PicturesService::put, CatalogOwner, JourneysPublish;
        List => PicturesService::list, Receiver, JourneysRead;
        Get => PicturesService::get, Receiver, JourneysRead;
        Delete => PicturesService::delete, CatalogOwner, JourneysPublish;
    });
}
