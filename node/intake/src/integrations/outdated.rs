//! Integrations whose built-in preset has changed since they were saved.
//!
//! Their signals stay as they are until someone saves them again, because running journeys depend
//! on them. Opt-outs cannot wait for that, so they are read with the current preset, as are merges,
//! changes of address and profiles.

use super::IntegrationRecord;
use crate::hooks::screening::RequestScreen;
use sojourn_engine::catalog::TextKind;
use sojourn_formats::presets::{Files, Preset, has_same_rules};
use sojourn_journey::feature::Feature;
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::stored::CatalogHook;

/// A hook document without the optional `common_signals`, whose absence does not make it outdated.
fn without_common_signals(document: &str) -> &str {
    document.split_once("# If common_signals is set").map_or(document, |(before, _)| before)
}

/// Adapts a built-in preset to the integration that it updates, and to the cluster's level.
pub(super) fn adapt_preset(files: &mut Files, installed: Option<&IntegrationRecord>, level: u32) {
    files.remove_meanings();
    let installed = installed.filter(|record| record.incoming).map(|record| &record.files);
    if let Some(installed) = installed {
        files.keep_installed_identifiers(installed);
    }
    if !Feature::IntegrationDefaults.is_available_at(level) {
        files.keep_level_12_behaviour(installed);
    }
    if !Feature::FollowedRecords.is_available_at(level) {
        files.remove_follow_rules();
    }
}

/// The current version of the preset that a hook's document came from.
pub(crate) struct NewerDocument {
    pub text: String,
    /// Whether it gives the same signals as the stored one, which is then not needed.
    pub has_same_signals: bool,
}

impl IntegrationRecord {
    /// Whether its preset has rules that it lacks until it is saved again.
    pub(super) fn is_outdated(&self) -> bool {
        let Some(mut files) = self.built_in_files() else { return false };
        files.keep_installed_identifiers(&self.files);

        let has_same_hook = has_same_rules(
            without_common_signals(&files.hook_without_defaults()),
            without_common_signals(&self.files.hook_without_defaults()),
        );
        let has_same_endpoint = has_same_rules(&files.endpoint, &self.files.endpoint);
        (self.incoming && !has_same_hook) || (self.outgoing && !has_same_endpoint)
    }

    /// The current files of its preset, unless that is the user's own.
    fn built_in_files(&self) -> Option<Files> {
        let (_, files) = Files::built_in().find(|(name, _)| *name == self.preset)?;
        (!self.custom).then_some(files)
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
pub(crate) fn newer_document(
    api: &ApiContext,
    hook: &CatalogHook,
    stored: &str,
) -> Option<NewerDocument> {
    let record = IntegrationRecord::for_hook(api, hook)?;
    let mut files = record.built_in_files()?;
    adapt_preset(&mut files, Some(&record), api.catalog.level().get());

    let has_same_signals = record.files.has_profile_rules() == files.has_profile_rules()
        && has_same_rules(&files.hook_without_defaults(), &record.files.hook_without_defaults());
    let text = record.document(files)?;
    let is_unedited = record.document(record.files.clone())? == stored;
    (is_unedited && text != stored).then_some(NewerDocument { text, has_same_signals })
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

/// How to screen the requests of a built-in preset's hook. Like its guide, this comes from the
/// running release.
pub(crate) fn request_screen(api: &ApiContext, hook: &CatalogHook) -> Option<RequestScreen> {
    let record = IntegrationRecord::for_hook(api, hook)?;
    Some(RequestScreen::new(record.guide()?, &record.settings))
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
