//! Fetches the pages of an export, waits out brief outages and shows a progress bar.

use super::ExportJob;
use crate::exit::{CliError, Exit};
use crate::show;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use sojourn_proto::v1;
use std::time::{Duration, Instant};

/// How long a page is retried while the cluster is unavailable.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_DELAY: Duration = Duration::from_millis(500);
const PROGRESS_BAR_STEPS: f64 = 10_000.0;

pub(super) struct PageReader<'a> {
    job: &'a ExportJob,
    /// Empty after the last page.
    cursor: String,
    /// Rows so far, including those of earlier runs.
    pub rows: u64,
    bar: ProgressBar,
}

impl PageReader<'_> {
    pub fn new(job: &ExportJob, cursor: String, rows: u64, has_bar: bool) -> PageReader<'_> {
        let bar = if has_bar {
            ProgressBar::new(PROGRESS_BAR_STEPS as u64).with_finish(ProgressFinish::AndClear)
        } else {
            ProgressBar::hidden()
        };
        if let Ok(style) = ProgressStyle::with_template("[{bar:30}] {percent}% {msg}, {eta} to go")
        {
            bar.set_style(style);
        }
        PageReader { job, cursor, rows, bar }
    }

    pub async fn next(&mut self) -> Result<Option<v1::ReadExportResponse>, CliError> {
        if self.cursor.is_empty() {
            self.bar.finish_and_clear();
            return Ok(None);
        }
        let until = Instant::now() + RETRY_TIMEOUT;
        let page = loop {
            let client = &self.job.client;
            let size = self.job.args.page_size;
            let page = client.read_export(&self.cursor, size).await;
            match page.map_err(CliError::from_query) {
                Err(error) if error.exit == Exit::Unreachable && Instant::now() < until => {
                    tokio::time::sleep(RETRY_DELAY).await;
                }
                page => break page?,
            }
        };
        self.cursor.clone_from(&page.cursor);
        self.rows += page.rows.len() as u64;
        self.bar.set_position((page.progress * PROGRESS_BAR_STEPS) as u64);
        let rows = show::count(self.rows);
        self.bar.set_message(format!("{rows} rows"));
        Ok(Some(page))
    }
}
