//! The last results of saved dashboards, which the console shows while it waits for current ones.
//! They are kept only in this node's memory.

use crate::limits;
use crate::paths::last_erasure_time;
use parking_lot::Mutex;
use prost::Message as _;
use sojourn_engine::catalog::TextKind;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1;
use std::collections::VecDeque;

/// Identifies the runs whose results can stand in for each other.
#[derive(PartialEq)]
pub(super) struct LastResultKey {
    /// The saved dashboard's revision.
    revision: u64,
    /// No result is used across an erasure.
    last_erasure: i64,
    /// Whether the cards may be grouped by the customers' identifiers.
    shows_customers: bool,
    /// The request, with the dashboard's name in place of its text.
    request: v1::RunDashboardRequest,
}

impl LastResultKey {
    /// Returns `None` unless the request's text is that of the saved dashboard with this name.
    pub fn new(
        api: &ApiContext,
        request: &v1::RunDashboardRequest,
        name: &str,
        shows_customers: bool,
    ) -> Option<LastResultKey> {
        let all = api.catalog.texts(TextKind::Dashboard);
        let saved = all.get(&request.workspace, name)?;
        (saved.text == request.text).then(|| LastResultKey {
            revision: saved.revision,
            last_erasure: last_erasure_time(api, &request.workspace),
            shows_customers,
            request: v1::RunDashboardRequest {
                name: name.to_owned(),
                text: String::new(),
                last_result: false,
                ..request.clone()
            },
        })
    }
}

struct LastResult {
    key: LastResultKey,
    computed_at: i64,
    encoded: Vec<u8>,
}

/// A node's last results, the newest first.
#[derive(Default)]
pub struct LastResultCache(Mutex<VecDeque<LastResult>>);

impl LastResultCache {
    pub(super) fn get(&self, key: &LastResultKey) -> Option<v1::RunDashboardResponse> {
        let oldest = super::now().as_microsecond() - limits::MAX_LAST_RESULT_AGE_MICROS;
        let mut all = self.0.lock();
        all.retain(|result| result.computed_at >= oldest);
        let found = all.iter().find(|result| result.key == *key)?;
        let response = v1::RunDashboardResponse::decode(&found.encoded[..]).ok()?;
        Some(v1::RunDashboardResponse { computed_at: found.computed_at, ..response })
    }

    /// Keeps a result, unless it is incomplete or a customer has been erased meanwhile.
    pub(super) fn insert(
        &self,
        api: &ApiContext,
        key: LastResultKey,
        computed_at: i64,
        response: &v1::RunDashboardResponse,
    ) {
        let encoded = response.encode_to_vec();
        let mut all = self.0.lock();
        if !response.missing_shards.is_empty()
            || key.last_erasure != last_erasure_time(api, &key.request.workspace)
        {
            return;
        }
        all.retain(|result| result.key != key);
        all.push_front(LastResult { key, computed_at, encoded });

        let mut total_bytes = 0;
        all.retain(|result| {
            total_bytes += result.encoded.len() + result.key.request.encoded_len();
            total_bytes <= limits::MAX_LAST_RESULTS_BYTES
        });
    }

    pub(super) fn clear_workspace(&self, workspace: &str) {
        self.0.lock().retain(|result| result.key.request.workspace != workspace);
    }
}
