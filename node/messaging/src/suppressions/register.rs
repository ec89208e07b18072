//! Registers the RPCs for suppressions and consent.

use super::{SuppressionsService, entries};
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, SuppressionsService::from(registry.api.clone()) => suppressions {
        Add => entries::add, CatalogOwner, ExecutionsAct, needs Suppressions;
        Import => SuppressionsService::import, Receiver, ExecutionsAct;
        Remove => entries::remove, CatalogOwner, ExecutionsAct, needs Suppressions;
        List => SuppressionsService::list, Receiver, ExecutionsRead;
        SetConsent => SuppressionsService::set_consent, Receiver, ExecutionsAct;
    });
}
