//! Works out a broadcast's counts from the results of its batch and the counters of its journey.

use sojourn_engine::convert::reason::skip_reason_from_proto;
use sojourn_journey::customers::broadcast::{SENDING_STAGE, journey_name};
use sojourn_journey::data::reason::SkipCode;
use sojourn_journey::reports::tally::{JourneyTally, MessageTally, Tally};
use sojourn_proto::stored::CatalogBroadcast;
use sojourn_proto::v1;

/// A broadcast is nearly sent with this many emails left, or this percentage of those sent.
const FEW_EMAILS: u64 = 3;
const FEW_EMAILS_PERCENT: u64 = 2;

/// The counters of a broadcast's journey.
pub(super) fn journey_tally(broadcast: &CatalogBroadcast, tally: &Tally) -> JourneyTally {
    let key = (broadcast.workspace.clone(), journey_name(&broadcast.name), 1);
    tally.0.get(&key).cloned().unwrap_or_default()
}

/// How far a broadcast has got.
pub(super) struct BroadcastProgress {
    /// The counts. Nobody is waiting for a broadcast that has ended.
    pub counts: v1::BroadcastCounts,
    /// Members who have yet to enter, or are waiting for their local time.
    pub before_email: u64,
    /// Whether any member was left out for being over a day late.
    pub was_late: bool,
}

impl BroadcastProgress {
    /// Whether so few emails are left that a relay which refuses them must object to their recipients.
    pub fn is_nearly_sent(&self) -> bool {
        let sent = self.counts.sent;
        let few = (sent * FEW_EMAILS_PERCENT / 100).max(FEW_EMAILS.min(sent));
        self.before_email == 0 && self.counts.waiting <= few
    }

    /// `batch` is the broadcast's batch with its current results, unless it has ended.
    pub fn new(
        broadcast: &CatalogBroadcast,
        batch: Option<&v1::Batch>,
        tally: &Tally,
    ) -> BroadcastProgress {
        let journey = journey_tally(broadcast, tally);
        let mut emails = MessageTally::default();
        for counts in journey.messages.values() {
            emails.merge(counts);
        }

        let reasons = batch.map_or(&broadcast.reasons, |batch| &batch.reasons);
        let with_reason = |wanted: SkipCode| -> u64 {
            reasons
                .iter()
                .filter(|one| {
                    skip_reason_from_proto(one.skip_code(), one.reason.as_str()).is(wanted)
                })
                .map(|one| one.count)
                .sum()
        };

        // After a restore, members of an earlier list may have entered.
        let listed = broadcast.listed.unwrap_or(0).max(journey.started);
        let to_enter = batch.and_then(|batch| batch.counts).map_or(0, |results| {
            let left_out = results.skipped + results.refused + results.cancelled;
            listed.saturating_sub(journey.started + left_out)
        });
        let created = journey.stages.get(SENDING_STAGE).map_or(0, |stage| stage.entered);
        let failed = emails.unretried_failure_count();
        let unsettled = created.saturating_sub(emails.sent + emails.skipped_count() + failed);
        let before_email = to_enter + journey.active();
        let waiting = match broadcast.ended_at {
            Some(_) => 0,
            None => before_email + unsettled,
        };

        BroadcastProgress {
            counts: v1::BroadcastCounts {
                entered: journey.started,
                waiting,
                sent: emails.sent,
                sent_untracked: emails.sent_untracked,
                skipped: listed.saturating_sub(waiting + emails.sent + failed),
                failed,
                opened: emails.opened,
                clicked: emails.clicked,
                unsubscribed: emails.opted_out,
                bounced_later: emails.bounced,
                complained: emails.complained,
                time_passed: with_reason(SkipCode::TimePassed),
            },
            before_email,
            was_late: emails.skipped_late + with_reason(SkipCode::TooLate) > 0,
        }
    }
}
