//! The `sojourn` command line, and the commands that need the server's code: `dev`, `serve`,
//! `demo`, `repair`, `backup` and `restore`. All others are in the `cli` crate.

pub mod backup;
pub mod demo;
pub mod help;
pub mod kubernetes;
pub mod reference;
mod rejoin;
pub mod repair;
pub mod run;
pub mod several;
mod stop_signal;

use futures::future::LocalBoxFuture;
use sojourn_journey::feature::NEWEST_LEVEL;
use sojourn_node_runtime::config::{Config, Flags};
use sojourn_node_runtime::logging::{LogFormat, print_error};
use std::path::PathBuf;
use std::sync::LazyLock;

static VERSION: LazyLock<String> = LazyLock::new(|| {
    let version = env!("CARGO_PKG_VERSION");
    format!("{version} (feature level {NEWEST_LEVEL})")
});

/// Run customer journeys and analyse the paths that customers take
#[derive(Debug, clap::Parser)]
#[command(name = "sojourn", version = VERSION.as_str(), disable_help_subcommand = true)]
pub struct CommandLine {
    /// Options shared by all commands.
    #[command(flatten)]
    pub global: sojourn_cli::GlobalOpts,
    /// The command to run.
    #[command(subcommand)]
    pub command: AnyCommand,
}

/// All commands of the `sojourn` binary.
// Only one value exists, so its size does not matter.
#[allow(clippy::large_enum_variant)]
#[derive(Debug, clap::Subcommand)]
pub enum AnyCommand {
    #[command(flatten)]
    Server(ServerCommand),
    #[command(flatten)]
    Client(sojourn_cli::Command),
    Docs(sojourn_cli::docs::DocsArgs),
    Mcp(sojourn_cli::mcp::McpArgs),
    /// Print the command reference as Markdown
    #[command(hide = true)]
    Reference,
}

/// Run a local server for development; its data is temporary unless you pass --data
#[derive(Debug, clap::Args)]
pub struct DevArgs {
    #[command(flatten)]
    flags: Flags,
    /// Number of nodes, each in its own process, with ports 10 apart
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=9))]
    nodes: u16,
    /// Allow listening beyond loopback, where anyone has full access, without a warning
    #[arg(long)]
    open: bool,
    /// Journey file to publish at startup; can be repeated
    #[arg(long = "journey", value_name = "FILE")]
    journeys: Vec<PathBuf>,
}

/// Run a production node
#[derive(Debug, clap::Args)]
pub struct ServeArgs {
    /// Configuration file
    #[arg(long, env = "SOJOURN_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    flags: Flags,
    /// Create a cluster if the data directory is new and no existing cluster is detected
    #[arg(long)]
    bootstrap: bool,
    /// Peer addresses of other nodes; a new node joins their cluster or waits for `cluster init`
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',')]
    join: Vec<String>,
    /// If this node is removed, or is damaged and its peers are healthy, set its data aside and
    /// join under a new ID
    #[arg(long)]
    rejoin: bool,
    /// Host name or IP address at which clients and other nodes reach this node
    #[arg(long, value_name = "HOST")]
    advertise: Option<String>,
    /// Display name of this node
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// Failure domain of this node; replicas are placed in different zones
    #[arg(long, value_name = "ZONE")]
    zone: Option<String>,
    /// Format of the log on stderr; see `sojourn docs reference/logs`
    #[arg(
        long,
        env = "SOJOURN_LOG_FORMAT",
        value_name = "FORMAT",
        default_value = "text",
        ignore_case = true
    )]
    pub log_format: LogFormat,
    /// Exit when stdin closes, so that the node does not outlive its parent process
    #[arg(long, hide = true)]
    end_with_stdin: bool,
    /// Without a relay, collect mail in an inbox: for the nodes that `dev` and `demo` start
    #[arg(long, hide = true)]
    inbox: bool,
    /// Track opens and clicks at this node's own HTTP address: for the nodes that `demo` starts
    #[arg(long, hide = true)]
    local_tracking: bool,
    /// Validate and print the configuration, then exit
    #[arg(long)]
    check: bool,
}

/// Run a local server with the sample data of a fictional company
///
/// The company has five journeys and 90 days of history. While the server runs, new customers
/// arrive and their email is collected in the inbox. The data is temporary unless you pass --data.
#[derive(Debug, clap::Args)]
pub struct DemoArgs {
    #[command(flatten)]
    flags: Flags,
    /// Number of nodes, each in its own process, with ports 10 apart
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=9))]
    nodes: u16,
    /// Allow listening beyond loopback, where anyone has full access, without a warning
    #[arg(long)]
    open: bool,
    /// Number of sample customers
    #[arg(long, value_name = "N", default_value_t = 2_000, value_parser = clap::value_parser!(u32).range(0..=100_000))]
    customers: u32,
    /// Exit after loading the sample data instead of leaving the server running
    #[arg(long)]
    once: bool,
}

/// Check a stopped node's data directory for damage; changes nothing without --apply
///
/// If the node's peers hold a healthy copy, it is rebuilt from them. Otherwise, the log is
/// truncated at the first damaged record and damaged checkpoints are moved aside.
#[derive(Debug, clap::Args)]
pub struct RepairArgs {
    /// Configuration file
    #[arg(long, env = "SOJOURN_CONFIG", value_name = "FILE")]
    config: Option<PathBuf>,
    /// Data directory
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Perform the repair
    #[arg(long, visible_alias = "yes")]
    apply: bool,
    /// Peer addresses of other nodes, in addition to those that the directory remembers
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',')]
    join: Vec<String>,
    /// Repair the directory as if it had no peers, and accept the loss of what is truncated
    #[arg(long, conflicts_with = "join")]
    truncate: bool,
}

/// The server commands.
#[derive(Debug, clap::Subcommand)]
pub enum ServerCommand {
    Dev(DevArgs),
    Serve(ServeArgs),
    Demo(DemoArgs),
    Repair(RepairArgs),
    Backup(backup::BackupArgs),
    Restore(backup::RestoreArgs),
    #[command(hide = true)]
    Kubernetes(kubernetes::KubernetesArgs),
}

impl ServerCommand {
    /// Runs the command. The future is boxed so that it is compiled here, with the code that it
    /// calls, instead of in the binary's crate.
    pub fn run(self, global: &sojourn_cli::GlobalOpts) -> LocalBoxFuture<'_, ServerExit> {
        match self {
            Self::Dev(args) => Box::pin(run::dev(args)),
            Self::Serve(args) => Box::pin(run::serve(args)),
            Self::Demo(args) => Box::pin(demo::demo(args)),
            Self::Kubernetes(args) => Box::pin(kubernetes::run(args)),
            Self::Repair(args) => Box::pin(repair::repair(args, global.json)),
            Self::Backup(args) => Box::pin(backup::backup(args, global)),
            Self::Restore(args) => Box::pin(backup::restore(args, global.json)),
        }
    }
}

/// How a server command ended; docs/cli.md lists the codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServerExit {
    /// The command succeeded, or the server was asked to stop.
    Done = 0,
    /// The request was refused or a check failed.
    Failed = 1,
    /// The command line or the configuration is wrong.
    Usage = 2,
    /// A restore has created the cluster, but it lacks data.
    Incomplete = 3,
    /// No server was reached in time.
    Unreachable = 4,
    /// Data is damaged or unsafe to use.
    Data = 5,
    /// An internal error occurred.
    Bug = 70,
}

fn load_config(file: Option<&std::path::Path>, flags: &Flags) -> Result<Config, ServerExit> {
    load_config_with(file, flags, |_| {})
}

/// Loads the configuration, applies a command's own overrides and validates the result.
fn load_config_with(
    file: Option<&std::path::Path>,
    flags: &Flags,
    more: impl FnOnce(&mut Config),
) -> Result<Config, ServerExit> {
    let loaded = Config::load(file, flags).and_then(|mut config| {
        more(&mut config);
        config.check()?;
        Ok(config)
    });
    loaded.map_err(|why| {
        print_error(&why);
        ServerExit::Usage
    })
}
