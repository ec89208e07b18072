//! Carries the steps of merges, and routed signals with their answers, between nodes.

use crate::context::ApiContext;
use crate::errors;
use crate::forward::context::CallContext;
use crate::forward::to_owner::Kind;
use crate::membership::topology::Owner;
use crate::serve;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures::TryFutureExt;
use prost::Message;
use sojourn_engine::audit;
use sojourn_engine::convert::linking::{answer_from, answer_to, routing_from, routing_to};
use sojourn_engine::convert::value::{identifier_from, identifier_to};
use sojourn_engine::linking::{Answer, Routing};
use sojourn_engine::owner::Shard;
use sojourn_engine::request::{CustomerKey, Input, Reply, Responder};
use sojourn_proto::cluster::records_server::{Records, RecordsServer};
use sojourn_proto::rpc::{Rpc, Unary};
use sojourn_proto::stored::{RecordAnswer, RecordRequest, RoutedSignal};
use sojourn_proto::{codec, v1};
use std::sync::Arc;
use tokio::sync::oneshot;
use tonic::{Code, Request, Response, Status};

/// The cause of an error that wraps an answer.
const ANSWER: &str = "record_answer";

#[derive(Clone, Copy)]
struct Ask;

impl Rpc for Ask {
    const PATH: &'static str = "/sojourn.cluster.v1.Records/Ask";
    type Shape = Unary;
    type Request = RecordRequest;
    type Response = RecordAnswer;
}

/// Sends a step, given as an input, to a record on whichever node owns it.
pub(super) async fn ask(
    api: &ApiContext,
    call: &CallContext,
    record: &CustomerKey,
    input: &Arc<Input>,
) -> Result<Answer, Status> {
    if !input.is_record_step() {
        return Err(Status::internal("the input is not a step"));
    }
    // A local owner needs neither the encoding nor the large future of a forwarded call.
    if let Owner::Here(shard) = api.topology.owner(api.shards.of(record.hash)) {
        match ask_here(shard, call, record.clone(), input.clone()).await {
            Err(status) if errors::is_not_owner(&status) => {}
            answer => return answer,
        }
    }
    Box::pin(ask_anywhere(api, call, record, input)).await
}

async fn ask_anywhere(
    api: &ApiContext,
    call: &CallContext,
    record: &CustomerKey,
    input: &Input,
) -> Result<Answer, Status> {
    let request = RecordRequest {
        workspace: record.workspace.to_string(),
        key: Some(identifier_to(&record.key)),
        step: input.to_record_step(),
        audit: audit::current().map(|operation| operation.row.clone()),
    };
    let answer = at_owner(api, call, &request).await?;
    answer_from(answer).map_err(|error| Status::internal(error.to_string()))
}

async fn at_owner(
    api: &ApiContext,
    call: &CallContext,
    request: &RecordRequest,
) -> Result<RecordAnswer, Status> {
    let (Some(key), Some(step)) = (&request.key, &request.step) else {
        return Err(errors::invalid_field("step", "it is missing"));
    };
    let record = CustomerKey::new(&request.workspace, identifier_from(key.clone()));
    let here = |shard| {
        let input = Arc::new(Input::from(step.clone()));
        ask_here(shard, call, record.clone(), input).map_ok(answer_to)
    };
    let shard = api.shards.of(record.hash);
    // Every step is safe to repeat, like a read.
    let owners = &api.owners;
    owners.at_owner(call, Kind::Read, shard, request, here, Ask).await
}

/// Steps are not subject to admission control, because signals may be waiting for the merge that
/// they complete.
async fn ask_here(
    shard: Arc<Shard>,
    call: &CallContext,
    record: CustomerKey,
    input: Arc<Input>,
) -> Result<Answer, Status> {
    let (tx, reply) = oneshot::channel();
    let customers = &shard.customers;
    if let Err(undelivered) = customers.submit_inner(record, input, Responder::once(tx)) {
        undelivered.responder.give(undelivered.reply);
    }
    match tokio::time::timeout_at(call.until, reply).await {
        Ok(Ok(Reply::Link(answer))) => Ok(answer),
        Ok(Ok(Reply::Receipt(_))) => Ok(Answer::Done),
        Ok(Ok(reply)) => Err(errors::status_of(reply)),
        Ok(Err(_)) | Err(_) => Err(errors::unknown("the record did not answer in time")),
    }
}

/// Encodes a signal for the stream to another node, followed by its routing if it has one.
pub fn encode_signal(sent: &v1::Signal, routing: Option<&Routing>, to: &CustomerKey) -> Vec<u8> {
    let mut encoded = sent.encode_to_vec();
    if let Some(routing) = routing {
        let routing = Some(routing_to(routing, &to.key));
        encoded.extend(RoutedSignal { routing }.encode_to_vec());
    }
    encoded
}

/// Readdresses a forwarded signal according to the routing in its `encoded` form, if there is one.
///
/// # Errors
/// The routing is malformed.
pub fn routed(
    (mut record, mut input): (CustomerKey, Input),
    encoded: Bytes,
) -> Result<(CustomerKey, Input), Status> {
    let found = RoutedSignal::decode(encoded).map_err(|error| codec::refuse(&error))?;
    if let Some(found) = found.routing
        && let Input::Signal { routing, .. } = &mut input
    {
        let (found, to) = routing_from(found).map_err(|e| Status::internal(e.to_string()))?;
        *routing = Some(Box::new(found));
        record = CustomerKey::new(&record.workspace, to);
    }
    Ok((record, input))
}

/// Wraps a record's answer to a routed signal for the stream between nodes, which carries only
/// receipts and errors.
pub fn answer_as_error(answer: Answer) -> v1::ItemError {
    v1::ItemError {
        code: Code::Unavailable as i32,
        message: STANDARD.encode(answer_to(answer).encode_to_vec()),
        cause: ANSWER.to_owned(),
        ..Default::default()
    }
}

/// Unwraps the result of [`answer_as_error`].
pub fn answer_in_error(error: &v1::ItemError) -> Option<Answer> {
    let encoded = (error.cause == ANSWER).then(|| STANDARD.decode(&error.message))?;
    answer_from(RecordAnswer::decode(encoded.ok()?.as_slice()).ok()?).ok()
}

/// Returns the Records service, for the peer port.
pub fn service(api: &Arc<ApiContext>) -> RecordsServer<RecordsService> {
    RecordsServer::new(RecordsService { api: api.clone() })
        .max_decoding_message_size(crate::limits::MESSAGE_BYTES)
}

/// The handler of the Records service.
#[derive(Clone)]
pub struct RecordsService {
    api: Arc<ApiContext>,
}

impl RecordsService {
    async fn ask(&self, request: Request<RecordRequest>) -> Result<Response<RecordAnswer>, Status> {
        let call = CallContext::of(&request)?;
        let request = request.into_inner();
        let operation = request.audit.clone().map(|row| {
            let key = self.api.catalog.state().hooks.key().map(<[u8]>::to_vec);
            Arc::new(audit::Operation { row, key })
        });
        let answer = audit::within(operation, at_owner(&self.api, &call, &request)).await;
        answer.map(Response::new)
    }
}

serve! {
    impl Records for RecordsService {
        fn ask(RecordRequest) -> RecordAnswer;
    }
}
