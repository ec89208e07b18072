//! `signal import`: sends files of signals to a server concurrently, preserving each customer's
//! order.
//!
//! Rows are passed to the SDK in order and their results are collected in the same order, so
//! progress is a single row number. The SDK preserves each customer's order and resends signals
//! after a broken connection.

mod consent;
mod edited_rows;
mod linked;
mod memberships;
mod old_rows;
mod orders;
mod paths;
mod plan;
pub(crate) mod progress;
mod resume;
mod rows;
mod source;
pub(super) mod summary;
mod titles;
mod wake;

use super::exit::{CliError, Exit};
use super::incidents::{AffectedExecutions, IncidentCounts};
use super::mapping::{ConsentArgs, MappingArgs};
use super::{GlobalOpts, Output, args, show};
use consent::OptOutRecorder;
use edited_rows::EditedRowDetector;
use linked::IdentifierGroups;
use memberships::DepartureCheck;
use old_rows::OldRows;
use plan::{FileBatch, RowOrder, plan_batches};
use progress::Progress;
use resume::ResumeFile;
use rows::RowSender;
use sojourn_formats::{ImportConsentReader, ImportDefinition, ReadSettings};
use sojourn_sdk::{Client, DEADLINE_MAX};
use source::RowSource;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use summary::Summary;
use titles::SignalTypeTitles;
use wake::ExecutionsToWake;

/// `sojourn signal import FILE…`.
#[derive(Debug, clap::Args)]
pub struct ImportArgs {
    /// Files to import (CSV, Excel, Parquet, JSON, XES or OCEL, optionally compressed); - reads
    /// stdin
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    #[command(flatten)]
    mapping: MappingArgs,
    #[command(flatten)]
    consent: ConsentArgs,
    /// Import past events: rebuild state and paths as of each row's time, without sending email or
    /// running other actions
    #[arg(long)]
    history: bool,
    /// Import a shop's export as past orders of this integration, such as shopify; it needs no
    /// mapping, starts no journey, and skips the orders that webhooks have brought
    #[arg(long, value_name = "INTEGRATION", conflicts_with = "wake_at_most")]
    orders_of: Option<String>,
    /// With --orders-of: the currency of an export that names none, such as EUR
    #[arg(long, value_name = "CODE", requires = "orders_of")]
    currency: Option<String>,
    /// After importing history, let the live executions whose customers it changed react, with
    /// actions, unless there are more than N
    #[arg(long, value_name = "N", requires = "history", conflicts_with = "resume")]
    wake_at_most: Option<usize>,
    /// Send rows more than a day old without asking or warning, even if they trigger actions
    #[arg(long, short)]
    yes: bool,
    /// Import the rows even if a --left matches none of them, or if that cannot be checked in advance
    #[arg(long)]
    allow_unmatched_left: bool,
    /// Order in which to send rows [default: file order, or time order if a customer's rows go
    /// backwards in time]
    #[arg(long)]
    order: Option<RowOrder>,
    /// Publish a path definition with this name, so that Path Finder keeps the signals even if no
    /// journey uses them
    #[arg(long, value_name = "NAME")]
    paths: Option<String>,
    /// Stop at the first row that fails
    #[arg(long)]
    strict: bool,
    /// How long to wait for an unresponsive server, up to 60s
    #[arg(long, default_value = "30s", value_name = "TIME", value_parser = args::parse_duration)]
    patience: Duration,
    /// File that records the import's progress [default: FILE.sojourn-import]
    #[arg(long, value_name = "FILE", conflicts_with = "no_resume")]
    resume: Option<PathBuf>,
    /// Do not read or write a progress file
    #[arg(long)]
    no_resume: bool,
}

impl ImportArgs {
    fn is_history(&self) -> bool {
        self.history || self.orders_of.is_some()
    }
}

/// Why an import of a file ended.
enum ImportOutcome {
    /// Every row has a result.
    Complete,
    /// Ctrl-C.
    Interrupted,
    /// An error stopped the import.
    Stopped(CliError),
}

pub(super) async fn run(
    args: &ImportArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    if args.resume.is_some() && args.files.len() > 1 {
        return Err(CliError::usage(
            "--resume names a single state file; import the files one at a time, or omit it",
        ));
    }
    if args.is_history() && args.order == Some(RowOrder::File) {
        return Err(CliError::usage(
            "--history sends each customer's rows in time order; omit --order file",
        ));
    }
    let mut mapping = args.mapping.settings()?;
    if args.patience.is_zero() || args.patience > DEADLINE_MAX {
        return Err(CliError::usage(
            "--patience is out of range, expected more than 0 and at most 60s",
        ));
    }

    mapping.check_encoding(&args.files)?;

    // Connect now to fail fast if there is no server. Later outages are retried.
    let client = global.client().await?;

    if let Some(integration) = &args.orders_of {
        orders::read_as_export(&client, integration, args, &mut mapping).await?;
    } else if args.history && mapping.gather.order_number.is_some() {
        // Gathered orders that are imported as history start no journey.
        mapping.backfills_orders = true;
    }

    if is_contact_list(&mapping) {
        output.talk(
            "warning: this looks like a list of contacts, whose later changes a signal import can skip as duplicates; to \
             create or update customers, use `sojourn customer import`",
        );
    }

    let consent = args.consent.check_consent_columns(&mut mapping, &args.files)?;
    let result = import_files(args, client, mapping, &consent, output).await;
    if consent.may_be_unrecorded() {
        output.talk(
            "warning: some opt-outs may not be recorded yet; until the import completes, those customers can get messages",
        );
    }
    result
}

/// Sends the rows and opt-outs of all files, and prints the results.
async fn import_files(
    args: &ImportArgs,
    client: Client,
    mut mapping: ReadSettings,
    consent: &ImportConsentReader,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let consent_notes = consent.notes();
    for note in &consent_notes {
        output.talk(format_args!("note: {note}"));
    }

    titles::assign_signal_types(&client.with_deadline(args.patience), &mut mapping, &args.files)
        .await?;
    let definition = match &args.paths {
        Some(name) => Some(paths::find_definition(&client, name).await?),
        None => None,
    };
    mapping.log = definition.as_ref().and_then(ImportDefinition::log).map(str::to_owned);

    let mut total = Summary::default();
    let mut files = Vec::new();
    let mut exit = Exit::Done;
    let mut titles = SignalTypeTitles::default();
    let mut seen = ImportState {
        opt_outs: OptOutRecorder {
            consent: consent.clone(),
            client: client.with_deadline(args.patience),
            history: args.is_history(),
            failures: 0,
            has_warned: false,
        },
        touched: AffectedExecutions::default(),
        unwoken: ExecutionsToWake::default(),
        edited: EditedRowDetector::default(),
        departures: DepartureCheck::scan(args, &mapping, output)?,
        old: OldRows::new(args.is_history() || args.yes),
        linked: IdentifierGroups::scan(client.with_deadline(args.patience), &args.files, &mapping)
            .await?,
    };

    let people = seen.linked.as_ref().map(|linked| &linked.people);
    let batches = plan_batches(args, &mapping, people, &mut titles, &mut seen.old, output)?;
    seen.old.warn_and_confirm(&client, output).await?;
    if let Some(definition) = &definition {
        paths::publish_definition(&client, definition, &args.files, &mapping, output).await?;
    }
    titles.upload(&client, output).await;

    for batch in batches {
        let mut source = batch.open(&mapping, &mut titles, seen.linked.as_mut()).await?;
        let sent =
            send_batch(&client, &batch, &mut source, args, &mapping, &mut seen, output).await;
        titles.collect_from_source(&source);
        titles.upload(&client, output).await;
        let (summaries, end) = sent?;

        for (path, summary) in batch.files.iter().zip(summaries) {
            if args.files.len() > 1 && !output.json() {
                output.data(format_args!("{}\n{}\n", path.display(), summary.text()));
            }
            let mut value = summary.json();
            value["file"] = path.display().to_string().into();
            value["complete"] = matches!(end, ImportOutcome::Complete).into();
            files.push(value);
            total.merge(summary);
        }

        match end {
            ImportOutcome::Complete => {}
            ImportOutcome::Interrupted => exit = Exit::Interrupted,
            ImportOutcome::Stopped(failure) => {
                output.talk(format_args!("error: {}", failure.text));
                exit = failure.exit;
            }
        }
        if exit != Exit::Done {
            break;
        }
    }

    // Streamed input could not be scanned in advance, so print the consent notes that were found
    // while sending it.
    for note in consent.notes().iter().filter(|note| !consent_notes.contains(note)) {
        output.talk(format_args!("note: {note}"));
    }
    if let Some(problem) = seen.departures.take_problem() {
        output.talk(format_args!("warning: {problem}; check the value's spelling"));
    }
    if exit == Exit::Done {
        exit = record_opt_outs_and_wake_executions(args, &client, &mut seen, output).await;
    }

    let incidents = if exit == Exit::Done {
        seen.touched.fetch_incidents(&client, output).await
    } else {
        IncidentCounts::default()
    };
    if output.json() {
        let mut value = total.json();
        value["files"] = files.into();
        value["kept_for_paths"] = total.history_only_row_count().into();
        value["incidents"] = incidents.json();
        value["live_executions"] = seen.unwoken.json();
        output.value(&value);
    } else {
        output.data(total.text());
    }

    if let Some(name) = args.paths.as_ref().filter(|_| total.history_only_row_count() > 0) {
        output.talk(format_args!(
            "{} rows moved no journey but were kept; see them with `sojourn path overview --definition {name}`",
            show::count(total.history_only_row_count())
        ));
    }
    incidents.print(output);
    if exit == Exit::Done && total.matched_no_execution() {
        let dropped = total.rows().saturating_sub(total.history_only_row_count());
        paths::explain_dropped_signals(&client, dropped, output).await;
    }

    if exit == Exit::Done && (total.failures() > 0 || seen.opt_outs.failures > 0) {
        exit = Exit::No;
    }
    Ok(exit)
}

/// Runs the steps that follow the last row, and reports the first that fails.
async fn record_opt_outs_and_wake_executions(
    args: &ImportArgs,
    client: &Client,
    seen: &mut ImportState,
    output: &mut Output,
) -> Exit {
    if let Err(error) = seen.opt_outs.finish(&mut seen.unwoken, output).await {
        output.talk(format_args!(
            "error: not every opt-out was recorded; run the command again: {}",
            error.text
        ));
        return error.exit;
    }

    let client = client.with_deadline(args.patience);
    seen.unwoken.wake_unless_over_limit(&client, args.wake_at_most, output).await.unwrap_or_else(
        |error| {
            output.talk(format_args!(
                "error: the rows were imported, but not every execution was woken: {}",
                error.text
            ));
            error.exit
        },
    )
}

/// Guesses whether the file is a contact list rather than an event log. All rows must have the same
/// type, and at least two other hints must apply, such as a type like `contact` or the lack of a
/// time column.
fn is_contact_list(mapping: &sojourn_formats::Mapping) -> bool {
    const CONTACT_TYPE_WORDS: [&str; 7] =
        ["contact", "customer", "user", "profile", "member", "subscriber", "list"];
    mapping.constant.as_ref().is_some_and(|kind| {
        let names_people = CONTACT_TYPE_WORDS.iter().any(|word| kind.to_lowercase().contains(word));
        let signs = [names_people, mapping.time.is_none(), !mapping.attributes.is_empty()];
        signs.into_iter().filter(|sign| *sign).count() >= 2
    })
}

/// What the import has seen so far, across all files.
struct ImportState {
    opt_outs: OptOutRecorder,
    touched: AffectedExecutions,
    unwoken: ExecutionsToWake,
    edited: EditedRowDetector,
    departures: DepartureCheck,
    old: OldRows,
    linked: Option<IdentifierGroups>,
}

/// Sends the rows of one or more files as one sequence, and returns a summary for each file.
async fn send_batch(
    client: &Client,
    batch: &FileBatch,
    source: &mut RowSource,
    args: &ImportArgs,
    mapping: &ReadSettings,
    seen: &mut ImportState,
    output: &mut Output,
) -> Result<(Vec<Summary>, ImportOutcome), CliError> {
    let mut summaries = vec![Summary::default(); batch.files.len()];
    let mut fingerprint = mapping.fingerprint();
    if let Some(linked) = seen.linked.as_ref().filter(|_| batch.history) {
        // History is sent one person at a time, so the saved row count is valid only if identifiers
        // are still linked in the same way.
        fingerprint.push_str(&format!("-{:x}", linked.people.fingerprint()));
    }

    // `--wake-at-most` needs every row's receipt to count the executions to wake, so it cannot
    // resume partway.
    let can_resume = !args.no_resume && args.wake_at_most.is_none();
    let mut resume = match &batch.files[..] {
        [path] if can_resume && path.as_os_str() != "-" => Some(ResumeFile::open(
            path,
            args.resume.as_deref(),
            &fingerprint,
            client.workspace(),
            // If the cluster's ID is unavailable, assume that the state file belongs to this
            // cluster.
            &client.cluster_id().await.unwrap_or_default(),
            batch,
        )?),
        _ => None,
    };
    if let Some(resume) = resume.as_ref().filter(|r| r.state.rows > 0) {
        summaries = vec![skip_completed_rows(resume, source, output)?];
    }

    let names: Vec<_> = batch
        .files
        .iter()
        .filter_map(|path| path.file_name())
        .map(|name| name.to_string_lossy())
        .collect();
    let name = names.join(", ");
    let (size, counter) = source.size_and_progress();
    let visible = output.terminal() && !output.json();
    let mut progress = Progress::new(visible, &name, size, counter);
    let mut rows = RowSender {
        client,
        args,
        summaries,
        seen,
        resume: resume.as_mut(),
        last_saved_at: Instant::now(),
    };
    let end = rows.send_all(source, &mut progress, output).await;
    progress.finish();
    for note in source.notes() {
        output.talk(format_args!("warning: {name}: {note}"));
    }
    if let Some(warning) = rows.seen.edited.take_warning() {
        output.talk(format_args!("warning: {name}: {warning}"));
    }

    let summaries = rows.summaries;
    if let Some(resume) = &mut resume
        && let [summary] = &summaries[..]
    {
        resume.state.summary.clone_from(summary);
    }

    let seconds = progress.elapsed().as_secs_f64();
    output.talk(format_args!(
        "{name}: {} {} in {seconds:.1} s, {} per second",
        show::count(progress.rows()),
        if progress.rows() == 1 { "row" } else { "rows" },
        show::count((progress.rows() as f64 / seconds.max(0.001)) as u64)
    ));
    if batch.history && !matches!(end, ImportOutcome::Complete) {
        output.talk(
            "warning: the history import is unfinished; until you run it again, the overdue timers of partly imported \
             customers do not fire",
        );
    }

    Ok((summaries, record_resume_point(end, resume.as_mut(), output)?))
}

/// Deletes the state file of a complete import. Otherwise saves it, and says how to continue.
fn record_resume_point(
    end: ImportOutcome,
    resume: Option<&mut ResumeFile>,
    output: &mut Output,
) -> Result<ImportOutcome, CliError> {
    Ok(match (end, resume) {
        (ImportOutcome::Complete, Some(resume)) => {
            resume.delete().map_or_else(ImportOutcome::Stopped, |()| ImportOutcome::Complete)
        }
        (end @ (ImportOutcome::Interrupted | ImportOutcome::Stopped(_)), Some(resume)) => {
            resume.save()?;
            output.talk(format_args!(
                "all rows up to {} were acknowledged; run the same command to continue from there",
                show::count(resume.state.rows)
            ));
            end
        }
        (end @ (ImportOutcome::Interrupted | ImportOutcome::Stopped(_)), None) => {
            output.talk(
                "it is safe to run the same command again on the same data: rows that already arrived count as duplicates",
            );
            end
        }
        (end @ ImportOutcome::Complete, None) => end,
    })
}

/// Skips the rows that an earlier run completed, and returns their results.
fn skip_completed_rows(
    resume: &ResumeFile,
    source: &mut RowSource,
    output: &mut Output,
) -> Result<Summary, CliError> {
    let data = resume.data_path().display();
    let state = resume.path().display();
    let rows = resume.state.rows;
    output.talk(format_args!(
        "{data}: resuming after row {}, as recorded in {state}",
        show::count(rows)
    ));
    let skipped = source.skip_rows(rows).map_err(|e| CliError::failure(format!("{data}: {e}")))?;
    if skipped < rows {
        return Err(CliError::failure(format!(
            "{data}: it has {skipped} rows, but {state} says that {rows} were imported; delete that file {}",
            resume::RESTART_HINT
        )));
    }
    Ok(resume.state.summary.clone())
}
