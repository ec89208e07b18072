//! The root of the supervision tree, and the record of its failures.

use parking_lot::Mutex;
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, SpawnErr, SupervisionEvent};
use sojourn_journey::data::time::Time;
use std::sync::Arc;

/// The failures of one kind since the node started.
#[derive(Default)]
pub struct FailureCount(Mutex<(u64, Option<Time>)>);

impl FailureCount {
    pub(crate) fn record(&self) {
        let mut count = self.0.lock();
        *count = (count.0 + 1, Some(crate::clock::wall()));
    }

    /// The number of failures, and the time of the latest.
    pub fn get(&self) -> (u64, Option<Time>) {
        *self.0.lock()
    }
}

/// The failures that a node's supervisors have handled, for its status and metrics.
#[derive(Default)]
pub struct FailureCounts {
    pub(crate) execution: FailureCount,
    pub(crate) customer: FailureCount,
    pub(crate) shard: FailureCount,
    /// The executions that were put on hold because they kept failing.
    pub set_aside: FailureCount,
}

impl FailureCounts {
    /// The panic count of each level of the supervision tree, with its label in the status and
    /// metrics.
    pub fn panics(&self) -> [(&'static str, &FailureCount); 3] {
        [("execution", &self.execution), ("customer", &self.customer), ("shard", &self.shard)]
    }
}

/// A running [`NodeActor`].
#[derive(Clone)]
pub struct Supervisor {
    /// The parent of the shards' actors.
    pub actor: ActorCell,
    /// The failures in the supervision tree.
    pub failures: Arc<FailureCounts>,
}

impl Supervisor {
    /// Starts a node's supervision tree.
    pub async fn start() -> Result<Supervisor, SpawnErr> {
        let failures = Arc::<FailureCounts>::default();
        let (actor, _) = Actor::spawn(None, NodeActor, failures.clone()).await?;
        let actor = actor.get_cell();
        Ok(Supervisor { actor, failures })
    }
}

/// Supervises the shards' actors. A failure ends that shard's leadership, and
/// [`crate::owner::Shard::run`] starts the next one from the committed state, if this node is still
/// the owner.
pub struct NodeActor;

impl Actor for NodeActor {
    type Msg = ();
    type State = Arc<FailureCounts>;
    type Arguments = Arc<FailureCounts>;

    async fn pre_start(
        &self,
        _myself: ActorRef<()>,
        failures: Arc<FailureCounts>,
    ) -> Result<Arc<FailureCounts>, ActorProcessingErr> {
        Ok(failures)
    }

    async fn handle_supervisor_evt(
        &self,
        _myself: ActorRef<()>,
        event: SupervisionEvent,
        failures: &mut Arc<FailureCounts>,
    ) -> Result<(), ActorProcessingErr> {
        if let SupervisionEvent::ActorFailed(_, error) = event {
            tracing::error!(%error, "a shard's actor panicked");
            failures.shard.record();
        }
        Ok(())
    }
}
