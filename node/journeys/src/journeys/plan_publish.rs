//! `Journeys.PlanPublish`, which previews a definition's changes and counts the active executions.
//! It changes nothing.

use super::emails::{self, WantedEmails};
use super::{figures, stop_warnings};
use sha2::Digest;
use sojourn_engine::catalog::{CatalogState, JourneyView};
use sojourn_journey::executions::execution::Status;
use sojourn_journey::language::changes::{Change, ChangeKind, Changes, diff_versions};
use sojourn_journey::language::compile::CheckedJourney;
use sojourn_journey::reports::tally::Tally;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::stored::CatalogJourney;
use sojourn_proto::v1;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Which version a text is, or would be, and whether it is live.
pub(crate) struct VersionAssignment {
    pub(crate) version: u32,
    pub(crate) exists: bool,
    pub(crate) unchanged: bool,
}

/// Numbers a definition among a journey's versions. The same text with the same emails is the same
/// version. Of several, `requested` counts if it is not 0, then the live one, then the newest.
///
/// # Errors
/// The requested version does not have this text.
pub(super) fn assign_version(
    state: &CatalogState,
    journey: Option<&CatalogJourney>,
    (sha256, emails): (&[u8], &WantedEmails),
    requested: u32,
) -> Result<VersionAssignment, String> {
    let versions = journey.map_or(&[][..], |journey| &journey.versions);
    let live = journey.map_or(0, |journey| journey.live);
    let last = versions.iter().map(|known| known.version).max().unwrap_or(0);

    let same = versions
        .iter()
        .filter(|known| known.sha256 == sha256)
        .map(|known| known.version)
        .filter(|version| [0, *version].contains(&requested) && emails.are_sent_by(state, *version))
        .max_by_key(|version| (*version == live, *version));
    if same.is_none() && requested != 0 {
        return Err(format!("the journey has no version {requested} with this text"));
    }
    Ok(VersionAssignment {
        version: same.unwrap_or(last + 1),
        exists: same.is_some(),
        unchanged: same == Some(live),
    })
}

/// Checks what a request says about the emails to publish.
pub(super) fn check_emails(
    api: &ApiContext,
    edited: Option<&v1::EditedEmails>,
    version: u32,
) -> Result<(), tonic::Status> {
    if edited.is_some() && version != 0 {
        let why = "expected either edited emails or an existing version";
        return Err(errors::invalid_field("version", why));
    }
    emails::check_request(api, edited)
}

/// Previews publishing a valid definition.
///
/// # Errors
/// The figures of those inside cannot be read, or the requested version has another text.
pub(crate) async fn plan(
    api: &ApiContext,
    call: &CallContext,
    space: &str,
    checked: &CheckedJourney,
    request: &v1::PlanPublishRequest,
) -> Result<v1::PlanPublishResponse, tonic::Status> {
    let name = &checked.compiled.name;
    let view = api.catalog.newest_view();
    let journey = view.workspace(space).and_then(|w| w.journeys.get(name));
    let live = journey.map_or(0, |j| j.live);

    let state = api.catalog.state();
    let stored = state.journeys.get(&(space.to_owned(), name.clone()));
    let sha = sha2::Sha256::digest(request.text.as_bytes());
    let edited = request.edited.as_ref();
    let emails = WantedEmails::new(api, space, &checked.compiled, edited);
    let number = assign_version(&state, stored, (&sha, &emails), request.version)
        .map_err(|why| errors::invalid_field("version", why))?;
    let updates = emails.updates(&state, number.version);
    let changed = updates.iter().filter(|update| update.changes_text());
    let email_changes = changed.map(|update| update.to_proto(edited)).collect();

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
        email_changes,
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
