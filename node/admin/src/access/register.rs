//! Registers the RPCs for service accounts, tokens and profiles.

use super::{AccessService, accounts, configured, profiles, state, tokens};
use sojourn_node_runtime::access::usage;
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    let api = registry.api.clone();
    rpcs!(registry, AccessService::from(api.clone()) => access {
        WhoAmI => state::who_am_i, Receiver, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        GetState => state::get, Receiver, ClusterRead, limit MAX_SMALL_MESSAGE_BYTES;
        Enable => state::enable, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        ListAccounts => accounts::list, Receiver, MembersRead, limit MAX_SMALL_MESSAGE_BYTES;
        PutAccount => accounts::put, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        DeleteAccount => accounts::delete, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        ListTokens => tokens::list, Receiver, MembersRead, limit MAX_SMALL_MESSAGE_BYTES;
        CreateToken => tokens::create, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        RotateToken => tokens::rotate, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        RevokeToken => tokens::revoke, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        ListProfiles => profiles::list, Receiver, MembersRead, limit MAX_SMALL_MESSAGE_BYTES;
        PutProfile => profiles::put, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        DeleteProfile => profiles::delete, CatalogOwner, MembersWrite, limit MAX_SMALL_MESSAGE_BYTES;
        RecordUse => usage::record, CatalogOwner, NodesOnly;
        GetNodeState => AccessService::node_state, Receiver, NodesOnly, limit MAX_SMALL_MESSAGE_BYTES;
    });
    if registry.config.access.enabled {
        registry.add_job(Job::restartable("enable_access", &api, configured::enable_when_possible));
    }
}
