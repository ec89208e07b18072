//! Receives a snapshot from the leader.
//!
//! The replica is unchanged until the whole snapshot is durable, at which point openraft installs
//! it.

use crate::error::CheckpointError;
use crate::format::{self, Covering};
use crate::group::Group;
use crate::id::NodeId;
use crate::machine::Machine;
use crate::transport::{SnapshotAnswer, SnapshotIn, SnapshotPart};
use crate::types::{SnapshotHandle, SnapshotMeta, Vote};
use crate::wire;
use openraft::Snapshot;
use sojourn_proto::cluster as proto;
use std::sync::Arc;
use tokio::sync::mpsc;

/// The maximum length of a snapshot ID, in bytes.
const MAX_SNAPSHOT_ID_BYTES: usize = 256;

/// Receives a snapshot from node `from`, and reports progress and the outcome to it.
pub(crate) async fn receive(
    group: Group,
    from: NodeId,
    begin: proto::SnapshotBegin,
    stream: SnapshotIn,
) {
    let SnapshotIn { mut parts, answers } = stream;
    let taken = tokio::select! {
        biased;
        () = group.closed() => Err("the group is closed on this node".to_owned()),
        taken = receive_all(&group, from, begin, &mut parts, &answers) => taken,
    };
    let last = match taken {
        Ok(vote) => SnapshotAnswer::Installed(proto::SnapshotInstalled {
            vote: Some(format::vote_record(&vote)),
        }),
        Err(why) => {
            tracing::warn!(group = %group.id(), node = from, %why, "did not accept a snapshot");
            SnapshotAnswer::Refused(proto::Refused { why, behind: false })
        }
    };
    // If the leader has disconnected, it will retry.
    drop(answers.send(last).await);
}

async fn receive_all(
    group: &Group,
    from: NodeId,
    begin: proto::SnapshotBegin,
    parts: &mut mpsc::Receiver<SnapshotPart>,
    answers: &mpsc::Sender<SnapshotAnswer>,
) -> Result<Vote, String> {
    let vote = wire::decode_sender_vote(from, true, begin.vote.as_ref())?;
    let at = wire::validate_snapshot_metadata(group.id().0, begin.cover.as_ref())?;
    if begin.id.len() > MAX_SNAPSHOT_ID_BYTES {
        return Err(format!(
            "the snapshot's name has {} bytes, the limit is {MAX_SNAPSHOT_ID_BYTES}",
            begin.id.len()
        ));
    }
    group.check_may_follow_leader(vote)?;

    let replica = group.replica().clone();
    let _one = replica.try_lock_for_snapshot().ok_or("another snapshot is being received")?;

    let mine = group.vote();
    let higher = mine.partial_cmp(&vote) == Some(std::cmp::Ordering::Greater);
    if higher || replica.applied_log_id() >= Some(at) {
        return Ok(mine);
    }

    let machine = replica.machine();
    let executor = replica.executor();
    let history = {
        let replica = replica.clone();
        executor
            .blocking(move || replica.call_machine(|machine| Ok(machine.history_upto())))
            .await??
    };
    let wanted =
        proto::SnapshotWanted { history_upto: history.map(|at| format::position(&at.into())) };
    let gone = |_| "the leader is gone".to_owned();
    answers.send(SnapshotAnswer::Wanted(wanted)).await.map_err(gone)?;

    // This replica cannot own the group until its state is complete, so an election would only
    // disrupt the leader.
    let _quiet = group.block_candidacy();
    let mut received =
        replica.clone().begin_incoming_checkpoint().await.map_err(|e| e.to_string())?;
    let mut taken = 0_u64;
    let mut history_done = false;

    loop {
        let part = parts.recv().await.ok_or("the stream was interrupted")?;
        match part {
            SnapshotPart::Begin(_) => return Err("received the snapshot's header twice".to_owned()),
            SnapshotPart::History(piece) if !history_done => {
                taken += piece.len() as u64;
                let machine = machine.clone();
                run(&executor, move || catch_machine_panic(&*machine, |m| m.take_history(&piece)))
                    .await?;
            }
            SnapshotPart::HistoryEnd(end) if !history_done => {
                history_done = true;
                if end.kept {
                    let machine = machine.clone();
                    run(&executor, move || {
                        catch_machine_panic(&*machine, |m| m.history_taken(at.into()))
                    })
                    .await?;
                }
            }
            SnapshotPart::Chunks(chunks) if history_done => {
                taken += chunks.chunks.iter().map(|c| c.len() as u64).sum::<u64>();
                received = run(&executor, move || {
                    received.put(chunks.first, &chunks.chunks).map_err(|e| e.to_string())?;
                    Ok(received)
                })
                .await?;
            }
            SnapshotPart::End(end) if history_done => {
                let cover = begin.cover.clone().unwrap_or_default();
                let meta = SnapshotMeta {
                    last_log_id: cover.log_id(),
                    last_membership: cover.stored_membership(),
                    snapshot_id: begin.id.clone(),
                };
                let finished = run(&executor, move || {
                    received
                        .end(cover, end.chunks, end.crc)
                        .map_err(|e: CheckpointError| e.to_string())
                });

                let (manifest, pin) = finished.await?;
                let handle = SnapshotHandle {
                    manifest: Some(manifest),
                    store: replica.store(),
                    machine: None,
                    _pin: Some(Arc::new(pin)),
                    own: true,
                };
                let snapshot = Snapshot { meta, snapshot: Box::new(handle) };

                tracing::info!(group = %group.id(), node = from, id = %begin.id, bytes = taken, event = "snapshot_received", "received a snapshot");
                return group.install_snapshot(vote, snapshot).await;
            }
            SnapshotPart::History(_) | SnapshotPart::HistoryEnd(_) => {
                return Err("received history after its end marker".to_owned());
            }
            SnapshotPart::Chunks(_) | SnapshotPart::End(_) => {
                return Err("received chunks before the end of the history".to_owned());
            }
        }

        answers.send(SnapshotAnswer::TakenBytes(taken)).await.map_err(gone)?;
    }
}

async fn run<T: Send + 'static>(
    executor: &crate::env::Executor,
    work: impl FnOnce() -> Result<T, String> + Send + 'static,
) -> Result<T, String> {
    executor.blocking(work).await?
}

fn catch_machine_panic<T>(
    machine: &dyn Machine,
    call: impl FnOnce(&dyn Machine) -> Result<T, String>,
) -> Result<T, String> {
    crate::replica::catch_machine_panic(machine, call)
}
