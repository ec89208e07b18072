//! Integrations whose built-in preset has changed since they were saved.
//!
//! Their signals stay as they are until someone saves them again, because running journeys depend
//! on them. Opt-outs cannot wait for that, so they are read with the current preset, as are merges
//! and changes of address.

use super::IntegrationRecord;
use sojourn_engine::catalog::TextKind;
use sojourn_formats::presets::{Files, Preset, has_same_rules};
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::stored::CatalogHook;

/// A hook document without the optional `common_signals`, whose absence does not make it outdated.
fn without_common_signals(document: &str) -> &str {
    document.split_once("# If common_signals is set").map_or(document, |(before, _)| before)
}

/// Adapts a built-in preset to the integration that it updates.
pub(super) fn adapt_preset(files: &mut Files, installed: Option<&IntegrationRecord>) {
    files.remove_meanings();
    if let Some(installed) = installed.filter(|record| record.incoming) {
        files.keep_installed_behaviour(&installed.files);
    }
}

impl IntegrationRecord {
    /// Whether its preset has rules that it lacks until it is saved again.
    pub(super) fn is_outdated(&self) -> bool {
        self.newer_preset_files().is_some()
    }

    fn differs_from(&self, files: &Files) -> bool {
        let has_same_hook = has_same_rules(
            without_common_signals(&files.hook),
            without_common_signals(&self.files.hook),
        );
        let has_same_endpoint = has_same_rules(&files.endpoint, &self.files.endpoint);
        (self.incoming && !has_same_hook) || (self.outgoing && !has_same_endpoint)
    }

    /// The current files of its preset, if they differ in a part that it uses.
    fn newer_preset_files(&self) -> Option<Files> {
        let (_, mut files) = Files::built_in().find(|(name, _)| *name == self.preset)?;
        files.keep_installed_behaviour(&self.files);
        // Integrations saved before level 12 have no profile rules. Profiles stay off until someone
        // turns them on, so their absence makes nothing outdated.
        if !self.files.has_profile_rules() {
            files.remove_profile_rules();
        }
        (!self.custom && self.differs_from(&files)).then_some(files)
    }

    fn for_hook(api: &ApiContext, hook: &CatalogHook) -> Option<IntegrationRecord> {
        let all = api.catalog.texts(TextKind::Integration);
        let record = IntegrationRecord::from_saved(all.get(&hook.workspace, &hook.name)?);
        record.incoming.then_some(record)
    }

    fn document(&self, files: Files) -> Option<String> {
        let preset = Preset::parse(files).ok()?;
        let values = preset.values(&self.settings, &self.url).ok()?;
        values.fill_placeholders(&preset.files.hook).ok()
    }
}

/// The current preset's document, if the hook has an older one that nobody has edited.
pub(crate) fn newer_document(api: &ApiContext, hook: &CatalogHook, stored: &str) -> Option<String> {
    let record = IntegrationRecord::for_hook(api, hook)?;
    let newer = record.document(record.newer_preset_files()?)?;
    (record.document(record.files.clone())? == stored).then_some(newer)
}

/// The name of the built-in preset that a hook's document comes from, unless it has been edited.
pub(crate) fn unedited_preset_name(
    api: &ApiContext,
    hook: &CatalogHook,
    stored: &str,
) -> Option<String> {
    let record = IntegrationRecord::for_hook(api, hook).filter(|record| !record.custom)?;
    (record.document(record.files.clone())? == stored).then_some(record.preset)
}

/// A warning if the hook belongs to an outdated integration.
pub(crate) fn outdated_integration_warning(api: &ApiContext, hook: &CatalogHook) -> Option<String> {
    IntegrationRecord::for_hook(api, hook).filter(IntegrationRecord::is_outdated)?;
    Some(format!(
        "this hook comes from an older preset, which may miss opt-outs or use the wrong address; update it with \
         `sojourn integration add {}`",
        hook.name
    ))
}
