//! `customer link`, `merge` and `unlink`.

use crate::exit::{CliError, Exit};
use crate::{ActorArgs, Output, json, show};
use serde_json::{Value, json};
use sojourn_proto::v1;
use sojourn_sdk::{Client, Command, Error, Identifier};
use v1::identifier_link::Cause;

/// The author and reason of a manual change.
#[derive(Debug, clap::Args)]
struct ChangeArgs {
    #[command(flatten)]
    actor: ActorArgs,
    /// Idempotency key; repeating a command with the same ID has no effect [default: a new ID]
    #[arg(long = "command-id", value_name = "ID")]
    command_id: Option<String>,
}

impl ChangeArgs {
    fn command(&self, reason: &str) -> Command {
        let mut command = Command::new(self.actor.name(), reason);
        if let Some(id) = &self.command_id {
            command.id.clone_from(id);
        }
        command
    }
}

/// `sojourn customer link`.
#[derive(Debug, clap::Args)]
pub struct LinkArgs {
    /// Two or more identifiers of one person
    #[arg(required = true, num_args = 2.., value_name = "NAME=VALUE")]
    identifiers: Vec<Identifier>,
    /// Reason to record in the timeline
    #[arg(long, value_name = "TEXT")]
    reason: String,
    #[command(flatten)]
    change: ChangeArgs,
}

/// `sojourn customer merge`.
#[derive(Debug, clap::Args)]
pub struct MergeArgs {
    /// Any identifier of the customer to merge
    #[arg(value_name = "NAME=VALUE")]
    customer: Identifier,
    /// Any identifier of the customer to keep; their key survives unless the other's is stronger
    #[arg(long, value_name = "NAME=VALUE")]
    into: Identifier,
    /// Show the result without merging
    #[arg(long)]
    dry_run: bool,
    /// Reason to record in the timeline
    #[arg(long, value_name = "TEXT", required_unless_present = "dry_run")]
    reason: Option<String>,
    #[command(flatten)]
    change: ChangeArgs,
}

/// `sojourn customer unlink`.
#[derive(Debug, clap::Args)]
pub struct UnlinkArgs {
    /// The identifier to separate from its customer
    #[arg(value_name = "NAME=VALUE")]
    identifier: Identifier,
    /// Reason to record in the timeline
    #[arg(long, value_name = "TEXT")]
    reason: String,
    #[command(flatten)]
    change: ChangeArgs,
}

pub(super) fn command_error(error: Error, command: &Command) -> CliError {
    let mut error = CliError::from(error);
    if error.exit == Exit::Unknown {
        let retry = format!("; it is safe to retry with --command-id {}", command.id);
        error.text.push_str(&retry);
    }
    error
}

pub(super) async fn link(
    client: &Client,
    args: &LinkArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let command = args.change.command(&args.reason);
    let linked = client
        .link(&args.identifiers, &command)
        .await
        .map_err(|error| command_error(error, &command))?;
    let customer = linked.customer.unwrap_or_default();
    if output.json() {
        let conflicts: Vec<Value> = linked.conflicts.iter().map(json::conflict_to_json).collect();
        output.value(
            &json!({ "customer": json::customer_to_json(&customer), "conflicts": conflicts }),
        );
    } else {
        output.data(super::customer_text(&customer));
    }
    if linked.conflicts.is_empty() {
        return Ok(());
    }
    let conflicts: Vec<String> = linked.conflicts.iter().map(conflict_text).collect();
    Err(CliError::failure(format!(
        "{}; if they are one person, use `sojourn customer merge`",
        conflicts.join("; ")
    )))
}

pub(super) async fn merge(
    client: &Client,
    args: &MergeArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let merged = if args.dry_run {
        client.preview_merge(&args.customer, &args.into).await.map_err(CliError::from_query)?
    } else {
        let command = args.change.command(args.reason.as_deref().unwrap_or(""));
        client
            .merge(&args.customer, &args.into, &command)
            .await
            .map_err(|error| command_error(error, &command))?
    };

    if output.json() {
        output.value(&merge_json(&merged, args.dry_run));
        return Ok(());
    }

    output.data(super::customer_text(&merged.customer.unwrap_or_default()));
    for choice in &merged.attributes {
        let kept = show::value(choice.kept.as_ref());
        let discarded = show::value(choice.discarded.as_ref());
        output.talk(format_args!("{}: {kept} replaces {discarded}", choice.name));
    }
    for run in &merged.superseded {
        let why = match run.continues.as_str() {
            "" => "the journey allows only one run".to_owned(),
            older => format!("{older} continues"),
        };
        let journey = &run.journey;
        let ends = &run.ends;
        output.talk(format_args!("{journey}: {ends} ends as merged; {why}"));
    }

    if !merged.left_out.is_empty() {
        let names = merged.left_out.join(", ");
        output.talk(format_args!("warning: there is no room for {names}"));
    }
    for warning in &merged.warnings {
        output.talk(format_args!("warning: {warning}"));
    }
    output.talk(match (merged.unchanged, args.dry_run) {
        (true, _) => "they are already one customer",
        (false, true) => "this is a preview; nothing was merged",
        (false, false) => "merged",
    });
    Ok(())
}

fn merge_json(merged: &v1::MergeResponse, dry_run: bool) -> Value {
    let attributes = merged.attributes.iter().map(|choice| {
        json!({
            "name": choice.name,
            "kept": json::value_to_json(choice.kept.as_ref()),
            "discarded": json::value_to_json(choice.discarded.as_ref()),
        })
    });
    let superseded = merged.superseded.iter().map(|run| {
        let continues = Some(&run.continues).filter(|id| !id.is_empty());
        json!({ "journey": run.journey, "instance": run.instance, "ends": run.ends, "continues": continues })
    });
    json!({
        "customer": merged.customer.as_ref().map(json::customer_to_json),
        "dry_run": dry_run,
        "unchanged": merged.unchanged,
        "attributes": attributes.collect::<Vec<_>>(),
        "superseded": superseded.collect::<Vec<_>>(),
        "left_out": merged.left_out,
        "warnings": merged.warnings,
    })
}

pub(super) async fn unlink(
    client: &Client,
    args: &UnlinkArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let command = args.change.command(&args.reason);
    let unlinked = client
        .unlink(&args.identifier, &command)
        .await
        .map_err(|error| command_error(error, &command))?;
    let customer = unlinked.customer.unwrap_or_default();
    if output.json() {
        output.value(&json!({ "customer": json::customer_to_json(&customer) }));
    } else {
        output.data(super::customer_text(&customer));
        output.talk("unlinked");
    }
    Ok(())
}

pub(super) fn conflict_text(conflict: &v1::IdentityConflict) -> String {
    let identifier = show::identifier(conflict.identifier.as_ref());
    format!("{identifier} was not linked: {}", conflict.reason)
}

pub(super) fn link_text(link: &v1::IdentifierLink) -> String {
    let how = match &link.cause {
        Some(Cause::Signal(signal)) => format!("by {} from {}", signal.r#type, signal.source),
        Some(Cause::Manual(by)) => format!("by {} ({})", by.actor, by.reason),
        Some(Cause::Backfill(_)) | None => "by a backfill".to_owned(),
    };
    format!(
        "{} was linked to {} {how} at {}",
        show::identifier(link.identifier.as_ref()),
        show::identifier(link.through.as_ref()),
        show::time(Some(link.at))
    )
}
