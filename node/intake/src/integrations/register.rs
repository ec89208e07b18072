//! Registers the RPCs for integrations.

use super::IntegrationsService;
use crate::hooks::HooksService;
use sojourn_node_runtime::registry::Registry;
use sojourn_node_runtime::rpcs;

pub(crate) fn register(registry: &mut Registry<'_>, hooks: HooksService) {
    let api = registry.api.clone();
    rpcs!(registry, IntegrationsService { api, hooks } => integrations {
        ListPresets => IntegrationsService::list_presets, Receiver, EndpointsRead;
        List => IntegrationsService::list, Receiver, EndpointsRead;
        GetChecklist => IntegrationsService::get_checklist, Receiver, SignalsDefine;
        Subscribe => IntegrationsService::subscribe, CatalogOwner, EndpointsWrite;
        Put => IntegrationsService::put, CatalogOwner, EndpointsWrite;
        Delete => IntegrationsService::delete, CatalogOwner, EndpointsWrite;
    });
}
