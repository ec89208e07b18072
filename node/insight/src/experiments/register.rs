//! Registers the RPC for experiment reports.

use super::ExperimentsService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, ExperimentsService::from(registry.api.clone()) => experiments {
        Get => ExperimentsService::get, Receiver, ReportsRead, limit SMALL_MESSAGE_BYTES;
    });
}
