//! Decides how many connections a node may have to a relay. Callers pass in the time.

use std::time::Duration;
use tokio::time::Instant;

/// The connections that emails open as they need them, unless `connections` is set.
const INITIAL_CONNECTIONS: u32 = 8;
/// The most connections that a backlog leads to, unless `connections` is set.
const MAX_CONNECTIONS: u32 = 64;
/// How long after a refusal the relay is asked for more connections again.
const RETRY_DELAY_AFTER_REFUSAL: Duration = Duration::from_secs(60);

pub(super) struct ConnectionLimit {
    initial: u32,
    maximum: u32,
    refusal: Option<ConnectionRefusal>,
}

#[derive(Clone, Copy)]
struct ConnectionRefusal {
    /// The connections that were open when the relay refused another.
    accepted: u32,
    retry_at: Instant,
}

impl ConnectionLimit {
    /// `configured` is the `connections` setting, or 0 if it is not set.
    pub fn new(configured: u32) -> ConnectionLimit {
        let (initial, maximum) = match configured {
            0 => (INITIAL_CONNECTIONS, MAX_CONNECTIONS),
            fixed => (fixed, fixed),
        };
        ConnectionLimit { initial, maximum, refusal: None }
    }

    /// The connections that need no backlog to be opened or kept.
    pub fn baseline_connections(&self) -> u32 {
        self.initial.min(self.sustainable_connections())
    }

    /// The connections that a long backlog can count on. Beyond the initial ones, a quarter of the
    /// relay's limit stays free, because other nodes and programs may share it.
    pub fn sustainable_connections(&self) -> u32 {
        let Some(ConnectionRefusal { accepted, .. }) = self.refusal else { return self.maximum };
        (accepted * 3 / 4).max(accepted.min(self.initial)).clamp(1, self.maximum)
    }

    /// The most connections that may be open now.
    pub fn max_connections_at(&self, now: Instant) -> u32 {
        if self.recent_refusal(now).is_some() {
            self.sustainable_connections()
        } else {
            self.maximum
        }
    }

    /// Whether another connection may be added. A known limit is approached one connection at a
    /// time.
    pub fn allows_another_connection(&self, open: u32, opening: u32, now: Instant) -> bool {
        open + opening < self.sustainable_connections()
            || (opening == 0 && open < self.max_connections_at(now))
    }

    /// Whether a refusal has left fewer connections than the initial ones.
    pub fn is_reduced_below_initial(&self) -> bool {
        self.sustainable_connections() < self.initial
    }

    pub fn record_refusal(&mut self, accepted: u32, now: Instant) {
        let retry_at =
            self.recent_refusal(now).map_or(now + RETRY_DELAY_AFTER_REFUSAL, |last| last.retry_at);
        self.refusal = Some(ConnectionRefusal { accepted, retry_at });
    }

    /// Forgets the relay's limit if it has now accepted more connections than that.
    pub fn forget_refusal_if_disproved(&mut self, open: u32, now: Instant) {
        self.refusal.take_if(|refusal| refusal.retry_at <= now && open > refusal.accepted);
    }

    pub fn forget_refusal(&mut self) {
        self.refusal = None;
    }

    fn recent_refusal(&self, now: Instant) -> Option<ConnectionRefusal> {
        self.refusal.filter(|refusal| now < refusal.retry_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_connection_limit_grows_only_if_it_is_not_configured() {
        for (configured, expected) in [(0, (8, 64)), (1, (1, 1)), (8, (8, 8)), (200, (200, 200))] {
            let limit = ConnectionLimit::new(configured);
            assert_eq!(
                (limit.baseline_connections(), limit.max_connections_at(Instant::now())),
                expected
            );
        }
    }

    #[test]
    fn a_learned_connection_limit_leaves_spare_connections_only_if_it_is_large() {
        let now = Instant::now();
        for (accepted, expected) in [(1, (1, 1)), (3, (3, 3)), (10, (8, 8)), (40, (8, 30))] {
            let mut limit = ConnectionLimit::new(0);
            limit.record_refusal(accepted, now);
            assert_eq!((limit.baseline_connections(), limit.max_connections_at(now)), expected);
        }
    }

    #[test]
    fn a_learned_connection_limit_is_kept_until_the_relay_accepts_more_connections() {
        let start = Instant::now();
        let mut limit = ConnectionLimit::new(0);
        limit.record_refusal(3, start);
        assert!(!limit.allows_another_connection(3, 0, start));

        let later = start + RETRY_DELAY_AFTER_REFUSAL;
        assert!(limit.allows_another_connection(3, 0, later));
        assert!(!limit.allows_another_connection(3, 1, later));
        limit.forget_refusal_if_disproved(3, later);
        assert_eq!(limit.baseline_connections(), 3);

        limit.forget_refusal_if_disproved(4, later);
        assert_eq!((limit.baseline_connections(), limit.sustainable_connections()), (8, 64));
    }
}
