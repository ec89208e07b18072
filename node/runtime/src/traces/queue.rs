//! The spans that wait to be exported.
//!
//! The SDK's batch processor would need each span converted on the signal's own thread, and does
//! not report how many it drops.

use super::settings::BatchingSettings;
use parking_lot::Mutex;
use sojourn_engine::spans::SpanRecord;
use std::collections::VecDeque;
use tokio::sync::Notify;

#[derive(Debug)]
pub(super) struct SpanQueue {
    batching: BatchingSettings,
    state: Mutex<QueueState>,
    batch_filled: Notify,
}

#[derive(Debug, Default)]
struct QueueState {
    spans: VecDeque<SpanRecord>,
    exported: u64,
    failed: u64,
    dropped: u64,
}

impl SpanQueue {
    pub fn new(batching: BatchingSettings) -> SpanQueue {
        SpanQueue { batching, state: Mutex::default(), batch_filled: Notify::new() }
    }

    /// Adds a span, or drops it if the queue is full.
    pub fn push(&self, span: SpanRecord) {
        let mut state = self.state.lock();
        if state.spans.len() >= self.batching.queue_size {
            state.dropped += 1;
            return;
        }
        state.spans.push_back(span);
        let fills_batch = state.spans.len() == self.batching.batch_size;
        drop(state);

        if fills_batch {
            self.batch_filled.notify_one();
        }
    }

    /// Waits until a batch is full or the delay between exports has passed.
    pub async fn wait_for_batch(&self) {
        let filled = async {
            while self.state.lock().spans.len() < self.batching.batch_size {
                self.batch_filled.notified().await;
            }
        };
        let _ = tokio::time::timeout(self.batching.delay, filled).await;
    }

    /// Removes the oldest spans, up to one batch.
    pub fn take_batch(&self) -> Vec<SpanRecord> {
        let mut state = self.state.lock();
        let count = state.spans.len().min(self.batching.batch_size);
        state.spans.drain(..count).collect()
    }

    pub fn record_exported(&self, spans: usize) {
        self.state.lock().exported += spans as u64;
    }

    pub fn record_failed(&self, spans: usize) {
        self.state.lock().failed += spans as u64;
    }

    /// The number of spans with each outcome.
    pub fn counts_by_outcome(&self) -> [(&'static str, u64); 3] {
        let state = self.state.lock();
        [("exported", state.exported), ("failed", state.failed), ("dropped", state.dropped)]
    }
}
