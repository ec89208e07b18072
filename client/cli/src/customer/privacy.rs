//! `customer export`, `erase`, `erasure` and `erasures`.

mod file;
mod records;

use crate::exit::{CliError, Exit};
use crate::pager::Pager;
use crate::table::{Align, Table};
use crate::{ActorArgs, Output, json, show};
use records::ScopeArgs;
use serde_json::{Value, json};
use sojourn_proto::node_names::node_label;
use sojourn_proto::v1::{self, ErasureState};
use sojourn_sdk::{Client, Command, EraseOptions, Identifier};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
const MAX_ERASURES_PER_PAGE: usize = 1_000;

/// `sojourn customer export`.
#[derive(Debug, clap::Args)]
pub struct ExportArgs {
    /// Any identifier or address of the customer
    #[arg(value_name = "NAME=VALUE")]
    customer: Identifier,
    #[command(flatten)]
    scope: ScopeArgs,
}

/// `sojourn customer erase`.
#[derive(Debug, clap::Args)]
pub struct EraseArgs {
    /// Any identifier or address of the customer
    #[arg(value_name = "NAME=VALUE", required_unless_present = "file")]
    customer: Option<Identifier>,
    #[command(flatten)]
    list: file::FileArgs,
    #[command(flatten)]
    scope: ScopeArgs,
    /// List the records that carry the identifier, and erase nothing
    #[arg(long)]
    dry_run: bool,
    /// Reason for the receipt, such as a ticket number; it is kept forever, so do not name the
    /// customer
    #[arg(long, value_name = "TEXT", required_unless_present = "dry_run")]
    reason: Option<String>,
    /// Purge the nodes' files at once instead of within a day
    #[arg(long)]
    now: bool,
    /// Erase the identifier even if it has no customer, which older backups may still hold
    #[arg(long)]
    allow_unknown: bool,
    /// Changes nothing, because every erasure is strict. The manual of 0.6.0 shows it.
    #[arg(long = "strict", hide = true)]
    _strict: bool,
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    /// Idempotency key; repeating a command with the same ID returns the same receipt [default: a
    /// new ID]
    #[arg(long = "command-id", value_name = "ID")]
    command_id: Option<String>,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn customer erasure`.
#[derive(Debug, clap::Args)]
pub struct ErasureArgs {
    /// The ID of the receipt
    id: String,
    /// Wait up to this many seconds for the nodes to purge; exits with code 1 unless the receipt is
    /// then complete
    #[arg(long, value_name = "SECONDS")]
    wait: Option<u32>,
    /// Make every node search for this identifier of the customer; exits with code 1 if any of
    /// their data remains
    #[arg(long, value_name = "NAME=VALUE")]
    verify: Option<Identifier>,
    /// Record that you have done what the receipt asks for, which completes it
    #[arg(long, value_name = "TEXT")]
    confirm: Option<String>,
    /// With --confirm: the unreachable backup locations no longer exist, so later erasures can skip
    /// them
    #[arg(long, requires = "confirm")]
    forget_locations: bool,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn customer erasures`.
#[derive(Debug, clap::Args)]
pub struct ErasuresArgs {
    /// Maximum number of results; 0 means no limit
    #[arg(long, default_value_t = 100, value_name = "N")]
    limit: usize,
}

pub(super) async fn export(
    client: &Client,
    args: &ExportArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let fetch = |token: String| async move {
        client.export_records(&args.customer, args.scope.scope(), &token).await
    };
    let mut pager = Pager::for_query();
    while let Some(page) = pager.next(fetch).await? {
        if records::has_other_records(&page.records) {
            output.talk(records::format_record_coverage(&page.records, ["exported", "left out"]));
        }
        page.notes.iter().for_each(|note| output.talk(note));
        // Unlike other output, an export that is cut short must not look like a success.
        let stream = output.stream();
        page.lines
            .iter()
            .try_for_each(|line| writeln!(stream, "{line}"))
            .and_then(|()| stream.flush())
            .map_err(|error| CliError::failure(format!("the export is incomplete: {error}")))?;
    }
    Ok(())
}

pub(super) async fn erase(
    client: &Client,
    args: &EraseArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let Some(customer) = &args.customer else {
        let path = args.list.file.clone().unwrap_or_default();
        return file::erase_listed_customers(client, args, &path, output).await;
    };

    let found = client.find_records(customer, args.scope.scope()).await;
    if args.dry_run {
        let found = found.map_err(CliError::from_query)?;
        records::print_preview(&found, output);
        check_none_kept(records::count_kept_matches(&found.records), args)?;
        return check_search_finished(&found);
    }

    let question = match &found {
        Ok(found) => records::confirmation_question(&found.records),
        // The server records such an erasure even while the customer's shard is unavailable.
        Err(_) if args.scope.scope() == v1::RecordScope::KeyOnly => {
            records::confirmation_question(&[])
        }
        Err(error) => {
            let text = format!(
                "nothing was erased, because the search for the customer's records failed: {error}; try again, or \
                 add --key-only to erase only the customer with this key"
            );
            return Err(CliError::new(CliError::from_query(error.clone()).exit, text));
        }
    };
    let found = found.unwrap_or_default();
    if !args.yes && output.confirm(&question) == Some(false) {
        return Err(CliError::failure("nothing was erased"));
    }

    let mut command = Command::new(args.actor.name(), args.reason.as_deref().unwrap_or_default());
    if let Some(id) = &args.command_id {
        command.id.clone_from(id);
    }
    let mut options = EraseOptions::default();
    options.now = args.now;
    options.allow_unknown = args.allow_unknown;
    options.scope = args.scope.scope();
    let erasure = client
        .erase_records(customer, &found.search_token, &command, options)
        .await
        .map_err(|error| super::linking::command_error(error, &command))?;

    // A repeated command gets its receipt without the records.
    let listed = if erasure.records.is_empty() { &found.records } else { &erasure.records };
    let kept = records::count_kept_matches(listed);
    if output.json() {
        let mut receipt = receipt_json(&erasure, &[]);
        receipt["warning"] = json!(describe_kept_records(kept, args));
        output.value(&receipt);
    } else {
        print_erasure(&erasure, &[], output);
        if records::has_other_records(&erasure.records) {
            output.data(records::format_record_coverage(&erasure.records, ["included", "kept"]));
        }
    }

    if erasure.state() == ErasureState::Erasing {
        let text = format!(
            "the erasure was recorded, but a shard is slow or unavailable, so the customer is not gone yet; it continues by \
             itself, and `sojourn customer erasure {}` shows its progress",
            erasure.id
        );
        return Err(CliError::new(Exit::Unknown, text));
    }
    check_none_kept(kept, args)?;
    check_search_finished(&found)
}

/// Fails if the search may have missed records, which is when it has notes.
fn check_search_finished(found: &v1::ListRecordsResponse) -> Result<(), CliError> {
    if !found.notes.is_empty() {
        return Err(CliError::failure("the search did not finish, so other records may remain"));
    }
    Ok(())
}

/// Fails if any records that may be the same person's are kept.
fn check_none_kept(kept: usize, args: &EraseArgs) -> Result<(), CliError> {
    describe_kept_records(kept, args).map_or(Ok(()), |text| Err(CliError::failure(text)))
}

fn describe_kept_records(kept: usize, args: &EraseArgs) -> Option<String> {
    if kept == 0 {
        return None;
    }

    let state = if args.dry_run { "would be" } else { "is" };
    let records = show::count_with_noun(kept, "record");
    Some(format!(
        "the erasure {state} unfinished: it keeps {records} that may be the same person's; erase \
         any that are theirs by key, or add --all if every one is theirs"
    ))
}

pub(super) async fn show_erasure(
    client: &Client,
    args: &ErasureArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    if let Some(seconds) = args.wait {
        let until = Instant::now() + Duration::from_secs(seconds.into());
        while Instant::now() < until {
            let found = client.erasure(&args.id, None).await.map_err(CliError::from_query)?;
            if found.erasure.is_some_and(|erasure| erasure.state() > ErasureState::Purging) {
                break;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    if let Some(reason) = &args.confirm {
        let actor = args.actor.name();
        let forget = args.forget_locations;
        client.confirm_erasure(&args.id, actor, reason, forget).await?;
    }

    let found =
        client.erasure(&args.id, args.verify.as_ref()).await.map_err(CliError::from_query)?;
    let erasure = found.erasure.unwrap_or_default();
    print_erasure(&erasure, &found.searches, output);

    if found.searches.iter().any(|search| search.remains > 0) {
        return Err(CliError::failure("some nodes still have data of this customer"));
    }
    if found.searches.iter().any(|search| !search.error.is_empty()) {
        return Err(CliError::failure("not every node finished its search"));
    }
    if args.wait.is_some() && erasure.state() != ErasureState::Complete {
        return Err(CliError::failure("the erasure is not complete"));
    }
    Ok(())
}

pub(super) async fn list_erasures(
    client: &Client,
    args: &ErasuresArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let columns = ["receipt", "state", "requested", "by", "reason"];
    let mut table = Table::new(&columns.map(|column| (column, Align::Left)));

    let mut remaining = Some(args.limit).filter(|limit| *limit > 0).unwrap_or(usize::MAX);
    let fetch = |token: String, remaining: usize| async move {
        client.erasures(remaining.min(MAX_ERASURES_PER_PAGE) as u32, &token).await
    };
    let mut pager = Pager::for_query();
    while remaining > 0
        && let Some(page) = pager.next(|token| fetch(token, remaining)).await?
    {
        remaining = remaining.saturating_sub(page.erasures.len());
        for erasure in page.erasures {
            if output.json() {
                output.line(&to_json(&erasure));
                continue;
            }
            let state = state_name(&erasure).replace('_', " ");
            let at = show::time(Some(erasure.requested_at));
            table.row([erasure.id, state, at, erasure.actor, erasure.reason]);
        }
    }

    if !table.is_empty() {
        output.data(table);
    } else if !output.json() {
        output.talk("no erasures");
    }
    if pager.has_more() {
        output.talk("there are more; --limit 0 shows all");
    }
    Ok(())
}

fn state_name(erasure: &v1::Erasure) -> &'static str {
    match erasure.state() {
        ErasureState::Erasing => "erasing",
        ErasureState::Purging => "purging",
        ErasureState::ActionNeeded => "action_needed",
        ErasureState::Complete => "complete",
        ErasureState::Unspecified => "unknown",
    }
}

fn print_erasure(erasure: &v1::Erasure, searches: &[v1::ErasureSearch], output: &mut Output) {
    if output.json() {
        output.value(&receipt_json(erasure, searches));
    } else {
        output.data(receipt_text(erasure, searches).trim_end());
    }
}

fn receipt_json(erasure: &v1::Erasure, searches: &[v1::ErasureSearch]) -> Value {
    let mut receipt = to_json(erasure);
    if !erasure.records.is_empty() {
        receipt["records"] = records::to_json(&erasure.records);
    }
    if !searches.is_empty() {
        let each = searches.iter().map(|search| {
            json!({
                "node": search.node,
                "remains": search.remains,
                "mentions": search.mentions,
                "error": search.error,
                "records": records::to_json(&search.records),
                "notes": search.notes,
            })
        });
        receipt["searches"] = each.collect();
    }
    receipt
}

fn to_json(erasure: &v1::Erasure) -> Value {
    let nodes = erasure.nodes.iter().map(|node| {
        json!({
            "node": node.node,
            "name": node.name,
            "purged_at": json::time_to_json(node.purged_at),
            "removed": node.removed,
            "problem": node.problem,
        })
    });
    let locations = erasure
        .backup_locations
        .iter()
        .map(|l| json!({ "place": l.place, "recorded_at": json::time_to_json(l.recorded_at) }));

    json!({
        "id": erasure.id,
        "workspace": erasure.workspace,
        "state": state_name(erasure),
        "pseudonym": erasure.pseudonym,
        "actor": erasure.actor,
        "reason": erasure.reason,
        "requested_at": json::time_to_json(Some(erasure.requested_at)),
        "erased_at": json::time_to_json(erasure.erased_at),
        "purge_by": json::time_to_json(Some(erasure.purge_by)),
        "completed_at": json::time_to_json(erasure.completed_at),
        "inactive_before": json::time_to_json(erasure.inactive_before),
        "customers": erasure.inactive_before.map(|_| erasure.customers),
        "identifiers": erasure.identifiers,
        "executions": erasure.executions,
        "signals": erasure.signals,
        "destinations": erasure.destinations,
        "nodes": nodes.collect::<Value>(),
        "backup_locations": locations.collect::<Value>(),
        "backups_until": json::time_to_json(erasure.backups_until),
        "todo": erasure.todo,
        "notes": erasure.notes,
        "confirmed": erasure.confirmed.as_ref().map(|by| json!({ "actor": by.actor, "reason": by.reason })),
    })
}

fn receipt_text(erasure: &v1::Erasure, searches: &[v1::ErasureSearch]) -> String {
    let mut text = String::new();
    let mut line = |label: &str, value: String| {
        let value = value.replace(char::is_control, " ");
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{label:<12}{value}");
    };

    line("receipt", erasure.id.clone());
    line("state", state_name(erasure).replace('_', " "));
    let requested = show::time(Some(erasure.requested_at));
    line("requested", format!("{requested} by {}: {}", erasure.actor, erasure.reason));

    if erasure.pseudonym.is_empty() {
        line("customers", format!("all of workspace {}", erasure.workspace));
    } else {
        let v1::Erasure { identifiers, executions, signals, .. } = erasure;
        if erasure.inactive_before.is_some() {
            let count = erasure.customers;
            let since = show::time(erasure.inactive_before);
            line("customers", format!("{count} with no activity since {since}"));
        } else {
            line("pseudonym", erasure.pseudonym.clone());
        }
        line(
            "covers",
            format!("identifiers: {identifiers}, executions: {executions}, signals: {signals}"),
        );
    }
    for (label, at) in [("erased", erasure.erased_at), ("completed", erasure.completed_at)] {
        if at.is_some() {
            line(label, show::time(at));
        }
    }

    for node in &erasure.nodes {
        let status = match (node.purged_at, node.problem.as_str()) {
            (at @ Some(_), _) => format!("purged {}", show::time(at)),
            _ if node.removed => "removed before it had purged".to_owned(),
            (None, "") => format!("purge due {}", show::time(Some(erasure.purge_by))),
            (None, problem) => format!("not purged: {problem}"),
        };
        line(&node_label(node.node, &node.name), status);
    }

    for location in &erasure.backup_locations {
        let status = match location.recorded_at {
            Some(_) => "restores omit the customer",
            None => "not recorded there yet",
        };
        line("backups", format!("{}: {status}", location.place));
    }
    if erasure.backups_until.is_some() {
        let until = show::time(erasure.backups_until);
        line("backups", format!("scheduled backups hold the data until {until}"));
    }
    if !erasure.destinations.is_empty() {
        let destinations = erasure.destinations.join(", ");
        line("sent to", format!("{destinations}; erase the customer there too"));
    }

    for step in &erasure.todo {
        line(if erasure.confirmed.is_some() { "done" } else { "to do" }, step.clone());
    }
    if let Some(by) = &erasure.confirmed {
        line("confirmed", format!("by {}: {}", by.actor, by.reason));
    }
    for note in &erasure.notes {
        line("note", note.clone());
    }

    for search in searches {
        let purged = erasure.nodes.iter().find(|node| node.node == search.node);
        let node = node_label(search.node, purged.map_or("", |node| &node.name));
        let mut result = format!(
            "{node}: {} of their records remain, {} others contain the value",
            search.remains, search.mentions
        );
        if !search.error.is_empty() {
            result = format!("{result}; incomplete: {}", search.error);
        }
        line("search", result);
    }
    let remaining = searches.iter().flat_map(|search| &search.records);
    let notes = searches.iter().flat_map(|search| search.notes.clone());
    for record in remaining.map(records::describe_record).chain(notes).collect::<BTreeSet<_>>() {
        line("remains", record);
    }
    text
}
