//! Finds broadcasts that Sojourn has paused or dropped by itself.

use super::counts::{AlertSubject, SubjectCount};
use sojourn_engine::catalog::CatalogState;
use sojourn_journey::customers::broadcast::journey_name;
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::v1::AlertKind;

/// How long a dropped broadcast counts as a problem.
const DROP_ALERT_DURATION: Span = Span::from_seconds(86_400);

/// A count of one for each such broadcast. The subject is the name of its journey.
pub(super) fn stopped_broadcast_counts(
    state: &CatalogState,
    workspace: &str,
    now: Time,
) -> Vec<(AlertSubject, SubjectCount)> {
    let counts = state.broadcasts.in_workspace(workspace).filter(|b| b.needs_attention).filter_map(
        |broadcast| {
            let kind = match broadcast.ended_at {
                None if broadcast.stalled => AlertKind::Late,
                None => AlertKind::Ceiling,
                Some(at) if now < Time(at).plus(DROP_ALERT_DURATION) => AlertKind::Late,
                Some(_) => return None,
            };
            let count = SubjectCount { count: 1, unverified: false };
            Some(((kind, journey_name(&broadcast.name)), count))
        },
    );
    counts.collect()
}
