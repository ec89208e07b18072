//! Logs when an endpoint or a relay starts to fail, and when it recovers.
//!
//! Errors are logged without the other side's reply, which may repeat a customer's data.

use super::attempt::Attempt;
use super::breaker::{Breaker, BreakerState};
use crate::erasure::quotes::without_quote;
use sojourn_journey::data::trace_parent::TraceParent;

/// An outage is logged after this many failed attempts in a row, so that occasional errors do not
/// fill the log. The breaker alone would not do, because it stays closed while few actions wait.
const FAILURES_BEFORE_LOGGING: u32 = 3;

/// The shard and trace of the attempt that revealed a change.
#[derive(Clone, Copy, Default)]
pub(super) struct AttemptLogContext {
    pub shard: Option<u16>,
    trace: Option<TraceParent>,
}

impl AttemptLogContext {
    pub fn from_attempt(attempt: &Attempt) -> AttemptLogContext {
        AttemptLogContext {
            shard: attempt.shard.as_ref().map(|context| context.shard),
            trace: attempt.action.trace.as_deref().copied(),
        }
    }

    pub fn trace_id(&self) -> Option<String> {
        self.trace.as_ref().map(TraceParent::trace_id_hex)
    }
}

/// Remembers an endpoint's outage until a request succeeds, even if saving the endpoint resets its
/// breaker in between.
pub(super) struct EndpointOutageLog {
    workspace: String,
    is_failing: bool,
}

impl EndpointOutageLog {
    pub fn new(workspace: &str) -> EndpointOutageLog {
        EndpointOutageLog { workspace: workspace.to_owned(), is_failing: false }
    }

    pub fn record_success(&mut self, endpoint: &str, context: AttemptLogContext) {
        if std::mem::take(&mut self.is_failing) {
            tracing::info!(
                event = "endpoint_recovered",
                workspace = self.workspace.as_str(),
                endpoint,
                shard = context.shard,
                trace_id = context.trace_id(),
                "an endpoint has recovered"
            );
        }
    }

    /// Call this once `breaker` has recorded an attempt that did not succeed.
    pub fn record_failure(
        &mut self,
        endpoint: &str,
        breaker: &Breaker,
        context: AttemptLogContext,
    ) {
        let is_down = breaker.failures() >= FAILURES_BEFORE_LOGGING
            || breaker.state() != BreakerState::Closed;
        if is_down && !self.is_failing {
            self.is_failing = true;
            tracing::warn!(
                event = "endpoint_failing",
                workspace = self.workspace.as_str(),
                endpoint,
                error = without_quote(breaker.error()),
                shard = context.shard,
                trace_id = context.trace_id(),
                "an endpoint is failing"
            );
        }
    }
}

#[derive(Default)]
pub(super) struct RelayOutageLog {
    consecutive_failures: u32,
}

impl RelayOutageLog {
    pub fn record_success(&mut self, relay: &str, context: AttemptLogContext) {
        if std::mem::take(&mut self.consecutive_failures) >= FAILURES_BEFORE_LOGGING {
            tracing::info!(
                event = "relay_recovered",
                relay = relay_label(relay),
                shard = context.shard,
                trace_id = context.trace_id(),
                "an email relay has recovered"
            );
        }
    }

    pub fn record_failure(&mut self, relay: &str, error: &str, context: AttemptLogContext) {
        self.consecutive_failures = self.consecutive_failures.saturating_add(1);
        if self.consecutive_failures == FAILURES_BEFORE_LOGGING {
            tracing::warn!(
                event = "relay_failing",
                relay = relay_label(relay),
                error = without_quote(error),
                shard = context.shard,
                trace_id = context.trace_id(),
                "an email relay is failing"
            );
        }
    }
}

/// A relay's name as in the metrics.
fn relay_label(name: &str) -> &str {
    if name.is_empty() { "default" } else { name }
}
