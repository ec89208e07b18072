//! The node's clock, as a customer's decisions use it.

use crate::clock::Clock;
use sojourn_journey::customers::turn::future_consent::NodeClock;
use sojourn_journey::data::time::Time;
use std::time::Duration;

/// How often a waiting decision checks whether the time has been confirmed.
const CONFIRMATION_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Waits until the node's time is confirmed. If the next clock comparison fails to confirm it, the
/// leadership ends and cancels this wait.
pub(super) async fn wait_until_confirmed(clock: &Clock) {
    while clock.confirmed_now().is_none() {
        tokio::time::sleep(CONFIRMATION_POLL_INTERVAL).await;
    }
}

impl NodeClock for Clock {
    fn now(&self) -> Time {
        Clock::now(self)
    }

    fn is_future(&self, recorded: Time) -> bool {
        Clock::is_future(self, recorded)
    }
}
