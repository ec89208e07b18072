//! How far a request's work has come, and whether its steps observe the request's deadline.

use super::table::Table;
use parking_lot::Mutex;
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use std::sync::{Arc, Weak};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};
use tonic::Status;

/// The progress of one request's work.
#[derive(Default)]
pub struct ReportProgress {
    workspace: String,
    /// The workspace's [`last_erasure_time`] when the work started.
    last_erasure: i64,
    is_long_running: watch::Sender<bool>,
    counts: Mutex<ProgressCounts>,
}

#[derive(Default)]
struct ProgressCounts {
    tables: Vec<Weak<Table>>,
    passes_started: usize,
    slices_in_pass: usize,
    slices_done: usize,
}

impl ReportProgress {
    pub(super) fn new(api: &ApiContext, workspace: &str) -> ReportProgress {
        ReportProgress {
            workspace: workspace.to_owned(),
            last_erasure: last_erasure_time(api, workspace),
            ..ReportProgress::default()
        }
    }

    /// Lets the work's steps ignore the deadline, at which the request reports their progress.
    pub(super) fn mark_long_running(&self) {
        self.is_long_running.send_replace(true);
    }

    pub(super) fn is_long_running(&self) -> bool {
        *self.is_long_running.borrow()
    }

    pub(super) async fn wait_until_long_running(&self) {
        let mut changes = self.is_long_running.subscribe();
        // This cannot fail while `self` has the sender.
        drop(changes.wait_for(|is_long_running| *is_long_running).await);
    }

    /// Awaits `work`. Returns `None` at the deadline, unless the work is long-running by then.
    pub(crate) async fn timeout_unless_long_running<T>(
        &self,
        deadline: Instant,
        work: impl Future<Output = T>,
    ) -> Option<T> {
        let mut work = Box::pin(work);
        if let Ok(result) = timeout_at(deadline, &mut work).await {
            return Some(result);
        }
        if self.is_long_running() { Some(work.await) } else { None }
    }

    /// Includes the reading of a table in the progress.
    pub(super) fn track_table_loading(&self, table: &Arc<Table>) {
        self.counts.lock().tables.push(Arc::downgrade(table));
    }

    pub(super) fn start_pass(&self, slice_count: usize) {
        let mut counts = self.counts.lock();
        counts.tables.clear();
        counts.passes_started += 1;
        counts.slices_in_pass = slice_count;
        counts.slices_done = 0;
    }

    pub(super) fn record_slice_done(&self) {
        self.counts.lock().slices_done += 1;
    }

    /// Fails if the node is stopping, or if the work may include someone who has been erased since.
    pub(super) fn check_not_interrupted(&self, api: &ApiContext) -> Result<(), Status> {
        if api.closing.is_cancelled() {
            return Err(Status::unavailable("the node is stopping; try another"));
        }
        if self.started_before_last_erasure(api) {
            let text = "a customer was erased, so the report must restart; try again shortly";
            return Err(errors::still_preparing_status(text, &[]));
        }
        Ok(())
    }

    pub(super) fn started_before_last_erasure(&self, api: &ApiContext) -> bool {
        last_erasure_time(api, &self.workspace) != self.last_erasure
    }

    /// The error that reports the progress, and tells the caller how to get a result.
    pub(super) fn to_status(&self, can_resume: bool) -> Status {
        let counts = self.counts.lock();
        let tables = counts.tables.iter().filter_map(Weak::upgrade);
        let unread = tables.filter(|table| !table.is_loaded());
        if let Some(percent) = unread.map(|table| table.percent_read()).min() {
            return still_reading_error(percent);
        }

        let pass = counts.passes_started.max(1);
        let percent = (100 * counts.slices_done / counts.slices_in_pass.max(1)).min(99);
        let position = format!("in pass {pass} ({percent}% done)");
        let text = if can_resume {
            format!("the report is still being computed, {position}; try again shortly")
        } else {
            format!(
                "the report ran out of time {position}; allow more time, or repeat the request with the same `sojourn-request-id` header until it finishes"
            )
        };
        let progress = [
            ("step", "computing".to_owned()),
            ("pass", pass.to_string()),
            ("percent", percent.to_string()),
        ];
        errors::still_preparing_status(&text, &progress)
    }
}

pub(super) fn still_reading_error(percent: u64) -> Status {
    let text = format!(
        "the paths for this report are still being read ({percent}% done); try again shortly"
    );
    errors::still_preparing_status(
        &text,
        &[("step", "reading".to_owned()), ("percent", percent.to_string())],
    )
}

/// When an erasure last removed data from a workspace, or 0 if none has.
pub(crate) fn last_erasure_time(api: &ApiContext, workspace: &str) -> i64 {
    let state = api.catalog.state();
    let found = state.erasures.erased_until().find(|(name, _)| *name == workspace);
    found.map_or(0, |(_, time)| time)
}
