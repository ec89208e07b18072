//! Measures how fast a relay accepts email, for a broadcast's expected duration. Callers pass in
//! the time.

use std::time::Duration;
use tokio::time::Instant;

/// The period over which the rate is measured.
const RATE_WINDOW: Duration = Duration::from_secs(10);
/// The weight of the newest email in the average transfer time.
const SMOOTHING_FACTOR: f64 = 0.1;

#[derive(Default)]
pub(super) struct SpeedMeter {
    /// The moving average of the time that an email occupies its connection.
    transfer_seconds: Option<f64>,
    /// The emails per second during the latest backlog, which reflects throttling too.
    backlog_rate: Option<f64>,
    window: Option<RateWindow>,
}

struct RateWindow {
    start: Instant,
    accepted: u32,
    /// Whether email has been waiting throughout.
    has_backlog: bool,
}

impl SpeedMeter {
    pub fn record_email(&mut self, transfer: Duration, has_backlog: bool, now: Instant) {
        let seconds = transfer.as_secs_f64();
        let average = self.transfer_seconds.get_or_insert(seconds);
        *average += (seconds - *average) * SMOOTHING_FACTOR;

        if let Some(window) = &mut self.window {
            window.accepted += 1;
            window.has_backlog &= has_backlog;
            let elapsed = now - window.start;
            if elapsed < RATE_WINDOW {
                return;
            }

            let rate = f64::from(window.accepted) / elapsed.as_secs_f64();
            // A much longer window includes a pause or an outage.
            if window.has_backlog && elapsed < RATE_WINDOW * 2 {
                self.backlog_rate = Some(rate);
            } else {
                self.backlog_rate = self.backlog_rate.map(|known| known.max(rate));
            }
        }
        self.window = Some(RateWindow { start: now, accepted: 0, has_backlog });
    }

    /// The emails per second to expect for a backlog; `None` before the first email.
    pub fn expected_rate(&self, connections: u32) -> Option<f64> {
        self.backlog_rate.or(self.transfer_seconds.map(|seconds| f64::from(connections) / seconds))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRANSFER_TIME: Duration = Duration::from_millis(250);

    #[test]
    fn the_expected_sending_rate_is_extrapolated_from_occasional_emails() {
        let start = Instant::now();
        let mut meter = SpeedMeter::default();
        assert_eq!(meter.expected_rate(64), None);
        for second in 0..30 {
            meter.record_email(TRANSFER_TIME, false, start + Duration::from_secs(second));
        }
        assert_eq!(meter.expected_rate(64), Some(256.0));
    }

    #[test]
    fn the_expected_sending_rate_follows_a_throttled_backlog_and_ignores_pauses() {
        let start = Instant::now();
        let mut meter = SpeedMeter::default();
        for tenth in (0..250).chain([36_000]) {
            meter.record_email(TRANSFER_TIME, true, start + Duration::from_millis(tenth * 100));
        }
        assert_eq!(meter.expected_rate(64), Some(10.0));
    }
}
