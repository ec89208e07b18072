//! Registers the RPCs for audiences and lists.

use super::{AudiencesService, definitions, members, preview, status, why};
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, AudiencesService::from(registry.api.clone()) => audiences {
        Put => definitions::put, CatalogOwner, JourneysPublish, needs Audiences, limit MAX_SMALL_MESSAGE_BYTES;
        Get => status::get, Receiver, JourneysRead;
        List => status::list, Receiver, JourneysRead;
        Delete => definitions::delete, CatalogOwner, JourneysPublish, needs Audiences;
        Preview => preview::preview, Receiver, ExecutionsRead, needs Audiences, limit MAX_SMALL_MESSAGE_BYTES;
        ListMembers => members::list, Receiver, ExecutionsRead, needs Audiences;
        Why => why::why, Receiver, ExecutionsRead, needs Audiences;
        Read => AudiencesService::read, Receiver, ExecutionsRead;
        GetColumnHints => AudiencesService::column_hints, Receiver, ExecutionsRead;
        Enrol => AudiencesService::enrol, Receiver, ExecutionsAct;
    });
}
