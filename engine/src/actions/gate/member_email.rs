//! Asks an account whether it still wants an email that one of its members is about to get. The email
//! may have waited for the member's quiet hours while the account paid.

use super::postpone;
use crate::accounts::ask_customer;
use crate::actions::attempt::{ActionContext, Attempt};
use crate::clock;
use crate::limits::DEFAULT_REQUEST_DEADLINE;
use crate::linking::Step;
use crate::request::linking::Answer;
use sojourn_journey::customers::member_email::{Sender, sender_of_journey};
use sojourn_journey::data::time::Span;
use sojourn_journey::executions::decide::AttemptResult;
use tokio::time::Instant;

/// The limits on how soon an email asks again while the account is on hold. Each time adds an event
/// to the member's timeline, so the delay is a tenth of the email's age.
const MIN_HOLD_RECHECK_DELAY: Span = Span::from_seconds(1);
const MAX_HOLD_RECHECK_DELAY: Span = Span::from_seconds(15 * 60);

/// Succeeds at once for any other message.
///
/// # Errors
/// The result to record instead of sending.
pub(super) async fn check_sender(
    context: &ActionContext,
    attempt: &Attempt,
) -> Result<(), AttemptResult> {
    if sender_of_journey(&attempt.key.journey).is_none() {
        return Ok(());
    }
    let execution = attempt.snapshot().map(|known| known.execution);
    let sender = execution.as_deref().and_then(Sender::of_execution);
    let Some((execution, sender)) = execution.zip(sender) else {
        return Err(postpone("the member's execution cannot be read"));
    };

    let records = context.signals.records();
    let workspace = &*attempt.customer.workspace;
    let step = Step::CheckSender(sender.to_value().to_json());
    let until = Instant::now() + DEFAULT_REQUEST_DEADLINE;
    match Box::pin(ask_customer(&*records, workspace, sender.account, step, until)).await {
        Ok(Answer::Yes) => Ok(()),
        Ok(Answer::Skipped(reason)) => Err(AttemptResult::Skipped { reason }),
        Ok(Answer::Refused(error)) => {
            let now = clock::wall();
            let age = now.since(execution.started.at);
            let delay = Span(age.0 / 10).clamp(MIN_HOLD_RECHECK_DELAY, MAX_HOLD_RECHECK_DELAY);
            Err(AttemptResult::Deferred { error, next: now.plus(delay) })
        }
        Ok(_) | Err(_) => Err(postpone("the account's shard did not respond")),
    }
}
