//! Damaged history is either reported or harmless. It never causes a panic or a silent gap.

use super::support::*;
use std::path::Path;

type Damage = fn(&Path);

const DAMAGES: [(&str, Damage); 4] = [
    ("bytes", |file| corrupt(file, 61)),
    ("a bit", |file| flip_bit(file, used_bytes(file) / 2)),
    ("half", |file| truncate(file, used_bytes(file) / 2)),
    ("gone", |file| std::fs::remove_file(file).unwrap()),
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn damage_to_each_kind_of_history_file_is_detected_or_harmless() {
    damage_files(false).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: every keyspace has the same kinds of file"]
async fn damage_to_any_history_file_is_detected_or_harmless() {
    damage_files(true).await;
}

/// Damages every file of the history, or only one file of each name.
async fn damage_files(every_file: bool) {
    let folder = tempfile::tempdir().unwrap();
    let template = folder.path().join("template");
    let server = Server::expect_start(&template, NO_CHECKPOINTS).await;
    publish(&server.client).await;
    let mut acknowledged = send_all(&server.client, 0..20).await;
    server.stop();
    let server = Server::expect_start(&template, NO_CHECKPOINTS).await;
    acknowledged.extend(send_all(&server.client, 20..25).await);
    let before = report_and_timelines(&server.client, &acknowledged).await;
    server.kill();

    let root = template.join("history");
    let mut refused = Vec::new();
    let mut unharmed = Vec::new();
    let mut tried = std::collections::BTreeSet::new();
    for file in files(&root) {
        let name = file.strip_prefix(&template).unwrap().to_owned();
        if std::fs::metadata(&file).unwrap().len() == 0
            || !(every_file || tried.insert(name.file_name().map(ToOwned::to_owned)))
        {
            continue;
        }
        for (how, damage) in DAMAGES {
            let what = format!("{} {how}", name.display());
            let dir = folder.path().join("data");
            copy_all(&template, &dir);
            damage(&dir.join(&name));

            match Server::start(&dir, NO_CHECKPOINTS).await {
                Err(ended) => {
                    ended.assert_data_error(&["history", "copy"]);
                    // `repair` reports the same damage.
                    let (code, shown) = repair(&dir, &[]);
                    assert_eq!(code, 5, "{what}: {}\n{shown}", ended.log);
                    assert!(shown.contains("history: damaged"), "{what}: {shown}");
                    refused.push(what);
                }
                Ok(server) => {
                    // The damaged data was not needed.
                    assert_nothing_lost(
                        &what,
                        &missing_receipts(&server.client, &acknowledged).await,
                    );
                    assert_eq!(
                        before,
                        report_and_timelines(&server.client, &acknowledged).await,
                        "{what}"
                    );
                    server.stop();
                    unharmed.push(what);
                }
            }
            std::fs::remove_dir_all(&dir).unwrap();
        }
    }

    assert!(refused.len() > 10, "refused {refused:?}, unharmed {unharmed:?}");
}

/// A history from a backup that is older than the rest would have a gap.
#[tokio::test(flavor = "multi_thread")]
async fn a_history_older_than_the_rest_of_the_data_directory_is_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("data");
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    publish(&server.client).await;
    send_all(&server.client, 0..10).await;
    server.stop();
    let older = folder.path().join("older");
    copy_all(&dir.join("history"), &older);
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    let acknowledged = send_all(&server.client, 10..20).await;
    server.stop();
    let newer = folder.path().join("newer");
    std::fs::rename(dir.join("history"), &newer).unwrap();
    copy_all(&older, &dir.join("history"));
    let ended = Server::start(&dir, NO_CHECKPOINTS).await.err().expect("it refuses");
    ended.assert_data_error(&["history", "it ends at entry", "was complete up to", "copy"]);
    let (code, shown) = repair(&dir, &["--apply"]);
    assert_eq!(code, 5, "{shown}");
    assert!(shown.contains("it ends at entry"), "{shown}");
    // the refusal did no harm
    std::fs::remove_dir_all(dir.join("history")).unwrap();
    std::fs::rename(&newer, dir.join("history")).unwrap();
    let server = Server::expect_start(&dir, NO_CHECKPOINTS).await;
    assert_all_present(&server.client, &acknowledged).await;
    report_and_timelines(&server.client, &acknowledged).await;
}
