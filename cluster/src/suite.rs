//! Runs openraft's storage test suite against the real log and checkpoints.

use crate::checkpoint::sled_store::SledStore;
use crate::env::Executor;
use crate::host::HostConfig;
use crate::id::{GroupId, Position};
use crate::log::LogStore;
use crate::log::engine::EngineLog;
use crate::log::group::GroupLog;
use crate::log::writer::{LogWriter, WriterGuard};
use crate::machine::{Cut, EntryKind, Machine, Rebuilt};
use crate::replica::{CheckpointLimits, Replica, StateMachine};
use crate::types::{StorageError, TypeConfig};
use bytes::Bytes;
use openraft::storage::RaftLogStorage;
use openraft::testing::{StoreBuilder, Suite};
use raft_engine::env::DefaultFileSystem;
use std::sync::Arc;
use tempfile::TempDir;
use tokio::sync::watch;

/// A stateless machine, since the suite only tests this crate's storage.
struct StatelessMachine;

struct EmptyCut(Option<Vec<u8>>);

impl Cut for EmptyCut {
    fn before(&mut self, _manifest: &[u8]) -> Result<(), String> {
        Ok(())
    }

    fn next_chunk(&mut self) -> Option<Vec<u8>> {
        self.0.take()
    }

    fn done(self: Box<Self>, _ok: bool) {}
}

impl Machine for StatelessMachine {
    fn apply(&self, _at: Position, _kind: EntryKind, body: &Bytes) -> Bytes {
        body.clone()
    }

    fn cut(&self, at: Position, _full: bool) -> Box<dyn Cut> {
        Box::new(EmptyCut(Some(at.to_string().into_bytes())))
    }

    fn waiting_bytes(&self) -> u64 {
        0
    }

    fn restore_begin(&self) {}

    fn restore_chunk(&self, _chunk: &[u8]) -> Result<(), String> {
        Ok(())
    }

    fn restore_end(&self, _at: Option<Position>) -> Result<(), String> {
        Ok(())
    }

    fn rebuild(&self) -> Result<Option<Rebuilt>, String> {
        Ok(None)
    }

    fn hash(&self) -> u128 {
        0
    }
}

fn open_storage(
    dir: &TempDir,
    cache_bytes: usize,
) -> (WriterGuard, LogWriter, GroupLog, StateMachine) {
    let cfg = HostConfig::default();
    let (log, torn) =
        EngineLog::open(&dir.path().join("log"), &cfg.log_files, Arc::new(DefaultFileSystem))
            .expect("a log");
    assert!(torn.is_empty());
    let log: Arc<dyn LogStore> = Arc::new(log);
    let (store, _) =
        SledStore::open(&dir.path().join("checkpoints"), 1 << 20).expect("checkpoints");
    let (writer, guard) =
        LogWriter::start(log, &Executor::Threads, Arc::default(), watch::Sender::new(None))
            .expect("a writer");
    let group = GroupLog::open(GroupId(1), writer.clone(), cache_bytes).expect("a group's log");
    let bounds = CheckpointLimits { log_bytes: 1 << 20, waiting_bytes: 1 << 20 };
    let replica = Replica::new(
        GroupId(1),
        Arc::new(StatelessMachine),
        Arc::new(store),
        Executor::Threads,
        bounds,
        Box::new(|| {}),
        Box::new(|_| {}),
    );
    (guard, writer, group, StateMachine { replica: Arc::new(replica) })
}

struct Builder {
    cache_bytes: usize,
}

impl StoreBuilder<TypeConfig, GroupLog, StateMachine, (WriterGuard, TempDir)> for Builder {
    async fn build(
        &self,
    ) -> Result<((WriterGuard, TempDir), GroupLog, StateMachine), StorageError> {
        let dir = tempfile::tempdir().expect("a folder");
        let (guard, _, log, sm) = open_storage(&dir, self.cache_bytes);
        Ok(((guard, dir), log, sm))
    }
}

#[test]
fn the_log_and_the_replica_pass_openrafts_suite() {
    Suite::test_all(Builder { cache_bytes: 1 << 20 }).expect("the suite passes");
}

#[test]
fn openrafts_suite_passes_without_a_cache() {
    Suite::test_all(Builder { cache_bytes: 0 }).expect("the suite passes");
}

fn position_at(term: u64, index: u64) -> Position {
    Position { term, node: 1, index }
}

fn entry(term: u64, index: u64, text: &'static str) -> crate::types::Entry {
    use crate::types::Proposal;
    let proposal =
        Proposal { kind: EntryKind::Decisions, body: Bytes::from_static(text.as_bytes()) };
    crate::types::Entry {
        log_id: position_at(term, index).into(),
        payload: openraft::EntryPayload::Normal(proposal),
    }
}

#[tokio::test]
async fn truncated_entries_stay_hidden_across_restarts_and_later_appends() {
    use openraft::RaftLogReader;
    use openraft::storage::RaftLogStorageExt;

    let dir = tempfile::tempdir().expect("a folder");
    {
        let (_guard, writer, mut log, _sm) = open_storage(&dir, 0);
        log.blocking_append((0..10).map(|n| entry(1, n, "old"))).await.expect("appends");
        log.truncate(position_at(1, 6).into()).await.expect("truncates");
        assert_eq!(log.try_get_log_entries(..).await.expect("reads").len(), 6);
        writer.close().await;
    }

    {
        // The truncated entries are still in the store, but `MetaKey::End` hides them.
        let (_guard, writer, mut log, _sm) = open_storage(&dir, 0);
        assert_eq!(log.last().map(Position::from), Some(Position { term: 1, node: 1, index: 5 }));
        assert_eq!(log.try_get_log_entries(5..9).await.expect("reads").len(), 1);
        log.blocking_append([entry(2, 6, "new")]).await.expect("appends");
        writer.close().await;
    }

    {
        let (_guard, writer, mut log, _sm) = open_storage(&dir, 0);
        assert_eq!(log.last().map(Position::from), Some(Position { term: 2, node: 1, index: 6 }));
        let all = log.try_get_log_entries(..).await.expect("reads");
        assert_eq!(
            all.iter().map(|e| e.log_id.leader_id.term).collect::<Vec<_>>(),
            [1, 1, 1, 1, 1, 1, 2]
        );

        // Truncate the whole log.
        log.truncate(position_at(1, 0).into()).await.expect("truncates");
        assert_eq!(log.last(), None);
        writer.close().await;
    }

    let (_guard, _writer, log, _sm) = open_storage(&dir, 0);
    assert_eq!(log.last(), None);
}

#[tokio::test]
async fn a_bounded_read_is_never_empty() {
    use openraft::RaftLogReader;
    use openraft::storage::RaftLogStorageExt;

    let dir = tempfile::tempdir().expect("a folder");
    for cache_bytes in [0, 600 << 10, 64 << 20] {
        let (_guard, writer, mut log, _sm) = open_storage(&dir, cache_bytes);
        let first = log.last().map_or(0, |id| id.index + 1);
        let large: &'static str = Box::leak("x".repeat(400 << 10).into_boxed_str());
        for n in 0..6 {
            log.blocking_append([entry(1, first + n, large)]).await.expect("appends");
        }

        let mut next = first;
        let mut reads = 0;
        while next < first + 6 {
            let some = log.limited_get_log_entries(next, first + 6).await.expect("reads");
            assert!(
                (1..=3).contains(&some.len()),
                "{} entries with a cache of {cache_bytes}",
                some.len()
            );
            assert_eq!(some[0].log_id.index, next);
            next += some.len() as u64;
            reads += 1;
        }
        assert!(reads >= 2, "400 KiB entries do not all fit one read");
        writer.close().await;
    }
}

#[tokio::test]
async fn purging_retains_the_requested_number_of_bytes() {
    use openraft::storage::RaftLogStorageExt;
    let dir = tempfile::tempdir().expect("a folder");
    let (_guard, _writer, mut log, _sm) = open_storage(&dir, 1 << 20);
    let text: &'static str = Box::leak("x".repeat(10 << 10).into_boxed_str());
    for n in 0..100 {
        log.blocking_append([entry(1, n, text)]).await.expect("appends");
    }
    assert_eq!(log.last_index_to_purge(99, 0), 99);
    assert_eq!(log.last_index_to_purge(50, 0), 50);
    let upto = log.last_index_to_purge(99, 500 << 10);
    let kept = (99 - upto) * (10 << 10);
    assert!((500 << 10..=640 << 10).contains(&kept), "{kept} bytes stay behind {upto}");
    assert_eq!(
        log.last_index_to_purge(99, 10 << 20),
        0,
        "less than what is to be kept was written"
    );
}

#[tokio::test(start_paused = true)]
async fn entries_replaced_after_a_truncation_are_never_read_again() {
    use openraft::RaftLogReader;
    use openraft::storage::RaftLogStorageExt;
    let executor =
        Executor::Tasks { write_takes: Arc::new(|| std::time::Duration::from_millis(1)) };
    let log = Arc::new(crate::sim::SimLog::new());
    let (writer, _guard) =
        LogWriter::start(log, &executor, Arc::default(), watch::Sender::new(None)).expect("starts");
    let mut log = GroupLog::open(GroupId(1), writer, 0).expect("a group's log");
    let mut same = log.clone();
    let mut reader = log.clone();
    // Start the truncation while the append is still being written.
    let (appended, cut) = tokio::join!(
        log.blocking_append((0..10).map(|n| entry(1, n, "old"))),
        same.truncate(position_at(1, 7).into())
    );
    appended.and(cut).expect("both are written");
    // Read the entry before it is durable, with a cache size of zero.
    let (appended, read) =
        tokio::join!(log.blocking_append([entry(2, 7, "new")]), reader.try_get_log_entries(7..8));
    appended.expect("is written");
    assert_eq!(read.expect("reads"), [entry(2, 7, "new")]);
}

#[tokio::test(start_paused = true)]
async fn a_rejoining_replica_recovers_its_vote_and_last_position_from_the_tombstone() {
    use crate::log::{LogStore, MetaKey, Op};
    use crate::types::Vote;
    use openraft::storage::RaftLogStorageExt;

    let executor =
        Executor::Tasks { write_takes: Arc::new(|| std::time::Duration::from_millis(1)) };
    let store = Arc::new(crate::sim::SimLog::new());
    let (writer, _guard) =
        LogWriter::start(store.clone(), &executor, Arc::default(), watch::Sender::new(None))
            .expect("starts");
    let open = || GroupLog::open(GroupId(1), writer.clone(), 0).expect("a group's log");

    let mut log = open();
    let mut vote = Vote::new(2, 1);
    vote.commit();
    log.save_vote(&vote).await.expect("is written");
    log.blocking_append((0..10).map(|n| entry(2, n, "old"))).await.expect("is written");

    let left = log.to_tombstone();
    let value = crate::format::encode_tombstone(&left);
    let put = Op::Put { group: GroupId(1), key: MetaKey::Left, value };
    store.write(&[Op::Clean { group: GroupId(1) }, put]).expect("is written");

    let mut log = open();
    assert_eq!((log.last(), log.is_new()), (None, false));
    // The vote is kept, but as uncommitted.
    assert_eq!(log.read_vote().await, Ok(Some(Vote::new(2, 1))));
    assert_eq!(log.catch_up_target(), Some(position_at(2, 9).into()));

    log.blocking_append((0..10).map(|n| entry(1, n, "of an earlier leader")))
        .await
        .expect("is written");
    assert_eq!(log.catch_up_target(), Some(position_at(2, 9).into()));
    assert_eq!(log.to_tombstone(), left, "forgotten again before it had caught up");

    log.blocking_append([entry(3, 10, "of a later leader")]).await.expect("is written");
    assert_eq!(log.catch_up_target(), None);
}
