//! Scans the files before sending anything, because a server processes signals in arrival order and
//! they cannot be taken back.

use super::ImportArgs;
use super::linked::IdentifierGroups;
use super::old_rows::OldRows;
use super::orders::summary_notes;
use super::progress::Progress;
use super::source::RowSource;
use super::titles::SignalTypeTitles;
use crate::exit::CliError;
use crate::{Output, show};
use sojourn_formats::{IdentifierGraph, ReadSettings, RowOrderStats, Spool};
use sojourn_sdk::Signal;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The order in which rows are sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum RowOrder {
    /// In file order.
    File,
    /// In time order.
    Time,
}

/// Files whose rows are sent as one sequence: one file, or several whose rows must be interleaved.
pub(super) struct FileBatch {
    pub files: Vec<PathBuf>,
    pub by_time: bool,
    /// Whether the rows are sent as history, customer by customer.
    pub history: bool,
    /// Whether the files were scanned in advance, so that warnings about their rows have already
    /// been printed.
    pub is_scanned: bool,
}

/// The result of scanning one file.
struct FileSurvey {
    path: PathBuf,
    backward: u64,
    earliest: Option<i64>,
    latest: Option<i64>,
}

/// Decides which files are sent together and in which order, and reports on that.
pub(super) fn plan_batches(
    args: &ImportArgs,
    mapping: &ReadSettings,
    people: Option<&Arc<IdentifierGraph>>,
    titles: &mut SignalTypeTitles,
    old: &mut OldRows,
    output: &mut Output,
) -> Result<Vec<FileBatch>, CliError> {
    let files = &args.files;
    let order = args.order;
    if args.is_history() {
        for path in files.iter().filter(|path| path.is_file()) {
            survey_file(path, mapping, people, titles, old, output)?;
        }
        // A customer's history may continue in any of the files.
        return Ok(vec![FileBatch {
            files: files.clone(),
            by_time: true,
            history: true,
            is_scanned: true,
        }]);
    }

    let each = |by_time: bool| {
        let batch = |path: &PathBuf| FileBatch {
            files: vec![path.clone()],
            by_time,
            history: false,
            is_scanned: false,
        };
        files.iter().map(batch).collect::<Vec<_>>()
    };
    // Skip the ordering scan if the user chose file order, or if an input such as stdin can be read
    // only once.
    if order == Some(RowOrder::File) || !files.iter().all(|path| path.is_file()) {
        if old.may_still_warn() {
            for path in files.iter().filter(|path| path.is_file()) {
                // Skip unreadable files here. The error is reported when they are imported.
                let _ = for_each_signal(path, mapping, |signal| {
                    old.count_if_old(signal);
                });
            }
        }
        return Ok(each(order == Some(RowOrder::Time)));
    }

    let mut seen = Vec::new();
    for path in files {
        seen.push(survey_file(path, mapping, people, titles, old, output)?);
    }
    // Sort files by their earliest rows, since the shell puts `april` before `march`.
    seen.sort_by_key(|file| file.earliest);

    let mut across = RowOrderStats::with_people(people.cloned());
    if seen.windows(2).any(|pair| pair[0].latest > pair[1].earliest) {
        for file in &seen {
            for_each_signal(&file.path, mapping, |signal| across.observe(signal))?;
        }
    }
    let within: u64 = seen.iter().map(|file| file.backward).sum();

    let rows = |count: u64| match count {
        1 => "1 row is".to_owned(),
        _ => format!("{} rows are", show::count(count)),
    };
    const OUT_OF_ORDER_NOTE: &str = "earlier than the same customer's previous row, so all rows are sent in time order, as in \
                       `simulate`; use --order file to keep the file's order";
    if across.out_of_order_rows() > within {
        let count = rows(across.out_of_order_rows());
        output
            .talk(format_args!("warning: the files overlap in time: {count} {OUT_OF_ORDER_NOTE}"));
        return Ok(vec![FileBatch {
            files: seen.into_iter().map(|file| file.path).collect(),
            by_time: true,
            history: false,
            is_scanned: true,
        }]);
    }

    let mut batches = Vec::new();
    for file in seen {
        if file.backward > 0 && order.is_none() {
            let path = file.path.display();
            let count = rows(file.backward);
            output.talk(format_args!("warning: {path}: {count} {OUT_OF_ORDER_NOTE}"));
        }
        batches.push(FileBatch {
            by_time: file.backward > 0 || order == Some(RowOrder::Time),
            files: vec![file.path],
            history: false,
            is_scanned: true,
        });
    }
    Ok(batches)
}

/// Scans a file up to its end or its first read error, which is reported later, when the rows are
/// sent.
fn survey_file(
    path: &Path,
    mapping: &ReadSettings,
    people: Option<&Arc<IdentifierGraph>>,
    titles: &mut SignalTypeTitles,
    old: &mut OldRows,
    output: &mut Output,
) -> Result<FileSurvey, CliError> {
    let mut reader = mapping.open(path)?;
    let visible = output.terminal() && !output.json();
    let mut progress =
        Progress::new(visible, "looking", reader.size(), reader.bytes_read_counter());

    let mut course = RowOrderStats::with_people(people.cloned());
    let mut earliest: Option<i64> = None;
    let mut latest: Option<i64> = None;
    while let Ok(Some(row)) = reader.next_row() {
        progress.count_row();
        if let Ok(signal) = &row.signal {
            course.observe(signal);
            old.count_if_old(signal);
            let time = signal.happened().map(|time| time.as_microsecond());
            earliest = earliest.into_iter().chain(time).min();
            latest = latest.max(time);
        }
    }
    progress.finish();
    titles.collect_from_reader(&reader);

    if reader.are_rows_alike() {
        output.talk(format_args!(
            "warning: {}: the rows have neither ids nor times, so the same row counts again in a file with a different \
             name or start; if a column has ids, name it with --id",
            path.display()
        ));
    }
    for note in reader.notes().into_iter().chain(course.note()) {
        output.talk(format_args!("warning: {}: {note}", path.display()));
    }
    for note in reader.order_summary().map(summary_notes).unwrap_or_default() {
        output.talk(format_args!("note: {}: {note}", path.display()));
    }
    Ok(FileSurvey { path: path.to_owned(), backward: course.out_of_order_rows(), earliest, latest })
}

pub(super) fn for_each_signal(
    path: &Path,
    mapping: &ReadSettings,
    mut see: impl FnMut(&Signal),
) -> Result<(), CliError> {
    let mut reader = mapping.open(path)?;
    while let Ok(Some(row)) = reader.next_row() {
        if let Ok(signal) = &row.signal {
            see(signal);
        }
    }
    Ok(())
}

impl FileBatch {
    /// Opens the files. A file that needs no sorting is streamed.
    pub async fn open(
        &self,
        mapping: &ReadSettings,
        titles: &mut SignalTypeTitles,
        mut linked: Option<&mut IdentifierGroups>,
    ) -> Result<RowSource, CliError> {
        if !self.by_time
            && let [path] = &self.files[..]
        {
            let reader = Box::new(mapping.open(path)?);
            let course = (!self.is_scanned).then(RowOrderStats::default);
            return Ok(RowSource::File(reader, course));
        }

        let mut spool = Spool::new(self.by_time)
            .with_stage_columns(&mapping.stage_columns)
            .with_distinct_ids(mapping.has_signal_per_order());
        if linked.is_some() {
            // Rows can be grouped by person only after all input, including stdin, has been read,
            // so sort them afterwards.
            spool = Spool::new(false);
        } else if self.history {
            spool = spool.by_customer();
        }

        let mut broken = None;
        for (file, path) in (0..).zip(&self.files) {
            let to_error =
                |e: &dyn std::fmt::Display| CliError::failure(format!("{}: {e}", path.display()));
            let mut reader = mapping.open(path)?;
            loop {
                match reader.next_row() {
                    Ok(Some(row)) => {
                        if let Some(linked) = &mut linked
                            && let Ok(signal) = &row.signal
                        {
                            linked.add_identifiers(signal);
                        }
                        spool.push(file, &row).map_err(|e| to_error(&e))?;
                    }
                    Ok(None) => break,
                    // Importing partial history would fire timers that the unread rows should have
                    // cancelled.
                    Err(e) if self.history => {
                        return Err(to_error(&format_args!("{e}; nothing was imported")));
                    }
                    Err(e) => {
                        broken.get_or_insert(format!("{}: {e}", path.display()));
                        break;
                    }
                }
            }
            titles.collect_from_reader(&reader);
        }

        let to_error = |e: std::io::Error| CliError::failure(e.to_string());
        let mut people = None;
        if let Some(linked) = linked {
            linked.resolve_on_server().await?;
            people = Some(linked.people.clone());
            let mut sorted = Spool::new(self.by_time)
                .with_stage_columns(&mapping.stage_columns)
                .with_distinct_ids(mapping.has_signal_per_order())
                .with_identifier_graph(people.clone());
            if self.history {
                sorted = sorted.by_customer();
            }
            let rows = spool.rows().map_err(to_error)?;
            rows.drain_into(&mut sorted).map_err(to_error)?;
            spool = sorted;
        }

        let rows = spool.rows().map_err(to_error)?;
        let people = people.filter(|_| self.history);
        Ok(RowSource::from_sorted_rows(rows, broken, self.history, people))
    }
}
