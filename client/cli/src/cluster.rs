//! `cluster`: inspects and changes nodes and shard placement.

pub(crate) mod changed;
mod follow;
mod health;
mod json;
mod locate;
mod node;
mod repair_time;
pub(crate) mod restored;
mod text;
mod upgrade;

use super::exit::{CliError, Exit};
use super::{ActorArgs, GlobalOpts, Output};
use node::NodeRef;
use sojourn_proto::node_names::NodeNames;
use sojourn_sdk::{Client, ClusterChange, Control};

/// `sojourn cluster …`.
#[derive(Debug, clap::Subcommand)]
pub enum ClusterCommand {
    /// Create a cluster from new nodes that were started with --join; exits with code 1 if one
    /// exists
    Init {
        /// Require credentials even if the node has access.open; see `sojourn docs admin/access`
        #[arg(long)]
        secure: bool,
    },
    /// Let a restored cluster run; overdue messages wait for `sojourn cluster release`
    BeginRestored(restored::BeginArgs),
    /// Show what a restore has kept, what is still paused and what may have been lost
    Restored,
    /// Use the backup's version of hooks and endpoints that wait for a decision after a restore
    AcceptRestored(changed::AcceptRestoredArgs),
    /// Release the timers and messages that `begin-restored` is holding
    Release(restored::ReleaseArgs),
    /// Show nodes, problems and any change in progress; exits with code 1 if the cluster is
    /// unhealthy
    #[command(visible_alias = "show")]
    Status,
    /// List the nodes
    Nodes,
    /// List the shards with their owners, voters and replicas
    Shards,
    /// Show the hash, shard, owner and replicas of a customer or an execution
    Locate(locate::LocateArgs),
    /// Preview a membership change, or a rebalance if no flags are given
    Plan(PlanArgs),
    /// Start a membership change, or a rebalance if no flags are given, and print its ID
    Apply(ApplyArgs),
    /// Move all replicas off a node
    Drain(NodeArgs),
    /// Remove a dead or empty node; its ID can never rejoin
    #[command(visible_alias = "delete")]
    Remove(RemoveArgs),
    /// Let a draining node accept replicas again
    Activate(NodeArgs),
    /// Stream cluster changes until you press Ctrl-C
    Watch,
    /// Transfer a shard's ownership to another of its voters
    Transfer(TransferArgs),
    /// Pause a change
    Pause(ControlChangeArgs),
    /// Resume a paused change
    Resume(ControlChangeArgs),
    /// Cancel a change without undoing completed moves
    Cancel(ControlChangeArgs),
    /// Check that all replicas of each shard have the same state; exits with code 1 if not
    Verify(VerifyArgs),
    /// Check that a rolling upgrade is safe, or finish one
    Upgrade(upgrade::UpgradeArgs),
    /// Bring shards that a wrong clock left in the future back to the present, and correct their
    /// timers
    RepairTime(repair_time::RepairTimeArgs),
}

/// The requested changes to nodes.
#[derive(Debug, clap::Args)]
pub struct PlanArgs {
    /// Move all replicas off this node
    #[arg(long, value_name = "NODE", value_parser = NodeRef::parse)]
    drain: Vec<NodeRef>,
    /// Remove this dead or empty node; its ID can never rejoin
    #[arg(long, value_name = "NODE", value_parser = NodeRef::parse)]
    remove: Vec<NodeRef>,
    /// Let this draining node accept replicas again
    #[arg(long, value_name = "NODE", value_parser = NodeRef::parse)]
    activate: Vec<NodeRef>,
    /// Remove the node even if it is running and holds replicas
    #[arg(long, requires = "remove")]
    force: bool,
}

fn node_removal_change(node: u64, force: bool) -> ClusterChange {
    if force { ClusterChange::Remove(node) } else { ClusterChange::RemoveUnused(node) }
}

impl PlanArgs {
    async fn requested_changes(&self, client: &Client) -> Result<Vec<ClusterChange>, CliError> {
        let mut wishes = Vec::new();
        for node in &self.drain {
            wishes.push(ClusterChange::Drain(node.resolve_id(client).await?));
        }
        for node in &self.remove {
            wishes.push(node_removal_change(node.resolve_id(client).await?, self.force));
        }
        for node in &self.activate {
            wishes.push(ClusterChange::Activate(node.resolve_id(client).await?));
        }
        Ok(wishes)
    }
}

/// Options for starting a change.
#[derive(Debug, clap::Args)]
pub struct StartChangeArgs {
    /// Wait until the change has finished; exits with code 1 if it is cancelled
    #[arg(long)]
    wait: bool,
    /// Fail unless the layout still has this version, as shown by `plan`
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    expected_layout: Option<u64>,
    #[command(flatten)]
    by: ActorArgs,
    /// Reason to record with the change
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    reason: String,
}

/// `sojourn cluster apply`.
#[derive(Debug, clap::Args)]
pub struct ApplyArgs {
    #[command(flatten)]
    wishes: PlanArgs,
    #[command(flatten)]
    how: StartChangeArgs,
}

/// `sojourn cluster drain NODE` and similar commands.
#[derive(Debug, clap::Args)]
pub struct NodeArgs {
    /// Node name or ID, as shown by `cluster nodes`
    #[arg(value_parser = NodeRef::parse)]
    node: NodeRef,
    #[command(flatten)]
    how: StartChangeArgs,
}

/// `sojourn cluster remove NODE`.
#[derive(Debug, clap::Args)]
pub struct RemoveArgs {
    #[command(flatten)]
    node: NodeArgs,
    /// Remove the node even if it is running and holds replicas, which are moved first
    #[arg(long)]
    force: bool,
}

/// `sojourn cluster transfer SHARD --to NODE`.
#[derive(Debug, clap::Args)]
pub struct TransferArgs {
    /// Shard number
    shard: u32,
    /// Name or ID of the voter that should own the shard
    #[arg(long, value_name = "NODE", value_parser = NodeRef::parse)]
    to: NodeRef,
    #[command(flatten)]
    by: ActorArgs,
}

/// `sojourn cluster pause ID` and similar commands.
#[derive(Debug, clap::Args)]
pub struct ControlChangeArgs {
    /// Change ID, as shown by `cluster apply` and `cluster status`
    id: String,
    #[command(flatten)]
    by: ActorArgs,
    /// Reason to record with the change
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    reason: String,
}

/// `sojourn cluster verify`.
#[derive(Debug, clap::Args)]
pub struct VerifyArgs {
    /// Shard to verify; can be repeated [default: all]
    #[arg(long, value_name = "SHARD")]
    shard: Vec<u32>,
}

pub(super) async fn run(
    command: ClusterCommand,
    global: &GlobalOpts,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let client = global.client_at_any_level().await?;
    // The other commands ask only for what every release understands.
    if matches!(command, ClusterCommand::BeginRestored(_) | ClusterCommand::Release(_)) {
        crate::options::refuse_outdated_cluster(&client).await?;
    }

    match command {
        ClusterCommand::Init { secure } => create_cluster(&client, secure, output).await?,
        ClusterCommand::BeginRestored(args) => {
            restored::start_restored_cluster(args, &client, output).await?
        }
        ClusterCommand::Restored => restored::print_restore_report(&client, output).await?,
        ClusterCommand::AcceptRestored(args) => {
            changed::accept_restored_definitions(&args, &client, output).await?
        }
        ClusterCommand::Release(args) => restored::release_hold(&args, &client, output).await?,
        ClusterCommand::Status => {
            let status = client.cluster_status().await.map_err(CliError::from_query)?;
            if output.json() {
                output.value(&json::status_to_json(&status));
            } else {
                output.data(text::format_status(&status));
            }
            if !health::is_healthy(&status) {
                return Ok(Exit::No);
            }
        }
        ClusterCommand::Nodes => {
            let status = client.cluster_status().await.map_err(CliError::from_query)?;
            if output.json() {
                output.value(&status.nodes.iter().map(json::node_to_json).collect());
            } else {
                output.data(text::nodes_table(&status, true));
                output.talk(text::describe_status_source(&status));
            }
        }
        ClusterCommand::Shards => {
            let status = client.cluster_status().await.map_err(CliError::from_query)?;
            if output.json() {
                output.value(
                    &status.shards.iter().map(|s| json::shard_to_json(&status, s)).collect(),
                );
            } else {
                output.data(text::replicas_table(&status));
                output.talk(text::describe_status_source(&status));
            }
        }
        ClusterCommand::Locate(args) => locate::run(&client, &args, output).await?,
        ClusterCommand::Plan(args) => {
            let plan = client
                .cluster_plan(&args.requested_changes(&client).await?)
                .await
                .map_err(CliError::from_query)?;
            if output.json() {
                output.value(&json::plan_to_json(&plan));
            } else {
                output.data(text::describe_plan(&plan, &node_names(&client).await));
            }
        }
        ClusterCommand::Apply(args) => {
            return apply_layout_change(
                &client,
                &args.wishes.requested_changes(&client).await?,
                &args.how,
                output,
            )
            .await;
        }
        ClusterCommand::Drain(args) => {
            let change = ClusterChange::Drain(args.node.resolve_id(&client).await?);
            return apply_layout_change(&client, &[change], &args.how, output).await;
        }
        ClusterCommand::Remove(args) => {
            let change = node_removal_change(args.node.node.resolve_id(&client).await?, args.force);
            return apply_layout_change(&client, &[change], &args.node.how, output).await;
        }
        ClusterCommand::Activate(args) => {
            let change = ClusterChange::Activate(args.node.resolve_id(&client).await?);
            return apply_layout_change(&client, &[change], &args.how, output).await;
        }
        ClusterCommand::RepairTime(args) => repair_time::run(&client, &args, output).await?,
        ClusterCommand::Upgrade(args) => return upgrade::run(&client, &args, output).await,
        ClusterCommand::Watch => return follow::watch_status(&client, output).await,
        ClusterCommand::Transfer(args) => {
            // Allow a long deadline, because the current owner first waits for its running delivery
            // attempts.
            let response = client
                .with_deadline(sojourn_sdk::DEADLINE_MAX)
                .cluster_transfer(args.shard, args.to.resolve_id(&client).await?, args.by.name())
                .await?;
            if output.json() {
                output.value(
                    &serde_json::json!({ "shard": args.shard, "owner": response.owner, "was": response.was }),
                );
            } else {
                let names = node_names(&client).await;
                output.talk(text::describe_transfer(args.shard, &response, &names));
            }
        }
        ClusterCommand::Pause(args) => {
            return control_layout_change(&client, &args, Control::Pause, output).await;
        }
        ClusterCommand::Resume(args) => {
            return control_layout_change(&client, &args, Control::Resume, output).await;
        }
        ClusterCommand::Cancel(args) => {
            return control_layout_change(&client, &args, Control::Cancel, output).await;
        }
        ClusterCommand::Verify(args) => {
            let response =
                client.cluster_verify(&args.shard).await.map_err(CliError::from_query)?;
            if output.json() {
                output.value(&json::verification_to_json(&response));
            } else {
                output.data(text::replica_hash_table(&response, &node_names(&client).await));
                output.talk(text::verification_summary(&response));
            }
            return Ok(if response.equal { Exit::Done } else { Exit::No });
        }
    }

    Ok(Exit::Done)
}

async fn create_cluster(
    client: &Client,
    secure: bool,
    output: &mut Output,
) -> Result<(), CliError> {
    let created =
        if secure { client.cluster_init_secure().await? } else { client.cluster_init().await? };
    // A node has no feature level to check before its cluster exists.
    if secure && !created.guarded {
        return Err(CliError::failure(
            "the cluster was created, but is open because the node runs an earlier version; \
             upgrade it, then run `sojourn access enable`",
        ));
    }

    if output.json() {
        output.value(&serde_json::json!({
            "cluster": created.cluster, "shards": created.shards, "guarded": created.guarded,
        }));
    } else {
        output.talk(format_args!(
            "created cluster {} with {} shards; the other nodes are joining it",
            created.cluster, created.shards
        ));
        if created.guarded {
            output.talk(
                "it requires a login; the node's log says how to create the first administrator",
            );
        }
    }
    Ok(())
}

/// Fetches the nodes' names for a message. If that fails, the message shows only their IDs.
pub(crate) async fn node_names(client: &Client) -> NodeNames {
    let status = client.cluster_status().await;
    status.as_ref().map(NodeNames::from_status).unwrap_or_default()
}

async fn apply_layout_change(
    client: &Client,
    wishes: &[ClusterChange],
    how: &StartChangeArgs,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let begun =
        client.cluster_apply(wishes, how.expected_layout, how.by.name(), &how.reason).await?;
    let Some(change) = begun else {
        if output.json() {
            output.value(&serde_json::json!({ "change": null }));
        } else {
            output.talk("nothing to do");
        }
        return Ok(Exit::Done);
    };
    if how.wait {
        return follow::wait_for_change(client, change, output).await;
    }
    if output.json() {
        output.value(&serde_json::json!({ "change": json::layout_change_to_json(&change) }));
    } else {
        output.data(&change.id);
        output.talk(text::describe_layout_change(&change));
    }
    Ok(Exit::Done)
}

async fn control_layout_change(
    client: &Client,
    args: &ControlChangeArgs,
    control: Control,
    output: &mut Output,
) -> Result<Exit, CliError> {
    let change = client.cluster_control(&args.id, control, args.by.name(), &args.reason).await?;
    if output.json() {
        output.value(&serde_json::json!({ "change": json::layout_change_to_json(&change) }));
    } else {
        output.talk(text::describe_layout_change(&change));
    }
    Ok(Exit::Done)
}
