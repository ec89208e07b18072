//! Reads a customer's [earlier signals](crate::past), either for its own decisions or on behalf of
//! the customer that it was merged into.

use super::AwakeCustomer;
use crate::convert::linking::{packed_from, packed_to};
use crate::linking::Answer;
use crate::past::{Reading, page};
use crate::request::Reply;
use crate::shard::customer::{CustomerState, customer_of};
use crate::shard::read::ReadError;
use sojourn_journey::customers::activity::{ActiveTimes, Activity, Collector, Times, Watchers};
use sojourn_journey::customers::audience::{Audiences, Fill};
use sojourn_journey::feature::Feature;
use sojourn_proto::stored;
use std::sync::Arc;
use std::time::Duration;

/// The reply to an input whose history could not be read. A failure on another shard can be
/// retried.
pub(super) fn unread(error: ReadError) -> Reply {
    match error {
        ReadError::Elsewhere => {
            Reply::Overloaded { cause: "history", retry_after: Duration::from_millis(200) }
        }
        error => Reply::internal(error),
    }
}

impl AwakeCustomer {
    /// Computes new audience measures from the customer's history. If a shard is unavailable and
    /// the input cannot wait, the result is partial.
    pub(super) async fn fill(&self, audiences: &Audiences, can_wait: bool) -> Result<Fill, Reply> {
        let record = self.traced_record()?;
        let reading = Reading::for_audiences(&self.context, audiences, &record);
        let mut reading = self.read_own(reading, &record).await?;
        match reading.read_others(&self.context, &self.me.workspace).await {
            Err(error) if can_wait => Err(unread(error)),
            _ => Ok(reading.into_fill(&self.context, &record)),
        }
    }

    /// Summarises the customer's signals for `watchers`.
    pub(super) async fn summary(&self, watchers: &Arc<Watchers>) -> Result<Activity, Reply> {
        let record = self.traced_record()?;
        let reading = Reading::for_activity(&self.context, watchers, &record.customer);
        Ok(self.read_all(reading, &record).await?.collector.activity)
    }

    pub(super) async fn times(&self, times: Times) -> Result<ActiveTimes, Reply> {
        let record = self.traced_record()?;
        let reading = Reading::new(&self.context, times, &record.customer, false);
        Ok(self.read_all(reading, &record).await?.collector.found)
    }

    /// Returns a page of this record's signals to the customer that it was merged into.
    pub(super) async fn past(&self, request: stored::PastRequest) -> Result<Answer, Reply> {
        if self.living().is_none() {
            return Ok(Answer::Past(stored::PastPage::default()));
        }
        let record = self.traced_record()?;
        self.read(move |shard, hash| page::read(shard, hash, &record, &request))
            .await
            .map(Answer::Past)
    }

    /// Updates the activity summaries of both records in a merge, and the audiences of the offered
    /// record.
    pub(super) async fn prepare_merge(
        &self,
        ours: &mut CustomerState,
        offer: &mut stored::Offer,
    ) -> Result<(), Reply> {
        let into = offer.freeze.as_ref().and_then(|freeze| freeze.into.as_ref());
        // Read no history for an offer that will be refused. Two records offered to each other
        // would otherwise deadlock, each waiting for the other's signals.
        if into.is_none_or(|into| into.revision != ours.linking.revision)
            || self.elsewhere().is_some()
        {
            return Ok(());
        }
        let context = &*self.context;
        let view = self.context.view();
        let workspace = view.workspace_or_empty(&self.me.workspace);
        let watchers = &workspace.watchers;
        let audiences = &workspace.audiences;
        if !watchers.is_current(&ours.customer.activity) {
            let found = self.summary(watchers).await?;
            Arc::make_mut(&mut ours.customer).activity.merge(&found);
        }
        if offer.packed.is_empty() || !context.has(Feature::WholeHistory) {
            return Ok(());
        }
        let mut theirs = packed_from(&offer.packed).map_err(Reply::internal)?;
        let before = theirs.customer.clone();
        if before.activity.signals.is_empty() || before.audiences.record().position > view.position
        {
            return Ok(());
        }
        if !watchers.is_current(&before.activity) {
            let mut reading = Reading::for_activity(context, watchers, &before);
            reading.include(before.key.clone());
            reading.read_others(context, &self.me.workspace).await.map_err(unread)?;
            Arc::make_mut(&mut theirs.customer).activity.merge(&reading.collector.activity);
        }
        if !audiences.is_empty() && !audiences.is_current(&before) {
            let mut reading = Reading::for_audiences(context, audiences, &theirs);
            reading.include(before.key.clone());
            reading.read_others(context, &self.me.workspace).await.map_err(unread)?;
            let fill = reading.into_fill(context, &theirs);
            audiences.catch_up(Arc::make_mut(&mut theirs.customer), fill, self.now());
        }
        if !Arc::ptr_eq(&before, &theirs.customer) {
            offer.packed = packed_to(theirs.customer, theirs.executions, theirs.last_at);
        }
        Ok(())
    }

    /// Feeds `fill` the signals of `record` and of every record that was merged into it.
    pub(super) async fn refill(&self, fill: Fill, record: &CustomerState) -> Result<Fill, Reply> {
        let reading = Reading::for_fill(&self.context, fill, record);
        Ok(self.read_all(reading, record).await?.into_fill(&self.context, record))
    }

    pub(super) async fn read_all<C: Collector + Send + 'static>(
        &self,
        reading: Reading<C>,
        record: &CustomerState,
    ) -> Result<Reading<C>, Reply> {
        let mut reading = self.read_own(reading, record).await?;
        let read = reading.read_others(&self.context, &self.me.workspace).await;
        read.map(|()| reading).map_err(unread)
    }

    async fn read_own<C: Collector + Send + 'static>(
        &self,
        mut reading: Reading<C>,
        record: &CustomerState,
    ) -> Result<Reading<C>, Reply> {
        if reading.read_trace(&self.context, record).map_err(unread)? {
            return Ok(reading);
        }
        let record = record.clone();
        self.read(move |shard, hash| reading.read_own(shard, hash, &record).map(|()| reading)).await
    }

    /// The pending record, with `trace` and `first_index` copied from the committed one. Those
    /// fields change only when decisions are applied, so the caller must first wait for pending
    /// decisions.
    pub(super) fn traced_record(&self) -> Result<CustomerState, Reply> {
        let mut record = self.record();
        let bucket = self.committed().map_err(Reply::internal)?;
        if let Some(committed) = customer_of(&bucket, &self.me.workspace, &self.me.key) {
            record.trace = committed.trace.clone();
            record.first_index = committed.first_index;
        }
        Ok(record)
    }
}
