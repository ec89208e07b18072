//! Rewrites this node's files after its shards have purged the accounts' values that emails from
//! before feature level 13 left with members. Data from those levels needs this code.

use super::service::PrivacyService;
use super::{MIN_PURGE_DELAY, purge, purge_turn};
use sojourn_engine::clock;
use sojourn_engine::history::{HistoryError, Store};
use sojourn_engine::shard::replica::mentions::ErasedRecords;
use sojourn_journey::data::time::{Span, Time};
use std::collections::BTreeMap;

/// The first rewrite waits until the shards have purged nothing for this long. Waiting emails finish
/// one by one, so later rewrites are as far apart as those for erasures.
const QUIET_PERIOD: Span = Span::from_seconds(3);
const RETRY_DELAY: Span = Span::from_seconds(600);

/// The log index of the last purge, for each shard that has had one.
type LastPurges = BTreeMap<u16, u64>;

/// Decides when the files are rewritten.
#[derive(Default)]
pub(super) struct PurgedValuesScrub {
    /// The purges that are known to have left the files.
    scrubbed: LastPurges,
    /// The purges at the previous check, and when they last changed.
    seen: LastPurges,
    changed_at: Time,
    not_before: Time,
}

impl PurgedValuesScrub {
    /// Call this regularly, but never during another rewrite.
    pub(super) async fn run_if_due(&mut self, api: &PrivacyService) {
        let purges = last_purges(api);
        if purges == self.scrubbed {
            return;
        }

        let now = clock::wall();
        if purges != self.seen {
            self.seen = purges;
            self.changed_at = now;
        }
        if now < self.not_before.max(self.changed_at.plus(QUIET_PERIOD)) {
            return;
        }

        match scrub(api, &self.seen).await {
            Ok(has_rewritten) => {
                self.scrubbed = self.seen.clone();
                if has_rewritten {
                    self.not_before = now.plus(MIN_PURGE_DELAY);
                }
            }
            Err(why) => {
                tracing::warn!(why, "accounts' values are still in this node's files; retrying");
                self.not_before = now.plus(RETRY_DELAY);
            }
        }
    }
}

fn last_purges(api: &PrivacyService) -> LastPurges {
    let shards = api.shards.all();
    let purges = shards.iter().map(|shard| (shard.number, shard.context.state.lock().last_purge));
    purges.filter(|(_, index)| *index > 0).collect()
}

/// Rewrites the files unless that was done before a restart, and returns whether it did.
async fn scrub(api: &PrivacyService, purges: &LastPurges) -> Result<bool, String> {
    let wanted = purges.clone();
    let is_done = with_history(api, move |history| {
        wanted.into_iter().try_fold(true, |is_done, (shard, index)| {
            Ok(is_done && history.last_scrubbed_purge(shard)? >= index)
        })
    });
    if is_done.await? {
        return Ok(false);
    }

    let turn = purge_turn::take(api).await;
    let open = api.shards.all().iter().map(|shard| shard.number).collect();
    purge::rewrite_files(api, open, None, ErasedRecords::default()).await?;
    drop(turn);

    let done = purges.clone();
    let recorded = with_history(api, move |history| {
        done.into_iter().try_for_each(|(shard, index)| history.record_scrubbed_purge(shard, index))
    });
    recorded.await?;
    tracing::info!("purged accounts' values from this node's files");
    Ok(true)
}

async fn with_history<T: Send + 'static>(
    api: &PrivacyService,
    work: impl FnOnce(&Store) -> Result<T, HistoryError> + Send + 'static,
) -> Result<T, String> {
    let history = api.privacy.history.clone();
    let finished = tokio::task::spawn_blocking(move || work(&history)).await;
    finished.map_err(|error| error.to_string())?.map_err(|error| error.to_string())
}
