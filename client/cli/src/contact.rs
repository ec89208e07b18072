//! `contact`: manages the frequency caps and quiet hours that apply to all journeys.

use super::exit::{CliError, Exit};
use super::{ActorArgs, GlobalOpts, Output, json};
use serde_json::Value;
use std::path::PathBuf;

/// `sojourn contact …`.
#[derive(Debug, clap::Subcommand)]
pub enum ContactCommand {
    /// Set topics, required consent, frequency caps and quiet hours for all journeys
    Put(PutArgs),
    /// Show the contact policy
    Show,
    /// Remove all frequency caps and quiet hours
    Delete(DeleteArgs),
}

/// `sojourn contact put FILE`.
#[derive(Debug, clap::Args)]
pub struct PutArgs {
    /// Policy file in YAML or JSON, with `caps` and `quiet`
    #[arg(value_name = "FILE")]
    file: PathBuf,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn contact delete`.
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
            let text = sojourn_formats::read_text(&args.file)
                .map_err(|e| CliError::failure(format!("{}: {e}", args.file.display())))?;
            let saved = client.put_contact_policy_with_warnings(&text, args.actor.name());
            for warning in saved.await?.warnings {
                output.talk(format_args!("warning: {warning}"));
            }
            output.talk("contact policy saved");
        }

        ContactCommand::Show => {
            let policy = client.contact_policy().await.map_err(CliError::from_query)?;
            if output.json() {
                let shown = policy.map(|policy| {
                    serde_json::json!({
                        "text": policy.text, "revision": policy.revision, "actor": policy.actor,
                        "saved_at": json::time_to_json(Some(policy.saved_at)),
                    })
                });
                output.value(&shown.unwrap_or(Value::Null));
            } else {
                match policy {
                    Some(policy) => output.data(policy.text.trim_end()),
                    None => output
                        .talk("no frequency caps or quiet hours; set them with `sojourn contact put FILE`"),
                }
            }
        }

        ContactCommand::Delete(args) => {
            let kept = client.put_contact_policy("", args.actor.name()).await?;
            output.talk("removed all frequency caps and quiet hours");
            if let Some(kept) = kept {
                let settings = Vec::from_iter(kept.text.lines()).join(", ");
                output.talk(format_args!("kept until a policy changes it: {settings}"));
            }
        }
    }

    Ok(Exit::Done)
}
