//! Carries the steps of merges, and routed signals with their answers, between nodes.

use crate::context::ApiContext;
use crate::errors;
use crate::forward::context::CallContext;
use crate::forward::to_owner::CallKind;
use crate::membership::topology::Owner;
use crate::serve;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures::TryFutureExt;
use prost::Message;
use sojourn_engine::audit;
use sojourn_engine::convert::signal::format_traceparent;
use sojourn_engine::convert::value::{identifier_from_proto, identifier_to_proto};
use sojourn_engine::linking::forwarding::{
    answer_from_proto, answer_to_proto, routing_from_proto, routing_to_proto,
};
use sojourn_engine::owner::Shard;
use sojourn_engine::request::linking::{Answer, Routing};
use sojourn_engine::request::{CustomerInput, CustomerKey, Reply, Responder};
use sojourn_engine::spans::Tracer;
use sojourn_journey::data::trace_parent::TraceParent;
use sojourn_proto::cluster::records_server::{Records, RecordsServer};
use sojourn_proto::rpc::{Rpc, Unary};
use sojourn_proto::stored::{RecordAnswer, RecordRequest, RoutedSignal};
use sojourn_proto::{codec, v1};
use std::sync::Arc;
use tokio::sync::oneshot;
use tonic::{Code, Request, Response, Status};

/// The cause of an error that wraps an answer.
const RECORD_ANSWER_CAUSE: &str = "record_answer";

#[derive(Clone, Copy)]
struct AskRpc;

impl Rpc for AskRpc {
    const PATH: &'static str = "/sojourn.cluster.v1.Records/Ask";
    type Shape = Unary;
    type Request = RecordRequest;
    type Response = RecordAnswer;
}

/// Sends a step, given as an input, to a record on whichever node owns it.
pub(super) async fn send_step(
    api: &ApiContext,
    call: &CallContext,
    record: &CustomerKey,
    input: &Arc<CustomerInput>,
) -> Result<Answer, Status> {
    if !input.is_record_step() {
        return Err(Status::internal("the input is not a step"));
    }
    // A local owner needs neither the encoding nor the large future of a forwarded call.
    if let Owner::Here(shard) = api.topology.owner(api.shards.shard_of(record.hash)) {
        match run_step_locally(shard, call, record.clone(), input.clone()).await {
            Err(status) if errors::is_not_owner(&status) => {}
            answer => return answer,
        }
    }
    Box::pin(route_step(api, call, record, input)).await
}

async fn route_step(
    api: &ApiContext,
    call: &CallContext,
    record: &CustomerKey,
    input: &CustomerInput,
) -> Result<Answer, Status> {
    let request = RecordRequest {
        workspace: record.workspace.to_string(),
        key: Some(identifier_to_proto(&record.key)),
        step: input.to_record_step(),
        audit: audit::current_operation().map(|operation| operation.row.clone()),
    };
    let answer = run_step_at_owner(api, call, &request).await?;
    answer_from_proto(answer).map_err(|error| Status::internal(error.to_string()))
}

async fn run_step_at_owner(
    api: &ApiContext,
    call: &CallContext,
    request: &RecordRequest,
) -> Result<RecordAnswer, Status> {
    let (Some(key), Some(step)) = (&request.key, &request.step) else {
        return Err(errors::invalid_field("step", "it is missing"));
    };
    let record = CustomerKey::new(&request.workspace, identifier_from_proto(key.clone()));
    let here = |shard| {
        let input = Arc::new(CustomerInput::from(step.clone()));
        run_step_locally(shard, call, record.clone(), input).map_ok(answer_to_proto)
    };
    let shard = api.shards.shard_of(record.hash);
    // Every step is safe to repeat, like a read.
    let owners = &api.owners;
    owners.at_owner(call, CallKind::Read, shard, request, here, AskRpc).await
}

/// Steps are not subject to admission control, because signals may be waiting for the merge that
/// they complete.
async fn run_step_locally(
    shard: Arc<Shard>,
    call: &CallContext,
    record: CustomerKey,
    input: Arc<CustomerInput>,
) -> Result<Answer, Status> {
    let (tx, reply) = oneshot::channel();
    let customers = &shard.customers;
    if let Err(undelivered) = customers.submit_internal(record, input, Responder::oneshot(tx)) {
        undelivered.responder.send(undelivered.reply);
    }
    match tokio::time::timeout_at(call.until, reply).await {
        Ok(Ok(Reply::Link(answer))) => Ok(answer),
        Ok(Ok(Reply::Receipt(_))) => Ok(Answer::Done),
        Ok(Ok(reply)) => Err(errors::reply_to_status(reply)),
        Ok(Err(_)) | Err(_) => Err(errors::unknown_outcome("the record did not answer in time")),
    }
}

/// Encodes a signal for the stream to another node, followed by its routing and its `forward` span
/// if it has them.
pub fn encode_signal(
    sent: &v1::Signal,
    routing: Option<&Routing>,
    to: &CustomerKey,
    span: Option<TraceParent>,
) -> Vec<u8> {
    let mut encoded = sent.encode_to_vec();
    if routing.is_some() || span.is_some() {
        let routed = RoutedSignal {
            routing: routing.map(|routing| routing_to_proto(routing, &to.key)),
            forward_traceparent: format_traceparent(span.as_ref()),
        };
        encoded.extend(routed.encode_to_vec());
    }
    encoded
}

/// Gives a forwarded signal the address and the parent span that [`encode_signal`] appended to it.
///
/// # Errors
/// The routing is malformed.
pub fn apply_forwarding_fields(
    (mut record, mut input): (CustomerKey, CustomerInput),
    encoded: Bytes,
    tracer: &Tracer,
) -> Result<(CustomerKey, CustomerInput), Status> {
    let found =
        RoutedSignal::decode(encoded).map_err(|error| codec::decode_error_status(&error))?;
    if let Some(forward) = TraceParent::parse(&found.forward_traceparent)
        && let CustomerInput::Signal { parent_span, .. } = &mut input
    {
        *parent_span = tracer.remote_parent(forward).map(Box::new);
    }
    if let Some(found) = found.routing
        && let CustomerInput::Signal { routing, .. } = &mut input
    {
        let (found, to) = routing_from_proto(found).map_err(|e| Status::internal(e.to_string()))?;
        *routing = Some(Box::new(found));
        record = CustomerKey::new(&record.workspace, to);
    }
    Ok((record, input))
}

/// Wraps a record's answer to a routed signal for the stream between nodes, which carries only
/// receipts and errors.
pub fn wrap_answer_in_error(answer: Answer) -> v1::ItemError {
    v1::ItemError {
        code: Code::Unavailable as i32,
        message: STANDARD.encode(answer_to_proto(answer).encode_to_vec()),
        cause: RECORD_ANSWER_CAUSE.to_owned(),
        ..Default::default()
    }
}

/// Unwraps the result of [`wrap_answer_in_error`].
pub fn unwrap_answer_from_error(error: &v1::ItemError) -> Option<Answer> {
    let encoded = (error.cause == RECORD_ANSWER_CAUSE).then(|| STANDARD.decode(&error.message))?;
    answer_from_proto(RecordAnswer::decode(encoded.ok()?.as_slice()).ok()?).ok()
}

/// Returns the Records service, for the peer port.
pub fn service(api: &Arc<ApiContext>) -> RecordsServer<RecordsService> {
    RecordsServer::new(RecordsService { api: api.clone() })
        .max_decoding_message_size(crate::limits::MAX_MESSAGE_BYTES)
}

/// The handler of the Records service.
#[derive(Clone)]
pub struct RecordsService {
    api: Arc<ApiContext>,
}

impl RecordsService {
    async fn ask(&self, request: Request<RecordRequest>) -> Result<Response<RecordAnswer>, Status> {
        let call = CallContext::from_request(&request)?;
        let request = request.into_inner();
        let operation = request.audit.clone().map(|row| {
            let key = self.api.catalog.state().hooks.key().map(<[u8]>::to_vec);
            Arc::new(audit::Operation { row, key })
        });
        let answer =
            audit::with_operation(operation, run_step_at_owner(&self.api, &call, &request)).await;
        answer.map(Response::new)
    }
}

serve! {
    impl Records for RecordsService {
        fn ask(RecordRequest) -> RecordAnswer;
    }
}
