//! Display names for signal types. Decisions do not depend on them.

use sojourn_proto::stored::{CatalogTitle, TitlesChange};
use std::collections::BTreeMap;

/// Titles by workspace and type.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Titles(BTreeMap<String, BTreeMap<String, String>>);

impl Titles {
    /// A workspace's signal types and their titles, sorted by type.
    pub fn in_workspace(&self, workspace: &str) -> impl Iterator<Item = (&str, &str)> {
        self.0
            .get(workspace)
            .into_iter()
            .flatten()
            .map(|(kind, title)| (kind.as_str(), title.as_str()))
    }

    pub fn get(&self, workspace: &str, kind: &str) -> Option<&str> {
        Some(self.0.get(workspace)?.get(kind)?)
    }

    pub(super) fn workspaces(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub(super) fn apply_change(&mut self, change: TitlesChange) {
        for one in change.titles {
            let titles = self.0.entry(one.workspace).or_default();
            if one.title.is_empty() {
                titles.remove(&one.r#type);
            } else {
                titles.insert(one.r#type, one.title);
            }
        }
        self.0.retain(|_, titles| !titles.is_empty());
    }

    pub(super) fn to_stored(&self) -> Vec<CatalogTitle> {
        let each = self.0.iter().flat_map(|(workspace, titles)| {
            titles.iter().map(|(kind, title)| CatalogTitle {
                workspace: workspace.clone(),
                r#type: kind.clone(),
                title: title.clone(),
            })
        });
        each.collect()
    }

    pub(super) fn from_stored(titles: Vec<CatalogTitle>) -> Titles {
        let mut all = Titles::default();
        all.apply_change(TitlesChange { titles });
        all
    }
}
