//! Registers the RPCs for workers.

use super::WorkersService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, WorkersService::from(registry.api.clone()) => workers {
        Work => WorkersService::work, Direct, ActionsWork;
        Take => WorkersService::take, Receiver, ActionsWork;
        Settle => WorkersService::settle, Receiver, ActionsWork;
    });
}
