//! Registers the RPCs for audiences and lists.

use super::{AudiencesService, definitions, members, preview, status, why};
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, AudiencesService::from(registry.api.clone()) => audiences {
        Put => definitions::put, CatalogOwner, JourneysPublish, limit MAX_SMALL_MESSAGE_BYTES;
        Get => status::get, Receiver, JourneysRead;
        List => status::list, Receiver, JourneysRead;
        Delete => definitions::delete, CatalogOwner, JourneysPublish;
        Preview => preview::preview, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        ListMembers => members::list, Receiver, ExecutionsRead;
        Why => why::why, Receiver, ExecutionsRead;
        Read => AudiencesService::read, Receiver, ExecutionsRead;
        GetColumnHints => AudiencesService::column_hints, Receiver, ExecutionsRead;
        Enrol => AudiencesService::enrol, Receiver, ExecutionsAct;
    });
}
