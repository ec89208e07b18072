//! Registers the RPCs for enrolling lists of customers.

use super::AudiencesService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, AudiencesService::from(registry.api.clone()) => audiences {
        Read => AudiencesService::read, Receiver, ExecutionsRead;
        Enrol => AudiencesService::enrol, Receiver, ExecutionsAct;
    });
}
