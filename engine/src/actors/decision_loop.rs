//! Runs the turns of all of a shard's customers in one task. A customer that waits, for an
//! execution's actor or for the disk, holds up nobody else.

use super::active_customers::{ActiveCustomers, ReadyTurn};
use super::customer::AwakeCustomer;
use super::node::FailureCounts;
use crate::bugs;
use crate::panics::panic_text;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use std::panic::AssertUnwindSafe;
use std::task::Poll;

/// Runs until it is dropped at the end of the leadership. About `keep` customers stay awake.
pub async fn run(shard: u16, customers: &ActiveCustomers, keep: usize, failures: &FailureCounts) {
    let mut ready = Vec::new();
    let mut running = FuturesUnordered::new();
    std::future::poll_fn(|cx| {
        customers.take_ready(&mut ready, cx.waker());
        let has_started = !ready.is_empty();
        running.extend(ready.drain(..).map(|turn| handle_catching_panics(turn, failures)));

        while let Poll::Ready(Some((customer, result))) = running.poll_next_unpin(cx) {
            if let Err(error) = &result {
                tracing::error!(
                    shard,
                    error,
                    "a request failed, so its customer restarts from the committed state"
                );
            }
            customers.end_turn(customer, result.is_err());
        }

        if has_started {
            bugs::panic_point("leadership");
            customers.passivate_excess(keep);
        }
        Poll::Pending
    })
    .await
}

async fn handle_catching_panics(
    mut turn: ReadyTurn,
    failures: &FailureCounts,
) -> (Box<AwakeCustomer>, Result<(), String>) {
    let _share = turn.request.responder.share.take();
    turn.request.start_step_span("decide");
    let handled = {
        // Pinning the future first saves each wrapper a copy of the whole future.
        let handling = std::pin::pin!(turn.customer.handle(turn.request));
        AssertUnwindSafe(handling).catch_unwind().await
    };

    let result = match handled {
        Ok(result) => result.map_err(|error| error.to_string()),
        Err(panic) => {
            failures.customer.record();
            Err(panic_text(panic.as_ref()))
        }
    };
    (turn.customer, result)
}
