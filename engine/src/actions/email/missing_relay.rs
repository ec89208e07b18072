//! Decides what becomes of an email while there is no relay. A required one waits for a relay and
//! then fails, so that someone learns of it. Any other is skipped.
//!
//! The first attempt is deferred, which shows the reason in the timeline and stores the start of the
//! wait as the action's `next` time. The scheduler then pauses the email without further events.

use crate::actions::attempt::{ActionContext, ActionRunner, Attempt};
use crate::catalog::View;
use crate::clock;
use sojourn_journey::customers::contact::message::action_at;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::customers::plan::Catalog;
use sojourn_journey::data::reason::SkipReason;
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::executions::decide::AttemptResult;
use sojourn_journey::executions::execution::{Execution, PendingAction};
use sojourn_journey::feature::Feature;
use sojourn_journey::language::action_kind::Destination;

/// Why a required email is paused.
pub(in crate::actions) const NO_RELAY_REASON: &str =
    "waiting for an email relay; set up sending in the console, or set `email.relay`";
const GAVE_UP_ERROR: &str = "no email relay was configured for three days; set up sending in the \
                             console, or set `email.relay`, and then retry the action";
const MAX_WAIT: Span = Span::from_seconds(3 * 86_400);
const MIN_RECHECK_INTERVAL: Span = Span::from_seconds(1);
const MAX_RECHECK_INTERVAL: Span = Span::from_seconds(60);

fn can_wait(context: &ActionContext) -> bool {
    Feature::WaitingRequiredEmail.is_available_at(context.endpoints.catalog_state().cluster.level)
}

/// Whether a pending action is a required email whose wait for a relay has begun and not ended.
pub(in crate::actions) fn is_waiting(
    context: &ActionContext,
    (view, workspace): (&View, &str),
    (customer, execution): (&Customer, &Execution),
    owed: &PendingAction,
) -> bool {
    let is_required = || {
        let catalog = view.workspace_or_empty(workspace);
        let version = catalog.version(&execution.journey, execution.version_of(&owed.action));
        let defined = version.as_deref().and_then(|one| action_at(one, &owed.action.place));
        defined.is_some_and(|defined| defined.options.required)
    };
    owed.action.kind.has_destination(Destination::Relay)
        && owed.next.is_some_and(|since| clock::wall() < since.plus(MAX_WAIT))
        && context.relay(view, workspace, (customer, execution), owed).is_none()
        && is_required()
        && can_wait(context)
}

/// When to look for a relay again. Emails that have waited longer are examined less often.
pub(in crate::actions) fn next_check(owed: &PendingAction, now: Time) -> Time {
    let waited = now.since(owed.next.unwrap_or(now));
    now.plus(Span(waited.0 / 10).clamp(MIN_RECHECK_INTERVAL, MAX_RECHECK_INTERVAL))
}

/// The result of an attempt that has found no relay.
pub(super) fn attempt_result(context: &ActionContext, attempt: &Attempt) -> AttemptResult {
    // A definition that cannot be read just now may be that of a required email.
    let is_required = attempt.with_definition(|defined, _| defined.options.required);
    if is_required == Some(false) || attempt.shard.is_none() || !can_wait(context) {
        return AttemptResult::Skipped { reason: SkipReason::no_relay() };
    }

    let now = clock::wall();
    let waiting_since = attempt.snapshot().and_then(|known| {
        known.execution.owed.iter().find(|owed| owed.number == attempt.number)?.next
    });
    if waiting_since.is_some_and(|since| since.plus(MAX_WAIT) <= now) {
        return AttemptResult::Failed { error: GAVE_UP_ERROR.to_owned() };
    }
    AttemptResult::Deferred {
        error: NO_RELAY_REASON.to_owned(),
        next: now.plus(MIN_RECHECK_INTERVAL),
    }
}
