//! The commands of the `sojourn` CLI that speak to a server, or work offline. The binary mounts them beside its own:
//!
//! ```
//! use clap::Parser as _;
//!
//! #[derive(clap::Parser)]
//! struct Sojourn {
//!     #[command(flatten)]
//!     global: sojourn_client::cli::GlobalOpts,
//!     #[command(subcommand)]
//!     command: sojourn_client::cli::Command,
//! }
//!
//! let sojourn = Sojourn::try_parse_from(["sojourn", "--json", "journey", "list"])?;
//! assert!(sojourn.global.json);
//! # Ok::<(), clap::Error>(())
//! ```
//!
//! Knows no server's insides: every command uses the public services, as any other program could.

mod args;
mod bench;
mod cluster;
mod completions;
mod contact;
mod customer;
mod email;
mod endpoint;
mod execution;
mod exit;
mod hook;
mod import;
mod inbox;
mod incidents;
mod journey;
mod json;
mod mapping;
mod output;
mod path;
mod report;
mod show;
mod signal;
mod simulate;
mod suppression;
pub mod table;
mod task;
mod template;
mod title;
mod unmatched;
mod view;
mod worker;

pub use exit::Exit;
pub use output::{Captured, Output};

/// A receipt as commands print it with `--json`.
pub fn receipt_json(receipt: sojourn_proto::v1::Receipt) -> serde_json::Value {
    json::receipt(&crate::Receipt::of_wire(receipt))
}

/// The earlier name of [`Output`].
#[deprecated(note = "it is called Output now")]
pub type Say = Output;

/// The earlier name of [`Captured`].
#[deprecated(note = "it is called Captured now")]
pub type Said = Captured;

use crate::client::Client;
use exit::CliError;
use std::time::Duration;

/// What all commands take.
#[derive(Clone, Debug, clap::Args)]
pub struct GlobalOpts {
    /// The server to talk to; any node of a cluster. Several may be given, apart by commas or with the flag repeated: the
    /// first that answers tells of the others
    #[arg(
        long,
        global = true,
        env = "SOJOURN_SERVER",
        default_value = "http://127.0.0.1:7410",
        value_delimiter = ',',
        value_name = "URL"
    )]
    pub server: Vec<String>,
    /// The workspace to work in
    #[arg(
        long,
        global = true,
        env = "SOJOURN_WORKSPACE",
        default_value = "default",
        value_name = "NAME"
    )]
    pub workspace: String,
    /// Data for programs instead of tables
    #[arg(long, global = true)]
    pub json: bool,
    /// How long a call may take, at most 60s
    #[arg(long, global = true, default_value = "5s", value_name = "TIME", value_parser = args::duration)]
    pub deadline: Duration,
}

impl GlobalOpts {
    /// Connects with these options.
    async fn client(&self) -> Result<Client, CliError> {
        Client::builder(self.server.join(","))
            .workspace(&self.workspace)
            .deadline(self.deadline)
            .connect()
            .await
            .map_err(|e| {
                if e.is_invalid() {
                    CliError::usage(e.to_string())
                } else {
                    CliError::reading(e)
                }
            })
    }
}

/// The commands.
// there is one, read once: its size does not matter
#[allow(clippy::large_enum_variant)]
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Journeys: check, try, publish, look at
    #[command(subcommand)]
    Journey(journey::JourneyCommand),
    /// Endpoints: where webhooks go
    #[command(subcommand)]
    Endpoint(endpoint::EndpointCommand),
    /// Signals: send one, or import a file of them
    #[command(subcommand)]
    Signal(signal::SignalCommand),
    /// Executions: where customers are, why, and by hand
    #[command(subcommand)]
    Execution(execution::ExecutionCommand),
    /// Customers: find them, and what is known of them
    #[command(subcommand)]
    Customer(customer::CustomerCommand),
    /// The nodes: look at them, move shards, take nodes out
    #[command(subcommand)]
    Cluster(cluster::ClusterCommand),
    /// Paths: what customers really do, in event logs
    #[command(subcommand)]
    Path(path::PathCommand),
    /// Hooks: addresses where other applications POST, in a form of their own
    #[command(subcommand)]
    Hook(hook::HookCommand),
    /// Tasks: what journeys want people to do
    #[command(subcommand)]
    Task(task::TaskCommand),
    /// Have a program do what journeys call for
    Worker(worker::WorkerArgs),
    /// Manage, preview and test email templates
    #[command(subcommand)]
    Template(template::TemplateCommand),
    /// Read the mail that `dev` and `demo` collect when there is no relay
    #[command(subcommand)]
    Inbox(inbox::InboxCommand),
    /// Contact: how often customers are written to, and when not
    #[command(subcommand)]
    Contact(contact::ContactCommand),
    /// Manage the addresses that must not be contacted
    #[command(subcommand)]
    Suppression(suppression::SuppressionCommand),
    /// Views of the console that people saved under a name
    #[command(subcommand)]
    View(view::ViewCommand),
    /// Run journeys over a file of signals offline, in virtual time
    Simulate(simulate::SimulateArgs),
    /// Measure a server, beside an echo that does nothing
    #[command(subcommand)]
    Bench(bench::BenchCommand),
    /// Write the completions of a shell
    Completions(completions::CompletionsArgs),
}

/// Runs a command. `root` is the whole command line, for the completions. Ctrl-C ends it with [`Exit::Interrupted`].
pub async fn run(
    command: Command,
    global: &GlobalOpts,
    root: clap::Command,
    output: &mut Output,
) -> Exit {
    output.for_programs(global.json);
    // an import ends by itself on Ctrl-C, for it has something to say then
    let own_interrupt = matches!(&command, Command::Signal(signal::SignalCommand::Import(_)));
    let work = boxed(command, global, root, output);
    let done = if own_interrupt {
        work.await
    } else {
        tokio::select! {
            done = work => done,
            _ = tokio::signal::ctrl_c() => return Exit::Interrupted,
        }
    };
    match done {
        Ok(exit) => exit,
        Err(trouble) => {
            output.talk(format_args!("error: {}", trouble.text));
            trouble.exit
        }
    }
}

/// An async function is compiled in each crate that awaits it. Behind this box, the commands are compiled once, here.
fn boxed<'a>(
    command: Command,
    global: &'a GlobalOpts,
    root: clap::Command,
    output: &'a mut Output,
) -> futures_util::future::BoxFuture<'a, Result<Exit, CliError>> {
    Box::pin(dispatch(command, global, root, output))
}

async fn dispatch(
    command: Command,
    global: &GlobalOpts,
    root: clap::Command,
    output: &mut Output,
) -> Result<Exit, CliError> {
    match command {
        Command::Journey(command) => journey::run(command, global, output).await,
        Command::Customer(command) => customer::run(command, global, output).await,
        Command::Endpoint(command) => endpoint::run(command, global, output).await,
        Command::Signal(command) => signal::run(command, global, output).await,
        Command::Execution(command) => execution::run(command, global, output).await,
        Command::Cluster(command) => cluster::run(command, global, output).await,
        Command::Path(command) => path::run(command, global, output).await,
        Command::Hook(command) => hook::run(command, global, output).await,
        Command::Task(command) => task::run(command, global, output).await,
        Command::Worker(args) => worker::run(args, global, output).await,
        Command::Contact(command) => contact::run(command, global, output).await,
        Command::Suppression(command) => suppression::run(command, global, output).await,
        Command::Template(command) => template::run(command, global, output).await,
        Command::Inbox(command) => inbox::run(command, global, output).await,
        Command::View(command) => view::run(command, global, output).await,
        Command::Simulate(args) => simulate::run(&args, global, output),
        Command::Bench(command) => bench::run(command, global, output).await,
        Command::Completions(args) => completions::run(&args, root, output),
    }
}

/// Who acts, for the record: `--actor`, else the user of the shell.
#[derive(Clone, Debug, clap::Args)]
struct ActorArgs {
    /// Who does it, for the record
    #[arg(
        long,
        env = "USER",
        default_value = "operator",
        value_name = "WHO",
        hide_env = true
    )]
    actor: String,
}

impl ActorArgs {
    /// A shell may have an empty `USER`; the command has an actor all the same.
    fn name(&self) -> &str {
        if self.actor.is_empty() {
            "operator"
        } else {
            &self.actor
        }
    }
}

/// These commands as a program of their own, without those of the binary: for tests and for embedding.
#[derive(Debug, clap::Parser)]
#[command(
    name = "sojourn",
    version,
    about = "Customers on their way, durably",
    disable_help_subcommand = true
)]
pub struct Standalone {
    /// What all commands take.
    #[command(flatten)]
    pub global: GlobalOpts,
    /// The command.
    #[command(subcommand)]
    pub command: Command,
}

impl Standalone {
    /// Reads a command line, its first word the program's name, and runs it.
    ///
    /// # Errors
    /// The usage error, as clap words it; its own exit code is 2 (0 for `--help`).
    pub async fn run(
        args: impl IntoIterator<Item = String>,
        output: &mut Output,
    ) -> Result<Exit, clap::Error> {
        use clap::{CommandFactory as _, Parser as _};
        let parsed = Standalone::try_parse_from(args)?;
        Ok(run(
            parsed.command,
            &parsed.global,
            Standalone::command(),
            output,
        )
        .await)
    }
}
