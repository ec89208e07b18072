//! Drives unfinished merges and unlinks. A record that is frozen for a merge *offers* its state to
//! the surviving record, and an unlink sends a *detach* request. Also forwards the results of
//! attempts whose execution a merge has moved.

use super::Scheduler;
use crate::actions::contact;
use crate::actions::work_board::WorkItem;
use crate::convert::linking::merge_to_proto;
use crate::linking::owed;
use crate::past;
use crate::request::{CustomerKey, ExecutionKey};
use crate::shard::leader::context::ShardContext;
use crate::shard::replica::customer::{CustomerState, pack_for_merge};
use crate::shard::replica::link_record::RecordState;
use crate::shard::replica::state::AppliedDecision;
use sojourn_journey::data::time::Time;
use sojourn_journey::language::action_kind::Destination;
use sojourn_proto::stored;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The delay before preparing a merge again if the record's history could not be read.
const READ_RETRY_DELAY: Duration = Duration::from_secs(1);
/// How long a router has to complete a merge that it started, before the shard's owner starts
/// driving the merge too.
const CLAIM_GRACE: Duration = Duration::from_secs(2);

/// Identifies one of the scheduler's background tasks for a record.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum LinkJob {
    /// Sends a frozen record's state to the record that it is merging into.
    Offer,
    /// Asks the other record to undo this merge.
    Detach(Option<stored::MergeId>),
    /// Forwards this action's result to the record that now has its execution.
    Result(ExecutionKey, u64),
    /// Waits before this action's result is submitted again.
    Resubmit(ExecutionKey, u64),
    /// Delivers the notices that the record owes to its accounts.
    Notices,
}

impl Scheduler {
    /// Reschedules a customer after an applied decision. If a router has just frozen the record for
    /// a merge, the router gets [`CLAIM_GRACE`] to complete it first. A new owner grants no such
    /// grace period.
    pub(super) fn on_decision_applied(&mut self, decision: AppliedDecision) {
        if decision.is_claim {
            let until = Instant::now() + CLAIM_GRACE;
            self.claims.push_back((until, decision.hash));
        } else {
            self.on_state_change(decision.hash, decision.due);
        }
    }

    /// Takes over the merges that routers have started but not completed in time. Returns the time
    /// until the next check.
    pub(super) fn take_over_expired_claims(&mut self) -> Duration {
        while let Some(&(until, hash)) = self.claims.front() {
            let left = until.saturating_duration_since(Instant::now());
            if !left.is_zero() {
                return left;
            }
            self.claims.pop_front();
            self.reschedule(hash);
        }
        Duration::MAX
    }

    /// Starts the requests for a record's unfinished merge and unlinks. If the record is frozen for
    /// a merge, its tasks and leased calls are added to `work`, so that they stay on the work
    /// board.
    pub(super) fn examine_links(
        &mut self,
        hash: u64,
        record: &CustomerState,
        now: Time,
        work: &mut Vec<WorkItem>,
    ) {
        let Some(records) = self.runner.records() else {
            return;
        };

        let who = CustomerKey::from_record(hash, record);
        for detach in &record.linking.detaches {
            let job = (who.clone(), LinkJob::Detach(detach.merge.clone()));
            if self.running_link_jobs.insert(job.clone()) {
                let records = records.clone();
                let detach = detach.clone();
                self.link_jobs.spawn(async move {
                    owed::complete_unlink(&*records, &job.0, detach).await;
                    job
                });
            }
        }

        let RecordState::Frozen(freeze) = &record.linking.state else {
            return;
        };
        let in_flight = self.attempts_in_flight(&who, record, now, work);
        let job = (who, LinkJob::Offer);
        if !self.running_link_jobs.insert(job.clone()) {
            return;
        }

        let mut offer = stored::Offer {
            merge: Some(merge_to_proto(&record.customer.key, record.linking.revision)),
            freeze: Some((**freeze).clone()),
            packed: Default::default(),
            sent: Vec::new(),
            in_flight,
        };

        let context = self.context.clone();
        let record = Arc::new(record.clone());
        self.link_jobs.spawn(async move {
            let waiting = context.merges.track_pending(&job.0);
            while let Err(error) =
                add_state_to_merge_offer(&context, &job.0, &record, &mut offer).await
            {
                tracing::error!(error, "cannot prepare a merge");
                tokio::time::sleep(READ_RETRY_DELAY).await;
            }
            owed::offer_frozen_record(&*records, &job.0, offer).await;
            drop(waiting);
            job
        });
    }

    /// The attempts that a merging record has started but has no result for yet. The surviving
    /// record must wait for these results instead of repeating the attempts.
    fn attempts_in_flight(
        &self,
        who: &CustomerKey,
        record: &CustomerState,
        now: Time,
        work: &mut Vec<WorkItem>,
    ) -> Vec<stored::AttemptInFlight> {
        let mut in_flight = Vec::new();
        for execution in &record.executions {
            for owed in &execution.owed {
                let item = WorkItem::new(who.clone(), execution, owed);
                let is_taken = owed.action.kind.is_done_externally() && self.board.is_leased(&item);
                let action = (who.clone(), ExecutionKey::from_execution(execution), owed.number);
                let is_due = owed.next.is_none_or(|next| next <= now);

                if (is_taken && owed.action.kind.has_destination(Destination::Worker))
                    || (is_due && self.attempting.contains(&action))
                {
                    in_flight.push(stored::AttemptInFlight {
                        execution: item.execution().to_string(),
                        action: owed.number,
                    });
                }
                if is_taken {
                    work.push(item);
                }
            }
        }
        in_flight
    }

    /// Delivers the result of an attempt once the merge has finished. The action counts as being
    /// attempted until then.
    pub(super) fn forward_result_after_merge(
        &mut self,
        (who, key): (CustomerKey, ExecutionKey),
        result: stored::ForwardedResult,
    ) {
        self.free_slot(&(who.clone(), key.clone(), result.action));
        let job = (who, LinkJob::Result(key, result.action));
        let records = self.runner.records();
        self.link_jobs.spawn(async move {
            if let Some(records) = records {
                owed::forward_attempt_result(&*records, &job.0, result).await;
            }
            job
        });
    }

    /// Cleans up after a background task, and reschedules its record.
    pub(super) fn on_link_job_finished(&mut self, job: (CustomerKey, LinkJob)) {
        self.running_link_jobs.remove(&job);
        let (who, job) = job;
        let hash = who.hash;
        match job {
            LinkJob::Result(key, number) => self.finish_action_attempt(&(who, key, number)),
            LinkJob::Resubmit(key, number) => return self.resubmit((who, key, number)),
            LinkJob::Offer | LinkJob::Detach(_) | LinkJob::Notices => {}
        }
        self.reschedule(hash);
    }
}

/// Adds a frozen record's state to its merge offer. History does not move in a merge, so the offer
/// also lists the signal types and sent messages found in it.
async fn add_state_to_merge_offer(
    context: &Arc<ShardContext>,
    who: &CustomerKey,
    record: &Arc<CustomerState>,
    offer: &mut stored::Offer,
) -> Result<(), String> {
    let mut customer = record.customer.clone();
    if !record.recent.is_empty() || record.expired.is_some() {
        let shard = context.clone();
        let hash = who.hash;
        let record = record.clone();
        let read = move || past::activity_by_type(&shard, hash, &record).map_err(|e| e.to_string());
        let types = context.env.executor.blocking(read).await.flatten()?;
        Arc::make_mut(&mut customer).activity.merge(&types);
    }
    if customer.highest_run() > 0 || !record.linking.adopted.is_empty() {
        offer.sent = contact::sent_messages_for_merge(context, who).await?;
    }
    offer.packed = pack_for_merge(customer, record.executions.clone(), record.last_at);
    Ok(())
}
