//! Registers the RPCs for revenue, orders and subscribers.

use super::ResultsService;
use crate::paths::PathsService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>, paths: PathsService) {
    let api = registry.api.clone();
    rpcs!(registry, ResultsService { api, paths } => results {
        Get => ResultsService::get, Receiver, ReportsRead, limit MAX_SMALL_MESSAGE_BYTES;
        ListOrders => ResultsService::list_orders, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        GetSubscribers => ResultsService::get_subscribers, Receiver, ReportsRead, limit MAX_SMALL_MESSAGE_BYTES;
    });
}
