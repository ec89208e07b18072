//! The EventLogs service, which reads uploaded event logs with the reader of `signal import`.

pub(crate) mod preview;
mod register;

pub(crate) use register::register;

use crate::limits;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use preview::{LogPreviewer, RowLimit};
use prost::Message as _;
use sojourn_formats::{ImportConsentReader, LogUpload, Spool, SpooledRows, read_until};
use sojourn_node_journeys::executions::run_blocking_read;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_node_runtime::service;
use sojourn_proto::v1;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tonic::Status;

/// A batch ends at this many signals or bytes, so that it is acknowledged quickly.
const MAX_BATCH_SIGNALS: usize = 500;
const MAX_BATCH_BYTES: usize = 1 << 20;
/// How long a conversion waits for its client to take the next batch.
const CLIENT_READ_TIMEOUT: Duration = Duration::from_secs(30);

service!(EventLogsService);

/// A request whose turn has come.
struct ConversionJob {
    previewer: LogPreviewer,
    /// When reading the file stops.
    until: std::time::Instant,
    _turn: OwnedSemaphorePermit,
}

impl EventLogsService {
    pub(crate) async fn preview(
        &self,
        call: CallContext,
        request: v1::EventLogRequest,
    ) -> Result<v1::EventLogPreview, Status> {
        let job = self.prepare_job(&call, request).await?;
        run_blocking_read(move || Ok(job.read(None).0)).await
    }

    pub(crate) async fn convert(
        &self,
        call: CallContext,
        request: v1::EventLogRequest,
    ) -> Result<BoxStream<'static, Result<v1::ConvertEventLogResponse, Status>>, Status> {
        let job = self.prepare_job(&call, request).await?;
        let (sender, receiver) = mpsc::channel(1);
        let runtime = tokio::runtime::Handle::current();
        tokio::task::spawn_blocking(move || {
            let send = |response| {
                runtime.block_on(sender.send_timeout(response, CLIENT_READ_TIMEOUT)).is_ok()
            };
            if let Err(error) = job.convert(&|response| send(Ok(response))) {
                send(Err(Status::resource_exhausted(error.to_string())));
            }
        });
        let closing = self.api.closing.clone().cancelled_owned();
        let responses = tokio_stream::wrappers::ReceiverStream::new(receiver);
        Ok(responses.take_until(closing).boxed())
    }

    async fn prepare_job(
        &self,
        call: &CallContext,
        request: v1::EventLogRequest,
    ) -> Result<ConversionJob, Status> {
        let api = &self.api;
        let space = validate_workspace(&request.workspace)?.to_owned();
        if request.file.len() > limits::MAX_EVENT_LOG_BYTES {
            let text = "it is larger than 15 MiB: compress it, or use `sojourn signal import`";
            return Err(errors::invalid_field("file", text));
        }
        let row_limit = RowLimit {
            rows: limits::MAX_EVENT_LOG_ROWS,
            problem: "it has more than 500,000 rows: use `sojourn signal import`",
        };
        let previewer = LogPreviewer::new(api, &space, request, row_limit).await;

        let turn = tokio::time::timeout_at(call.until, api.trials.clone().acquire_owned()).await;
        let Ok(Ok(turn)) = turn else {
            return Err(errors::overloaded("overloaded_trials", Duration::from_secs(1)));
        };
        Ok(ConversionJob { previewer, until: call.for_upload().until.into_std(), _turn: turn })
    }
}

impl ConversionJob {
    /// Reads the whole file, and puts its valid rows in `spool`. A file that takes too long is
    /// reported as a problem.
    fn read(
        &self,
        spool: Option<&mut Spool>,
    ) -> (v1::EventLogPreview, Option<ImportConsentReader>) {
        let request = &self.previewer.request;
        let read = || {
            let upload = LogUpload::new(&request.file_name, request.file.clone());
            self.previewer.read(upload, spool)
        };
        match read_until(self.until, read) {
            Ok((preview, log)) => (preview, log.and_then(|log| log.consent)),
            Err(timeout) => {
                let preview = v1::EventLogPreview {
                    problem: timeout.to_string(),
                    mapping: Some(request.mapping.clone().unwrap_or_default()),
                    ..Default::default()
                };
                (preview, None)
            }
        }
    }

    /// Passes the responses to `send`, until that returns `false`.
    fn convert(&self, send: &dyn Fn(v1::ConvertEventLogResponse) -> bool) -> std::io::Result<()> {
        let mapping = self.previewer.request.mapping.clone().unwrap_or_default();
        let mut spool = Spool::new(true).with_stage_columns(&mapping.stage_columns).by_customer();
        let (preview, consent) = self.read(Some(&mut spool));
        let is_readable = preview.problem.is_empty();
        if !send(v1::ConvertEventLogResponse { preview: Some(preview), ..Default::default() })
            || !is_readable
        {
            return Ok(());
        }

        while let Some(consent) = consent.as_ref().filter(|consent| consent.pending().1 > 0) {
            let suppressions = consent.take_suppressions(MAX_BATCH_SIGNALS);
            if !send(v1::ConvertEventLogResponse { suppressions, ..Default::default() }) {
                return Ok(());
            }
        }

        let mut rows = spool.rows()?;
        let mut next = next_signal(&mut rows)?;
        let mut signals = Vec::new();
        let mut bytes = 0;
        while let Some((customer, mut signal)) = next {
            next = next_signal(&mut rows)?;
            signal.set_history(match &next {
                Some((following, _)) if *following == customer => v1::History::More,
                _ => v1::History::Last,
            });
            bytes += signal.encoded_len();
            signals.push(signal);
            if signals.len() == MAX_BATCH_SIGNALS || bytes >= MAX_BATCH_BYTES || next.is_none() {
                bytes = 0;
                if !send(v1::ConvertEventLogResponse {
                    signals: std::mem::take(&mut signals),
                    ..Default::default()
                }) {
                    return Ok(());
                }
            }
        }

        // These come last, so that a customer's history does not see an opt-out before its time.
        while let Some(consent) = consent.as_ref().filter(|consent| consent.pending().0 > 0) {
            let opt_outs = consent
                .take_opt_outs(MAX_BATCH_SIGNALS)
                .into_iter()
                .map(|signal| v1::Signal { history: v1::History::Last.into(), ..signal.wire })
                .collect();
            if !send(v1::ConvertEventLogResponse { opt_outs, ..Default::default() }) {
                break;
            }
        }
        Ok(())
    }
}

fn next_signal(rows: &mut SpooledRows) -> std::io::Result<Option<(u64, v1::Signal)>> {
    Ok(rows.next_row()?.and_then(|next| Some((next.customer, next.row.signal.ok()?.wire))))
}
