//! Registers the RPCs that export and erase customers, and this node's part in erasures.

use super::service::PrivacyService;
use super::{
    ErasureResources, coordinator, downloads, export, lists, peer, purge, request, retention,
    subject,
};
use crate::backups::leftovers::LeftoverBackups;
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;
use std::sync::Arc;

pub(crate) fn register(
    registry: &mut Registry<'_>,
    leftovers: Arc<LeftoverBackups>,
) -> PrivacyService {
    let service = PrivacyService {
        api: registry.api.clone(),
        privacy: Arc::new(ErasureResources::new(registry, leftovers)),
    };
    rpcs!(registry, service.clone() => privacy {
        Export => export::export, Receiver, CustomersExport, limit MAX_SMALL_MESSAGE_BYTES;
        ListRecords => subject::list_records, CatalogOwner, CustomersErase, limit MAX_SMALL_MESSAGE_BYTES;
        Erase => request::erase, CatalogOwner, CustomersErase, limit MAX_SMALL_MESSAGE_BYTES;
        GetErasure => PrivacyService::get, CatalogOwner, CustomersErase, limit MAX_SMALL_MESSAGE_BYTES;
        ListErasures => PrivacyService::list, CatalogOwner, CustomersErase, limit MAX_SMALL_MESSAGE_BYTES;
        ConfirmErasure => request::confirm, CatalogOwner, CustomersErase, limit MAX_SMALL_MESSAGE_BYTES;
    });

    rpcs!(registry, service.clone() => erasurelists {
        Read => lists::read, Receiver, CustomersErase;
        Erase => lists::erase, CatalogOwner, CustomersErase, limit MAX_SMALL_MESSAGE_BYTES;
    });

    rpcs!(registry, service.clone() => retention {
        Get => retention::get, CatalogOwner, CustomersErase, limit MAX_SMALL_MESSAGE_BYTES;
        Preview => retention::preview::preview, Receiver, CustomersErase, limit MAX_SMALL_MESSAGE_BYTES;
        Set => retention::set, CatalogOwner, WorkspaceWrite, limit MAX_SMALL_MESSAGE_BYTES;
        GetHistory => retention::history::get, CatalogOwner, CustomersErase, limit MAX_SMALL_MESSAGE_BYTES;
        PreviewHistory => retention::history::preview, Receiver, CustomersErase, limit MAX_SMALL_MESSAGE_BYTES;
        SetHistory => retention::history::set, CatalogOwner, WorkspaceWrite, limit MAX_SMALL_MESSAGE_BYTES;
    });

    rpcs!(registry, service.clone() => downloads {
        GetSettings => downloads::get_settings, CatalogOwner, WorkspaceWrite, limit MAX_SMALL_MESSAGE_BYTES;
        SetSettings => downloads::set_settings, CatalogOwner, WorkspaceWrite, limit MAX_SMALL_MESSAGE_BYTES;
        Start => downloads::start, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        StartPaths => downloads::start_paths_download, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
    });

    registry.add_notices(Box::new(retention::paused_retention_notices));
    registry.peer_services.add_service(peer::service(&service));

    let jobs = [
        Job::restartable("erasure_records", &service, coordinator::remove_records),
        Job::restartable("erasure_sweeps", &service, coordinator::sweep_shards),
        Job::restartable("erasure_receipts", &service, coordinator::mark_fully_purged_erasures),
        Job::restartable("erasure_backups", &service, coordinator::record_in_backups),
        Job::restartable("customer_retention", &service, retention::run::run),
        Job::restartable("erasure_memory", &service, purge::clear_memory),
        Job::restartable("erasure_files", &service, purge::purge_files),
    ];
    for job in jobs {
        registry.add_job(job);
    }
    service
}
