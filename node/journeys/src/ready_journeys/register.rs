//! Registers the RPCs for ready journeys.

use super::{ReadyJourneysService, create};
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, ReadyJourneysService::from(registry.api.clone()) => readyjourneys {
        List => ReadyJourneysService::list, Receiver, JourneysRead;
        Get => ReadyJourneysService::get, Receiver, JourneysRead, limit MAX_SMALL_MESSAGE_BYTES;
        ListCorrections => ReadyJourneysService::list_corrections, Receiver, JourneysRead;
        Create => create::create, CatalogOwner, JourneysPublish, limit MAX_SMALL_MESSAGE_BYTES;
    });
}
