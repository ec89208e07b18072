//! Registers the RPCs for suppressions and consent.

use super::{SuppressionsService, entries, listing};
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    rpcs!(registry, SuppressionsService::from(registry.api.clone()) => suppressions {
        Add => entries::add, CatalogOwner, ExecutionsAct;
        AddOptOuts => SuppressionsService::add_opt_outs, Receiver, SignalsSend;
        Import => SuppressionsService::import, Receiver, ExecutionsAct;
        Remove => entries::remove, CatalogOwner, ExecutionsAct;
        List => SuppressionsService::list, Receiver, ExecutionsRead;
        SetConsent => SuppressionsService::set_consent, Receiver, ExecutionsAct;
        SetTracking => SuppressionsService::set_tracking, Receiver, ExecutionsAct;
        GetTopics => SuppressionsService::get_topics, Receiver, ExecutionsRead;
        SetTopics => SuppressionsService::set_topics, Receiver, ExecutionsAct;
        GetListing => listing::get, CatalogOwner, NodesOnly;
    });
}
