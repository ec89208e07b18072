//! Repeats a call at the record where its customer or execution lives now.
//!
//! A handler on the owner returns [`moved_status`] or [`merging_status`]. The node that received
//! the call acts on both, so owners never forward, clients never see a redirect, and a call that
//! meets no pointer takes no extra hop.

use crate::errors;
use crate::forward::context::CallContext;
use sojourn_engine::linking::{JitteredBackoff, MERGE_IN_PROGRESS};
use sojourn_journey::data::identifier::ExecutionId;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};

const MOVED_REASON: &str = "moved";
const MAX_RETRY_DELAY: Duration = Duration::from_millis(100);

/// The record at which a call continues.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordLocation {
    /// The record's hash.
    pub hash: u64,
    /// The execution to look for there, once it is known.
    pub execution: Option<ExecutionId>,
}

impl fmt::Display for RecordLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.hash)?;
        self.execution.map_or(Ok(()), |id| write!(f, "/{id}"))
    }
}

impl FromStr for RecordLocation {
    type Err = String;

    fn from_str(text: &str) -> Result<RecordLocation, String> {
        let (hash, execution) = match text.split_once('/') {
            Some((hash, id)) => (hash, Some(id.parse()?)),
            None => (text, None),
        };
        let hash = u64::from_str_radix(hash, 16).map_err(|error| error.to_string())?;
        Ok(RecordLocation { hash, execution })
    }
}

/// Tells [`follow`] to continue at another record.
pub fn moved_status(to: RecordLocation) -> Status {
    errors::with_reason(Code::Unavailable, MOVED_REASON, to.to_string())
}

/// Tells [`follow`] to start again once a merge or unlink has finished.
pub fn merging_status() -> Status {
    errors::reply_to_status(MERGE_IN_PROGRESS)
}

/// Whether a status is [`moved_status`] or [`merging_status`].
pub fn is_redirect(status: &Status) -> bool {
    matches!(errors::reason(status).as_deref(), Some(MOVED_REASON | "merging"))
}

/// Makes a call at the record with the hash `start`, and again wherever that redirects it.
/// `attempt` receives the call, with [`CallContext::record`] set, and the hash of the record to
/// ask.
///
/// # Errors
/// Those of `attempt`, or [`merging_status`] if a merge does not finish before the deadline.
pub async fn follow<T, F>(
    call: &CallContext,
    start: u64,
    attempt: impl Fn(CallContext, u64) -> F,
) -> Result<T, Status>
where
    F: Future<Output = Result<T, Status>>,
{
    let mut call = *call;
    let mut pauses = JitteredBackoff::up_to(MAX_RETRY_DELAY);
    loop {
        let hash = call.record.map_or(start, |record| record.hash);
        let status = match attempt(call, hash).await {
            Err(status) if !call.forwarded && is_redirect(&status) => status,
            result => return result,
        };
        call.record = status.message().parse().ok();
        if call.record.is_none() {
            pauses.wait().await;
        }
        if Instant::now() + MAX_RETRY_DELAY >= call.until {
            return Err(merging_status());
        }
    }
}
