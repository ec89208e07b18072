//! Reads a customer's [earlier signals](crate::past), either for its own decisions or on behalf of
//! the customer that it was merged into.

use super::state::PendingState;
use crate::linking::Answer;
use crate::past::{Reading, page};
use crate::request::Reply;
use crate::shard::queries::read::ReadError;
use crate::shard::replica::customer::CustomerState;
use sojourn_journey::customers::activity::{ActiveTimes, Activity, Collector, Times, Watchers};
use sojourn_journey::customers::audience::{Audiences, Fill};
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

/// Reads the signals of one record, and of the records that were merged into it.
pub(super) struct PastReader<'a> {
    state: &'a PendingState,
}

impl<'a> PastReader<'a> {
    pub(super) fn new(state: &'a PendingState) -> Self {
        PastReader { state }
    }

    /// Computes new audience measures from the customer's history. If a shard is unavailable and
    /// the input cannot wait, the result is partial.
    pub(super) async fn fill(&self, audiences: &Audiences, can_wait: bool) -> Result<Fill, Reply> {
        let record = self.state.traced_record()?;
        let reading = Reading::for_audiences(&self.state.context, audiences, &record);
        let mut reading = self.read_own(reading, &record).await?;
        match reading.read_others(&self.state.context, &self.state.me.workspace).await {
            Err(error) if can_wait => Err(unread(error)),
            _ => Ok(reading.into_fill(&self.state.context, &record)),
        }
    }

    /// Summarises the customer's signals for `watchers`.
    pub(super) async fn summary(&self, watchers: &Arc<Watchers>) -> Result<Activity, Reply> {
        let record = self.state.traced_record()?;
        let reading = Reading::for_activity(&self.state.context, watchers, &record.customer);
        Ok(self.read_all(reading, &record).await?.collector.activity)
    }

    pub(super) async fn times(&self, times: Times) -> Result<ActiveTimes, Reply> {
        let record = self.state.traced_record()?;
        let reading = Reading::new(&self.state.context, times, &record.customer, false);
        Ok(self.read_all(reading, &record).await?.collector.found)
    }

    /// Returns a page of this record's signals to the customer that it was merged into.
    pub(super) async fn read_page(&self, request: stored::PastRequest) -> Result<Answer, Reply> {
        if self.state.living().is_none() {
            return Ok(Answer::Past(stored::PastPage::default()));
        }
        let record = self.state.traced_record()?;
        self.state
            .read(move |shard, hash| page::read(shard, hash, &record, &request))
            .await
            .map(Answer::Past)
    }

    /// Feeds `fill` the signals of `record` and of every record that was merged into it.
    pub(super) async fn refill(&self, fill: Fill, record: &CustomerState) -> Result<Fill, Reply> {
        let reading = Reading::for_fill(&self.state.context, fill, record);
        Ok(self.read_all(reading, record).await?.into_fill(&self.state.context, record))
    }

    pub(super) async fn read_all<C: Collector + Send + 'static>(
        &self,
        reading: Reading<C>,
        record: &CustomerState,
    ) -> Result<Reading<C>, Reply> {
        let mut reading = self.read_own(reading, record).await?;
        let read = reading.read_others(&self.state.context, &self.state.me.workspace).await;
        read.map(|()| reading).map_err(unread)
    }

    async fn read_own<C: Collector + Send + 'static>(
        &self,
        mut reading: Reading<C>,
        record: &CustomerState,
    ) -> Result<Reading<C>, Reply> {
        if reading.read_trace(&self.state.context, record).map_err(unread)? {
            return Ok(reading);
        }
        let record = record.clone();
        self.state
            .read(move |shard, hash| reading.read_own(shard, hash, &record).map(|()| reading))
            .await
    }
}
