//! `customer enrol`: enrols the people in a CSV file in a journey.

mod summary;

use super::{columns, import};
use crate::Output;
use crate::exit::{CliError, Exit};
use crate::mapping::ConsentArgs;
use crate::signal_data;
use prost::Message;
use serde_json::Value;
use sojourn_proto::v1::{self, ColumnRole, ListPurpose};
use sojourn_sdk::Client;
use std::io::Read;
use std::path::PathBuf;
use summary::EnrolmentSummary;

/// The server's limit on a file.
const MAX_FILE_BYTES: u64 = 8 << 20;
/// The maximum number and total size of the people in one request.
const MAX_BATCH_ROWS: usize = 200;
const MAX_BATCH_BYTES: usize = 1 << 20;

/// `sojourn customer enrol`.
#[derive(Debug, clap::Args)]
pub struct EnrolArgs {
    /// The journey to enrol them in
    #[arg(value_name = "JOURNEY")]
    journey: String,
    /// A CSV, Excel, Parquet or JSON file with one person per row, of up to 8 MiB and 100,000 rows
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Override the proposed use of a column, as HEADING=ROLE[:NAME[:FORMAT]]
    ///
    /// ROLE is key, identifier, attribute, data, topic or ignore. FORMAT is text, number, boolean,
    /// date, time, day-first, month-first, list (adds items) or list-replace. HEADING=tracking reads a
    /// column as each person's choice about the tracking of opens and clicks.
    #[arg(long, value_name = "USE")]
    column: Vec<String>,
    /// Add this tag to everyone who gets the signal; repeat it for several tags
    #[arg(long, value_name = "TAG")]
    tag: Vec<String>,
    #[command(flatten)]
    consent: ConsentArgs,
    /// Entry signal to send, if the journey has several
    #[arg(long = "type", value_name = "TYPE")]
    kind: Option<String>,
    /// Enrol nobody, but send this signal to those who are in the journey, such as webinar.attended
    #[arg(long, value_name = "TYPE", conflicts_with_all = ["kind", "again"])]
    signal: Option<String>,
    /// Data for everyone's signal, as a JSON object
    #[arg(long, value_name = "JSON")]
    data: Option<String>,
    /// Time zone of times without an offset, such as Europe/Berlin
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// Encoding of the file, such as windows-1252 [default: UTF-8]
    #[arg(long, value_name = "NAME")]
    encoding: Option<String>,
    /// Sheet of a workbook, or file in a ZIP archive [default: detected]
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    /// Also record the file's opt-outs and bounces, so that later messages respect them
    #[arg(long)]
    record_opt_outs: bool,
    /// Also enrol people who have already finished the journey, if its re-entry rule allows
    #[arg(long)]
    again: bool,
    /// Show what would happen, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

pub(super) async fn run(
    client: &Client,
    args: &EnrolArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let data = signal_data::parse(args.data.as_deref())?;
    let mut request = v1::EnrolRequest {
        journey: args.journey.clone(),
        r#type: args.signal.as_ref().or(args.kind.as_ref()).cloned().unwrap_or_default(),
        to_enrolled: args.signal.is_some(),
        data: data.as_ref().map(Value::to_string).unwrap_or_default().into(),
        dry_run: true,
        again: args.again,
        ..v1::EnrolRequest::default()
    };

    let file = parse_file_on_server(client, args, output).await?;
    let mut unmapped = file.journey_fields.clone();
    unmapped.retain(|field| {
        !file.columns.iter().any(|c| c.role() == ColumnRole::Data && c.name == *field)
    });
    let missing = signal_data::warn_and_return_missing_fields(unmapped, data.as_ref(), output);

    let mut summary = enrol_rows(client, &request, &file.rows).await?;
    summary.opt_outs += record_opt_outs(client, &file.rows, true).await?;
    if !args.tag.is_empty() && summary.already_enrolled > 0 {
        output.talk("note: people who are skipped get no tag; to tag everyone, use `sojourn customer import --tag`");
    }
    if !args.dry_run && summary.enrolled + summary.opt_outs > 0 {
        output.talk(summary.text(true));
        if !args.yes {
            confirm(request.to_enrolled, output)?;
        }

        request.dry_run = false;
        let opt_outs = record_opt_outs(client, &file.rows, false).await?;
        summary = enrol_rows(client, &request, &file.rows).await?;
        summary.opt_outs += opt_outs;
    }

    if output.json() {
        let mut result = summary.to_json(args.dry_run, &file.columns);
        result["missing_fields"] = missing.into();
        output.value(&result);
    } else {
        output.data(summary.text(args.dry_run));
        if !summary.rejected.is_empty() {
            output.data(summary.rejected_rows_table());
        }
    }

    if summary.unfinished > 0 {
        let text = "the server could not process everyone; it is safe to run the command again";
        return Err(CliError::new(Exit::Unknown, text));
    }
    Ok(if summary.rejected.is_empty() { Exit::Done } else { Exit::No })
}

fn confirm(to_enrolled: bool, output: &mut Output) -> Result<(), CliError> {
    let question = if to_enrolled { "Send the signal?" } else { "Enrol them?" };
    let outcome = if to_enrolled { "nothing was sent" } else { "nobody was enrolled" };
    match output.confirm(question) {
        Some(true) => Ok(()),
        Some(false) => Err(CliError::failure(outcome)),
        None => Err(CliError::usage(format!("{outcome}; add --yes to confirm"))),
    }
}

fn records_opt_out(result: &v1::ImportResult) -> bool {
    let stops_topic = result.topics.as_ref().is_some_and(|topics| {
        !topics.unsubscribed.is_empty() || !topics.without_consent.is_empty()
    });
    result.unsubscribed || !result.suppressed.is_empty() || stops_topic
}

/// Returns the number of rows with opt-outs that were not recorded before.
async fn record_opt_outs(
    client: &Client,
    rows: &[v1::AudienceRow],
    dry_run: bool,
) -> Result<u64, CliError> {
    let customers = Vec::from_iter(rows.iter().filter_map(|row| row.customer.clone()));
    let mut count = 0;
    for batch in customers.chunks(MAX_BATCH_ROWS) {
        let results = import::submit_batch(client, batch, dry_run).await?;
        count += results.iter().filter(|result| records_opt_out(result)).count() as u64;
    }
    Ok(count)
}

/// Parses the file on the server, fetches all its rows, and prints each column's role.
async fn parse_file_on_server(
    client: &Client,
    args: &EnrolArgs,
    output: &mut Output,
) -> Result<v1::ReadAudienceResponse, CliError> {
    args.consent.answers()?;

    let path = args.file.display();
    let mut bytes = Vec::new();
    std::fs::File::open(&args.file)
        .and_then(|file| file.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes))
        .map_err(|error| CliError::failure(format!("{path} cannot be read: {error}")))?;
    let mut request = v1::ReadAudienceRequest {
        file: bytes.into(),
        journey: args.journey.clone(),
        time_zone: args.time_zone.clone().unwrap_or_default(),
        encoding: args.encoding.clone().unwrap_or_default(),
        consent: args.consent.consent.clone(),
        page_size: 1,
        file_name: args.file.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        sheet: args.sheet.clone().unwrap_or_default(),
        headings: columns::headings_in_flags(&args.column),
        tags: args.tag.clone(),
        signal: args.signal.clone().unwrap_or_default(),
        ..v1::ReadAudienceRequest::default()
    };
    if args.record_opt_outs {
        request.set_purpose(ListPurpose::EnrolAndOptOut);
    }

    let proposal = client.read_audience(request.clone()).await;
    request.columns = proposal.map_err(CliError::from_query)?.columns;
    request.page_size = 0;
    columns::apply_column_flags(&mut request.columns, &args.column)?;

    let mut file = client.read_audience(request.clone()).await.map_err(CliError::from_query)?;
    output.talk(columns::columns_table(&file.columns, &file.consent_columns));
    for note in &file.notes {
        output.talk(format_args!("note: {note}"));
    }

    if file.consent_columns.iter().any(|column| !column.question.is_empty()) {
        return Err(CliError::usage(format!("{path}: nobody was enrolled: {}", file.problem)));
    }
    if !file.problem.is_empty() {
        let text = format!("{path}: {} (see --column)", file.problem);
        return Err(CliError::usage(text));
    }

    while file.rows.len() < file.total as usize {
        request.offset = file.rows.len() as u32;
        let page = client.read_audience(request.clone()).await;
        file.rows.extend(page.map_err(CliError::from_query)?.rows);
    }
    Ok(file)
}

async fn enrol_rows(
    client: &Client,
    request: &v1::EnrolRequest,
    mut rows: &[v1::AudienceRow],
) -> Result<EnrolmentSummary, CliError> {
    let mut summary = EnrolmentSummary::new(request.to_enrolled);
    while !rows.is_empty() {
        let mut count = 0;
        let mut bytes = 0;
        while count < rows.len().min(MAX_BATCH_ROWS) && bytes < MAX_BATCH_BYTES {
            bytes += rows[count].encoded_len();
            count += 1;
        }
        let (batch, rest) = rows.split_at(count);
        rows = rest;

        let request = v1::EnrolRequest {
            members: batch.iter().filter_map(|row| row.member.clone()).collect(),
            ..request.clone()
        };
        let dry_run = request.dry_run;
        let response = client.enrol(request).await.map_err(|error| {
            let mut error = CliError::from_query(error);
            if !dry_run {
                error.exit = Exit::Unknown;
                error.text +=
                    "; some people may have been enrolled, and it is safe to run the command again";
            }
            error
        })?;

        let mut results = response.results.into_iter();
        for row in batch {
            let result = row.member.as_ref().and_then(|_| results.next());
            summary.add(row, result);
        }
    }
    Ok(summary)
}
