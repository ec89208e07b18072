//! Finds the sign-ups that were not confirmed in time, and [removes](crate::erasure::unconfirmed)
//! them.

use super::Shard;
use super::audiences::submit_all;
use crate::actions::scheduler::turns;
use crate::audience;
use crate::erasure::unconfirmed::removal_request_if_due;
use crate::request::{CustomerInput, CustomerKey};
use crate::shard::leader::context::ShardContext;
use crate::shard::queries::read::ReadError;
use sojourn_journey::data::time::{Span, Time};
use std::collections::BTreeMap;
use std::time::Duration;

/// The interval between scans of the shard. An incomplete scan is retried sooner.
const SCAN_INTERVAL: Span = Span::from_seconds(86_400);
const RETRY_DELAY: Span = Span::from_seconds(600);
/// How often the clock is checked. One long sleep would miss a jump in the node's time.
const CLOCK_POLL_INTERVAL: Duration = Duration::from_secs(1);
const BUCKETS_PER_PAGE: usize = 128;

/// Each workspace's `days_to_confirm`.
type ConfirmationDaysByWorkspace = BTreeMap<String, BTreeMap<String, u32>>;
type RemovalRequests = Vec<(CustomerKey, CustomerInput)>;

/// Scans the shard daily while this node owns it, and at once when a form's period changes.
pub(super) async fn run(shard: &Shard) {
    let context = &shard.context;
    let mut catalog = context.watch_catalog_position();
    let mut scanned_with = ConfirmationDaysByWorkspace::new();
    let mut quiet = Time(0)..Time(0);
    loop {
        let periods = active_confirmation_periods(context);
        if periods.is_empty() {
            scanned_with.clear();
            // This cannot fail, because the context holds the sender.
            let _ = catalog.changed().await;
            continue;
        }

        if let Some(now) = context.env.clock.confirmed_now()
            && (periods != scanned_with || !quiet.contains(&now))
        {
            let is_complete = remove_expired_sign_ups(shard, now).await.unwrap_or_else(|error| {
                tracing::error!(shard = shard.number, error, "cannot search for old sign-ups");
                false
            });
            scanned_with = periods;
            quiet = now..now.plus(if is_complete { SCAN_INTERVAL } else { RETRY_DELAY });
        }
        tokio::time::sleep(CLOCK_POLL_INTERVAL).await;
    }
}

/// No period applies while a restored cluster waits for its lost signals to be sent again.
fn active_confirmation_periods(context: &ShardContext) -> ConfirmationDaysByWorkspace {
    let view = context.view();
    if view.suspended || view.sending.holds_timers() {
        return ConfirmationDaysByWorkspace::new();
    }
    view.workspaces
        .iter()
        .filter(|(_, space)| !space.days_to_confirm.is_empty())
        .map(|(name, space)| (name.clone(), space.days_to_confirm.clone()))
        .collect()
}

/// Scans every record once, and returns whether all due removals succeeded.
async fn remove_expired_sign_ups(shard: &Shard, now: Time) -> Result<bool, String> {
    let context = &shard.context;
    let mut next = Some(0);
    let mut is_complete = true;
    while let Some(from) = next {
        let reader = context.clone();
        let read = move || find_due_removals(&reader, from, now).map_err(|error| error.to_string());
        let read = async { context.env.executor.blocking(read).await };
        let (removals, after) =
            turns::run_in_turn(shard.runner.timer_turn_semaphore(), read).await.flatten()?;

        is_complete &= removals.is_empty() || submit_all(shard, removals).await;
        next = after;
    }
    Ok(is_complete)
}

/// The removals that are due in one page, and the start of the next page. Blocks.
fn find_due_removals(
    context: &ShardContext,
    from: u64,
    now: Time,
) -> Result<(RemovalRequests, Option<u64>), ReadError> {
    let periods = active_confirmation_periods(context);
    let mut removals = Vec::new();
    let next =
        audience::scan_all_customers(context, from, BUCKETS_PER_PAGE, &mut |hash, record| {
            let Some(days_to_confirm) = periods.get(&record.workspace) else {
                return Ok(());
            };
            match removal_request_if_due(context, record, days_to_confirm, now) {
                Ok(Some(request)) => {
                    let input = CustomerInput::Erase(Box::new(request));
                    removals.push((CustomerKey::from_record(hash, record), input));
                }
                Ok(None) => {}
                // Damaged history must not hold up the other records.
                Err(error) => {
                    tracing::error!(shard = context.shard, %error, "cannot read a sign-up")
                }
            }
            Ok(())
        })?;
    Ok((removals, next))
}
