//! Reads a customer's [earlier signals](crate::past), either for its own decisions or on behalf of
//! the customer that it was merged into.

use super::history_cache::further_back;
use super::state::PendingState;
use crate::past::recent_decisions::RecentDecisions;
use crate::past::{PastSignalScan, page, recall};
use crate::request::Reply;
use crate::request::linking::Answer;
use crate::shard::queries::read::ReadError;
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::activity::{
    ActiveTimes, ActiveTimesCollector, Activity, ActivityWatchers, HistoryCollector,
};
use sojourn_journey::customers::audience::{Audiences, TallyBackfill};
use sojourn_journey::customers::customer::Customer;
use sojourn_journey::executions::catch_up::RecalledHistory;
use sojourn_proto::stored;
use std::sync::Arc;
use std::time::Duration;

/// The reply to an input whose history could not be read. A failure on another shard can be
/// retried.
pub(super) fn read_error_reply(error: ReadError) -> Reply {
    match error {
        ReadError::Elsewhere => {
            Reply::Overloaded { cause: "history", retry_after: Duration::from_millis(200) }
        }
        error => Reply::internal(error),
    }
}

/// Reads the signals of one record, and of the records that were merged into it.
pub(super) struct PastSignalReader<'a> {
    state: &'a PendingState,
}

impl<'a> PastSignalReader<'a> {
    pub(super) fn new(state: &'a PendingState) -> Self {
        PastSignalReader { state }
    }

    /// Computes new audience measures from the customer's history. If a shard is unavailable and
    /// the input cannot wait, the result is partial.
    pub(super) async fn read_audience_measures(
        &self,
        audiences: &Audiences,
        can_wait: bool,
    ) -> Result<TallyBackfill, Reply> {
        let record = self.state.record_with_trace()?;
        let reading = PastSignalScan::for_audiences(&self.state.context, audiences, &record);
        let mut reading = self.read_own_history(reading, &record).await?;
        match reading
            .read_other_records(&self.state.context, &self.state.customer_key.workspace)
            .await
        {
            Err(error) if can_wait => Err(read_error_reply(error)),
            _ => Ok(reading.into_backfill(&self.state.context, &record)),
        }
    }

    /// Summarises the customer's signals for `watchers`.
    pub(super) async fn read_activity(
        &self,
        watchers: &Arc<ActivityWatchers>,
    ) -> Result<Activity, Reply> {
        let record = self.state.record_with_trace()?;
        let reading = PastSignalScan::for_activity(watchers, &record.customer);
        Ok(self.read_all(reading, &record).await?.collector.activity)
    }

    pub(super) async fn read_active_times(
        &self,
        times: ActiveTimesCollector,
    ) -> Result<ActiveTimes, Reply> {
        let record = self.state.record_with_trace()?;
        let reading = PastSignalScan::new(times, &record.customer, false);
        Ok(self.read_all(reading, &record).await?.collector.found)
    }

    /// Fills `history` for an execution that may have to catch up. Returns `None` if the customer
    /// has no signal that it needs.
    pub(super) async fn read_catch_up_history(
        self,
        mut history: Box<RecalledHistory>,
    ) -> Result<Option<Box<RecalledHistory>>, Reply> {
        let state = self.state;
        let window_start = history.window.decided_after;
        let cached = state.cache.lock().decisions.take();
        let keep_after = match cached {
            Some(recent) if recent.decided_after <= window_start => {
                return self.fill_from_cache(history, recent).await;
            }
            Some(_) => further_back(window_start, state.next_decision_time()),
            None => window_start,
        };

        state.await_decision(state.last_decision()).await;
        let record = state.record_with_trace()?;
        if !recall::may_have_needed_signal(&state.context, &record, &history) {
            return Ok(None);
        }

        self.add_merged_history(&record.customer, &mut history).await?;
        let reading = state.read_blocking(move |shard, hash| {
            recall::add_history_from_own_record(shard, hash, &record, keep_after, &mut history)
                .map(|recent| (history, recent))
        });
        let (history, recent) = reading.await?;
        state.cache.lock().decisions = recent;
        Ok(Some(history))
    }

    /// Like [`Self::read_catch_up_history`], if `recent` has all of the record's own decisions in the
    /// window.
    async fn fill_from_cache(
        &self,
        mut history: Box<RecalledHistory>,
        mut recent: Box<RecentDecisions>,
    ) -> Result<Option<Box<RecalledHistory>>, Reply> {
        let state = self.state;
        let Some(customer) = state.unerased_record().map(|record| &record.customer) else {
            return Ok(None);
        };
        if !recent.has_needed_signal(&history)
            && !recall::may_be_in_merged_record(customer, &history)
        {
            state.cache.lock().decisions = Some(recent);
            return Ok(None);
        }

        self.add_merged_history(customer, &mut history).await?;
        // This may parse many signals, which must not hold up the shard's other customers.
        let filling = state.read_blocking(move |_, _| {
            recent.add_to(&mut history)?;
            Ok((history, recent))
        });
        let (history, recent) = filling.await?;
        state.cache.lock().decisions = Some(recent);
        Ok(Some(history))
    }

    async fn add_merged_history(
        &self,
        customer: &Customer,
        history: &mut RecalledHistory,
    ) -> Result<(), Reply> {
        let PendingState { context, customer_key, .. } = self.state;
        recall::add_history_from_merged_records(context, &customer_key.workspace, customer, history)
            .await
            .map_err(read_error_reply)
    }

    /// Returns a page of this record's signals to the customer that it was merged into.
    pub(super) async fn read_page(&self, request: stored::PastRequest) -> Result<Answer, Reply> {
        if self.state.unerased_record().is_none() {
            return Ok(Answer::Past(stored::PastPage::default()));
        }
        let record = self.state.record_with_trace()?;
        self.state
            .read_blocking(move |shard, hash| page::read(shard, hash, &record, &request))
            .await
            .map(Answer::Past)
    }

    /// Feeds `fill` the signals of `record` and of every record that was merged into it.
    pub(super) async fn feed_backfill(
        &self,
        fill: TallyBackfill,
        record: &CustomerState,
    ) -> Result<TallyBackfill, Reply> {
        let reading = PastSignalScan::for_backfill(&self.state.context, fill, record);
        Ok(self.read_all(reading, record).await?.into_backfill(&self.state.context, record))
    }

    pub(super) async fn read_all<C: HistoryCollector + Send + 'static>(
        &self,
        reading: PastSignalScan<C>,
        record: &CustomerState,
    ) -> Result<PastSignalScan<C>, Reply> {
        let mut reading = self.read_own_history(reading, record).await?;
        let read = reading
            .read_other_records(&self.state.context, &self.state.customer_key.workspace)
            .await;
        read.map(|()| reading).map_err(read_error_reply)
    }

    async fn read_own_history<C: HistoryCollector + Send + 'static>(
        &self,
        mut reading: PastSignalScan<C>,
        record: &CustomerState,
    ) -> Result<PastSignalScan<C>, Reply> {
        if reading.read_trace(&self.state.context, record).map_err(read_error_reply)? {
            return Ok(reading);
        }
        let record = record.clone();
        self.state
            .read_blocking(move |shard, hash| {
                reading.read_local_record(shard, hash, &record).map(|()| reading)
            })
            .await
    }
}
