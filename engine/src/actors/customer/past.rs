//! Reads a customer's [earlier signals](crate::past), either for its own decisions or on behalf of
//! the customer that it was merged into.

use super::state::PendingState;
use crate::past::{PastSignalScan, page, recall};
use crate::request::Reply;
use crate::request::linking::Answer;
use crate::shard::queries::read::ReadError;
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::activity::{
    ActiveTimes, ActiveTimesCollector, Activity, ActivityWatchers, HistoryCollector,
};
use sojourn_journey::customers::audience::{Audiences, TallyBackfill};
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
        state.await_decision(state.last_decision()).await;
        let record = state.record_with_trace()?;
        if !recall::may_have_needed_signal(&state.context, &record, &history) {
            return Ok(None);
        }

        recall::add_history_from_merged_records(
            &state.context,
            &record.workspace,
            &record.customer,
            &mut history,
        )
        .await
        .map_err(read_error_reply)?;
        state
            .read_blocking(move |shard, hash| {
                recall::add_history_from_own_record(shard, hash, &record, &mut history)
                    .map(|()| Some(history))
            })
            .await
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
