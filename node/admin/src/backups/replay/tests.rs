//! Replays logs of two shards that the tests write themselves. An entry is written as its history
//! and index, such as `a3`. The backup ends with `a1` in every group.

use super::*;
use crate::backups::archive::BucketCredentials;
use crate::backups::shipped::format;
use bytes::Bytes;
use serde_json::json;
use sojourn_cluster::{EntryKind, Position};
use sojourn_engine::backup::shipped::{encode_entries, link_to};
use sojourn_proto::stored::{ShippedHeader, ShippedRange};

const BACKUP: &str = "19700101T000000Z";
const LATER_BACKUP: &str = "19700101T000030Z";
const SECOND: i64 = 1_000_000;

struct Location {
    folder: tempfile::TempDir,
    archive: Archive,
}

fn entry(label: &str) -> MachineEntry {
    let at = Position { term: 1, node: 1, index: label[1..].parse().unwrap() };
    MachineEntry { at, kind: EntryKind::Decisions, body: Bytes::from(label.to_owned()) }
}

fn backup() -> Manifest {
    let hash = format!("{:016x}", link_to(&entry("a1")).hash);
    let group =
        json!({ "position": 1, "hash": "", "entry_hash": hash, "history": [], "state": [] });
    let at = "1970-01-01T00:00:00Z";
    let manifest = json!({
        "format": 1, "level": 12, "id": BACKUP, "cluster": "c", "at": at, "full_at": at,
        "catalog": group, "shards": [group, group],
    });
    serde_json::from_value(manifest).unwrap()
}

impl Location {
    fn new() -> Location {
        let folder = tempfile::tempdir().unwrap();
        let place = folder.path().display().to_string();
        let archive = Archive::open(&place, false, BucketCredentials::default(), None).unwrap();
        Location { folder, archive }
    }

    /// Ships an object at a time in seconds. Each shard's text is the entry before its range,
    /// followed by the range's entries; it is empty if the node does not own the shard.
    async fn ship(&self, backup: &str, node: u64, second: i64, shards: [&str; 2]) -> String {
        let mut header = ShippedHeader { cluster: "c".to_owned(), node, ..Default::default() };
        let mut body = Vec::new();
        for (shard, labels) in [(None, "a1"), (Some(0), shards[0]), (Some(1), shards[1])] {
            let entries = Vec::from_iter(labels.split_whitespace().map(entry));
            let Some((after, own)) = entries.split_first() else {
                continue;
            };
            let last = link_to(own.last().unwrap_or(after));
            let pages = if own.is_empty() { Vec::new() } else { encode_entries(own).unwrap() };
            header.ranges.push(ShippedRange {
                shard,
                after: Some(link_to(after)),
                last: Some(last),
                through: last.index,
                complete_at: second * SECOND,
                bytes: pages.len() as u64,
            });
            body.extend(pages);
        }

        let name = format!("log/c/{backup}/{second:04}-{node}-0.log");
        format::write(&self.archive, &name, header, body).await.unwrap();
        name
    }

    /// Returns the entries that were applied to each shard. Shard 1 takes an entry only once shard
    /// 0 has reached the index that `needs` returns for it.
    async fn replay_with(&self, needs: impl Fn(u64) -> u64) -> ([String; 2], LogEnd) {
        let log = ShippedLog::find(&self.archive, &backup()).await.unwrap().unwrap();
        let mut applied: [Vec<String>; 2] = Default::default();
        let mut reached = 1;
        let offer = |group: GroupKey, entry: &MachineEntry| -> Result<Offered, String> {
            match group {
                Some(0) => reached = entry.at.index,
                _ if needs(entry.at.index) > reached => {
                    return Ok(Offered::Waits { decided_at: 0 });
                }
                _ => {}
            }
            let label = String::from_utf8(entry.body.to_vec()).unwrap();
            applied[group.unwrap() as usize].push(label);
            Ok(Offered::Applied)
        };
        let end = log.replay(offer).await.unwrap();
        (applied.map(|labels| labels.join(" ")), end)
    }

    async fn replay(&self) -> ([String; 2], LogEnd) {
        self.replay_with(|_| 0).await
    }
}

#[tokio::test]
async fn overlapping_and_misdated_objects_give_each_entry_once() {
    let location = Location::new();
    location.ship(BACKUP, 1, 10, ["a1 a2 a3", "a1"]).await;
    location.ship(BACKUP, 2, 15, ["a1 a2", ""]).await;
    location.ship(BACKUP, 3, 20, ["a4 a5", ""]).await;
    location.ship(BACKUP, 2, 25, ["a2 a3 a4", ""]).await;
    location.ship(LATER_BACKUP, 1, 40, ["a5 a6", "a1 a7"]).await;

    let (applied, end) = location.replay().await;
    assert_eq!(applied, ["a2 a3 a4 a5 a6", "a7"]);
    assert_eq!((end.complete_at(), end.gaps.len()), (40 * SECOND, 0));
}

#[tokio::test]
async fn a_clock_that_was_ahead_for_a_while_does_not_move_the_restore_point() {
    const YEAR_2200: i64 = 7_258_118_400;

    // By the time of the restore, the wrong time may or may not have passed.
    for wrong_time in [5_000, YEAR_2200] {
        let location = Location::new();
        location.ship(BACKUP, 1, 10, ["a1 a2", "a1"]).await;
        location.ship(BACKUP, 1, wrong_time, ["a2 a3", "a1"]).await;
        location.ship(BACKUP, 1, 30, ["a3 a4", "a1"]).await;

        let (applied, end) = location.replay().await;
        assert_eq!(applied, ["a2 a3 a4", ""]);
        assert_eq!((end.complete_at(), end.gaps.len()), (30 * SECOND, 0));
    }

    // Nothing was shipped after the clock had been corrected.
    let location = Location::new();
    location.ship(BACKUP, 1, 10, ["a1 a2", "a1"]).await;
    location.ship(BACKUP, 1, YEAR_2200, ["a2 a3", "a1"]).await;
    let (applied, end) = location.replay().await;
    assert_eq!(applied, ["a2 a3", ""]);
    assert_eq!(end.complete_at(), 10 * SECOND);
}

#[tokio::test]
async fn the_log_corrects_the_time_of_a_backup_that_is_dated_in_the_future() {
    let location = Location::new();
    location.ship(BACKUP, 1, 10, ["a1 a2", "a1"]).await;

    let misdated = Manifest { at: "2200-01-01T00:00:00Z".parse().unwrap(), ..backup() };
    let log = ShippedLog::find(&location.archive, &misdated).await.unwrap().unwrap();
    assert_eq!(log.verify().await.unwrap().complete_at(), 10 * SECOND);
}

#[tokio::test]
async fn a_lost_object_ends_only_the_shards_that_need_it() {
    for why in ["missing", "header", "checksum"] {
        let location = Location::new();
        location.ship(BACKUP, 1, 10, ["a1 a2", "a1 a2"]).await;
        let lost = location.ship(BACKUP, 1, 20, ["a2 a3", "a2"]).await;
        location.ship(BACKUP, 1, 30, ["a3 a4", "a2 a3"]).await;

        let file = location.folder.path().join(lost);
        let bytes = std::fs::read(&file).unwrap();
        match why {
            "missing" => std::fs::remove_file(file).unwrap(),
            "header" => std::fs::write(file, "").unwrap(),
            _ => std::fs::write(file, &bytes[..bytes.len() - 1]).unwrap(),
        }

        let (applied, end) = location.replay().await;
        assert_eq!(applied, ["a2", "a2 a3"]);
        assert_eq!(end.complete_at(), 10 * SECOND);
        assert!(end.gaps[0].contains("in shard 0 since 1970-01-01T00:00:10Z"), "{:?}", end.gaps);
        assert!(end.gaps.concat().contains(why), "{:?}", end.gaps);
    }
}

#[tokio::test]
async fn an_entry_waits_for_a_later_object_and_is_left_out_if_that_never_comes() {
    let location = Location::new();
    location.ship(BACKUP, 2, 10, ["", "a1 a2 a3"]).await;
    location.ship(BACKUP, 2, 20, ["", "a3 a4 a5 a6"]).await;
    location.ship(BACKUP, 1, 25, ["a1 a2 a3 a4", ""]).await;

    let (applied, end) = location.replay_with(|index| index).await;
    assert_eq!(applied, ["a2 a3 a4", "a2 a3 a4"]);
    assert_eq!((end.complete_at(), end.gaps.len()), (10 * SECOND, 0));
}

#[tokio::test]
async fn a_second_history_is_left_out_in_every_shard() {
    // The first history wrote a2 and a3 to shard 0. Each case is what the second history shipped.
    let cases: [&[(&str, u64, [&str; 2])]; 5] = [
        &[(BACKUP, 1, ["a1", "a1 b2"])],
        &[(BACKUP, 2, ["", "a1 b2"]), (BACKUP, 3, ["a1 b2", ""])],
        &[(BACKUP, 2, ["", "a1 b2"]), (BACKUP, 3, ["a2 b3 b4", ""])],
        &[(BACKUP, 2, ["", "a1 b2"]), (LATER_BACKUP, 3, ["b2 b3", ""])],
        &[(BACKUP, 2, ["", "a1 b2"]), (LATER_BACKUP, 3, ["b7 b8", ""])],
    ];
    for objects in cases {
        let location = Location::new();
        location.ship(BACKUP, 1, 10, ["a1 a2 a3", "a1"]).await;
        for (second, &(backup, node, shards)) in (40..).zip(objects) {
            location.ship(backup, node, second, shards).await;
        }

        let (applied, end) = location.replay().await;
        assert_eq!(applied, ["a2 a3", ""], "{objects:?}");
        assert_eq!(end.complete_at(), 10 * SECOND);
        assert!(end.gaps[0].contains("set back to a copy"), "{objects:?}: {:?}", end.gaps);
    }
}

#[tokio::test]
async fn the_consent_log_shows_idle_time_and_a_missing_tail() {
    let location = Location::new();
    location.ship(BACKUP, 1, 10, ["a1 a2", "a1"]).await;
    let (_, mut end) = location.replay().await;
    let span = |shard, up_to, second: i64| ConsentSpan {
        shard,
        up_to,
        current_at: second * SECOND,
        ..Default::default()
    };

    let idle = [span(None, 1, 50), span(Some(0), 2, 50), span(Some(1), 1, 50)];
    assert_eq!(end.compare_with_consent_log(&idle), None);
    assert_eq!(end.complete_at(), 50 * SECOND);

    let tail = end.compare_with_consent_log(&[span(Some(1), 2, 59)]).unwrap();
    assert_eq!(
        tail,
        "the changes in shard 1 since 1970-01-01T00:00:50Z; the cluster ran until at least \
         1970-01-01T00:00:59Z"
    );
}
