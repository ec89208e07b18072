//! `customer downloads`: who may download lists of customers.

use crate::exit::CliError;
use crate::{ActorArgs, Output};
use sojourn_sdk::Client;

/// `sojourn customer downloads …`.
#[derive(Debug, clap::Subcommand)]
pub enum DownloadsCommand {
    /// Show whether downloads are restricted
    Show,
    /// Require the permission customers.download to download lists of customers
    Restrict(ChangeArgs),
    /// Let everyone download the lists that they can view
    Allow(ChangeArgs),
}

/// `sojourn customer downloads restrict` and `allow`.
#[derive(Debug, clap::Args)]
pub struct ChangeArgs {
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn run(
    client: &Client,
    command: DownloadsCommand,
    output: &mut Output,
) -> Result<(), CliError> {
    let settings = match command {
        DownloadsCommand::Show => client.download_settings().await.map_err(CliError::from_query)?,
        DownloadsCommand::Restrict(args) => {
            client.restrict_downloads(true, args.actor.name()).await?
        }
        DownloadsCommand::Allow(args) => {
            client.restrict_downloads(false, args.actor.name()).await?
        }
    };
    if output.json() {
        output.value(&serde_json::json!({ "restricted": settings.restricted }));
    } else if settings.restricted {
        output.data("downloads need the permission customers.download");
    } else {
        output.data("everyone may download the lists that they can view");
    }
    Ok(())
}
