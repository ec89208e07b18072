//! Registers Path Finder's RPCs.

use super::{PathCache, PathsService, definitions, drafts, loading};
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;
use std::sync::Arc;

pub(crate) fn register(registry: &mut Registry<'_>) -> PathsService {
    let service = PathsService {
        api: registry.api.clone(),
        cache: Arc::new(PathCache::new(registry.config.reports.memory_bytes())),
        members: Default::default(),
    };
    rpcs!(registry, service.clone() => paths {
        Report => PathsService::report, Receiver, PathsRead;
        Reports => PathsService::reports, Receiver, PathsRead;
        Traces => PathsService::traces, Receiver, ExecutionsRead;
        Draft => PathsService::draft, Receiver, PathsDraft;
        PublishDefinition => definitions::publish, CatalogOwner, PathsPublish, needs PathDefinitions;
        ListDefinitions => PathsService::list_definitions, Receiver, PathsRead;
        GetDefinition => PathsService::get_definition, Receiver, PathsRead;
        ChangeDefinition => definitions::change, CatalogOwner, PathsPublish, needs PathDefinitions;
        PutDefinitionDraft => drafts::put, CatalogOwner, PathsDraft, needs PathDefinitions;
        ListDefinitionDrafts => PathsService::list_definition_drafts, Receiver, PathsRead;
    });
    let api = service.clone();
    registry.caches.add(move |workspace| loading::purge_erased_customers(&api, workspace));
    service
}
