//! The audit trail. The catalog and each shard keep a hash chain of rows, and a row travels in the
//! same log entry as the change that it describes.
//!
//! The API runs each handler [`with_operation`] an [`Operation`]. Every change that the handler
//! proposes is attributed to that operation automatically, so handlers contain no audit code.
//! `docs/decisions/0014-audit-trail.md` explains the design.

pub mod query;

use crate::hashing::keyed_hash;
use sojourn_journey::data::signal::Identifier;
use sojourn_journey::data::time::Time;
use sojourn_proto::stored::AuditRecord;
use sojourn_proto::v1::AuditRow;
use std::sync::Arc;

/// The object type of people. Rows store their IDs, and their names are looked up when a row is
/// read.
pub const USER_OBJECT_TYPE: &str = "user";

/// A request that is being handled.
#[derive(Clone, Debug)]
pub struct Operation {
    /// The fields that all of the operation's audit rows share: its caller, workspace and name.
    pub row: AuditRow,
    /// The cluster's key, from which pseudonyms are derived.
    pub key: Option<Vec<u8>>,
}

tokio::task_local! {
    static CURRENT_OPERATION: Option<Arc<Operation>>;
}

/// Runs a future so that the changes it proposes are attributed to an operation.
pub fn with_operation<F: Future>(
    operation: Option<Arc<Operation>>,
    future: F,
) -> impl Future<Output = F::Output> {
    CURRENT_OPERATION.scope(operation, future)
}

/// Keeps the current operation for a future that will run in another task.
pub fn inherit_operation<F: Future>(future: F) -> impl Future<Output = F::Output> {
    with_operation(current_operation(), future)
}

/// The operation that this task is handling.
pub fn current_operation() -> Option<Arc<Operation>> {
    CURRENT_OPERATION.try_with(Clone::clone).ok().flatten()
}

/// Identifies a customer without revealing the identifier. It cannot be computed without the
/// cluster's key.
pub fn pseudonym(key: &[u8], workspace: &str, customer: &Identifier) -> [u8; 16] {
    let words = ["customer pseudonym", workspace, customer.name.as_str(), customer.value.as_str()];
    let mac = keyed_hash(key, &words);
    std::array::from_fn(|index| mac[index])
}

/// A pseudonym as rows show it. Empty if the cluster has no key yet.
pub fn pseudonym_text(key: Option<&[u8]>, workspace: &str, customer: &Identifier) -> String {
    key.map(|key| hex::encode(pseudonym(key, workspace, customer))).unwrap_or_default()
}

/// Writes a row to the process's log, for an external collector.
pub(crate) fn log(record: &AuditRecord) {
    let Some(row) = &record.row else { return };
    let chain = row.shard.map(|shard| format!("shard {shard}"));
    tracing::info!(
        target: "sojourn::audit",
        at = %Time(row.at),
        chain = chain.as_deref().unwrap_or("catalog"),
        number = row.number,
        principal = row.principal,
        via = row.via,
        credential = row.credential,
        address = row.address,
        workspace = row.workspace,
        operation = row.operation,
        object_type = row.object_type,
        object = row.object,
        customer = row.customer,
        outcome = row.outcome,
        fields = row.fields.join(","),
        detail = row.detail,
        count = row.count,
        hash = row.hash,
    );
}
