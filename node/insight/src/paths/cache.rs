//! The datasets that a node keeps between reports. Decision record 19 explains the design.

use super::background;
use super::dataset::Dataset;
use super::scan::variables;
use crate::limits;
use parking_lot::Mutex;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1;
use std::sync::{Arc, Weak};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep_until, timeout_at};
use tonic::{Code, Status};

/// Datasets and when each was last used, the most recent first.
type Datasets = Mutex<Vec<(Instant, Arc<Dataset>)>>;

/// A node's datasets, and its permits to compute reports.
pub struct PathCache {
    datasets: Arc<Datasets>,
    permits: Arc<Semaphore>,
}

impl Default for PathCache {
    fn default() -> PathCache {
        PathCache {
            datasets: Arc::default(),
            permits: Arc::new(Semaphore::new(limits::REPORTS_AT_ONCE)),
        }
    }
}

/// Whether two requests differ at most in their variables, and either both have some or neither has. Variables come from
/// history, which takes much longer to read, so a request without them doesn't wait for one with them.
pub(super) fn can_share(a: &v1::TracesRequest, b: &v1::TracesRequest) -> bool {
    let bare = |request: &v1::TracesRequest| {
        let mut request = request.clone();
        if let Some(keys) = &mut request.keys {
            keys.variables.clear();
        }
        request
    };
    variables(a).is_empty() == variables(b).is_empty() && bare(a) == bare(b)
}

/// Adds the variables of `other` to `request`, unless there would be too many. Returns whether it did.
pub(super) fn widen(request: &mut v1::TracesRequest, other: &v1::TracesRequest) -> bool {
    let Some(keys) = &mut request.keys else {
        return true;
    };
    let added = variables(other)
        .iter()
        .filter(|text| !keys.variables.contains(text));
    let added: Vec<String> = added.cloned().collect();
    let fits = added.is_empty() || keys.variables.len() + added.len() <= limits::SHARED_VARIABLES;
    if fits {
        keys.variables.extend(added);
    }
    fits
}

impl PathCache {
    /// Returns a dataset with at least the variables of the request, creating it if necessary.
    pub(super) fn dataset(&self, mut request: v1::TracesRequest, links: bool) -> Arc<Dataset> {
        let mut all = self.datasets.lock();
        let similar = |dataset: &Dataset, request: &_| {
            dataset.links == links && can_share(&dataset.request, request)
        };
        let covers = |(_, dataset): &(Instant, Arc<Dataset>)| {
            let has = |text| variables(&dataset.request).contains(text);
            similar(dataset, &request) && variables(&request).iter().all(has)
        };
        let dataset = match all.iter().position(covers) {
            Some(at) => all.remove(at).1,
            None => {
                // The new dataset replaces those whose variables it can take over.
                all.retain(|(_, other)| {
                    !(similar(other, &request) && widen(&mut request, &other.request))
                });
                let dataset = Arc::new(Dataset::new(request, links));
                tokio::spawn(expire(
                    Arc::downgrade(&self.datasets),
                    Arc::downgrade(&dataset),
                ));
                dataset
            }
        };
        all.insert(0, (Instant::now(), dataset.clone()));
        all.truncate(limits::CACHED_DATASETS);
        dataset
    }

    pub(super) fn holds(&self, dataset: &Arc<Dataset>) -> bool {
        self.datasets
            .lock()
            .iter()
            .any(|(_, other)| Arc::ptr_eq(other, dataset))
    }

    /// Drops the least recently used datasets until the rest fit the memory limit. Those in use stay, because a dashboard
    /// whose datasets evicted each other would never finish.
    pub(super) fn trim(&self) {
        let mut bytes = 0;
        self.datasets.lock().retain(|(used_at, dataset)| {
            bytes += dataset.bytes();
            bytes <= limits::CACHED_PATH_BYTES
                || used_at.elapsed() < limits::DEADLINE_MAX
                || dataset.is_refreshing()
        });
    }

    /// Drops a workspace's datasets, which may hold the values of an erased customer.
    pub(crate) fn forget(&self, workspace: &str) {
        self.datasets
            .lock()
            .retain(|(_, dataset)| dataset.request.workspace != workspace);
    }

    /// Runs a computation in the background once a permit is free.
    pub(super) async fn compute<T: Send + 'static>(
        &self,
        call: &CallContext,
        work: impl FnOnce() -> Result<T, Status> + Send + 'static,
    ) -> Result<T, Status> {
        let permit = timeout_at(call.until, self.permits.clone().acquire_owned()).await;
        let permit = permit.ok().and_then(Result::ok).ok_or_else(|| {
            let text = "too many path reports are running; try again";
            errors::with_reason(Code::Unavailable, "overloaded", text)
        })?;
        background::run(move || {
            let _permit = permit;
            work()
        })
        .await?
    }
}

/// Drops a dataset once it has been unused for long enough.
async fn expire(datasets: Weak<Datasets>, dataset: Weak<Dataset>) {
    let due = || {
        let datasets = datasets.upgrade()?;
        let mut all = datasets.lock();
        let at = all
            .iter()
            .position(|(_, other)| Arc::as_ptr(other) == dataset.as_ptr())?;
        let due = all[at].0 + limits::JOURNAL_IDLE;
        if due <= Instant::now() {
            all.remove(at);
            return None;
        }
        Some(due)
    };
    while let Some(due) = due() {
        sleep_until(due).await;
    }
}
