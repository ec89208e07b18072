//! Registers the RPCs for dashboards, and the job that sends scheduled reports.

use super::delivery;
use super::service::DashboardsService;
use crate::paths::PathsService;
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>, paths: PathsService) {
    registry.add_job(Job::restartable("scheduled_reports", &paths, delivery::run));
    let api = registry.api.clone();
    rpcs!(registry, DashboardsService { api, paths } => dashboards {
        Put => DashboardsService::put, CatalogOwner, ReportsWrite, needs Dashboards;
        List => DashboardsService::list, Receiver, ReportsRead, limit SMALL_MESSAGE_BYTES;
        Delete => DashboardsService::delete, CatalogOwner, ReportsWrite, needs Dashboards, limit SMALL_MESSAGE_BYTES;
        Run => DashboardsService::run, Receiver, PathsRead;
        Send => DashboardsService::send, Receiver, ReportsWrite, needs Dashboards, limit SMALL_MESSAGE_BYTES;
        Schedule => DashboardsService::schedule, CatalogOwner, ReportsWrite, needs Dashboards, limit SMALL_MESSAGE_BYTES;
    });
}
