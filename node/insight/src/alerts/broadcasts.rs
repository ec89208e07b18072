//! Finds broadcasts that Sojourn has paused or dropped by itself.

use super::counts::{Count, Subject};
use sojourn_engine::catalog::CatalogState;
use sojourn_journey::customers::broadcast::journey_name;
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::v1::AlertKind;

/// How long a dropped broadcast counts as a problem.
const DROPPED_FOR: Span = Span::from_seconds(86_400);

/// A count of one for each such broadcast. The subject is the name of its journey.
pub(super) fn stopped(state: &CatalogState, workspace: &str, now: Time) -> Vec<(Subject, Count)> {
    let counts =
        state.broadcasts.of(workspace).filter(|b| b.needs_attention).filter_map(|broadcast| {
            let kind = match broadcast.ended_at {
                None => AlertKind::Ceiling,
                Some(at) if now < Time(at).plus(DROPPED_FOR) => AlertKind::Late,
                Some(_) => return None,
            };
            let count = Count { count: 1, unverified: false };
            Some(((kind, journey_name(&broadcast.name)), count))
        });
    counts.collect()
}
