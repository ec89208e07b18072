//! `Journeys.PlanPublish`, which previews a definition's changes and counts the active executions.
//! It changes nothing.

use super::{figures, stop_warnings};
use sha2::Digest;
use sojourn_engine::catalog::JourneyView;
use sojourn_journey::executions::execution::Status;
use sojourn_journey::language::changes::{Change, ChangeKind, Changes, diff_versions};
use sojourn_journey::language::compile::CheckedJourney;
use sojourn_journey::reports::tally::Tally;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Which version a text is, or would be, and whether it is live.
pub(crate) struct VersionAssignment {
    pub(crate) version: u32,
    pub(crate) exists: bool,
    pub(crate) unchanged: bool,
}

/// Numbers a text among the published `versions`, each with its hash. The same text is the same
/// version. If 0.3.0 published it a second time, as Liquid, the later version counts.
pub(crate) fn assign_version<'a>(
    versions: impl Iterator<Item = (u32, &'a [u8])>,
    live: u32,
    sha256: &[u8],
) -> VersionAssignment {
    let mut last = 0;
    let mut same = None;
    for (version, published) in versions {
        last = last.max(version);
        if published == sha256 {
            same = same.max(Some(version));
        }
    }
    VersionAssignment {
        version: same.unwrap_or(last + 1),
        exists: same.is_some(),
        unchanged: same == Some(live),
    }
}

/// Previews publishing a valid definition.
///
/// # Errors
/// The figures of those inside cannot be read.
pub(crate) async fn plan(
    api: &ApiContext,
    call: &CallContext,
    space: &str,
    checked: &CheckedJourney,
    text: &str,
) -> Result<v1::PlanPublishResponse, tonic::Status> {
    let name = &checked.compiled.name;
    let view = api.catalog.newest_view();
    let journey = view.workspace(space).and_then(|w| w.journeys.get(name));
    let live = journey.map_or(0, |j| j.live);
    let sha = sha2::Sha256::digest(text.as_bytes());
    let versions = journey
        .into_iter()
        .flat_map(|j| j.versions.values())
        .map(|v| (v.version, v.sha256.as_slice()));
    let number = assign_version(versions, live, &sha);

    let (inside, missing) = match journey {
        None => (ActiveCounts::default(), Vec::new()),
        Some(journey) => {
            let (counters, _, missing) =
                figures::available_counters(api, call, space, name).await?;
            (ActiveCounts::from_counters(space, journey, &counters), missing)
        }
    };
    let compiled = journey.and_then(|j| j.live()).and_then(|v| v.compiled.as_ref().ok());
    let changes = diff_versions(compiled.map(Arc::as_ref), &checked.compiled);

    let rollout = journey.filter(|j| !j.deleted).and_then(|j| j.rollout);
    let mut summary = inside.summary(&number);
    if let Some(v1::Rollout { share, .. }) = rollout {
        summary += &format!(
            "; publishing without a share ends the rollout of version {live} to {share}% of entering customers, and gives \
             all of them version {}",
            number.version
        );
    }

    let stops = stop_warnings::for_publishing(api, space, &checked.compiled);
    Ok(v1::PlanPublishResponse {
        journey: name.clone(),
        problems: stop_warnings::with_journey_warnings(checked, &stops),
        stop_warnings: stops,
        valid: true,
        unchanged: number.unchanged,
        version: number.version,
        published_before: number.exists,
        live_version: live,
        summary,
        rollout,
        inside: inside.versions.values().sum(),
        versions: versions_to_proto(&inside.versions),
        changes: changes.journey.iter().map(change_to_proto).collect(),
        stages: inside.stages(&changes),
        missing_shards: missing,
    })
}

/// The counts of active executions.
#[derive(Default)]
struct ActiveCounts {
    versions: BTreeMap<u32, u64>,
    /// By stage and version.
    stages: BTreeMap<String, BTreeMap<u32, u64>>,
}

impl ActiveCounts {
    fn from_counters(space: &str, journey: &JourneyView, counters: &Tally) -> ActiveCounts {
        let mut inside = ActiveCounts::default();
        for version in journey.versions.keys() {
            let of_version = counters.total(space, &journey.name, *version);
            if of_version.active() > 0 {
                inside.versions.insert(*version, of_version.active());
            }
            for (stage, counted) in &of_version.stages {
                // The stage counters include executions that ended there.
                let ended: u64 = of_version
                    .outcomes
                    .iter()
                    .filter(|((s, _, at), _)| *s == Status::Completed && at == stage)
                    .map(|(_, count)| count)
                    .sum();
                let here = counted.here.saturating_sub(ended);
                if here > 0 {
                    let stage = inside.stages.entry(stage.clone()).or_default();
                    stage.insert(*version, here);
                }
            }
        }
        inside
    }

    fn summary(&self, number: &VersionAssignment) -> String {
        let all: u64 = self.versions.values().sum();
        let new = match number {
            VersionAssignment { unchanged: true, .. } => {
                "this definition is already live".to_owned()
            }
            VersionAssignment { version, .. } => {
                format!("customers who enter from now on get version {version}")
            }
        };
        let (who, stay) = match all {
            0 => return format!("no customers are in the journey; {new}"),
            1 => ("1 customer is".to_owned(), "stays"),
            all => (format!("{all} customers are"), "stay"),
        };
        let by: Vec<String> =
            self.versions.iter().rev().map(|(v, n)| format!("{n} on version {v}")).collect();
        let where_ = match self.versions.keys().next() {
            Some(only) if self.versions.len() == 1 => format!("on version {only}"),
            _ => format!("where they are, {}", by.join(", ")),
        };
        format!("{who} in the journey and {stay} {where_}; {new}")
    }

    /// The stages of both definitions, followed by the occupied stages of earlier versions.
    fn stages(&self, changes: &Changes) -> Vec<v1::PlannedStage> {
        let here = |stage: &str| {
            let versions = self.stages.get(stage);
            let inside = versions.map_or(0, |v| v.values().sum());
            (inside, versions.map_or(Vec::new(), versions_to_proto))
        };

        let mut planned: Vec<v1::PlannedStage> = changes
            .stages
            .iter()
            .map(|stage| {
                let (inside, versions) = here(&stage.stage);
                v1::PlannedStage {
                    stage: stage.stage.clone(),
                    title: stage.title.clone(),
                    change: stage.kind.map_or(0, kind_to_proto),
                    changes: stage.changes.iter().map(change_to_proto).collect(),
                    inside,
                    versions,
                }
            })
            .collect();

        for stage in self.stages.keys() {
            if planned.iter().all(|p| p.stage != *stage) {
                let (inside, versions) = here(stage);
                planned.push(v1::PlannedStage {
                    stage: stage.clone(),
                    title: stage.clone(),
                    change: kind_to_proto(ChangeKind::Removed),
                    changes: Vec::new(),
                    inside,
                    versions,
                });
            }
        }
        planned
    }
}

fn versions_to_proto(versions: &BTreeMap<u32, u64>) -> Vec<v1::VersionInside> {
    versions
        .iter()
        .rev()
        .map(|(version, inside)| v1::VersionInside { version: *version, inside: *inside })
        .collect()
}

fn kind_to_proto(kind: ChangeKind) -> i32 {
    match kind {
        ChangeKind::Added => v1::ChangeKind::Added as i32,
        ChangeKind::Removed => v1::ChangeKind::Removed as i32,
        ChangeKind::Changed => v1::ChangeKind::Changed as i32,
    }
}

fn change_to_proto(change: &Change) -> v1::JourneyChange {
    v1::JourneyChange {
        kind: kind_to_proto(change.kind),
        place: change.place.clone(),
        text: change.text.clone(),
    }
}
