//! Registers the RPCs, job and metrics of event streams.

use super::{StreamsService, deliver, metrics, shard};
use sojourn_node_runtime::jobs::Job;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    let api = registry.api.clone();
    rpcs!(registry, StreamsService::from(api.clone()) => eventstreams {
        List => StreamsService::list, Receiver, EndpointsRead, limit MAX_SMALL_MESSAGE_BYTES;
        Put => StreamsService::put, CatalogOwner, EndpointsWrite, limit MAX_SMALL_MESSAGE_BYTES;
        Delete => StreamsService::delete, CatalogOwner, EndpointsWrite, limit MAX_SMALL_MESSAGE_BYTES;
        Pause => StreamsService::pause, CatalogOwner, EndpointsWrite, limit MAX_SMALL_MESSAGE_BYTES;
        Resume => StreamsService::resume, CatalogOwner, EndpointsWrite, limit MAX_SMALL_MESSAGE_BYTES;
        Rewind => StreamsService::rewind, CatalogOwner, EndpointsWrite, limit MAX_SMALL_MESSAGE_BYTES;
        GetShardPosition => shard::read_position, Receiver, NodesOnly, limit MAX_SMALL_MESSAGE_BYTES;
        ListShardEvents => shard::list_events, Receiver, NodesOnly;
        ListShardMerges => shard::list_merges, Receiver, NodesOnly;
    });
    registry.add_job(Job::restartable("event_streams", &api, deliver::run_delivery_loop));
    registry.add_metrics(move |scrape| metrics::collect(scrape, &api));
}
