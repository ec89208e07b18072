//! The context of a request: its caller, its deadline, and whether another node forwarded it.

use crate::access::{AuthMethod, Caller};
use crate::errors;
use crate::limits;
use crate::router::RecordLocation;
use sojourn_cluster::NodeId;
use sojourn_journey::data::trace_parent::TraceParent;
use sojourn_proto::{rpc, v1};
use std::time::Duration;
use tokio::time::Instant;
use tonic::metadata::{MetadataMap, MetadataValue};
use tonic::{Extensions, Request, Status};
use xxhash_rust::xxh3::xxh3_64;

/// The metadata key with the forwarding node's ID, which prevents a second hop. It is trusted only
/// on the peer port; see [`FromPeer`].
pub const FORWARDED_HEADER: &str = "sojourn-forwarded";
/// The metadata key that identifies the original caller of a forwarded call. Without it, the node
/// acts for itself.
pub const CALLER_HEADER: &str = "sojourn-caller";
/// The metadata key of a call that concerns one shard only.
pub const SHARD_HEADER: &str = "sojourn-shard";
/// The metadata key of a forwarded call that has followed a pointer.
const RECORD_HEADER: &str = "sojourn-record";
/// How long before the caller's deadline we stop waiting, so that the response arrives in time even
/// on a busy machine. It is capped at a tenth of the call's timeout.
const DEADLINE_MARGIN: Duration = Duration::from_millis(250);

/// Marks requests that came over the peer port. Only these may claim to be from a node, since any
/// program can reach the public port.
#[derive(Clone, Copy, Debug)]
pub struct FromPeer;

#[derive(Clone, Copy, Debug)]
pub struct CallContext {
    /// Who made it.
    pub caller: Caller,
    /// The call's timeout, counted from its arrival.
    pub timeout: Duration,
    /// Whether the caller set a deadline.
    pub has_deadline: bool,
    /// The caller's deadline.
    pub caller_deadline: Instant,
    /// The deadline for waits and retries, slightly before `caller_deadline`.
    pub until: Instant,
    /// Whether another node forwarded the call.
    pub forwarded: bool,
    /// It concerns this shard only.
    pub shard: Option<u16>,
    /// The record to look at, after a redirect.
    pub record: Option<RecordLocation>,
    /// The request's `traceparent` header.
    pub trace: Option<TraceParent>,
    /// A hash of the ID that all attempts of the request share, if the caller sent one.
    pub request_id: Option<u64>,
}

impl CallContext {
    /// Reads the context from a request that has just arrived.
    ///
    /// # Errors
    /// If the shard is not a number.
    pub fn from_request<T>(request: &Request<T>) -> Result<CallContext, Status> {
        CallContext::from_headers(request.metadata(), request.extensions())
    }

    fn from_headers(
        metadata: &MetadataMap,
        extensions: &Extensions,
    ) -> Result<CallContext, Status> {
        let within = requested_timeout(metadata);
        let shard = match metadata.get(SHARD_HEADER) {
            None => None,
            Some(text) => {
                let number = text.to_str().ok().and_then(|t| t.parse().ok());
                let wrong = || errors::invalid_field(SHARD_HEADER, "expected a shard number");
                Some(number.ok_or_else(wrong)?)
            }
        };

        let from_peer = extensions.get::<FromPeer>().is_some();
        let forwarded = from_peer && metadata.contains_key(FORWARDED_HEADER);
        let caller = match extensions.get::<Caller>() {
            Some(caller) => *caller,
            None if from_peer => Caller::NODE,
            None => Caller::ANONYMOUS,
        };
        let record = forwarded.then(|| metadata.get(RECORD_HEADER)?.to_str().ok()?.parse().ok());

        let call = CallContext {
            caller,
            timeout: within.unwrap_or(limits::DEFAULT_REQUEST_DEADLINE),
            has_deadline: within.is_some(),
            caller_deadline: Instant::now(),
            until: Instant::now(),
            forwarded,
            record: record.flatten(),
            trace: parse_traceparent(metadata.as_ref()),
            request_id: metadata.get(rpc::REQUEST_ID_HEADER).map(|id| xxh3_64(id.as_bytes())),
            shard,
        };
        Ok(call.starting_at(Instant::now()))
    }

    /// Returns the context of a call that this node makes itself, with the default deadline.
    pub fn internal() -> CallContext {
        let now = Instant::now();
        let call = CallContext {
            caller: Caller::NODE,
            timeout: limits::DEFAULT_REQUEST_DEADLINE,
            has_deadline: false,
            caller_deadline: now,
            until: now,
            forwarded: false,
            shard: None,
            record: None,
            trace: None,
            request_id: None,
        };
        call.starting_at(now)
    }

    fn starting_at(self, now: Instant) -> CallContext {
        CallContext {
            caller_deadline: now + self.timeout,
            until: now + self.timeout - DEADLINE_MARGIN.min(self.timeout / 10),
            ..self
        }
    }

    /// The latest time to respond: after `until`, so that a timeout can be reported, but before the
    /// caller's deadline.
    pub fn response_deadline(&self) -> Instant {
        self.until + self.caller_deadline.saturating_duration_since(self.until) / 4
    }

    /// The context for a later signal on a stream, with a fresh default deadline.
    pub fn with_fresh_deadline(self, now: Instant) -> CallContext {
        let within = limits::DEFAULT_REQUEST_DEADLINE;
        CallContext { timeout: within, ..self }.starting_at(now)
    }

    /// The same call with another deadline, counted from now.
    pub fn with_timeout(self, within: Duration) -> CallContext {
        CallContext { timeout: within, ..self }.starting_at(Instant::now())
    }

    /// The same call with the longest deadline, unless the caller set one. The default is too short
    /// for a large file.
    pub fn for_upload(self) -> CallContext {
        if self.has_deadline { self } else { self.with_timeout(limits::MAX_REQUEST_DEADLINE) }
    }

    /// The remaining time for work, allowing for the response to arrive.
    pub fn time_left(&self) -> Duration {
        self.response_deadline().saturating_duration_since(Instant::now())
    }

    /// The shards that the call concerns, starting at `first`, out of `count`.
    pub fn shards(&self, first: u16, count: u16) -> std::ops::Range<u16> {
        match self.shard {
            Some(only) if only < count => only..only + 1,
            Some(_) => 0..0,
            None => first..count,
        }
    }

    /// Gives a signal the request's trace context, unless it has its own.
    pub fn add_trace(&self, signal: &mut v1::Signal) {
        if let Some(trace) = self.trace
            && signal.traceparent.is_empty()
        {
            signal.traceparent = trace.to_string();
        }
    }

    /// Restricts the call to one shard.
    pub fn for_shard(self, shard: u16) -> CallContext {
        CallContext { shard: Some(shard), ..self }
    }

    /// Wraps a message for another node, with the caller and the remaining time.
    pub fn forwarded_request<T>(&self, me: NodeId, message: T) -> Request<T> {
        let (metadata, extensions, ()) = self.forwarded_headers(me).into_parts();
        Request::from_parts(metadata, extensions, message)
    }

    fn forwarded_headers(&self, me: NodeId) -> Request<()> {
        let mut request = Request::new(());
        request.set_timeout(self.until.saturating_duration_since(Instant::now()));
        let metadata = request.metadata_mut();
        metadata.insert(FORWARDED_HEADER, MetadataValue::from(me));
        if self.caller.via != AuthMethod::Node
            && let Ok(caller) = self.caller.encode().parse()
        {
            metadata.insert(CALLER_HEADER, caller);
        }
        if let Some(shard) = self.shard {
            metadata.insert(SHARD_HEADER, MetadataValue::from(shard));
        }
        if let Some(record) = self.record.and_then(|r| r.to_string().parse().ok()) {
            metadata.insert(RECORD_HEADER, record);
        }
        request
    }
}

/// Reads the `traceparent` header. Repeating it makes it invalid.
pub fn parse_traceparent(headers: &http::HeaderMap) -> Option<TraceParent> {
    let mut values = headers.get_all(TraceParent::HEADER).iter();
    let only = values.next().filter(|_| values.next().is_none())?;
    TraceParent::parse(only.to_str().ok()?)
}

/// The call's `grpc-timeout`, clamped to our limits.
fn requested_timeout(metadata: &MetadataMap) -> Option<Duration> {
    metadata
        .get("grpc-timeout")
        .and_then(|v| v.to_str().ok())
        .and_then(parse_timeout)
        .map(|d| d.min(limits::MAX_REQUEST_DEADLINE))
}

fn parse_timeout(text: &str) -> Option<Duration> {
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let n: u64 = digits.parse().ok()?;
    Some(match unit {
        "H" => Duration::from_secs(n.checked_mul(3600)?),
        "M" => Duration::from_secs(n.checked_mul(60)?),
        "S" => Duration::from_secs(n),
        "m" => Duration::from_millis(n),
        "u" => Duration::from_micros(n),
        "n" => Duration::from_nanos(n),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_upload_gets_the_longest_deadline_unless_its_caller_sets_one() {
        let mut request = Request::new(());
        let call = CallContext::from_request(&request).expect("a context");
        assert_eq!(call.timeout, limits::DEFAULT_REQUEST_DEADLINE);
        assert_eq!(call.for_upload().timeout, limits::MAX_REQUEST_DEADLINE);
        request.set_timeout(limits::DEFAULT_REQUEST_DEADLINE);
        let call = CallContext::from_request(&request).expect("a context");
        assert_eq!(call.for_upload().until, call.until);
    }
}
