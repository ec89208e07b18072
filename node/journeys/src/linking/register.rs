//! Registers the RPCs for linking identifiers.

use super::{LinkingService, scan};
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, LinkingService::from(registry.api.clone()) => linking {
        PutSettings => LinkingService::put_settings, CatalogOwner, WorkspaceWrite, needs Linking;
        GetSettings => LinkingService::get_settings, Receiver, AnyIdentity;
        Link => LinkingService::link, Receiver, ExecutionsAct, needs Linking;
        Merge => LinkingService::merge, Receiver, ExecutionsOverride, needs Linking;
        Unlink => LinkingService::unlink, Receiver, ExecutionsOverride, needs Linking;
        Resolve => LinkingService::resolve, Receiver, ExecutionsRead;
        ListConflicts => scan::list_conflicts, Receiver, ExecutionsRead;
        ListJoinedAccounts => scan::joined::list_joined_accounts, Receiver, ExecutionsRead;
        Backfill => scan::backfill, Receiver, ExecutionsOverride, needs Linking;
    });
}
