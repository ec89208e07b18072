//! The Signals service, which accepts signals singly, in batches and as streams.

pub(crate) mod answer;
mod register;
pub mod unmatched;

pub(crate) use register::register;

use crate::hooks::{HooksService, PastOrder};
use crate::limits;
use futures::future::join_all;
use sojourn_engine::request::{CustomerInput, Reply, Responder};
use sojourn_journey::customers::contact::consent::SUBSCRIBED_SIGNAL;
use sojourn_node_runtime::access::signals::SourceCheck;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, reply_to_status, to_item_result};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::router::peer;
use sojourn_node_runtime::service;
use sojourn_node_runtime::signals::{
    admit_one, record_reply, rejected_item, send_batch, submit_with_backpressure,
    validate_and_authorize,
};
use sojourn_node_runtime::workspaces::admit_signals;
use sojourn_proto::codec::{Encoded, encode_ack};
use sojourn_proto::rpc::{Rpc, signals};
use sojourn_proto::v1;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::Instant;
use tokio_stream::{Stream, StreamExt};
use tonic::{Code, Status, Streaming};

service!(SignalsService {
    /// Knows whose orders a shop's webhooks have brought.
    hooks: HooksService,
});

type AckSender = mpsc::Sender<Result<Encoded<v1::StreamResponse>, Status>>;
type AckStream = Pin<Box<dyn Stream<Item = Result<Encoded<v1::StreamResponse>, Status>> + Send>>;

/// Waits for room in a stream's window. Returns `None` if the stream or the node closes first.
async fn acquire_window_permits(
    api: &ApiContext,
    window: &Arc<Semaphore>,
    size: u32,
) -> Option<OwnedSemaphorePermit> {
    // There is nearly always room, and preparing to wait costs more than taking it.
    if let Ok(room) = window.clone().try_acquire_many_owned(size) {
        return Some(room);
    }
    let room = window.clone().acquire_many_owned(size);
    api.closing.run_until_cancelled(room).await?.ok()
}

/// Counts and encodes a reply as soon as it is made, while it is still in the CPU cache. A receipt
/// has a part for each of its customer's journeys, and takes much less memory once it is encoded.
fn ack_responder(
    api: &ApiContext,
    call: CallContext,
    number: u64,
    room: OwnedSemaphorePermit,
    acks: mpsc::UnboundedSender<Vec<u8>>,
) -> Responder {
    let metrics = api.metrics.clone();
    Responder::waiting_callback(move |reply| {
        record_reply(&metrics, &call, &reply);
        let result = Some(to_item_result(reply));
        // The client may have disconnected.
        let _ = acks.send(encode_ack(&v1::Ack { number, result }));
        drop(room);
    })
}

impl SignalsService {
    pub(crate) async fn send(
        &self,
        call: CallContext,
        request: v1::SendRequest,
    ) -> Result<v1::SendResponse, Status> {
        let workspace = request.workspace;
        let mut signal = request.signal;
        let mut order = None;
        if let Some(signal) = &mut signal {
            order = PastOrder::route(&self.hooks, &call, &workspace, signal);
            call.add_trace(signal);
        }

        let mut access = SourceCheck::new(&self.api, &call, signals::Send::PATH);
        let (customer, input) = validate_and_authorize(&self.api, &mut access, &workspace, signal)
            .inspect_err(|_| self.api.metrics.count_invalid())?;

        let shard = self.api.shards.shard_of(customer.hash);
        let mut reply = match admit_one(&self.api, &call, &customer.workspace, &input) {
            Ok(()) => self.api.send(customer, input, &call).await,
            Err(reply) => reply,
        };
        if let Some(order) = order.filter(|_| matches!(reply, Reply::Receipt(_))) {
            reply = Box::pin(order.finish()).await.unwrap_or(reply);
        }
        record_reply(&self.api.metrics, &call, &reply);

        match reply {
            Reply::Receipt(receipt) => Ok(v1::SendResponse { receipt: Some(receipt) }),
            // A status can name the owner in its details, whereas a batch item has only its
            // message.
            Reply::NotOwner => Err(self.api.owners.not_owner(shard)),
            Reply::Error(error) if error.cause == errors::NOT_OWNER => {
                Err(self.api.owners.not_owner(shard))
            }
            other => Err(reply_to_status(other)),
        }
    }

    pub(crate) async fn list_unmatched(
        &self,
        call: CallContext,
        request: v1::ListUnmatchedRequest,
    ) -> Result<v1::ListUnmatchedResponse, Status> {
        unmatched::list(&self.api, request, &call).await
    }

    pub(crate) async fn send_batch(
        &self,
        call: CallContext,
        mut request: v1::SendBatchRequest,
    ) -> Result<v1::SendBatchResponse, Status> {
        let mut orders = Vec::new();
        for (index, signal) in request.signals.iter_mut().enumerate() {
            if let Some(order) = PastOrder::route(&self.hooks, &call, &request.workspace, signal) {
                orders.push((index, order));
            }
        }

        let mut response = send_batch(&self.api, call, request).await?;
        let mut indexes = Vec::new();
        let mut finishing = Vec::new();
        for (index, order) in orders {
            if matches!(response.results[index].result, Some(v1::item_result::Result::Receipt(_))) {
                indexes.push(index);
                finishing.push(order.finish());
            }
        }

        let replacements = join_all(finishing).await;
        for (index, replacement) in indexes.into_iter().zip(replacements) {
            if let Some(reply) = replacement {
                response.results[index] = to_item_result(reply);
            }
        }
        Ok(response)
    }

    pub(crate) async fn stream<R: Rpc + 'static>(
        &self,
        opened: CallContext,
        incoming: Streaming<v1::StreamRequest>,
    ) -> Result<AckStream, Status> {
        let own_workspace = opened.caller.default_workspace(&self.api.catalog.access()).to_owned();
        let (replies_tx, replies) = mpsc::unbounded_channel();
        let (acks_tx, acks) = mpsc::channel(16);

        // A forwarding node uses one stream for all shards, and one stalled shard must not fill it.
        let (max_signals, max_bytes) = if opened.forwarded {
            (limits::MAX_FORWARDED_SIGNALS, limits::MAX_FORWARDED_BYTES)
        } else {
            (limits::MAX_STREAM_SIGNALS_IN_FLIGHT, limits::MAX_STREAM_BYTES_IN_FLIGHT)
        };
        let window = Arc::new(Semaphore::new(max_signals));

        let reader = StreamReader {
            hooks: self.hooks.clone(),
            opened,
            operation: R::PATH,
            own_workspace,
            window: window.clone(),
            max_bytes,
            replies_tx,
            acks_tx: acks_tx.clone(),
        };
        tokio::spawn(reader.run(incoming));
        tokio::spawn(write_acks(replies, acks_tx, window));

        let stream = tokio_stream::wrappers::ReceiverStream::new(acks);
        Ok(Box::pin(stream))
    }
}

/// The half of a signal stream that reads signals and submits them.
struct StreamReader {
    hooks: HooksService,
    /// The call that opened the stream.
    opened: CallContext,
    operation: &'static str,
    /// The workspace of signals that name none.
    own_workspace: String,
    /// Has one permit for each further signal that may await its reply.
    window: Arc<Semaphore>,
    max_bytes: usize,
    replies_tx: mpsc::UnboundedSender<Vec<u8>>,
    acks_tx: AckSender,
}

impl StreamReader {
    async fn run(self, mut incoming: Streaming<v1::StreamRequest>) {
        let StreamReader {
            hooks,
            opened,
            operation,
            own_workspace,
            window,
            max_bytes,
            replies_tx,
            acks_tx,
        } = self;
        let api = hooks.api.clone();
        let bytes = Arc::new(Semaphore::new(max_bytes));
        let closing = &api.closing;
        let mut access = SourceCheck::new(&api, &opened, operation);
        // Refused consent will be sent again, and would lift an opt-out that had overtaken it.
        let mut refused_consent = false;

        while let Some(Some(next)) = closing.run_until_cancelled(incoming.next()).await {
            // Nothing else yields while signals are buffered and the window has room.
            tokio::task::coop::consume_budget().await;
            let mut request = match next {
                Ok(request) => request,
                Err(status) => {
                    // The request stream is broken, but the signals already accepted still get
                    // responses.
                    let _ = acks_tx.send(Err(status)).await;
                    return;
                }
            };

            // Apply backpressure once the client's window is full.
            let Some(slot) = acquire_window_permits(&api, &window, 1).await else {
                return;
            };
            slot.forget();
            // A signal larger than the window waits until the window is empty.
            let size = request.signal.len().min(max_bytes) as u32;
            let Some(room) = acquire_window_permits(&api, &bytes, size).await else {
                return;
            };

            if request.workspace.is_empty() {
                request.workspace.clone_from(&own_workspace);
            }
            let number = request.number;
            let decoded = sojourn_proto::codec::decode::<v1::Signal>(request.signal.clone());
            let mut order = None;
            let mut prepared = decoded.and_then(|mut signal| {
                order = PastOrder::route(&hooks, &opened, &request.workspace, &mut signal);
                validate_and_authorize(&api, &mut access, &request.workspace, Some(signal))
            });
            if opened.forwarded {
                prepared = prepared.and_then(|signal| {
                    peer::apply_forwarding_fields(signal, request.signal, &api.tracer)
                });
            }

            match prepared {
                Ok((customer, input)) => {
                    let call = opened.with_fresh_deadline(Instant::now());
                    let mut responder = ack_responder(&api, call, number, room, replies_tx.clone());
                    if let Some(order) = order {
                        responder = order.finish_before(responder);
                    }
                    let admitted = if refused_consent {
                        admit_signals(&api, &call, &customer.workspace, 1)
                    } else {
                        admit_one(&api, &call, &customer.workspace, &input)
                    };
                    if admitted.is_err()
                        && let CustomerInput::Signal { signal, .. } = &input
                    {
                        refused_consent |= signal.kind == SUBSCRIBED_SIGNAL;
                    }
                    match admitted {
                        Ok(()) => {
                            submit_with_backpressure(&api, customer, input, responder, &call).await
                        }
                        Err(reply) => responder.send(reply),
                    }
                }

                // The client may have new credentials, so let it send this signal again on a
                // new stream.
                Err(status) if status.code() == Code::Unauthenticated => {
                    let _ = acks_tx.send(Err(status)).await;
                    return;
                }

                Err(status) => {
                    api.metrics.count_invalid();
                    let result = Some(rejected_item(&status));
                    let ack = v1::Ack { number, result };
                    let response = v1::StreamResponse { acks: vec![ack] };
                    window.add_permits(1);
                    if acks_tx.send(Ok(response.into())).await.is_err() {
                        return;
                    }
                }
            }
        }
    }
}

/// Sends a stream's replies in batches, and returns their slots to its window.
async fn write_acks(
    mut replies: mpsc::UnboundedReceiver<Vec<u8>>,
    acks_tx: AckSender,
    window: Arc<Semaphore>,
) {
    let mut batch = Vec::new();
    while replies.recv_many(&mut batch, 256).await > 0 {
        window.add_permits(batch.len());
        let response = Encoded::concat(std::mem::take(&mut batch));
        if acks_tx.send(Ok(response)).await.is_err() {
            break;
        }
    }
    // The client has disconnected, so stop a reader that is waiting for room.
    window.close();
}
