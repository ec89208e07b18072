//! Receives the requests of a hook that has `replies`, and raises `email.replied`.
//!
//! A reply can quote a reset link. Such a hook therefore never keeps a request or an excerpt of
//! one, whatever the outcome, and has nothing to replay: it asks the provider to retry instead.

mod answered;

use super::deliver::{HookIntake, Refusal, run_with_decode_permit};
use super::deliveries::{DeliveryOutcome, ParsedDocuments};
use super::results::{DeliveryResults, EventResult};
use super::verify::{self, VerifiedContent};
use crate::limits;
use answered::NoSignal;
use axum::body::Body;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use sojourn_formats::hook::inbound::{
    InboundEmail, InboundFormat, InboundRequest, MAX_INBOUND_REQUEST_BYTES, NO_EMAIL_REASON,
};
use sojourn_formats::hook::{Request, decompress};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

/// The total size of the requests that a node holds in memory, in KiB.
const MAX_BUFFERED_KIB: usize = 2 * (MAX_INBOUND_REQUEST_BYTES >> 10);
/// How long a provider may take to send a request's body.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(120);
/// The replies whose senders a node looks for at the same time.
const MAX_CONCURRENT_LOOKUPS: usize = 16;
/// How long a request waits for its reply to be recorded. Amazon SNS waits for 15 seconds.
const RECORD_TIMEOUT: Duration = Duration::from_secs(12);

/// Bounds the replies on one node.
pub struct ReplyLimits {
    buffered_kib: Arc<Semaphore>,
    lookups: Arc<Semaphore>,
}

impl Default for ReplyLimits {
    fn default() -> ReplyLimits {
        ReplyLimits {
            buffered_kib: Arc::new(Semaphore::new(MAX_BUFFERED_KIB)),
            lookups: Arc::new(Semaphore::new(MAX_CONCURRENT_LOOKUPS)),
        }
    }
}

/// What a verified request has.
enum Content {
    Handshake,
    Email(Option<InboundEmail>),
}

pub(super) async fn receive(
    mut intake: HookIntake,
    documents: &ParsedDocuments,
    format: InboundFormat,
    (request, body): (Request, Body),
) -> Response {
    let email = match read_verified(&mut intake, documents, format, (request, body)).await {
        Ok(Content::Email(Some(email))) => email,
        Ok(Content::Email(None)) => return respond(&intake, ignored(NO_EMAIL_REASON)),
        Ok(Content::Handshake) => {
            intake.record_handshake();
            return StatusCode::OK.into_response();
        }
        Err(refusal) => return intake.record_refusal(refusal).response(),
    };
    if let Some(why) = email.why_not_reply() {
        return respond(&intake, ignored(why));
    }

    let admitted = match intake.apply_rate_limit_to(1) {
        Ok(()) => acquire(&intake.api.replies.lookups, 1).await,
        Err(refusal) => Err(refusal),
    };
    let permit = match admitted {
        Ok(permit) => permit,
        Err(refusal) => return intake.record_refusal(refusal).response(),
    };

    // A search for the sender can outlast the request. The provider's retry is then a duplicate.
    let recording = tokio::spawn(async move {
        let _permit = permit;
        let work = Box::pin(record(&intake, &email));
        let result = intake.api.closing.run_until_cancelled(work).await?;
        Some(respond(&intake, result))
    });
    match timeout(RECORD_TIMEOUT, recording).await {
        Ok(Ok(Some(response))) => response,
        _ => Refusal::unavailable("the reply has not been recorded yet").response(),
    }
}

/// Answers an incoming email that has reached the hook for a provider's delivery reports.
pub(super) fn ignore_misdirected(intake: &HookIntake) -> Response {
    let why = "this is an incoming email; to use replies, connect the provider's preset for \
               replies, and give the provider that URL";
    respond(intake, ignored(why))
}

async fn acquire(permits: &Arc<Semaphore>, count: usize) -> Result<OwnedSemaphorePermit, Refusal> {
    let turn = permits.clone().acquire_many_owned(u32::try_from(count).unwrap_or(u32::MAX));
    match timeout(limits::DEFAULT_REQUEST_DEADLINE, turn).await {
        Ok(Ok(permit)) => Ok(permit),
        _ => Err(Refusal::unavailable("this node is receiving too many replies")),
    }
}

fn unreadable(status: StatusCode, why: impl Into<String>) -> Refusal {
    Refusal::new(status, DeliveryOutcome::Unreadable, why)
}

/// The most bytes that a request's body can have once it is decompressed.
fn size_bound(request: &Request) -> Result<usize, Refusal> {
    match request.header("content-length").parse::<usize>() {
        Ok(length) if length > MAX_INBOUND_REQUEST_BYTES => Err(too_large()),
        Ok(length) if request.header("content-encoding").is_empty() => Ok(length),
        _ => Ok(MAX_INBOUND_REQUEST_BYTES),
    }
}

fn too_large() -> Refusal {
    let limit = MAX_INBOUND_REQUEST_BYTES >> 20;
    let why = format!("the request is incomplete or too large: the limit is {limit} MiB");
    unreadable(StatusCode::PAYLOAD_TOO_LARGE, why)
}

/// Reads and verifies a request. Nothing but the result outlives this call.
async fn read_verified(
    intake: &mut HookIntake,
    documents: &ParsedDocuments,
    format: InboundFormat,
    (mut request, body): (Request, Body),
) -> Result<Content, Refusal> {
    let _memory = acquire(&intake.api.replies.buffered_kib, size_bound(&request)? >> 10).await?;
    let upload = timeout(UPLOAD_TIMEOUT, axum::body::to_bytes(body, MAX_INBOUND_REQUEST_BYTES));
    let body = upload
        .await
        .map_err(|_| unreadable(StatusCode::REQUEST_TIMEOUT, "the body did not arrive in time"))?
        .map_err(|_| too_large())?;
    if body.is_empty() {
        return Ok(Content::Handshake);
    }

    let InboundRequest { email, scope } = run_with_decode_permit(&intake.api, move || {
        let encoding = request.header("content-encoding");
        request.body = match encoding {
            "" => body.into(),
            _ => decompress(encoding, &body, MAX_INBOUND_REQUEST_BYTES)?,
        };
        Ok(format.read(request)?)
    })
    .await?;

    if let Some(rule) = &documents.own.verify {
        let proof = rule.extract_proof(&scope).map_err(Refusal::unauthorized)?;
        let hook = (intake.hook.workspace.as_str(), &intake.settings);
        if verify::verify_request(&intake.api, hook, rule, &proof).await?
            == VerifiedContent::Handshake
        {
            return Ok(Content::Handshake);
        }
        intake.is_verified = true;
    }
    Ok(Content::Email(email))
}

fn ignored(why: &str) -> EventResult {
    EventResult {
        outcome: DeliveryOutcome::Ignored,
        message: why.to_owned(),
        ..EventResult::unsent(None, String::new())
    }
}

async fn record(intake: &HookIntake, email: &InboundEmail) -> EventResult {
    let signal = match answered::reply_signal(&intake.api, &intake.hook.workspace, email).await {
        Ok(Ok(signal)) => signal,
        Ok(Err(NoSignal::Ignored(why))) => return ignored(why),
        Ok(Err(NoSignal::AlreadyRecorded)) => {
            let result = ignored("the reply has already been recorded");
            return EventResult { outcome: DeliveryOutcome::Duplicate, ..result };
        }
        Err(status) => {
            let mut result = EventResult::unsent(None, String::new());
            result.defer(&status);
            return result;
        }
    };

    let mut results = [EventResult::unsent(signal.identifiers.first(), String::new())];
    intake.send_all(vec![(0, signal)], Vec::new(), &mut results).await;
    let [result] = results;
    result
}

fn respond(intake: &HookIntake, result: EventResult) -> Response {
    let mut results = DeliveryResults { results: vec![result], is_batch: false };
    let response = results.response(false);
    intake.record_results(&results, response.status());
    response
}
