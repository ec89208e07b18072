//! Prints what an import of signals has done.

use super::ImportArgs;
use crate::exit::{CliError, Exit};
use crate::import::job::{Ending, Job};
use crate::incidents::IncidentCounts;
use crate::signal::fates::{FailedRow, Summary};
use crate::{Output, show};
use serde_json::json;
use sojourn_proto::v1::import_summary::Kind;
use sojourn_proto::v1::{self, ImportRowProblem};
use std::time::Duration;

/// The rejected rows among which each file's first few are chosen.
const MAX_REJECTED_ROWS_FETCHED: u64 = 10_000;
const MAX_WARNINGS_SHOWN: u64 = 100;

pub(super) struct Report<'a> {
    args: &'a ImportArgs,
    pub counts: v1::SignalImportSummary,
    pub has_rejections: bool,
    /// Why the import stopped early.
    pub error: Option<CliError>,
    /// One for each file.
    summaries: Vec<Summary>,
    notes: Vec<String>,
    warnings: Vec<ImportRowProblem>,
}

fn failed_row(problem: &ImportRowProblem) -> FailedRow {
    FailedRow {
        row: problem.row,
        line: problem.line,
        column: problem.column.clone(),
        message: problem.reason.clone(),
    }
}

fn live_executions(count: u64) -> String {
    match count {
        1 => "1 live execution".to_owned(),
        _ => format!("{} live executions", show::count(count)),
    }
}

impl<'a> Report<'a> {
    pub async fn fetch(job: &Job, ending: Ending, args: &'a ImportArgs) -> Result<Self, CliError> {
        let Ending { summary, mut error, cause } = ending;
        let mut counts = match summary.kind {
            Some(Kind::Signals(counts)) => counts,
            _ => v1::SignalImportSummary::default(),
        };
        counts.files.resize_with(args.files.len(), Default::default);

        let is_unreachable = error.as_ref().is_some_and(|error| error.exit == Exit::Unreachable);
        let most = |count: u64, limit| if is_unreachable { 0 } else { count.min(limit) };
        let rejected = job.rejected_rows(most(summary.rejected, MAX_REJECTED_ROWS_FETCHED)).await;
        let warnings = job.warnings(most(summary.warnings, MAX_WARNINGS_SHOWN)).await;

        // Whatever stopped the import, such as a revoked token, may also hide its rows.
        let (mut rejected, warnings) = match error {
            Some(_) => (rejected.unwrap_or_default(), warnings.unwrap_or_default()),
            None => (rejected?, warnings?),
        };
        if let Some(first) = rejected.first().filter(|_| cause == "rejected_row") {
            error = Some(CliError::failure(failed_row(first).to_string()));
            rejected.clear();
        }

        let summaries = (0..).zip(&counts.files).map(|(file, counts)| {
            let failures = rejected.iter().filter(|problem| problem.file == file);
            Summary::of_imported_file(counts, failures.map(failed_row))
        });
        Ok(Report {
            args,
            summaries: summaries.collect(),
            counts,
            has_rejections: summary.rejected > 0,
            error,
            notes: summary.notes,
            warnings,
        })
    }

    pub fn print_rate(&self, elapsed: Duration, output: &mut Output) {
        self.notes.iter().for_each(|note| output.talk(note));

        let names = self.args.files.iter().filter_map(|path| path.file_name());
        let names = Vec::from_iter(names.map(|name| name.to_string_lossy())).join(", ");
        let rows: u64 = self.summaries.iter().map(Summary::rows).sum();
        let seconds = elapsed.as_secs_f64();
        output.talk(format_args!(
            "{names}: {} {} in {seconds:.1} s, {} per second",
            show::count(rows),
            if rows == 1 { "row" } else { "rows" },
            show::count((rows as f64 / seconds.max(0.001)) as u64)
        ));
    }

    pub fn print_warnings(&self, output: &mut Output) {
        if !self.counts.consent_warning.is_empty() {
            output.talk(format_args!("warning: {}", self.counts.consent_warning));
        }
        for warning in &self.warnings {
            output.talk(format_args!("warning: {}", warning.reason));
        }

        for (path, file) in self.args.files.iter().zip(&self.counts.files) {
            let lines = Vec::from_iter(file.edited_lines.iter().map(u64::to_string)).join(", ");
            let rows = match file.possibly_edited {
                0 => continue,
                1 => format!("line {lines} repeats"),
                count => format!("{} rows, including lines {lines}, repeat", show::count(count)),
            };
            output.talk(format_args!(
                "warning: {}: {rows} the customer, type and time of an earlier signal; a row that was edited after it \
                 was imported counts twice. To prevent that, import new rows with --id, naming a column such as the \
                 order number",
                path.file_name().unwrap_or_default().display()
            ));
        }
    }

    /// Says why the import stopped, or what became of the live executions that it concerns.
    pub fn print_ending(&self, output: &mut Output) -> Exit {
        let Some(error) = &self.error else {
            return self.print_live_executions(output);
        };

        output.talk(format_args!("error: {}", error.text));
        if self.args.history || self.args.orders_of.is_some() {
            output.talk(
                "warning: the history import is unfinished; until it completes, the overdue timers of partly imported \
                 customers do not fire",
            );
            if self.counts.opt_outs > 0 {
                output.talk(
                    "warning: some opt-outs may not be recorded yet; until the import completes, those customers can get messages",
                );
            }
        }
        error.exit
    }

    fn print_live_executions(&self, output: &mut Output) -> Exit {
        let v1::SignalImportSummary { live_executions: count, woken, .. } = self.counts;
        let executions = live_executions(count);
        match self.args.wake_at_most {
            _ if count == 0 => {}
            None => output.talk(format_args!(
                "{executions} will see the imported values at the next live signal or timer; to react now, with actions, \
                 run the import again with --wake-at-most {count}"
            )),
            Some(limit) if count > limit as u64 => {
                output.talk(format_args!(
                    "error: the rows were imported, but nothing was woken: they concern {executions}, and --wake-at-most \
                     is {limit}"
                ));
                return Exit::No;
            }
            Some(_) if woken >= count => output.talk(format_args!("woke {}", live_executions(woken))),
            Some(_) => output.talk(format_args!(
                "woke {} of {executions}; the rest are on hold or have already reacted",
                show::count(woken)
            )),
        }
        Exit::Done
    }

    /// Prints the results of each file and of all, and returns the latter.
    pub fn print_results(&self, incidents: &IncidentCounts, output: &mut Output) -> Summary {
        let mut total = Summary::default();
        let mut files = Vec::new();
        for (index, (path, summary)) in self.args.files.iter().zip(&self.summaries).enumerate() {
            if self.summaries.len() > 1 && !output.json() {
                output.data(format_args!("{}\n{}\n", path.display(), summary.text()));
            }
            let mut value = summary.json();
            value["file"] = path.display().to_string().into();
            value["complete"] = self.counts.files[index].complete.into();
            files.push(value);
            total.merge(summary.clone());
        }

        if output.json() {
            let mut value = total.json();
            value["files"] = files.into();
            value["kept_for_paths"] = total.history_only_row_count().into();
            value["incidents"] = incidents.json();
            value["live_executions"] =
                json!({ "concerned": self.counts.live_executions, "woken": self.counts.woken });
            output.value(&value);
        } else {
            output.data(total.text());
        }
        total
    }
}
