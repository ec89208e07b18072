//! Sends the commit index with the next append instead of in a separate message.
//!
//! openraft follows each entry with an empty append that carries only the commit index, and waits
//! for the response before it sends the next entry. If the follower has just confirmed the same
//! position, this module answers the notice locally, and sends it later only if no other append
//! replaces it.
//!
//! Linearizable reads are not affected: openraft checks its leadership through new network clients,
//! which have no earlier confirmation to answer from (0.9.26,
//! `RaftCore::handle_check_is_leader_request`).

use crate::types::{LogId, TypeConfig, Vote};
use openraft::raft::AppendEntriesRequest;
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// A commit notice is answered locally only if the follower accepted an append this recently.
/// openraft treats the local response as a sign of life, so it may detect a dead follower this much
/// later.
const MAX_CONFIRMATION_AGE: Duration = Duration::from_millis(50);
/// How long a commit notice waits for an append to replace it. Followers apply the last entry of a
/// burst this much later.
pub(crate) const COMMIT_NOTICE_DELAY: Duration = Duration::from_millis(20);

/// An append that the follower has accepted.
pub(super) struct ConfirmedAppend {
    pub vote: Vote,
    pub last: Option<LogId>,
    pub committed: Option<LogId>,
    pub sent: Instant,
}

/// The commit notices to one follower.
#[derive(Default)]
pub(super) struct CommitNotices {
    confirmed: Option<ConfirmedAppend>,
    deferred: Option<JoinHandle<()>>,
}

impl CommitNotices {
    pub(super) fn confirm(&mut self, confirmed: ConfirmedAppend) {
        self.confirmed = Some(confirmed);
    }

    /// Whether `rpc` only advances the commit index and may be sent later, which is allowed once
    /// per accepted append. In either case, this cancels any deferred notice, since `rpc`
    /// supersedes it.
    pub(super) fn may_defer(&mut self, rpc: &AppendEntriesRequest<TypeConfig>) -> bool {
        if let Some(replaced) = self.deferred.take() {
            replaced.abort();
        }
        self.confirmed.take().is_some_and(|confirmed| {
            rpc.entries.is_empty()
                && (rpc.vote, rpc.prev_log_id) == (confirmed.vote, confirmed.last)
                && rpc.leader_commit > confirmed.committed
                && confirmed.sent.elapsed() < MAX_CONFIRMATION_AGE
        })
    }

    /// Runs `send` later, unless another append comes first.
    pub(super) fn defer(&mut self, send: impl Future<Output = ()> + Send + 'static) {
        self.deferred = Some(tokio::spawn(async move {
            tokio::time::sleep(COMMIT_NOTICE_DELAY).await;
            send.await;
        }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot;

    fn log_id_at(index: u64) -> Option<LogId> {
        Some(LogId::new(openraft::CommittedLeaderId::new(1, 1), index))
    }

    fn empty_append(term: u64, prev: u64, committed: u64) -> AppendEntriesRequest<TypeConfig> {
        AppendEntriesRequest {
            vote: Vote::new_committed(term, 1),
            prev_log_id: log_id_at(prev),
            leader_commit: log_id_at(committed),
            entries: Vec::new(),
        }
    }

    fn confirmed_notices() -> CommitNotices {
        let mut notices = CommitNotices::default();
        notices.confirm(ConfirmedAppend {
            vote: Vote::new_committed(1, 1),
            last: log_id_at(5),
            committed: log_id_at(4),
            sent: Instant::now(),
        });
        notices
    }

    #[tokio::test(start_paused = true)]
    async fn only_one_commit_notice_is_deferred_and_only_after_a_recent_confirmation() {
        let notice = empty_append(1, 5, 5);
        let mut notices = confirmed_notices();
        assert!(notices.may_defer(&notice));
        assert!(
            !notices.may_defer(&notice),
            "a follower that is cut off now is missed at the next heartbeat"
        );
        assert!(!CommitNotices::default().may_defer(&notice), "the check of a read");
        for other in [empty_append(1, 5, 4), empty_append(2, 5, 5), empty_append(1, 6, 6)] {
            assert!(!confirmed_notices().may_defer(&other), "{other:?}");
        }
        let mut old = confirmed_notices();
        tokio::time::sleep(MAX_CONFIRMATION_AGE).await;
        assert!(!old.may_defer(&notice));
    }

    #[tokio::test(start_paused = true)]
    async fn a_notice_is_sent_unless_an_append_replaces_it() {
        for replaced in [false, true] {
            let mut notices = CommitNotices::default();
            let (send, sent) = oneshot::channel();
            notices.defer(async { send.send(()).expect("it is waited for") });
            if replaced {
                notices.may_defer(&empty_append(1, 5, 5));
            }
            drop(notices);
            assert_eq!(sent.await.is_err(), replaced);
        }
    }
}
