//! Decides whether a form may remove a sign-up that was never confirmed.
//!
//! A removal leaves a tombstone, so that a late open or delivery report does not recreate the
//! customer. It is not an erasure in the catalog, so imports accept the person again, and the
//! suppression list is left as it is.

use super::inspect::for_each_decision;
use super::late::is_delivery_report;
use crate::shard::queries::read::{ReadError, Replica};
use crate::shard::replica::customer::{CustomerState, hash_decision_ids};
use sojourn_journey::customers::audience::parse_notice_type;
use sojourn_journey::customers::contact::unconfirmed::{self, UNVERIFIED_ADDRESS_TIME};
use sojourn_journey::customers::form::form_of_journey;
use sojourn_journey::data::signal::{CONFIRMATION_REQUESTED, FEEDBACK};
use sojourn_journey::data::time::{Span, Time};
use sojourn_journey::executions::decide::ACTION_FAILED;
use sojourn_proto::stored::{EraseRecord, cause::Cause};
use std::collections::BTreeMap;

const SECONDS_PER_DAY: i64 = 86_400;
/// A cutoff for late signals that refuses none. A cutoff of 0 would mean the time of the removal.
const ACCEPT_ALL_LATE_SIGNALS: Time = Time(1);

/// What one decision in a record's history means for its removal.
#[derive(Debug, PartialEq, Eq)]
enum SignUpHistoryEntryKind {
    /// A submission of a form that gives people this many days to confirm.
    Submission(u32),
    /// Something that follows from a submission by itself, such as the delivery of an email.
    Consequence,
    /// Anything else, which shows that the record may matter to someone.
    OtherUse,
}

impl SignUpHistoryEntryKind {
    fn from_cause(
        cause: &Cause,
        days_to_confirm: &BTreeMap<String, u32>,
    ) -> SignUpHistoryEntryKind {
        let is_consequence = match cause {
            Cause::Signal(signal) if signal.address_time == Some(UNVERIFIED_ADDRESS_TIME.0) => {
                let days = days_to_confirm.get(&signal.source).copied();
                return days
                    .map_or(SignUpHistoryEntryKind::OtherUse, SignUpHistoryEntryKind::Submission);
            }
            Cause::Signal(signal) => {
                let kind = signal.r#type.as_str();
                [CONFIRMATION_REQUESTED, FEEDBACK, ACTION_FAILED].contains(&kind)
                    || is_delivery_report(kind)
                    || parse_notice_type(kind).is_some()
            }
            // Nobody can tell what the expired history contained.
            Cause::Leave(leave) => !leave.expires && !leave.by_age,
            Cause::Timer(_) | Cause::Action(_) | Cause::Release(_) | Cause::Sweep(_) => true,
            Cause::Command(_) | Cause::Link(_) => false,
        };
        if is_consequence {
            SignUpHistoryEntryKind::Consequence
        } else {
            SignUpHistoryEntryKind::OtherUse
        }
    }
}

/// The request that removes a record, if only forms know it and its time to confirm has passed.
/// The customer refuses the request if anything has reached the record since it was read. Blocks.
pub(crate) fn removal_request_if_due(
    replica: &impl Replica,
    record: &CustomerState,
    days_to_confirm: &BTreeMap<String, u32>,
    now: Time,
) -> Result<Option<EraseRecord>, ReadError> {
    if !unconfirmed::has_only_submissions(&record.customer) || is_needed_by_journey(record) {
        return Ok(None);
    }

    let id = record.id();
    let asked_at = record.customer.consent_record().last_request.as_ref().map(|request| request.at);
    let mut deadline = None;
    let mut has_other_use = false;
    for_each_decision(
        replica,
        id.hash,
        record,
        |decision| match SignUpHistoryEntryKind::from_cause(&decision.cause, days_to_confirm) {
            SignUpHistoryEntryKind::Submission(days) => {
                let period = Span::from_seconds(i64::from(days) * SECONDS_PER_DAY);
                let start = asked_at.map_or(decision.at, |asked_at| asked_at.max(decision.at));
                deadline = deadline.max(Some(start.plus(period)));
            }
            SignUpHistoryEntryKind::Consequence => {}
            SignUpHistoryEntryKind::OtherUse => has_other_use = true,
        },
    )?;

    let is_due = !has_other_use && deadline.is_some_and(|deadline| deadline <= now);
    Ok(is_due.then(|| EraseRecord {
        record: id.to_string(),
        at: now.0,
        late_before: late_signal_cutoff(record).0,
        last_decision_hash: Some(hash_decision_ids(record.last.into_iter())),
        ..EraseRecord::default()
    }))
}

/// A form's own journey counts only while its email waits, because it keeps a bounce as an incident.
fn is_needed_by_journey(record: &CustomerState) -> bool {
    !record.customer.waiting.is_empty()
        || record.executions.iter().any(|execution| {
            form_of_journey(&execution.journey).is_none() || !execution.owed.is_empty()
        })
}

/// Keeps refusing exactly the signals that an earlier erasure of the record refuses.
fn late_signal_cutoff(record: &CustomerState) -> Time {
    match record.late_before {
        Time(0) => record.erased_at.unwrap_or(ACCEPT_ALL_LATE_SIGNALS),
        cutoff => cutoff,
    }
}

#[cfg(test)]
mod tests {
    use super::SignUpHistoryEntryKind::{Consequence, OtherUse, Submission};
    use super::*;
    use sojourn_proto::stored::{CommandCause, LeaveCause};
    use sojourn_proto::v1;

    #[test]
    fn a_history_cause_is_classified_as_a_submission_a_consequence_or_other_use() {
        let days_to_confirm = BTreeMap::from([("hook-news".to_owned(), 7)]);
        let signal = |source: &str, kind: &str, is_submission: bool| {
            Cause::Signal(v1::Signal {
                source: source.to_owned(),
                r#type: kind.to_owned(),
                address_time: is_submission.then_some(UNVERIFIED_ADDRESS_TIME.0),
                ..v1::Signal::default()
            })
        };

        for (cause, expected) in [
            (signal("hook-news", "news.submitted", true), Submission(7)),
            (signal("hook-contact", "news.submitted", true), OtherUse),
            (signal("shop", "news.submitted", false), OtherUse),
            (signal("sojourn", "customer.imported", false), OtherUse),
            (signal("sojourn", "email.opened", false), Consequence),
            (signal("hook-sendgrid", "sendgrid.bounce", false), Consequence),
            (Cause::Command(CommandCause::default()), OtherUse),
            (Cause::Leave(LeaveCause::default()), Consequence),
            (Cause::Leave(LeaveCause { by_age: true, ..LeaveCause::default() }), OtherUse),
        ] {
            assert_eq!(
                SignUpHistoryEntryKind::from_cause(&cause, &days_to_confirm),
                expected,
                "{cause:?}"
            );
        }
    }
}
