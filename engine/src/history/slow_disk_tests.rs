//! Tests that a slow sync delays only the calls that need it. Each test holds a lock that fjall
//! holds across its syncs, which is the same as a disk that does not finish them.

use super::audit::chain::append_to_chain;
use super::engine::{Db, SimulatedDisk, Space};
use super::{HistoryBuffer, HistoryError, Record, Store};
use fjall::{AbstractTree as _, Database};
use sojourn_proto::stored::{AuditRecord, HistoryMark};
use sojourn_proto::v1::AuditRow;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use tempfile::TempDir;

type TestResult<T = ()> = Result<T, Box<dyn std::error::Error>>;

const SHARD: u16 = 0;
const YESTERDAY: u32 = 20_000;
const TODAY: u32 = YESTERDAY + 1;
/// Only a failing test waits this long.
const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Writes a checkpoint with one receipt, whose hash and log index are both the day's number.
fn checkpoint(store: &Store, day: u32) -> Result<(), HistoryError> {
    let record = Record { index: day.into(), sub: 0, bytes: "a decision".into() };
    let mut waiting = HistoryBuffer::default();
    waiting.push(1, record, Some(day.into()));

    let mark = HistoryMark { up_to: day.into(), ..HistoryMark::default() };
    store.write_checkpoint(SHARD, day, &waiting.take_for_checkpoint(), &mark)
}

fn store_with_two_days() -> TestResult<(TempDir, Arc<Store>)> {
    let dir = tempfile::tempdir()?;
    let store = Store::open(dir.path())?;
    checkpoint(&store, YESTERDAY)?;
    checkpoint(&store, TODAY)?;
    Ok((dir, Arc::new(store)))
}

fn database(store: &Store) -> &Database {
    let Db::Fjall(db) = &store.db else {
        unreachable!("the store is on disk");
    };
    db
}

fn audit_record() -> AuditRecord {
    let row = AuditRow { at: 1, ..AuditRow::default() };
    append_to_chain(&mut Default::default(), Some(SHARD), 1, row)
}

/// Stalls `change` inside fjall, and checks that the calls of async code return meanwhile.
fn async_callers_continue_during(change: fn(&Store) -> Result<(), HistoryError>) -> TestResult {
    let (_dir, store) = store_with_two_days()?;
    let keyspaces = &database(&store).supervisor.keyspaces;

    std::thread::scope(|scope| {
        let stall = keyspaces.read().expect("the lock is not poisoned");
        let changing = scope.spawn(|| change(&store));
        // A waiting writer keeps new readers out.
        while keyspaces.try_read().is_ok() {
            assert!(!changing.is_finished(), "the change did not stall");
            std::thread::yield_now();
        }

        let (sender, receiver) = mpsc::channel();
        let store = &store;
        scope.spawn(move || {
            store.queue_audit(Some(SHARD), &[audit_record()]);
            store.receipt_bytes();
            sender.send(store.receipt_position(SHARD, TODAY.into()))
        });
        let found = receiver.recv_timeout(TEST_TIMEOUT);
        drop(stall);

        assert_eq!(found??, Some((TODAY.into(), 0)));
        Ok(changing.join().expect("the change does not panic")?)
    })
}

#[test]
fn receipts_are_found_while_a_new_days_keyspace_is_being_created() -> TestResult {
    async_callers_continue_during(|store| checkpoint(store, TODAY + 1))
}

#[test]
fn receipts_are_found_while_an_expired_days_keyspace_is_being_dropped() -> TestResult {
    async_callers_continue_during(|store| store.expire_receipts(TODAY))
}

/// Starts `call` on a runtime's only worker, and checks that another task runs before `stall` is
/// released.
fn other_tasks_run_during<Guard>(
    stall: Guard,
    call: impl FnOnce() -> Result<(), HistoryError> + Send + 'static,
) -> TestResult {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).build()?;
    let (sender, receiver) = mpsc::channel();
    let calling = runtime.spawn(async move {
        tokio::spawn(async move { sender.send(()) });
        call()
    });

    let other_task = receiver.recv_timeout(TEST_TIMEOUT);
    let had_to_wait = !calling.is_finished();
    drop(stall);

    assert!(other_task.is_ok(), "the call occupied the worker");
    assert!(had_to_wait, "the call did not stall");
    Ok(runtime.block_on(calling)??)
}

#[test]
fn a_read_that_waits_for_a_flush_does_not_block_other_async_tasks() -> TestResult {
    type Read = fn(&Store) -> Result<(), HistoryError>;

    let (_dir, store) = store_with_two_days()?;
    let reads: [(Space, Read); 3] = [
        (store.day_keyspace(TODAY)?, |store| store.receipt_position(SHARD, 1).map(drop)),
        (store.marks.clone(), |store| store.history_mark(SHARD).map(drop)),
        (store.records.clone(), |store| store.records(SHARD, 1, 0).map(drop)),
    ];
    for (space, read) in reads {
        let Space::Fjall(keyspace) = space else {
            unreachable!("the store is on disk");
        };
        let store = store.clone();
        let flush = keyspace.tree.get_version_history_lock();
        other_tasks_run_during(flush, move || read(&store))?;
    }
    Ok(())
}

#[test]
fn a_read_that_waits_for_a_checkpoint_does_not_block_other_async_tasks() -> TestResult {
    let (_dir, store) = store_with_two_days()?;
    let writer = store.writer(SHARD);
    let reader = store.clone();
    other_tasks_run_during(writer.lock(), move || reader.highest_possible_index(SHARD).map(drop))
}

#[test]
fn queued_audit_rows_survive_a_power_cut_after_any_checkpoint() -> TestResult {
    type Step = fn(&Store) -> Result<(), HistoryError>;
    let checkpoints: [Step; 2] = [
        |store| checkpoint(store, TODAY),
        |store| store.write_catalog_pieces(b"a manifest", [b"a catalog".to_vec()].into_iter()),
    ];
    for write_checkpoint in checkpoints {
        let disk = Arc::new(SimulatedDisk::default());
        let store = Store::in_memory(disk.clone())?;
        store.queue_audit(Some(SHARD), &[audit_record()]);
        write_checkpoint(&store)?;
        disk.crash(|_| 0);

        let mut kept = Vec::new();
        let all_times = ((0, 0), (i64::MAX, 0));
        Store::in_memory(disk)?.visit_audit_rows(Some(SHARD), all_times, true, |record| {
            kept.push(record);
            true
        })?;
        assert_eq!(kept, [audit_record()]);
    }
    Ok(())
}
