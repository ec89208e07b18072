//! Finds the signals in a timeline that arrived after one that occurred later.

use sojourn_journey::customers::notice::is_internal;
use sojourn_proto::v1::{self, event::What, timeline_entry::cause::Cause};

const MICROS_PER_SECOND: i64 = 1_000_000;

/// Follows one customer's timeline, oldest entry first.
#[derive(Default)]
pub(super) struct LateSignalDetector {
    /// The second in which the newest signal so far occurred. Many senders omit fractions.
    newest_second: Option<i64>,
}

impl LateSignalDetector {
    /// Adds the next entry, and returns whether its signal arrived late.
    pub fn observe_and_check_late(&mut self, entry: &v1::TimelineEntry) -> bool {
        let events = entry.parts.iter().flat_map(|part| &part.events);
        let early = events.filter(|event| matches!(event.what, Some(What::CaughtUp(_))));
        let early_second = early.map(|event| event.occurred.div_euclid(MICROS_PER_SECOND)).max();
        self.newest_second = self.newest_second.max(early_second);

        let cause = entry.cause.as_ref().and_then(|cause| cause.cause.as_ref());
        let Some(Cause::Signal(signal)) = cause else { return false };
        if is_internal(&signal.r#type) || signal.history() != v1::History::Unspecified {
            return false;
        }

        let second = Some(entry.occurred.div_euclid(MICROS_PER_SECOND));
        self.newest_second = self.newest_second.max(second);
        early_second.is_some() || second < self.newest_second
    }
}
