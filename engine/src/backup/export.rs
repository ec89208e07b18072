//! Exports a shard up to its *mark*, the log position chosen for the backup. The pages contain the
//! history up to the last checkpoint, that checkpoint, and the log from there to the mark. The
//! shard keeps applying entries during the export.

use super::{format_hash, push_part};
use crate::catalog::Catalog;
use crate::clock;
use crate::history::send::OutgoingHistory;
use crate::owner::Shard;
use bytes::Bytes;
use prost::Message;
use sojourn_cluster::{EntryKind, Export, HistoryPieces, Position, entry_hash};
use sojourn_proto::stored::backup_part::Part;
use sojourn_proto::stored::{BackupEntry, BackupMark, SeenSignals};
use sojourn_proto::v1;
use tokio::time::Instant;

/// The target size of a page, before compression.
const PAGE_BYTES: usize = 1 << 20;
/// zstd's fastest standard level, which leaves the CPU for signals.
pub(super) const COMPRESSION_LEVEL: i32 = 1;

/// A snapshot of a shard or the catalog, which a backup reads page by page.
pub struct BackupPages {
    history: Option<OutgoingHistory>,
    newest: [u64; 2],
    state: Box<dyn Iterator<Item = Result<Part, String>> + Send>,
}

/// The timestamp for a backup. Fails until the cluster has confirmed this node's clock, because the
/// timestamp decides which older backups are deleted.
fn confirmed_time() -> Result<i64, String> {
    let now = clock::confirmed_now().ok_or("this node's time is not confirmed yet")?;
    Ok(now.0)
}

fn mark_body(anchor: BackupMark, at: i64) -> Bytes {
    BackupMark { at, ..anchor }.encode_to_vec().into()
}

/// Fixes the log position at which a shard is backed up. This node must own the shard. With an
/// `anchor`, the shipped log can continue from that position.
///
/// # Errors
/// The node has lost the shard, or cannot read it now. A retry may succeed.
pub async fn begin_shard_backup(
    shard: &Shard,
    history_after: u64,
    anchor: Option<BackupMark>,
    until: Instant,
) -> Result<(v1::MarkBackupResponse, BackupPages), String> {
    let held = shard.group.hold_checkpoint().await;
    let at = confirmed_time()?;
    let body = anchor.map_or_else(Bytes::new, |anchor| mark_body(anchor, at));
    let mark = shard
        .group
        .propose(EntryKind::Verify, body.clone(), until)
        .await
        .map_err(|e| e.to_string())?;
    let hash = <[u8; 16]>::try_from(mark.reply.as_ref()).map_err(|e| e.to_string())?;
    let history = shard.machine.history.start_sending(shard.number, history_after, 0)?;
    let export = held.export(mark.at.index)?;
    let answer = v1::MarkBackupResponse {
        feature_level: 0,
        keep_days: 0,
        merge_steps: 0,
        node: mark.at.node,
        position: mark.at.index,
        hash: format_hash(u128::from_be_bytes(hash)),
        at,
        history_up_to: history.last_log_index(),
        entry_hash: anchor.map(|_| entry_hash(mark.at, EntryKind::Verify, &body)),
    };
    Ok((
        answer,
        BackupPages {
            history: Some(history),
            newest: [0; 2],
            state: Box::new(into_backup_parts(export)),
        },
    ))
}

/// Takes the catalog's snapshot for a backup. This node must own the catalog. With an `anchor`, the
/// position is exact, so that the shipped log can continue from it.
///
/// # Errors
/// The node no longer owns the catalog.
pub async fn begin_catalog_backup(
    catalog: &Catalog,
    discarded: &SeenSignals,
    anchor: Option<BackupMark>,
    until: Instant,
) -> Result<(v1::MarkBackupResponse, BackupPages), String> {
    let at = confirmed_time()?;
    let group = catalog.group();
    let confirmed = match anchor {
        Some(anchor) => {
            let marked = group.propose(EntryKind::Verify, mark_body(anchor, at), until).await;
            marked.map(|mark| mark.at)
        }
        None => group.read_index(until).await,
    };
    let confirmed = confirmed.map_err(|e| e.to_string())?;

    let (state, last_entry) = catalog.state_and_last_entry();
    let last_entry = last_entry.filter(|_| anchor.is_some());
    let stored = state.to_parts();
    // Otherwise, read the index after the state, so that no revision in the state is higher.
    let applied = last_entry.map(|entry| entry.index).or(group.figures().applied_index);
    let last_row = stored.rest.audit.as_ref().map_or(0, |chain| chain.number);
    let (hash, pages) =
        tokio::task::spawn_blocking(move || (stored.hash(), stored.encode(PAGE_BYTES)))
            .await
            .map_err(|e| e.to_string())?;

    let mut rows = catalog.history().stream_catalog_audit(last_row).map_err(|e| e.to_string())?;
    let rows = std::iter::from_fn(move || rows.next_piece().transpose())
        .map(|piece| Ok(Part::CatalogAudit(piece?.into())));

    let answer = v1::MarkBackupResponse {
        feature_level: catalog.level().get(),
        keep_days: 0,
        merge_steps: 0,
        node: confirmed.node,
        position: applied.unwrap_or(confirmed.index),
        hash: format_hash(hash),
        at,
        history_up_to: 0,
        entry_hash: last_entry.map(|entry| entry.hash),
    };

    let discarded = [Ok(Part::Discarded(discarded.encode_to_vec().into()))];
    let state = pages.map(|page| Ok(Part::Catalog(page.into())));
    Ok((
        answer,
        BackupPages {
            history: None,
            newest: [0; 2],
            state: Box::new(state.chain(rows).chain(discarded)),
        },
    ))
}

fn into_backup_parts(mut export: Export) -> impl Iterator<Item = Result<Part, String>> + Send {
    let entry =
        |Position { term, node, index }, kind, body| BackupEntry { term, node, index, kind, body };
    let checkpoint = Part::Checkpoint(entry(export.at, 0, Bytes::new()));
    let entries = std::mem::take(&mut export.entries).into_iter();
    std::iter::from_fn(move || export.next_chunk().transpose())
        .map(|chunk| Ok(Part::Chunk(chunk?.into())))
        .chain([Ok(checkpoint)])
        .chain(entries.map(move |e| Ok(Part::Entry(entry(e.at, e.kind as u32, e.body)))))
}

impl BackupPages {
    /// The next page. Blocks.
    ///
    /// # Errors
    /// The history or state cannot be read. Do not call this again after an error.
    pub fn next_page(&mut self) -> Result<v1::ReadBackupResponse, String> {
        let is_history = self.history.is_some();
        let mut page = Vec::new();
        let mut ended = false;
        while page.len() < PAGE_BYTES && !ended {
            let part = match &mut self.history {
                Some(history) => history.next_piece()?.map(|piece| Part::History(piece.into())),
                None => self.state.next().transpose()?,
            };
            match part {
                Some(part) => push_part(&mut page, part),
                None => ended = true,
            }
        }
        if let Some(history) = self.history.take_if(|_| ended) {
            self.newest = history.boundary_hashes();
        }
        let [continues, newest] = self.newest;
        let data =
            zstd::bulk::compress(&page, COMPRESSION_LEVEL).map_err(|e| e.to_string())?.into();
        Ok(v1::ReadBackupResponse {
            data,
            history: is_history,
            last: ended && !is_history,
            continues,
            newest,
        })
    }
}
