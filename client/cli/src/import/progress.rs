//! A progress bar with the row count, rate and remaining time. It appears only when stderr is a
//! terminal.

use indicatif::{ProgressBar, ProgressStyle};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

pub(crate) struct Progress {
    bar: Option<ProgressBar>,
    started_at: Instant,
    rows: u64,
    read: Arc<AtomicU64>,
}

impl Progress {
    /// Shows a bar if the file's size is known, and otherwise only a count.
    pub fn new(visible: bool, name: &str, size: Option<u64>, read: Arc<AtomicU64>) -> Progress {
        let bar = visible.then(|| {
            let (bar, template) = match size {
                Some(size) => {
                    (ProgressBar::new(size), "{prefix} [{bar:30}] {percent}% {msg}, {eta} to go")
                }
                None => (ProgressBar::new_spinner(), "{prefix} {spinner} {msg}"),
            };
            if let Ok(style) = ProgressStyle::with_template(template) {
                bar.set_style(style);
            }
            bar.set_prefix(name.to_owned());
            bar.enable_steady_tick(Duration::from_millis(200));
            bar
        });
        Progress { bar, started_at: Instant::now(), rows: 0, read }
    }

    /// Counts a completed row.
    pub fn count_row(&mut self) {
        self.rows += 1;
        if let Some(bar) = &self.bar
            && self.rows.is_multiple_of(256)
        {
            let rate = self.rows as f64 / self.started_at.elapsed().as_secs_f64().max(0.001);
            bar.set_position(self.read.load(Ordering::Relaxed));
            bar.set_message(format!("{} rows, {rate:.0}/s", crate::show::count(self.rows)));
        }
    }

    /// Rows in this run.
    pub fn rows(&self) -> u64 {
        self.rows
    }

    pub fn elapsed(&self) -> Duration {
        self.started_at.elapsed()
    }

    /// Clears the bar.
    pub fn finish(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}
