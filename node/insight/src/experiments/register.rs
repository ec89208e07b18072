//! Registers the RPCs for experiment reports.

use super::ExperimentsService;
use crate::paths::PathsService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>, paths: PathsService) {
    let api = registry.api.clone();
    rpcs!(registry, ExperimentsService { api, paths } => experiments {
        Get => ExperimentsService::get, Receiver, ReportsRead, limit MAX_SMALL_MESSAGE_BYTES;
        SumEmailRevenue => ExperimentsService::sum_email_revenue, Receiver, NodesOnly;
    });
}
