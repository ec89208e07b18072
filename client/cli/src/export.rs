//! `sojourn export`: writes a table of the workspace's history to a file or to standard output.

mod file;
mod journal;
mod pages;

use crate::exit::{CliError, Exit};
use crate::output::Output;
use crate::period::TimeArg;
use crate::{GlobalOpts, show};
use pages::PageReader;
use serde_json::json;
use sojourn_formats::write::{Column, TableFormat, TableWriter};
use sojourn_proto::v1::{self, ExportTable};
use sojourn_sdk::Client;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// A table that can be exported.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum ExportTableArg {
    /// One row per recorded signal
    Signals,
    /// One row per stay in a stage
    Visits,
    /// One row per execution
    Executions,
    /// One row per identifier that was linked to a customer or unlinked
    Merges,
    /// One row per event of a message, such as being sent, skipped or opened
    Messages,
}

/// The arguments of `export`.
#[derive(Debug, clap::Args)]
pub struct ExportArgs {
    /// Table to export
    table: ExportTableArg,
    /// Write to this file instead of standard output; repeat the command to resume after an
    /// interruption
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
    /// File format; defaults to the one that the file's extension names, or to csv (jsonl with
    /// --json)
    #[arg(long)]
    format: Option<TableFormat>,
    /// Only rows of these journeys
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    journey: Vec<String>,
    /// Only signals or message events of these types; a trailing * matches any ending
    #[arg(long = "type", value_name = "TYPE", value_delimiter = ',')]
    types: Vec<String>,
    /// Only rows that occurred or started at or after this time, such as 2026-11-01,
    /// 2026-11-01T10:00:00Z or 30d
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Only rows that occurred or started before this time
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    /// Time zone of --since and --until, unless they have an offset; exported times are always in
    /// UTC
    #[arg(long, value_name = "ZONE", default_value = "UTC")]
    time_zone: String,
    /// Export only what is new or has changed since the position saved in this file, and then save
    /// the new position
    #[arg(long, value_name = "FILE", conflicts_with = "after")]
    state: Option<PathBuf>,
    /// Export only what is new or has changed since this position, which an earlier export with
    /// --json printed
    #[arg(long, value_name = "POSITION")]
    after: Option<String>,
    /// Keep every CSV value unchanged, even if a spreadsheet would run it as a formula
    #[arg(long)]
    exact: bool,
    /// With --state, replace the output file if it exists
    #[arg(long, requires = "output")]
    overwrite: bool,
    /// Discard an interrupted export to this file instead of resuming it
    #[arg(long, requires = "output")]
    restart: bool,
    /// Maximum number of rows per request
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    page_size: u32,
}

/// An export that is ready to run.
struct ExportJob {
    args: ExportArgs,
    client: Client,
    selection: v1::ExportSelection,
    format: TableFormat,
    after: Option<String>,
}

/// The result of an export.
struct ExportSummary {
    started: v1::StartExportResponse,
    rows: u64,
    /// How many of the rows an interrupted run had fetched, if this one resumed it.
    resumed: Option<u64>,
    notes: Vec<String>,
}

pub(super) async fn run(
    args: ExportArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let job = ExportJob {
        selection: args.selection()?,
        format: args.format(output)?,
        after: args.previous_position()?,
        client: global.client().await?,
        args,
    };
    let exported = match &job.args.output {
        Some(path) => file::export(&job, path, output).await?,
        None => match export_to_stdout(&job, output).await? {
            Some(exported) => exported,
            None => return Ok(Exit::Done),
        },
    };
    print_summary(&job, &exported, output);
    Ok(Exit::Done)
}

impl ExportArgs {
    fn selection(&self) -> Result<v1::ExportSelection, CliError> {
        let zone = sojourn_journey::data::reading::parse_zone_name(&self.time_zone).map_err(|_| {
            CliError::usage(format!(
                "--time-zone: {:?} is not a known time zone; expected one such as Europe/Amsterdam",
                self.time_zone
            ))
        })?;
        let time = |flag: &str, text: &Option<String>| {
            text.as_deref()
                .map(|text| text.parse::<TimeArg>().map(|time| time.resolve_micros(&zone)))
                .transpose()
                .map_err(|why| CliError::usage(format!("{flag}: {why}")))
        };
        let table = match self.table {
            ExportTableArg::Signals => ExportTable::Signals,
            ExportTableArg::Visits => ExportTable::Visits,
            ExportTableArg::Executions => ExportTable::Executions,
            ExportTableArg::Merges => ExportTable::Merges,
            ExportTableArg::Messages => ExportTable::Messages,
        };

        Ok(v1::ExportSelection {
            table: table.into(),
            journeys: self.journey.clone(),
            types: self.types.clone(),
            since: time("--since", &self.since)?,
            until: time("--until", &self.until)?,
        })
    }

    fn format(&self, output: &Output) -> Result<TableFormat, CliError> {
        use std::io::IsTerminal as _;
        let format = match (self.format, &self.output) {
            (Some(format), _) => format,
            (None, Some(path)) => TableFormat::of_path(path).ok_or_else(|| {
                CliError::usage(format!(
                    "cannot tell the format of {}; end its name in .csv, .jsonl, .parquet or .xlsx, or add --format",
                    path.display()
                ))
            })?,
            (None, None) if output.json() => TableFormat::Jsonl,
            (None, None) => TableFormat::Csv,
        };
        let is_binary = matches!(format, TableFormat::Parquet | TableFormat::Xlsx);
        if is_binary && self.output.is_none() && io::stdout().is_terminal() {
            let text = "this format cannot be shown in a terminal; add --output FILE";
            return Err(CliError::usage(text));
        }
        Ok(format)
    }

    fn previous_position(&self) -> Result<Option<String>, CliError> {
        let Some(path) = &self.state else {
            return Ok(self.after.clone());
        };
        if self.output.as_ref() == Some(path) {
            let text = "--state and --output must be different files";
            return Err(CliError::usage(text));
        }
        // Make the path absolute, so that `-` is read as a file name rather than as stdin.
        match std::path::absolute(path).and_then(|path| sojourn_formats::read_text(&path)) {
            Ok(text) if text.trim().is_empty() => Ok(None),
            Ok(text) => Ok(Some(text.trim().to_owned())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => {
                Err(CliError::failure(format!("cannot read {}: {error}", path.display())))
            }
        }
    }
}

impl ExportJob {
    async fn start(&self) -> Result<v1::StartExportResponse, CliError> {
        let selection = self.selection.clone();
        let after = self.after.as_deref();
        self.client.start_export(selection, after).await.map_err(CliError::from_query)
    }

    fn writer<W: Write + Send>(
        &self,
        started: &v1::StartExportResponse,
        out: W,
    ) -> io::Result<TableWriter<W>> {
        let columns = started.columns.iter().map(Column::from).collect();
        Ok(TableWriter::new(self.format, columns, out)?.exact(self.args.exact))
    }

    /// Saves the position for the next export, once all rows of this one are written.
    fn save_position(&self, started: &v1::StartExportResponse) -> Result<(), CliError> {
        let Some(path) = &self.args.state else {
            return Ok(());
        };
        let saved = file::AtomicFile::create(path).and_then(|mut new| {
            writeln!(new.file, "{}", started.position)?;
            new.commit()
        });
        saved.map_err(|error| write_error(path, &error))
    }
}

fn write_error(path: &Path, error: &io::Error) -> CliError {
    CliError::failure(format!("cannot write {}: {error}", path.display()))
}

/// Returns `None` if the reader closed the pipe early, as `head` does.
async fn export_to_stdout(
    job: &ExportJob,
    output: &mut Output,
) -> Result<Option<ExportSummary>, CliError> {
    let to_error = |error: io::Error| match error.kind() {
        io::ErrorKind::BrokenPipe if job.args.state.is_none() => Ok(None),
        _ => Err(CliError::failure(format!("cannot write the export: {error}"))),
    };
    let started = job.start().await?;
    let has_bar = output.terminal() && !io::IsTerminal::is_terminal(&io::stdout());
    let mut pages = PageReader::new(job, started.cursor.clone(), 0, has_bar);
    let mut writer = match job.writer(&started, output.stream()) {
        Ok(writer) => writer,
        Err(error) => return to_error(error),
    };
    while let Some(page) = pages.next().await? {
        if let Err(error) = writer.write_page(&page.rows) {
            return to_error(error);
        }
    }
    let notes = match writer.finish() {
        Ok(notes) => notes,
        Err(error) => return to_error(error),
    };
    job.save_position(&started)?;
    Ok(Some(ExportSummary { started, rows: pages.rows, resumed: None, notes }))
}

fn print_summary(job: &ExportJob, exported: &ExportSummary, output: &mut Output) {
    let hint = match job.format {
        TableFormat::Csv => ", and so does --exact",
        _ => "",
    };
    for note in &exported.notes {
        output.talk(format_args!("warning: {note}{hint}"));
    }

    let started = &exported.started;
    let file = job.args.output.as_ref().map(|p| p.display().to_string());
    if output.json() && file.is_some() {
        output.value(&json!({
            "file": file,
            "rows": exported.rows,
            "resumed_rows": exported.resumed,
            "incremental": job.after.is_some(),
            "exported_at": sojourn_journey::data::time::Time(started.exported_at).to_string(),
            "position": started.position,
            "warnings": exported.notes,
        }));
        return;
    }

    output.talk(format_args!(
        "exported {} {}{}{}",
        show::count(exported.rows),
        job.after.as_ref().map_or("", |_| "new or changed "),
        if exported.rows == 1 { "row" } else { "rows" },
        file.map(|file| format!(" to {file}")).unwrap_or_default()
    ));
    if job.args.after.is_some() {
        output.talk(format_args!("next time, use --after {}", started.position));
    }
}
