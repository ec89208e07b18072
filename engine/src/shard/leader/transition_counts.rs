//! Replaces every replica's per-transition counts from before level 8 with the owner's, so that
//! they agree. `journey/src/reports/tally/agreed.rs` explains why they can differ.

use crate::convert::tally::tally_to_proto;
use crate::shard::leader::context::ShardContext;
use crate::shard::leader::proposer;
use sojourn_cluster::Group;
use sojourn_proto::stored;
use std::time::Duration;

/// How long to wait before proposing the counts, and before repeating a failed proposal.
const SETTLE_DELAY: Duration = Duration::from_secs(1);

/// Proposes the owner's counts and then waits forever, until the end of the leadership cancels it.
pub(crate) async fn run(context: &ShardContext, group: &Group) {
    let unsettled = || context.state.lock().counters.next_unreconciled_version();
    while unsettled().is_some() {
        tokio::time::sleep(SETTLE_DELAY).await;
        while let Some(counts) = unsettled() {
            let entry = stored::CatalogAt {
                settle_ways: tally_to_proto(&counts),
                ..stored::CatalogAt::default()
            };
            if proposer::commit(group, entry).await.is_err() {
                break;
            }
        }
    }
    std::future::pending().await
}
