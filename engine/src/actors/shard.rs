//! The shard actor, which starts and supervises customer actors on the owner. There is one per leadership.

use super::active_customers::{ActiveCustomers, PASSIVATE_EVERY};
use super::customer::{CustomerActor, Start};
use crate::convert::Unreadable;
use crate::limits;
use crate::request::{CustomerKey, Input, Reply, Responder};
use crate::shard::context::ShardContext;
use crate::shard::customer::Slot;
use crate::shard::state::idle_before;
use ractor::{Actor, ActorProcessingErr, ActorRef, SpawnErr, SupervisionEvent};
use std::ops::Bound;
use std::sync::Arc;
use tokio::time::Instant;

/// Customers looked at in one tick, ten bytes each, under one lock.
const LOOK: usize = 8_192;

/// The actor.
pub struct ShardActor;

/// Everything that can wake a shard's actor.
pub enum ShardMsg {
    /// A request waits for this customer.
    Wake(CustomerKey),
    /// Time to passivate.
    Tick,
}

/// What it is started with.
pub struct ShardArgs {
    /// The awake customers.
    pub customers: Arc<ActiveCustomers>,
    /// What customers need.
    pub context: Arc<ShardContext>,
    /// How many shards share the node.
    pub shards: usize,
    /// Up to where it has looked for customers that may leave memory.
    pub looked: Bound<u64>,
}

impl ShardArgs {
    /// This shard's part of the customers that may be awake.
    fn keep(&self) -> usize {
        (limits::AWAKE_CUSTOMERS / self.shards.max(1)).max(1)
    }

    /// Looks at some of the customers, and asks those who have been idle for the dedup window to leave memory.
    fn evict_idle(&mut self) {
        let long_ago = self.context.env.clock.now().0 - self.context.dedup_window.0;
        let idle: Vec<(u64, Slot)> = {
            let state = self.context.state.lock();
            if state.waiting.bytes() > limits::HISTORY_WAITING_MAX / 2 {
                // it can wait until checkpoints have caught up
                return;
            }
            let mut found = Vec::new();
            let mut last = None;
            let next = state.buckets.iter_from(self.looked);
            for (hash, slot) in next.take(LOOK) {
                if found.len() == limits::LEAVING {
                    break;
                }
                last = Some(*hash);
                if slot.idle_since().is_some_and(|since| since.0 < long_ago) {
                    found.push((*hash, slot.clone()));
                }
            }
            self.looked = match last {
                Some(hash) => Bound::Excluded(hash),
                None => Bound::Unbounded,
            };
            found
        };
        for (hash, slot) in idle {
            let bucket = match slot.open() {
                Ok(bucket) => bucket,
                Err(error) => {
                    tracing::error!(shard = self.context.shard, %error, "a customer cannot be read");
                    continue;
                }
            };
            for customer in bucket.iter().flat_map(|bucket| bucket.iter()) {
                let who = CustomerKey {
                    hash,
                    workspace: customer.workspace.as_str().into(),
                    key: customer.customer.key.clone(),
                };
                let input = Arc::new(Input::Evict);
                // refused when this node does not own the shard any more: then it is its successor's to do
                let _ = self.customers.submit_inner(who, input, Responder::none());
            }
        }
    }
}

impl Actor for ShardActor {
    type Msg = ShardMsg;
    type State = ShardArgs;
    type Arguments = ShardArgs;

    async fn pre_start(
        &self,
        myself: ActorRef<ShardMsg>,
        args: ShardArgs,
    ) -> Result<ShardArgs, ActorProcessingErr> {
        myself.send_interval(PASSIVATE_EVERY, || ShardMsg::Tick);
        Ok(args)
    }

    async fn handle(
        &self,
        myself: ActorRef<ShardMsg>,
        message: ShardMsg,
        state: &mut ShardArgs,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            ShardMsg::Wake(customer) => {
                let start = Start {
                    customer: customer.clone(),
                    context: state.context.clone(),
                    customers: state.customers.clone(),
                };
                match Actor::spawn_linked(None, CustomerActor, start, myself.get_cell()).await {
                    Ok((actor, _)) => state.customers.awake(&customer, actor),
                    // nothing was decided
                    Err(error) => {
                        let reply = match &error {
                            SpawnErr::StartupFailed(why) if why.is::<Unreadable>() => {
                                tracing::error!(shard = state.context.shard, %error, "cannot load a customer");
                                Reply::Internal(error.to_string())
                            }
                            // the leadership ends; an actor that is being stopped may still count as running then
                            _ => Reply::NotOwner,
                        };
                        state.customers.cannot_wake(&customer, &reply);
                    }
                }
                // a quarter of slack, so that sorting by age is paid by many
                let keep = state.keep();
                if state.customers.count() > keep + keep / 4 {
                    state.customers.passivate(idle_before(Instant::now()), keep);
                }
            }
            ShardMsg::Tick => {
                state
                    .customers
                    .passivate(idle_before(Instant::now()), state.keep());
                // packs as much as an entry would wait for, and goes on at the next tick
                let now = Instant::now();
                state
                    .context
                    .state
                    .lock()
                    .pack_idle(idle_before(now), 4_096);
                if !state.context.view().suspended {
                    state.evict_idle();
                }
            }
        }
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        _myself: ActorRef<ShardMsg>,
        event: SupervisionEvent,
        state: &mut ShardArgs,
    ) -> Result<(), ActorProcessingErr> {
        match event {
            SupervisionEvent::ActorFailed(cell, error) => {
                tracing::error!(shard = state.context.shard, %error, "a customer's actor failed; the next signal starts a new one");
                state.customers.gone(cell.get_id());
            }
            SupervisionEvent::ActorTerminated(cell, _, _) => state.customers.gone(cell.get_id()),
            SupervisionEvent::ActorStarted(_) | SupervisionEvent::ProcessGroupChanged(_) => {}
        }
        Ok(())
    }
}
