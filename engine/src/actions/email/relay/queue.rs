//! Queues an email at its relay, and moves it if the settings give it another relay meanwhile.

use super::Relay;
use crate::actions::endpoint_limiter::AttemptPermit;
use crate::actions::priority::Priority;
use std::sync::Arc;
use std::time::Duration;

/// How often the email at the front of a queue checks whether the settings have changed.
const SETTINGS_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Waits until the rate, the connections and the circuit breaker of an email's relay allow another
/// message. `key` is the same for every attempt at one email. Returns `None` if there is no relay.
pub(in crate::actions::email) async fn wait_for_send_permit(
    current_relay: impl Fn() -> Option<Arc<Relay>>,
    key: &str,
    priority: Priority,
) -> Option<(Arc<Relay>, AttemptPermit)> {
    loop {
        let queue = current_relay()?.limiter();
        let relay_of_queue = || current_relay().filter(|relay| Arc::ptr_eq(&relay.limiter, &queue));
        let limits = || {
            let relay = relay_of_queue()?;
            relay.update_concurrency();
            Some(relay.limits.clone())
        };
        let next_check = || tokio::time::sleep(SETTINGS_CHECK_INTERVAL);

        let turn = queue.enqueue(priority).acquire_permit(limits, next_check).await;
        if let Some((relay, mut turn)) = relay_of_queue().zip(turn) {
            turn.set_action_id(xxhash_rust::xxh3::xxh3_64(key.as_bytes()));
            return Some((relay, turn));
        }
    }
}
