//! What sending does differently for a broadcast's email: it keeps to the relay's daily limit, takes
//! the subject of its test group, and outlasts a relay that refuses all email.

use super::Relay;
use super::compose::EmailAction;
use super::smtp::SendError;
use crate::actions::attempt::{ActionContext, Attempt, defer_during_outage, retry_or_give_up};
use crate::actions::backoff::{Backoff, FIRST_DELAY_MS};
use crate::actions::gate;
use crate::catalog::CatalogState;
use crate::catalog::broadcast_limits::DailyLimit;
use crate::catalog::broadcasts::subject_test;
use crate::clock;
use crate::messages::smtp_reply::{SmtpFault, mentions_quota};
use sojourn_journey::customers::broadcast::broadcast_of_journey;
use sojourn_journey::customers::contact::class::MessageClass;
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_proto::stored::CatalogBroadcast;
use std::sync::Arc;
use std::time::Duration;

/// Why an email waits while the limit is reached.
pub(in crate::actions) const DAILY_LIMIT_REASON: &str =
    "paused: the relay's daily limit for broadcasts has been reached";
/// How soon an email that found the limit reached is examined again. The scheduler then holds it.
const RECHECK_DELAY: Span = Span::from_seconds(1);
const MAX_RETRY_DELAY_MS: u32 = 3_600_000;
/// The attempts after which the delay has reached [`MAX_RETRY_DELAY_MS`]. From then on, the relay's
/// own failures are not counted.
const MAX_COUNTED_RELAY_FAILURES: u32 = 13;
/// The attempts for a mailbox that keeps deferring. They take at most 18 hours, so that one mailbox
/// cannot stall the broadcast.
const MAX_ATTEMPTS: u32 = 30;

impl ActionContext {
    /// The daily limit of the relay that carries a workspace's broadcasts.
    pub fn broadcast_limit<'a>(
        &self,
        state: &'a CatalogState,
        workspace: &str,
    ) -> Option<&'a DailyLimit> {
        if state.broadcast_limits.is_empty() || self.is_sandbox(workspace) {
            return None;
        }
        let relay = self.relays.choose(workspace, MessageClass::Broadcast)?;
        state.broadcast_limits.get(relay.name())
    }

    /// Whether a journey is a broadcast whose relay has reached its limit, as far as this node knows.
    pub(in crate::actions) fn is_at_broadcast_limit(&self, workspace: &str, journey: &str) -> bool {
        broadcast_of_journey(journey).is_some()
            && self
                .broadcast_limit(&self.endpoints.catalog_state(), workspace)
                .is_some_and(|limit| limit.continues_at(clock::wall()).is_some())
    }
}

/// Counts an email towards its relay's limit, and returns the time at which it counts; `None` if no
/// limit applies.
///
/// # Errors
/// The result to record instead of sending.
pub(super) async fn count_towards_limit(
    context: &ActionContext,
    attempt: &Attempt,
    relay: &Relay,
) -> Result<Option<Time>, AttemptResult> {
    let is_limited = broadcast_of_journey(&attempt.key.journey).is_some()
        && !context.is_sandbox(&attempt.customer.workspace)
        && context.endpoints.catalog_state().broadcast_limits.get(relay.name()).is_some();
    if !is_limited {
        return Ok(None);
    }

    match context.authority.count_broadcast_email(relay.name()).await {
        Ok(Some(at)) => Ok(Some(at)),
        Ok(None) => Err(AttemptResult::Deferred {
            error: DAILY_LIMIT_REASON.to_owned(),
            next: clock::wall().plus(RECHECK_DELAY),
        }),
        Err(why) => Err(gate::postpone(&why)),
    }
}

/// Stops counting an email that the relay has certainly not accepted. `was_offered` says whether the
/// dialogue got as far as the message itself, which may have been accepted unless a reply refused it.
pub(super) async fn uncount_if_unsent(
    context: &ActionContext,
    relay: &Relay,
    counted_at: Option<Time>,
    (was_offered, error): (bool, Option<&SendError>),
) {
    let is_unsent = !was_offered || error.is_some_and(|error| error.code.is_some());
    if let Some(at) = counted_at.filter(|_| is_unsent) {
        context.authority.uncount_broadcast_email(relay.name(), at).await;
    }
}

fn record_of(attempt: &Attempt) -> Option<Arc<CatalogBroadcast>> {
    let name = broadcast_of_journey(&attempt.key.journey)?;
    let view = attempt.shard.as_ref()?.view();
    view.workspace(&attempt.customer.workspace)?.broadcasts.get(name).cloned()
}

/// Gives an email of a subject test the subject of its group.
pub(super) fn set_tested_subject(attempt: &Attempt, action: &mut EmailAction) {
    let Some(broadcast) = record_of(attempt) else { return };
    if let Some(test) = subject_test::settings(&broadcast)
        && let Some(position) = subject_test::subject_of_email(&broadcast, &attempt.action)
        && let Some(source) = test.subjects.get(position)
    {
        action.use_tested_subject(position, source);
    }
}

/// Schedules the next attempt after a temporary failure, or gives up. A broadcast's email does not
/// fail because of the relay: a provider's quota can hold it up for many days, and a broadcast that
/// cannot send at all is paused. But if the relay has accepted nearly all the other emails and names
/// no quota, it objects to this recipient.
pub(super) fn retry(
    attempt: &Attempt,
    relay: &Relay,
    refusal: &SendError,
    error: String,
) -> AttemptResult {
    let Some(broadcast) = record_of(attempt).filter(|one| one.progress_at.is_some()) else {
        return retry_or_give_up(attempt, error, &relay.backoff(), Duration::ZERO);
    };

    let is_persistent = attempt.counted_attempt > MAX_COUNTED_RELAY_FAILURES;
    let is_singled_out = broadcast.nearly_sent
        && refusal.fault == SmtpFault::Relay
        && !mentions_quota(&refusal.text);
    if is_persistent && is_singled_out && matches!(refusal.code, Some(500..)) {
        return AttemptResult::Failed { error };
    }

    let backoff = Backoff::new(MAX_ATTEMPTS, FIRST_DELAY_MS, MAX_RETRY_DELAY_MS);
    if is_persistent && !is_singled_out && refusal.fault != SmtpFault::RecipientBusy {
        defer_during_outage(attempt, error, &backoff, Duration::ZERO, Duration::ZERO)
    } else {
        retry_or_give_up(attempt, error, &backoff, Duration::ZERO)
    }
}
