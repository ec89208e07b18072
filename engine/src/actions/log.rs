//! `log`: a line in the server's log, under the target `sojourn::action`.

use super::attempt::Attempt;
use super::outage_log::AttemptLogContext;
use sojourn_journey::executions::decide::AttemptResult;

/// Logs the idempotency key, which starts with the execution's ID, instead of the customer's
/// identifier. Identifiers are often email addresses, and logs are widely shared.
pub(super) fn run(attempt: &Attempt) -> AttemptResult {
    let context = AttemptLogContext::from_attempt(attempt);
    tracing::info!(
        target: "sojourn::action",
        journey = attempt.key.journey,
        place = attempt.action.place,
        key = attempt.idempotency_key(),
        shard = context.shard,
        trace_id = context.trace_id(),
        body = %String::from_utf8_lossy(&attempt.action.body),
        "log action"
    );
    AttemptResult::Done { detail: "logged".into() }
}
