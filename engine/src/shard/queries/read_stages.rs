//! Reads the stages that executions have visited from one record's history, for the filters
//! `visited` and `moved`. Each customer's result is cached until that customer changes.

use crate::convert::Unreadable;
use crate::convert::value::identifier_from_proto;
use crate::shard::queries::read::{ReadError, Replica, records_while};
use crate::shard::queries::remembered::{CustomerCache, NameInterner};
use crate::shard::replica::customer::{Slot, slot_chain_hash};
use parking_lot::Mutex;
use prost::Message;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::executions::execution::Execution;
use sojourn_proto::stored::{DecisionMoves, PartMoves, event_moves::What};
use sojourn_proto::v1;
use std::sync::Arc;

/// A replica's cache of visited stages.
#[derive(Default)]
pub struct StagePaths(Mutex<PathCache>);

#[derive(Default)]
struct PathCache {
    /// The interned names of stages and endings.
    names: NameInterner,
    executions: CustomerCache<Arc<[StagePath]>>,
}

/// The stages of one execution.
struct StagePath {
    workspace: String,
    customer: Identifier,
    journey: String,
    instance: Option<String>,
    run: u32,
    /// The stages' interned names.
    stages: Vec<u32>,
    has_ended: bool,
    /// See [`LocalStages::adopted_in`].
    adopted_in: Option<(u32, String)>,
}

/// The stages that an execution has visited since it came to its current record. Stages from before
/// a merge are in other records' histories.
#[derive(Default)]
pub(in crate::shard) struct LocalStages {
    /// The stages that the execution entered, in order. If it ended outside an end stage, the last
    /// item says how.
    pub stages: Vec<String>,
    /// The number and stage of the visit during which a merge moved the execution to this record.
    /// Set once the execution has left that stage.
    pub adopted_in: Option<(u32, String)>,
    /// Whether the execution ended at this record.
    pub has_ended: bool,
}

/// Reads the stages that an execution has visited, from its current record's history only.
pub(in crate::shard) fn local_stages(
    replica: &impl Replica,
    paths: &StagePaths,
    hash: u64,
    execution: &Execution,
) -> Result<LocalStages, ReadError> {
    let (applied, slot) = {
        let state = replica.state().lock();
        (state.applied, state.buckets.get(&hash).cloned())
    };
    let Some(slot) = slot else {
        return Ok(LocalStages::default());
    };

    let known = cached_paths(replica, paths, hash, &slot, applied)?;
    let is_it = |path: &&StagePath| {
        path.run == execution.run
            && path.journey == execution.journey
            && path.instance == execution.instance
            && path.customer == execution.customer
    };
    let Some(path) = known.iter().find(is_it) else {
        return Ok(LocalStages::default());
    };

    let remembered = paths.0.lock();
    let names = &remembered.names.names;
    let name = |number: u32| names.get(number as usize - 1).cloned();
    Ok(LocalStages {
        stages: path.stages.iter().copied().filter_map(name).collect(),
        adopted_in: path.adopted_in.clone(),
        has_ended: path.has_ended,
    })
}

/// The paths of a customer hash, from the cache or else from history.
fn cached_paths(
    replica: &impl Replica,
    paths: &StagePaths,
    hash: u64,
    slot: &Slot,
    applied: u64,
) -> Result<Arc<[StagePath]>, ReadError> {
    let chain = slot_chain_hash(slot)?;
    if let Some(known) = paths.0.lock().executions.get(hash, chain) {
        return Ok(known);
    }
    let found = read(replica, paths, hash, applied)?;
    let size = |path: &StagePath| 240 + 4 * path.stages.len();
    let bytes = found.iter().map(size).sum::<usize>() + 64;
    let mut paths = paths.0.lock();
    paths.executions.put(hash, chain, bytes, found.clone());
    Ok(found)
}

/// Reads the paths from history, up to a log index.
fn read(
    replica: &impl Replica,
    paths: &StagePaths,
    hash: u64,
    applied: u64,
) -> Result<Arc<[StagePath]>, ReadError> {
    let mut found: Vec<StagePath> = Vec::new();
    records_while(replica, hash, 0, |record| {
        if record.index > applied {
            return Ok(false);
        }

        // Ignore the records before an expiry. They remain on disk only until the next checkpoint.
        if record.is_expiry() {
            found.clear();
        }

        let decision = DecisionMoves::decode(record.bytes)
            .map_err(|e| Unreadable { what: "the moves of a decision", why: e.to_string() })?;
        if decision.parts.is_empty() {
            return Ok(true);
        }

        let customer = identifier_from_proto(decision.customer.unwrap_or_default());
        for part in decision.parts {
            let whose = (&decision.workspace, &customer);
            extend_path(&mut found, paths, whose, part);
        }
        Ok(true)
    })?;
    Ok(found.into())
}

/// Appends the stages that one execution entered in one decision to its path.
fn extend_path(
    found: &mut Vec<StagePath>,
    paths: &StagePaths,
    (workspace, customer): (&String, &Identifier),
    part: PartMoves,
) {
    let is_it = |path: &StagePath| {
        path.run == part.run
            && path.journey == part.journey
            && path.instance == part.instance
            && path.workspace == *workspace
            && path.customer == *customer
    };

    let mut place = found.iter().rposition(is_it);
    let origin = part.origin;
    let new_path = || StagePath {
        workspace: workspace.clone(),
        customer: customer.clone(),
        journey: part.journey.clone(),
        instance: part.instance.clone(),
        run: part.run,
        stages: Vec::new(),
        has_ended: false,
        adopted_in: None,
    };
    if place.is_none() && origin.is_some() {
        place = Some(found.len());
        found.push(new_path());
    }

    for event in part.events {
        let Some(what) = event.what else {
            continue;
        };
        if let What::Ended(_) = &what
            && let Some(at) = place
        {
            found[at].has_ended = true;
        }
        if let What::Moved(moved) = &what
            && let Some(at) = place
            && origin.is_some()
        {
            let left = || (moved.visit.saturating_sub(1), moved.from.clone());
            found[at].adopted_in.get_or_insert_with(left);
        }

        let (name, version) = match what {
            What::Started(started) => (started.stage, Some(started.version)),
            What::Moved(moved) => (moved.to, None),
            What::Migrated(migrated) => {
                if let Some(at) = place.filter(|_| migrated.stage != migrated.from_stage)
                    && let Some(current) = found[at].stages.last_mut()
                {
                    *current = paths.0.lock().names.intern(&migrated.stage);
                }
                continue;
            }
            What::Ended(ended) => match end_label(&ended) {
                Some(name) => (name, None),
                None => continue,
            },
            _ => continue,
        };

        let at = match (place, version) {
            (Some(at), None) => at,
            // The execution's `Started` event is missing. Skip it here; other reads report the
            // damage.
            (None, None) => continue,
            (_, Some(_)) => {
                found.push(new_path());
                found.len() - 1
            }
        };
        place = Some(at);
        let number = paths.0.lock().names.intern(&name);
        found[at].stages.push(number);
    }
}

/// Names an event within a stage, if reports show it. The parentheses keep it apart from stage
/// names.
pub(crate) fn detail_label(what: &What) -> Option<&'static str> {
    use v1::event::action_outcome::Outcome;
    Some(match what {
        What::Moved(moved) => {
            let cause = moved.cause.as_ref().map(|cause| cause.kind());
            return (cause == Some(v1::CauseKind::Override)).then_some("(moved by hand)");
        }
        What::Settled(settled) => {
            let outcome = settled.outcome.as_ref().and_then(|o| o.outcome.as_ref());
            return matches!(outcome, Some(Outcome::Failed(_))).then_some("(action failed)");
        }
        What::GoalReached(goal) if goal.within => "(goal in time)",
        What::GoalReached(_) => "(goal late)",
        What::Migrated(_) => "(migrated)",
        What::Overdue(_) => "(overdue)",
        What::Stalled(_) => "(stalled)",
        // A failed action already has its own event.
        What::Incident(incident) if incident.action.is_none() => "(incident)",
        _ => return None,
    })
}

/// Names the end of an execution, unless it reached an end stage.
pub(crate) fn end_label(ended: &v1::event::Ended) -> Option<String> {
    let how = match ended.status() {
        v1::Status::Exited => "exited",
        v1::Status::Expired => "expired",
        v1::Status::Stopped => "stopped",
        _ => return None,
    };
    Some(match &ended.outcome {
        Some(outcome) => format!("{how}: {outcome}"),
        None => how.to_owned(),
    })
}
