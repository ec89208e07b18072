//! Advances erasures on the catalog's owner. Each stage reads what is left to do from the catalog
//! and is safe to repeat, so a new owner continues where the last one stopped.

use super::{copies, last_membership_change_id, peer, purged_at, records, retention};
use crate::backups::erasures;
use crate::limits;
use crate::privacy::service::PrivacyService;
use futures::StreamExt;
use sojourn_engine::catalog::CatalogState;
use sojourn_engine::clock;
use sojourn_engine::erasure::quotes;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::jobs::OwnerLoop;
use sojourn_node_runtime::router::merging_status;
use sojourn_proto::cluster::{NodePurged, SweepShard, erasure_request::Step};
use sojourn_proto::stored::{self, Erasure, ErasureChange, catalog_change::Change};
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How many erasures are worked on at once.
const MAX_CONCURRENT_ERASURES: usize = 8;
/// How many erasures share one catalog entry or one sweep.
const MAX_ERASURES_PER_BATCH: usize = 500;
/// Fewer erasures share one once they have this many records, as the batches of a retention period
/// do.
const MAX_RECORDS_PER_BATCH: usize = 2_000;
/// Signals that were in flight during an erasure get this many microseconds to record their
/// conflicts.
const IN_FLIGHT_GRACE_MICROS: i64 = 1_000_000;
/// How long inspecting all of a customer's records may take.
const INSPECTION_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a backup location that could not be written is left alone.
const BACKUP_LOCATION_RETRY_DELAY: Duration = Duration::from_secs(60);

/// The open erasures for which `is_due` returns true.
fn due_erasures(api: &PrivacyService, is_due: impl Fn(&Erasure) -> bool) -> Vec<Erasure> {
    let state = api.catalog.state();
    let due = state.erasures.unfinished().filter(|erasure| is_due(erasure));
    first_batch(due).cloned().collect()
}

/// As many of the first erasures as may share one catalog entry, and at least one.
pub(super) fn first_batch<'a>(
    erasures: impl Iterator<Item = &'a Erasure>,
) -> impl Iterator<Item = &'a Erasure> {
    let mut records = 0;
    erasures.take(MAX_ERASURES_PER_BATCH).take_while(move |erasure| {
        let has_room = records < MAX_RECORDS_PER_BATCH;
        records += erasure.records.len();
        has_room
    })
}

/// Changes erasures as they are now stored, and proposes those that differ.
pub(super) async fn update_erasures(
    api: &PrivacyService,
    ids: &[String],
    mut change: impl FnMut(&mut Erasure, &CatalogState) -> ErasureChange,
) -> Result<(), Status> {
    let prepare = |state: &CatalogState| {
        let mut entry = ErasureChange::default();
        let mut updates = Vec::new();
        for stored in ids.iter().filter_map(|id| state.erasures.get(id)) {
            let mut erasure = stored.clone();
            entry = change(&mut erasure, state);
            if erasure != stored {
                updates.push(erasure);
            }
        }
        let has_changed = !updates.is_empty() || !entry.lift.is_empty();
        Ok(has_changed.then(|| Change::Erasure(ErasureChange { updates, ..entry })))
    };
    api.catalog
        .change_without_awaiting_view("sojourn", limits::DEFAULT_REQUEST_DEADLINE, prepare)
        .await
        .map_err(errors::catalog_change_status)
}

fn erasure_ids(erasures: &[Erasure]) -> Vec<String> {
    erasures.iter().map(|erasure| erasure.id.clone()).collect()
}

fn log_failure(result: Result<(), Status>) {
    if let Err(status) = result {
        tracing::debug!(why = status.message(), "an erasure was interrupted and will continue");
    }
}

/// Replaces the records of new erasures with tombstones.
pub(super) async fn remove_records(service: PrivacyService) {
    let api = &service;
    let mut owner = OwnerLoop::every(&api.membership, POLL_INTERVAL)
        .and_on_notify(api.privacy.requested.clone());
    loop {
        owner.next_turn().await;
        let new = due_erasures(api, |e| e.removed_at == 0 && !e.pseudonym.is_empty());
        let each = |erasure: Erasure| async move { log_failure(remove(api, erasure).await) };
        futures::stream::iter(new).for_each_concurrent(MAX_CONCURRENT_ERASURES, each).await;
    }
}

async fn remove(api: &PrivacyService, mut erasure: Erasure) -> Result<(), Status> {
    if erasure.inactive_before.is_some() {
        return Box::pin(retention::batch::remove(api, &erasure)).await;
    }
    let ids = [erasure.id.clone()];
    loop {
        let call = CallContext::internal().with_timeout(INSPECTION_TIMEOUT);
        let workspace = erasure.workspace.clone();
        let found =
            records::inspect_with_linked(api, &call, &workspace, &erasure.records, erasure.at)
                .await?;
        let is_done = records::records_left_to_erase(&found, erasure.at).is_empty();
        if is_done {
            let stored = api.catalog.state().erasures.get(&erasure.id);
            copies::erase_events(api, Vec::from_iter(stored)).await?;
        }

        // A record's links must be in the catalog before the record is gone.
        let absorb = |stored: &mut Erasure, state: &CatalogState| {
            records::copy_into_erasure(stored, &found, state);
            copies::record_search_terms(stored, &found);
            if is_done && stored.removed_at == 0 {
                stored.removed_at = clock::wall().0.max(stored.at);
            }
            records::hash_suppressions_change(stored, state)
        };
        update_erasures(api, &ids, absorb).await?;

        if is_done {
            return Ok(());
        }
        erasure.records = found.keys().cloned().collect();
        records::erase(api, &erasure, &found).await?;
    }
}

/// Drops other customers' conflicts with erased ones, erases deleted workspaces, and notes each
/// shard's position.
pub(super) async fn sweep_shards(service: PrivacyService) {
    let api = &service;
    let mut owner = OwnerLoop::every(&api.membership, POLL_INTERVAL);
    loop {
        owner.next_turn().await;
        let before = clock::wall().0 - IN_FLIGHT_GRACE_MICROS;
        let is_ready = |e: &Erasure| {
            e.pseudonym.is_empty()
                || (1..=before).contains(&e.removed_at)
                || clock::is_future(e.removed_at)
        };
        let mut batches: BTreeMap<(String, bool), Vec<Erasure>> = BTreeMap::new();
        for erasure in due_erasures(api, |e| e.erased_at == 0 && is_ready(e)) {
            let key = (erasure.workspace.clone(), erasure.pseudonym.is_empty());
            batches.entry(key).or_default().push(erasure);
        }
        let each = |batch: Vec<Erasure>| async move { log_failure(sweep(api, &batch).await) };
        let batches = futures::stream::iter(batches.into_values());
        batches.for_each_concurrent(MAX_CONCURRENT_ERASURES, each).await;
    }
}

/// Removes the responses that the reasons of disabled endpoints quote.
async fn redact_endpoint_responses(api: &PrivacyService, workspace: &str) -> Result<(), Status> {
    let next = |state: &CatalogState| {
        state
            .endpoints
            .values()
            .filter(|e| e.workspace == workspace)
            .filter_map(quotes::endpoint_without_quote)
            .map(Change::PutEndpoint)
            .next()
    };
    while next(&api.catalog.state()).is_some() {
        api.catalog
            .change("sojourn", limits::DEFAULT_REQUEST_DEADLINE, |state| Ok(next(state)))
            .await
            .map_err(errors::catalog_change_status)?;
    }
    Ok(())
}

async fn sweep(api: &PrivacyService, batch: &[Erasure]) -> Result<(), Status> {
    let Some(first) = batch.first() else {
        return Ok(());
    };
    // Erasures are dated in order, so one wrong date passes on to all later ones, whose age is then
    // unknown.
    if batch.iter().any(|e| clock::is_future(e.removed_at)) {
        tokio::time::sleep(Duration::from_micros(IN_FLIGHT_GRACE_MICROS.unsigned_abs())).await;
    }

    let workspace = first.workspace.as_str();
    let is_whole = first.pseudonym.is_empty();
    redact_endpoint_responses(api, workspace).await?;
    let doubtful = copies::erase_events(api, batch.to_vec()).await?;

    let until = clock::wall().0;
    let removed_at = batch.iter().map(|e| e.removed_at).max().unwrap_or(0);
    let conflicts = (!is_whole).then(|| stored::ForgetConflicts {
        records: batch.iter().flat_map(|e| e.records.clone()).collect(),
        until,
        memberships_until: removed_at + IN_FLIGHT_GRACE_MICROS,
    });

    let mut positions = Vec::new();
    let mut found = 0;
    for shard in 0..api.shards.count() {
        let mut request = SweepShard {
            shard: shard.into(),
            after: None,
            conflicts: conflicts.clone(),
            erase_all: is_whole.then_some(first.at),
        };
        loop {
            let step = Step::Sweep(request.clone());
            let answer = peer::run_step(api, &CallContext::internal(), workspace, step).await?;
            let swept = answer.swept.unwrap_or_default();
            found += swept.found;
            request.after = swept.next;
            if swept.next.is_none() {
                positions.push(swept.position);
                break;
            }
        }
    }
    if found > 0 {
        // Only a pass that finds nothing shows that no merge has carried something past this one.
        return Err(merging_status());
    }

    let finish = |erasure: &mut Erasure, _: &CatalogState| {
        erasure.doubtful_events = doubtful.get(&erasure.id).copied().unwrap_or(0);
        if erasure.erased_at == 0 {
            erasure.erased_at = until;
            erasure.positions.clone_from(&positions);
        }
        if erasure.removed_at == 0 {
            erasure.removed_at = until;
        }
        ErasureChange { workspace: workspace.to_owned(), lift_all: is_whole, ..Default::default() }
    };
    update_erasures(api, &erasure_ids(batch), finish).await
}

/// Records that a node has purged.
pub(super) async fn record_node_purge(
    api: &PrivacyService,
    purged: &NodePurged,
) -> Result<(), Status> {
    let mut is_current = true;
    let note = |erasure: &mut Erasure, state: &CatalogState| {
        is_current = last_membership_change_id(&state.cluster).as_ref() == Some(&purged.change);
        if is_current && erasure.settled_at == 0 {
            erasure.nodes.retain(|listed| listed.node != purged.node);
            erasure.nodes.push(stored::ErasureNode {
                node: purged.node,
                purged_at: clock::wall().0,
                change: purged.change.clone(),
            });
        }
        ErasureChange::default()
    };
    update_erasures(api, &purged.erasures, note).await?;
    if is_current {
        return Ok(());
    }
    let text = "replicas were moved during the purge, so it must be repeated";
    Err(errors::with_reason(Code::FailedPrecondition, "refused", text))
}

fn all_nodes_have_purged(erasure: &Erasure, state: &CatalogState) -> bool {
    let change = last_membership_change_id(&state.cluster);
    let mut nodes = state.cluster.members();
    nodes.all(|node| purged_at(erasure, node.id, change.as_deref()).is_some())
}

/// Marks the erasures that every node has purged.
pub(super) async fn mark_fully_purged_erasures(service: PrivacyService) {
    let api = &service;
    let mut owner = OwnerLoop::every(&api.membership, POLL_INTERVAL);
    loop {
        owner.next_turn().await;
        let state = api.catalog.state();
        let purged = due_erasures(api, |e| e.settled_at == 0 && all_nodes_have_purged(e, &state));
        drop(state);
        let settle = |erasure: &mut Erasure, state: &CatalogState| {
            if erasure.settled_at == 0 && all_nodes_have_purged(erasure, state) {
                erasure.settled_at = clock::wall().0;
                erasure.positions = Vec::new();
            }
            ErasureChange::default()
        };
        if !purged.is_empty() {
            log_failure(update_erasures(api, &erasure_ids(&purged), settle).await);
        }
    }
}

/// Writes erasures to the backup locations that this node can reach.
pub(super) async fn record_in_backups(service: PrivacyService) {
    let api = &service;
    let mut failed: HashMap<String, Instant> = HashMap::new();
    let mut owner = OwnerLoop::every(&api.membership, POLL_INTERVAL);

    loop {
        owner.next_turn().await;
        failed.retain(|_, at| at.elapsed() < BACKUP_LOCATION_RETRY_DELAY);
        let is_missing =
            |l: &stored::ErasureLocation| l.recorded_at == 0 && !failed.contains_key(&l.place);
        let mut places: BTreeMap<String, Vec<Erasure>> = BTreeMap::new();
        for erasure in due_erasures(api, |e| e.removed_at > 0 && e.locations.iter().any(is_missing))
        {
            for location in erasure.locations.iter().filter(|l| is_missing(l)) {
                places.entry(location.place.clone()).or_default().push(erasure.clone());
            }
        }

        for (place, missing) in places {
            let plan = &api.privacy.backup;
            let cluster = api.membership.cluster.as_str();
            if let Err(error) = erasures::write_to_location(&place, plan, cluster, &missing).await {
                tracing::warn!(place, %error, "a backup location could not be told of an erasure");
                failed.insert(place, Instant::now());
                continue;
            }
            let note = |erasure: &mut Erasure, _: &CatalogState| {
                for location in erasure.locations.iter_mut().filter(|l| l.place == place) {
                    location.recorded_at = clock::wall().0;
                }
                ErasureChange::default()
            };
            log_failure(update_erasures(api, &erasure_ids(&missing), note).await);
        }
    }
}
