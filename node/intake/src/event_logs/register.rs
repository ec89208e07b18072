//! Registers the RPCs for uploaded event logs.

use super::EventLogsService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, EventLogsService::from(registry.api.clone()) => eventlogs {
        Preview => EventLogsService::preview, Receiver, PathsPublish;
        Convert => EventLogsService::convert, Receiver, PathsPublish;
    });
}
