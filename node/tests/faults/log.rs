//! A torn end of the log is cut and reported; damage elsewhere is refused until the operator
//! decides.

use super::support::*;
use sojourn_cluster::repair::inspect;
use sojourn_cluster::{FileQueue, FileScan};
use std::path::Path;

/// The newest file of the log.
fn newest_log_file(dir: &Path) -> FileScan {
    let report = inspect(dir).expect("inspects");
    let mut of_row = report.files.into_iter().filter(|f| f.row == FileQueue::Append);
    of_row.next_back().expect("a file")
}

/// The end of the records written so far. Tests must use this rather than a fraction of the file,
/// because a record can hold any number of signals and damage to the last one counts as a torn
/// write.
fn written_bytes(dir: &Path) -> u64 {
    // the log of a running server is locked
    let copy = tempfile::tempdir().expect("a folder");
    copy_all(&dir.join("log"), &copy.path().join("log"));
    newest_log_file(copy.path()).good_bytes
}

#[tokio::test(flavor = "multi_thread")]
async fn a_torn_last_record_is_truncated_and_reported_without_losing_acknowledged_signals() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("data");
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    publish(&server.client).await;
    let acknowledged = send_all(&server.client, 0..20).await;
    server.kill();

    // A torn write: a record's header and part of its body.
    let last = newest_log_file(&dir);
    let mut bytes = std::fs::read(&last.path).unwrap();
    bytes.truncate(last.good_bytes as usize);
    let record_bytes = 4_096_u64;
    let footer_at = 4_000_u64;
    bytes.extend((record_bytes << 8).to_be_bytes());
    bytes.extend(footer_at.to_be_bytes());
    bytes.extend([0xa5; 164]);
    std::fs::write(&last.path, &bytes).unwrap();

    let (code, shown) = repair(&dir, &[]);
    assert_eq!(code, 0, "{shown}");
    assert!(shown.contains("a torn record of 180 bytes"), "{shown}");

    let mut server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    let log = server.log();
    assert!(
        log.contains("WARN") && log.contains("torn record") && log.contains(".raftlog"),
        "{log}"
    );
    assert_all_present(&server.client, &acknowledged).await;
    assert_accepts_signals(&server.client, "new").await;

    server.kill();
    let mut server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    let log = server.log();
    assert!(!log.contains("torn record"), "cut once: {log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn damage_in_the_middle_of_the_log_prevents_startup_until_repair_truncates_it() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("data");
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    publish(&server.client).await;
    let early = send_all(&server.client, 0..10).await;
    let mut middle = send_all(&server.client, 10..15).await;
    let between = written_bytes(&dir);
    middle.extend(send_all(&server.client, 15..20).await);
    let offset = between.midpoint(written_bytes(&dir));
    let late = send_all(&server.client, 20..30).await;
    server.kill();
    let last = newest_log_file(&dir);
    flip_bit(&last.path, offset);
    let damaged = std::fs::read(&last.path).unwrap();

    let ended = Server::start(&dir, NO_CHECKPOINTS).await.err().expect("it refuses");
    let file = last.path.display().to_string();
    ended.assert_data_error(&[&file, "offset", "`sojourn repair`"]);
    assert_eq!(std::fs::read(&last.path).unwrap(), damaged, "nothing is changed");

    let (code, shown) = repair(&dir, &[]);
    assert_eq!(code, 5, "{shown}");
    for word in ["damage in", &file, "would lose", "shard", "--apply"] {
        assert!(shown.contains(word), "{word}: {shown}");
    }
    assert_eq!(std::fs::read(&last.path).unwrap(), damaged, "nothing is changed");
    let (code, shown) = repair(&dir, &["--apply"]);
    assert_eq!(code, 0, "{shown}");
    let aside = last.path.with_extension("raftlog.damaged-1");
    assert_eq!(std::fs::read(&aside).unwrap(), damaged, "{shown}");

    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    assert_all_present(&server.client, &early).await;
    let lost = missing_receipts(&server.client, &late).await;
    assert_eq!(lost.len(), late.len(), "all behind the damage: {lost:?}");
    let lost = missing_receipts(&server.client, &middle).await;
    assert!(lost.len() < middle.len(), "some are before it: {lost:?}");
    // Lost signals can be resent, and the others are recognised as duplicates.
    let again = send_all(&server.client, 0..30).await;
    let known = again.values().filter(|word| **word == "duplicate").count();
    assert_eq!(known, 60 - late.len() - lost.len());
    server.kill();
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    let report = server.client.report("steps", None).await.unwrap();
    assert_eq!((report.started, report.active), (30, 30));
}

/// The log may be damaged where a checkpoint covers it: then only what came after the checkpoint is
/// lost.
#[tokio::test(flavor = "multi_thread")]
async fn checkpointed_signals_survive_damage_to_the_log() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("data");
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    publish(&server.client).await;
    let covered = send_all(&server.client, 0..20).await;
    server.stop();

    // This test relies on a clean stop checkpointing every shard.
    let (_, shown) = repair(&dir, &["--json"]);
    let json: serde_json::Value = serde_json::from_str(&shown).expect("it is json");
    let covered_shards = json["checkpoints"]["covered"].as_object().map(|c| {
        let shard = |group: &&String| group.as_str() != "0";
        c.keys().filter(shard).count()
    });
    assert_eq!(covered_shards, Some(2), "{shown}");

    let boundary = newest_log_file(&dir).good_bytes;
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    let mut later = send_all(&server.client, 20..30).await;
    let behind = boundary.midpoint(written_bytes(&dir));
    later.extend(send_all(&server.client, 30..40).await);
    server.kill();
    let template = folder.path().join("template");
    copy_all(&dir, &template);

    for offset in [boundary / 3, behind] {
        std::fs::remove_dir_all(&dir).unwrap();
        copy_all(&template, &dir);
        flip_bit(&newest_log_file(&dir).path, offset);

        let ended = Server::start(&dir, NO_CHECKPOINTS).await.err().expect("it refuses");
        ended.assert_data_error(&["offset", "`sojourn repair`"]);
        let (code, shown) = repair(&dir, &["--apply"]);
        assert_eq!(code, 0, "{shown}");

        let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
        assert_all_present(&server.client, &covered).await;
        let lost = missing_receipts(&server.client, &later).await;
        assert!(!lost.is_empty(), "at {offset}: {shown}");

        send_all(&server.client, 20..40).await;
        let before = report_and_timelines(&server.client, &later).await;
        server.kill();
        let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
        assert_all_present(&server.client, &covered).await;
        assert_all_present(&server.client, &later).await;
        assert_eq!(before, report_and_timelines(&server.client, &later).await, "at {offset}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_missing_log_is_not_recreated() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("data");
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    publish(&server.client).await;
    let acknowledged = send_all(&server.client, 0..5).await;
    server.stop();
    std::fs::rename(dir.join("log"), folder.path().join("log")).unwrap();
    let ended = Server::start(&dir, NO_CHECKPOINTS).await.err().expect("it refuses");
    ended.assert_data_error(&["the log is missing", "restore the data directory"]);
    assert!(!dir.join("log").exists());
    // It also refuses if only the node's identity remains, as it would create a second cluster with
    // the same ID.
    for part in ["history", "checkpoints"] {
        std::fs::rename(dir.join(part), folder.path().join(part)).unwrap();
    }
    let ended = Server::start(&dir, NO_CHECKPOINTS).await.err().expect("it refuses");
    ended.assert_data_error(&["the log is missing", "log-begun"]);
    std::fs::remove_dir_all(dir.join("history")).unwrap();
    for part in ["history", "checkpoints", "log"] {
        std::fs::rename(folder.path().join(part), dir.join(part)).unwrap();
    }
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    assert_all_present(&server.client, &acknowledged).await;
}

/// Two faults at once: the checkpoints are gone, and the log is cut before the end of history.
#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_ends_before_the_history_either_prevents_startup_or_loses_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("data");
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    publish(&server.client).await;
    let mut acknowledged = send_all(&server.client, 0..10).await;
    let offset = written_bytes(&dir) - 1;
    acknowledged.extend(send_all(&server.client, 10..20).await);
    server.stop();
    flip_bit(&newest_log_file(&dir).path, offset);
    std::fs::remove_dir_all(dir.join("checkpoints")).unwrap();
    let (code, shown) = repair(&dir, &["--apply"]);
    assert_eq!(code, 0, "{shown}");
    match Server::start(&dir, NO_CHECKPOINTS).await {
        // If the log has not been purged, the state is rebuilt from it and ends too early.
        Err(ended) => {
            ended.assert_data_error(&["history", "it goes up to entry", "the log ends at"])
        }
        // Otherwise the state is rebuilt from history, which is complete.
        Ok(server) => assert_all_present(&server.client, &acknowledged).await,
    }
}
