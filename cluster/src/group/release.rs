//! Purges a group's log on request, without keeping any of it for slow followers.

use super::{CHECKPOINT_REGISTRATION_TIMEOUT, Group};
use std::time::Duration;
use tokio::time::Instant;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

impl Group {
    /// Purges the log up to the entry `index`, which a completed checkpoint must cover, and waits
    /// until that is done.
    pub(crate) async fn release_log(&self, index: u64) -> Result<(), String> {
        let inner = &*self.inner;
        let until = Instant::now() + CHECKPOINT_REGISTRATION_TIMEOUT;
        let mut asked = false;
        while inner.log.purged().is_none_or(|purged| purged.index < index) {
            if Instant::now() >= until {
                return Err("its log is still being sent to another node".to_owned());
            }
            // openraft only purges entries that are covered by a snapshot it has registered.
            let snapshot = inner.raft.metrics().borrow().snapshot;
            let triggered = if snapshot.is_some_and(|snapshot| snapshot.index >= index) {
                inner.raft.trigger().purge_log(index).await
            } else if !std::mem::replace(&mut asked, true) {
                inner.raft.trigger().snapshot().await
            } else {
                Ok(())
            };
            triggered.map_err(|error| error.to_string())?;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }
}
