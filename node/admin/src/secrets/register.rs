//! Registers the RPCs for stored secrets.

use super::{SecretsService, keys};
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, SecretsService::from(registry.api.clone()) => secrets {
        List => SecretsService::list, Receiver, EndpointsRead, limit MAX_SMALL_MESSAGE_BYTES;
        Set => SecretsService::set, CatalogOwner, EndpointsWrite, limit MAX_SMALL_MESSAGE_BYTES;
        Remove => SecretsService::remove, CatalogOwner, EndpointsWrite, limit MAX_SMALL_MESSAGE_BYTES;
        ListCluster => SecretsService::list_cluster, Receiver, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        SetCluster => SecretsService::set_cluster, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        RemoveCluster => SecretsService::remove_cluster, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        Rekey => keys::rekey, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        CreateKey => keys::create, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        GetNodeKeys => keys::list_node_keys, Receiver, NodesOnly, limit MAX_SMALL_MESSAGE_BYTES;
    });
}
