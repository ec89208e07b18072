//! Lets long work outlast its request, so that a retry continues it.
//!
//! When the sender of a request with an ID stops waiting, its work is *parked*, and keeps running.
//! Their next identical request with that ID takes it over. An answer ends all of a request's
//! attempts, so the request after it is current.
//!
//! Work without an ID is never parked. Its retry would look the same as a new request, which must
//! include the signals that have arrived in between.

use super::PathsService;
use super::progress::ReportProgress;
use crate::limits;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use sojourn_node_runtime::forward::context::CallContext;
use std::any::{Any, TypeId};
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, Weak};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until};
use tonic::Status;

/// A response of any type, so that one list can hold all parked work.
type TypeErasedResult = Result<Box<dyn Any + Send>, Status>;

/// What all attempts of one request have in common.
#[derive(PartialEq)]
struct RequestKey {
    workspace: String,
    principal: u64,
    request_id: Option<u64>,
    response_type: TypeId,
    request: Vec<u8>,
}

/// A request across its attempts. If they overlap, each starts its own work.
struct ResumableRequest {
    key: RequestKey,
    is_answered: AtomicBool,
}

/// A request's task, which is cancelled when this is dropped.
struct ReportTask {
    request: Arc<ResumableRequest>,
    progress: Arc<ReportProgress>,
    task: JoinHandle<TypeErasedResult>,
}

impl Drop for ReportTask {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// The work that awaits a retry.
#[derive(Default)]
pub struct ParkedReportTasks {
    /// Each with the time at which it expires, the oldest first.
    waiting: Mutex<Vec<(Instant, ReportTask)>>,
    /// The requests that have work, whether or not it is parked.
    requests: Mutex<Vec<Weak<ResumableRequest>>>,
}

impl ParkedReportTasks {
    /// Returns the unanswered request with this key, or else a new one.
    fn find_or_add_request(&self, key: RequestKey) -> Arc<ResumableRequest> {
        let mut all = self.requests.lock();
        all.retain(|request| request.upgrade().is_some_and(|one| !one.is_answered.load(SeqCst)));
        let known = all.iter().filter_map(Weak::upgrade).find(|request| request.key == key);
        known.unwrap_or_else(|| {
            let request = Arc::new(ResumableRequest { key, is_answered: AtomicBool::new(false) });
            all.push(Arc::downgrade(&request));
            request
        })
    }

    fn mark_answered(&self, request: &Arc<ResumableRequest>) {
        request.is_answered.store(true, SeqCst);
        self.waiting.lock().retain(|(_, work)| !Arc::ptr_eq(&work.request, request));
    }

    fn take(&self, request: &Arc<ResumableRequest>) -> Option<ReportTask> {
        let mut all = self.waiting.lock();
        let index = all.iter().position(|(_, work)| Arc::ptr_eq(&work.request, request))?;
        Some(all.remove(index).1)
    }

    fn park(self: &Arc<Self>, work: ReportTask) {
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        let expiry = Instant::now() + limits::MAX_REPORT_RETRY_GAP;

        let mut all = self.waiting.lock();
        if all.len() >= limits::MAX_PARKED_REPORTS {
            all.remove(0);
        }
        all.push((expiry, work));

        let parked = self.clone();
        runtime.spawn(async move {
            sleep_until(expiry).await;
            parked.waiting.lock().retain(|(other, _)| *other > expiry);
        });
    }

    /// Cancels a workspace's work, and drops its uncollected results.
    pub(super) fn cancel_workspace(&self, workspace: &str) {
        self.waiting.lock().retain(|(_, work)| work.request.key.workspace != workspace);
    }
}

/// Parks unfinished work when an attempt ends, which it also does if the caller disconnects.
struct ParkOnDropGuard<'a> {
    api: &'a PathsService,
    unfinished: Option<ReportTask>,
}

impl Drop for ParkOnDropGuard<'_> {
    fn drop(&mut self) {
        if let Some(work) = self.unfinished.take()
            && work.request.key.request_id.is_some()
            && !work.request.is_answered.load(SeqCst)
            && !work.progress.started_before_last_erasure(self.api)
        {
            self.api.parked.park(work);
        }
    }
}

/// Returns the result of the work that `start` creates, or of an earlier attempt's. `request` must
/// encode everything that the caller chose. Check permissions first, since a retry skips `start`.
///
/// # Errors
/// The work fails, or is unfinished at the deadline, in which case the reason is `preparing`.
pub(crate) async fn run_resumable<T: Send + 'static>(
    api: &PathsService,
    call: &CallContext,
    workspace: &str,
    request: Vec<u8>,
    start: impl FnOnce(PathsService) -> BoxFuture<'static, Result<T, Status>>,
) -> Result<T, Status> {
    let key = RequestKey {
        workspace: workspace.to_owned(),
        principal: call.caller.principal,
        request_id: call.request_id,
        response_type: TypeId::of::<T>(),
        request,
    };
    let request = api.parked.find_or_add_request(key);

    // A response may include a customer who is erased during its attempt, but not before.
    let parked =
        api.parked.take(&request).filter(|work| !work.progress.started_before_last_erasure(api));
    let work = parked.unwrap_or_else(|| {
        let progress = Arc::new(ReportProgress::new(api, workspace));
        if call.request_id.is_some() {
            progress.mark_long_running();
        }
        let typed = start(PathsService { progress: progress.clone(), ..api.clone() });
        let untyped: BoxFuture<'static, TypeErasedResult> =
            Box::pin(async { Ok(Box::new(typed.await?) as Box<dyn Any + Send>) });
        ReportTask { request, progress, task: tokio::spawn(untyped) }
    });

    let response = wait_for_task_or_park(api, call, work).await?;
    response.downcast::<T>().map(|response| *response).map_err(|_| unexpected_failure())
}

async fn wait_for_task_or_park(
    api: &PathsService,
    call: &CallContext,
    work: ReportTask,
) -> TypeErasedResult {
    let deadline = match call.request_id {
        Some(_) => call.until.min(Instant::now() + limits::REPORT_PROGRESS_INTERVAL),
        None => call.until,
    };
    let progress = work.progress.clone();
    let time_to_respond = async {
        sleep_until(deadline).await;
        progress.wait_until_long_running().await;
    };

    let mut attempt = ParkOnDropGuard { api, unfinished: None };
    let task = &mut attempt.unfinished.insert(work).task;
    let finished = tokio::select! {
        biased;
        finished = task => finished,
        () = time_to_respond => return Err(progress.to_status(call.request_id.is_some())),
    };
    if let Some(work) = attempt.unfinished.take() {
        api.parked.mark_answered(&work.request);
    }
    finished.map_err(|_| unexpected_failure())?
}

fn unexpected_failure() -> Status {
    Status::internal("the report failed unexpectedly")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(principal: u64) -> RequestKey {
        RequestKey {
            workspace: "shop".to_owned(),
            principal,
            request_id: Some(7),
            response_type: TypeId::of::<()>(),
            request: Vec::new(),
        }
    }

    #[tokio::test]
    async fn an_unfinished_report_is_resumed_only_when_the_same_caller_retries_the_request() {
        let parked = Arc::new(ParkedReportTasks::default());
        let request = parked.find_or_add_request(key(1));
        let task = tokio::spawn(std::future::pending::<TypeErasedResult>());
        parked.park(ReportTask { request: request.clone(), progress: Arc::default(), task });

        let retry = |principal| parked.take(&parked.find_or_add_request(key(principal)));
        assert!(retry(2).is_none());
        let work = retry(1).expect("the parked work");

        // An overlapping attempt gets its answer first.
        parked.mark_answered(&request);
        parked.park(work);
        assert!(retry(1).is_none());
    }
}
