//! `audit`: lists, follows, exports and verifies the audit trail.

mod verify;

use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{GlobalOpts, Output, args, show};
use crate::pager::Pager;
use crate::period::TimeArg;
use futures_util::StreamExt as _;
use jiff::tz::TimeZone;
use sojourn_formats::audit::row_json;
use sojourn_proto::v1;
use sojourn_sdk::{Client, Identifier};
use std::io::Write as _;
use std::path::PathBuf;
use std::time::Duration;

/// The most rows that one request asks for.
const MAX_ROWS_PER_PAGE: usize = 1_000;

/// `sojourn audit …`.
#[derive(Debug, clap::Subcommand)]
pub enum AuditCommand {
    /// List rows, newest first
    List {
        #[command(flatten)]
        filter: FilterArgs,
        /// Maximum number of rows
        #[arg(long, default_value = "50", value_name = "N", value_parser = args::parse_positive)]
        limit: usize,
    },
    /// Print new rows as they are recorded
    ///
    /// With `--since`, earlier rows are printed first. The command reconnects by itself, without
    /// skipping rows.
    Watch {
        #[command(flatten)]
        filter: FilterArgs,
    },
    /// Export rows as JSON Lines, oldest first
    Export {
        #[command(flatten)]
        filter: FilterArgs,
        /// File to write instead of standard output
        #[arg(long, short, value_name = "FILE")]
        output: Option<PathBuf>,
    },
    /// Check that an export has not been changed; exits with code 1 if it has
    Verify {
        /// File written by `audit export`
        #[arg(value_name = "FILE")]
        file: PathBuf,
        /// Also compare the file with the cluster's rows, which detects a forger who recomputed the
        /// hashes
        #[arg(long)]
        online: bool,
    },
}

/// Selects rows.
#[derive(Debug, clap::Args)]
pub struct FilterArgs {
    /// Include all workspaces, logins and cluster operations; needs a grant on `*`
    #[arg(long)]
    all: bool,
    /// Only rows at or after this time, such as 2026-11-21, 2026-11-21T10:00 or 7d; in UTC unless
    /// it has an offset
    #[arg(long, value_name = "TIME")]
    since: Option<TimeArg>,
    /// Only rows before this time
    #[arg(long, value_name = "TIME")]
    until: Option<TimeArg>,
    /// Only rows of this person or service account, by name or ID
    #[arg(long, value_name = "WHO")]
    actor: Option<String>,
    /// Only operations whose name contains this text, such as `publish`
    #[arg(long, value_name = "TEXT")]
    operation: Option<String>,
    /// Only rows about this object or type of object, such as `onboarding` or `token`
    #[arg(long, value_name = "NAME")]
    object: Option<String>,
    /// Only rows with this outcome
    #[arg(long, value_parser = ["ok", "denied", "unauthenticated"])]
    outcome: Option<String>,
    /// Only rows about this customer
    #[arg(long, value_name = "NAME=VALUE", conflicts_with = "all")]
    customer: Option<Identifier>,
}

impl FilterArgs {
    /// The request's workspace and filter.
    fn into_request(self) -> (String, Option<v1::AuditFilter>) {
        let filter = v1::AuditFilter {
            since: self.since.map(|time| time.resolve_micros(&TimeZone::UTC)),
            until: self.until.map(|time| time.resolve_micros(&TimeZone::UTC)),
            actor: self.actor.unwrap_or_default(),
            operation: self.operation.unwrap_or_default(),
            object: self.object.unwrap_or_default(),
            outcome: self.outcome.unwrap_or_default(),
            customer: self.customer.as_ref().map(Identifier::wire),
            pseudonym: String::new(),
        };
        (if self.all { "*" } else { "" }.to_owned(), Some(filter))
    }
}

pub(super) async fn run(
    command: AuditCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    match command {
        AuditCommand::List { filter, limit } => {
            list(&global.client().await?, filter, limit, output).await?
        }
        AuditCommand::Watch { filter } => watch(&global.client().await?, filter, output).await?,
        AuditCommand::Export { filter, output: file } => {
            export(&global.client().await?, filter, file, output).await?
        }
        AuditCommand::Verify { file, online } => verify::run(&file, online, global, output).await?,
    }
    Ok(Exit::Done)
}

async fn list(
    client: &Client,
    filter: FilterArgs,
    limit: usize,
    output: &mut Output,
) -> Result<(), CliError> {
    let (workspace, filter) = filter.into_request();

    let fetch = |page_token, room: usize| {
        client.audit(v1::ListAuditRequest {
            workspace: workspace.clone(),
            filter: filter.clone(),
            limit: room.min(MAX_ROWS_PER_PAGE) as u32,
            page_token,
            oldest_first: false,
        })
    };
    let mut rows = Vec::new();
    let mut pager = Pager::for_query();
    while rows.len() < limit
        && let Some(page) = pager.next(|token| fetch(token, limit - rows.len())).await?
    {
        rows.extend(page.rows);
    }

    if output.json() {
        output.value(&rows.into_iter().map(row_json).collect());
    } else if rows.is_empty() {
        output.talk("no matching audit rows");
    } else {
        let columns =
            ["time", "who", "from", "workspace", "operation", "object", "outcome", "details"];
        let mut table = Table::new(&columns.map(|name| (name, Align::Left)));
        rows.iter().for_each(|row| table.row(table_cells(row)));
        output.data(table);
    }
    if pager.has_more() {
        output.talk("there may be older rows; raise --limit, or use `sojourn audit export`");
    }
    Ok(())
}

fn table_cells(row: &v1::AuditRow) -> [String; 8] {
    let or = |text: &str, other: &str| if text.is_empty() { other } else { text }.to_owned();
    let join = |parts: &[&str], separator: &str| {
        let given: Vec<_> = parts.iter().copied().filter(|p| !p.is_empty()).collect();
        given.join(separator)
    };
    let customer = row.customer.get(..8).map(|start| format!("customer {start}"));
    let count = (row.count > 1).then(|| format!("{} times", row.count));
    let details = [
        &row.detail,
        &row.fields.join(", "),
        customer.as_deref().unwrap_or(""),
        count.as_deref().unwrap_or(""),
    ];
    [
        show::time(Some(row.at)),
        or(&row.actor, &row.via),
        or(&row.address, "-"),
        or(&row.workspace, "-"),
        row.operation.clone(),
        or(&row.object_name, &join(&[&row.object_type, &row.object], " ")),
        row.outcome.clone(),
        join(&details, "; "),
    ]
}

async fn watch(client: &Client, filter: FilterArgs, output: &mut Output) -> Result<(), CliError> {
    let (workspace, filter) = filter.into_request();
    let mut request = v1::WatchAuditRequest { workspace, filter, resume_token: String::new() };
    let mut started = false;
    loop {
        let error = match print_streamed_rows(client, &mut request, &mut started, output).await {
            Ok(()) => CliError::new(Exit::Unreachable, "the server ended the watch"),
            Err(error) => CliError::from_query(error),
        };
        if !started || error.exit != Exit::Unreachable {
            return Err(error);
        }
        output.talk(format_args!("{}; reconnecting", error.text));
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
}

/// Prints audit rows until the stream ends. Stores the latest resume token in `request`, for
/// reconnecting.
async fn print_streamed_rows(
    client: &Client,
    request: &mut v1::WatchAuditRequest,
    started: &mut bool,
    output: &mut Output,
) -> Result<(), sojourn_sdk::Error> {
    let mut responses = std::pin::pin!(client.watch_audit(request.clone()).await?);
    while let Some(response) = responses.next().await.transpose()? {
        if !std::mem::replace(started, true) {
            output.talk("watching; press Ctrl-C to stop");
        }
        for row in response.rows {
            if output.json() {
                output.line(&row_json(row));
            } else {
                let line = table_cells(&row).join("  ");
                output.data(line.trim_end().replace(char::is_control, "\u{fffd}"));
            }
        }
        request.resume_token = response.resume_token;
    }
    Ok(())
}

async fn export(
    client: &Client,
    filter: FilterArgs,
    path: Option<PathBuf>,
    output: &mut Output,
) -> Result<(), CliError> {
    let (workspace, filter) = filter.into_request();
    let request = v1::ExportAuditRequest { workspace, filter };
    let responses = client.export_audit(request).await;
    let mut responses = std::pin::pin!(responses.map_err(CliError::from_query)?);

    let name = path.as_ref().map_or("the export".to_owned(), |p| p.display().to_string());
    let to_error =
        |error: std::io::Error| CliError::failure(format!("cannot write {name}: {error}"));
    let mut file = path.as_ref().map(std::fs::File::create).transpose().map_err(to_error)?;

    let mut lines = 0_usize;
    while let Some(response) = responses.next().await {
        let text = response.map_err(CliError::from_query)?.lines;
        lines += text.lines().count();
        let written = match &mut file {
            Some(file) => file.write_all(text.as_bytes()),
            None => output.stream().write_all(text.as_bytes()),
        };
        written.map_err(to_error)?;
    }

    match file {
        Some(file) => {
            file.sync_all().map_err(to_error)?;
            let rows = lines.saturating_sub(2);
            if output.json() {
                output.value(&serde_json::json!({ "file": name, "rows": rows }));
            } else {
                output.talk(format_args!("exported {rows} rows to {name}"));
            }
            Ok(())
        }
        None => output.stream().flush().map_err(to_error),
    }
}
