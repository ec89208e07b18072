//! The Backups service, which marks shards at their owners and retains their state while it is
//! read.

use crate::limits;
use parking_lot::Mutex;
use sojourn_engine::backup::export::{self, BackupPages};
use sojourn_engine::owner::Shard;
use sojourn_engine::owner::merge_pause::{pause_merges, resume_merges};
use sojourn_node_runtime::errors::{self, with_reason};
use sojourn_node_runtime::every_node::{self, PeerSelection};
use sojourn_node_runtime::fields::validate_shard;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::forward::to_owner::CallKind;
use sojourn_node_runtime::membership::verify;
use sojourn_node_runtime::service;
use sojourn_node_runtime::signal_types;
use sojourn_proto::stored::BackupMark;
use sojourn_proto::stored::catalog_change::Change;
use sojourn_proto::{rpc, v1};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};

/// A backup that is not read for this long counts as abandoned.
const SESSION_IDLE_TIMEOUT: Duration = Duration::from_secs(300);
/// How long to wait for the other replicas' hashes.
const REPLICA_HASH_TIMEOUT: Duration = Duration::from_millis(500);
/// How long the other nodes get to say which signal types they have discarded.
const DISCARDED_TYPES_TIMEOUT: Duration = Duration::from_millis(500);

/// What this node holds for backups, by session.
#[derive(Default)]
pub struct BackupSessions(Mutex<HashMap<u64, Session>>);

struct Session {
    used: Instant,
    /// Keyed by shard, or `None` for the catalog.
    held: HashMap<Option<u32>, Arc<Mutex<PageReader>>>,
}

struct PageReader {
    /// `None` after the last page.
    pages: Option<BackupPages>,
    next: u64,
    /// The last response, kept in case the caller retries.
    last: Result<v1::ReadBackupResponse, String>,
}

impl PageReader {
    fn read_page(&mut self, number: u64) -> Result<v1::ReadBackupResponse, String> {
        match &mut self.pages {
            Some(pages) if number == self.next => {
                self.last = pages.next_page();
                self.next += 1;
                if !self.last.as_ref().is_ok_and(|page| !page.last) {
                    self.pages = None;
                }
            }
            _ if Some(number) == self.next.checked_sub(1) => {}
            _ => return Err(format!("page {number} is not the next one")),
        }
        self.last.clone()
    }
}

impl BackupSessions {
    fn store_pages(&self, request: &v1::MarkBackupRequest, pages: BackupPages) {
        let mut sessions = self.0.lock();
        let session = sessions
            .entry(request.session)
            .or_insert_with(|| Session { used: Instant::now(), held: HashMap::new() });
        let reading = PageReader { pages: Some(pages), next: 0, last: Err(String::new()) };
        session.held.insert(request.shard, Arc::new(Mutex::new(reading)));
        session.used = Instant::now();
        // Sessions left by killed clients must not block new backups.
        if sessions.len() > limits::MAX_CONCURRENT_BACKUPS
            && let Some(idlest) =
                sessions.iter().min_by_key(|(_, session)| session.used).map(|(id, _)| *id)
        {
            sessions.remove(&idlest);
        }
    }

    fn reader_for(&self, request: &v1::ReadBackupRequest) -> Option<Arc<Mutex<PageReader>>> {
        let mut sessions = self.0.lock();
        let session = sessions.get_mut(&request.session)?;
        session.used = Instant::now();
        session.held.get(&request.shard).cloned()
    }
}

/// Releases the shards of abandoned backups, until the node stops.
pub(super) async fn expire_idle_sessions(exports: Arc<BackupSessions>) {
    loop {
        tokio::time::sleep(SESSION_IDLE_TIMEOUT / 10).await;
        let mut sessions = exports.0.lock();
        sessions.retain(|_, session| session.used.elapsed() < SESSION_IDLE_TIMEOUT);
    }
}

fn unavailable_error(why: String) -> Status {
    with_reason(Code::Unavailable, "busy", why)
}

fn refusal_status(why: String) -> Status {
    with_reason(Code::FailedPrecondition, "refused", why)
}

async fn checkpoint(shard: &Shard) -> Result<(), Status> {
    let made = shard.group.checkpoint_now().await.map_err(|e| unavailable_error(e.to_string()))?;
    made.map(drop).map_err(|e| unavailable_error(e.to_string()))
}

service!(BackupsService {
    /// The shards that this node holds for backups in progress.
    exports: Arc<BackupSessions>,
    /// The configured retention.
    keep_days: u16,
});

impl BackupsService {
    pub(crate) async fn prepare(
        &self,
        call: CallContext,
        request: v1::PrepareBackupRequest,
    ) -> Result<v1::PrepareBackupResponse, Status> {
        let shard = validate_shard(&self.api.membership, request.shard)?;
        let here = |shard: Arc<Shard>| async move {
            checkpoint(&shard).await.map(|()| v1::PrepareBackupResponse {})
        };
        self.api
            .owners
            .at_owner(&call, CallKind::Read, shard, &request, here, rpc::backups::Prepare)
            .await
    }

    pub(crate) async fn pause(
        &self,
        call: CallContext,
        request: v1::PauseBackupRequest,
    ) -> Result<v1::PauseBackupResponse, Status> {
        let shard = validate_shard(&self.api.membership, request.shard)?;
        let here = |shard: Arc<Shard>| async move {
            let merge_steps = pause_merges(&shard).await;
            Ok(v1::PauseBackupResponse { merge_steps })
        };
        let owners = &self.api.owners;
        let method = rpc::backups::Pause;
        owners.at_owner(&call, CallKind::Read, shard, &request, here, method).await
    }

    pub(crate) async fn mark(
        &self,
        call: CallContext,
        request: v1::MarkBackupRequest,
    ) -> Result<v1::MarkBackupResponse, Status> {
        let api = &self.api;
        let Some(shard) = request.shard else {
            let here = || async {
                signal_types::sync::pull_from_peers(&api.membership, DISCARDED_TYPES_TIMEOUT).await;
                let discarded = api.shards.signal_types.discarded_types();
                let anchor = Self::anchor_for(&request);
                let (mark, pages) =
                    export::begin_catalog_backup(&api.catalog, &discarded, anchor, call.until)
                        .await
                        .map_err(unavailable_error)?;
                self.exports.store_pages(&request, pages);
                Ok(v1::MarkBackupResponse {
                    node: api.membership.me,
                    keep_days: self.keep_days.into(),
                    ..mark
                })
            };
            return api.owners.at_catalog_owner(&call, &request, here, rpc::backups::Mark).await;
        };

        let here = |shard| self.mark_local_shard(shard, &request);
        api.owners
            .at_owner(
                &call,
                CallKind::Read,
                validate_shard(&api.membership, shard)?,
                &request,
                here,
                rpc::backups::Mark,
            )
            .await
    }

    /// The mark from which the shipped log continues a backup. Its time names a folder of that log,
    /// and one in the future would never be deleted.
    fn anchor_for(request: &v1::MarkBackupRequest) -> Option<BackupMark> {
        let backup_at = request.backup_at;
        let is_usable = backup_at > 0 && !super::shipped::is_misdated(backup_at);
        is_usable.then_some(BackupMark { backup_at, at: 0, session: request.session })
    }

    async fn mark_local_shard(
        &self,
        shard: Arc<Shard>,
        request: &v1::MarkBackupRequest,
    ) -> Result<v1::MarkBackupResponse, Status> {
        // it may have become the owner after the preparation
        if shard.group.figures().checkpoint_index.is_none_or(|index| index < request.history_after)
        {
            checkpoint(&shard).await?;
        }
        let (mut mark, pages) = export::begin_shard_backup(
            &shard,
            request.history_after,
            Self::anchor_for(request),
            Instant::now() + limits::DEFAULT_REQUEST_DEADLINE,
        )
        .await
        .map_err(unavailable_error)?;
        mark.merge_steps = resume_merges(&shard);
        if mark.merge_steps > 0 && !request.paused {
            return Err(refusal_status(
                "this cluster links identifiers, so a backup could lose merged customers unless it pauses \
                 every shard before it marks any; use `sojourn backup`"
                    .into(),
            ));
        }

        let until = Instant::now() + REPLICA_HASH_TIMEOUT;
        let hashes = shard.group.members().voters.into_iter().map(|node| {
            verify::replica_hash(&self.api.membership, node, shard.number, mark.position, until)
        });
        let hashes = futures::future::join_all(hashes).await;
        verify::record_comparison(&self.api.membership, shard.number, mark.position, &hashes);
        let agreeing = hashes.iter().filter(|other| other.hash == mark.hash);
        let is_majority = agreeing.count() * 2 > hashes.len();
        let mut reported = hashes.iter().filter(|other| !other.hash.is_empty());
        if let Some(other) = reported.find(|other| other.hash != mark.hash)
            && !is_majority
        {
            return Err(refusal_status(format!(
                "the replicas of shard {0} on {1} and {2} differ, and no majority agrees with its owner, {1}; \
                 find the replicas that agree with `sojourn cluster verify`, then make one of them the owner with \
                 `sojourn cluster transfer {0} --to NODE`",
                shard.number,
                self.api.membership.node_label(mark.node),
                self.api.membership.node_label(other.node)
            )));
        }

        self.exports.store_pages(request, pages);
        Ok(mark)
    }

    pub(crate) async fn read(
        &self,
        call: CallContext,
        request: v1::ReadBackupRequest,
    ) -> Result<v1::ReadBackupResponse, Status> {
        let gone = |why: &str| {
            with_reason(
                Code::NotFound,
                "not_found",
                format!("{} {why}", self.api.membership.node_label(request.node)),
            )
        };

        if request.node != self.api.membership.me && !call.forwarded {
            if !self.api.owners.reachable_peers().contains(&request.node) {
                return Err(gone("cannot be reached"));
            }
            return self
                .api
                .owners
                .forward(request.node, &call, &request, rpc::backups::Read)
                .await
                .map_err(|status| match errors::reason(&status) {
                    Some(_) => status,
                    None => unavailable_error(status.message().to_owned()),
                });
        }

        let reading =
            self.exports.reader_for(&request).ok_or_else(|| gone("no longer has this backup"))?;
        let page =
            tokio::task::spawn_blocking(move || reading.lock().read_page(request.page)).await;
        page.map_err(|e| Status::internal(e.to_string()))?.map_err(refusal_status)
    }

    pub(crate) async fn finish(
        &self,
        call: CallContext,
        request: v1::FinishBackupRequest,
    ) -> Result<v1::FinishBackupResponse, Status> {
        let api = &self.api;
        self.exports.0.lock().remove(&request.session);
        if !call.forwarded {
            let release = v1::FinishBackupRequest { session: request.session, made: None };
            // A node that misses this request releases the session after a timeout.
            every_node::forward(
                api,
                &call,
                &release,
                rpc::backups::Finish,
                PeerSelection::Reachable,
                None,
            )
            .await;
        }

        let Some(made) = &request.made else {
            return Ok(v1::FinishBackupResponse {});
        };
        if made.id.len() + made.place.len() > limits::MAX_BACKUP_NAME_BYTES {
            return Err(errors::invalid_field(
                "made",
                format!("expected at most {} bytes", limits::MAX_BACKUP_NAME_BYTES),
            ));
        }

        let here = || async {
            api.catalog
                .change_cluster("", call.time_left(), |_| Ok(Some(Change::Backup(made.clone()))))
                .await
                .map_err(errors::catalog_change_status)?;
            let event = "backup_completed";
            tracing::info!(id = made.id, place = made.place, event, "completed a backup");
            Ok(v1::FinishBackupResponse {})
        };
        api.owners.at_catalog_owner(&call, &request, here, rpc::backups::Finish).await
    }
}
