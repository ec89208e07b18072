//! Registers the RPCs for workspaces, and the job that erases deleted ones.

use super::rehearse::{MAX_CONCURRENT_REHEARSALS, RehearsalService, rehearsable_methods};
use super::{WorkspacesService, upkeep};
use crate::privacy::service::PrivacyService;
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>, privacy: &PrivacyService) {
    rpcs!(registry, WorkspacesService::from(registry.api.clone()) => workspaces {
        List => WorkspacesService::list, Receiver, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        Get => WorkspacesService::get, Receiver, AnyIdentity, limit MAX_SMALL_MESSAGE_BYTES;
        Create => WorkspacesService::create, CatalogOwner, ClusterAccess, check WorkspacesService::check_create, limit MAX_SMALL_MESSAGE_BYTES;
        Update => WorkspacesService::update, CatalogOwner, WorkspaceWrite, check WorkspacesService::check_update, limit MAX_SMALL_MESSAGE_BYTES;
        SetQuotas => WorkspacesService::set_quotas, CatalogOwner, ClusterAccess, limit MAX_SMALL_MESSAGE_BYTES;
        Delete => WorkspacesService::delete, CatalogOwner, WorkspaceDelete, limit MAX_SMALL_MESSAGE_BYTES;
        ListApplied => WorkspacesService::list_applied, CatalogOwner, JourneysRead, limit MAX_SMALL_MESSAGE_BYTES;
        RecordApplied => WorkspacesService::record_applied, CatalogOwner, JourneysRead;
        Restore => WorkspacesService::restore, CatalogOwner, WorkspaceDelete, limit MAX_SMALL_MESSAGE_BYTES;
    });
    rpcs!(registry, WorkspacesService::from(registry.api.clone()) => restrictions {
        Set => WorkspacesService::restrict, CatalogOwner, ClusterAccess;
    });
    // This feature is registered last, so the others have added their RPCs.
    let api = registry.api.clone();
    let rehearser = registry.dry_run_dispatcher(&rehearsable_methods());
    let turns = std::sync::Arc::new(tokio::sync::Semaphore::new(MAX_CONCURRENT_REHEARSALS));
    rpcs!(registry, RehearsalService { api, rehearser, turns } => workspaces {
        Rehearse => RehearsalService::rehearse, CatalogOwner, JourneysRead;
    });
    registry.add_job(Job::restartable("workspace_upkeep", privacy, upkeep::run));
}
