//! Starts the delivery of the notices that people's records owe to their accounts.

use super::Scheduler;
use super::examine::PAUSED_RECHECK_INTERVAL;
use super::linking::LinkJob;
use crate::accounts::notices;
use crate::record_id::RecordId;
use crate::request::CustomerKey;
use crate::shard::leader::context::ShardContext;
use crate::shard::replica::customer::{CustomerState, customer_of};
use crate::shard::replica::state::Lookup;
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::data::time::Time;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;

const NOTICE_LANES: usize = 32;
const MAX_PEOPLE_PER_LANE: usize = 2;
const NOTICE_RETRY_DELAY: Duration = Duration::from_millis(500);

/// Limits how many of a shard's people have notices in flight. An account's members share a lane,
/// because it decides one notice at a time. Importing a large team would otherwise delay the
/// account's own signals, and the notices to every other account.
pub(super) struct NoticeLanes([Arc<Semaphore>; NOTICE_LANES]);

impl NoticeLanes {
    pub(super) fn new() -> NoticeLanes {
        NoticeLanes(std::array::from_fn(|_| Arc::new(Semaphore::new(MAX_PEOPLE_PER_LANE))))
    }

    /// The lane of the first account to which a person owes a notice.
    fn for_person(&self, record: &CustomerState) -> Option<Arc<Semaphore>> {
        let account = record.customer.owed_memberships().next()?.account_key();
        let hash = RecordId::from_key(&record.workspace, &account).hash;
        Some(self.0[(hash % NOTICE_LANES as u64) as usize].clone())
    }
}

impl Scheduler {
    /// Starts one attempt at a record's owed notices, whose end triggers another examination.
    /// Returns when to examine the record again if the attempt cannot start.
    pub(super) fn examine_notices(
        &mut self,
        hash: u64,
        record: &CustomerState,
        now: Time,
    ) -> Option<Time> {
        let records = self.runner.records()?;
        let view = self.context.view();
        let workspace = view.workspace_or_empty(&record.workspace);
        if workspace.allowance.as_ref().is_some_and(|allowance| allowance.closed) {
            return Some(now.plus(PAUSED_RECHECK_INTERVAL));
        }

        let lane = self.notice_lanes.for_person(record)?;
        let job = (CustomerKey::from_record(hash, record), LinkJob::Notices);
        if !self.running_link_jobs.insert(job.clone()) {
            return None;
        }

        let context = self.context.clone();
        self.link_jobs.spawn(async move {
            let permit = lane.acquire().await;
            let is_delivered = match committed_person(&context, &job.0) {
                Some(person) => notices::deliver(&*records, &job.0, &person).await.is_ok(),
                None => false,
            };
            drop(permit);

            if !is_delivered {
                tokio::time::sleep(NOTICE_RETRY_DELAY).await;
            }
            job
        });
        None
    }
}

/// Reads the record again, because it may have changed or been erased while its job waited.
fn committed_person(context: &ShardContext, who: &CustomerKey) -> Option<Arc<Customer>> {
    let found = context.state.lock().lookup(who.hash);
    let Ok(Lookup::InMemory(bucket)) = found else { return None };
    customer_of(&bucket, &who.workspace, &who.key).map(|record| record.customer.clone())
}
