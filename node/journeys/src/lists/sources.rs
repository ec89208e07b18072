//! The connected applications whose exports an import can match with their webhooks.

use sojourn_engine::catalog::TextKind;
use sojourn_formats::meanings::InstalledPreset;
use sojourn_formats::presets::exports::Exports;
use sojourn_journey::feature::Feature;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1::ImportSource;

/// One source for each built-in preset that is connected and describes its exports.
pub fn import_sources(api: &ApiContext, workspace: &str) -> Vec<ImportSource> {
    let connected = crate::meanings::list(api, workspace).sources;
    let view = api.catalog.newest_view();
    let identity = view.identity(workspace);

    let sources = connected.into_iter().filter_map(|source| {
        let exports = Exports::of_preset(&source.preset)?;
        let identifier = exports.customers.identifier.clone();
        let orders = exports.orders.as_ref();
        Some(ImportSource {
            links_on_request: !api.catalog.level().has(Feature::IntegrationDefaults)
                && is_from_before_level_12(api, workspace, &source.name),
            own_paid_statuses: installed(api, workspace, &source.name)
                .map(|installed| installed.own_paid_statuses())
                .unwrap_or_default(),
            name: source.name,
            preset: source.preset,
            title: source.title,
            linked: identity.is_some_and(|settings| settings.rank(&identifier).is_some()),
            identifier,
            orders_help: orders.map(|orders| orders.help.clone()).unwrap_or_default(),
        })
    });
    sources.collect()
}

/// 0.6.0 links such an integration's IDs only on request.
fn is_from_before_level_12(api: &ApiContext, workspace: &str, name: &str) -> bool {
    let installed = installed(api, workspace, name);
    installed.is_some_and(|installed| !installed.files.fills_profiles_by_default())
}

fn installed(api: &ApiContext, workspace: &str, name: &str) -> Option<InstalledPreset> {
    let integrations = api.catalog.texts(TextKind::Integration);
    InstalledPreset::from_record(&integrations.get(workspace, name)?.text)
}
