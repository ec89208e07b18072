//! `workspace restrict`: shows or changes a workspace's allowed senders and destinations.

use super::{NameArgs, print};
use crate::exit::CliError;
use crate::{ActorArgs, GlobalOpts, Output};
use sojourn_sdk::Client;
use sojourn_sdk::wire::{AllowListChange, SetRestrictionsRequest};

/// `sojourn workspace restrict`.
#[derive(Debug, clap::Args)]
pub struct RestrictArgs {
    #[command(flatten)]
    name: NameArgs,
    /// Allow email from a domain, its subdomains (`*.shop.example`) or one address; can be repeated
    #[arg(long, value_name = "SENDER")]
    allow_sender: Vec<String>,
    /// Remove an allowed sender; can be repeated
    #[arg(long, value_name = "SENDER")]
    remove_sender: Vec<String>,
    /// Allow no senders other than those given with --allow-sender
    #[arg(long)]
    clear_senders: bool,
    /// Turn the restriction on senders off
    #[arg(long, conflicts_with_all = ["allow_sender", "remove_sender", "clear_senders"])]
    any_sender: bool,
    /// Allow requests to a host, its subdomains (`*.api.example`), an IP address, a network, or
    /// `public` for every public address, with an optional port; can be repeated
    #[arg(long, value_name = "HOST")]
    allow_destination: Vec<String>,
    /// Remove an allowed destination; can be repeated
    #[arg(long, value_name = "HOST")]
    remove_destination: Vec<String>,
    /// Allow no destinations other than those given with --allow-destination
    #[arg(long)]
    clear_destinations: bool,
    /// Turn the restriction on destinations off
    #[arg(long, conflicts_with_all = ["allow_destination", "remove_destination", "clear_destinations"])]
    any_destination: bool,
    /// Show the new lists and what they would block, without changing anything
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    actor: ActorArgs,
}

pub(super) async fn run(
    client: &Client,
    args: RestrictArgs,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<(), CliError> {
    let name = args.name.or_current(global);
    let given = |change| Some(change).filter(|change| *change != AllowListChange::default());
    let request = SetRestrictionsRequest {
        workspace: name.to_owned(),
        senders: given(AllowListChange {
            add: args.allow_sender,
            remove: args.remove_sender,
            clear: args.clear_senders,
            unrestricted: args.any_sender,
        }),
        destinations: given(AllowListChange {
            add: args.allow_destination,
            remove: args.remove_destination,
            clear: args.clear_destinations,
            unrestricted: args.any_destination,
        }),
        dry_run: args.dry_run,
        actor: args.actor.name().to_owned(),
    };
    if request.senders.is_none() && request.destinations.is_none() && !args.dry_run {
        let found = client.get_workspace(name).await.map_err(CliError::from_query)?.workspace;
        print::restrictions(&found.unwrap_or_default(), &[], output);
        return Ok(());
    }

    let set = client.restrict_workspace(request).await?;
    print::restrictions(&set.workspace.unwrap_or_default(), &set.warnings, output);
    if args.dry_run {
        output.talk("nothing was changed");
    }
    Ok(())
}
