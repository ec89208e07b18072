//! Sends the events of a request to their customers, and records what became of each. Hooks and write keys share this.

use super::HooksService;
use crate::hooks::deliveries::{BODY_BYTES, Counts, Outcome};
use crate::limits;
use crate::signals::answer;
use axum::body::Bytes;
use axum::http::StatusCode;
use axum::response::Response;
use prost::Message;
use serde_json::{Map, Value, json};
use sojourn_engine::clock;
use sojourn_formats::hook::{Items, Skip, Unreadable};
use sojourn_node_messaging::suppressions;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::health::readiness;
use sojourn_node_runtime::signals::send_batch;
use sojourn_proto::stored::CatalogHook;
use sojourn_proto::v1;
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;
use tonic::{Code, Status};

/// Events of a delivery that are listed.
const LISTED: usize = 20;
/// Bytes of a message or customer in the list of deliveries.
const TEXT_BYTES: usize = 600;
/// How long identical requests without an ID or time count as retries of one event, in microseconds.
const RETRY_WINDOW: i64 = 600_000_000;
/// Bytes of the signals that are sent together. With one more signal, they still fit in a batch.
const CHUNK_BYTES: usize = limits::BATCH_BYTES / 2;
/// Bytes of a signal beyond which it cannot be valid.
const SIGNAL_BYTES: usize = limits::BATCH_BYTES / 4;

const CONFLICT: &str = "dropped as a duplicate: an earlier event had the same ID but different content; if they are \
                        different events, the ID needs another part, such as the event's type or time";

/// Why a request is refused as a whole.
#[derive(Debug)]
pub struct Refusal {
    pub status: StatusCode,
    pub retry_after: Option<u64>,
    outcome: Outcome,
    /// For the list of deliveries.
    why: String,
}

impl Refusal {
    pub fn new(status: StatusCode, outcome: Outcome, why: impl Into<String>) -> Refusal {
        Refusal {
            status,
            retry_after: None,
            outcome,
            why: why.into(),
        }
    }

    pub fn unauthorized(why: impl Into<String>) -> Refusal {
        Refusal::new(StatusCode::UNAUTHORIZED, Outcome::Unauthorized, why)
    }

    pub fn unavailable(why: impl Into<String>) -> Refusal {
        Refusal {
            retry_after: Some(1),
            ..Refusal::new(StatusCode::SERVICE_UNAVAILABLE, Outcome::Unavailable, why)
        }
    }

    /// The message for the sender, who learns nothing about the server's secrets.
    pub fn message(&self) -> &str {
        match (self.status, self.outcome) {
            (StatusCode::UNAUTHORIZED, Outcome::Unauthorized) => {
                "the signature is missing or wrong"
            }
            (_, Outcome::Unavailable) => "the request cannot be processed now; try again later",
            _ => &self.why,
        }
    }

    pub fn response(&self) -> Response {
        let body = json!({ "error": self.message() });
        answer::respond(self.status, self.retry_after, body)
    }
}

impl From<Unreadable> for Refusal {
    fn from(error: Unreadable) -> Refusal {
        let status = match error {
            Unreadable::Malformed(_) => StatusCode::BAD_REQUEST,
            Unreadable::TooLarge(_) => StatusCode::PAYLOAD_TOO_LARGE,
            Unreadable::Unsupported(_) => StatusCode::UNSUPPORTED_MEDIA_TYPE,
        };
        Refusal::new(status, Outcome::Unreadable, error.to_string())
    }
}

/// Refuses an unknown token. Senders give up after that, so a node that may not know the hook yet asks for a retry.
pub fn unknown(api: &HooksService, status: StatusCode, why: &str) -> Refusal {
    match readiness::of_node(api) {
        Ok(()) => Refusal::new(status, Outcome::Unreadable, why),
        Err(why) => Refusal::unavailable(why),
    }
}

/// Waits for a turn to decode a request.
pub async fn permit(api: &HooksService) -> Result<OwnedSemaphorePermit, Refusal> {
    let turn = api.deliveries.decoders.clone().acquire_owned();
    match tokio::time::timeout(limits::DEADLINE, turn).await {
        Ok(Ok(permit)) => Ok(permit),
        _ => Err(Refusal::unavailable(
            "this node is decoding too many requests",
        )),
    }
}

/// Runs work that would hold up the threads of the async runtime.
pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Refusal> + Send + 'static,
) -> Result<T, Refusal> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Refusal::unavailable(error.to_string()))?
}

/// Runs [`blocking`] work under a [`permit`].
pub async fn decode<T: Send + 'static>(
    api: &HooksService,
    work: impl FnOnce() -> Result<T, Refusal> + Send + 'static,
) -> Result<T, Refusal> {
    let permit = permit(api).await?;
    blocking(move || {
        let _permit = permit;
        work()
    })
    .await
}

fn shorten(text: &str) -> String {
    text[..text.floor_char_boundary(TEXT_BYTES)].to_owned()
}

/// The result of one event.
struct EventResult {
    outcome: Outcome,
    message: String,
    notes: Vec<String>,
    customer: String,
    excerpt: String,
    /// The receipt or error of its signal, once that has been sent.
    reply: Option<answer::Item>,
}

impl EventResult {
    fn set(&mut self, result: v1::ItemResult) {
        let outcome = match &result.result {
            Some(v1::item_result::Result::Receipt(receipt)) => {
                self.notes.extend(receipt.notes.iter().cloned());
                Some(match (receipt.duplicate, receipt.content_differs) {
                    (true, true) => Outcome::Conflict,
                    (true, false) => Outcome::Duplicate,
                    (false, _) if receipt.no_match && receipt.decision.is_empty() => {
                        Outcome::Unused
                    }
                    (false, _) => Outcome::Accepted,
                })
            }
            _ => None,
        };
        let reply = answer::item(result);
        self.outcome = outcome.unwrap_or(match reply.code {
            StatusCode::UNPROCESSABLE_ENTITY => Outcome::Invalid,
            _ => Outcome::Deferred,
        });
        self.message = match self.outcome {
            Outcome::Conflict => CONFLICT.to_owned(),
            _ => reply.summary().to_owned(),
        };
        self.reply = Some(reply);
    }

    /// The whole batch was refused, for example by a quota. The sender keeps the event.
    fn defer(&mut self, status: &Status) {
        let code = match status.code() {
            Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        self.outcome = Outcome::Deferred;
        self.message = status.message().to_owned();
        self.reply = Some(answer::Item {
            code,
            retry_after: Some(1),
            body: json!({ "error": status.message() }),
        });
    }
}

/// The results of a request's events, in order.
pub struct Delivered {
    results: Vec<EventResult>,
    is_batch: bool,
}

impl Delivered {
    fn counts(&self) -> Counts {
        let mut counts = Counts::new();
        for result in &self.results {
            *counts.entry(result.outcome).or_default() += 1;
        }
        counts
    }

    /// The events that failed, were ignored or have notes, failures first.
    fn listed(&self) -> Vec<v1::DeliveryEvent> {
        let notable = |result: &EventResult| {
            result.outcome.is_failure()
                || result.outcome == Outcome::Ignored
                || !result.notes.is_empty()
        };
        let numbered = (0u32..).zip(&self.results);
        let mut listed: Vec<_> = numbered.filter(|(_, result)| notable(result)).collect();
        listed.sort_by_key(|(_, result)| !result.outcome.is_failure());
        let each = listed.into_iter().take(LISTED).map(|(index, result)| {
            let message = match result.outcome {
                Outcome::Accepted | Outcome::Unused | Outcome::Duplicate => result.notes.join("; "),
                _ => result.message.clone(),
            };
            v1::DeliveryEvent {
                index,
                outcome: result.outcome.name().to_owned(),
                message: shorten(&message),
                customer: result.customer.clone(),
                excerpt: result.excerpt.clone(),
            }
        });
        each.collect()
    }

    /// The status, delay and reason, if the sender must deliver the request again.
    pub fn retry(&self) -> Option<(StatusCode, Option<u64>, &str)> {
        let deferred = self
            .results
            .iter()
            .filter(|r| r.outcome == Outcome::Deferred);
        let replies = deferred.filter_map(|result| result.reply.as_ref());
        let worst = replies.max_by_key(|reply| (reply.retry_after, reply.code))?;
        Some((worst.code, worst.retry_after, worst.summary()))
    }

    /// The counts by outcome and the first failures.
    pub fn summary(&self) -> Value {
        let counts = self.counts().into_iter();
        let counts: Map<String, Value> = counts
            .map(|(outcome, count)| (outcome.name().to_owned(), count.into()))
            .collect();
        let failed = self.results.iter().enumerate();
        let failed = failed.filter(|(_, result)| result.outcome.is_failure());
        let failures = failed.take(LISTED).map(|(index, result)| {
            json!({ "index": index, "outcome": result.outcome.name(), "error": shorten(&result.message) })
        });
        json!({ "counts": counts, "failures": failures.collect::<Vec<_>>() })
    }

    /// The response of a hook. An event that will never be accepted gets 200, because senders disable URLs that keep
    /// failing. With `reports_invalid`, an invalid one gets 422.
    pub fn response(&mut self, reports_invalid: bool) -> Response {
        let (status, retry_after, _) = self.retry().unwrap_or((StatusCode::OK, None, ""));
        let single = self.results.first_mut().filter(|_| !self.is_batch);
        let Some(result) = single else {
            return answer::respond(status, retry_after, self.summary());
        };
        let mut body = result
            .reply
            .take()
            .map_or_else(|| json!({ "error": result.message }), |reply| reply.body);
        body["outcome"] = result.outcome.name().into();
        match result.outcome {
            Outcome::Invalid if reports_invalid => {
                answer::respond(StatusCode::UNPROCESSABLE_ENTITY, None, body)
            }
            _ => answer::respond(status, retry_after, body),
        }
    }
}

/// One request to a hook or write key.
pub struct Intake {
    pub api: HooksService,
    pub hook: Arc<CatalogHook>,
    pub settings: v1::Hook,
    body: Bytes,
}

impl Intake {
    pub fn new(api: HooksService, hook: Arc<CatalogHook>, settings: v1::Hook) -> Intake {
        Intake {
            api,
            hook,
            settings,
            body: Bytes::new(),
        }
    }

    /// Keeps the start of the body for the list of deliveries.
    pub fn keep_body(&mut self, body: &[u8]) {
        self.body = Bytes::copy_from_slice(&body[..body.len().min(BODY_BYTES)]);
    }

    /// An ID that no other request has.
    pub fn unique_id(&self) -> String {
        let (now, number) = (clock::wall().0, self.api.deliveries.number());
        format!("{}-{now}-{number}", self.api.topology.me)
    }

    fn delivery(&self, status: StatusCode, said: &str) -> v1::Delivery {
        v1::Delivery {
            at: clock::wall().0,
            status: status.as_u16().into(),
            said: shorten(said),
            body: self.body.clone(),
            ..v1::Delivery::default()
        }
    }

    fn record_request(&self, status: StatusCode, outcome: Outcome, said: &str) {
        let counts = Counts::from([(outcome, 1)]);
        let deliveries = &self.api.deliveries;
        deliveries.record(&self.hook, self.delivery(status, said), &counts);
    }

    /// Records a handshake.
    pub fn handshake(&self) {
        let outcome = Outcome::Handshake;
        self.record_request(StatusCode::OK, outcome, outcome.name());
    }

    /// Records a refusal, and returns it.
    pub fn refuse(&self, refusal: Refusal) -> Refusal {
        self.record_request(refusal.status, refusal.outcome, &refusal.why);
        refusal
    }

    /// Records the results of the request's events.
    pub fn record(&self, delivered: &Delivered, status: StatusCode) {
        let counts = delivered.counts();
        let (said, customer) = match delivered.results.as_slice() {
            [] => ("no events".to_owned(), String::new()),
            [single] => (single.message.clone(), single.customer.clone()),
            _ => {
                let each = counts
                    .iter()
                    .map(|(o, count)| format!("{count} {}", o.name()));
                (each.collect::<Vec<_>>().join(", "), String::new())
            }
        };
        let delivery = v1::Delivery {
            customer,
            events: delivered.listed(),
            ..self.delivery(status, &said)
        };
        self.api.deliveries.record(&self.hook, delivery, &counts);
    }

    /// Counts the events against the hook's rate limit.
    pub fn admit(&self, items: &Items) -> Result<(), Refusal> {
        let deliveries = &self.api.deliveries;
        let admitted = deliveries.admit(&self.hook, &self.settings, items.items.len());
        admitted.map_err(|seconds| Refusal {
            retry_after: Some(seconds.max(1)),
            ..Refusal::new(
                StatusCode::TOO_MANY_REQUESTS,
                Outcome::RateLimited,
                "this hook's rate limit was exceeded",
            )
        })
    }

    /// Sends the events in order. `is_hashed` says that their fallback ID is only a hash of the request.
    pub async fn deliver(&self, items: Items, is_hashed: bool) -> Delivered {
        let is_batch = items.is_batch;
        let mut results = Vec::with_capacity(items.items.len());
        let (mut signals, mut suppressed, mut repeatable) = (Vec::new(), Vec::new(), Vec::new());
        for (index, item) in items.items.into_iter().enumerate() {
            let mut result = EventResult {
                outcome: Outcome::Deferred,
                message: "not sent, because an earlier event must be delivered again".to_owned(),
                notes: Vec::new(),
                customer: String::new(),
                excerpt: item.excerpt,
                reply: None,
            };
            match item.event {
                Ok(event) if event.signal.encoded_len() <= SIGNAL_BYTES => {
                    if let Some(key) = event.signal.identifiers.first() {
                        result.customer = shorten(&format!("{}={}", key.name, key.value));
                    }
                    result.notes = event.notes;
                    if is_hashed && event.has_fallback_id && event.signal.time.is_none() {
                        repeatable.push((index, event.signal.clone()));
                    }
                    suppressed.extend(event.suppression.map(|entry| (index, entry)));
                    signals.push((index, event.signal));
                }
                other => {
                    (result.outcome, result.message) = match other.err() {
                        Some(Skip::Ignored(why)) => (Outcome::Ignored, why),
                        Some(Skip::NoCustomer(why)) => (Outcome::NoCustomer, why),
                        Some(Skip::Invalid(why)) => (Outcome::Invalid, why),
                        None => (Outcome::Invalid, "the signal is too large".to_owned()),
                    };
                    if result.outcome.is_failure() {
                        self.api.metrics.invalid();
                    }
                }
            }
            results.push(result);
        }
        // The list changes first, so that no journey reacts to a bounce by writing to the same address.
        if let Err(status) = self.suppress(&suppressed, &mut results).await {
            for (index, _) in &signals {
                results[*index].defer(&status);
            }
            return Delivered { results, is_batch };
        }
        let first_seen = self.send(signals, &mut results).await;
        let now = clock::wall().0;
        let repeats = repeatable.into_iter().filter_map(|(index, mut signal)| {
            let window = (now - first_seen[index]?) / RETRY_WINDOW;
            signal.id = format!("{}+{window}", signal.id);
            (window > 0).then_some((index, signal))
        });
        let repeats: Vec<_> = repeats.collect();
        self.send(repeats, &mut results).await;
        Delivered { results, is_batch }
    }

    async fn suppress(
        &self,
        entries: &[(usize, v1::Suppression)],
        results: &mut [EventResult],
    ) -> Result<(), Status> {
        for chunk in entries.chunks(limits::SUPPRESSIONS_AT_ONCE) {
            let request = v1::AddSuppressionsRequest {
                workspace: self.hook.workspace.clone(),
                suppressions: chunk.iter().map(|(_, entry)| entry.clone()).collect(),
                actor: format!("hook {}", self.hook.name),
            };
            let added = suppressions::add(&self.api, &CallContext::internal(), &request).await?;
            for rejected in added.rejected {
                if let Some((index, _)) = chunk.get(rejected.position as usize) {
                    let note = format!("the address was not suppressed: {}", rejected.error);
                    results[*index].notes.push(note);
                }
            }
        }
        Ok(())
    }

    /// Sends signals until one is deferred. Returns, for each duplicate, when its ID was first seen.
    async fn send(
        &self,
        signals: Vec<(usize, v1::Signal)>,
        results: &mut [EventResult],
    ) -> Vec<Option<i64>> {
        let mut first_seen = vec![None; results.len()];
        let mut signals = signals.into_iter().peekable();
        while signals.peek().is_some() {
            let (mut indexes, mut chunk, mut bytes) = (Vec::new(), Vec::new(), 0);
            while chunk.len() < limits::BATCH_SIGNALS
                && bytes < CHUNK_BYTES
                && let Some((index, signal)) = signals.next()
            {
                bytes += signal.encoded_len();
                indexes.push(index);
                chunk.push(signal);
            }
            let batch = v1::SendBatchRequest {
                workspace: self.hook.workspace.clone(),
                signals: chunk,
            };
            match send_batch(&self.api, CallContext::internal(), batch).await {
                Ok(sent) => {
                    for (&index, result) in indexes.iter().zip(sent.results) {
                        if let Some(v1::item_result::Result::Receipt(receipt)) = &result.result {
                            first_seen[index] = receipt.duplicate.then_some(receipt.at);
                        }
                        results[index].set(result);
                    }
                }
                Err(status) => indexes.iter().for_each(|&i| results[i].defer(&status)),
            }
            if indexes
                .iter()
                .any(|&i| results[i].outcome == Outcome::Deferred)
            {
                break;
            }
        }
        first_seen
    }
}
