//! Rebuilds a shard or the catalog from a backup's pages. All functions here block.

use super::for_each_part;
use crate::catalog::CatalogDecoder;
use crate::history::{RetentionLimits, Store};
use crate::panics::panic_text;
use crate::shard::env::ShardEnv;
use crate::shard::replica::checkpoint;
use crate::shard::replica::machine::ShardMachine;
use prost::Message;
use sojourn_cluster::{EntryKind, Machine, Position};
use sojourn_journey::data::time::Span;
use sojourn_proto::stored::backup_part::Part;
use sojourn_proto::stored::{BackupEntry, SeenSignals};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// An empty shard that keeps all receipts. The restored node applies its own retention later.
pub fn empty_shard(shard: u16, history: Arc<Store>) -> ShardMachine {
    let keep = RetentionLimits { window: Span(i64::MAX), bytes: u64::MAX, ended: None };
    ShardMachine::new(shard, history, keep, ShardEnv::real())
}

/// Applies the next pages to a shard, and returns the position of their last log entry.
///
/// # Errors
/// The pages are damaged, out of order, or from a later release.
pub fn apply_pages(machine: &ShardMachine, pages: &[u8]) -> Result<Option<Position>, String> {
    let position =
        |entry: &BackupEntry| Position { term: entry.term, node: entry.node, index: entry.index };
    let mut last = None;
    for_each_part(pages, |part| match part {
        Part::History(piece) => machine.take_history(&piece),
        Part::Chunk(chunk) => machine.restore_chunk(&chunk),
        Part::Checkpoint(at) => machine.restore_end(Some(position(&at))),
        Part::Entry(entry) => {
            let kind = EntryKind::from_number(entry.kind)
                .ok_or("an entry was written by a later version of Sojourn")?;
            let at = *last.insert(position(&entry));
            // The state machine panics on an entry that it cannot read.
            let applied = catch_unwind(AssertUnwindSafe(|| machine.apply(at, kind, &entry.body)));
            applied.map(drop).map_err(|panic| panic_text(panic.as_ref()))
        }
        Part::Catalog(_) | Part::CatalogAudit(_) | Part::Discarded(_) => {
            Err("found the catalog, expected a shard".to_owned())
        }
    })?;
    Ok(last)
}

/// The number of customers in the last checkpoint that ends within a shard's state pages.
///
/// # Errors
/// As [`apply_pages`].
pub fn read_customer_count(pages: &[u8]) -> Result<Option<u64>, String> {
    let mut count = None;
    for_each_part(pages, |part| {
        if let Part::Chunk(chunk) = part {
            count = checkpoint::customer_count(&chunk).map_err(|e| e.to_string())?.or(count);
        }
        Ok(())
    })?;
    Ok(count)
}

/// Decodes the part of the catalog that the next pages hold.
///
/// # Errors
/// As [`apply_pages`].
pub fn decode_catalog_pages(catalog: &mut CatalogDecoder, pages: &[u8]) -> Result<(), String> {
    for_each_part(pages, |part| {
        match part {
            Part::Catalog(bytes) => catalog.push(&bytes)?,
            Part::CatalogAudit(_) | Part::Discarded(_) => {}
            _ => return Err("found a shard, expected the catalog".to_owned()),
        }
        Ok(())
    })
}

/// Copies the audit rows from the catalog's pages into `history`. They are synced to disk by the
/// catalog's first checkpoint.
///
/// # Errors
/// As [`apply_pages`].
pub fn import_catalog_audit(history: &Store, pages: &[u8]) -> Result<(), String> {
    for_each_part(pages, |part| match part {
        Part::CatalogAudit(piece) => history.receive_catalog_audit(&piece),
        _ => Ok(()),
    })
}

/// Reads from the catalog's pages which signal types had signals discarded instead of recorded.
///
/// # Errors
/// As [`apply_pages`].
pub fn read_discarded_types(pages: &[u8]) -> Result<SeenSignals, String> {
    let mut found = SeenSignals::default();
    for_each_part(pages, |part| match part {
        Part::Discarded(bytes) => found.merge(bytes).map_err(|e| e.to_string()),
        _ => Ok(()),
    })?;
    Ok(found)
}
