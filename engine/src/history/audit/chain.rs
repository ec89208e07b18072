//! Prepares audit rows for storage: sets their expiry, and links each to the row before it.

use crate::history::Store;
use sha2::{Digest, Sha256};
use sojourn_proto::stored::{AuditChain, AuditRecord};
use sojourn_proto::v1::AuditRow;

/// How many days rows are kept unless `audit.keep_days` is set.
pub const DEFAULT_RETENTION_DAYS: u32 = 400;
/// The outcome of an operation that was carried out.
pub const OK_OUTCOME: &str = "ok";
/// The most bytes in a row's object or detail.
const MAX_TEXT_BYTES: usize = 512;
const DAY_MICROS: i64 = 86_400_000_000;

/// Sets a row's time, expiry and defaults, and truncates its texts, before it is proposed. All rows
/// from the same day expire together.
pub(crate) fn finalise_row(row: &mut AuditRow, at: i64, history: &Store) {
    row.at = at;
    row.expires = (at / DAY_MICROS + 1 + i64::from(history.audit_keep_days())) * DAY_MICROS;
    row.count = row.count.max(1);
    if row.outcome.is_empty() {
        row.outcome = OK_OUTCOME.to_owned();
    }
    for text in [&mut row.object, &mut row.detail] {
        text.truncate(text.floor_char_boundary(MAX_TEXT_BYTES));
    }
}

/// Adds a row to the end of a chain, as part of applying the entry at `index`.
pub(crate) fn append_to_chain(
    chain: &mut AuditChain,
    shard: Option<u16>,
    index: u64,
    mut row: AuditRow,
) -> AuditRecord {
    row.at = row.at.max(chain.at);
    row.shard = shard.map(u32::from);
    row.number = chain.number + 1;
    row.previous = std::mem::take(&mut chain.hash);
    row.hash = hex::encode(Sha256::digest(sojourn_proto::audit::hashed_text(&row)));
    *chain = AuditChain { number: row.number, at: row.at, hash: row.hash.clone() };
    AuditRecord { index, row: Some(row) }
}
