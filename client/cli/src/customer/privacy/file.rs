//! `customer erase --file`: erases the customer in each row of a file.

use super::{EraseArgs, check_none_kept, records};
use crate::exit::{CliError, Exit};
use crate::show::{self, count};
use crate::{Output, json};
use futures_util::StreamExt;
use serde_json::json;
use sojourn_proto::v1::{self, ErasureRow, RowOutcome};
use sojourn_sdk::{Client, Code, Error};
use std::collections::BTreeMap;
use std::io::Read;
use std::path::{Path, PathBuf};

/// How many rows are erased at once.
const MAX_CONCURRENT_ERASURES: usize = 8;
const MAX_FILE_BYTES: u64 = 64 << 20;

#[derive(Debug, clap::Args)]
pub(super) struct FileArgs {
    /// Erase the customer in each row of this table or list; - is stdin. Running it again with the
    /// same reason is safe
    #[arg(long, value_name = "FILE", conflicts_with_all = ["customer", "command_id", "now"])]
    pub file: Option<PathBuf>,
    /// With --file: the heading of the column to read [default: the only column, or that of email
    /// addresses]
    #[arg(long, value_name = "HEADING", conflicts_with = "customer")]
    column: Option<String>,
    /// With --file: the identifier's name, such as customer_id [default: derived from the heading]
    #[arg(long, value_name = "NAME", conflicts_with = "customer")]
    identifier: Option<String>,
    /// With --file: the file's encoding, such as windows-1252 [default: UTF-8]
    #[arg(long, value_name = "NAME", conflicts_with = "customer")]
    encoding: Option<String>,
}

/// The result of one row.
struct RowResult {
    outcome: &'static str,
    /// Whether someone must look at the row.
    needs_attention: bool,
    response: v1::EraseRowResponse,
}

impl RowResult {
    fn from_local_outcome(word: &'static str, needs_attention: bool, detail: String) -> RowResult {
        let response = v1::EraseRowResponse { detail, ..Default::default() };
        RowResult { outcome: word, needs_attention, response }
    }

    fn from_response(response: v1::EraseRowResponse) -> RowResult {
        let (word, is_settled) = match response.outcome() {
            RowOutcome::Erased => ("erased", true),
            RowOutcome::WouldErase => ("would_erase", true),
            RowOutcome::AlreadyErased => ("already_erased", true),
            RowOutcome::NotFound => ("not_found", false),
            RowOutcome::Ambiguous => ("ambiguous", false),
            RowOutcome::Returned => ("returned", false),
            RowOutcome::Erasing => ("erasing", false),
            RowOutcome::Unspecified => ("unknown", false),
        };
        RowResult { outcome: word, needs_attention: !is_settled || response.needs_review, response }
    }

    fn print(&self, row: &ErasureRow, output: &mut Output) {
        let word = self.outcome;
        let response = &self.response;
        if output.json() {
            return output.line(&json!({
                "line": row.line,
                "customer": json::identifier_to_json(row.customer.as_ref()),
                "result": word,
                "receipt": Some(&response.receipt).filter(|id| !id.is_empty()),
                "detail": response.detail,
                "needs_review": response.needs_review,
                "records": records::to_json(&response.records),
            }));
        }

        let customer = row.customer.as_ref().map(|one| show::identifier(Some(one)));
        let mut parts = Vec::from_iter(customer);
        if !response.receipt.is_empty() {
            parts.push(format!("receipt {}", response.receipt));
        }
        let others = response.records.iter().filter(|one| one.key != row.customer);
        parts.extend(others.map(|one| {
            let verb = if one.covered { "covers" } else { "keeps" };
            format!("{verb} {}", records::describe_record(one))
        }));
        parts.extend(Some(response.detail.clone()).filter(|text| !text.is_empty()));

        let text = parts.join("; ").replace(char::is_control, " ");
        let line = row.line;
        let word = word.replace('_', " ");
        output.data(format_args!("line {line:<6} {word:<14}  {text}"));
    }
}

fn read_erasure_list(path: &Path, args: &FileArgs) -> Result<v1::ErasureList, String> {
    let source: Box<dyn Read> = match path.to_str() {
        Some("-") => Box::new(std::io::stdin()),
        _ => Box::new(std::fs::File::open(path).map_err(|e| e.to_string())?),
    };
    let mut file = Vec::new();
    let length = source.take(MAX_FILE_BYTES + 1).read_to_end(&mut file);
    if length.map_err(|e| e.to_string())? as u64 > MAX_FILE_BYTES {
        return Err("it is larger than 64 MiB: split it".to_owned());
    }
    let list = sojourn_formats::read_identifiers(&v1::ReadErasureListRequest {
        workspace: String::new(),
        file: file.into(),
        column: args.column.clone().unwrap_or_default(),
        identifier: args.identifier.clone().unwrap_or_default(),
        encoding: args.encoding.clone().unwrap_or_default(),
    });
    list.map_err(|why| {
        why.to_string()
            .replace("as the column", "with --column")
            .replace("name the identifier,", "name the identifier with --identifier,")
    })
}

/// Erases one row's customer. Returns `Err` only for a failure that would affect the remaining rows
/// too.
async fn erase_row(
    client: &Client,
    args: &EraseArgs,
    row: &ErasureRow,
) -> Result<RowResult, Error> {
    if row.customer.is_none() {
        return Ok(RowResult::from_local_outcome("invalid", true, row.error.clone()));
    }
    if row.repeats > 0 {
        let detail = format!("same as line {}", row.repeats);
        return Ok(RowResult::from_local_outcome("duplicate", false, detail));
    }
    let request = v1::EraseRowRequest {
        customer: row.customer.clone(),
        actor: args.actor.name().to_owned(),
        reason: args.reason.clone().unwrap_or_default(),
        dry_run: args.dry_run,
        allow_unknown: args.allow_unknown,
        scope: args.scope.scope().into(),
        ..Default::default()
    };
    match client.erase_row(request).await {
        Ok(response) => Ok(RowResult::from_response(response)),
        Err(error) if matches!(error.code(), Code::Invalid | Code::NotFound) => {
            Ok(RowResult::from_local_outcome("failed", true, error.to_string()))
        }
        Err(error) => Err(error),
    }
}

pub(super) async fn erase_listed_customers(
    client: &Client,
    args: &EraseArgs,
    path: &Path,
    output: &mut Output,
) -> Result<(), CliError> {
    let list = read_erasure_list(path, &args.list)
        .map_err(|why| CliError::usage(format!("{}: {why}", path.display())))?;
    for note in &list.notes {
        output.talk(format_args!("note: {note}"));
    }

    if !args.dry_run && !args.yes {
        let rows = count(list.rows.len() as u64);
        let question = format!("Erase the customers in {rows} rows? This cannot be undone.");
        match output.confirm(&question) {
            Some(true) => {}
            Some(false) => return Err(CliError::failure("nothing was erased")),
            None => {
                let text = "nothing was erased; check the file with --dry-run, then add --yes";
                return Err(CliError::usage(text));
            }
        }
    }

    let mut totals = BTreeMap::<&str, u64>::new();
    let mut unsettled = 0;
    let mut kept = 0;
    for rows in list.rows.chunks(MAX_CONCURRENT_ERASURES * 32) {
        let each: Vec<_> = rows.iter().map(|row| erase_row(client, args, row)).collect();
        let mut reports = futures_util::stream::iter(each).buffered(MAX_CONCURRENT_ERASURES);
        for row in rows {
            let Some(report) = reports.next().await else {
                break;
            };
            let report = report.inspect_err(|_| {
                let line = row.line;
                output.talk(format_args!(
                    "stopped at line {line}; it is safe to run the command again"
                ));
            })?;
            report.print(row, output);
            *totals.entry(report.outcome).or_default() += 1;
            unsettled += u64::from(report.needs_attention);
            kept += records::count_kept_matches(&report.response.records);
        }
    }

    let each =
        totals.iter().map(|(word, rows)| format!("{}: {}", word.replace('_', " "), count(*rows)));
    output.talk(each.collect::<Vec<_>>().join(", "));

    if totals.contains_key("erasing") {
        let text = "some erasures were recorded but have not finished, because a shard is slow or unavailable; they \
                    continue by themselves";
        return Err(CliError::new(Exit::Unknown, text));
    }

    check_none_kept(kept, args)?;
    match unsettled {
        0 => Ok(()),
        1 => Err(CliError::failure("1 row needs attention")),
        rows => Err(CliError::failure(format!("{} rows need attention", count(rows)))),
    }
}
