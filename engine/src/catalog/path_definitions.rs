//! Path definitions in the catalog. They affect decisions, because an active definition causes its
//! signal types to be recorded for customers who are in no journey.

use sojourn_proto::stored::paths_change::Change;
use sojourn_proto::stored::{CatalogPaths, CatalogPathsVersion, PathsChange};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The number of versions kept per definition. The oldest are dropped first.
pub const MAX_VERSIONS_KEPT: usize = 100;

/// All definitions, by (workspace, name).
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PathDefinitions(BTreeMap<(String, String), Arc<CatalogPaths>>);

impl PathDefinitions {
    pub fn get(&self, workspace: &str, name: &str) -> Option<&Arc<CatalogPaths>> {
        self.0.get(&(workspace.to_owned(), name.to_owned()))
    }

    /// A workspace's definitions, sorted by name.
    pub fn in_workspace<'a>(
        &'a self,
        workspace: &'a str,
    ) -> impl Iterator<Item = &'a Arc<CatalogPaths>> {
        self.all().filter(move |paths| paths.workspace == workspace)
    }

    pub fn all(&self) -> impl Iterator<Item = &Arc<CatalogPaths>> {
        self.0.values()
    }

    pub(super) fn apply_change(
        &mut self,
        at: i64,
        actor: String,
        change: PathsChange,
    ) -> Result<(), String> {
        let key = (change.workspace, change.name);
        let missing = || format!("there is no path definition {}", key.1);

        match change.change {
            Some(Change::Publish(text)) => {
                let paths = self.0.entry(key.clone()).or_insert_with(|| {
                    let (workspace, name) = key;
                    Arc::new(CatalogPaths { workspace, name, ..CatalogPaths::default() })
                });
                let paths = Arc::make_mut(paths);
                paths.active = true;
                paths.versions.push(CatalogPathsVersion {
                    version: paths.versions.last().map_or(0, |v| v.version) + 1,
                    text: text.text,
                    note: text.note,
                    at,
                    actor,
                });
                let old = paths.versions.len().saturating_sub(MAX_VERSIONS_KEPT);
                paths.versions.drain(..old);
            }
            Some(Change::Active(active)) => {
                let paths = self.0.get_mut(&key).ok_or_else(missing)?;
                Arc::make_mut(paths).active = active;
            }
            Some(Change::Delete(_)) => {
                self.0.remove(&key).ok_or_else(missing)?;
            }
            None => return Err("a change that this version does not know".to_owned()),
        }
        Ok(())
    }

    pub(super) fn to_stored(&self) -> Vec<CatalogPaths> {
        self.all().map(|paths| (**paths).clone()).collect()
    }

    pub(super) fn from_stored(all: Vec<CatalogPaths>) -> PathDefinitions {
        let keyed = all.into_iter().map(|paths| {
            let key = (paths.workspace.clone(), paths.name.clone());
            (key, Arc::new(paths))
        });
        PathDefinitions(keyed.collect())
    }
}
