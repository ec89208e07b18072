//! Registers the RPCs for linking identifiers.

use super::{LinkingService, scan};
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, LinkingService::from(registry.api.clone()) => linking {
        PutSettings => LinkingService::put_settings, CatalogOwner, WorkspaceWrite;
        GetSettings => LinkingService::get_settings, Receiver, AnyIdentity;
        Link => LinkingService::link, Receiver, ExecutionsAct;
        Merge => LinkingService::merge, Receiver, ExecutionsOverride;
        Unlink => LinkingService::unlink, Receiver, ExecutionsOverride;
        Resolve => LinkingService::resolve, Receiver, ExecutionsRead;
        ListConflicts => scan::list_conflicts, Receiver, ExecutionsRead;
        ListJoinedAccounts => scan::joined::list_joined_accounts, Receiver, ExecutionsRead;
        Backfill => scan::backfill, Receiver, ExecutionsOverride;
    });
}
