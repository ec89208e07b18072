//! `customer enrol`: enrols the people in a CSV file in a journey.

use super::{columns, import};
use crate::exit::{CliError, Exit};
use crate::mapping::ConsentArgs;
use crate::table::{Align, Table};
use crate::{Output, args, show};
use prost::Message;
use serde_json::{Value, json};
use sojourn_journey::feature::Feature;
use sojourn_proto::v1::{self, ColumnRole, EnrolmentStatus, ListPurpose};
use sojourn_sdk::Client;
use std::collections::BTreeMap;
use std::io::Read;
use std::path::PathBuf;

/// The server's limit on a file.
const MAX_FILE_BYTES: u64 = 8 << 20;
/// The maximum number and total size of the people in one request.
const MAX_BATCH_ROWS: usize = 200;
const MAX_BATCH_BYTES: usize = 1 << 20;
/// The maximum number of rejected rows in text output. `--json` lists all.
const MAX_REJECTED_ROWS_SHOWN: usize = 20;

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
    /// ROLE is key, identifier, attribute, data or ignore. FORMAT is text, number, boolean, date,
    /// time, day-first or month-first.
    #[arg(long, value_name = "USE")]
    column: Vec<String>,
    #[command(flatten)]
    consent: ConsentArgs,
    /// Entry signal to send, if the journey has several
    #[arg(long = "type", value_name = "TYPE")]
    kind: Option<String>,
    /// Data for everyone's entry signal, as a JSON object
    #[arg(long, value_name = "JSON")]
    data: Option<String>,
    /// Time zone of times without an offset, such as Europe/Berlin
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// Encoding of the file [default: detected]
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

/// The results of one pass over the rows.
#[derive(Default)]
struct EnrolmentSummary {
    enrolled: u64,
    contacted: u64,
    already_enrolled: u64,
    unfinished: u64,
    /// The people with opt-outs or bounces that were not recorded before.
    opt_outs: u64,
    other_journeys: BTreeMap<String, u64>,
    /// The line number, customer key and reason for each rejected row.
    rejected: Vec<(u64, String, String)>,
}

pub(super) async fn run(
    client: &Client,
    args: &EnrolArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let data = args
        .data
        .as_deref()
        .map(args::parse_json_object)
        .transpose()
        .map_err(|why| CliError::usage(format!("--data: {why}")))?;
    let mut request = v1::EnrolRequest {
        journey: args.journey.clone(),
        r#type: args.kind.clone().unwrap_or_default(),
        data: data.as_ref().map(Value::to_string).unwrap_or_default().into(),
        dry_run: true,
        again: args.again,
        ..v1::EnrolRequest::default()
    };

    let file = parse_file_on_server(client, args, output).await?;
    for field in &file.journey_fields {
        let is_column = |c: &v1::AudienceColumn| c.role() == ColumnRole::Data && c.name == *field;
        let is_shared = data.as_ref().is_some_and(|data| data.get(field).is_some());
        if !is_shared && !file.columns.iter().any(is_column) {
            output.talk(format_args!(
                "note: the journey reads the field {field:?}, which neither a column nor --data provides"
            ));
        }
    }

    let mut summary = enrol_rows(client, &request, &file.rows).await?;
    summary.opt_outs = record_opt_outs(client, &file.rows, true).await?;
    if !args.dry_run && summary.enrolled + summary.opt_outs > 0 {
        output.talk(summary.text(true));
        if !args.yes {
            match output.confirm("Enrol them?") {
                Some(true) => {}
                Some(false) => return Err(CliError::failure("nobody was enrolled")),
                None => return Err(CliError::usage("nobody was enrolled; add --yes to confirm")),
            }
        }

        request.dry_run = false;
        let opt_outs = record_opt_outs(client, &file.rows, false).await?;
        summary = enrol_rows(client, &request, &file.rows).await?;
        summary.opt_outs = opt_outs;
    }

    if output.json() {
        output.value(&summary.to_json(args.dry_run, &file.columns));
    } else {
        output.data(summary.text(args.dry_run));
        if !summary.rejected.is_empty() {
            output.data(summary.rejected_table());
        }
    }

    if summary.unfinished > 0 {
        let text = "the server could not process everyone; it is safe to run the command again";
        return Err(CliError::new(Exit::Unknown, text));
    }
    Ok(if summary.rejected.is_empty() { Exit::Done } else { Exit::No })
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
        count +=
            results.iter().filter(|r| r.unsubscribed || !r.suppressed.is_empty()).count() as u64;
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
    // An older server would silently ignore these options.
    if args.record_opt_outs
        || args.sheet.is_some()
        || args.column.iter().any(|flag| flag.ends_with(":date") && flag.matches(':').count() > 1)
    {
        client
            .require_feature(
                Feature::CustomerImport,
                "use --record-opt-outs, --sheet or the format date",
            )
            .await
            .map_err(CliError::from_query)?;
    }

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
    // An older server ignores `--consent`, and would contact the people whom it is meant to
    // exclude.
    if file.consent_columns.is_empty()
        && request.consent.iter().any(|answer| !answer.ends_with("ignore"))
    {
        return Err(CliError::failure(
            "this server does not support --consent; upgrade it, or remove those rows from the file",
        ));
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
    let mut summary = EnrolmentSummary::default();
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

impl EnrolmentSummary {
    fn add(&mut self, row: &v1::AudienceRow, result: Option<v1::Enrolment>) {
        let Some(result) = result else {
            return self.reject(row, row.error.clone());
        };
        match result.status() {
            EnrolmentStatus::Enrolled => {
                self.enrolled += 1;
                self.contacted += u64::from(result.contacted);
                for journey in result.other_journeys {
                    *self.other_journeys.entry(journey).or_default() += 1;
                }
            }
            EnrolmentStatus::AlreadyEnrolled => self.already_enrolled += 1,
            EnrolmentStatus::Rejected => self.reject(row, result.reason),
            EnrolmentStatus::Retry | EnrolmentStatus::Unspecified => self.unfinished += 1,
        }
    }

    fn reject(&mut self, row: &v1::AudienceRow, reason: String) {
        self.rejected.push((row.line, row.key.clone(), reason));
    }

    fn text(&self, planned: bool) -> String {
        let mut text = format!(
            "{} {}, of whom {} will be contacted; {} already enrolled; {} rejected",
            show::count(self.enrolled),
            if planned { "to enrol" } else { "enrolled" },
            show::count(self.contacted),
            show::count(self.already_enrolled),
            show::count(self.rejected.len() as u64),
        );
        if self.opt_outs > 0 {
            let verb = if planned { "to record" } else { "recorded" };
            text += &format!("\nopt-outs and bounces {verb}: {}", show::count(self.opt_outs));
        }
        for (journey, count) in &self.other_journeys {
            let count = show::count(*count);
            text +=
                &format!("\nthis may also start or advance journey {journey} for {count} of them");
        }
        text
    }

    fn rejected_table(&self) -> Table {
        let mut table =
            Table::new(&[("line", Align::Right), ("person", Align::Left), ("reason", Align::Left)]);
        for (line, key, reason) in self.rejected.iter().take(MAX_REJECTED_ROWS_SHOWN) {
            table.row([line.to_string(), key.clone(), reason.clone()]);
        }
        if self.rejected.len() > MAX_REJECTED_ROWS_SHOWN {
            table.row(["…", "", "--json lists all"]);
        }
        table
    }

    fn to_json(&self, dry_run: bool, columns: &[v1::AudienceColumn]) -> Value {
        let rejected = self
            .rejected
            .iter()
            .map(|(line, key, why)| json!({ "line": line, "key": key, "reason": why }));
        json!({
            "dry_run": dry_run,
            "columns": columns::to_json(columns),
            "enrolled": self.enrolled,
            "contacted": self.contacted,
            "already_enrolled": self.already_enrolled,
            "unfinished": self.unfinished,
            "opt_outs": self.opt_outs,
            "other_journeys": self.other_journeys,
            "rejected": Vec::from_iter(rejected),
        })
    }
}
