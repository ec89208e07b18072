//! `kubernetes`: the jobs of the Helm chart, which create the cluster and change its size.
//!
//! A job repeatedly reads the StatefulSet (`api`) and the cluster (`nodes`) and takes one step.
//! Its progress is in those two, so it can be stopped at any point, and a later job can aim for
//! another size. The command is hidden, because only the chart of the same version runs it.

mod api;
mod nodes;
mod plan;

use super::ServerExit;
use super::stop_signal::StopSignal;
use api::KubernetesApi;
use nodes::{NodesClient, PodAddresses};
use plan::ScaleDownStep;
use sojourn_proto::v1::ChangeState;
use std::path::PathBuf;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Run a job of the Helm chart
#[derive(Debug, clap::Args)]
pub struct KubernetesArgs {
    /// Name of the StatefulSet
    #[arg(long, value_name = "NAME")]
    stateful_set: String,
    /// The part of each peer address that follows the pod's name and a dot
    #[arg(long, value_name = "DOMAIN:PORT")]
    peer_domain: String,
    /// Directory with the peer certificate: tls.crt, tls.key and ca.crt
    #[arg(long, value_name = "DIR")]
    peer_tls: PathBuf,
    #[command(subcommand)]
    task: JobCommand,
}

#[derive(Debug, clap::Subcommand)]
enum JobCommand {
    /// Create a cluster, unless the StatefulSet has ever had one
    Init,
    /// Change the number of pods, draining nodes before their pods stop
    Scale {
        /// Number of pods
        #[arg(value_parser = clap::value_parser!(u32).range(1..=64))]
        pods: u32,
    },
}

/// The result of one step, with a line for the job's log.
enum StepOutcome {
    Continuing(String),
    Done(String),
    Failed(String),
}

/// Runs `kubernetes`. Errors are retried until Kubernetes stops the job.
pub async fn run(args: KubernetesArgs) -> ServerExit {
    let stop = StopSignal::listen();
    let kubernetes = match KubernetesApi::from_pod_environment(&args.stateful_set) {
        Ok(kubernetes) => kubernetes,
        Err(why) => {
            eprintln!("error: {why}; this command runs only in the Helm chart's jobs");
            return ServerExit::Usage;
        }
    };
    let addresses = PodAddresses { stateful_set: args.stateful_set, domain: args.peer_domain };
    let nodes = NodesClient { addresses, certificate_dir: args.peer_tls };
    let mut job = HelmJob { kubernetes, nodes, own_change: None };

    tokio::select! {
        exit = Box::pin(job.run_to_end(&args.task)) => exit,
        () = stop.received() => {
            eprintln!("error: the job was stopped before it had finished");
            ServerExit::Failed
        }
    }
}

struct HelmJob {
    kubernetes: KubernetesApi,
    nodes: NodesClient,
    /// The ID of the last membership change that this job started.
    own_change: Option<String>,
}

impl HelmJob {
    async fn run_to_end(&mut self, task: &JobCommand) -> ServerExit {
        let mut last_line = String::new();
        loop {
            let progress = match task {
                JobCommand::Init => self.create_cluster_if_never_created().await,
                JobCommand::Scale { pods } => self.take_scaling_step(*pods).await,
            };
            let line = match progress {
                Ok(StepOutcome::Continuing(line)) => line,
                Ok(StepOutcome::Done(line)) => {
                    eprintln!("{line}");
                    return ServerExit::Done;
                }
                Ok(StepOutcome::Failed(why)) => {
                    eprintln!("error: {why}");
                    return ServerExit::Failed;
                }
                Err(why) => format!("{why}; retrying"),
            };

            if line != last_line {
                eprintln!("{line}");
                last_line = line;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// The nodes refuse to create a second cluster beside a running one. The record on the
    /// StatefulSet also keeps an empty cluster from replacing one that has lost all its volumes.
    async fn create_cluster_if_never_created(&self) -> Result<StepOutcome, String> {
        let set = self.kubernetes.stateful_set().await?.ok_or("there is no StatefulSet yet")?;
        if let Some(cluster) = &set.cluster {
            return Ok(StepOutcome::Done(format!("the StatefulSet already has cluster {cluster}")));
        }

        let Ok(status) = self.nodes.status().await else {
            self.nodes.create_cluster().await?;
            return Ok(StepOutcome::Continuing("created the cluster".to_owned()));
        };
        self.kubernetes.annotate_cluster_id(&set, &status.cluster).await?;
        Ok(StepOutcome::Done(format!("the pods belong to cluster {}", status.cluster)))
    }

    async fn take_scaling_step(&mut self, target: u32) -> Result<StepOutcome, String> {
        let kubernetes = &self.kubernetes;
        let Some(set) = kubernetes.stateful_set().await? else {
            return Ok(StepOutcome::Done("there is no StatefulSet to scale yet".to_owned()));
        };
        // A pod that has been stopped may still hold replicas, so its claim counts too.
        if target == 1 && (set.replicas > 1 || kubernetes.has_volume_claim(1).await?) {
            return Ok(StepOutcome::Failed(
                "a cluster cannot be scaled down to one node; restore a backup into a new release instead"
                    .to_owned(),
            ));
        }
        if set.replicas < target {
            kubernetes.set_replicas(&set, target).await?;
            return Ok(StepOutcome::Continuing(format!("scaling up to {target} pods")));
        }

        // An upgrade may be the cure for a broken cluster, so ask the nodes only if some may leave.
        let done = StepOutcome::Done(format!("the StatefulSet has {target} pods"));
        let is_shrinking = set.replicas > target || set.shrinking_from.is_some();
        if !is_shrinking && !kubernetes.has_volume_claim(target).await? {
            return Ok(done);
        }

        // The status is read second, so that it includes whatever a stopped pod did last.
        let status = self.nodes.status().await?;
        if let Some(change) = &status.change
            && change.state() == ChangeState::Cancelled
            && self.own_change.as_ref() == Some(&change.id)
        {
            return Ok(StepOutcome::Failed(format!("change {} was {}", change.id, change.note)));
        }

        let step = plan::next_step(target, &set, &status, &self.nodes.addresses);
        let line = step.to_string();
        match step {
            ScaleDownStep::Wait(_) => {}
            ScaleDownStep::BeginShrinking => {
                kubernetes.annotate_shrinking_from(&set, Some(set.replicas)).await?
            }
            ScaleDownStep::SetReplicas(replicas) => kubernetes.set_replicas(&set, replicas).await?,
            ScaleDownStep::CancelDrain(id) => {
                self.nodes.cancel_membership_change(&status, id, target).await?
            }
            ScaleDownStep::ChangeNodes(wishes) => {
                self.own_change =
                    self.nodes.start_membership_change(&status, wishes, target).await?;
            }
            ScaleDownStep::DeleteClaimsAndFinish(pods) => {
                // Such a claim could hold the last copy of an earlier cluster.
                if pods.is_empty() && kubernetes.has_volume_claim(target).await? {
                    eprintln!(
                        "warning: no node uses the volume claims of pod {target} and later pods; \
                         delete them, because erasures do not reach their data"
                    );
                }
                for pod in pods {
                    kubernetes.delete_volume_claim(pod).await?;
                }
                kubernetes.annotate_shrinking_from(&set, None).await?;
                return Ok(done);
            }
        }
        Ok(StepOutcome::Continuing(line))
    }
}
