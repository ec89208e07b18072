//! Registers the RPCs for batches, and the jobs that coordinate them.

use super::{BatchesService, change, coordinator, enrol, preview, read};
use crate::spare_cores;
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;
use std::sync::Arc;
use tokio::sync::Semaphore;

/// Returns the service, which broadcasts share.
pub(crate) fn register(registry: &mut Registry<'_>) -> BatchesService {
    let service = BatchesService {
        api: registry.api.clone(),
        scans: Arc::new(Semaphore::new(1)),
        review_threads: Arc::new(Semaphore::new(spare_cores::thread_count())),
        sample_threads: Arc::new(Semaphore::new(spare_cores::thread_count())),
        counts: Arc::default(),
    };
    rpcs!(registry, service.clone() => batches {
        Preview => preview::preview, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        Start => change::start, CatalogOwner, ExecutionsAct, check change::check_start, limit MAX_SMALL_MESSAGE_BYTES;
        Get => read::get, CatalogOwner, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        List => read::list, CatalogOwner, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        Pause => change::pause, CatalogOwner, ExecutionsAct, limit MAX_SMALL_MESSAGE_BYTES;
        Resume => change::resume, CatalogOwner, ExecutionsAct, limit MAX_SMALL_MESSAGE_BYTES;
        Cancel => change::cancel, CatalogOwner, ExecutionsAct, limit MAX_SMALL_MESSAGE_BYTES;
        ListResults => read::results, CatalogOwner, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
    });
    rpcs!(registry, service.clone() => audiences {
        EnrolAudience => enrol::enrol, CatalogOwner, ExecutionsAct, limit MAX_SMALL_MESSAGE_BYTES;
    });
    registry.peer_services.add_service(coordinator::service(&service));
    registry.add_job(Job::restartable("batch_lists", &service, coordinator::list_new_batches));
    registry.add_job(Job::restartable(
        "batch_completion",
        &service,
        coordinator::finish_completed_batches,
    ));
    service
}
