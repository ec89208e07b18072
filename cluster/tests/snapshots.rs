//! A sender can abandon a snapshot at any point without leaking resources on the receiver.

use crate::common::{SHARD, default_deadline, until};
use crate::harness::*;
use bytes::Bytes;
use sojourn_cluster::open_checkpoints;
use sojourn_cluster::transport::peers::PeerTransport;
use sojourn_cluster::transport::{SnapshotAnswer, SnapshotOut, SnapshotPart, Transport};
use sojourn_proto::cluster as proto;
use std::sync::Arc;

/// A bare transport that acts as node 2 and connects to node 1.
async fn sender_transport(world: &TestCluster) -> Arc<PeerTransport> {
    let transport = PeerTransport::bind(peer_config(2)).await.expect("it listens");
    let address = world.node(1).transport.local_addr().to_string();
    transport.set_address(1, Some(address));
    transport
}

/// Begins a snapshot that is ahead of whatever node 1 has.
async fn begin_snapshot(giver: &PeerTransport) -> (SnapshotOut, SnapshotAnswer) {
    let mut out = giver.open_snapshot(1).await.expect("it is opened");
    let vote = proto::VoteRecord { term: 900, node: 2, committed: true };
    let at = proto::LogPosition { term: 899, node: 2, index: 10_000 };
    let voters = proto::VoterSet { nodes: vec![1, 2] };
    let cover = proto::Cover {
        group: SHARD.0,
        at: Some(at),
        membership: Some(proto::MembershipRecord {
            voters: vec![voters],
            ..proto::MembershipRecord::default()
        }),
        membership_at: Some(at),
    };
    let begin =
        proto::SnapshotBegin { vote: Some(vote), cover: Some(cover), id: "from afar".to_owned() };
    out.parts.send(SnapshotPart::Begin(begin)).await.expect("there is room");
    let received = tokio::time::timeout_at(default_deadline(), out.answers.recv()).await;
    let answer = received.expect("in time").expect("an answer");
    (out, answer.expect("no error"))
}

/// Retries until node 1 accepts a new snapshot.
async fn retry_until_snapshot_accepted(giver: &PeerTransport) -> SnapshotOut {
    let deadline = default_deadline();
    loop {
        match begin_snapshot(giver).await {
            (out, SnapshotAnswer::Wanted(_)) => return out,
            (_, answer) => assert!(tokio::time::Instant::now() < deadline, "{answer:?}"),
        }
    }
}

#[test]
fn an_abandoned_snapshot_does_not_block_the_next() {
    run_with_cluster(async |world| {
        world.start(1, Participation::Voter(vec![1])).await;
        world.propose_text("before").await;
        let giver = sender_transport(world).await;
        // Drop the transfer, as openraft does when the membership changes.
        let (given_up, answer) = begin_snapshot(&giver).await;
        assert!(matches!(answer, SnapshotAnswer::Wanted(_)), "{answer:?}");
        let (second, answer) = begin_snapshot(&giver).await;
        let SnapshotAnswer::Refused(refused) = answer else {
            panic!("two at once: {answer:?}");
        };
        assert!(refused.why.contains("another snapshot is being received"));
        drop((given_up, second));
        retry_until_snapshot_accepted(&giver).await;
        world.propose_text("after").await;
    });
}

#[test]
fn snapshots_do_not_leak_connections() {
    run_with_cluster(async |world| {
        world.start(1, Participation::Voter(vec![1])).await;
        world.owner().await;
        let giver = sender_transport(world).await;
        let transport = world.node(1).transport.clone();
        until("node 2 is connected", || transport.figures().incoming == 1).await;
        for _ in 0..20 {
            let (mut refused, answer) = begin_snapshot(&giver).await;
            if matches!(answer, SnapshotAnswer::Wanted(_)) {
                // Provoke a rejection by ending the snapshot without first ending its history.
                let end = SnapshotPart::End(proto::SnapshotEnd::default());
                drop(refused.parts.send(end).await);
                let last = refused.answers.recv().await.expect("an answer");
                assert!(matches!(last, Ok(SnapshotAnswer::Refused(_))), "{last:?}");
            }
            // The receiver closes the stream even though the sender keeps it open.
            let end = tokio::time::timeout_at(default_deadline(), refused.answers.recv()).await;
            assert!(end.expect("it ends").is_none_or(|last| last.is_err()));
        }
        until("only the link is left", || transport.figures().incoming == 1).await;
    });
}

#[test]
fn an_abandoned_snapshot_with_queued_parts_does_not_block_the_next() {
    run_with_cluster(async |world| {
        world.start(1, Participation::Voter(vec![1])).await;
        world.owner().await;
        let giver = sender_transport(world).await;
        let (out, answer) = begin_snapshot(&giver).await;
        assert!(matches!(answer, SnapshotAnswer::Wanted(_)), "{answer:?}");

        // Simulate a slow disk on the receiver, so that all parts arrive before the first is
        // stored.
        let chronicle = world.node(1).keeper.chronicle.clone();
        let (locked, wait) = std::sync::mpsc::channel();
        let (go, stopped) = std::sync::mpsc::channel::<()>();
        let slow = tokio::task::spawn_blocking(move || {
            let held = chronicle.lock();
            locked.send(()).expect("the test waits");
            stopped.recv().expect("the test says when");
            drop(held);
        });
        wait.recv().expect("it is locked");

        for _ in 0..40 {
            let piece = SnapshotPart::History(Bytes::new());
            out.parts.send(piece).await.expect("there is room");
        }
        drop(out);

        go.send(()).expect("it waits");
        slow.await.expect("it ends");
        retry_until_snapshot_accepted(&giver).await;
    });
}

/// Encodes an uncompressed chunk: checksum, compression flag, length and body.
fn chunk(body: &[u8]) -> Bytes {
    let length = u32::try_from(body.len()).expect("it is small");
    let rest = [&[0], &length.to_le_bytes()[..], body].concat();
    [&crc32c::crc32c(&rest).to_le_bytes()[..], &rest].concat().into()
}

#[test]
fn the_next_snapshot_deletes_the_chunks_of_an_interrupted_one() {
    run_with_cluster(async |world| {
        world.start(1, Participation::Voter(vec![1])).await;
        world.owner().await;
        let giver = sender_transport(world).await;
        for _ in 0..5 {
            let mut out = retry_until_snapshot_accepted(&giver).await;
            let end = proto::SnapshotHistoryEnd { kept: false };
            let chunks = proto::SnapshotChunks {
                first: 0,
                chunks: vec![chunk(b"some"), chunk("größer".as_bytes())],
            };
            for part in [SnapshotPart::HistoryEnd(end), SnapshotPart::Chunks(chunks)] {
                out.parts.send(part).await.expect("there is room");
                let answer = out.answers.recv().await;
                let taken = matches!(answer, Some(Ok(SnapshotAnswer::TakenBytes(_))));
                assert!(taken, "{answer:?}");
            }
        }
        world.kill(1).await;
        let cfg = crate::common::config(world.folder(1));
        let (store, _) = open_checkpoints(&cfg).expect("it opens");
        let left = store.generations(SHARD).expect("it can be read");
        assert!(left.len() <= 1, "only the last may be there: {left:?}");
    });
}
