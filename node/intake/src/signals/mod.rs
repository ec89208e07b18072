//! The Signals service, which accepts signals singly, in batches and as streams.

pub(crate) mod answer;
mod register;
pub mod unmatched;

pub(crate) use register::register;

use crate::limits;
use sojourn_engine::request::{Input, Reply, Responder};
use sojourn_journey::customers::contact::consent::SUBSCRIBED_SIGNAL;
use sojourn_node_runtime::access::signals::SourceCheck;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors::{self, item_of, status_of};
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::router::peer;
use sojourn_node_runtime::service;
use sojourn_node_runtime::signals::{
    admit_one, count, prepare, refused, send_batch, submit_in_turn,
};
use sojourn_node_runtime::workspaces::admit;
use sojourn_proto::codec::{Encoded, encode_ack};
use sojourn_proto::rpc::{Rpc, signals};
use sojourn_proto::v1;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::Instant;
use tokio_stream::{Stream, StreamExt};
use tonic::{Code, Status, Streaming};

service!(SignalsService);

type AckStream = Pin<Box<dyn Stream<Item = Result<Encoded<v1::StreamResponse>, Status>> + Send>>;

/// Waits for room in a stream's window. Returns `None` if the stream or the node closes first.
async fn take_room(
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
fn responder(
    api: &ApiContext,
    call: CallContext,
    number: u64,
    room: OwnedSemaphorePermit,
    acks: mpsc::UnboundedSender<Vec<u8>>,
) -> Responder {
    let metrics = api.metrics.clone();
    Responder::in_turn(move |reply| {
        count(&metrics, &call, &reply);
        let result = Some(item_of(reply));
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
        if let Some(signal) = &mut signal {
            call.add_trace(signal);
        }
        let mut access = SourceCheck::new(&self.api, &call, signals::Send::PATH);
        let (customer, input) = prepare(&self.api, &mut access, &workspace, signal)
            .inspect_err(|_| self.api.metrics.invalid())?;
        let shard = self.api.shards.of(customer.hash);
        let reply = match admit_one(&self.api, &call, &customer.workspace, &input) {
            Ok(()) => self.api.send(customer, input, &call).await,
            Err(reply) => reply,
        };
        count(&self.api.metrics, &call, &reply);
        match reply {
            Reply::Receipt(receipt) => Ok(v1::SendResponse { receipt: Some(receipt) }),
            // A status can name the owner in its details, whereas a batch item has only its
            // message.
            Reply::NotOwner => Err(self.api.owners.not_owner(shard)),
            Reply::Error(error) if error.cause == errors::NOT_OWNER => {
                Err(self.api.owners.not_owner(shard))
            }
            other => Err(status_of(other)),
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
        request: v1::SendBatchRequest,
    ) -> Result<v1::SendBatchResponse, Status> {
        send_batch(&self.api, call, request).await
    }

    pub(crate) async fn stream<R: Rpc + 'static>(
        &self,
        opened: CallContext,
        mut incoming: Streaming<v1::StreamRequest>,
    ) -> Result<AckStream, Status> {
        let operation = R::PATH;
        let own_workspace = opened.caller.own_workspace(&self.api.catalog.access()).to_owned();
        let (answers_tx, mut replies) = mpsc::unbounded_channel();
        let (acks_tx, acks) = mpsc::channel::<Result<Encoded<v1::StreamResponse>, Status>>(16);
        let api = self.api.clone();
        // A forwarding node uses one stream for all shards, and one stalled shard must not fill it.
        let (places, most_bytes) = if opened.forwarded {
            (limits::IN_FLIGHT_HOP, limits::HOP_BYTES)
        } else {
            (limits::STREAM_WINDOW, limits::STREAM_BYTES)
        };
        let window = Arc::new(Semaphore::new(places));
        let bytes = Arc::new(Semaphore::new(most_bytes));
        let reader_window = window.clone();
        let reader_acks = acks_tx.clone();
        tokio::spawn(async move {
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
                        let _ = reader_acks.send(Err(status)).await;
                        return;
                    }
                };
                // Apply backpressure once the client's window is full.
                let Some(place) = take_room(&api, &reader_window, 1).await else {
                    return;
                };
                place.forget();
                // A signal larger than the window waits until the window is empty.
                let room = request.signal.len().min(most_bytes) as u32;
                let Some(room) = take_room(&api, &bytes, room).await else {
                    return;
                };
                if request.workspace.is_empty() {
                    request.workspace.clone_from(&own_workspace);
                }
                let number = request.number;
                let decoded = sojourn_proto::codec::decode::<v1::Signal>(request.signal.clone());
                let mut prepared = decoded.and_then(|signal| {
                    prepare(&api, &mut access, &request.workspace, Some(signal))
                });
                if opened.forwarded {
                    prepared = prepared.and_then(|signal| peer::routed(signal, request.signal));
                }
                match prepared {
                    Ok((customer, input)) => {
                        let call = opened.renewed(Instant::now());
                        let responder = responder(&api, call, number, room, answers_tx.clone());
                        let admitted = if refused_consent {
                            admit(&api, &call, &customer.workspace, 1)
                        } else {
                            admit_one(&api, &call, &customer.workspace, &input)
                        };
                        if let (Err(_), Input::Signal { signal, .. }) = (&admitted, &input) {
                            refused_consent |= signal.kind == SUBSCRIBED_SIGNAL;
                        }
                        match admitted {
                            Ok(()) => submit_in_turn(&api, customer, input, responder, &call).await,
                            Err(reply) => responder.give(reply),
                        }
                    }
                    // The client may have new credentials, so let it send this signal again on a
                    // new stream.
                    Err(status) if status.code() == Code::Unauthenticated => {
                        let _ = reader_acks.send(Err(status)).await;
                        return;
                    }
                    Err(status) => {
                        api.metrics.invalid();
                        let result = Some(refused(&status));
                        let ack = v1::Ack { number, result };
                        let response = v1::StreamResponse { acks: vec![ack] };
                        reader_window.add_permits(1);
                        if reader_acks.send(Ok(response.into())).await.is_err() {
                            return;
                        }
                    }
                }
            }
        });
        tokio::spawn(async move {
            let mut batch = Vec::new();
            while replies.recv_many(&mut batch, 256).await > 0 {
                window.add_permits(batch.len());
                let response = Encoded::joined(std::mem::take(&mut batch));
                if acks_tx.send(Ok(response)).await.is_err() {
                    break;
                }
            }
            // The client has disconnected, so stop a reader that is waiting for room.
            window.close();
        });
        let stream = tokio_stream::wrappers::ReceiverStream::new(acks);
        Ok(Box::pin(stream))
    }
}
