//! The thread that exports spans. It has its own runtime, so that encoding and compressing a batch
//! never occupy a thread that handles signals.

use super::collector::Collector;
use super::convert::to_span_data;
use super::queue::SpanQueue;
use futures::future::BoxFuture;
use opentelemetry_otlp::SpanExporter;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkError;
use opentelemetry_sdk::trace::SpanExporter as _;
use sojourn_engine::spans::SpanRecord;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Runtime;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

/// How long a stopping node waits for the collector to take its last spans.
const FINAL_EXPORT_TIMEOUT: Duration = Duration::from_secs(3);

/// Dropping this stops the thread once it has emptied the queue.
pub(super) struct ExportThread {
    stop: CancellationToken,
    stopped: CancellationToken,
}

impl ExportThread {
    /// Starts the thread, which does not connect until it has spans. Fails if a certificate is
    /// unusable.
    pub async fn start(
        collector: Collector,
        resource: Resource,
        queue: Arc<SpanQueue>,
    ) -> Result<ExportThread, String> {
        let thread = ExportThread { stop: Default::default(), stopped: Default::default() };
        let stop = thread.stop.clone();
        let stopped = thread.stopped.clone();
        let (report, started) = oneshot::channel();

        let run = move || {
            let _stopped = stopped.drop_guard();
            match build_runtime_and_exporter(&collector) {
                Ok((runtime, mut exporter)) => {
                    let _ = report.send(Ok(()));
                    exporter.set_resource(&resource);
                    let sender = BatchSender { exporter, collector, queue, is_failing: false };
                    runtime.block_on(sender.run(stop));
                }
                Err(why) => drop(report.send(Err(why))),
            }
        };
        let spawned = std::thread::Builder::new().name("trace-export".into()).spawn(run);
        spawned.map_err(|error| format!("the exporter's thread did not start: {error}"))?;

        started.await.map_err(|_| "the exporter panicked".to_owned())??;
        Ok(thread)
    }

    pub fn flush_and_stop(&self) -> BoxFuture<'static, ()> {
        self.stop.cancel();
        let stopped = self.stopped.clone();
        Box::pin(async move {
            if tokio::time::timeout(FINAL_EXPORT_TIMEOUT, stopped.cancelled()).await.is_err() {
                tracing::warn!("the collector did not take the last spans in time");
            }
        })
    }
}

impl Drop for ExportThread {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

fn build_runtime_and_exporter(collector: &Collector) -> Result<(Runtime, SpanExporter), String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| format!("the exporter did not start: {error}"))?;
    let exporter = {
        let _entered = runtime.enter();
        collector.build_exporter()?
    };
    Ok((runtime, exporter))
}

struct BatchSender {
    exporter: SpanExporter,
    collector: Collector,
    queue: Arc<SpanQueue>,
    /// Whether the last export failed. Only changes are logged.
    is_failing: bool,
}

impl BatchSender {
    async fn run(mut self, stop: CancellationToken) {
        loop {
            let is_stopping = stop.run_until_cancelled(self.queue.wait_for_batch()).await.is_none();
            let batch = self.queue.take_batch();
            if !batch.is_empty() {
                self.send(batch).await;
            } else if is_stopping {
                return;
            }
        }
    }

    /// Exports a batch, or gives it up once the exporter's retries have failed.
    async fn send(&mut self, batch: Vec<SpanRecord>) {
        let count = batch.len();
        let export = Box::pin(self.exporter.export(batch.into_iter().map(to_span_data).collect()));
        // The exporter's own timeout does not cover every stage of a connection.
        let timeout = self.collector.timeout;
        let result = tokio::time::timeout(timeout, export).await;
        let result = result.unwrap_or(Err(OTelSdkError::Timeout(timeout)));

        let was_failing = std::mem::replace(&mut self.is_failing, result.is_err());
        match result {
            Ok(()) => {
                if was_failing {
                    tracing::info!(
                        collector = self.collector.origin(),
                        "exporting spans works again"
                    );
                }
                self.queue.record_exported(count);
            }
            Err(error) => {
                if !was_failing {
                    tracing::warn!(
                        collector = self.collector.origin(),
                        protocol = ?self.collector.protocol,
                        %error,
                        "exporting spans failed; check the collector's address, protocol, \
                         certificate and headers"
                    );
                }
                self.queue.record_failed(count);
            }
        }
    }
}
