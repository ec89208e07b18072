//! Provides an actor for each execution that wakes. Starting and stopping an actor costs more than
//! a decision, so released actors are kept for a few seconds for reuse.

use super::{ExecutionActor, ExecutionRequest};
use parking_lot::Mutex;
use ractor::{Actor, ActorCell, ActorRef};

/// A pool of execution actors, which lasts for one leadership.
pub struct ExecutionActors {
    supervisor: ActorCell,
    spares: Mutex<Vec<ActorRef<ExecutionRequest>>>,
}

impl ExecutionActors {
    /// Creates an empty pool whose actors will be children of `supervisor`.
    pub fn new(supervisor: ActorCell) -> ExecutionActors {
        ExecutionActors { supervisor, spares: Mutex::default() }
    }

    /// An actor that has no execution, so its first message must set
    /// [`ExecutionRequest::wakes_with`]. `None` if the leadership is ending.
    pub async fn acquire(&self) -> Option<ActorRef<ExecutionRequest>> {
        let spare = self.spares.lock().pop();
        if spare.is_some() {
            return spare;
        }
        let spawn = Actor::spawn_linked(None, ExecutionActor, (), self.supervisor.clone());
        Box::pin(spawn).await.ok().map(|(actor, _)| actor)
    }

    /// Takes back an actor whose execution has ended or been passivated.
    pub fn release(&self, actor: ActorRef<ExecutionRequest>) {
        self.spares.lock().push(actor);
    }

    /// Stops the actors that have no execution.
    pub fn stop_spares(&self) {
        let spares = std::mem::take(&mut *self.spares.lock());
        for actor in spares {
            actor.stop(None);
        }
    }
}
