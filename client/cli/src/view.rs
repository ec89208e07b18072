//! `view`: manages saved console views.

use super::exit::{CliError, Exit};
use super::table::{Align, Table};
use super::{ActorArgs, GlobalOpts, Output, json, show};
use serde_json::Value;
use sojourn_sdk::wire::View;

/// `sojourn view …`.
#[derive(Debug, clap::Subcommand)]
pub enum ViewCommand {
    /// List saved views
    List,
    /// Save a console page as a named view
    Put(PutArgs),
    /// Delete a saved view
    Delete(DeleteArgs),
}

/// `sojourn view put NAME ADDRESS`.
#[derive(Debug, clap::Args)]
pub struct PutArgs {
    /// View name
    #[arg(value_name = "NAME")]
    name: String,
    /// The part of the page's address after the workspace, such as '/paths#view=flow'
    #[arg(value_name = "ADDRESS")]
    address: String,
    /// Overwrite an existing view with this name
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    actor: ActorArgs,
}

/// `sojourn view delete NAME`.
#[derive(Debug, clap::Args)]
pub struct DeleteArgs {
    /// View name
    #[arg(value_name = "NAME")]
    name: String,
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn run(
    command: ViewCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    match command {
        ViewCommand::List => {
            let views = client.views().await.map_err(CliError::from_query)?;
            if output.json() {
                output.value(&views.iter().map(to_json).collect());
            } else if views.is_empty() {
                output.talk("no saved views");
            } else {
                let mut table = Table::new(&[
                    ("name", Align::Left),
                    ("saved", Align::Left),
                    ("by", Align::Left),
                    ("address", Align::Left),
                ]);
                for view in views {
                    table.row([
                        view.name,
                        show::time(Some(view.saved_at)),
                        view.actor,
                        view.address,
                    ]);
                }
                output.data(table);
            }
        }

        ViewCommand::Put(args) => {
            let expected = if args.replace {
                let views = client.views().await.map_err(CliError::from_query)?;
                let known = views.iter().find(|view| view.name == args.name);
                known.map_or(0, |view| view.revision)
            } else {
                0
            };
            let by = args.actor.name();
            let saved = client.put_view(&args.name, &args.address, expected, by).await?;
            if !saved.saved {
                let text = format!(
                    "the view {:?} already exists; use --replace to overwrite it",
                    args.name
                );
                return Err(CliError::failure(text));
            }
            if output.json() {
                output.value(&to_json(&saved.view.unwrap_or_default()));
            } else {
                output.talk(format_args!("view {} saved", args.name));
            }
        }

        ViewCommand::Delete(args) => {
            if !client.delete_view(&args.name, args.actor.name()).await? {
                return Err(CliError::failure(format!("there is no view {:?}", args.name)));
            }
            output.talk(format_args!("view {} deleted", args.name));
        }
    }
    Ok(Exit::Done)
}

fn to_json(view: &View) -> Value {
    serde_json::json!({
        "name": view.name,
        "address": view.address,
        "revision": view.revision,
        "actor": view.actor,
        "saved_at": json::time_to_json(Some(view.saved_at)),
    })
}
