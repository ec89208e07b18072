//! `cluster`: the nodes, where the shards are, and how that is changed.

mod follow;
mod health;
mod json;
mod text;
mod upgrade;

use super::args;
use super::exit::{CliError, Exit};
use super::{ActorArgs, GlobalOpts, Output};
use crate::client::Client;
use crate::cluster::{ClusterChange, Control};

/// `sojourn cluster …`.
#[derive(Debug, clap::Subcommand)]
pub enum ClusterCommand {
    /// Begin a cluster, once, of new nodes that were started with --join and wait
    Init,
    /// Let a restored cluster take signals, fire timers and act
    BeginRestored(BeginArgs),
    /// Show the nodes, what is wrong, and the change under way, as one node sees them; ends with 1 unless all is well
    Status,
    /// Show the nodes
    Nodes,
    /// Show every shard: its owner, its voters, its replicas
    Shards,
    /// Show what a change would do; without a wish, what would make the layout best
    Plan(PlanArgs),
    /// Begin a change and show its id; without a wish, make the layout best
    Apply(ApplyArgs),
    /// Have a node give all its replicas away
    Drain(NodeArgs),
    /// Take out a node that is gone or empty; it never comes back under its id
    Remove(RemoveArgs),
    /// Let a draining node take replicas again
    Activate(NodeArgs),
    /// Show what changes from now on, until Ctrl-C
    Watch,
    /// Give a shard to another of its voters
    Transfer(TransferArgs),
    /// Pause a change
    Pause(ControlArgs),
    /// Let a change go on
    Resume(ControlArgs),
    /// End a change; what has moved stays
    Cancel(ControlArgs),
    /// Compare the states of all replicas at one position
    Verify(VerifyArgs),
    /// Check that a rolling upgrade is safe, or finish one
    Upgrade(upgrade::UpgradeArgs),
}

/// `sojourn cluster begin-restored`.
#[derive(Debug, clap::Args)]
pub struct BeginArgs {
    #[command(flatten)]
    by: ActorArgs,
}

/// What is wished of which nodes.
#[derive(Debug, clap::Args)]
pub struct PlanArgs {
    /// This node gives all its replicas away
    #[arg(long, value_name = "NODE", value_parser = args::node)]
    drain: Vec<u64>,
    /// This node is gone or empty, and never comes back under its id
    #[arg(long, value_name = "NODE", value_parser = args::node)]
    remove: Vec<u64>,
    /// This node, which is draining, takes replicas again
    #[arg(long, value_name = "NODE", value_parser = args::node)]
    activate: Vec<u64>,
    /// Remove also a node that runs and holds replicas
    #[arg(long, requires = "remove")]
    force: bool,
}

/// The wish that a node is removed.
fn removal(node: u64, force: bool) -> ClusterChange {
    if force {
        ClusterChange::Remove(node)
    } else {
        ClusterChange::RemoveUnused(node)
    }
}

impl PlanArgs {
    fn wishes(&self) -> Vec<ClusterChange> {
        let drain = self.drain.iter().map(|n| ClusterChange::Drain(*n));
        let remove = self.remove.iter().map(|n| removal(*n, self.force));
        let activate = self.activate.iter().map(|n| ClusterChange::Activate(*n));
        drain.chain(remove).chain(activate).collect()
    }
}

/// How a change is begun.
#[derive(Debug, clap::Args)]
pub struct HowArgs {
    /// Follow the change until it has ended
    #[arg(long)]
    wait: bool,
    /// Only when the layout still has this version, as `plan` shows it
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    expected_layout: Option<u64>,
    #[command(flatten)]
    by: ActorArgs,
    /// Why, for the record
    #[arg(
        long,
        value_name = "TEXT",
        default_value = "",
        hide_default_value = true
    )]
    reason: String,
}

/// `sojourn cluster apply`.
#[derive(Debug, clap::Args)]
pub struct ApplyArgs {
    #[command(flatten)]
    wishes: PlanArgs,
    #[command(flatten)]
    how: HowArgs,
}

/// `sojourn cluster drain NODE` and its like.
#[derive(Debug, clap::Args)]
pub struct NodeArgs {
    /// The node's id, as `nodes` shows it
    #[arg(value_parser = args::node)]
    node: u64,
    #[command(flatten)]
    how: HowArgs,
}

/// `sojourn cluster remove NODE`.
#[derive(Debug, clap::Args)]
pub struct RemoveArgs {
    #[command(flatten)]
    node: NodeArgs,
    /// Also when it runs and holds replicas: they go elsewhere first
    #[arg(long)]
    force: bool,
}

/// `sojourn cluster transfer SHARD --to NODE`.
#[derive(Debug, clap::Args)]
pub struct TransferArgs {
    /// The shard
    shard: u32,
    /// The voter that is to own it
    #[arg(long, value_name = "NODE", value_parser = args::node)]
    to: u64,
    #[command(flatten)]
    by: ActorArgs,
}

/// `sojourn cluster pause ID` and its like.
#[derive(Debug, clap::Args)]
pub struct ControlArgs {
    /// The change's id, as `apply` and `status` show it
    id: String,
    #[command(flatten)]
    by: ActorArgs,
    /// Why, for the record
    #[arg(
        long,
        value_name = "TEXT",
        default_value = "",
        hide_default_value = true
    )]
    reason: String,
}

/// `sojourn cluster verify`.
#[derive(Debug, clap::Args)]
pub struct VerifyArgs {
    /// This shard; may be repeated [default: all]
    #[arg(long, value_name = "SHARD")]
    shard: Vec<u32>,
}

pub(super) async fn run(
    command: ClusterCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client().await?;
    match command {
        ClusterCommand::Init => {
            let begun = client.cluster_init().await?;
            if output.json() {
                output.value(
                    &serde_json::json!({ "cluster": begun.cluster, "shards": begun.shards }),
                );
            } else {
                output.talk(format_args!(
                    "cluster {} is begun, with {} shards; the other nodes join it now",
                    begun.cluster, begun.shards
                ));
            }
        }
        ClusterCommand::BeginRestored(args) => {
            let answer = client.cluster_begin_restored(args.by.name()).await?;
            if output.json() {
                output.value(
                    &serde_json::json!({ "begun": answer.begun, "repeated": answer.repeated }),
                );
            } else if answer.begun {
                output.talk(format_args!(
                    "the cluster has begun; {} signals between customers were sent again",
                    answer.repeated
                ));
            } else {
                output.talk("the cluster had begun before");
            }
        }
        ClusterCommand::Status => {
            let status = client.cluster_status().await.map_err(CliError::reading)?;
            if output.json() {
                output.value(&json::status(&status));
            } else {
                output.data(text::status(&status));
            }
            if !health::is_well(&status) {
                return Ok(Exit::No);
            }
        }
        ClusterCommand::Nodes => {
            let status = client.cluster_status().await.map_err(CliError::reading)?;
            if output.json() {
                output.value(&status.nodes.iter().map(json::node).collect());
            } else {
                output.data(text::nodes(&status, true));
                output.talk(text::whose(&status));
            }
        }
        ClusterCommand::Shards => {
            let status = client.cluster_status().await.map_err(CliError::reading)?;
            if output.json() {
                let shards = status.shards.iter();
                output.value(&shards.map(|s| json::shard(&status, s)).collect());
            } else {
                output.data(text::shards(&status));
                output.talk(text::whose(&status));
            }
        }
        ClusterCommand::Plan(args) => {
            let plan = client.cluster_plan(&args.wishes()).await;
            let plan = plan.map_err(CliError::reading)?;
            if output.json() {
                output.value(&json::plan(&plan));
            } else {
                output.data(text::plan(&plan));
            }
        }
        ClusterCommand::Apply(args) => {
            return apply(&client, &args.wishes.wishes(), &args.how, output).await;
        }
        ClusterCommand::Drain(args) => {
            return apply(
                &client,
                &[ClusterChange::Drain(args.node)],
                &args.how,
                output,
            )
            .await;
        }
        ClusterCommand::Remove(args) => {
            let wish = removal(args.node.node, args.force);
            return apply(&client, &[wish], &args.node.how, output).await;
        }
        ClusterCommand::Activate(args) => {
            return apply(
                &client,
                &[ClusterChange::Activate(args.node)],
                &args.how,
                output,
            )
            .await;
        }
        ClusterCommand::Upgrade(args) => return upgrade::run(&client, &args, output).await,
        ClusterCommand::Watch => return follow::watch(&client, output).await,
        ClusterCommand::Transfer(args) => {
            let answer = client
                .cluster_transfer(args.shard, args.to, args.by.name())
                .await?;
            if output.json() {
                output.value(
                    &serde_json::json!({ "shard": args.shard, "owner": answer.owner, "was": answer.was }),
                );
            } else if answer.owner == answer.was {
                output.talk(format_args!(
                    "shard {} is owned by node {} already",
                    args.shard, answer.owner
                ));
            } else {
                output.talk(format_args!(
                    "shard {} is owned by node {}, was by {}",
                    args.shard,
                    answer.owner,
                    text::node_or(answer.was, "no node")
                ));
            }
        }
        ClusterCommand::Pause(args) => {
            return control(&client, &args, Control::Pause, output).await;
        }
        ClusterCommand::Resume(args) => {
            return control(&client, &args, Control::Resume, output).await;
        }
        ClusterCommand::Cancel(args) => {
            return control(&client, &args, Control::Cancel, output).await;
        }
        ClusterCommand::Verify(args) => {
            let answer = client.cluster_verify(&args.shard).await;
            let answer = answer.map_err(CliError::reading)?;
            if output.json() {
                output.value(&json::verify(&answer));
            } else {
                output.data(text::verify(&answer));
                output.talk(text::verdict(&answer));
            }
            return Ok(if answer.equal { Exit::Done } else { Exit::No });
        }
    }
    Ok(Exit::Done)
}

async fn apply(
    client: &Client,
    wishes: &[ClusterChange],
    how: &HowArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let begun = client
        .cluster_apply(wishes, how.expected_layout, how.by.name(), &how.reason)
        .await?;
    let Some(change) = begun else {
        if output.json() {
            output.value(&serde_json::json!({ "change": null }));
        } else {
            output.talk("nothing to do");
        }
        return Ok(Exit::Done);
    };
    if how.wait {
        return follow::change(client, change, output).await;
    }
    if output.json() {
        output.value(&serde_json::json!({ "change": json::change(&change) }));
    } else {
        output.data(&change.id);
        output.talk(text::change(&change));
    }
    Ok(Exit::Done)
}

async fn control(
    client: &Client,
    args: &ControlArgs,
    control: Control,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let change = client
        .cluster_control(&args.id, control, args.by.name(), &args.reason)
        .await?;
    if output.json() {
        output.value(&serde_json::json!({ "change": json::change(&change) }));
    } else {
        output.talk(text::change(&change));
    }
    Ok(Exit::Done)
}
