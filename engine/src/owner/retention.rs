//! Finds evicted customers whose history has passed the retention period, and asks them to expire
//! it.

use crate::actors::active_customers::ActiveCustomers;
use crate::limits;
use crate::linking::route::Router;
use crate::request::{CustomerInput, CustomerKey, Responder};
use crate::shard::leader::context::ShardContext;
use crate::shard::replica::customer::{CustomerState, unpack};
use crate::shard::replica::retention::expired_customer;
use sojourn_journey::customers::customer::Run;
use sojourn_journey::data::time::Span;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The pause after every [`limits::MAX_CONCURRENT_EVICTIONS`] customers, which gives signals
/// priority.
const PAUSE_BETWEEN_PAGES: Duration = Duration::from_millis(250);
/// Customers are scanned ten times per retention period, and at least this often.
const MAX_SCAN_INTERVAL: Duration = Duration::from_secs(86_400);

/// Whether a record points to a customer who is still active. The record's history is then part of
/// that customer's, and must be kept.
async fn is_still_needed(context: &ShardContext, record: &CustomerState, retention: Span) -> bool {
    if record.pointer().is_none() {
        return false;
    }
    let Some(records) = context.remote.records() else {
        return false;
    };
    let until = Instant::now() + limits::DEFAULT_REQUEST_DEADLINE;
    let mut router = Router::new(&*records, &record.workspace, until);
    let Ok(end) = router.resolve(&record.customer.key).await else {
        return true;
    };
    let idle = context.env.clock.now().since(end.last_at);
    idle <= retention || end.customer.runs.iter().any(Run::is_active)
}

/// Scans the evicted customers repeatedly while this node owns the shard.
pub(super) async fn run(context: Arc<ShardContext>, customers: Arc<ActiveCustomers>) {
    let Some(retention) = context.retention else {
        return std::future::pending().await;
    };

    let mut from = 0;
    loop {
        tokio::time::sleep(PAUSE_BETWEEN_PAGES).await;
        let history = context.history.clone();
        let shard = context.shard;
        let read = context.env.executor.blocking(move || {
            history
                .evicted_buckets_from(shard, from, limits::MAX_CONCURRENT_EVICTIONS)
                .map_err(|e| e.to_string())
        });
        let found = read.await.flatten().unwrap_or_else(|error| {
            tracing::error!(shard, error, "customers cannot be read for their retention");
            Vec::new()
        });

        for (hash, packed) in &found {
            let bucket = unpack(packed).unwrap_or_default();
            if let Some(customer) = expired_customer(&context, &bucket)
                && !is_still_needed(&context, customer, retention).await
            {
                let who = CustomerKey::from_record(*hash, customer);
                // If this is refused, the next round retries it.
                let _ = customers.submit_internal(
                    who,
                    Arc::new(CustomerInput::Evict),
                    Responder::none(),
                );
            }
        }

        from = found.last().map_or(0, |(hash, _)| hash.wrapping_add(1));
        if from == 0 {
            tokio::time::sleep(
                MAX_SCAN_INTERVAL.min(Duration::from_micros(retention.0.unsigned_abs() / 10)),
            )
            .await;
        }
    }
}
