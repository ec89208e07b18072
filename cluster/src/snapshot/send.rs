//! Sends a snapshot to another node.

use super::{PART_BYTES, SendOptions};
use crate::checkpoint::{CheckpointStore, StoreFault};
use crate::format::{self, Covering, Manifest};
use crate::id::{GroupId, NodeId, Position};
use crate::machine::HistoryPieces;
use crate::transport::{SnapshotAnswer, SnapshotOut, SnapshotPart, Transport, TransportError};
use crate::types::{SnapshotHandle, TypeConfig, Vote};
use openraft::Snapshot;
use sojourn_proto::cluster as proto;
use std::time::Duration;
use tokio::time::Instant;

/// The rate-limited stream of one outgoing snapshot.
struct PartStream {
    out: SnapshotOut,
    within: Duration,
    begun: Instant,
    sent_bytes: u64,
    bytes_per_second: u64,
}

enum TransferOutcome {
    Installed(Vote),
    Broken(String),
}

type ReceiverResponse = Option<Result<SnapshotAnswer, TransportError>>;

impl PartStream {
    /// Converts a response to the transfer's outcome, or to `None` if it only reports progress.
    fn final_outcome(answer: ReceiverResponse) -> Option<TransferOutcome> {
        match answer {
            Some(Ok(SnapshotAnswer::TakenBytes(_))) => None,
            Some(Ok(SnapshotAnswer::Installed(installed))) => {
                let vote = installed.vote.as_ref().map(format::vote);
                Some(vote.map_or_else(
                    || TransferOutcome::Broken("its response has no vote".to_owned()),
                    TransferOutcome::Installed,
                ))
            }
            Some(Ok(SnapshotAnswer::Refused(refused))) => {
                Some(TransferOutcome::Broken(refused.why))
            }
            Some(Ok(SnapshotAnswer::Wanted(_))) => {
                Some(TransferOutcome::Broken("it sent its initial response twice".to_owned()))
            }
            Some(Err(error)) => Some(TransferOutcome::Broken(error.to_string())),
            None => Some(TransferOutcome::Broken("the stream has ended".to_owned())),
        }
    }

    /// Sends one part as soon as the rate limit and the receiver allow.
    async fn send(&mut self, part: SnapshotPart, bytes: usize) -> Result<(), TransferOutcome> {
        // The limit applies to the average since the start, so the sender can catch up after a
        // pause.
        let due_seconds = self.sent_bytes as f64 / self.bytes_per_second.max(1) as f64;
        let due = self.begun + Duration::from_secs_f64(due_seconds.min(86_400.0));
        self.sent_bytes += bytes as u64;
        let latest = due.max(Instant::now()) + self.within;

        let mut part = Some(part);
        let SnapshotOut { parts, answers } = &mut self.out;
        loop {
            tokio::select! {
                biased;
                answer = answers.recv() => {
                    if let Some(ended) = Self::final_outcome(answer) {
                        return Err(ended);
                    }
                }
                room = async { tokio::time::sleep_until(due).await; parts.reserve().await } => {
                    let room = match room {
                        Ok(room) => room,
                        // The stream has closed. Check `answers` for the reason.
                        Err(_) => return Err(match tokio::time::timeout_at(latest, answers.recv()).await {
                            Ok(answer) => Self::final_outcome(answer).unwrap_or_else(|| TransferOutcome::Broken("the stream has ended".to_owned())),
                            Err(_) => TransferOutcome::Broken("the stream has ended".to_owned()),
                        }),
                    };
                    if let Some(part) = part.take() {
                        room.send(part);
                    }
                    return Ok(());
                }
                () = tokio::time::sleep_until(latest) => {
                    let why = format!("it accepted no data for {} ms", self.within.as_millis());
                    return Err(TransferOutcome::Broken(why));
                }
            }
        }
    }

    async fn next_response(&mut self) -> ReceiverResponse {
        match tokio::time::timeout(self.within, self.out.answers.recv()).await {
            Ok(answer) => answer,
            Err(_) => Some(Ok(SnapshotAnswer::Refused(proto::Refused {
                why: format!("it did not respond within {} ms", self.within.as_millis()),
                behind: false,
            }))),
        }
    }
}

/// Sends `snapshot` to `target`, and returns the target's vote once it has installed the snapshot
/// or is already past it. `within` is the timeout for each step.
pub(crate) async fn send(
    transport: &dyn Transport,
    group: GroupId,
    target: NodeId,
    vote: Vote,
    snapshot: Snapshot<TypeConfig>,
    pace: &SendOptions,
    within: Duration,
) -> Result<Vote, String> {
    let handle = *snapshot.snapshot;
    let manifest = handle.manifest.clone().ok_or("there is no checkpoint to send yet")?;
    let out = transport.open_snapshot(target).await.map_err(|e| e.to_string())?;
    let mut stream = PartStream {
        out,
        within,
        begun: Instant::now(),
        sent_bytes: 0,
        bytes_per_second: pace.bytes_per_second,
    };
    tracing::info!(%group, node = target, id = %snapshot.meta.snapshot_id, "sending a snapshot");
    match send_all_parts(
        &mut stream,
        group,
        vote,
        snapshot.meta.snapshot_id,
        &handle,
        &manifest,
        pace,
    )
    .await
    {
        TransferOutcome::Installed(vote) => Ok(vote),
        TransferOutcome::Broken(why) => Err(why),
    }
}

/// Sends all parts and waits for the receiver's final response.
async fn send_all_parts(
    stream: &mut PartStream,
    group: GroupId,
    vote: Vote,
    id: String,
    handle: &SnapshotHandle,
    manifest: &Manifest,
    pace: &SendOptions,
) -> TransferOutcome {
    let begin = proto::SnapshotBegin {
        vote: Some(format::vote_record(&vote)),
        cover: manifest.cover.clone(),
        id,
    };
    if let Err(ended) = stream.send(SnapshotPart::Begin(begin), 0).await {
        return ended;
    }

    let wanted = match stream.next_response().await {
        Some(Ok(SnapshotAnswer::Wanted(wanted))) => wanted,
        other => {
            return PartStream::final_outcome(other).unwrap_or_else(|| {
                TransferOutcome::Broken(
                    "it acknowledged data before saying what it needs".to_owned(),
                )
            });
        }
    };

    let history_upto = wanted.history_upto.as_ref().map(format::log_id).map(Position::from);
    if let Err(ended) = send_history(stream, handle, history_upto, manifest, pace).await {
        return ended;
    }
    if let Err(ended) = send_chunks(stream, group, handle, manifest, pace).await {
        return ended;
    }

    loop {
        let answer = stream.next_response().await;
        if let Some(ended) = PartStream::final_outcome(answer) {
            return ended;
        }
    }
}

async fn send_history(
    stream: &mut PartStream,
    handle: &SnapshotHandle,
    has: Option<Position>,
    manifest: &Manifest,
    pace: &SendOptions,
) -> Result<(), TransferOutcome> {
    let broken = |why: String| TransferOutcome::Broken(format!("cannot send the history: {why}"));
    let upto = manifest.log_id().map(Position::from);
    let mut kept = false;
    if let Some(machine) = handle.machine.clone()
        && let Some(upto) = upto
    {
        let opened = pace
            .executor
            .blocking(move || machine.history_after(has, upto))
            .await
            .map_err(broken)?
            .map_err(broken)?;

        kept = opened.is_some();
        let mut pieces = opened;
        while let Some(source) = pieces.take() {
            let (source, piece) = pace
                .executor
                .blocking(move || next_piece(source))
                .await
                .map_err(broken)?
                .map_err(broken)?;
            let Some(piece) = piece else { break };
            let bytes = piece.len();
            stream.send(SnapshotPart::History(piece.into()), bytes).await?;
            pieces = Some(source);
        }
    }

    let end = proto::SnapshotHistoryEnd { kept };
    stream.send(SnapshotPart::HistoryEnd(end), 0).await
}

type Piece = (Box<dyn HistoryPieces>, Option<Vec<u8>>);

fn next_piece(mut source: Box<dyn HistoryPieces>) -> Result<Piece, String> {
    let piece = source.next_piece()?;
    Ok((source, piece))
}

async fn send_chunks(
    stream: &mut PartStream,
    group: GroupId,
    handle: &SnapshotHandle,
    manifest: &Manifest,
    pace: &SendOptions,
) -> Result<(), TransferOutcome> {
    let broken =
        |why: String| TransferOutcome::Broken(format!("the checkpoint cannot be read: {why}"));
    let mut number = 0_u32;
    let mut crc = 0_u32;

    for generation in &manifest.generations {
        let mut from = 0_u32;
        while from < generation.chunks {
            let store = handle.store.clone();
            let generation = generation.number;
            let read = pace.executor.blocking(move || read_part(&*store, group, generation, from));
            let (chunks, bytes) = read.await.map_err(broken)?.map_err(broken)?;
            if chunks.is_empty() {
                return Err(broken(format!("chunk {from} of generation {generation} is missing")));
            }

            for chunk in &chunks {
                crc = crc32c::crc32c_append(crc, chunk);
            }
            let count = u32::try_from(chunks.len()).unwrap_or(u32::MAX);
            let part = proto::SnapshotChunks {
                first: number,
                chunks: chunks.into_iter().map(Into::into).collect(),
            };
            stream.send(SnapshotPart::Chunks(part), bytes).await?;
            from = from.saturating_add(count);
            number = number.saturating_add(count);
        }
    }

    let end = proto::SnapshotEnd { chunks: number, crc };
    stream.send(SnapshotPart::End(end), 0).await
}

/// Reads enough chunks to fill one part, starting at `from`. Also returns their size in bytes.
fn read_part(
    store: &dyn CheckpointStore,
    group: GroupId,
    generation: u64,
    from: u32,
) -> Result<(Vec<Vec<u8>>, usize), String> {
    let mut chunks: Vec<Vec<u8>> = Vec::new();
    let mut bytes = 0;
    let read = store.read_chunks_from(group, generation, from, &mut |number, chunk| {
        if number as usize != from as usize + chunks.len() {
            return Err(StoreFault {
                what: format!("chunk {number} follows {} others", chunks.len()),
                damaged: true,
            });
        }

        bytes += chunk.len();
        chunks.push(chunk.to_vec());
        if bytes >= PART_BYTES {
            // The part is full, and only an error stops the read.
            return Err(StoreFault { what: String::new(), damaged: false });
        }
        Ok(())
    });

    match read {
        Err(fault) if bytes < PART_BYTES => Err(fault.what),
        _ => Ok((chunks, bytes)),
    }
}
