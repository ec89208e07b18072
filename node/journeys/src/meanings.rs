//! Reads what a workspace's signal types mean, for the features that create things from meanings.

use prost::Message as _;
use sojourn_engine::catalog::TextKind;
use sojourn_formats::hook::segment::type_prefix;
use sojourn_formats::meanings::{InstalledPreset, OwnMeanings, Source, resolve, segment_source};
use sojourn_node_runtime::context::ApiContext;
use sojourn_proto::v1;
use std::collections::{BTreeMap, BTreeSet};

/// The name under which the catalog stores a workspace's own meanings.
pub const OWN_MEANINGS_NAME: &str = "meanings";

/// A workspace's meanings and business events. This parses YAML, but no expressions.
pub fn list(api: &ApiContext, workspace: &str) -> v1::ListMeaningsResponse {
    let saved = api.catalog.texts(TextKind::Meanings);
    let text = saved.get(workspace, OWN_MEANINGS_NAME).map(|saved| saved.text.clone());
    let text = text.unwrap_or_default();

    // The text was validated when it was saved.
    let own = OwnMeanings::parse(&text).unwrap_or_default();
    v1::ListMeaningsResponse { text, ..list_with(api, workspace, &own) }
}

/// Like [`list`], as if the workspace's own meanings were `own`.
pub fn list_with(api: &ApiContext, workspace: &str, own: &OwnMeanings) -> v1::ListMeaningsResponse {
    let is_received =
        |signal_type: &str| api.shards.signal_types.last_seen(workspace, signal_type).is_some();
    resolve(sources(api, workspace, &is_received), own, &is_received)
}

fn sources(api: &ApiContext, workspace: &str, is_received: &dyn Fn(&str) -> bool) -> Vec<Source> {
    let stored_hooks = api.catalog.hooks();
    let mut hooks = BTreeMap::new();
    for stored in stored_hooks.in_workspace(workspace) {
        hooks
            .insert(stored.name.clone(), v1::Hook::decode(stored.hook.clone()).unwrap_or_default());
    }

    let integrations = api.catalog.texts(TextKind::Integration);
    let mut sources = Vec::from_iter(integrations.in_workspace(workspace).filter_map(|saved| {
        let installed = InstalledPreset::from_record(&saved.text)?;
        installed.to_source(&saved.name, &hooks.get(&saved.name)?.document)
    }));

    let write_keys = hooks.values().filter(|hook| hook.write_key.is_some());
    let prefixes = Vec::from_iter(BTreeSet::from_iter(write_keys.map(type_prefix)));
    sources.extend(segment_source(&prefixes, is_received));
    sources
}
