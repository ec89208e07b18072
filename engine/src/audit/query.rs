//! Reads the rows of one chain that match a filter.

use crate::history::{HistoryError, Store};
use sojourn_proto::cluster::{ReadChainRequest, ReadChainResponse};
use sojourn_proto::stored::AuditPosition;
use sojourn_proto::v1::{AuditFilter, AuditRow};

/// The most rows that one read examines.
const MAX_SCANNED_ROWS: usize = 50_000;

/// Reads from this node's copy of a chain. Blocks.
///
/// # Errors
/// The history cannot be read.
pub fn read(
    history: &Store,
    shard: Option<u16>,
    request: &ReadChainRequest,
) -> Result<ReadChainResponse, HistoryError> {
    let filter = request.filter.clone().unwrap_or_default();
    let operation = filter.operation.to_lowercase();
    // Bounds are exclusive (time, row number) pairs. Row numbers start at 1, so a 0 includes the
    // rows at `since` and excludes those at `until`.
    let mut after = (filter.since.unwrap_or(0), 0);
    let mut before = (filter.until.unwrap_or(i64::MAX), 0);
    match request.from.as_ref().map(|from| (from.at, from.number)) {
        Some(from) if request.oldest_first => after = after.max(from),
        Some(from) => before = before.min(from),
        None => {}
    }

    let mut response = ReadChainResponse::default();
    let mut examined = 0;
    history.visit_audit_rows(shard, (after, before), request.oldest_first, |record| {
        if response.rows.len() >= request.limit as usize || examined == MAX_SCANNED_ROWS {
            response.more = true;
            return false;
        }

        examined += 1;
        let row = record.row.unwrap_or_default();
        response.scanned = Some(position(&row));
        let visible = request.workspace.iter().all(|only| *only == row.workspace);
        if visible && matches(&filter, &operation, &row) {
            response.rows.push(row);
        }
        true
    })?;
    Ok(response)
}

/// A row's place in its chain.
pub fn position(row: &AuditRow) -> AuditPosition {
    AuditPosition { at: row.at, number: row.number }
}

fn matches(filter: &AuditFilter, operation: &str, row: &AuditRow) -> bool {
    let pseudonym = filter.pseudonym.as_str();
    // A name in the filter can resolve to several comma-separated IDs, because a deleted
    // principal's name can be reused.
    let lists = |ids: &str, id: &str| ids.split(',').any(|one| one == id);
    (filter.actor.is_empty() || lists(&filter.actor, &row.principal.to_string()))
        && (operation.is_empty() || row.operation.to_lowercase().contains(operation))
        && (filter.object.is_empty()
            || [&row.object, &row.object_type].contains(&&filter.object)
            || (row.object_type == super::USER_OBJECT_TYPE && lists(&filter.object, &row.object)))
        && (filter.outcome.is_empty() || filter.outcome == row.outcome)
        && (pseudonym.is_empty() || row.customer == pseudonym || row.detail.ends_with(pseudonym))
}
