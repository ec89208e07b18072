//! Completes merges and unlinks, and forwards action results to executions that a merge has moved.
//! Each request is retried until it is answered or the leadership ends. The next owner resumes
//! unfinished merges and unlinks from the replicated state.

use super::{JitteredBackoff, Step, send_step, step_to_input};
use crate::bugs::{self, Bug};
use crate::convert::value::identifier_from_proto;
use crate::limits;
use crate::request::CustomerKey;
use crate::request::linking::{Answer, Records};
use sojourn_proto::stored;
use std::time::Duration;
use tokio::time::Instant;

const MAX_RETRY_DELAY: Duration = Duration::from_secs(1);

/// Retries a step with backoff until the answer is not [`Answer::Busy`].
async fn retry_while_busy(records: &dyn Records, record: &CustomerKey, step: Step) -> Answer {
    let gives_up = bugs::has(Bug::ResumeOnTimeout) && matches!(step, Step::Offer(_));
    let step = step_to_input(step);
    let mut pauses = JitteredBackoff::up_to(MAX_RETRY_DELAY);
    loop {
        let until = Instant::now() + limits::DEFAULT_REQUEST_DEADLINE;
        match send_step(records, record.clone(), &step, until).await {
            Answer::Busy if gives_up => return Answer::No,
            Answer::Busy => pauses.wait().await,
            answer => return answer,
        }
    }
}

fn record_of(workspace: &str, merge: Option<&stored::MergeId>) -> CustomerKey {
    let key = merge.and_then(|merge| merge.key.clone());
    CustomerKey::new(workspace, identifier_from_proto(key.unwrap_or_default()))
}

/// Offers a frozen record's state, and finishes the merge according to the answer. The record is
/// never unfrozen without an answer, because the other record may have adopted the state.
pub async fn offer_frozen_record(
    records: &dyn Records,
    frozen: &CustomerKey,
    offer: stored::Offer,
) {
    let into = offer.freeze.as_ref().and_then(|f| f.into.as_ref());
    let into = record_of(&frozen.workspace, into);
    let revision = offer.merge.as_ref().map_or(0, |merge| merge.revision);
    let adopted = loop {
        match retry_while_busy(records, &into, Step::Offer(offer.clone())).await {
            Answer::Yes => break true,
            Answer::No => break false,
            // `Done` says only that a decision was made. Send the offer again to learn whether it
            // was accepted.
            _ => {}
        }
    };
    finish_frozen_merge(records, frozen, revision, adopted).await;
}

/// Finishes the merge for which a record was frozen at `revision`.
pub(super) async fn finish_frozen_merge(
    records: &dyn Records,
    frozen: &CustomerKey,
    revision: u64,
    adopted: bool,
) {
    let finish = stored::Finish { revision, adopted };
    retry_while_busy(records, frozen, Step::Finish(finish)).await;
}

/// Completes an unlink: makes the identifier's record a customer again, and then tells the customer
/// that it `left`.
pub async fn complete_unlink(records: &dyn Records, left: &CustomerKey, detach: stored::Detach) {
    let merge = detach.merge.clone().unwrap_or_default();
    let unlinked = record_of(&left.workspace, Some(&merge));
    retry_while_busy(records, &unlinked, Step::Detach(detach)).await;
    retry_while_busy(records, left, Step::Detached(merge)).await;
}

/// Delivers an action attempt's result to the record that now holds its execution, following
/// merges.
pub async fn forward_attempt_result(
    records: &dyn Records,
    from: &CustomerKey,
    result: stored::ForwardedResult,
) {
    let mut record = from.clone();
    while let Answer::Pointer(to) =
        retry_while_busy(records, &record, Step::Result(result.clone())).await
    {
        record = CustomerKey::new(&from.workspace, to);
    }
}
