//! Registers the RPCs for signal types and their titles.

use super::{SignalTypesService, titles};
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>) {
    let service = SignalTypesService::from(registry.api.clone());
    rpcs!(registry, service.clone() => signalcatalogue {
        ListTypes => SignalTypesService::list_types, Receiver, SignalsRead;
        ListRecent => SignalTypesService::list_recent, Receiver, SignalsRead;
    });
    rpcs!(registry, service => signals {
        ListTitles => titles::list, Receiver, SignalsRead;
        PutTitles => titles::put, CatalogOwner, SignalsDefine;
    });
}
