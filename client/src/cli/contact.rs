//! `contact`: how often customers are written to, over all journeys, and at which hours not.

use super::exit::{CliError, Exit};
use super::{ActorArgs, GlobalOpts, Output, json};
use serde_json::Value;
use std::path::PathBuf;

/// `sojourn contact …`.
#[derive(Debug, clap::Subcommand)]
pub enum ContactCommand {
    /// Set caps and quiet hours
    Put(PutArgs),
    /// Show them
    Show,
    /// Let journeys write as often as they say
    Delete(DeleteArgs),
}

/// Which text.
#[derive(Debug, clap::Args)]
pub struct PutArgs {
    /// The policy, YAML or JSON, with `caps` and `quiet`
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    actor: ActorArgs,
}

/// Who deletes it.
#[derive(Debug, clap::Args)]
pub struct DeleteArgs {
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn run(
    command: ContactCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    match command {
        ContactCommand::Put(args) => {
            let text = crate::input::read_text(&args.file)
                .map_err(|e| CliError::no(format!("{}: {e}", args.file.display())))?;
            let saved = client.put_contact_policy_with_warnings(&text, args.actor.name());
            for warning in saved.await?.warnings {
                output.talk(format_args!("warning: {warning}"));
            }
            output.talk("contact policy saved");
        }
        ContactCommand::Show => {
            let policy = client.contact_policy().await.map_err(CliError::reading)?;
            if output.json() {
                let shown = policy.map(|policy| {
                    serde_json::json!({
                        "text": policy.text, "revision": policy.revision, "actor": policy.actor,
                        "saved_at": json::time(Some(policy.saved_at)),
                    })
                });
                output.value(&shown.unwrap_or(Value::Null));
            } else {
                match policy {
                    Some(policy) => output.data(policy.text.trim_end()),
                    None => output
                        .talk("no caps and no quiet hours; `sojourn contact put FILE` sets them"),
                }
            }
        }
        ContactCommand::Delete(args) => {
            client.put_contact_policy("", args.actor.name()).await?;
            output.talk("there are no caps and no quiet hours any more");
        }
    }
    Ok(Exit::Done)
}
