//! Keeps unfinished counts of members on the catalog's owner, because reading every customer can
//! take longer than a request.

use crate::limits;
use crate::lists::review::INCIDENT_CODE;
use futures::future::join_all;
use prost::Message;
use sojourn_engine::actions::gate::Refusal;
use sojourn_proto::stored::{BatchAnswer, CountMembers};
use sojourn_proto::v1::AudienceExclusion;
use sojourn_proto::v1::RecipientConsent;
use std::collections::HashMap;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// The unfinished counts, by [`key`], each with the time of its last request.
#[derive(Default)]
pub(crate) struct UnfinishedCounts(Mutex<HashMap<Vec<u8>, (Instant, ShardTotals)>>);

/// What each shard has counted so far, and where it continues.
type ShardTotals = Vec<BatchAnswer>;

/// Why a count has no result yet.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum UnfinishedReason {
    /// A shard has not computed the audience.
    Computing,
    /// A shard has more customers to read.
    Counting,
    /// A shard did not answer.
    Failed(String),
}

/// Counts members under a reason. Of the errors with one code, the first stands for all.
pub(super) fn add_exclusion_count(
    all: &mut Vec<AudienceExclusion>,
    code: &str,
    reason: &str,
    count: u64,
) {
    let mut of_code = all.iter_mut().filter(|one| one.code == code);
    let is_error = [Refusal::UNRENDERABLE, INCIDENT_CODE].contains(&code);
    match of_code.find(|one| one.reason == reason || is_error) {
        Some(known) => known.count += count,
        None => {
            all.push(AudienceExclusion { code: code.to_owned(), reason: reason.to_owned(), count })
        }
    }
}

/// The part of a request that stays the same when it is repeated.
fn request_key(wanted: &CountMembers) -> Vec<u8> {
    let mut wanted = wanted.clone();
    if let Some(broadcast) = &mut wanted.broadcast {
        broadcast.created_at = 0;
        broadcast.starts_at = 0;
        broadcast.progress_at = None;
    }
    wanted.encode_to_vec()
}

impl UnfinishedCounts {
    /// Starts or continues a count, and returns each shard's total once all are complete. `ask` has
    /// a shard count from a hash on. A sample is complete after one answer from each shard.
    pub(super) async fn advance<F: Future<Output = Result<BatchAnswer, String>>>(
        &self,
        wanted: &CountMembers,
        shards: u16,
        ask: impl Fn(u32, u64) -> F,
    ) -> Result<ShardTotals, UnfinishedReason> {
        let key = request_key(wanted);
        let mut totals = self.take(&key).await.unwrap_or_else(|| {
            let unread = BatchAnswer { next: Some(0), ..BatchAnswer::default() };
            vec![unread; shards.into()]
        });

        let mut open = Vec::new();
        let mut requests = Vec::new();
        for (total, shard) in totals.iter_mut().zip(0..) {
            if let Some(from) = total.next {
                requests.push(ask(shard, from));
                open.push(total);
            }
        }
        let answers = join_all(requests).await;

        let mut obstacle = None;
        for (total, answer) in open.into_iter().zip(answers) {
            match answer {
                Ok(part) if part.computing => {
                    obstacle = obstacle.or(Some(UnfinishedReason::Computing))
                }
                Ok(part) => {
                    total.total += part.total;
                    total.excluded.extend(part.excluded);
                    total.notes.extend(part.notes);
                    total.addresses.extend(part.addresses);
                    total.records.extend(part.records);
                    add_recipient_consent(&mut total.consent, part.consent);
                    total.next = part.next;
                }
                Err(why) => obstacle = Some(UnfinishedReason::Failed(why)),
            }
        }
        if wanted.sample {
            return obstacle.map_or(Ok(totals), Err);
        }
        if totals.iter().all(|total| total.next.is_none()) {
            return Ok(totals);
        }

        // A plain count reads no customers, so it is always made afresh.
        let is_scan = wanted.enrol.is_some() || wanted.broadcast.is_some();
        let mut all = self.0.lock().await;
        if is_scan
            && obstacle != Some(UnfinishedReason::Computing)
            && all.len() < limits::MAX_UNFINISHED_COUNTS
        {
            all.insert(key, (Instant::now(), totals));
        }
        Err(obstacle.unwrap_or(UnfinishedReason::Counting))
    }

    async fn take(&self, key: &[u8]) -> Option<ShardTotals> {
        let mut all = self.0.lock().await;
        all.retain(|_, (used, _)| used.elapsed() < limits::UNFINISHED_COUNT_LIFETIME);
        all.remove(key).map(|(_, totals)| totals)
    }
}

pub(super) fn add_recipient_consent(
    total: &mut Option<RecipientConsent>,
    more: Option<RecipientConsent>,
) {
    if let Some(more) = more {
        let total = total.get_or_insert_default();
        total.subscribed += more.subscribed;
        total.never_asked += more.never_asked;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use sojourn_proto::stored::CatalogBroadcast;

    /// Makes a request in which each shard reads one customer. Shard 0 has one, and shard 1 has
    /// three.
    async fn request(
        counts: &UnfinishedCounts,
        now: i64,
        is_down: bool,
    ) -> Result<Vec<u64>, UnfinishedReason> {
        let wanted = CountMembers {
            broadcast: Some(CatalogBroadcast {
                created_at: now,
                starts_at: now,
                ..Default::default()
            }),
            ..Default::default()
        };
        let ask = |shard: u32, from: u64| async move {
            let part = BatchAnswer {
                total: 1,
                next: Some(from + 1).filter(|next| shard == 1 && *next < 3),
                ..BatchAnswer::default()
            };
            (!is_down).then_some(part).ok_or_else(|| "down".to_owned())
        };
        let totals = counts.advance(&wanted, 2, ask).await?;
        Ok(totals.iter().map(|shard| shard.total).collect())
    }

    #[tokio::test]
    async fn repeating_a_request_resumes_an_unfinished_member_count() {
        let counts = UnfinishedCounts::default();
        assert_eq!(request(&counts, 1, false).await, Err(UnfinishedReason::Counting));
        let down = UnfinishedReason::Failed("down".to_owned());
        assert_eq!(request(&counts, 2, true).await, Err(down));
        assert_eq!(request(&counts, 3, false).await, Err(UnfinishedReason::Counting));
        assert_eq!(request(&counts, 4, false).await, Ok(vec![1, 3]));
        assert_eq!(request(&counts, 5, false).await, Err(UnfinishedReason::Counting));
    }
}
