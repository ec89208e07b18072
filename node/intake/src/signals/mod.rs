//! The Signals service, which accepts signals singly, in batches and as streams.

pub(crate) mod titles;
pub mod unmatched;

use crate::access::signals::SourceCheck;
use crate::api::common::fields::workspace;
use crate::api::dispatch::service;
use crate::context::ApiContext;
use crate::errors::{self, invalid, item_error, item_of, status_of};
use crate::forward::context::CallContext;
use crate::limits;
use crate::linking::peer;
use crate::workspaces::admit;
use prost::Message;
use sojourn_engine::request::{CustomerKey, InFlight, Input, Reply, Responder, Undelivered};
use sojourn_proto::rpc::{Rpc, signals};
use sojourn_proto::v1;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_stream::{Stream, StreamExt};
use tonic::{Code, Status, Streaming};

service!(SignalsService);

/// A checked signal and whose it is.
fn prepare(
    api: &ApiContext,
    access: &mut SourceCheck,
    space: &str,
    signal: Option<v1::Signal>,
) -> Result<(CustomerKey, Input), Status> {
    let space = workspace(space)?;
    let Some(signal) = signal else {
        return Err(errors::invalid_field("signal", "it is missing"));
    };
    access.check(api, space, &signal.source)?;
    Input::signal(space, signal).map_err(|wrong| invalid(&wrong))
}

type AckStream = Pin<Box<dyn Stream<Item = Result<v1::StreamResponse, Status>> + Send>>;

impl SignalsService {
    pub(crate) async fn send(
        &self,
        call: CallContext,
        request: v1::SendRequest,
    ) -> Result<v1::SendResponse, Status> {
        let v1::SendRequest { workspace, signal } = request;
        let mut access = SourceCheck::new(&self.api, &call, signals::Send::PATH);
        let (customer, input) = prepare(&self.api, &mut access, &workspace, signal)
            .inspect_err(|_| self.api.metrics.invalid())?;
        let shard = self.api.shards.of(customer.hash);
        let reply = match admit(&self.api, &call, &customer.workspace, 1) {
            Ok(()) => self.api.send(customer, input, &call).await,
            Err(reply) => reply,
        };
        count(&self.api, &call, &reply);
        match reply {
            Reply::Receipt(receipt) => Ok(v1::SendResponse {
                receipt: Some(receipt),
            }),
            // the owner is named in the details of a status, and in the text only of one of several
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

    pub(crate) async fn list_titles(
        &self,
        _: CallContext,
        request: v1::ListTitlesRequest,
    ) -> Result<v1::ListTitlesResponse, Status> {
        let space = workspace(&request.workspace)?;
        Ok(titles::list(&self.api, space))
    }

    /// Several at once.
    ///
    /// # Errors
    /// They are too many, or too large.
    pub(crate) async fn send_batch(
        &self,
        call: CallContext,
        request: v1::SendBatchRequest,
    ) -> Result<v1::SendBatchResponse, Status> {
        let (count, bytes) = (request.signals.len(), request.encoded_len());
        if count > limits::BATCH_SIGNALS || bytes > limits::BATCH_BYTES {
            return Err(errors::invalid_field(
                "signals",
                format!(
                    "{count} signals of {bytes} bytes: expected at most {} and {}; send several batches, or use the stream",
                    limits::BATCH_SIGNALS,
                    limits::BATCH_BYTES
                ),
            ));
        }
        let (tx, mut rx) = mpsc::unbounded_channel();
        let mut results: Vec<Option<v1::ItemResult>> = vec![None; count];
        let mut access = SourceCheck::new(&self.api, &call, signals::SendBatch::PATH);
        let mut admitted = None;
        for (number, signal) in request.signals.into_iter().enumerate() {
            match prepare(&self.api, &mut access, &request.workspace, Some(signal)) {
                Ok((customer, input)) => {
                    // a batch may hold more of one customer than may be under way: then its items wait their turn
                    let responder = Responder::stream(number as u64, tx.clone(), None);
                    let whole_batch = || admit(&self.api, &call, &customer.workspace, count);
                    match admitted.get_or_insert_with(whole_batch).clone() {
                        Ok(()) => {
                            submit_in_turn(&self.api, customer, input, responder, &call).await
                        }
                        Err(reply) => responder.give(reply),
                    }
                }
                Err(status) => {
                    self.api.metrics.invalid();
                    results[number] = Some(refused(&status));
                }
            }
        }
        drop(tx);
        let by = call.answer_by();
        while let Ok(Some((number, reply))) = tokio::time::timeout_at(by, rx.recv()).await {
            self::count(&self.api, &call, &reply);
            if let Some(slot) = results.get_mut(number as usize) {
                *slot = Some(item_of(reply));
            }
        }
        let late = || {
            item_of(Reply::Unknown(format!(
                "no response within {:?}",
                call.within
            )))
        };
        let results = results
            .into_iter()
            .map(|r| r.unwrap_or_else(late))
            .collect();
        Ok(v1::SendBatchResponse { results })
    }

    pub(crate) async fn stream(
        &self,
        opened: CallContext,
        mut incoming: Streaming<v1::StreamRequest>,
    ) -> Result<AckStream, Status> {
        // each signal of the stream has its own time
        let (answers_tx, mut replies) = mpsc::unbounded_channel::<(u64, Reply)>();
        let (acks_tx, acks) = mpsc::channel::<Result<v1::StreamResponse, Status>>(16);
        let api = self.api.clone();
        // another node has one stream for all shards: one shard in trouble must not fill it
        let (places, most_bytes) = if opened.forwarded {
            (limits::IN_FLIGHT_HOP, limits::HOP_BYTES)
        } else {
            (limits::STREAM_WINDOW, limits::STREAM_BYTES)
        };
        let window = Arc::new(tokio::sync::Semaphore::new(places));
        let bytes = Arc::new(tokio::sync::Semaphore::new(most_bytes));
        let (reader_window, reader_acks) = (window.clone(), acks_tx.clone());
        tokio::spawn(async move {
            let closing = &api.closing;
            let mut access = SourceCheck::new(&api, &opened, signals::Stream::PATH);
            while let Some(Some(next)) = closing.run_until_cancelled(incoming.next()).await {
                let request = match next {
                    Ok(request) => request,
                    Err(status) => {
                        // the stream itself is broken; what was taken is still answered
                        let _ = reader_acks.send(Err(status)).await;
                        return;
                    }
                };
                // the window: a client that has more unanswered waits here
                let place = closing.run_until_cancelled(reader_window.acquire()).await;
                let Some(Ok(place)) = place else {
                    return;
                };
                place.forget();
                // one that is larger than the window waits until it is alone
                let room = request.signal.len().min(most_bytes) as u32;
                let room = bytes.clone().acquire_many_owned(room);
                let Some(Ok(room)) = closing.run_until_cancelled(room).await else {
                    return;
                };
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
                        let responder = Responder::stream(number, answers_tx.clone(), Some(room));
                        match admit(&api, &call, &customer.workspace, 1) {
                            Ok(()) => submit_in_turn(&api, customer, input, responder, &call).await,
                            Err(reply) => responder.give(reply),
                        }
                    }
                    // The client may have new credentials, so let it send this signal again on a new stream.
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
                        if reader_acks.send(Ok(response)).await.is_err() {
                            return;
                        }
                    }
                }
            }
        });
        let api = self.api.clone();
        tokio::spawn(async move {
            let mut batch = Vec::new();
            while replies.recv_many(&mut batch, 256).await > 0 {
                window.add_permits(batch.len());
                let acks = batch
                    .drain(..)
                    .map(|(number, reply)| {
                        count(&api, &opened, &reply);
                        let result = Some(item_of(reply));
                        v1::Ack { number, result }
                    })
                    .collect();
                if acks_tx.send(Ok(v1::StreamResponse { acks })).await.is_err() {
                    break;
                }
            }
            // the client has gone: a reader that waits for room ends too
            window.close();
        });
        let stream = tokio_stream::wrappers::ReceiverStream::new(acks);
        Ok(Box::pin(stream))
    }
}

fn refused(status: &Status) -> v1::ItemResult {
    v1::ItemResult {
        result: Some(v1::item_result::Result::Error(item_error(status))),
    }
}

/// Counts an answer, on the node where its signal came in.
fn count(api: &ApiContext, call: &CallContext, reply: &Reply) {
    if !call.forwarded {
        api.metrics.answered(reply);
    }
}

/// Hands over one of several; waits while its customer or shard has too much under way, so that order is kept. One that
/// another node handed over does not wait: behind it are those of other customers.
async fn submit_in_turn(
    api: &ApiContext,
    customer: CustomerKey,
    input: Input,
    responder: Responder,
    call: &CallContext,
) {
    let mut submitted = api.submit(customer, Arc::new(input), responder, call);
    // the first try is mostly the last; only then is it worth to register for what ends
    while let Err(undelivered) = submitted {
        let of_turns = matches!(
            undelivered.reply,
            Reply::Overloaded {
                cause: "overloaded_customer"
                    | "overloaded_shard"
                    | "overloaded_node"
                    | "overloaded_hop",
                ..
            }
        );
        if call.forwarded || !of_turns {
            return undelivered.responder.give(undelivered.reply);
        }
        let all_in_flight: Vec<Arc<InFlight>> = match api.local(undelivered.customer.hash) {
            Some(shard) => shard.customers.all_in_flight(&undelivered.customer),
            None => Vec::new(),
        };
        // registered before the try, so that nothing that ends in between is missed
        let mut freed: Vec<_> = all_in_flight.iter().map(|g| Box::pin(g.freed())).collect();
        freed.push(Box::pin(api.queue.freed()));
        for waiting in &mut freed {
            waiting.as_mut().enable();
        }
        let Undelivered {
            customer,
            input,
            responder,
            ..
        } = undelivered;
        submitted = api.submit(customer, input, responder, call);
        let Err(still) = submitted else { return };
        let any = futures::future::select_all(freed);
        if tokio::time::timeout_at(call.until, any).await.is_err() {
            return still.responder.give(still.reply);
        }
        let Undelivered {
            customer,
            input,
            responder,
            ..
        } = still;
        submitted = api.submit(customer, input, responder, call);
    }
}
