//! Registers the RPCs for exports.

use super::{ExportsService, shard};
use crate::limits;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;
use std::sync::Arc;
use tokio::sync::Semaphore;

pub(crate) fn register(registry: &mut Registry<'_>) {
    let service = ExportsService {
        api: registry.api.clone(),
        downloads: Arc::new(Semaphore::new(limits::MAX_CONCURRENT_EXPORT_DOWNLOADS)),
    };
    rpcs!(registry, service => exports {
        Start => ExportsService::start, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        Read => ExportsService::read, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        Download => ExportsService::download, Receiver, ExecutionsRead, limit MAX_SMALL_MESSAGE_BYTES;
        GetShardIndex => shard::last_log_index, Receiver, NodesOnly, limit MAX_SMALL_MESSAGE_BYTES;
        ListShardRows => shard::list_rows, Receiver, NodesOnly, limit MAX_SMALL_MESSAGE_BYTES;
        ListAdoptions => shard::list_adoptions, Receiver, NodesOnly;
    });
}
