//! Checkpoints that cannot be read cost time, never data.

use super::support::*;
use sojourn_cluster::log_env::DefaultFileSystem;
use sojourn_cluster::{GroupId, HostConfig, MetaKey, open_log};
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

/// Checkpoints every second.
const FREQUENT_CHECKPOINTS: &[(&str, &str)] =
    &[("SOJOURN_CHECKPOINT__EVERY_SECONDS", "1"), ("SOJOURN_LIMITS__DISK_FREE_MIN", "0")];

/// Creates a folder that depends on its checkpoints: the log is purged before them, and has entries
/// after them.
async fn create_checkpointed_folder(dir: &Path) -> (AcknowledgedSignals, Vec<String>) {
    let until = Instant::now() + WAIT_TIMEOUT;
    let mut acknowledged = AcknowledgedSignals::new();
    // the log is purged a moment after its checkpoint, which cannot be seen from outside
    for round in 0.. {
        let server = Server::expect_start(dir, FREQUENT_CHECKPOINTS).await;
        if round == 0 {
            publish(&server.client).await;
        }
        acknowledged.extend(send_all(&server.client, round * 20..round * 20 + 20).await);
        server.wait_for_checkpoint().await;
        server.kill();
        if is_purged(dir) {
            break;
        }
        assert!(Instant::now() < until, "the log is never purged");
    }
    let server = Server::expect_start(dir, NO_CHECKPOINTS).await;
    acknowledged.extend(send_all(&server.client, 100_000..100_010).await);
    let story = report_and_timelines(&server.client, &acknowledged).await;
    server.kill();
    (acknowledged, story)
}

/// Whether the log of every group begins after its first entry.
fn is_purged(dir: &Path) -> bool {
    let config = HostConfig { dir: dir.to_owned(), ..HostConfig::default() };
    let (log, _) = open_log(&config, Arc::new(DefaultFileSystem)).expect("opens");
    let purged = |group| log.meta(GroupId(group), MetaKey::Purged).is_some();
    (0..3).all(purged)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn corrupt_checkpoints_are_set_aside_and_rebuilt_from_history() {
    let folder = tempfile::tempdir().unwrap();
    let template = folder.path().join("template");
    let (acknowledged, before) = create_checkpointed_folder(&template).await;

    type Damage = fn(&Path);
    let damages: [(&str, Damage); 5] = [
        ("bytes", |c| corrupt(&c.join("db"), 97)),
        ("truncated", |c| {
            let db = c.join("db");
            truncate(&db, used_bytes(&db) / 2);
        }),
        ("its data deleted", |c| {
            std::fs::remove_file(c.join("db")).unwrap();
        }),
        ("its settings corrupt", |c| corrupt(&c.join("conf"), 7)),
        ("all of it deleted", |c| std::fs::remove_dir_all(c).unwrap()),
    ];

    for (name, damage) in damages {
        let dir = folder.path().join(name.replace(' ', "-"));
        copy_all(&template, &dir);
        damage(&dir.join("checkpoints"));

        let mut server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
        assert_all_present(&server.client, &acknowledged).await;
        let after = report_and_timelines(&server.client, &acknowledged).await;
        assert_eq!(before, after, "{name}");
        assert_accepts_signals(&server.client, "new").await;
        let log = server.log();
        assert!(log.contains("WARN") && log.contains("was rebuilt from history"), "{name}: {log}");

        // The rebuilt checkpoints are saved, so the next start does not need history.
        server.stop();
        let (code, shown) = repair(&dir, &[]);
        assert_eq!(code, 0, "{name}: {shown}");
        let mut server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
        assert_all_present(&server.client, &acknowledged).await;
        let log = server.log();
        assert!(!log.contains("was rebuilt"), "{name}: {log}");
    }
}

/// A flipped bit may be in data that sled no longer uses. Either way, nothing is lost.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_flipped_bit_in_a_checkpoint_loses_no_data() {
    let folder = tempfile::tempdir().unwrap();
    let template = folder.path().join("template");
    let (acknowledged, before) = create_checkpointed_folder(&template).await;
    let length = used_bytes(&template.join("checkpoints/db"));
    let mut noticed = 0;
    let places = 12;
    for place in 0..places {
        let dir = folder.path().join("data");
        copy_all(&template, &dir);
        flip_bit(&dir.join("checkpoints/db"), length * (2 * place + 1) / (2 * places));
        let (code, shown) = repair(&dir, &[]);
        assert!(code == 0 || shown.contains("checkpoints: damaged"), "{shown}");
        let mut server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
        let rebuilt = server.log().contains("was rebuilt");
        assert!(rebuilt || code == 0, "{shown}\n{}", server.log());
        assert_all_present(&server.client, &acknowledged).await;
        assert_eq!(before, report_and_timelines(&server.client, &acknowledged).await, "{place}");
        noticed += u64::from(rebuilt);
        drop(server);
        std::fs::remove_dir_all(&dir).unwrap();
    }
    assert!(noticed > 0, "not one of {places} bits was needed");
}

#[tokio::test(flavor = "multi_thread")]
async fn repair_names_corrupt_checkpoints_and_changes_nothing_unless_asked() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("data");
    let (acknowledged, before) = create_checkpointed_folder(&dir).await;
    let (code, shown) = repair(&dir, &[]);
    assert_eq!(code, 0, "{shown}");
    assert!(shown.contains("nothing is damaged"), "{shown}");
    corrupt(&dir.join("checkpoints/db"), 97);
    let damaged = std::fs::read(dir.join("checkpoints/db")).unwrap();
    let (code, shown) = repair(&dir, &[]);
    assert_eq!(code, 5, "{shown}");
    assert!(shown.contains("checkpoints: damaged") && shown.contains("nothing is lost"), "{shown}");
    assert_eq!(std::fs::read(dir.join("checkpoints/db")).unwrap(), damaged);
    let (code, shown) = repair(&dir, &["--json"]);
    let json: serde_json::Value = serde_json::from_str(&shown).expect("it is json");
    assert_eq!(code, 5, "{shown}");
    assert_eq!(json["whole"], false);
    assert_eq!(json["mendable"], true);
    assert!(json["checkpoints"]["damage"].is_string(), "{json}");
    let (code, shown) = repair(&dir, &["--apply"]);
    assert_eq!(code, 0, "{shown}");
    assert!(dir.join("checkpoints.damaged-1/db").exists(), "{shown}");
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    assert_all_present(&server.client, &acknowledged).await;
    assert_eq!(before, report_and_timelines(&server.client, &acknowledged).await);
}
