//! `template history` and `template restore`.

use crate::exit::{CliError, Exit};
use crate::table::{Align, Table};
use crate::{ActorArgs, GlobalOpts, Output, email, json, show};
use serde_json::Value;
use sojourn_proto::v1::TemplateRevision;

/// `sojourn template history NAME [REVISION]`.
#[derive(Debug, clap::Args)]
pub struct HistoryArgs {
    /// Template name
    name: String,
    /// Revision whose text to print
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    revision: Option<u64>,
}

/// `sojourn template restore NAME REVISION`.
#[derive(Debug, clap::Args)]
pub struct RestoreArgs {
    /// Template name
    name: String,
    /// Revision to restore, as listed by `template history`
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    revision: u64,
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn list(
    args: HistoryArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    if let Some(revision) = args.revision {
        let found =
            client.template_revision(&args.name, revision).await.map_err(CliError::from_query)?;
        if output.json() {
            let mut value = to_json(&found);
            value["text"] = found.text.into();
            output.value(&value);
        } else {
            output.data(found.text.trim_end());
        }
        return Ok(Exit::Done);
    }

    let revisions = client.template_history(&args.name).await.map_err(CliError::from_query)?;
    if output.json() {
        output.value(&revisions.iter().map(to_json).collect());
        return Ok(Exit::Done);
    }

    let mut table = Table::new(&[
        ("revision", Align::Right),
        ("saved", Align::Left),
        ("by", Align::Left),
        ("subject", Align::Left),
    ]);
    for one in revisions {
        let saved = show::time(Some(one.saved_at));
        table.row([one.revision.to_string(), saved, one.actor, one.subject]);
    }
    output.data(table);
    Ok(Exit::Done)
}

pub(super) async fn restore(
    args: RestoreArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let name = &args.name;
    let revision = args.revision;
    let client = global.client().await?;
    let saved = client.restore_template(name, revision, args.actor.name()).await?;
    if output.json() {
        output.value(&super::to_json(&saved.template.unwrap_or_default()));
    } else {
        output.talk(format_args!("restored revision {revision} of {name}"));
    }
    email::print_warnings(&saved.warnings, output);
    Ok(Exit::Done)
}

fn to_json(revision: &TemplateRevision) -> Value {
    serde_json::json!({
        "revision": revision.revision,
        "subject": revision.subject,
        "actor": revision.actor,
        "saved_at": json::time_to_json(Some(revision.saved_at)),
    })
}
