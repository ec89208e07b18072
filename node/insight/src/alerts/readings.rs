//! Compares what a check has observed in a workspace with the workspace's rules.

use super::baselines::{longest_normal_silence, note_arrival, note_overrides};
use super::counts::{AlertSubject, SubjectCount};
use super::rules::effective_rule;
use super::{MICROS_PER_SECOND, seconds_to_micros};
use crate::limits;
use sojourn_engine::catalog::{JourneyView, WorkspaceView};
use sojourn_journey::customers::plan::JourneyState;
use sojourn_proto::stored::{AlertBaselines, OverrideHistory, SignalCadence, WorkspaceAlerts};
use sojourn_proto::v1::{AlertKind, AlertRule, WatchedSignal};
use std::collections::BTreeMap;

/// What one check has found out about a workspace.
pub(super) struct WorkspaceObservation<'a> {
    pub now: i64,
    pub counts: BTreeMap<AlertSubject, SubjectCount>,
    /// When a signal of a type last arrived.
    pub last_seen: &'a (dyn Fn(&str) -> Option<i64> + Sync),
    /// A node that is unreachable may have received signals until this time.
    pub blind_until: Option<i64>,
}

/// Whether a subject has a problem.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum SubjectHealth {
    Problem,
    /// Not bad enough to fire, and not good enough to resolve.
    #[default]
    Unclear,
    Healthy,
}

/// The state of one watched subject. The numbers are those of `v1::Alert`.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SubjectReading {
    pub condition: SubjectHealth,
    pub count: u64,
    pub threshold: u64,
    pub period_seconds: u64,
    pub last_signal: Option<i64>,
}

/// A subject that is missing is not watched, or has nothing to count and no firing alert.
pub(super) type Readings = BTreeMap<AlertSubject, SubjectReading>;

/// A workspace's rules and journeys.
struct WorkspaceRules<'a> {
    rules: &'a [AlertRule],
    view: Option<&'a WorkspaceView>,
}

/// Returns the readings and the updated baselines.
pub(super) fn take_readings(
    record: &WorkspaceAlerts,
    view: Option<&WorkspaceView>,
    observation: &WorkspaceObservation<'_>,
) -> (Readings, AlertBaselines) {
    let watch = WorkspaceRules::new(record, view);
    let now = observation.now;
    let mut old = record.baselines.clone().unwrap_or_default();
    let mut readings = Readings::new();
    let mut baselines = AlertBaselines::default();

    let mut counts = observation.counts.clone();
    for alert in record.alerts.iter().filter(|a| a.resolved_at.is_none()) {
        let subject = (alert.kind(), alert.subject.clone());
        counts.entry(subject).or_default();
    }
    for (subject, count) in &counts {
        let is_watched = match subject.0 {
            AlertKind::Stalled => {
                let name = subject.1.split('/').next().unwrap_or_default();
                watch.journeys().any(|j| j.name == name && is_running(j))
            }
            AlertKind::Failures => true,
            AlertKind::Ceiling | AlertKind::Late => true,
            _ => false,
        };
        if is_watched && let Some(rule) = watch.rule(subject.0, &subject.1) {
            readings.insert(subject.clone(), compare_with_threshold(*count, &rule));
        }
    }

    for journey in watch.journeys() {
        let subject = (AlertKind::Overrides, journey.name.clone());
        let rule = effective_rule(watch.rules, subject.0, &subject.1);
        let period = seconds_to_micros(rule.period_seconds);
        let total = counts.get(&subject).map_or(0, |total| total.count);
        // The earlier overrides of a journey that is first seen at some age have unknown times.
        let is_new = journey.versions.values().all(|v| v.at > now - period);
        let mut history = old.overrides.remove(&subject.1).unwrap_or(OverrideHistory {
            total: if is_new { 0 } else { total },
            increases: Vec::new(),
        });
        let count = SubjectCount {
            count: note_overrides(&mut history, total, period, now),
            unverified: false,
        };
        baselines.overrides.insert(journey.name.clone(), history);
        if !rule.disabled {
            readings.insert(subject, compare_with_threshold(count, &rule));
        }
    }

    for (kind, is_needed) in watch.signal_types() {
        let subject = (AlertKind::Silence, kind.to_owned());
        let mut cadence =
            old.signals.remove(kind).unwrap_or(SignalCadence { since: now, ..Default::default() });
        let last_signal = (observation.last_seen)(kind).max(cadence.last_seen);
        if let Some(at) = last_signal {
            // The arrival that resolves an alert must survive the loss of the signal catalogue.
            note_arrival(&mut cadence, at, counts.contains_key(&subject));
        }
        let rule = watch.rule(subject.0, kind).filter(|_| is_needed);
        if let Some(period) = rule.and_then(|rule| allowed_silence(&rule, &cadence)) {
            let is_late = |since: i64| now - since >= period;
            let condition = match last_signal.unwrap_or(cadence.since) {
                since if !is_late(since) => SubjectHealth::Healthy,
                _ if observation.blind_until.is_none_or(is_late) => SubjectHealth::Problem,
                _ => SubjectHealth::Unclear,
            };
            let reading = SubjectReading {
                condition,
                period_seconds: (period / MICROS_PER_SECOND).unsigned_abs(),
                last_signal,
                ..Default::default()
            };
            readings.insert(subject, reading);
        }
        baselines.signals.insert(kind.to_owned(), cadence);
    }
    (readings, baselines)
}

/// The signal types that a workspace watches for silence.
pub(crate) fn watched_signals(
    record: &WorkspaceAlerts,
    view: Option<&WorkspaceView>,
    last_seen: impl Fn(&str) -> Option<i64>,
) -> Vec<WatchedSignal> {
    let watch = WorkspaceRules::new(record, view);
    let watched =
        watch.signal_types().filter(|(_, is_needed)| *is_needed).filter_map(|(kind, _)| {
            let rule = watch.rule(AlertKind::Silence, kind)?;
            let cadence = record
                .baselines
                .as_ref()
                .and_then(|b| b.signals.get(kind))
                .cloned()
                .unwrap_or_default();
            let period = allowed_silence(&rule, &cadence).unwrap_or(0);
            Some(WatchedSignal {
                r#type: kind.to_owned(),
                last_seen: last_seen(kind).max(cadence.last_seen),
                period_seconds: (period / MICROS_PER_SECOND).unsigned_abs(),
                learned: rule.period_seconds == 0,
            })
        });
    watched.collect()
}

/// In microseconds. A type that has never arrived is expected only if a rule names it.
fn allowed_silence(rule: &AlertRule, cadence: &SignalCadence) -> Option<i64> {
    match rule.period_seconds {
        0 => longest_normal_silence(cadence),
        _ if rule.subject.is_empty() && cadence.last_seen.is_none() => None,
        seconds => Some(seconds_to_micros(seconds)),
    }
}

/// A count must fall to half the threshold to be healthy, so that one that hovers around it does
/// not flap.
fn compare_with_threshold(
    SubjectCount { count, unverified }: SubjectCount,
    rule: &AlertRule,
) -> SubjectReading {
    let condition = if count >= rule.threshold {
        SubjectHealth::Problem
    } else if count > rule.threshold / 2 || unverified {
        SubjectHealth::Unclear
    } else {
        SubjectHealth::Healthy
    };
    SubjectReading {
        condition,
        count,
        threshold: rule.threshold,
        period_seconds: rule.period_seconds,
        last_signal: None,
    }
}

fn is_running(journey: &JourneyView) -> bool {
    matches!(journey.state, JourneyState::Active | JourneyState::Draining)
}

impl<'a> WorkspaceRules<'a> {
    fn new(record: &'a WorkspaceAlerts, view: Option<&'a WorkspaceView>) -> Self {
        let rules = record.settings.as_ref().map(|s| s.rules.as_slice()).unwrap_or_default();
        WorkspaceRules { rules, view }
    }

    /// The rule for a subject, unless its alert is disabled.
    fn rule(&self, kind: AlertKind, subject: &str) -> Option<AlertRule> {
        Some(effective_rule(self.rules, kind, subject)).filter(|rule| !rule.disabled)
    }

    fn journeys(&self) -> impl Iterator<Item = &'a JourneyView> + use<'a> {
        self.view
            .into_iter()
            .flat_map(|w| w.journeys.values())
            .map(|journey| &**journey)
            .filter(|j| !j.deleted)
    }

    /// The types whose cadence is learned, each with whether an active journey or a rule needs it
    /// at the moment.
    fn signal_types(&self) -> impl Iterator<Item = (&'a str, bool)> + use<'a> {
        let mut types: BTreeMap<&'a str, bool> = BTreeMap::new();
        for journey in self.journeys() {
            let live = journey.open_versions().flat_map(|v| &v.compiled);
            for kind in live.flat_map(|compiled| &compiled.listens) {
                // Sojourn sends these itself, and a lack of bounces or failures is no problem.
                let is_own = kind.starts_with("email.") || kind.starts_with("action.");
                if !is_own && !sojourn_journey::customers::notice::is_internal(kind) {
                    *types.entry(kind).or_default() |= journey.state == JourneyState::Active;
                }
            }
        }
        let mut types: BTreeMap<_, _> =
            types.into_iter().take(limits::MAX_CATALOGUE_TYPES).collect();
        let named =
            self.rules.iter().filter(|r| r.kind() == AlertKind::Silence && !r.subject.is_empty());
        types.extend(named.map(|rule| (rule.subject.as_str(), true)));
        types.into_iter()
    }
}
