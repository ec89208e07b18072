//! Removes erased customers from this node's memory at once, and from its files when a purge is
//! due.

use super::account_values::PurgedValuesScrub;
use super::coordinator::first_batch;
use super::{MIN_PURGE_DELAY, copies, last_membership_change_id, peer, purge_turn, purged_at};
use crate::privacy::service::PrivacyService;
use sojourn_engine::clock;
use sojourn_engine::erasure::offline;
use sojourn_engine::history::Store;
use sojourn_engine::record_id::RecordId;
use sojourn_engine::shard::replica::mentions::ErasedRecords;
use sojourn_node_runtime::folder::removed;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner;
use sojourn_proto::cluster::{NodePurged, erasure_request::Step};
use sojourn_proto::stored::Erasure;
use sojourn_proto::v1;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;
use tokio::time::Instant;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long a replica gets to catch up before the purge is postponed.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(10);
const FIRST_RETRY_DELAY: Duration = Duration::from_secs(2);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(600);
/// How often a finished purge is reported before it is given up and repeated.
const REPORT_ATTEMPTS: u32 = 12;

/// Drops the copies of recent signals and messages that may be an erased customer's.
fn clear_caches(api: &PrivacyService, erasure: &Erasure) {
    let workspace = erasure.workspace.as_str();
    let until = clock::wall().0.max(erasure.removed_at);
    api.shards.signal_types.forget_values(workspace, until);
    for shard in api.shards.all() {
        shard.context.clear_cached_personal_data(workspace);
    }
    api.privacy.caches.clear(workspace);
    api.actions.endpoints.redact_last_errors(workspace);
    let relay = api.actions.relay_for(workspace);
    for relay in relay.iter().chain(&api.actions.relays.named_relays()) {
        relay.redact_last_error();
    }
    if let Some(inbox) = relay.as_ref().and_then(|relay| relay.inbox()) {
        inbox.forget(workspace, |message: &v1::InboxMessage| {
            let record = RecordId::from_stored_key(workspace, message.customer.as_ref());
            // A test message or a notification may mention any customer.
            message.customer.is_none()
                || erasure.pseudonym.is_empty()
                || erasure.records.contains(&record.to_string())
        });
    }
}

/// Clears this node's memory whenever it learns of an erasure, and again once the signals in flight
/// have landed.
pub(super) async fn clear_memory(service: PrivacyService) {
    let api = &service;
    for (workspace, until) in api.catalog.state().erasures.erased_until() {
        // The catalogue's file and the other nodes may still have examples from before.
        api.shards.signal_types.forget_values(workspace, until);
    }

    let mut cleared = BTreeSet::new();
    loop {
        let mut current = BTreeSet::new();
        for erasure in api.catalog.state().erasures.unfinished() {
            let stage = (erasure.id.clone(), erasure.erased_at);
            if erasure.removed_at > 0 && erasure.settled_at == 0 {
                if !cleared.contains(&stage) {
                    clear_caches(api, erasure);
                }
                current.insert(stage);
            }
        }

        // This includes erasures that have just settled, because a node that was behind may have
        // sent the names again.
        let changed: Vec<Erasure> = cleared
            .symmetric_difference(&current)
            .filter_map(|(id, _)| api.catalog.state().erasures.get(id))
            .collect();
        copies::forget_fields(api, &changed);
        cleared = current;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The erasures that this node has yet to purge and the latest membership change, once any of them
/// is due.
fn due_erasures(api: &PrivacyService) -> Option<(Vec<Erasure>, String)> {
    let state = api.catalog.state();
    let change = last_membership_change_id(&state.cluster)?;
    let is_pending = |erasure: &&Erasure| {
        let has_purged = purged_at(erasure, api.membership.me, Some(&change)).is_some();
        erasure.erased_at > 0 && erasure.settled_at == 0 && !has_purged
    };
    let pending: Vec<&Erasure> = state.erasures.unfinished().filter(is_pending).collect();
    let now = clock::wall().0;
    let is_due = pending.iter().any(|e| {
        e.now || e.at.min(e.erased_at) + MIN_PURGE_DELAY.0 <= now || clock::is_future(e.erased_at)
    });
    is_due.then(|| (pending.into_iter().cloned().collect(), change))
}

/// Purges whenever an erasure is due, and reports that to the catalog's owner.
pub(super) async fn purge_files(service: PrivacyService) {
    let api = &service;
    let mut retry = FIRST_RETRY_DELAY;
    let mut account_values = PurgedValuesScrub::default();
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        if due_erasures(api).is_none() {
            account_values.run_if_due(api).await;
            continue;
        }
        let turn = purge_turn::take(api).await;
        let Some((erasures, change)) = due_erasures(api) else {
            continue;
        };
        let erasures = purge_features_files(api, erasures).await;
        if erasures.is_empty() {
            drop(turn);
            tokio::time::sleep(FIRST_RETRY_DELAY).await;
            continue;
        }

        tracing::info!("started purging this node's files");
        let purged = purge(api, &erasures).await;
        tracing::info!("stopped purging this node's files");
        drop(turn);

        let purged = match purged {
            Ok(()) => report_purged(api, &erasures, change).await,
            failed => failed,
        };
        *api.privacy.problem.lock() = purged.clone().err().unwrap_or_default();
        match purged {
            Ok(()) => {
                tracing::info!(
                    erasures = erasures.len(),
                    "purged erased customers from this node's files"
                );
                retry = FIRST_RETRY_DELAY;
            }
            Err(why) => {
                tracing::warn!(why, "the purge of erased customers failed; retrying");
                tokio::time::sleep(retry).await;
                retry = MAX_RETRY_DELAY.min(retry * 2);
            }
        }
    }
}

/// Has other features delete their files, and returns the erasures for which they could. One that
/// must wait, such as for a running import, holds up no other.
async fn purge_features_files(api: &PrivacyService, erasures: Vec<Erasure>) -> Vec<Erasure> {
    let mut ready = Vec::new();
    for erasure in erasures {
        match api.privacy.caches.purge_files(&erasure).await {
            Ok(()) => ready.push(erasure),
            Err(why) => *api.privacy.problem.lock() = why,
        }
    }
    ready
}

async fn report_purged(
    api: &PrivacyService,
    erasures: &[Erasure],
    change: String,
) -> Result<(), String> {
    let mut rest = erasures;
    while !rest.is_empty() {
        let batch;
        (batch, rest) = rest.split_at(first_batch(rest.iter()).count());
        let step = Step::Purged(NodePurged {
            node: api.membership.me,
            erasures: batch.iter().map(|erasure| erasure.id.clone()).collect(),
            change: change.clone(),
        });
        let mut attempts = 1;
        while let Err(status) =
            peer::run_step(api, &CallContext::internal(), "", step.clone()).await
        {
            if status.code() == tonic::Code::FailedPrecondition || attempts == REPORT_ATTEMPTS {
                return Err(status.message().to_owned());
            }
            attempts += 1;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    // This node's catalog may hear of the report later, and would start the same purge again.
    let until = Instant::now() + CATCH_UP_TIMEOUT;
    let is_reported = |pending: &Erasure| erasures.iter().any(|e| e.id == pending.id);
    while due_erasures(api).is_some_and(|(pending, _)| pending.iter().any(is_reported))
        && Instant::now() < until
    {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Rewrites every store, so that no file holds the erased customers. Repeating it after a crash is
/// safe.
async fn purge(api: &PrivacyService, erasures: &[Erasure]) -> Result<(), String> {
    require_no_set_aside_files(&api.privacy.dir)?;
    let dir = api.privacy.dir.clone();
    let deleted = tokio::task::spawn_blocking(move || removed::delete(&dir))
        .await
        .unwrap_or_else(|error| Err(error.into()));
    deleted.map_err(|error| format!("cannot delete {}: {error}", removed::SET_ASIDE_DIR))?;

    let until = Instant::now() + CATCH_UP_TIMEOUT;
    let replicas = api.shards.all();
    for replica in &replicas {
        let position = erasures
            .iter()
            .filter_map(|e| e.positions.get(usize::from(replica.number)))
            .max()
            .copied()
            .unwrap_or(0);
        if !to_owner::wait_until_applied(replica, position, until).await {
            return Err(format!("its replica of shard {} is still catching up", replica.number));
        }
    }
    let open: Vec<u16> = replicas.iter().map(|replica| replica.number).collect();
    drop(replicas);

    for erasure in erasures {
        clear_caches(api, erasure);
    }
    copies::forget_fields(api, erasures);
    let saved = api.shards.signal_types.save().await;
    saved.map_err(|error| format!("the signal catalogue cannot be saved: {error}"))?;

    let identities = api.catalog.state().identities.clone();
    let mentions = offline::collect_erased_records(
        erasures.iter().filter(|e| identities.contains_key(&e.workspace)),
    );
    let records = erasures.iter().flat_map(|erasure| &erasure.records);
    let has_workspace = erasures.iter().any(|erasure| erasure.pseudonym.is_empty());
    let erased =
        (!has_workspace).then(|| BTreeSet::from_iter(records.filter_map(|id| RecordId::parse(id))));
    rewrite_files(api, open, erased, mentions).await
}

/// Removes deleted data from the log and the checkpoints, and [purges](Store::purge) the history.
/// Fails if this node stores any shard besides the `open` ones.
pub(super) async fn rewrite_files(
    api: &PrivacyService,
    open: Vec<u16>,
    erased: Option<BTreeSet<RecordId>>,
    mentions: ErasedRecords,
) -> Result<(), String> {
    let host = &api.membership.host;
    // The catalog's group comes in addition to the shards.
    if host.stored_groups().len() > open.len() + 1 {
        return Err("it has a replica that is closed or being deleted".to_owned());
    }
    host.release_applied().await?;

    let history = api.privacy.history.clone();
    let count = api.shards.count();
    let scrubbed = tokio::task::spawn_blocking(move || {
        history.purge(&stored_shards(&history, &open)?, count, erased.as_ref(), &mentions)
    });
    scrubbed.await.map_err(|error| error.to_string())??;
    host.scrub().await
}

/// The shards that have history here, which must all be open.
fn stored_shards(history: &Store, open: &[u16]) -> Result<Vec<u16>, String> {
    let mut stored = history.shards().map_err(|e| e.to_string())?;
    stored.extend(history.partly_deleted_shards().map_err(|e| e.to_string())?);
    if let Some(closed) = stored.iter().find(|shard| !open.contains(shard)) {
        return Err(format!("it has history of shard {closed}, whose replica is not open"));
    }
    Ok(stored)
}

/// Fails if the data directory holds damaged files that were set aside, because they cannot be
/// rewritten.
fn require_no_set_aside_files(dir: &Path) -> Result<(), String> {
    for dir in [dir.to_owned(), dir.join("log")] {
        let unlisted = |error: std::io::Error| format!("cannot list {}: {error}", dir.display());
        for entry in std::fs::read_dir(&dir).map_err(unlisted)? {
            let entry = entry.map_err(unlisted)?;
            if entry.file_name().to_string_lossy().contains(".damaged") {
                return Err(format!(
                    "{} was set aside after damage and may hold the customer's data; delete it",
                    entry.path().display()
                ));
            }
        }
    }
    Ok(())
}
