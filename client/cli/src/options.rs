//! The options that many commands share.

use crate::args;
use crate::exit::CliError;
use sojourn_sdk::internal::outdated_cluster_advice;
use sojourn_sdk::{Client, Code};
use std::io::Write as _;
use std::time::Duration;

const HELP_HEADING: &str = "Global options";

/// Options shared by all commands.
#[derive(Clone, Debug, clap::Args)]
pub struct GlobalOpts {
    /// Address of any node in the cluster; separate several with commas or repeat the flag
    #[arg(
        long,
        global = true,
        env = "SOJOURN_SERVER",
        default_value = "http://127.0.0.1:7410",
        value_delimiter = ',',
        value_name = "URL",
        help_heading = HELP_HEADING
    )]
    pub server: Vec<String>,
    /// Workspace to use
    #[arg(
        long,
        global = true,
        env = "SOJOURN_WORKSPACE",
        default_value = "default",
        value_name = "NAME",
        help_heading = HELP_HEADING
    )]
    pub workspace: String,
    /// Print JSON instead of tables
    #[arg(long, global = true, help_heading = HELP_HEADING)]
    pub json: bool,
    /// Timeout for each request, up to 60s
    #[arg(long, global = true, default_value = "5s", value_name = "TIME", value_parser = args::parse_duration, help_heading = HELP_HEADING)]
    pub deadline: Duration,
}

impl GlobalOpts {
    /// Connects with these options, and refuses a cluster that is too old for this version.
    pub(crate) async fn client(&self) -> Result<Client, CliError> {
        let client = self.client_at_any_level().await?;
        Box::pin(refuse_outdated_cluster(&client)).await?;
        Ok(client)
    }

    /// Connects for a command that the operator of an old cluster needs in order to upgrade it.
    pub(crate) async fn client_at_any_level(&self) -> Result<Client, CliError> {
        Client::builder(self.server.join(","))
            .workspace(&self.workspace)
            .deadline(self.deadline)
            .connect()
            .await
            .map_err(|e| {
                if e.is_invalid() {
                    CliError::usage(e.to_string())
                } else {
                    CliError::from_query(e)
                }
            })
    }
}

/// A server ignores the fields that it does not know. An old one could therefore send a broadcast
/// to too many people, or run the actions of imported history.
pub(crate) async fn refuse_outdated_cluster(client: &Client) -> Result<(), CliError> {
    let level = match client.who_am_i().await {
        Ok(caller) => caller.feature_level,
        // The command's own request is refused too, with an error that names its permission.
        Err(error) if error.code() == Code::Denied => return Ok(()),
        Err(error) => return Err(CliError::from_query(error)),
    };
    outdated_cluster_advice(level).map_or(Ok(()), |advice| Err(CliError::failure(advice)))
}

/// Returns a client that waits for long reports, and prints their progress to stderr. A command
/// with an explicit `--deadline` gives up instead.
pub(crate) fn with_report_progress(client: &Client) -> Client {
    // The public `GlobalOpts::deadline` cannot tell its default from an explicit value.
    let mut arguments = std::env::args_os();
    if arguments.any(|argument| argument.to_string_lossy().starts_with("--deadline")) {
        return client.clone();
    }

    // A closed stderr must not end the command.
    client.waiting_for_reports(|progress| drop(writeln!(std::io::stderr(), "{progress}")))
}

/// The name recorded with a change: `--actor`, or else the shell's user name.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ActorArgs {
    /// Name to record as the author of this change
    #[arg(long, env = "USER", default_value = "operator", value_name = "WHO", hide_env = true)]
    pub(crate) actor: String,
}

impl ActorArgs {
    /// Falls back to the default if `USER` is set but empty.
    pub(crate) fn name(&self) -> &str {
        if self.actor.is_empty() { "operator" } else { &self.actor }
    }
}
