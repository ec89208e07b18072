//! Streams an export as a file, for clients such as the console that have no writers of their own.

use super::tokens::Cursor;
use super::{ExportsService, pages};
use crate::limits;
use futures::stream::BoxStream;
use sojourn_engine::export::columns;
use sojourn_formats::write::{Column, TableFormat, TableWriter};
use sojourn_node_runtime::context::ApiContext;
use sojourn_node_runtime::errors;
use sojourn_node_runtime::fields::validate_workspace;
use sojourn_node_runtime::forward::context::CallContext;
use sojourn_proto::v1::{self, DownloadExportResponse as Message, ExportFormat};
use std::io::{self, BufWriter, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Status};

/// The largest part of a file in one message.
const CHUNK_BYTES: usize = 256 << 10;
/// How long a download waits for a client that does not read, or for a shard that has no owner.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_DELAY: Duration = Duration::from_millis(250);

impl ExportsService {
    pub(crate) async fn download(
        &self,
        call: CallContext,
        request: v1::DownloadExportRequest,
    ) -> Result<BoxStream<'static, Result<Message, Status>>, Status> {
        let cursor =
            Cursor::decode(&self.api, validate_workspace(&request.workspace)?, &request.cursor)?;
        let format = match request.format() {
            ExportFormat::Csv => TableFormat::Csv,
            ExportFormat::Jsonl => TableFormat::Jsonl,
            ExportFormat::Parquet => TableFormat::Parquet,
            ExportFormat::Xlsx => TableFormat::Xlsx,
            ExportFormat::Unspecified => {
                let expected = "expected CSV, JSONL, PARQUET or XLSX";
                return Err(errors::invalid_field("format", expected));
            }
        };

        let permit = self
            .downloads
            .clone()
            .try_acquire_owned()
            .map_err(|_| errors::overloaded("overloaded_downloads", Duration::from_secs(5)))?;
        let (sender, receiver) = mpsc::channel(2);
        let download = Download {
            api: self.api.clone(),
            call,
            runtime: Handle::current(),
            sender,
            rows: AtomicU64::new(0),
            progress: AtomicU64::new(0),
        };

        tokio::task::spawn_blocking(move || {
            let last = download.write_file(cursor, format).map(|notes| Message {
                complete: true,
                notes,
                ..download.message(&[])
            });
            // If this fails, the stream ends without `complete`.
            drop(download.send(last));
            drop(permit);
        });
        Ok(Box::pin(ReceiverStream::new(receiver)))
    }
}

/// Runs on a thread of its own, because the writers block.
struct Download {
    api: Arc<ApiContext>,
    call: CallContext,
    runtime: Handle,
    sender: mpsc::Sender<Result<Message, Status>>,
    rows: AtomicU64,
    /// The bits of an `f64`.
    progress: AtomicU64,
}

impl Download {
    fn write_file(&self, cursor: Cursor, format: TableFormat) -> Result<Vec<String>, Status> {
        let to_error = |error: io::Error| Status::aborted(format!("the download failed: {error}"));
        let table = cursor.end.selection.clone().unwrap_or_default().table();
        let schema = columns(table);
        let columns = schema.iter().map(Column::from).collect();
        let out = BufWriter::with_capacity(CHUNK_BYTES, self);
        let mut writer = TableWriter::new(format, columns, out).map_err(to_error)?;
        let mut next = Some(cursor);
        while let Some(cursor) = next {
            let page = self.runtime.block_on(self.read(cursor))?;
            self.rows.fetch_add(page.rows.len() as u64, Relaxed);
            self.progress.store(page.progress().to_bits(), Relaxed);
            writer.write_page(&page.rows).map_err(to_error)?;
            self.send(Ok(self.message(&[]))).map_err(to_error)?;
            next = page.next;
        }
        writer.finish().map_err(to_error)
    }

    /// Reads a page, and waits out a change of owner.
    async fn read(&self, cursor: Cursor) -> Result<pages::Page, Status> {
        let until = Instant::now() + STALL_TIMEOUT;
        loop {
            let call = self.call.with_fresh_deadline(Instant::now());
            let page = pages::read(&self.api, &call, cursor.clone(), limits::MAX_EXPORT_PAGE_ROWS);
            let status = match page.await {
                Ok(page) => return Ok(page),
                Err(status) => status,
            };
            let is_transient = matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded);
            let is_wanted = !self.sender.is_closed() && !self.api.closing.is_cancelled();
            if !is_transient || !is_wanted || Instant::now() >= until {
                return Err(status);
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    fn message(&self, data: &[u8]) -> Message {
        Message {
            data: bytes::Bytes::copy_from_slice(data),
            rows: self.rows.load(Relaxed),
            progress: f64::from_bits(self.progress.load(Relaxed)),
            ..Default::default()
        }
    }

    fn send(&self, message: Result<Message, Status>) -> io::Result<()> {
        self.runtime.block_on(async {
            tokio::select! {
                biased;
                () = self.api.closing.cancelled() => Err(io::Error::other("the node is stopping")),
                sent = self.sender.send_timeout(message, STALL_TIMEOUT) => {
                    sent.map_err(|_| io::Error::other("the client stopped reading"))
                }
            }
        })
    }
}

impl Write for &Download {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let chunk = &data[..data.len().min(CHUNK_BYTES)];
        self.send(Ok(self.message(chunk))).map(|()| chunk.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
