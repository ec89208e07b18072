//! `broadcast draft` and `broadcast duplicate`: broadcasts that are still being written.

use super::content::BroadcastContentArgs;
use super::{ChangeArgs, print};
use crate::exit::{CliError, Exit};
use crate::{ActorArgs, Output};
use sojourn_proto::v1;
use sojourn_sdk::Client;

/// `sojourn broadcast draft …`.
#[derive(Debug, clap::Subcommand)]
pub enum DraftCommand {
    /// Create a draft, or change the given settings of one
    Put(Box<PutArgs>),
    /// List drafts, the most recently saved first
    List,
    /// Show a draft
    Show(ShowArgs),
    /// Delete a draft
    Delete(ChangeArgs),
}

/// `sojourn broadcast draft put`.
#[derive(Debug, clap::Args)]
pub struct PutArgs {
    /// Name that the broadcast will have
    name: String,
    #[command(flatten)]
    content: BroadcastContentArgs,
    /// Clear the settings that are not given
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    who: ActorArgs,
}

/// `sojourn broadcast draft show`.
#[derive(Debug, clap::Args)]
pub struct ShowArgs {
    /// Draft name
    name: String,
    /// Print only the text of its own email
    #[arg(long)]
    email: bool,
}

/// `sojourn broadcast duplicate`.
#[derive(Debug, clap::Args)]
pub struct DuplicateArgs {
    /// Broadcast or draft to copy
    name: String,
    /// Name of the new draft
    new_name: String,
    #[command(flatten)]
    who: ActorArgs,
}

pub(super) async fn run(
    client: &Client,
    command: DraftCommand,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let missing = |name: &str| CliError::failure(format!("there is no draft {name:?}"));
    match command {
        DraftCommand::Put(args) => put(client, *args, output).await?,
        DraftCommand::List => {
            let drafts = client.broadcast_drafts().await.map_err(CliError::from_query)?;
            print::drafts(&drafts, output);
        }
        DraftCommand::Show(args) => {
            let draft = find(client, &args.name).await?.ok_or_else(|| missing(&args.name))?;
            if args.email && !output.json() {
                output.data(draft.content.unwrap_or_default().email.trim_end());
            } else {
                print::draft(&draft, output);
            }
        }
        DraftCommand::Delete(args) => {
            if !client.delete_broadcast_draft(&args.name, args.who.name()).await? {
                return Err(missing(&args.name));
            }
            if output.json() {
                output.value(&serde_json::json!({ "name": args.name, "deleted": true }));
            } else {
                output.talk(format_args!("deleted draft {}", args.name));
            }
        }
    }
    Ok(Exit::Done)
}

async fn find(client: &Client, name: &str) -> Result<Option<v1::BroadcastDraft>, CliError> {
    client.broadcast_draft(name).await.map_err(CliError::from_query)
}

/// The content of a draft, or of the broadcast that it has become.
pub(super) async fn fetch_content(
    client: &Client,
    name: &str,
) -> Result<v1::BroadcastContent, CliError> {
    let content = match find(client, name).await? {
        Some(draft) => draft.content,
        None => match client.broadcast(name).await {
            Err(error) if error.cause() == "not_found" => {
                return Err(CliError::failure(format!("there is no draft or broadcast {name:?}")));
            }
            found => found.map_err(CliError::from_query)?.content,
        },
    };
    Ok(content.unwrap_or_default())
}

async fn put(client: &Client, args: PutArgs, output: &mut Output) -> Result<(), CliError> {
    let PutArgs { name, content, replace, who } = args;
    let old = find(client, &name).await?.unwrap_or_default();
    let content = content.apply_to(old.content.filter(|_| !replace).unwrap_or_default())?;

    let result = client.put_broadcast_draft(&name, content, Some(old.revision), who.name()).await?;
    if !result.saved {
        return Err(CliError::failure(format!("someone has just changed draft {name}; try again")));
    }
    print::draft(&result.draft.unwrap_or_default(), output);
    Ok(())
}

pub(super) async fn duplicate(
    client: &Client,
    args: DuplicateArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let original = fetch_content(client, &args.name).await?;
    let content = v1::BroadcastContent {
        title: String::new(),
        at: String::new(),
        local: false,
        send_until: String::new(),
        ..original
    };

    if content.template.is_empty() && content.email.is_empty() {
        output.talk(format_args!("warning: {} has no email, or it was not kept", args.name));
    }

    let name = &args.new_name;
    let result = client.put_broadcast_draft(name, content, Some(0), args.who.name()).await?;
    if !result.saved {
        return Err(CliError::failure(format!("draft {name} already exists; choose another name")));
    }
    print::draft(&result.draft.unwrap_or_default(), output);
    Ok(Exit::Done)
}
