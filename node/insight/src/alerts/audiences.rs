//! Finds customers who missed a journey: entries that `per_day` refused, and notices and dates that
//! were too late.

use super::counts::{AlertSubject, SubjectCount};
use sojourn_engine::audience::summary;
use sojourn_engine::catalog::{CatalogState, View};
use sojourn_engine::owner::Shard;
use sojourn_journey::data::time::{Span, Time};
use sojourn_proto::v1::{AlertCount, AlertKind};

/// How long a day's refusals still count after midnight, so that the last of them outlast the delay
/// before firing.
const MIDNIGHT_GRACE_PERIOD: Span = Span::from_seconds(3_600);
/// How long a dropped notice or date counts as a problem.
const DROP_ALERT_DURATION: Span = Span::from_seconds(86_400);
/// A workspace has one alert for all of them.
const LATE_ALERT_SUBJECT: &str = "audiences";

/// The journeys that have refused entries today, each with the number of entries that it admitted
/// first.
pub(super) fn entry_limit_counts(
    state: &CatalogState,
    view: &View,
    workspace: &str,
    now: Time,
) -> Vec<(AlertSubject, SubjectCount)> {
    let full = view
        .workspace(workspace)
        .into_iter()
        .flat_map(|space| space.journeys.values())
        .filter(|j| !j.deleted)
        .filter_map(|journey| {
            let days = journey.open_versions().flat_map(|v| &v.compiled).flat_map(|compiled| {
                [now, Time(now.0 - MIDNIGHT_GRACE_PERIOD.0)]
                    .map(|day| state.entry_caps.entries_today(workspace, compiled, day))
            });
            let refusing = days.flatten().filter(|rule| rule.has_refused);
            let count = SubjectCount {
                count: refusing.map(|rule| rule.taken.max(1) as u64).max()?,
                unverified: false,
            };
            Some(((AlertKind::Ceiling, journey.name.clone()), count))
        });
    full.collect()
}

/// A count of one for each workspace in which a shard has recently dropped a notice or date.
pub(super) fn late_notice_counts(shard: &Shard, now: Time) -> Vec<AlertCount> {
    let view = shard.context.view();
    let affected = view.workspaces.iter().filter(|(name, space)| {
        let dropped_at = || summary(&shard.context, name).dropped_at;
        !space.audiences.is_empty()
            && dropped_at().is_some_and(|at| now < at.plus(DROP_ALERT_DURATION))
    });
    let counts = affected.map(|(name, _)| AlertCount {
        workspace: name.clone(),
        kind: AlertKind::Late.into(),
        subject: LATE_ALERT_SUBJECT.to_owned(),
        count: 1,
        unverified: false,
    });
    counts.collect()
}
