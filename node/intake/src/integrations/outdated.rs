//! Integrations whose built-in preset has changed since they were saved.
//!
//! Their signals stay as they are until someone saves them again, because running journeys depend on them. Opt-outs cannot
//! wait for that, so they are read with the current preset, as are merges and changes of address.

use super::Record;
use sojourn_engine::catalog::TextKind;
use sojourn_formats::presets::{Files, Preset};
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::stored::CatalogHook;

/// A hook document without the optional `common_signals`, whose absence does not make it outdated.
fn rules(document: &str) -> Option<&str> {
    document.split("# If common_signals is set").next()
}

impl Record {
    /// The current files of its preset, if they differ in a part that it uses.
    pub(super) fn newer_files(&self) -> Option<Files> {
        let (_, files) = Files::built_in().find(|(name, _)| *name == self.preset)?;
        let differs = (self.incoming && rules(&files.hook) != rules(&self.files.hook))
            || (self.outgoing && files.endpoint != self.files.endpoint);
        (differs && !self.custom).then_some(files)
    }

    fn owning(api: &ApiContext, hook: &CatalogHook) -> Option<Record> {
        let all = api.catalog.texts(TextKind::Integration);
        let record = Record::of(all.get(&hook.workspace, &hook.name)?);
        record.incoming.then_some(record)
    }

    fn document(&self, files: Files) -> Option<String> {
        let preset = Preset::parse(files).ok()?;
        let values = preset.values(&self.settings, &self.url).ok()?;
        values.fill(&preset.files.hook).ok()
    }
}

/// The current preset's document, if the hook has an older one that nobody has edited.
pub(crate) fn newer_document(api: &ApiContext, hook: &CatalogHook, stored: &str) -> Option<String> {
    let record = Record::owning(api, hook)?;
    let newer = record.document(record.newer_files()?)?;
    (record.document(record.files.clone())? == stored).then_some(newer)
}

/// A warning if the hook belongs to an outdated integration.
pub(crate) fn warning(api: &ApiContext, hook: &CatalogHook) -> Option<String> {
    Record::owning(api, hook)?.newer_files()?;
    Some(format!(
        "this hook comes from an older preset, which may miss opt-outs or use the wrong address; update it with \
         `sojourn integration add {}`",
        hook.name
    ))
}
