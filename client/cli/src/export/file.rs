//! Exports to a file so that a crash at any point loses and repeats nothing.
//!
//! The pages are collected in a journal next to the file. Then the file appears, whole, the
//! position is saved, and the journal is deleted. A run that finds a journal takes the remaining
//! steps.

use super::journal::Journal;
use super::pages::PageReader;
use super::{ExportJob, ExportSummary, write_error};
use crate::exit::CliError;
use crate::output::Output;
use crate::show;
use sojourn_proto::v1;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// How often progress is logged when there is no terminal for a bar.
const PROGRESS_LOG_INTERVAL: Duration = Duration::from_secs(10);

/// The first message of a journal.
#[derive(Clone, PartialEq, prost::Message)]
struct JournalHeader {
    /// The selection as it was typed. Relative times such as `30d` stay unresolved, so that a rerun
    /// compares equal.
    #[prost(string, tag = "1")]
    request: String,
    #[prost(string, optional, tag = "2")]
    after: Option<String>,
    #[prost(message, required, tag = "3")]
    started: v1::StartExportResponse,
}

fn request_fingerprint(job: &ExportJob) -> String {
    let args = &job.args;
    let selection = (job.selection.table, &args.journey, &args.types);
    let period = (&args.since, &args.until, &args.time_zone);
    serde_json::json!([job.client.workspace(), selection, period]).to_string()
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

pub(super) async fn export(
    job: &ExportJob,
    path: &Path,
    output: &mut Output,
) -> Result<ExportSummary, CliError> {
    let name = path.display();
    if fs::metadata(path).is_ok_and(|found| !found.is_file()) {
        return Err(CliError::usage(format!(
            "{name} is not a regular file; name a file, or omit --output to write to standard output"
        )));
    }
    let journal_path = with_suffix(path, ".partial");
    let to_error = |error: io::Error| write_error(&journal_path, &error);
    let mut journal = Journal::open(&journal_path).map_err(to_error)?;
    let found: Option<JournalHeader> =
        if job.args.restart { None } else { journal.read().map_err(to_error)? };
    let is_resumed = found.is_some();
    let header = match found {
        Some(header) => check_resumable(job, header, path)?,
        None => {
            let header = start_new_export(job, path)
                .await
                .inspect_err(|_| drop(fs::remove_file(&journal_path)))?;
            journal.append(&header).map_err(to_error)?;
            header
        }
    };

    let mut cursor = header.started.cursor.clone();
    let mut fetched = 0;
    while let Some(page) = journal.read::<v1::ReadExportResponse>().map_err(to_error)? {
        fetched += page.rows.len() as u64;
        cursor = page.cursor;
    }
    if is_resumed {
        let rows = show::count(fetched);
        output.talk(format_args!("resuming the export after {rows} rows"));
    }
    let mut pages = PageReader::new(job, cursor, fetched, output.terminal());
    let explain = |error: CliError| {
        let hint = "repeat the command to resume, or add --restart to start over";
        CliError::new(error.exit, format!("{}; {hint}", error.text))
    };
    let mut logged = Instant::now();
    while let Some(page) = pages.next().await.map_err(explain)? {
        journal.append(&page).map_err(to_error)?;
        if !output.terminal() && logged.elapsed() >= PROGRESS_LOG_INTERVAL {
            logged = Instant::now();
            let percent = page.progress * 100.0;
            let rows = show::count(pages.rows);
            output.talk(format_args!("{percent:.0}% done, {rows} rows"));
        }
    }
    journal.sync().map_err(to_error)?;

    let notes = write_table(job, &mut journal, &header.started, pages.rows, path)
        .await
        .map_err(|error| explain(write_error(path, &error)))?;
    job.save_position(&header.started).map_err(explain)?;
    fs::remove_file(&journal_path).map_err(to_error)?;
    Ok(ExportSummary {
        started: header.started,
        rows: pages.rows,
        resumed: is_resumed.then_some(fetched),
        notes,
    })
}

async fn start_new_export(job: &ExportJob, path: &Path) -> Result<JournalHeader, CliError> {
    if job.args.state.is_some() && !job.args.overwrite && path.exists() {
        return Err(CliError::failure(format!(
            "{} exists, and an export with --state would not repeat its rows; choose another name, or add --overwrite",
            path.display()
        )));
    }
    Ok(JournalHeader {
        request: request_fingerprint(job),
        after: job.after.clone(),
        started: job.start().await?,
    })
}

fn check_resumable(
    job: &ExportJob,
    header: JournalHeader,
    path: &Path,
) -> Result<JournalHeader, CliError> {
    // The interrupted run may have got as far as saving its position.
    let is_saved = job.args.state.is_some() && job.after.as_ref() == Some(&header.started.position);
    let difference = if header.request != request_fingerprint(job) {
        "had another table, filter or workspace"
    } else if header.after != job.after && !is_saved {
        "started from another position"
    } else {
        return Ok(header);
    };
    Err(CliError::failure(format!(
        "an interrupted export to {} {difference}; add --restart to discard it",
        path.display()
    )))
}

async fn write_table(
    job: &ExportJob,
    journal: &mut Journal,
    started: &v1::StartExportResponse,
    mut rows: u64,
    path: &Path,
) -> io::Result<Vec<String>> {
    let new = AtomicFile::create(path)?;
    let mut writer = job.writer(started, &new.file)?;
    journal.rewind();
    journal.read::<JournalHeader>()?;
    while let Some(page) = journal.read::<v1::ReadExportResponse>()? {
        writer.write_page(&page.rows)?;
        rows = rows.saturating_sub(page.rows.len() as u64);
        // Yield, so that Ctrl-C can interrupt this loop.
        tokio::task::yield_now().await;
    }
    if rows > 0 {
        return Err(io::Error::other("some of the fetched rows are unreadable"));
    }
    let notes = writer.finish()?;
    new.commit()?;
    Ok(notes)
}

/// A temporary file that atomically replaces the file at `path` when it is committed.
pub(super) struct AtomicFile<'a> {
    pub file: File,
    temporary: PathBuf,
    path: &'a Path,
}

impl AtomicFile<'_> {
    pub fn create(path: &Path) -> io::Result<AtomicFile<'_>> {
        let temporary = with_suffix(path, ".partial.tmp");
        let file = File::create(&temporary)?;
        if let Ok(old) = fs::metadata(path) {
            file.set_permissions(old.permissions())?;
        }
        Ok(AtomicFile { file, temporary, path })
    }

    pub fn commit(&self) -> io::Result<()> {
        self.file.sync_all()?;
        fs::rename(&self.temporary, self.path)?;
        let parent = self.path.parent().filter(|p| !p.as_os_str().is_empty());
        File::open(parent.unwrap_or(Path::new(".")))?.sync_all()
    }
}

impl Drop for AtomicFile<'_> {
    fn drop(&mut self) {
        // After a commit, there is nothing to delete.
        drop(fs::remove_file(&self.temporary));
    }
}
