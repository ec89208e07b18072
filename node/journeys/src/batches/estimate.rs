//! Estimates a review from the first candidates of each shard. Their order is that of a hash, so
//! they are a random sample.

use super::{BatchesService, reach};
use crate::walk::first_hash_of_shard;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::{BatchAnswer, CountMembers};
use sojourn_proto::v1;
use tonic::Status;

/// A sample with fewer members is too small to extrapolate from.
const MIN_SAMPLED_MEMBERS: u64 = 20;

/// Returns the exact count if every customer was examined, and otherwise an estimate if the sample
/// allows one. Only a request for a `sample` leaves customers out.
pub(crate) async fn count_or_estimate_reach(
    api: &BatchesService,
    call: &CallContext,
    wanted: CountMembers,
) -> Result<(Option<v1::AudienceReach>, Option<v1::ReachEstimate>), Status> {
    let answers = reach::gather_shard_counts(api, &wanted, call.time_left()).await?;
    if answers.iter().any(|answer| answer.next.is_some()) {
        return Ok((None, extrapolate_reach(&answers)));
    }
    Ok((Some(reach::combine_shard_counts(answers, &wanted).await?), None))
}

/// `answers` has one entry for each shard, in order.
fn extrapolate_reach(answers: &[BatchAnswer]) -> Option<v1::ReachEstimate> {
    let shards = answers.len() as u16;
    let mut sampled = 0.0;
    let mut members = 0_u64;
    let mut excluded = 0_u64;
    for (answer, shard) in answers.iter().zip(0..) {
        sampled += match answer.next {
            Some(next) => {
                next.saturating_sub(first_hash_of_shard(shard, shards)) as f64 / u64::MAX as f64
            }
            None => 1.0 / f64::from(shards),
        };
        members += answer.total;
        excluded += answer.excluded.iter().map(|reason| reason.count).sum::<u64>();
    }

    let scale_up =
        |count: u64| round_to_two_significant_digits((count as f64 / sampled).round() as u64);
    (members >= MIN_SAMPLED_MEMBERS).then(|| v1::ReachEstimate {
        members: scale_up(members),
        reached: scale_up(members.saturating_sub(excluded)),
        sampled,
    })
}

fn round_to_two_significant_digits(number: u64) -> u64 {
    let unit = 10_u64.pow(number.max(10).ilog10() - 1);
    number.saturating_add(unit / 2) / unit * unit
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shard_answer(total: u64, excluded: u64, next: Option<u64>) -> BatchAnswer {
        let excluded = vec![v1::AudienceExclusion { count: excluded, ..Default::default() }];
        BatchAnswer { total, excluded, next, ..Default::default() }
    }

    #[test]
    fn a_member_estimate_extrapolates_to_partly_read_and_unread_shards() {
        let estimate = extrapolate_reach(&[
            shard_answer(1_003, 100, None),
            shard_answer(500, 50, Some(3 << 61)),
            shard_answer(500, 50, Some(5 << 61)),
            shard_answer(0, 0, Some(0)),
        ]);
        assert_eq!(
            estimate,
            Some(v1::ReachEstimate { members: 4_000, reached: 3_600, sampled: 0.5 })
        );
    }

    #[test]
    fn a_sample_with_few_members_gives_no_estimate() {
        assert_eq!(extrapolate_reach(&[shard_answer(19, 0, Some(1 << 58))]), None);
    }
}
