//! Registers the RPCs for journeys, drafts and endpoints.

use super::endpoints::trial::{EndpointsService, MAX_CONCURRENT_TRIALS};
use super::{JourneysService, drafts, endpoints, stale_entries};
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, JourneysService::from(registry.api.clone()) => journeys {
        Validate => JourneysService::validate, Receiver, JourneysPropose;
        Publish => JourneysService::publish, CatalogOwner, JourneysPublish, check JourneysService::check_publish;
        List => JourneysService::list, Receiver, JourneysRead;
        Get => JourneysService::get, Receiver, JourneysRead;
        Activate => JourneysService::activate, CatalogOwner, JourneysPublish;
        GetStaleEntries => stale_entries::count, Receiver, JourneysPublish;
        Deactivate => JourneysService::deactivate, CatalogOwner, JourneysPublish;
        Delete => JourneysService::delete, CatalogOwner, JourneysPublish;
        Report => JourneysService::report, Receiver, ReportsRead;
        GetDailyCounts => JourneysService::daily_counts, Receiver, ReportsRead;
        PutEndpoint => JourneysService::put_endpoint, CatalogOwner, EndpointsWrite;
        ListEndpoints => JourneysService::list_endpoints, Receiver, EndpointsRead;
        DeleteEndpoint => JourneysService::delete_endpoint, CatalogOwner, EndpointsWrite;
        Try => JourneysService::r#try, Receiver, JourneysPropose;
        PlanPublish => JourneysService::plan_publish, CatalogOwner, JourneysPropose;
        PlanMigration => JourneysService::plan_migration, Receiver, ExecutionsRead;
        Replay => JourneysService::replay, Receiver, ExecutionsRead;
        PutDraft => drafts::put, CatalogOwner, JourneysPropose, check drafts::check_put;
        CopyJourney => JourneysService::copy, CatalogOwner, JourneysDraft, limit MAX_SMALL_MESSAGE_BYTES;
        GetDraft => JourneysService::get_draft, Receiver, JourneysRead;
        ListDrafts => JourneysService::list_drafts, Receiver, JourneysRead;
        DeleteDraft => drafts::delete, CatalogOwner, JourneysDraft;
    });

    let turns = std::sync::Arc::new(tokio::sync::Semaphore::new(MAX_CONCURRENT_TRIALS));
    rpcs!(registry, EndpointsService { api: registry.api.clone(), turns } => endpoints {
        Preview => EndpointsService::preview, Receiver, EndpointsRead;
        Try => EndpointsService::send, Receiver, EndpointsWrite;
    });

    let context = (registry.api.clone(), registry.gone_endpoints.clone());
    registry.add_job(Job::restartable("gone_endpoints", &context, |(api, gone)| async move {
        endpoints::disable_gone_endpoints(api, &mut *gone.lock().await).await;
    }));
}
