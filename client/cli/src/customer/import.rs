//! `customer import`: creates or updates the customers in a contact list. The file is read here and
//! sent in batches, so it can be much larger than an upload.

mod id_questions;
mod missing_consent;
mod personal_details;
mod summary;

use super::columns;
use crate::Output;
use crate::exit::{CliError, Exit};
use crate::import::progress::Progress;
use crate::mapping::ConsentArgs;
use futures_util::StreamExt as _;
use missing_consent::MissingConsent;
use prost::Message;
use sojourn_formats::{AudienceFile, ColumnHints, DateOrder, ListOptions};
use sojourn_proto::v1::{self, ImportStatus, ListPurpose};
use sojourn_sdk::Client;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use summary::CustomerImportSummary;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

/// Limits on the rows of one request.
const MAX_BATCH_ROWS: usize = 1_000;
const MAX_BATCH_BYTES: usize = 1 << 20;
/// The maximum number of concurrent requests.
const MAX_CONCURRENT_REQUESTS: usize = 4;
/// How long to retry a batch that makes no progress because the server is busy, and the pause
/// between attempts.
const NO_PROGRESS_TIMEOUT: Duration = Duration::from_secs(300);
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// `sojourn customer import`.
#[derive(Debug, clap::Args)]
pub struct ImportArgs {
    /// A CSV, Excel, Parquet or JSON file with one person per row, possibly compressed; - for stdin
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Override the proposed use of a column, as HEADING=ROLE[:NAME[:FORMAT]]
    ///
    /// ROLE is key, identifier, attribute, topic or ignore. FORMAT is text, number, boolean, date,
    /// time, day-first, month-first, list (adds items) or list-replace. HEADING=account reads a
    /// column as the ID of an account that the person belongs to (account::list for several), and
    /// HEADING=role as their role in it. HEADING=tracking reads a
    /// column as each person's choice about the tracking of opens and clicks.
    /// HEADING=link:IDENTIFIER keeps a column's use, and also reads it as the IDs of a connected
    /// application; link:none prevents that.
    #[arg(long, value_name = "USE")]
    column: Vec<String>,
    /// Add this tag to everyone in the file; repeat it for several tags
    #[arg(long, value_name = "TAG")]
    tag: Vec<String>,
    #[command(flatten)]
    consent: ConsentArgs,
    /// Whether dates such as 05/06/1990 start with the day or the month [default: detected]
    #[arg(long, value_name = "ORDER")]
    date_order: Option<DateOrder>,
    /// Whether decimals follow a comma [default: detected]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    decimal_comma: Option<bool>,
    /// Time zone of times without an offset, such as Europe/Berlin [default: they stay local times]
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// Encoding of the file, such as windows-1252 [default: UTF-8]
    #[arg(long, value_name = "NAME")]
    encoding: Option<String>,
    /// Sheet of a workbook, or file in a ZIP archive [default: detected]
    #[arg(long, visible_alias = "entry", value_name = "NAME")]
    sheet: Option<String>,
    /// Write the line, person and reason of every rejected row to this CSV file
    #[arg(long, value_name = "FILE")]
    rejected: Option<PathBuf>,
    /// Show what would happen, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Import without a preview or confirmation
    #[arg(long, short)]
    yes: bool,
}

/// A file whose columns have been chosen and checked.
struct CustomerFile {
    file: AudienceFile,
    columns: Vec<v1::AudienceColumn>,
    zone: String,
}

pub(super) async fn run(
    client: &Client,
    args: &ImportArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let rejected = args.rejected.as_ref().and_then(|path| path.canonicalize().ok());
    if rejected.is_some() && rejected == args.file.canonicalize().ok() {
        return Err(CliError::usage(
            "--rejected would overwrite the file being imported; choose another name",
        ));
    }

    let list = Arc::new(open_customer_file(client, args, output).await?);

    let missing_consent = MissingConsent::detect(&list.file, &list.columns);
    let report = |summary: &CustomerImportSummary, is_preview| match &missing_consent {
        Some(missing) => format!("{}\n{}", summary.text(is_preview), missing.text(&summary.reach)),
        None => summary.text(is_preview),
    };

    let mut is_preview = args.dry_run || !args.yes;
    let mut summary = import_rows(client, &list, args, is_preview, output).await?;
    if is_preview && !args.dry_run && summary.has_changes() {
        output.talk(report(&summary, true));
        match output.confirm("Import them?") {
            Some(true) => is_preview = false,
            Some(false) => return Err(CliError::failure("nothing was imported")),
            None => {
                return Err(CliError::usage("nothing was imported; add --yes to confirm"));
            }
        }
        summary = import_rows(client, &list, args, false, output).await?;
    }

    if output.json() {
        let mut value = summary.to_json(args.dry_run, &list.columns);
        let consent = list.file.consent_columns();
        for (index, column) in list.columns.iter().enumerate() {
            value["columns"][index]["consent"] =
                columns::is_consent_column(column, &consent).into();
        }
        value["without_consent_column"] = summary.reach.to_json(missing_consent.is_some());
        if let Some(missing) = &missing_consent {
            output.talk(missing.text(&summary.reach));
        }
        output.value(&value);
    } else {
        output.data(report(&summary, is_preview));
    }
    Ok(if summary.rejected.count == 0 { Exit::Done } else { Exit::No })
}

/// Surveys the file, and prints how each column is used.
async fn open_customer_file(
    client: &Client,
    args: &ImportArgs,
    output: &mut Output,
) -> Result<CustomerFile, CliError> {
    let names = client.column_hints().await.map_err(CliError::from_query)?;
    let hints = ColumnHints {
        keys: names.keys,
        identifiers: names.identifiers,
        attributes: names.attributes.into_iter().collect(),
        ..ColumnHints::default()
    };

    let path = args.file.display().to_string();
    let mut options = ListOptions::default();
    options.purpose = ListPurpose::Import;
    options.name = path.clone();
    options.date_order = args.date_order;
    options.decimal_comma = args.decimal_comma;
    options.encoding = args.encoding.clone().unwrap_or_default();
    options.sheet.clone_from(&args.sheet);
    options.consent = args.consent.answers()?;
    options.headings = columns::headings_in_flags(&args.column);
    options.tags.clone_from(&args.tag);
    options.topics = names.topics.into_iter().collect();
    options.sources.clone_from(&names.sources);

    let progress =
        Progress::new(output.terminal() && !output.json(), "reading", None, Arc::default());
    let file = AudienceFile::open(&args.file, options);
    progress.finish();
    let unreadable = |why: String| CliError::failure(format!("{path} cannot be read: {why}"));
    let mut file = file.map_err(unreadable)?;

    let mut columns = file.propose(&hints);
    columns::apply_column_flags(&mut columns, &args.column)?;
    let questions = file.id_questions(&hints);
    let id_notes = id_questions::ask(&questions, &names.sources, &mut columns, args, output);
    let found = file.personal_detail_columns(&columns, &hints);
    let suggestion = personal_details::offer(found, &mut columns, args, output);
    file.read_topics(&columns).map_err(unreadable)?;

    let consent = file.consent_columns();
    output.talk(columns::columns_table(&columns, &consent));
    for note in file.notes(&columns, &hints).into_iter().chain(id_notes).chain(suggestion) {
        output.talk(format_args!("note: {note}"));
    }

    let zone = args.time_zone.clone().unwrap_or_default();
    file.check(&columns, &zone).map_err(|why| {
        let has_question = consent.iter().any(|column| !column.question.is_empty());
        let flags = if has_question { "" } else { " (see --column and --date-order)" };
        CliError::usage(format!("{path}: nothing was imported: {why}{flags}"))
    })?;
    Ok(CustomerFile { file, columns, zone })
}

/// Reads the rows into batches until the file ends or the receiver is dropped.
fn read_batches(
    list: &CustomerFile,
    batches: &mpsc::Sender<Vec<v1::AudienceRow>>,
) -> Result<(), String> {
    let send = |batch| batches.blocking_send(batch).map_err(|error| error.to_string());
    let mut batch = Vec::new();
    let mut bytes = 0;
    list.file.try_each_row(&list.columns, &list.zone, |row| {
        if batch.len() == MAX_BATCH_ROWS || bytes >= MAX_BATCH_BYTES {
            send(std::mem::take(&mut batch))?;
            bytes = 0;
        }
        bytes += row.encoded_len();
        batch.push(row);
        Ok(())
    })?;
    send(batch)
}

async fn import_rows(
    client: &Client,
    list: &Arc<CustomerFile>,
    args: &ImportArgs,
    dry_run: bool,
    output: &mut Output,
) -> Result<CustomerImportSummary, CliError> {
    let mut summary = CustomerImportSummary::new(args.rejected.as_deref())?;
    let done = Arc::new(AtomicU64::new(0));
    let label = if dry_run { "checking" } else { "importing" };
    let total = list.file.row_count() as u64;
    let mut progress =
        Progress::new(output.terminal() && !output.json(), label, Some(total), done.clone());

    let (sender, batches) = mpsc::channel(1);
    let list = list.clone();
    let reader = tokio::task::spawn_blocking(move || read_batches(&list, &sender));
    let requests = ReceiverStream::new(batches).map(|mut rows: Vec<v1::AudienceRow>| async move {
        let customers = Vec::from_iter(
            rows.iter_mut().filter_map(|row| row.customer.as_mut().map(std::mem::take)),
        );
        (rows, submit_batch(client, &customers, dry_run).await)
    });

    let mut responses = requests.buffered(MAX_CONCURRENT_REQUESTS);
    while let Some((rows, results)) = responses.next().await {
        let mut results = results.inspect_err(|_| progress.finish())?.into_iter();
        for row in rows {
            let result = row.customer.as_ref().and_then(|_| results.next());
            summary.add(row, result.unwrap_or_default())?;
            done.fetch_add(1, Ordering::Relaxed);
            progress.count_row();
        }
    }
    progress.finish();

    let read = reader.await.unwrap_or_else(|error| Err(error.to_string()));
    read.map_err(|why| {
        CliError::failure(format!(
            "{} cannot be read after row {}: {why}",
            args.file.display(),
            progress.rows()
        ))
    })?;
    summary.finish()
}

/// Sends a batch, and retries the customers that the server was too busy to process.
pub(super) async fn submit_batch(
    client: &Client,
    customers: &[v1::ImportedCustomer],
    dry_run: bool,
) -> Result<Vec<v1::ImportResult>, CliError> {
    let stopped = |mut error: CliError| {
        if !dry_run {
            error.text +=
                "; some rows may have been imported, and it is safe to run the command again";
        }
        error
    };

    let mut results = vec![v1::ImportResult::default(); customers.len()];
    let mut waiting = Vec::from_iter(0..customers.len());
    let mut progressed = Instant::now();
    while !waiting.is_empty() {
        let batch = waiting.iter().map(|index| customers[*index].clone()).collect();
        let count = waiting.len();
        let response = client.import_customers(batch, dry_run).await;
        for (index, mut result) in
            waiting.iter().zip(response.map_err(|error| stopped(error.into()))?)
        {
            result.suppressed.append(&mut results[*index].suppressed);
            results[*index] = result;
        }

        waiting.retain(|index| results[*index].status() == ImportStatus::Retry);
        if waiting.len() < count {
            progressed = Instant::now();
        } else if progressed.elapsed() > NO_PROGRESS_TIMEOUT {
            return Err(stopped(CliError::new(Exit::Unknown, results[waiting[0]].reason.clone())));
        } else {
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }
    Ok(results)
}
