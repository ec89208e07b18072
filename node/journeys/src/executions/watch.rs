//! Streams new events from each shard, using the local replica if there is one and another node's
//! otherwise.
//!
//! If a source ends because its replica is removed or its node is lost, the watch switches to
//! another and uses `missed` to report a possible gap.

use super::timeline::{execution_id, timeline_entry};
use sojourn_engine::owner::Shard;
use sojourn_engine::shard::decision::{Decision, DecisionPart};
use sojourn_engine::shard::replica::customer::customer_of;
use sojourn_journey::data::identifier::{ExecutionId, customer_hash};
use sojourn_journey::data::signal::Identifier;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::{parse_identifier, validate_workspace};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::membership::topology::Owner;
use sojourn_node_runtime::service;
use sojourn_proto::v1::executions_client::ExecutionsClient;
use sojourn_proto::{rpc, v1};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, broadcast, mpsc};
use tokio_stream::Stream;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use v1::watch_response::What;

type WatchStream = Pin<Box<dyn Stream<Item = Result<v1::WatchResponse, Status>> + Send>>;

/// The number of responses buffered for a slow client.
const MAX_BUFFERED_RESPONSES: usize = 64;
/// The suggested retry delay when the limit on watches is reached.
const OVERLOAD_RETRY_DELAY: Duration = Duration::from_secs(1);
/// The retry delay for a shard without a source. A change of owner ends it early.
const RECONNECT_DELAY: Duration = Duration::from_millis(100);

struct Filter {
    workspace: String,
    journey: String,
    customer: Option<Identifier>,
    execution: Option<ExecutionId>,
}

impl Filter {
    /// Whether a decision belongs to the watched customer, under any of their linked identifiers.
    fn matches_customer(&self, shard: &Shard, decision: &Decision) -> bool {
        let Some(watched) = self.customer.as_ref().filter(|c| **c != decision.customer) else {
            return true;
        };
        if shard.view().identity(&self.workspace).is_none() {
            return false;
        }
        let slot = shard.context.state.lock().buckets.get(&decision.hash).cloned();
        let bucket = slot.and_then(|slot| slot.open().ok()?).unwrap_or_default();
        let record = customer_of(&bucket, &self.workspace, &decision.customer);
        record.is_some_and(|record| record.customer.owns(watched))
    }

    /// The shard of the only customer that is watched. With linking, a merge can move them to any
    /// shard.
    fn shard(&self, api: &ApiContext) -> Option<u16> {
        if crate::linking::is_linking_enabled(api, &self.workspace) {
            return None;
        }
        let hash = self
            .customer
            .as_ref()
            .map(|c| customer_hash(&self.workspace, c))
            .or(self.execution.map(|id| id.customer))?;
        Some(api.shards.shard_of(hash))
    }
}

service!(WatchService {
    /// Limits the watches that other nodes forward, one per shard. Those nodes have counted them as
    /// clients' watches.
    forwarded: Arc<tokio::sync::Semaphore>,
});

/// Streams new events.
///
/// # Errors
/// A field is wrong, or as many watches are open as may be.
pub(super) async fn watch(
    service: &WatchService,
    call: CallContext,
    request: v1::WatchRequest,
) -> Result<WatchStream, Status> {
    let api = &service.api;
    let call = &call;
    let customer = match request.customer.clone() {
        None => None,
        some => Some(parse_identifier("customer", some)?),
    };
    let execution = match request.execution.as_str() {
        "" => None,
        id => Some(id.parse().map_err(|e: String| errors::invalid_field("execution", e))?),
    };
    let filter = Filter {
        workspace: validate_workspace(&request.workspace)?.to_owned(),
        journey: request.journey.clone(),
        customer,
        execution,
    };

    let room = if call.forwarded { &service.forwarded } else { &api.watches };
    let Ok(place) = room.clone().try_acquire_owned() else {
        return Err(errors::overloaded("overloaded_watches", OVERLOAD_RETRY_DELAY));
    };

    let (tx, rx) = mpsc::channel(MAX_BUFFERED_RESPONSES);
    let shards: Vec<u16> = match call.shard.or_else(|| filter.shard(api)) {
        Some(shard) if shard < api.shards.count() => vec![shard],
        Some(_) => Vec::new(),
        None => (0..api.shards.count()).collect(),
    };
    let watch =
        Arc::new(Watch { api: api.clone(), filter, request, call: *call, _permit: place, tx });
    for shard in shards {
        // The task ends when the stream is dropped, which closes its sender.
        tokio::spawn(watch.clone().follow(shard));
    }

    // An open watch would keep a stopping node's connection alive.
    let open = futures::StreamExt::take_until(
        ReceiverStream::new(rx),
        api.closing.clone().cancelled_owned(),
    );
    let closing = api.closing.clone();
    let last = std::iter::once_with(move || {
        closing.is_cancelled().then(|| Err(Status::unavailable("this node is stopping")))
    });
    Ok(Box::pin(futures::StreamExt::chain(open, futures::stream::iter(last.flatten()))))
}

struct Watch {
    api: Arc<ApiContext>,
    filter: Filter,
    request: v1::WatchRequest,
    call: CallContext,
    _permit: OwnedSemaphorePermit,
    tx: mpsc::Sender<Result<v1::WatchResponse, Status>>,
}

/// Why a source ended.
enum SourceEnd {
    /// The client has gone.
    ClientGone,
    /// The source is unavailable. The flag says whether it had started.
    Lost(bool),
}

impl Watch {
    /// Follows a shard, switching sources as needed, until the client disconnects.
    async fn follow(self: Arc<Self>, shard: u16) {
        let mut version = self.api.topology.version();
        let mut first = true;
        loop {
            version.borrow_and_update();
            let ended = match self.api.shards.local(shard) {
                Some(replica) => self.follow_local(&replica, first).await,
                None if self.call.forwarded => {
                    // The forwarding node finds another source.
                    let elsewhere = self.api.owners.not_owner(shard);
                    drop(self.tx.send(Err(elsewhere)).await);
                    return;
                }
                None => self.follow_remote(shard, first).await,
            };
            match ended {
                SourceEnd::ClientGone => return,
                SourceEnd::Lost(followed) => first &= !followed,
            }
            tokio::select! {
                _ = version.changed() => {}
                () = tokio::time::sleep(RECONNECT_DELAY) => {}
                () = self.tx.closed() => return,
            }
        }
    }

    async fn send(&self, what: What) -> bool {
        let response = v1::WatchResponse { what: Some(what) };
        self.tx.send(Ok(response)).await.is_ok()
    }

    /// Announces the first source's start position. For a later source, reports a possible gap
    /// instead.
    async fn announce_start(&self, started: v1::Position, first: bool) -> bool {
        if first {
            return self.send(What::Started(started)).await;
        }
        // The number of missed events is unknown.
        self.send(What::Missed(0)).await
    }

    async fn follow_local(&self, shard: &Shard, first: bool) -> SourceEnd {
        let mut seen = shard.machine.watchers.subscribe();
        let started =
            v1::Position { shard: shard.number.into(), index: shard.context.state.lock().applied };
        if !self.announce_start(started, first).await {
            return SourceEnd::ClientGone;
        }

        let mut version = self.api.topology.version();
        loop {
            let received = tokio::select! {
                received = seen.recv() => received,
                () = self.tx.closed() => return SourceEnd::ClientGone,
                _ = version.changed() => {
                    // A removed replica sends no more events.
                    match self.api.shards.local(shard.number) {
                        Some(still) if std::ptr::eq(&*still, shard) => continue,
                        _ => return SourceEnd::Lost(true),
                    }
                }
            };

            let what = match received {
                Ok(seen) => {
                    let d = &seen.decision;
                    let filter = &self.filter;
                    let concerns = |p: &DecisionPart| {
                        (filter.journey.is_empty() || p.journey == filter.journey)
                            && filter.execution.is_none_or(|id| execution_id(d, p) == id)
                    };
                    if d.workspace != filter.workspace
                        || !d.parts.iter().any(concerns)
                        || !filter.matches_customer(shard, d)
                    {
                        continue;
                    }
                    What::Entry(timeline_entry(d, seen.shard, seen.index, concerns))
                }
                Err(broadcast::error::RecvError::Lagged(n)) => What::Missed(n),
                Err(broadcast::error::RecvError::Closed) => return SourceEnd::Lost(true),
            };
            if !self.send(what).await {
                return SourceEnd::ClientGone;
            }
        }
    }

    /// Follows a shard on its owner or, if that is unknown, on a node from the layout.
    async fn follow_remote(&self, shard: u16, first: bool) -> SourceEnd {
        let node = match self.api.topology.owner(shard) {
            Owner::There(node) => Some(node),
            Owner::Here(_) | Owner::Unknown => {
                let layout = self.api.topology.cluster().layout().ok();
                let me = self.api.topology.me;
                layout.and_then(|l| {
                    let voters = l.voters(sojourn_cluster::ShardId(shard));
                    voters.iter().copied().find(|n| *n != me)
                })
            }
        };
        let connection = node.and_then(|node| self.api.owners.connections.connect_to(node).ok());
        let Some(connection) = connection else {
            return SourceEnd::Lost(false);
        };

        let call = self.call.for_shard(shard);
        let mut onward = call.forwarded_request(self.api.topology.me, self.request.clone());
        // A watch has no deadline.
        onward.metadata_mut().remove("grpc-timeout");
        let mut client = ExecutionsClient::new(connection.channel)
            .max_decoding_message_size(rpc::MAX_RESPONSE_BYTES);
        let opened = tokio::select! {
            opened = client.watch(onward) => opened,
            () = self.tx.closed() => return SourceEnd::ClientGone,
        };
        let Ok(opened) = opened else {
            return SourceEnd::Lost(false);
        };

        let mut source = opened.into_inner();
        let mut followed = false;
        loop {
            let next = tokio::select! {
                next = source.message() => next,
                () = self.tx.closed() => return SourceEnd::ClientGone,
            };
            let Ok(Some(v1::WatchResponse { what: Some(what) })) = next else {
                return SourceEnd::Lost(followed);
            };
            let wanted = match what {
                What::Started(at) if !followed => {
                    followed = true;
                    self.announce_start(at, first).await
                }
                what => self.send(what).await,
            };
            if !wanted {
                return SourceEnd::ClientGone;
            }
        }
    }
}
