//! Registers the RPCs for the saved email settings.

use super::EmailSetupService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    // The relay carries password resets, so whoever chooses it controls access.
    rpcs!(registry, EmailSetupService::from(registry.api.clone()) => emailsetup {
        Get => EmailSetupService::get, Receiver, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        Put => EmailSetupService::put, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        Delete => EmailSetupService::delete, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        SendTest => EmailSetupService::send_test, Receiver, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        PutRelay => EmailSetupService::put_relay, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        DeleteRelay => EmailSetupService::delete_relay, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        PutBroadcastLimit => EmailSetupService::put_broadcast_limit, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        TestRelay => EmailSetupService::test_relay, Receiver, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
    });
}
