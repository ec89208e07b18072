//! Updates the audiences that test topics after the suppression list or a contact policy changes.
//!
//! A customer's own choice comes with a signal, which updates their record at once. An entry for an
//! address or a new default names no customer, so every record is checked. An entry that only blocks
//! an address, such as a bounce, starts a check only if an audience calls `subscriber`.

use super::{Shard, refresh};
use crate::actions::scheduler::turns;
use crate::audience;
use crate::catalog::subscriptions::SubscriptionInputs;
use crate::request::CustomerKey;
use crate::shard::leader::context::ShardContext;
use crate::shard::leader::proposer;
use sojourn_proto::stored::CatalogAt;
use std::time::Duration;
use tokio::time::Instant;

const BUCKETS_PER_PAGE: usize = 512;
/// The shortest pause between two checks.
const MIN_PAUSE_BETWEEN_SCANS: Duration = Duration::from_secs(1);
/// The pause after a check is this many times as long as the check took.
const PAUSE_TO_SCAN_TIME_RATIO: u32 = 10;

/// Forgets the last check when the leadership ends.
struct CheckGuard<'a>(&'a ShardContext);

impl Drop for CheckGuard<'_> {
    fn drop(&mut self) {
        *self.0.checked_subscriptions.lock() = None;
    }
}

fn has_topic_audiences(context: &ShardContext) -> bool {
    context.view().workspaces.values().any(|space| space.audiences.reads_topic_subscriptions())
}

pub(super) async fn run(shard: &Shard) {
    let mut catalog = shard.context.watch_catalog_position();
    let context = &shard.context;
    let _checking = CheckGuard(context);
    loop {
        while !has_topic_audiences(context) {
            *context.checked_subscriptions.lock() = None;
            // This cannot fail, because the context holds the sender.
            let _ = catalog.changed().await;
        }

        let started = Instant::now();
        let inputs = SubscriptionInputs::read(&context.view());
        if inputs.is_some() && !audience::are_subscriptions_checked(context) {
            *context.checked_subscriptions.lock() = None;
            match refresh_stale_subscriptions(shard).await {
                Ok(true) => *context.checked_subscriptions.lock() = inputs,
                Ok(false) => {}
                Err(error) => tracing::warn!(
                    shard = shard.number,
                    error,
                    "the check of subscriptions will be retried"
                ),
            }
        }
        tokio::time::sleep(
            MIN_PAUSE_BETWEEN_SCANS.max(started.elapsed() * PAUSE_TO_SCAN_TIME_RATIO),
        )
        .await;
    }
}

/// Updates the records whose subscriptions have changed, and returns whether none was missed.
async fn refresh_stale_subscriptions(shard: &Shard) -> Result<bool, String> {
    let context = &shard.context;
    // Wait until the decisions that read the earlier list have been applied, as they are once an
    // empty entry has followed them. They could otherwise change a record behind the scan.
    shard.customers.await_running_decisions().await;
    proposer::commit(&shard.group, CatalogAt::default()).await?;

    let mut is_complete = true;
    let mut next = Some(0);
    while let Some(from) = next {
        let reader = context.clone();
        let read = move || find_records_with_stale_subscriptions(&reader, from);
        let reading = async { context.env.executor.blocking(read).await };
        let (stale, after) =
            turns::run_in_turn(shard.runner.timer_turn_semaphore(), reading).await.flatten()?;

        for records in stale.chunks(turns::MAX_REFRESHES_PER_TURN) {
            is_complete &= refresh(shard, records.to_vec()).await;
        }
        is_complete &= context.view().live_catalog.current_state().is_some();
        next = after;
    }
    Ok(is_complete)
}

/// The stale records in one page, and the start of the next page. Blocks.
fn find_records_with_stale_subscriptions(
    context: &ShardContext,
    from: u64,
) -> Result<(Vec<CustomerKey>, Option<u64>), String> {
    let view = context.view();
    let mut stale = Vec::new();
    let next =
        audience::scan_all_customers(context, from, BUCKETS_PER_PAGE, &mut |hash, record| {
            let audiences = &view.workspace_or_empty(&record.workspace).audiences;
            if audiences.has_stale_subscriptions(&record.customer) {
                stale.push(CustomerKey::from_record(hash, record));
            }
            Ok(())
        });
    Ok((stale, next.map_err(|error| error.to_string())?))
}
