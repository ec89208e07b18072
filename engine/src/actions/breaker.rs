//! The circuit breaker and token bucket that limit sending to an endpoint. Neither reads the clock:
//! callers pass in the time.

use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::Instant;

/// Whether an attempt may start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BreakerDecision {
    Now,
    /// The attempt may start at this time or later.
    At(Instant),
    /// The attempt must wait until a running attempt finishes or the endpoint is saved again.
    Wait,
}

/// What an attempt revealed about the endpoint's health.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EndpointHealth {
    /// The endpoint accepted the request.
    Done,
    /// The endpoint is up, but rejected this request.
    Declined,
    /// The endpoint did not respond, or is temporarily unavailable.
    Failing {
        error: String,
        /// The delay that the endpoint asked for, or zero.
        rest: Duration,
    },
    /// The endpoint permanently refuses all requests.
    Gone { error: String },
    /// No request was sent.
    Unsent,
}

/// A circuit breaker that opens after consecutive webhooks fail, and allows one trial attempt after
/// a pause. Repeated failures of a single webhook don't count against the others.
#[derive(Clone, Debug, Default)]
pub struct Breaker {
    state: BreakerState,
    failures: u32,
    /// The distinct webhooks in the current run of failures, up to the threshold.
    webhooks: BTreeSet<u64>,
    error: String,
    /// When the current run of failures began.
    since: Option<Instant>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BreakerState {
    /// Attempts are allowed.
    #[default]
    Closed,
    /// Attempts wait.
    Open {
        /// When a trial attempt is allowed.
        until: Instant,
    },
    /// One trial attempt is running, and the others wait.
    HalfOpen,
    /// Attempts wait until the endpoint is saved again.
    Disabled,
}

impl Breaker {
    pub fn state(&self) -> BreakerState {
        self.state
    }

    /// The number of consecutive failures.
    pub fn failures(&self) -> u32 {
        self.failures
    }

    /// The latest error since the last success, or an empty string.
    pub fn error(&self) -> &str {
        &self.error
    }

    /// Removes the endpoint's quoted response from the last error, because it may contain an erased
    /// customer's data.
    pub fn redact_last_error(&mut self) {
        self.error = crate::erasure::quotes::without_quote(&self.error).to_owned();
    }

    /// How long the endpoint has been failing continuously.
    pub fn outage_duration(&self, now: Instant) -> Duration {
        self.since.map_or(Duration::ZERO, |since| now.saturating_duration_since(since))
    }

    /// Whether an attempt may begin.
    pub fn may_start(&self, now: Instant) -> BreakerDecision {
        match self.state {
            BreakerState::Closed => BreakerDecision::Now,
            BreakerState::Open { until } if until > now => BreakerDecision::At(until),
            BreakerState::Open { .. } => BreakerDecision::Now,
            BreakerState::HalfOpen | BreakerState::Disabled => BreakerDecision::Wait,
        }
    }

    /// Records the start of a permitted attempt, and returns whether it is the trial.
    pub fn begin_attempt(&mut self) -> bool {
        let trial = matches!(self.state, BreakerState::Open { .. });
        if trial {
            self.state = BreakerState::HalfOpen;
        }
        trial
    }

    /// Records an attempt's result. If the attempt started before the breaker opened, its success
    /// closes the breaker, but its failure does not restart the pause. A disabled breaker ignores
    /// all results. `webhook` identifies the action across its attempts.
    pub fn record_result(
        &mut self,
        (trial, webhook): (bool, u64),
        seen: EndpointHealth,
        limit: u32,
        pause: Duration,
        now: Instant,
    ) {
        if self.state == BreakerState::Disabled {
            return;
        }

        match seen {
            EndpointHealth::Done | EndpointHealth::Declined => *self = Breaker::default(),
            EndpointHealth::Failing { error, rest } => {
                self.failures = self.failures.saturating_add(1);
                self.error = error;
                self.since.get_or_insert(now);
                let enough = |webhooks: &BTreeSet<u64>| webhooks.len() as u64 >= u64::from(limit);
                if !enough(&self.webhooks) {
                    self.webhooks.insert(webhook);
                }

                let asked = !rest.is_zero();
                let until = now + if asked { rest } else { pause };
                self.state = match self.state {
                    _ if trial => BreakerState::Open { until },
                    BreakerState::Closed if asked || enough(&self.webhooks) => {
                        BreakerState::Open { until }
                    }
                    BreakerState::Open { until: before } if asked => {
                        BreakerState::Open { until: before.max(until) }
                    }
                    other => other,
                };
            }
            EndpointHealth::Gone { error } => {
                self.failures = self.failures.saturating_add(1);
                self.error = error;
                self.state = BreakerState::Disabled;
            }
            EndpointHealth::Unsent if trial => self.state = BreakerState::Open { until: now },
            EndpointHealth::Unsent => {}
        }
    }
}

/// A token bucket that allows bursts of one second's worth of attempts, and at least one.
#[derive(Clone, Debug, Default)]
pub struct TokenBucket {
    /// The number of tokens and when it was computed; `None` if the bucket is full.
    level: Option<(f64, Instant)>,
}

impl TokenBucket {
    fn tokens(&self, rate: f64, now: Instant) -> f64 {
        let room = rate.max(1.0);
        match self.level {
            None => room,
            Some((tokens, at)) => {
                let grown = now.saturating_duration_since(at).as_secs_f64() * rate;
                (tokens + grown).min(room)
            }
        }
    }

    /// Whether an attempt may start. `rate` is per second and must be positive.
    pub fn may_start(&self, rate: f64, now: Instant) -> BreakerDecision {
        let tokens = self.tokens(rate, now);
        // Allow for rounding errors.
        if tokens >= 1.0 - 1e-6 {
            return BreakerDecision::Now;
        }
        // Check again within an hour, however low the rate.
        let seconds = ((1.0 - tokens) / rate).min(3_600.0);
        BreakerDecision::At(now + Duration::from_secs_f64(seconds))
    }

    /// Returns a token that was taken but not used.
    pub fn refund(&mut self) {
        if let Some((tokens, _)) = &mut self.level {
            *tokens += 1.0;
        }
    }

    pub fn take(&mut self, rate: f64, now: Instant) {
        self.level = Some(((self.tokens(rate, now) - 1.0).max(0.0), now));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU64, Ordering};

    const PAUSE: Duration = Duration::from_secs(30);

    /// An attempt at a webhook that was not attempted before.
    fn new_webhook(trial: bool) -> (bool, u64) {
        static NEXT_WEBHOOK_ID: AtomicU64 = AtomicU64::new(0);
        (trial, NEXT_WEBHOOK_ID.fetch_add(1, Ordering::Relaxed))
    }

    fn failing_health() -> EndpointHealth {
        failure_requesting_pause(0)
    }

    /// The endpoint asked for a pause of `seconds`.
    fn failure_requesting_pause(seconds: u64) -> EndpointHealth {
        EndpointHealth::Failing { error: "refused".into(), rest: Duration::from_secs(seconds) }
    }

    #[test]
    fn the_breaker_opens_after_consecutive_failures_until_a_trial_succeeds() {
        let start = Instant::now();
        let mut breaker = Breaker::default();
        for _ in 0..2 {
            breaker.record_result(new_webhook(false), failing_health(), 3, PAUSE, start);
        }
        assert_eq!(breaker.may_start(start), BreakerDecision::Now, "two are not three");
        breaker.record_result(new_webhook(false), EndpointHealth::Declined, 3, PAUSE, start);
        assert_eq!(breaker.failures(), 0, "one that answers lives");
        for _ in 0..3 {
            breaker.record_result(new_webhook(false), failing_health(), 3, PAUSE, start);
        }
        let until = start + PAUSE;
        assert_eq!(breaker.may_start(start), BreakerDecision::At(until));
        assert_eq!(breaker.error(), "refused");
        // A failure of an attempt that was already running does not extend the pause.
        breaker.record_result(new_webhook(false), failing_health(), 3, PAUSE, start + PAUSE / 2);
        assert_eq!(breaker.state(), BreakerState::Open { until });

        assert_eq!(breaker.may_start(until), BreakerDecision::Now);
        assert!(breaker.begin_attempt(), "the first is the trial");
        assert_eq!(breaker.may_start(until), BreakerDecision::Wait, "and it is the only one");
        breaker.record_result(new_webhook(false), failing_health(), 3, PAUSE, until);
        assert_eq!(breaker.state(), BreakerState::HalfOpen, "only the trial decides");
        breaker.record_result(new_webhook(true), failing_health(), 3, PAUSE, until);
        assert_eq!(breaker.may_start(until), BreakerDecision::At(until + PAUSE));

        let later = until + PAUSE;
        assert!(breaker.begin_attempt());
        breaker.record_result(new_webhook(true), EndpointHealth::Done, 3, PAUSE, later);
        assert_eq!((breaker.may_start(later), breaker.failures()), (BreakerDecision::Now, 0));
        assert!(!breaker.begin_attempt());
    }

    #[test]
    fn repeated_failures_of_one_webhook_do_not_open_the_breaker() {
        let start = Instant::now();
        let mut breaker = Breaker::default();
        for _ in 0..50 {
            breaker.record_result((false, 7), failing_health(), 3, PAUSE, start);
        }
        assert_eq!((breaker.may_start(start), breaker.failures()), (BreakerDecision::Now, 50));
        breaker.record_result((false, 8), failing_health(), 3, PAUSE, start);
        breaker.record_result((false, 9), failing_health(), 3, PAUSE, start);
        assert_eq!(breaker.may_start(start), BreakerDecision::At(start + PAUSE));
    }

    #[test]
    fn the_breaker_waits_for_the_full_pause_that_an_endpoint_requests() {
        let start = Instant::now();
        let after = |seconds| start + Duration::from_secs(seconds);
        let mut breaker = Breaker::default();
        breaker.record_result(new_webhook(false), failure_requesting_pause(300), 3, PAUSE, start);
        assert_eq!(breaker.may_start(start), BreakerDecision::At(after(300)), "the first counts");
        // Among concurrent attempts, the longest requested pause wins.
        breaker.record_result(new_webhook(false), failure_requesting_pause(10), 3, PAUSE, start);
        assert_eq!(breaker.may_start(start), BreakerDecision::At(after(300)));
        breaker.record_result(new_webhook(false), failure_requesting_pause(400), 3, PAUSE, start);
        assert_eq!(breaker.may_start(start), BreakerDecision::At(after(400)));
        assert!(breaker.begin_attempt());
        breaker.record_result(new_webhook(true), failure_requesting_pause(1), 3, PAUSE, after(400));
        assert_eq!(breaker.may_start(after(400)), BreakerDecision::At(after(401)));
        assert_eq!(breaker.outage_duration(after(401)), Duration::from_secs(401));
        assert!(breaker.begin_attempt());
        breaker.record_result(new_webhook(true), EndpointHealth::Done, 3, PAUSE, after(401));
        assert_eq!(breaker.outage_duration(after(500)), Duration::ZERO);
    }

    #[test]
    fn a_disabled_breaker_ignores_late_results() {
        let start = Instant::now();
        let mut breaker = Breaker::default();
        let error = "410 Gone".to_owned();
        breaker.record_result(new_webhook(false), EndpointHealth::Gone { error }, 3, PAUSE, start);
        breaker.record_result(new_webhook(false), EndpointHealth::Done, 3, PAUSE, start);
        breaker.record_result(new_webhook(false), failure_requesting_pause(1), 3, PAUSE, start);
        assert_eq!(breaker.may_start(start + PAUSE * 1_000), BreakerDecision::Wait);
        assert_eq!((breaker.state(), breaker.error()), (BreakerState::Disabled, "410 Gone"));
    }

    #[test]
    fn a_half_open_trial_that_sent_nothing_is_retried_immediately() {
        let start = Instant::now();
        let mut breaker = Breaker::default();
        breaker.record_result(new_webhook(false), failing_health(), 1, PAUSE, start);
        let then = start + PAUSE;
        assert!(breaker.begin_attempt());
        breaker.record_result(new_webhook(true), EndpointHealth::Unsent, 1, PAUSE, then);
        assert_eq!(breaker.may_start(then), BreakerDecision::Now);
        assert!(breaker.begin_attempt());
    }

    /// How many attempts the bucket allows within `span` under constant demand.
    fn attempts_allowed(rate: f64, span: Duration) -> usize {
        let start = Instant::now();
        let mut bucket = TokenBucket::default();
        let mut now = start;
        let mut count = 0;
        loop {
            match bucket.may_start(rate, now) {
                BreakerDecision::Now => {
                    bucket.take(rate, now);
                    count += 1;
                }
                BreakerDecision::At(at) => now = at,
                BreakerDecision::Wait => panic!("a bucket waits for time alone"),
            }
            if now > start + span {
                return count;
            }
        }
    }

    #[test]
    fn a_token_bucket_allows_a_one_second_burst_and_then_its_steady_rate() {
        // A one-second burst, then 5 per second. One more may fall exactly on the end.
        let many = attempts_allowed(5.0, Duration::from_secs(10));
        assert!((55..=56).contains(&many), "{many}");
        let slow = attempts_allowed(0.1, Duration::from_secs(100));
        assert!((11..=12).contains(&slow), "{slow}");
    }

    #[test]
    fn an_idle_bucket_holds_at_most_one_second_of_tokens() {
        let start = Instant::now();
        let mut bucket = TokenBucket::default();
        for _ in 0..2 {
            assert_eq!(bucket.may_start(2.0, start), BreakerDecision::Now);
            bucket.take(2.0, start);
        }
        assert_eq!(
            bucket.may_start(2.0, start),
            BreakerDecision::At(start + Duration::from_millis(500))
        );
        let later = start + Duration::from_secs(3_600);
        for _ in 0..2 {
            assert_eq!(bucket.may_start(2.0, later), BreakerDecision::Now);
            bucket.take(2.0, later);
        }
        assert!(matches!(bucket.may_start(2.0, later), BreakerDecision::At(_)));
        // The rate has since been lowered.
        assert!(matches!(bucket.may_start(0.5, later), BreakerDecision::At(_)));
    }
}
