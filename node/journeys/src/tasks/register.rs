//! Registers the RPCs for tasks.

use super::TasksService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, TasksService::from(registry.api.clone()) => tasks {
        List => TasksService::list, Receiver, ExecutionsRead;
        Claim => TasksService::claim, Receiver, ExecutionsAct;
        Complete => TasksService::complete, Receiver, ExecutionsAct;
        Preview => TasksService::preview, Receiver, ExecutionsAct;
    });
}
