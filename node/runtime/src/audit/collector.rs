//! Collects the rows that have no log entry of their own, and appends them once a minute. Limits
//! keep a flood of bad requests from filling the log, the disk or this node's memory.

use super::{chains, new_row};
use crate::access::Caller;
use crate::context::ApiContext;
use crate::errors;
use parking_lot::Mutex;
use sojourn_engine::clock;
use sojourn_journey::data::time::Time;
use sojourn_proto::audit::hashed_text;
use sojourn_proto::rpc::{self, Rpc as _};
use sojourn_proto::v1::AuditRow;
use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;
use tonic::{Code, Status};

const FLUSH_INTERVAL: Duration = Duration::from_secs(60);
/// The most distinct refusals a minute that get a row of their own. As many more rows count the
/// rest by cause and network.
const MAX_REFUSAL_ROWS_PER_MINUTE: usize = 100;
/// With this many rows waiting, they are appended early.
const FLUSH_THRESHOLD_ROWS: usize = 1_000;
/// With this many rows waiting, further reads are only counted by operation.
const MAX_PENDING_ROWS: usize = 10_000;
/// The number of rows that fills a request to the catalog's owner.
pub(super) const MAX_ROWS_PER_BATCH: usize = 200;

/// The rows that this node has yet to append.
#[derive(Default)]
pub struct Collector {
    waiting: Mutex<PendingRows>,
    /// Held while rows are being appended.
    flushing: tokio::sync::Mutex<()>,
    full: Notify,
    /// Rows on their way to the catalog's owner.
    pub(super) outgoing: chains::AppendBatcher,
}

#[derive(Default)]
struct PendingRows {
    /// By content. Each has the time of its first call.
    rows: HashMap<String, AuditRow>,
    /// How many rows refusals have taken this minute.
    refusals: usize,
}

impl PendingRows {
    /// Counts a call in an identical row that is waiting, or adds its row if `has_room`. Returns
    /// whether it did either.
    fn add(&mut self, row: &AuditRow, has_room: bool) -> bool {
        let key = hashed_text(row);
        if let Some(same) = self.rows.get_mut(&key) {
            same.count = same.count.saturating_add(1);
        } else if has_room {
            let at = clock::wall().0;
            let count = 1;
            self.rows.insert(key, AuditRow { at, count, ..row.clone() });
        } else {
            return false;
        }
        true
    }

    fn add_refusal(&mut self, row: &AuditRow, address: Option<IpAddr>) {
        let before = self.rows.len();
        if !self.add(row, self.refusals < MAX_REFUSAL_ROWS_PER_MINUTE) {
            let mut summary = AuditRow {
                via: "anonymous".to_owned(),
                address: address.map(network_prefix).unwrap_or_default(),
                operation: "System.RefusedCalls".to_owned(),
                outcome: row.outcome.clone(),
                detail: row.detail.clone(),
                ..AuditRow::default()
            };
            if !self.add(&summary, self.refusals < 2 * MAX_REFUSAL_ROWS_PER_MINUTE) {
                summary.address.clear();
                self.add(&summary, true);
            }
        }
        self.refusals += self.rows.len() - before;
    }
}

fn network_prefix(address: IpAddr) -> String {
    match address {
        IpAddr::V4(ip) => format!("{}/24", Ipv4Addr::from_bits(ip.to_bits() >> 8 << 8)),
        IpAddr::V6(ip) => format!("{}/48", Ipv6Addr::from_bits(ip.to_bits() >> 80 << 80)),
    }
}

impl Collector {
    /// Notes a failed login. `principal` is the person that it was for, or 0. The name that was
    /// typed is never recorded, because it may be a password.
    pub fn note_failed_login(&self, cause: &'static str, principal: u64, address: Option<IpAddr>) {
        let caller = Caller { address, ..Caller::ANONYMOUS };
        let mut row = new_row(&caller, "People.Login", "");
        row.outcome = "unauthenticated".to_owned();
        row.detail = cause.replace('_', " ");
        if principal != 0 {
            row.object_type = "user".to_owned();
            row.object = principal.to_string();
        }
        self.waiting.lock().add_refusal(&row, address);
    }

    /// Notes a successful call.
    pub(super) fn note_success(&self, row: AuditRow) {
        let mut waiting = self.waiting.lock();
        let count = waiting.rows.len();
        if !waiting.add(&row, count < MAX_PENDING_ROWS) {
            let summary = AuditRow {
                via: "system".to_owned(),
                operation: row.operation,
                detail: "too many calls to list".to_owned(),
                ..AuditRow::default()
            };
            waiting.add(&summary, true);
        }
        if count >= FLUSH_THRESHOLD_ROWS {
            self.full.notify_one();
        }
    }
}

/// Notes a request that was refused for lack of credentials or permissions.
pub fn note_refusal(
    api: &ApiContext,
    caller: &Caller,
    operation: &str,
    workspace: &str,
    status: &Status,
) {
    // This is how the console finds out that it must show the login page.
    if operation == rpc::access::WhoAmI::PATH
        && errors::reason(status).as_deref() == Some("no_credentials")
    {
        return;
    }
    // Any other name is text that the caller made up.
    let exists = workspace == "default"
        || api.catalog.state().workspaces.get(workspace).is_some()
        || api.catalog.newest_view().workspace(workspace).is_some();
    let mut row = new_row(caller, operation, if exists { workspace } else { "" });
    let is_unknown = status.code() == Code::Unauthenticated;
    row.outcome = if is_unknown { "unauthenticated" } else { "denied" }.to_owned();
    row.detail = errors::reason(status).unwrap_or_default().replace('_', " ");
    if let Some(id) = errors::rejected_credential_id(status) {
        row.credential = id;
    }
    api.audit.waiting.lock().add_refusal(&row, caller.address);
}

/// Appends the rows that are waiting. Those that cannot be appended keep waiting.
///
/// # Errors
/// The catalog cannot be changed.
pub async fn flush(api: &ApiContext) -> Result<(), Status> {
    let collector = &api.audit;
    let _one_at_a_time = collector.flushing.lock().await;
    let mut rows: Vec<_> = collector.waiting.lock().rows.clone().into_iter().collect();
    if rows.is_empty() {
        return Ok(());
    }
    rows.sort_by_key(|(_, row)| row.at);
    for batch in rows.chunks(MAX_ROWS_PER_BATCH) {
        chains::append(api, batch.iter().map(|(_, row)| with_time_in_detail(row)).collect())
            .await?;
        let mut waiting = collector.waiting.lock();
        for (key, appended) in batch {
            // More calls may have been counted meanwhile.
            if let Some(mut row) = waiting.rows.remove(key)
                && row.count > appended.count
            {
                row.at = clock::wall().0;
                row.count -= appended.count;
                waiting.rows.insert(key.clone(), row);
            }
        }
    }
    Ok(())
}

/// A row's time becomes that of its batch, so its detail keeps the time of the first call.
fn with_time_in_detail(row: &AuditRow) -> AuditRow {
    let first = Time(row.at - row.at % 1_000_000);
    let separator = if row.detail.is_empty() { "" } else { "; " };
    AuditRow { detail: format!("{}{separator}first at {first}", row.detail), ..row.clone() }
}

/// Appends this node's rows once a minute, until the node stops.
pub async fn run(api: Arc<ApiContext>) {
    // Pseudonyms need the key.
    crate::cluster_key::create_key_in_advance(api.clone()).await;
    let mut due = Instant::now() + FLUSH_INTERVAL;
    loop {
        let is_due = tokio::time::timeout_at(due, api.audit.full.notified()).await.is_err();
        let flushed = flush(&api).await;
        if is_due {
            due = Instant::now() + FLUSH_INTERVAL;
        }
        match flushed {
            Ok(()) if is_due => api.audit.waiting.lock().refusals = 0,
            Ok(()) => {}
            Err(status) => {
                tracing::warn!(
                    error = status.message(),
                    "could not append collected audit rows; they will be retried"
                );
                tokio::time::sleep(Duration::from_secs(5)).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_audited_refusals_is_counted_in_a_bounded_number_of_rows() {
        let collector = Collector::default();
        for n in 0..50_000 {
            let address = Ipv4Addr::from_bits(0x0a00_0000 + n * 64);
            collector.note_failed_login("wrong_password", 0, Some(address.into()));
        }
        let rows = &collector.waiting.lock().rows;
        assert_eq!(rows.len(), 2 * MAX_REFUSAL_ROWS_PER_MINUTE + 1);
        assert_eq!(rows.values().map(|row| row.count).sum::<u32>(), 50_000);
        assert!(rows.values().any(|row| row.address == "10.0.30.0/24" && row.count == 4));
    }
}
